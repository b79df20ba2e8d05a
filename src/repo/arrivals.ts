/**
 * Records when commits arrived in this copy, by its own clock. An author chooses the stamps of its
 * commits, so a thief can backdate them. This file shows what was here before a theft, even if
 * nobody has committed since.
 *
 *   file = line…    line = milliseconds, and the newest commit held of each log that moved; in text
 *
 * The file can be deleted safely: commits without a known time count as having arrived after any
 * time that is asked about. Its size is limited. When it is full, pairs of lines in the older half
 * are merged, so old times become less precise.
 */
import { utf8 } from '../core/bytes.js';
import type { CommitId, LogId } from '../core/model/ids.js';
import type { Frontier } from './history/frontier.js';
import type { CommitRef, History } from './history/history.js';
import type { ReplicaState } from './replicaState.js';
import { slicesOf } from '../core/collections.js';

const PATH = 'arrivals';
export const ARRIVALS_FILE_BYTES_MAX = 256 * 1024;

interface Arrival {
  readonly ms: number;
  readonly heads: readonly CommitId[];
}

/**
 * Call this before storing received commits. If the file is missing, it records that all stored
 * commits had arrived by now. If the file is too large, it merges old lines.
 */
export async function prepareArrivalsFile(replica: ReplicaState): Promise<void> {
  const { history, ports } = replica;
  const size = await ports.storage.size(PATH);
  if (size === null) noteArrivals(replica, history.allLogIds());
  else if (size > ARRIVALS_FILE_BYTES_MAX) await thinOut(replica);
}

/**
 * Queues a line with the current time and the heads of these logs. The log store writes the line
 * together with its next records.
 */
export function noteArrivals({ history, ports, store }: ReplicaState, logs: Iterable<LogId>): void {
  const heads = [...logs].flatMap((log) => history.log(log)?.stored.id || []);
  if (heads.length === 0) return;
  const bytes = utf8(lineOf({ ms: ports.clock.wallMs(), heads }));
  store.beside.push({ path: PATH, bytes, mayBeLost: true });
}

/** The newest commit of each log that had arrived by a given time. */
export async function frontierArrivedBy(
  { history, ports }: ReplicaState,
  ms: number,
): Promise<Frontier> {
  const arrived = new Map<LogId, number>();
  for (const one of await read(ports.storage)) {
    if (one.ms > ms) continue;
    for (const { log, seq } of heldPositions(history, one)) {
      arrived.set(log, Math.max(seq, arrived.get(log) ?? -1));
    }
  }
  return arrived;
}

/**
 * Positions of the line's commits that are stored here. After a power cut, a line may exist without
 * its commits.
 */
function heldPositions(history: History, { heads }: Arrival): readonly CommitRef[] {
  return heads.flatMap((id) => history.find(id) ?? []);
}

const LINE = /^(\d{1,15})((?: [0-9a-f]{64})+)$/;

/** Skips lines that a crash has torn. */
async function read(storage: ReplicaState['ports']['storage']): Promise<readonly Arrival[]> {
  const text = Buffer.from((await storage.read(PATH)) ?? []).toString('latin1');
  return text.split('\n').flatMap((line) => {
    const [, ms, heads] = LINE.exec(line) ?? [];
    return heads === undefined ? [] : [{ ms: Number(ms), heads: heads.slice(1).split(' ') }];
  });
}

/** Starts with a line break, because a crash may have left a torn line before it. */
function lineOf({ ms, heads }: Arrival): string {
  return `\n${ms} ${heads.join(' ')}`;
}

async function thinOut({ history, ports }: ReplicaState): Promise<void> {
  let all = await read(ports.storage);
  let bytes = utf8(all.map(lineOf).join(''));
  while (bytes.byteLength > ARRIVALS_FILE_BYTES_MAX / 2 && all.length > 1) {
    const older = all.slice(0, Math.max(2, Math.floor(all.length / 2)));
    const merged = slicesOf(older, 2).map((pair) =>
      pair.reduce((a, b) => mergeArrivals(history, a, b)),
    );
    all = [...merged, ...all.slice(older.length)];
    bytes = utf8(all.map(lineOf).join(''));
  }
  await ports.storage.replace(PATH, bytes, false);
}

/** Merges two lines. Everything in both had arrived by the later time. */
function mergeArrivals(history: History, before: Arrival, after: Arrival): Arrival {
  const moved = new Set(heldPositions(history, after).map(({ log }) => log));
  const left = before.heads.filter((id) => !moved.has(history.find(id)?.log ?? ''));
  return { ms: Math.max(before.ms, after.ms), heads: [...left, ...after.heads] };
}
