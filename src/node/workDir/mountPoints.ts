/** Finds the disks that are mounted inside a working directory, and the disk of any folder. */
import * as fs from 'node:fs';
import { dirname, relative } from 'node:path';
import type { Mount, MountGuard, MountPoints } from '../../core/mounts.js';
import type { Path } from '../../core/ports.js';
import { ignoringSystemErrors } from '../disk/faults.js';
import { lineage } from '../disk/nativePaths.js';
import { parentOf } from '../disk/paths.js';
import { SYSTEM } from '../system/current.js';

export class DiskMountPoints implements MountPoints {
  guard: MountGuard | null = null;
  /** The topmost folders that were met on each disk but the root's. */
  readonly #met = new Map<Path, number>();
  #rootDevice: number | undefined;

  constructor(private readonly root: string) {}

  /** Without a table of mounts, the device numbers of the folders that a scan visits show them. */
  noteFolder(path: Path, { dev }: fs.Stats): void {
    if (dev === (this.#rootDevice ??= this.#stat('')?.dev)) return;
    for (let above = parentOf(path); above !== ''; above = parentOf(above))
      if (this.#met.get(above) === dev) return;
    if (this.#met.get(path) === dev) return;
    this.#met.set(path, dev);
    this.guard?.look();
  }

  list(expected: readonly Path[]): readonly Mount[] {
    // Wakes automounters.
    for (const path of expected) this.#stat(path);
    const listed = ignoringSystemErrors(() => SYSTEM.files.mountPointsBelow(this.root)) ?? null;
    return [...new Set(listed ?? [...expected, ...this.#met.keys()])].flatMap((path) => {
      // A mount that doesn't answer, as after a lost connection, is as good as none.
      const stat = this.#stat(path);
      if (stat === undefined) return [];
      if (listed === null && stat.dev === this.#stat(parentOf(path))?.dev) return [];
      return { path, id: this.#idOf(path, stat) };
    });
  }

  rootId(): string | null {
    const stat = this.#stat('');
    return stat === undefined ? null : this.#idOf('', stat);
  }

  signature(path: Path): string {
    const stat = this.#stat(path);
    return stat === undefined ? '' : `${stat.dev} ${stat.ino} ${this.#birthMs(stat)}`;
  }

  /**
   * A device number won't do, since it changes with the order in which disks are plugged in. The
   * drivers of FAT and FUSE make up the birth time of their root at each mount.
   */
  #idOf(path: Path, stat: fs.Stats): string | null {
    const { files } = SYSTEM;
    const absolute = `${this.root}/${path}`;
    const isLasting = (): boolean =>
      (!files.renumbersFatFiles || files.keepsModes(absolute) === 'likely') &&
      !files.inventsInodes(absolute);
    const hasId = stat.isDirectory() && this.#birthMs(stat) > 0 && ignoringSystemErrors(isLasting);
    return hasId === true ? `${stat.ino} ${stat.birthtimeMs}` : null;
  }

  #birthMs({ birthtimeMs, ctimeMs }: fs.Stats): number {
    return birthtimeMs === ctimeMs && SYSTEM.files.givesCtimeAsBirthTime() ? 0 : birthtimeMs;
  }

  #stat(path: Path): fs.Stats | undefined {
    const absolute = `${this.root}/${path}`;
    return ignoringSystemErrors(() => {
      const stat = fs.lstatSync(absolute);
      // Only a look inside makes an automounter mount the disk.
      if (stat.isDirectory()) return fs.lstatSync(`${absolute}/.`);
      return stat.isFile() ? stat : undefined;
    });
  }
}

/** Like a mount's `id`, for any folder. */
export function lastingIdOf(folder: string): string | null {
  return new DiskMountPoints(folder).rootId();
}

/**
 * The innermost mount that holds a folder, with an absolute path. Only the table shows a bind mount
 * from the same disk. Such a mount counts only if it has an id, because a sandbox may bind a folder
 * onto itself, and outside of the sandbox that mount would seem to be away.
 */
export function mountAround(realFolder: string): Mount {
  const [root = realFolder, ...below] = lineage(realFolder);
  const listed = ignoringSystemErrors(() => SYSTEM.files.mountPointsBelow(root)) ?? [];
  const isMountPoint = (folder: string): boolean =>
    ignoringSystemErrors(() => fs.statSync(folder).dev !== fs.statSync(dirname(folder)).dev) ===
      true ||
    (listed.includes(relative(root, folder)) && lastingIdOf(folder) !== null);
  const path = below.findLast(isMountPoint) ?? root;
  return { path, id: lastingIdOf(path) };
}
