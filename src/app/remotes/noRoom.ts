/** Says which files a remote has no room for, and how to go on. */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import { sizeText } from '../../core/text/sizes.js';
import { chunkHashesOfBlobs } from '../../repo/blobs/api.js';
import { commitsBeyond, frontierNow, type AdvertisedLogHead } from '../../repo/history/api.js';
import { frontierOfLogHeads } from '../../repo/runs.js';
import type { Replica } from '../../repo/replica.js';
import { allBlobWrites } from '../../repo/upkeep/api.js';
import type { PeerRoom } from '../../sync/session/roomNotices.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { parentPath } from '../../tree/paths/names.js';
import { firstFew } from '../results/counted.js';
import { mayPurge } from '../workspace/mayPurge.js';
import type { Repository } from '../workspace/repository.js';
import { NO_ROOM, ROOM_CURES } from './noRoomText.js';

/** The most paths in a command to copy. The next sync names the others. */
const PATHS_IN_COMMAND_MAX = 20;
/** Shorter texts are probably notes, which nobody should be told to purge. */
const LONG_TEXT_BYTES = 100_000;

interface DeclinedFile {
  readonly node: NodeId;
  readonly path: string;
  readonly bytes: number;
  /** True if the remote has room for the file as it is now. */
  readonly isOnlyOld: boolean;
}

/** Adds the files to the error of a session in which the remote had no room for commits. */
export function withUnsentTexts(
  repository: Repository,
  error: WnError,
  peerHave: readonly AdvertisedLogHead[],
): WnError {
  const { history, fold, view } = repository.replica;
  const sizes = new Map<NodeId, number>();
  for (const at of commitsBeyond(history, frontierNow(history), frontierOfLogHeads(peerHave))) {
    for (const op of fold.groups.of(history.commitOnce(at)).flatMap((group) => group?.ops ?? [])) {
      if (op.op !== 'text') continue;
      const bytes = op.runs.reduce((sum, [, text]) => sum + String(text).length, 0);
      sizes.set(op.node, (sizes.get(op.node) ?? 0) + bytes);
    }
  }
  const files = [...sizes]
    .filter(([, bytes]) => bytes > LONG_TEXT_BYTES)
    .map(([node, bytes]) => ({ node, bytes, path: lastKnownPath(view, node), isOnlyOld: false }))
    .sort(largestFirst);
  if (files.length === 0) return error;
  // No other device can purge commits that it doesn't have.
  const purges = mayPurge(repository.replica) ? purgeHints(repository, files) : [];
  const ways = [ROOM_CURES.unknown, ...purges];
  return new WnError(error.code, `${error.message}; it ${NO_ROOM} ${namesOf(files)}`, {
    hint: `your work is safe in this copy; ${ways.join('; or ')}`,
    details: error.details,
    cause: error,
  });
}

/** Reads the whole history. */
export async function noRoomError(
  repository: Repository,
  remote: string,
  { hashes, quotaBytes }: PeerRoom,
): Promise<WnError> {
  const files = await filesWithChunks(repository.replica, new Set(hashes));
  const [cause, cure] =
    quotaBytes === null
      ? ['its disk is full', ROOM_CURES.disk]
      : [`the workspace’s quota there is ${sizeText(quotaBytes)}`, ROOM_CURES.quota];
  const message = `${remote} ${NO_ROOM} ${namesOf(files) || 'some files'}, because ${cause}`;
  const ways = [cure, ...purgeHints(repository, files)];
  return new WnError('partly', message, { hint: ways.join('; or ') });
}

function namesOf(files: readonly DeclinedFile[]): string {
  const nameOf = ({ path, bytes, isOnlyOld }: DeclinedFile): string =>
    `${isOnlyOld ? 'old versions of ' : ''}${path} (${sizeText(bytes)})`;
  return firstFew(files.map(nameOf));
}

function largestFirst(a: DeclinedFile, b: DeclinedFile): number {
  return b.bytes - a.bytes || (a.path < b.path ? -1 : 1);
}

function purgeHints(repository: Repository, files: readonly DeclinedFile[]): readonly string[] {
  const isAllowed = mayPurge(repository.replica);
  const who = isAllowed ? '' : 'since this device may not purge, have an owner sync and then ';
  const argumentsFor = (paths: readonly string[]): string =>
    paths
      .slice(0, PATHS_IN_COMMAND_MAX)
      .map((path) => pathAsShellArgument(isAllowed ? repository.pathFromCurrentFolder(path) : path))
      .join(' ');
  const current = files.filter(({ isOnlyOld }) => !isOnlyOld);
  if (current.length > 0) {
    const paths = argumentsFor(withWholeFolders(repository.replica, current));
    return [
      `${who}erase those files from the history, and keep them on this disk: wn purge ${paths} --ignore`,
    ];
  }
  const paths = argumentsFor(files.map(({ path }) => path));
  return files.length === 0 ? [] : [`${who}erase those old versions: wn purge ${paths} --keep`];
}

/** Names a folder in place of its files if it has no others, not even deleted ones. */
function withWholeFolders({ view, index }: Replica, files: readonly DeclinedFile[]): string[] {
  const declined = new Set(files.map(({ node }) => node));
  const mixed = new Set(['']);
  for (const node of index.nodes()) {
    const type = view.record(node).created?.type;
    if (type === undefined || type === 'folder' || declined.has(node)) continue;
    for (let at = lastKnownPath(view, node); !mixed.has(at); at = parentPath(at)) mixed.add(at);
  }
  const widest = (path: string): string =>
    mixed.has(parentPath(path)) ? path : widest(parentPath(path));
  return [...new Set(files.map(({ path }) => widest(path)))];
}

/** The largest first. */
async function filesWithChunks(
  replica: Replica,
  hashes: ReadonlySet<string>,
): Promise<readonly DeclinedFile[]> {
  const { blobs, view } = replica;
  const files = new Map<NodeId, DeclinedFile>();
  for await (const { node, ref } of allBlobWrites(replica)) {
    if (![...chunkHashesOfBlobs(blobs, [ref])].some((hash) => hashes.has(hash))) continue;
    const isOld = view.record(node).shown && view.blobOf(node)?.hash !== ref.hash;
    const { bytes = 0, isOnlyOld = true } = files.get(node) ?? {};
    const path = lastKnownPath(view, node);
    files.set(node, {
      node,
      path,
      bytes: Math.max(bytes, ref.size),
      isOnlyOld: isOnlyOld && isOld,
    });
  }
  return [...files.values()].sort(largestFirst);
}
