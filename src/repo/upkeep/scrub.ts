/**
 * Reads all stored data again, slowly, so that damage is found while other copies can still heal it.
 * Reads at most one slice an hour, whose size follows the time since the last slice. Takes no lock,
 * and only names suspects.
 */
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { tryOr } from '../../core/errors.js';
import type { Path, Storage } from '../../core/ports.js';
import { CHUNKS_FOLDER, indexedChunkFiles } from '../blobs/packs.js';
import { LOGS_FOLDER, segmentPath } from '../log/segment.js';
import type { ReplicaState } from '../replicaState.js';
import type { UpkeepBudget } from './budget.js';
import { checkChunkFile } from './healChunks.js';
import {
  checkSegment,
  indexedSegments,
  segmentAt,
  type IndexedSegment,
} from '../damage/segments.js';
import { timeSlicer } from '../../core/retry.js';

const STATE_PATH = 'damage/scrub';
export const SCRUB_INTERVAL_MS = 3_600_000;
/** Less than a month, because a pass ends only with the first slice after this time. */
export const SCRUB_PASS_MS = 28 * 24 * SCRUB_INTERVAL_MS;
const OVERDUE_MS = 31 * 24 * SCRUB_INTERVAL_MS;
/** Each slice reads at least this much, which takes a few milliseconds. */
const SLICE_BYTES_MIN = 2 * 1024 * 1024;
/** Opening a file costs about as much as reading this many bytes. */
const FILE_COST_BYTES = 16 * 1024;
/** Reading this much again at the next sync costs less than noting that it was read. */
const REREAD_BYTES_MAX = 64 * 1024;

export interface ScrubState {
  /** The last part that the present pass has read. Empty between two passes. */
  readonly after: string;
  readonly sliceMs: number;
  /** When the last pass ended. Null before the first one has. */
  readonly passMs: number | null;
  /** When the first slice was read. */
  readonly firstMs?: number;
  /** True if the logs and chunks take less space than the smallest slice. */
  readonly isSmall: boolean;
}

/** The parts of a pass, by the names that order them. Each function checks one, and returns its cost in bytes. */
export type ScrubParts = ReadonlyMap<string, () => Promise<number>>;

export interface ScrubOptions {
  readonly budget: UpkeepBudget;
  /** Reads a slice even if none is due, and all of a small copy. */
  readonly isForced?: boolean | undefined;
  /** Lists the data of higher layers. */
  readonly otherParts?: () => Promise<ScrubParts>;
  /** Runs the reading of one file between two writes of this process. */
  readonly inTurn: <T>(read: () => T) => Promise<T>;
  readonly signal?: AbortSignal | undefined;
}

/** Null if the copy was never read. */
export function readScrubState(storage: Storage): ScrubState | null {
  const state = parseJson(tryOr(null, () => storage.readSync(STATE_PATH))) as ScrubState | null;
  return typeof state?.after === 'string' && Number.isFinite(state.sliceMs) ? state : null;
}

/** True if no pass has ended for over a month. */
export function isScrubOverdue({ passMs, firstMs, sliceMs }: ScrubState, nowMs: number): boolean {
  return nowMs - (passMs ?? firstMs ?? sliceMs) > OVERDUE_MS;
}

/** Counts as a whole pass. Call this when all data has just been received, or checked. */
export async function noteAllChecked({ storage, clock }: ReplicaState['ports']): Promise<void> {
  const nowMs = clock.wallMs();
  const isSmall = await isSmallCopy(storage);
  await writeState(storage, { after: '', sliceMs: nowMs, passMs: nowMs, isSmall });
}

/** Reads the slice that is due. Returns true if that has ended a pass. */
export async function scrub(replica: ReplicaState, options: ScrubOptions): Promise<boolean> {
  const { storage, clock } = replica.ports;
  const nowMs = clock.wallMs();
  const stored = readScrubState(storage);
  const before = stored ?? { after: '', sliceMs: nowMs, passMs: null, isSmall: false };
  // After the clock was set back, the last slice seems to be in the future.
  const elapsedMs = Math.abs(nowMs - before.sliceMs);
  if (before.isSmall) await readChangedFiles(replica, before, options);
  if (stored !== null && elapsedMs < SCRUB_INTERVAL_MS && !options.isForced) return false;
  const isSmall = await isSmallCopy(storage);
  const after = await (options.isForced && isSmall
    ? readSlice(replica, '', 1, options)
    : readSlice(replica, before.after, elapsedMs / SCRUB_PASS_MS, options));
  await writeState(storage, {
    after: after ?? '',
    sliceMs: nowMs,
    passMs: after === null ? nowMs : before.passMs,
    firstMs: before.firstMs ?? before.sliceMs,
    isSmall,
  });
  return after === null;
}

/** Reads a share of all parts, from the one after `start`. Returns the last one read, or null at the end. */
async function readSlice(
  replica: ReplicaState,
  start: string,
  share: number,
  options: ScrubOptions,
): Promise<string | null> {
  const { budget, inTurn, signal } = options;
  const parts = new Map(await options.otherParts?.());
  for (const [file, segment] of await listFiles(replica, options))
    parts.set(file, () => inTurn(() => readFile(replica, file, segment)));
  const names = [...parts.keys()].filter((name) => name > start).sort();
  let [count, bytes] = [0, 0];
  const pauseIfDue = timeSlicer(replica.ports.clock);
  for (const name of names) {
    await pauseIfDue();
    const isEnough = bytes >= SLICE_BYTES_MIN && count >= share * parts.size;
    if (isEnough || bytes >= budget.shareBytes || signal?.aborted === true) break;
    const read = await parts.get(name)!();
    [count, bytes] = [count + 1, bytes + Math.max(read, FILE_COST_BYTES)];
  }
  budget.spend(bytes);
  return count === names.length ? null : (names[count - 1] ?? start);
}

/**
 * Reads the files that were written or removed since the state was. Damage by another program shows
 * in a file's time, so a small copy needn't wait for the next slice to find it.
 */
async function readChangedFiles(
  replica: ReplicaState,
  state: ScrubState,
  options: ScrubOptions,
): Promise<void> {
  const { storage } = replica.ports;
  const { budget, inTurn } = options;
  const sinceMs = storage.modifiedMs?.(STATE_PATH) ?? 0;
  const sealedMs = ({ log, first }: IndexedSegment): number | null | undefined =>
    storage.modifiedMs?.(segmentPath(replica.history.log(log)!, first, 'sealed'));
  const files = [...(await listFiles(replica, options))];
  const changed = await inTurn(() =>
    files.filter(
      ([file, segment]) =>
        (storage.modifiedMs?.(file) ?? (segment && sealedMs(segment)) ?? Infinity) >= sinceMs,
    ),
  );
  if (changed.length === 0) return;
  const isSmall = await isSmallCopy(storage);
  let bytes = 0;
  for (const [file, segment] of isSmall ? changed : [])
    if (bytes < budget.shareBytes) bytes += await inTurn(() => readFile(replica, file, segment));
  budget.spend(bytes);
  if (!isSmall || bytes > REREAD_BYTES_MAX) await writeState(storage, { ...state, isSmall });
}

/** All files of logs and chunks, also those that are gone. Only a log's file has a segment. */
async function listFiles(
  { ports, history, tables }: ReplicaState,
  { inTurn }: ScrubOptions,
): Promise<ReadonlyMap<Path, IndexedSegment | undefined>> {
  const listed = await ports.storage.list(CHUNKS_FOLDER);
  return inTurn(() => {
    const files = new Map<Path, IndexedSegment | undefined>(indexedSegments(history));
    for (const file of [...listed, ...indexedChunkFiles(tables)]) files.set(file, undefined);
    return files;
  });
}

async function isSmallCopy(storage: Storage): Promise<boolean> {
  let bytes = 0;
  for (const folder of [LOGS_FOLDER, CHUNKS_FOLDER]) {
    for (const file of await storage.list(folder)) {
      bytes += Math.max((await storage.size(file)) ?? 0, FILE_COST_BYTES);
      if (bytes >= SLICE_BYTES_MIN) return false;
    }
  }
  return true;
}

function writeState(storage: Storage, state: ScrubState): Promise<void> {
  return storage.replace(STATE_PATH, utf8(JSON.stringify(state)), false);
}

/** Returns the number of bytes read. */
function readFile(replica: ReplicaState, file: Path, listed: IndexedSegment | undefined): number {
  const { knownDamage, history } = replica;
  if (listed === undefined) {
    const { badOffset, bytes } = checkChunkFile(replica, file);
    if (badOffset !== null) knownDamage.suspect(file);
    return bytes;
  }
  // A write may have changed the segment since it was listed.
  const range = segmentAt(history, listed.log, listed.first);
  if (range === null) return 0;
  const { isIntact, bytes } = checkSegment(replica, range);
  if (!isIntact) knownDamage.suspect(file);
  return bytes;
}
