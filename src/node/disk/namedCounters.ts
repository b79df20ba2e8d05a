/**
 * Counters that are kept in the names of files, as `NAME.COUNT`. A backup that is copied over
 * the folder brings back old names, but leaves the newer ones. So the counters never go back.
 * A file is empty, or holds the mark of its own inode as a stamp.
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { retryWhileHeldSync } from './heldFiles.js';
import type { StampedCounters } from '../../repo/strong/api.js';
import { renameProofInodeMark } from './copyIdentity.js';
import { FILE_MODE } from './durable.js';
import { ignoringSystemErrors, unlessMissing, withFileErrors } from './faults.js';

/** Opens the counters in `folder`. Without fsync, a power cut may lower one but never raise it. */
export function openFileNameCounters(folder: string): StampedCounters {
  const last = (name: string): number => {
    const all = withFileErrors(folder, () => unlessMissing(() => readdirSync(folder))) ?? [];
    const files = all.filter((file) => file.startsWith(`${name}.`));
    const counts = files.map((file) => Number(file.slice(name.length + 1)));
    return Math.max(-1, ...counts.filter(Number.isSafeInteger));
  };
  /** Spares a voter listing the folder for each batch. The rename fails if a count is out of date. */
  const noted = new Map<string, number>();
  const note = (name: string, count: number): void => {
    const fileOf = (at: number): string => join(folder, `${name}.${at}`);
    const raise = (from: number): true => {
      retryWhileHeldSync(() => renameSync(fileOf(from), fileOf(count)));
      noted.set(name, count);
      return true;
    };
    try {
      const known = noted.get(name) ?? Infinity;
      if (known < count && ignoringSystemErrors(() => raise(known))) return;
      const before = last(name);
      if (count <= before || (before >= 0 && raise(before))) return;
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      writeFileSync(fileOf(count), '', { flag: 'wx', mode: FILE_MODE });
    } catch {
      // The next note tries again. A full disk must not stop the caller.
    }
  };
  /** Null if the counter has no file, or the disk no marks. */
  const marksOf = (name: string): { file: string; own: string; stamped: string } | null => {
    const file = join(folder, `${name}.${last(name)}`);
    const own = renameProofInodeMark(file);
    return own === null ? null : { file, own, stamped: readFileSync(file, 'utf8') };
  };
  const stamp = (name: string): void => {
    try {
      const marks = marksOf(name);
      if (marks !== null && marks.stamped !== marks.own) writeFileSync(marks.file, marks.own);
    } catch {
      // The next start tries again.
    }
  };
  const isCopy = (name: string): boolean => {
    const marks = withFileErrors(folder, () => marksOf(name));
    // A power cut may leave the stamp empty, or fill it with zero bytes.
    return marks !== null && /^[0-9a-f]{32}$/.test(marks.stamped) && marks.stamped !== marks.own;
  };
  return { last, note, stamp, isCopy };
}
