/**
 * Finds out how old the files of a copied folder are, compared with its tree state. A program copies
 * one folder after another, so a sync can come between the files and `.wn`.
 *
 * An entry's stamp says when that version got onto the original disk. If a folder has an unchanged
 * file that got there later, the folder was copied after that, and any difference is the user's.
 */
import { memoize } from '../../core/collections.js';
import { isDatedBefore } from '../../core/fileStat.js';
import type { NodeId } from '../../core/model/ids.js';
import { commitOfStamp, type CommitRef } from '../../repo/history/api.js';
import type { FileStat } from '../../core/ports.js';
import { joinPath, parentPath } from '../paths/names.js';
import type { ScanResult } from '../scan/scan.js';
import { statIfReadable, unlessPathFault } from '../write/onDisk.js';
import { WITNESS, type RestoredFolder } from './placeNote.js';

/** The files that one command writes or records are about this far apart. */
const SAME_MOMENT_MS = 50;
const SAMPLED_FILES_MAX = 32;

export class CopyAge {
  /** True if the copy has kept the times of its files, as `cp -a` does and `cp -r` doesn't. */
  readonly hasKeptTimes: boolean;
  /** By folder, when the newest of its unchanged files got onto the original disk. */
  private readonly newestMs = new Map<string, number>();
  /** The paths that are new, changed or missing on disk. */
  readonly changed: ReadonlySet<string>;

  constructor(
    private readonly places: Pick<RestoredFolder, 'replica' | 'dir' | 'state'>,
    { added, modified, vanished }: ScanResult,
  ) {
    this.changed = new Set([...added, ...modified, ...vanished].map(({ path }) => path));
    const copied = this.copiedFiles();
    for (const { path, arrivedMs } of copied) {
      const folder = parentPath(path);
      this.newestMs.set(folder, Math.max(arrivedMs, this.newestMs.get(folder) ?? 0));
    }
    this.hasKeptTimes = copied
      .slice(0, SAMPLED_FILES_MAX)
      .some(({ path, arrivedMs }) => isDatedBefore(this.stat(path), arrivedMs));
  }

  /** The unchanged files, except for newer ones that have stayed when the copy was put over them. */
  private copiedFiles(): readonly { readonly path: string; readonly arrivedMs: number }[] {
    const unchanged = [...this.places.state.entries.values()].flatMap(({ type, path, stamp }) =>
      type === 'folder' || stamp === null || this.changed.has(path)
        ? []
        : { path, arrivedMs: stamp.ctimeMs },
    );
    const written = unchanged.filter(
      ({ path, arrivedMs }) => this.stat(path)?.ctimeMs !== arrivedMs,
    );
    const witnessMs = this.stat(WITNESS)?.mtimeMs ?? 0;
    // `rsync -a` skips the witness and all equal files, so there a file that stayed may be the copy's.
    const skipsEqual =
      written.length === 0 && unchanged.some(({ arrivedMs }) => arrivedMs > witnessMs);
    return skipsEqual ? unchanged : written;
  }

  /** Whether the folder may have been copied before something got to `path` at that time. */
  mayLack(path: string, arrivedMs: number): boolean {
    return arrivedMs > (this.newestMs.get(parentPath(path)) ?? 0) + SAME_MOMENT_MS;
  }

  /** True if the folder of `path` hasn't changed since before that time, so that nobody has deleted it. */
  surelyLacks(path: string, arrivedMs: number): boolean {
    const folder = this.stat(parentPath(path));
    // `tar` keeps only whole seconds.
    const roundingMs = folder !== null && folder.mtimeMs % 1_000 === 0 ? 1_000 : 0;
    return isDatedBefore(folder, arrivedMs - roundingMs);
  }

  /** Whether the folder of `path` has a file, even an edited one, that came no earlier than a worknode's version. */
  cameBeforeNeighbour(path: string, node: NodeId): boolean {
    const { history, view } = this.places.replica;
    const { touches, strong } = view.record(node);
    const newest = this.newestCreation(parentPath(path));
    if (newest === null || strong !== null || view.typeOf(node) === 'folder') return false;
    return [...touches].every(([log, seq]) =>
      log === newest.log ? seq <= newest.seq : history.inPast({ log, seq }, newest),
    );
  }

  /** The commit that created the newest of the files which a folder has on disk. */
  private readonly newestCreation = memoize(Infinity, (folder: string): CommitRef | null => {
    const { replica, dir, state } = this.places;
    const stamps = (unlessPathFault(() => dir.list(folder)) ?? []).flatMap(({ name }) => {
      const entry = state.entries.get(joinPath(folder, name));
      return entry?.type === 'file' ? (replica.view.record(entry.node).created?.at ?? []) : [];
    });
    const newest = stamps.sort().at(-1);
    return newest === undefined ? null : commitOfStamp(replica.history, newest);
  });

  /** False for a file that has surely been saved since the copy was made. */
  cameWithCopy({ mtimeMs }: FileStat): boolean {
    return !this.hasKeptTimes || mtimeMs <= (this.stat(WITNESS)?.ctimeMs ?? Infinity);
  }

  /** Whether a folder has changed after it was copied, and after it got its newest name. */
  readonly hasLostName = memoize(Infinity, (folder: string): boolean => {
    const { mtimeMs: changedMs = 0, birthtimeMs = 0 } = this.stat(folder) ?? {};
    if (changedMs <= birthtimeMs) return false;
    return (unlessPathFault(() => this.places.dir.list(folder)) ?? []).every(({ name }) => {
      const path = joinPath(folder, name);
      const stat = this.stat(path);
      if (stat === null) return true;
      const isCopyAsMade = stat.kind === 'file' && !this.changed.has(path);
      return changedMs > (isCopyAsMade ? stat.ctimeMs : stat.birthtimeMs || stat.ctimeMs);
    });
  });

  private stat(path: string): FileStat | null {
    return statIfReadable(this.places.dir, path);
  }
}
