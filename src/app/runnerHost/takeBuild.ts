/** Takes the contents of a build that a job has committed. */
import { WnError } from '../../core/errors.js';
import { noRoomCause, hasRoomFor } from '../../core/model/room.js';
import { chunkHashesOfBlobs } from '../../repo/blobs/api.js';
import type { Replica } from '../../repo/replica.js';
import { chunkPlanOf } from '../../repo/upkeep/api.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { RunnerQuestion } from './calls.js';
import { onlyInCopy } from './deployCalls.js';
import { CHUNK_BYTES_MAX } from '../../core/limits.js';

/** A job sends all chunks that one answer names before the next answer counts. */
const WANTED_CHUNKS_MAX = 4_096;

/** The chunks of a folder's present files, as far as their lists are here. */
export function chunksOfFolder(
  { view, blobs }: Replica,
  { folder, keeps }: Pick<RunnerQuestion<'putChunks'>, 'folder' | 'keeps'>,
): ReadonlySet<string> {
  const entries = view.entry(folder)?.type === 'folder' ? [...view.walk(folder)] : [];
  const refs = entries.flatMap(({ path, node }) =>
    matchesPathFilter(path, keeps) ? [] : (view.blobOf(node) ?? []),
  );
  return new Set(chunkHashesOfBlobs(blobs, refs));
}

/** Those of the chunks that a sync would fetch, too. So an upload respects the quota and the reserve. */
export function acceptedAmong(replica: Replica, hashes: Iterable<string>): readonly string[] {
  const fitting = chunkPlanOf(replica)?.accepted(Infinity);
  const fits = fitting && new Set(fitting);
  return [...hashes].filter((hash) => fits?.has(hash) ?? replica.wanted.has(hash));
}

/** The chunks to ask the job for next. Throws `disk_full` if the missing ones don't fit. */
export function nextChunks(replica: Replica, all: ReadonlySet<string>): readonly string[] {
  const missing = [...all].filter((hash) => !replica.blobs.holds(hash));
  const accepted = acceptedAmong(replica, missing);
  if (missing.length === 0 || accepted.length > 0) return accepted.slice(0, WANTED_CHUNKS_MAX);
  const plan = chunkPlanOf(replica);
  if (plan === null) throw onlyInCopy('the anchor doesn’t keep the build’s contents');
  throw noRoomError(plan.declined.quotaBytes);
}

/** A build of up to this size fits, even if all its chunks are new. */
export function roomBytesOf({ ports }: Replica): number {
  const bytes = (ports.room?.read().largeBytes ?? Infinity) - CHUNK_BYTES_MAX;
  return Math.floor(Math.min(Math.max(0, bytes), Number.MAX_SAFE_INTEGER));
}

/** Throws `disk_full`. A commit whose contents no anchor takes would lack them for good, on every copy. */
export function requireRoom({ blobs, ports }: Replica, chunks: RunnerQuestion<'checkRoom'>): void {
  const bytes = chunks.reduce((sum, { hash, size }) => sum + (blobs.holds(hash) ? 0 : size), 0);
  const room = ports.room?.read();
  // A sync asks for no chunk unless the largest possible one fits.
  if (room && bytes > 0 && !hasRoomFor(room, bytes + CHUNK_BYTES_MAX, bytes))
    throw noRoomError(room.quotaBytes);
}

export function noRoomError(quotaBytes: number | null): WnError {
  return new WnError(
    'disk_full',
    `an anchor has no room for the build: ${noRoomCause(quotaBytes)}`,
    {
      hint: 'free space at the anchors, or raise the workspace’s quota there; then run the command again',
      details: { reason: quotaBytes === null ? 'reserve' : 'quota' },
    },
  );
}
