/** The part of `fs-native-extensions` that `lock.ts` uses; the package has no types. */
declare module 'fs-native-extensions' {
  const native: {
    /** An exclusive lock on the whole file, or a part; false if another open file description has one. */
    tryLock(fd: number, offset?: number, length?: number): boolean;
    /** Blocks the thread until it has an exclusive lock. Offset and length 0 mean the whole file. */
    waitForLockSync(fd: number, offset: number, length: number): void;
    unlock(fd: number, offset: number, length: number): void;
  };
  export default native;
}
