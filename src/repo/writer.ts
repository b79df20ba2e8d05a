/**
 * Writes commits to the logs. Signs this copy's own new commits, appends them together with
 * received ones, and syncs the files. Data that the commits depend on is written first.
 */
import { signCommit, type Commit } from '../core/model/commit.js';
import type { Signer } from '../core/model/crypto.js';
import { encodePayload, type FramePosition } from '../core/model/frame.js';
import { logId } from '../core/model/ids.js';
import { SYNC_RUN_BYTES_TARGET } from '../core/limits.js';
import type { FileAppend } from '../core/ports.js';
import { checkSignerOwnsCopy } from './rights/denied.js';
import type { CommitWithDiskPosition } from './history/history.js';
import { key } from './index/tables.js';
import type { AppendBuffer } from './log/append.js';
import { nextFramePosition, segmentPath } from './log/segment.js';
import { writeWholeChanges } from './log/splitChange.js';
import type { ReplicaState } from './replicaState.js';
import { isDamagedIndexError, WnError } from '../core/errors.js';
import { checkSegment } from './damage/segments.js';
import { takeRoom, UNCHECKED_WRITE_BYTES_MAX } from '../core/model/room.js';

/** A commit takes space in its log, and about as much in the index. */
const INDEXED_FACTOR = 2;

/** Writes all waiting commits, this copy's own last. Durable once resolved. Throws `disk_full`. */
export async function writeCommits(
  replica: ReplicaState,
  signer: Signer | null,
  extra: readonly FileAppend[],
): Promise<void> {
  const { store, tables } = replica;
  await signAndBufferOwnCommits(replica, signer);
  const bytes = store.waitingBytes;
  if (bytes > UNCHECKED_WRITE_BYTES_MAX) takeRoom(replica.ports.room, bytes * INDEXED_FACTOR);
  // If this process dies now, the next writer checks these logs for unindexed commits.
  const logs = store.waiting.map(({ dev, epoch }) => logId(dev, epoch));
  tables.mark(key.meta('writing'), Buffer.from(logs.join('\n')));
  // `extra` is synced first. Otherwise a power cut could keep the commits and lose it.
  if (extra.length > 0) await replica.ports.storage.appendAll(extra);
  const written = writeWholeChanges(replica.ports.storage, store);
  try {
    // Encodes the index's records while the disk syncs. They stay in memory until that is done.
    replica.fold.save();
    replica.history.save();
  } finally {
    await written;
  }
}

/** Signs and encodes this copy's own new commits. The next write appends them. */
export async function signAndBufferOwnCommits(
  replica: ReplicaState,
  signer: Signer | null,
): Promise<void> {
  const { history } = replica;
  const commits = history.unwritten.map(({ commit }) => commit);
  const [first] = commits;
  if (first === undefined) return;
  checkSignerOwnsCopy(replica, signer);
  let place = history.place({ log: first.log, seq: first.header.seq });
  const log = await beginAppending(replica, place);
  const placed: CommitWithDiskPosition[] = [];
  for (const commit of signed(commits, signer)) {
    const position = log.add(encodePayload(commit, place), place);
    placed.push({ commit, position });
    const { segment, offset } = position;
    if (leavesFilesHalfDone(commit))
      log.splitChange ??= { ...log.log, seq: place.seq, segment, offset };
    place = nextFramePosition(commit, place);
  }
  history.written(first.log, placed);
}

/** A part that only names deps or capabilities is common, and does no harm without the rest. */
function leavesFilesHalfDone({ header }: Commit): boolean {
  return header.kind === 'part' && header.groups.some(({ form }) => form !== 'control');
}

/**
 * Prepares the log of `place` for appending after its last acknowledged record. If the last segment
 * is cut or gone, the log goes on in a new one, and a sync heals the old one.
 */
export async function beginAppending(
  replica: ReplicaState,
  place: FramePosition,
): Promise<AppendBuffer> {
  const { history, store, knownDamage } = replica;
  const log = logId(place.dev, place.epoch);
  const end = history.log(log)?.end;
  const after = end === undefined || end.offset === 0 ? null : end;
  try {
    return await store.begin(place, after);
  } catch (error) {
    // The index is older than the log, as in a backup that was taken while `wn` ran.
    if (isDamagedIndexError(error)) throw (replica.tables.noteDamage(), error);
    if (after === null || !(error instanceof WnError) || error.code !== 'damage') throw error;
    const segment = { log, first: after.segment, last: place.seq - 1 };
    if (checkSegment(replica, segment).isIntact) throw error;
    knownDamage.suspect(segmentPath(place, after.segment, 'tail'));
    return store.begin(place, null);
  }
}

/**
 * Signs the last commit, which also vouches for the ones before it. Also signs one commit after
 * each stretch of bytes, since a peer only accepts runs that end at a signature.
 */
function signed(commits: readonly Commit[], signer: Signer): readonly Commit[] {
  let unsignedBytes = 0;
  return commits.map((commit) => {
    unsignedBytes += commit.header.groups.reduce((sum, { bytes }) => sum + bytes, 0);
    if (commit !== commits.at(-1) && unsignedBytes < SYNC_RUN_BYTES_TARGET) return commit;
    unsignedBytes = 0;
    return { ...commit, sig: signCommit(commit.id, signer) };
  });
}
