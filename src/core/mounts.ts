/** The port for other disks that are mounted inside the working directory. */
import type { Advice } from './errors.js';

export interface Mount {
  /** A folder, or a single file, as containers mount them. */
  readonly path: string;
  /** Tells the mounted folder from others, also after a reboot. Null if its disk has nothing for that. */
  readonly id: string | null;
}

/** Decides which mount points the working directory must leave alone. */
export interface MountGuard {
  /**
   * Throws an error that concerns only `path`, if its disk is away. `mayHaveLeft` asks the system
   * again: it is true before a change, and if a file seems to be missing.
   */
  check(path: string, mayHaveLeft: boolean): void;
  /** The outermost paths whose disks were away at the last look, each with the reason. */
  readonly held: ReadonlyMap<string, Advice>;
  /** Asks the system again, and returns `held`. */
  look(): ReadonlyMap<string, Advice>;
  /** Changes when a disk comes to a tracked mount point or leaves it. Empty if there is none. */
  signature(): string;
}

export interface MountPoints {
  /** Some systems show a mount only if it is in `expected`, or if `stat` has met it. */
  list(expected: readonly string[]): readonly Mount[];
  /** Like a mount's `id`, for the working directory itself. */
  rootId(): string | null;
  /** Changes when a disk comes to this path or leaves it. Only for use within one process. */
  signature(path: string): string;
  /** If set, each access to a path asks it. */
  guard: MountGuard | null;
}
