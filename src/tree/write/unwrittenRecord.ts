/**
 * Remembers which files the last update couldn't write, and why. Sessions tell the other side, and
 * can't afford to look at the files for that.
 */
import { equalBytes } from '../../core/bytes.js';
import { decodeCheckedJson, encodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { rethrowIfBug } from '../../core/errors.js';
import { SYNC_UNWRITTEN_NAMED_MAX } from '../../core/limits.js';
import type { Storage } from '../../core/ports.js';
import { isBelowAnyFolder, type SkippedPath } from '../paths/names.js';
import { type UnwrittenPath, UNWRITTEN } from '../paths/holds.js';

const PATH = 'tree/unwritten';
const IN_THE_WAY = 'an uncommitted change there is in the way';

export interface UnwrittenRecord {
  /** The first few. */
  readonly unwritten: readonly SkippedPath[];
  readonly total: number;
  /** Present if a file had no room, even one that isn't named. */
  readonly code?: 'disk_full';
}

export function readUnwrittenRecord(storage: Storage): UnwrittenRecord | null {
  return decodeCheckedJson(storage.readSync(PATH)) as UnwrittenRecord | null;
}

/** The next update writes the record again, so it needn't be durable, and a full disk may refuse it. */
export async function saveUnwrittenRecord(
  storage: Storage,
  faults: readonly UnwrittenPath[],
  waiting: readonly string[],
): Promise<void> {
  const before = storage.readSync(PATH);
  const paths = new Set(waiting);
  const blocked = [...paths].filter((path) => !isBelowAnyFolder(path, paths)).sort();
  const all = [...faults, ...blocked.map((path) => ({ path, why: IN_THE_WAY }))];
  if (all.length === 0) return before === null ? undefined : storage.remove(PATH);
  const unwritten = all.slice(0, SYNC_UNWRITTEN_NAMED_MAX).map(({ path, why }) => ({ path, why }));
  const [code] = faults.flatMap(({ reason }) => UNWRITTEN[reason].code ?? []);
  const bytes = encodeCheckedJson({ unwritten, total: all.length, code });
  if (before !== null && equalBytes(before, bytes)) return;
  await storage.replace(PATH, bytes, false).catch(rethrowIfBug);
}
