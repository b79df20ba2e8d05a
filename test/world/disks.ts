/** Small disks for the machines of a world. The files are real, and only their sizes count here. */
import { existsSync, fstatSync, lstatSync, readdirSync } from 'node:fs';
import { join, sep } from 'node:path';

const BLOCK_BYTES = 4096;
/** What `statfs` says of every other folder, so that no run depends on the real disk. */
const LARGE_DISK = { bytes: 2 ** 40, freeBytes: 2 ** 39 };

export class SimDisk {
  /** What other programs take. */
  #foreignBytes = 0;

  constructor(
    readonly folder: string,
    readonly bytes: number,
  ) {}

  get freeBytes(): number {
    return Math.max(0, this.bytes - this.#foreignBytes - usedBytes(this.folder, new Set()));
  }

  /** Another program takes all free space, except for `leftBytes`. */
  fill(leftBytes = 0): void {
    this.#foreignBytes += Math.max(0, this.freeBytes - leftBytes);
  }

  /** The other program gives its space back. */
  empty(): void {
    this.#foreignBytes = 0;
  }

  /** False if a write of `length` bytes needs more blocks than are free. Null appends. */
  fits(fd: number, length: number, position: number | null): boolean {
    const { size } = fstatSync(fd);
    const growth = inBlocks((position ?? size) + length) - inBlocks(size);
    return growth <= 0 || growth <= this.freeBytes;
  }
}

export class SimDisks {
  readonly #disks = new Map<string, SimDisk>();
  readonly #ofOpenFiles = new Map<number, SimDisk>();
  /** The table of mounts. */
  readonly mountPoints = new Set<string>();

  /** Puts everything below `folder` on a disk of this size. */
  mount(folder: string, bytes: number): SimDisk {
    const disk = new SimDisk(folder, bytes);
    this.#disks.set(folder, disk);
    return disk;
  }

  at(path: unknown): SimDisk | undefined {
    return [...this.#disks.values()].find(({ folder }) =>
      `${String(path)}${sep}`.startsWith(folder + sep),
    );
  }

  noteOpened(fd: number, path: unknown): void {
    const disk = this.at(path);
    if (disk === undefined) this.#ofOpenFiles.delete(fd);
    else this.#ofOpenFiles.set(fd, disk);
  }

  ofOpenFile(fd: number): SimDisk | undefined {
    return this.#ofOpenFiles.get(fd);
  }

  /** The sizes that `statfs` gives for `path`. */
  statsAt(path: unknown) {
    const { bytes, freeBytes } = this.at(path) ?? LARGE_DISK;
    const [blocks, free] = [bytes, freeBytes].map((each) => Math.floor(each / BLOCK_BYTES));
    return { bsize: BLOCK_BYTES, blocks, bfree: free, bavail: free, files: 0, ffree: 0 };
  }
}

function inBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES;
}

function usedBytes(folder: string, counted: Set<number>): number {
  if (!existsSync(folder)) return 0;
  return readdirSync(folder).reduce((sum, name) => {
    const stat = lstatSync(join(folder, name), { throwIfNoEntry: false });
    if (stat === undefined || counted.size === counted.add(stat.ino).size) return sum;
    return (
      sum + (stat.isDirectory() ? usedBytes(join(folder, name), counted) : inBlocks(stat.size))
    );
  }, 0);
}
