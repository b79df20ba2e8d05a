/** The part of `fs-native-extensions` that we use; the package has no types. */
declare module 'fs-native-extensions' {
  const native: {
    /** An exclusive lock on the whole file; false if another open file description has one. */
    tryLock(fd: number): boolean;
    /** Blocks the thread until it has an exclusive lock. */
    waitForLockSync(fd: number): void;
    unlock(fd: number): void;
    /** Atomic on Linux and macOS. On Windows it takes three renames. */
    swapSync(from: string, to: string): void;
    /** The names of a file's extended attributes. */
    listAttrsSync(fd: number): string[];
    getAttrSync(fd: number, name: string): Buffer | null;
    setAttrSync(fd: number, name: string, value: Buffer): void;
    removeAttrSync(fd: number, name: string): void;
  };
  export default native;
}
