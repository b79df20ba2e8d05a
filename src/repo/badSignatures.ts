/**
 * Commits whose signature doesn't verify. A copy keeps the bytes of those that it refuses or signs
 * again, because only the bytes show whether the signer, a disk or the transfer was at fault.
 *
 *   damage/refused/TIME-HASH   a segment's stream: the place of the first commit, then the frames
 */
import { equalBytes } from '../core/bytes.js';
import { rethrowIfBug, unlessDamaged } from '../core/errors.js';
import { signCommit, verifyCommit, type Commit } from '../core/model/commit.js';
import { hashHex, type Signer } from '../core/model/crypto.js';
import { encodePayload } from '../core/model/frame.js';
import type { LogId } from '../core/model/ids.js';
import type { Path } from '../core/ports.js';
import type { CommitRef } from './history/history.js';
import { key } from './index/tables.js';
import { encodeSegment, segmentPath } from './log/segment.js';
import type { ReplicaState } from './replicaState.js';
import type { PlacedPayload } from './log/rewrite.js';

export const REFUSED_FOLDER: Path = 'damage/refused';
export const REFUSED_FILES_MAX = 16;
export const REFUSED_FILE_BYTES_MAX = 256 * 1024;

export interface PlacedCommit extends PlacedPayload {
  readonly commit: Commit;
}

/** Keeps consecutive frames, and drops the oldest file. Needs the writer lock. A full disk is no error. */
export async function keepRefusedFrames(
  { ports: { storage, clock }, purges }: ReplicaState,
  frames: readonly PlacedCommit[],
): Promise<void> {
  const [first] = frames;
  if (first === undefined) return;
  const size = frames.reduce((sum, { payload }) => sum + payload.byteLength, 0);
  // Altered content matches no stand-in, so it could bring a purged secret back. The headers are
  // enough to check a signature.
  const keepsContent = purges.isEmpty && size <= REFUSED_FILE_BYTES_MAX / 2;
  const payloads = frames.map(({ commit, place, payload }) =>
    keepsContent
      ? payload
      : encodePayload({ ...commit, groups: commit.groups.map(() => null) }, place),
  );
  const bytes = encodeSegment(first.place, payloads).subarray(0, REFUSED_FILE_BYTES_MAX);
  const hash = hashHex('wn/blob/1', bytes).slice(0, 16);
  try {
    const kept = (await storage.list(REFUSED_FOLDER)).toSorted();
    if (kept.some((file) => file.endsWith(hash))) return;
    for (const file of kept.slice(0, 1 - REFUSED_FILES_MAX)) await storage.remove(file);
    await storage.replace(`${REFUSED_FOLDER}/${Math.floor(clock.wallMs())}-${hash}`, bytes, false);
  } catch (error) {
    rethrowIfBug(error);
  }
}

/** Null if the log has no signature up to `seq`. */
function lastSigned({ history }: ReplicaState, log: LogId, seq: number): CommitRef | null {
  while (history.record({ log, seq })?.signed === false) seq -= 1;
  return history.record({ log, seq }) === null ? null : { log, seq };
}

function isSound({ history }: ReplicaState, at: CommitRef): boolean {
  return unlessDamaged(() => verifyCommit(history.commitOnce(at))) === true;
}

/**
 * Checks the signature that ends a log of this device, or its part up to `seq`. A bad one makes its
 * segment a suspect. Needs no lock.
 */
export function checkOwnSignature(replica: ReplicaState, log: LogId | null, seq = Infinity): void {
  const { history, knownDamage, device } = replica;
  const record = log === null ? null : history.log(log);
  if (log === null || record?.dev !== device || history.unwritten.length > 0) return;
  const at = lastSigned(replica, log, Math.min(seq, record.stored.seq));
  if (at === null || isSound(replica, at)) return;
  knownDamage.suspect(segmentPath(record, history.record(at)!.position.segment, 'tail'));
}

/** Set if the index has taken the ids of this device's commits from frames that no signature proves. */
const UNPROVEN = key.meta('unproven');

/** Call this after the index was built from the logs. */
export function noteUnprovenCommits(replica: ReplicaState): void {
  const { history, device, tables } = replica;
  const own = history.allLogs().filter(({ dev }) => dev === device);
  const ends = own.flatMap(
    (log) => lastSigned(replica, history.logIdOf(log), log.stored.seq) ?? [],
  );
  if (!ends.every((at) => isSound(replica, at))) tables.setFlag(UNPROVEN);
}

/**
 * The commit with a new signature. Null unless this device has made exactly this commit: signing
 * altered content would pass it off as the device's work, and fork its log.
 */
export function signedAgain(replica: ReplicaState, at: CommitRef, signer: Signer): Commit | null {
  // The read compares the frame with the id that the index has.
  const commit = unlessDamaged(() => replica.history.commitOnce(at));
  if (commit?.sig == null) return null;
  const signed = { ...commit, sig: signCommit(commit.id, signer) };
  const old = commit.sig;
  // Each half of an Ed25519 signature follows from the key and the id, so an intact half proves the id.
  const hasIntactHalf = [0, 32].some((from) =>
    equalBytes(old.subarray(from, from + 32), signed.sig.subarray(from, from + 32)),
  );
  const isProven = hasIntactHalf || !replica.tables.has(UNPROVEN);
  return isProven && verifyCommit(signed) ? signed : null;
}
