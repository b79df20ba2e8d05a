/**
 * Compares the stamps of all tracked paths with the disk, and makes the next scan visit those that
 * differ. That finds what no notification reports: a write through `mmap`, or through a hard link
 * that was made outside the workspace.
 */
import { orNull } from '../../core/errors.js';
import { mayChangeUnnoticed } from '../../core/fileStat.js';
import { packedPath } from '../../core/model/packedFile.js';
import type { WorkDir } from '../../core/ports.js';
import type { TreeEntries } from '../snapshot/entries.js';
import type { ScanMemory } from './scanMemory.js';

const FILES_PER_STEP = 128;

export class Recheck {
  /** Each round begins where the last one stopped, so that frequent commands leave no file out. */
  private next = 0;

  constructor(
    private readonly memory: ScanMemory,
    private readonly dir: WorkDir,
  ) {}

  /** Yields after each step, which takes less than a millisecond. Scans may run between the steps. */
  *round(): Generator<void> {
    const { memory, dir } = this;
    const { entries } = memory;
    if (entries === null || memory.folders.size === 0) return;
    const files = entries.shared();
    const count = files.offsets.length;
    const others = ['', ...entries.pathsSinceSnapshot()];
    const ahead = dir.lookAhead(files, { reportsUnwatched: true, isInBackground: true });
    for (let left = count + others.length; left > 0;) {
      if (memory.entries !== entries || memory.folders.size === 0) return;
      const from = this.next % (count + others.length);
      const end = Math.min(from + Math.min(left, FILES_PER_STEP), count + others.length);
      for (let at = from; (at = Math.max(at, ahead?.nextTouched(at, end) ?? at)) < end; at++) {
        const path = at < count ? packedPath(files.bytes, files.offsets[at]!) : others[at - count]!;
        this.check(entries, path);
      }
      left -= end - from;
      this.next = end;
      yield;
    }
  }

  private check(entries: TreeEntries, path: string): void {
    const { memory, dir } = this;
    const [folder, known] = [memory.folders.get(path), entries.find(path)];
    if (folder === undefined && (known < 0 || memory.polled.has(path))) return;
    const stat = orNull(() => dir.stat(path));
    if (folder !== undefined) {
      if (stat?.ctimeMs === folder.ctimeMs) return;
      memory.folders.set(path, { ...folder, ignored: null });
    } else if (stat !== null && entries.isUntouched(known, stat)) {
      if (!mayChangeUnnoticed(stat, entries.isTextAt(known))) return;
    }
    memory.visitAgain(path);
  }
}
