/**
 * Keeps a remote's lack of room until an exchange shows that it has ended. Every member that talks
 * to the remote learns of it, and not only the one whose file doesn't fit.
 */
import { decodeCheckedJson } from '../../core/encoding/checkedJson.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { say, type UserText } from '../../core/phrase.js';
import type { AdvertisedLogHead } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import { chunkPlanOf } from '../../repo/upkeep/api.js';
import { remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import { whyNoRoomThere } from '../../sync/session/refusal.js';
import type { PeerRoom } from '../../sync/session/roomNotices.js';
import { lastWrite } from '../../tree/follow/writtenMove.js';
import { readUnwrittenRecord } from '../../tree/write/unwrittenRecord.js';
import { missingContentNotes } from '../results/refusedCommits.js';
import type { Repository } from '../workspace/repository.js';
import { shortageWording, type Shortage } from './noRoomText.js';
import { measureSpaceUse, type FileSpace } from './spaceTakers.js';

/** The `details` of an error whose cause is in the record. */
export const NO_ROOM_DETAILS = { noRoom: true } as const;

/** Records a peer's notice. Returns the error to report if this copy has some of the files. */
export async function noteDeclinedChunks(
  repository: Repository,
  remote: string,
  { hashes, quotaBytes, isHeldHere }: PeerRoom,
): Promise<WnError | null> {
  const shortage: Shortage = {
    ...(await measureSpaceUse(repository.replica, { hashes }, quotaBytes)),
    ...{ cause: quotaBytes === null ? 'disk' : 'quota', quotaBytes },
    waits: isHeldHere ? 'content' : null,
  };
  await saveShortage(repository.replica, remote, shortage);
  if (!isHeldHere) return null;
  const { message, repair } = shortageWording(repository, remote, shortage);
  return new WnError('partly', say`${message}; ${repair}`, { details: NO_ROOM_DETAILS });
}

/** Why a remote has ended an exchange, if it was for lack of room. */
export function causeOfNoRoom(error: WnError, isStorage: boolean): Shortage['cause'] | null {
  const { code, details } = error;
  const there = whyNoRoomThere(error);
  if (there !== null) return there;
  if (!isStorage) return details['reason'] === 'full' ? 'mailbox' : null;
  if (details['full'] === 'quota') return 'quota';
  return code === 'disk_full' || details['full'] === 'disk' ? 'disk' : null;
}

/** Records that a remote which has `have` has refused the rest. Returns the error with the files. */
export async function noteRefusedCommits(
  repository: Repository,
  remote: string,
  error: WnError,
  cause: Shortage['cause'],
  have: readonly AdvertisedLogHead[],
): Promise<WnError> {
  const { replica } = repository;
  const use = await measureSpaceUse(replica, { beyond: frontierOfLogHeads(have) }, null);
  const shortage: Shortage = { ...use, cause, quotaBytes: null, waits: 'commits' };
  await saveShortage(replica, remote, shortage);
  const { message, repair } = shortageWording(repository, remote, shortage);
  return new WnError(error.code, message, {
    hint: say`your work is safe in this copy; ${repair}`,
    details: { ...error.details, ...NO_ROOM_DETAILS },
    cause: error,
  });
}

/** Call it after an exchange without a shortage. A pull doesn't show whether this copy's work fits. */
export async function noteRoom(replica: Replica, remote: string, hasSent = true): Promise<void> {
  const shortage = readShortage(replica, remote);
  if (shortage !== null && (hasSent || shortage.waits === null))
    await replica.ports.storage.remove(remoteStatePath(remote, 'room')).catch(rethrowIfBug);
}

async function saveShortage(replica: Replica, remote: string, shortage: Shortage): Promise<void> {
  if (!replica.config.remotes.some(({ name }) => name === remote)) return;
  const path = remoteStatePath(remote, 'room');
  // An error of this disk must not hide the result of the exchange.
  await writeJsonCache(replica.ports.storage, path, shortage).catch(rethrowIfBug);
}

function readShortage({ ports }: Replica, remote: string): Shortage | null {
  const bytes = ports.storage.readSync(remoteStatePath(remote, 'room'));
  return decodeCheckedJson(bytes) as Shortage | null;
}

export interface FullRemote extends Pick<Shortage, 'waits'> {
  readonly name: string;
  readonly message: string;
  readonly repair: UserText;
  /** The files that it has no room for. */
  readonly paths: ReadonlySet<string>;
}

/** Leaves out a remote if a purge has taken any of its files, since that may have made room. */
export function fullRemotes(repository: Repository): readonly FullRemote[] {
  const { replica } = repository;
  const isPurged = ({ node }: FileSpace): boolean => replica.purges.scope.nodes.has(node);
  return replica.config.remotes.flatMap(({ name }) => {
    const shortage = readShortage(replica, name);
    if (shortage === null || [...shortage.refused, ...shortage.takers].some(isPurged)) return [];
    const paths = new Set(shortage.refused.flatMap(({ node }) => replica.view.pathOf(node) ?? []));
    return { name, waits: shortage.waits, paths, ...shortageWording(repository, name, shortage) };
  });
}

/** Like `missingContentNotes`, but gives the cause if a remote has no room for that content. */
export function missingContentCauses(
  repository: Repository,
  lacking: readonly string[] = [],
): readonly UserText[] {
  const incomplete = lacking.length > 0 ? lacking : taggedPathsWithoutRoom(repository);
  const full = (incomplete.length === 0 ? [] : fullRemotes(repository)).find(({ paths }) =>
    incomplete.some((path) => paths.has(path)),
  );
  const others = incomplete.filter((path) => full?.paths.has(path) !== true);
  const notes = missingContentNotes(repository.replica, others);
  return full === undefined ? notes : [say`${full.message}; ${full.repair}`, ...notes];
}

/** A copy that follows a tag writes no file while one lacks content, so its update lists none as incomplete. */
function taggedPathsWithoutRoom({ replica, own: { followed } }: Repository): readonly string[] {
  const { storage } = replica.ports;
  const key = followed.name === null ? null : followed.key;
  const isLacking = key !== null && lastWrite(storage, key)?.result === 'lacking';
  if (!isLacking || chunkPlanOf(replica) === null) return [];
  const { unwritten = [] } = readUnwrittenRecord(storage) ?? {};
  return unwritten.map(({ path }) => path).filter((path) => path !== '.');
}
