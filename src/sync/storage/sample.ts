/**
 * Chooses the files that an exchange reads again, so that all of a storage is read in about a month.
 * A listing shows neither a flipped bit nor a bad sector.
 */
import type { StoredFile } from '../../core/ports.js';
import type { UpkeepBudget } from '../../repo/upkeep/api.js';

const SAMPLE_INTERVAL_MS = 3_600_000;
const PASS_MS = 30 * 24 * SAMPLE_INTERVAL_MS;
/** A request costs about as much as this many bytes. */
const FILE_COST_BYTES = 16 * 1024;

export interface SampleLimits {
  /** Limits one sample, apart from its last file. */
  readonly budget: UpkeepBudget;
  /** A storage up to this size is read whole, at each exchange. */
  readonly wholeBytesMax: number;
}

export interface SampleState {
  /** The name of the last file that was read. */
  readonly after: string;
  readonly atMs: number;
  /** What was read before it was due. A large file uses up the share of many hours. */
  readonly aheadBytes: number;
}

/** `files` are sorted by name. A new copy has just read them, so its first sample is empty. */
export function chooseSample(
  files: readonly StoredFile[],
  state: SampleState | undefined,
  { budget, wholeBytesMax }: SampleLimits,
  nowMs: number,
): { readonly chosen: readonly StoredFile[]; readonly state: SampleState } {
  const total = files.reduce((sum, { size }) => sum + size + FILE_COST_BYTES, 0);
  state ??= { after: '', atMs: nowMs, aheadBytes: 0 };
  if (total <= wholeBytesMax) return { chosen: files, state };
  // After the clock was set back, the last sample seems to be in the future.
  const elapsedMs = Math.abs(nowMs - state.atMs);
  if (elapsedMs < SAMPLE_INTERVAL_MS) return { chosen: [], state };
  const { after, aheadBytes } = state;
  let dueBytes = Math.min(budget.shareBytes, Math.ceil((total * elapsedMs) / PASS_MS)) - aheadBytes;
  const start = files.findLastIndex(({ name }) => name <= after) + 1;
  const chosen: StoredFile[] = [];
  for (const file of [...files.slice(start), ...files.slice(0, start)]) {
    if (dueBytes <= 0) break;
    chosen.push(file);
    dueBytes -= file.size + FILE_COST_BYTES;
    budget.spend(file.size + FILE_COST_BYTES);
  }
  const last = chosen.at(-1)?.name ?? after;
  return { chosen, state: { after: last, atMs: nowMs, aheadBytes: Math.max(0, -dueBytes) } };
}
