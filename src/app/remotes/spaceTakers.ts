/**
 * Finds the files that fill a remote, and the fewest of them whose purge makes room. The file that
 * no longer fits is often another one: a small spreadsheet, after a video has used up the quota.
 */
import { posix } from 'node:path';
import { LARGE_FILE_BYTES } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import {
  blobWritesInOps,
  chunkHashesOfBlobs,
  type BlobRef,
  type BlobWrite,
} from '../../repo/blobs/api.js';
import { commitsBeyond, frontierNow, includes, type Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { strongBlobWrites } from '../../repo/upkeep/api.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { parentPath } from '../../tree/paths/names.js';

/** Shorter texts are probably notes, which nobody should be told to purge. */
export const LONG_TEXT_BYTES = 100_000;
/** A file takes the space only if it has this part of the quota, and of the largest file's size. */
const SHARE_MIN = 0.1;

/** What a remote has refused: these chunks, or all commits beyond those that it has. */
export type Refused = { readonly hashes: readonly string[] } | { readonly beyond: Frontier };

/** The bytes that a file has in the history. All of a deleted file's bytes are old. */
export interface FileSpace {
  readonly node: NodeId;
  current: number;
  old: number;
  /** The parts of those that didn't fit. */
  refusedCurrent: number;
  refusedOld: number;
}

export interface SpaceUse {
  readonly refused: readonly FileSpace[];
  /** The files that take the space, largest first. Small ones count only as many of one kind. */
  readonly takers: readonly FileSpace[];
  /** A purge makes room if it frees this much. */
  readonly neededBytes: number;
}

export const totalBytes = ({ current, old }: FileSpace): number => current + old;
export const refusedBytes = (file: FileSpace): number => file.refusedCurrent + file.refusedOld;

export function sumOf(files: readonly FileSpace[], bytesOf = totalBytes): number {
  return files.reduce((sum, file) => sum + bytesOf(file), 0);
}

/** Reads the whole history. */
export async function measureSpaceUse(
  replica: Replica,
  what: Refused,
  quotaBytes: number | null,
): Promise<SpaceUse> {
  const { purges } = replica;
  const all = (await measureFiles(replica, what))
    .filter(({ node }) => !purges.scope.nodes.has(node))
    .sort((a, b) => totalBytes(b) - totalBytes(a));
  const groups = groupsOfFiles(replica, all);
  const bytesMin = Math.max(
    quotaBytes === null ? LARGE_FILE_BYTES : quotaBytes * SHARE_MIN,
    sumOf(groups[0] ?? []) * SHARE_MIN,
  );
  const takers = groups.filter((group) => sumOf(group) >= bytesMin).flat();
  const refused = all.filter((file) => refusedBytes(file) > 0);
  const isTaker = new Set(takers);
  // The quota may have been lowered. That matters only if a refused file is to stay.
  const isOverQuota = quotaBytes !== null && refused.some((file) => !isTaker.has(file));
  const excess = isOverQuota ? sumOf(all) - quotaBytes : 0;
  return { refused, takers, neededBytes: Math.max(sumOf(refused, refusedBytes), excess) };
}

/** Each large file by itself, and small ones by folder and extension. The largest group is first. */
export function groupsOfFiles({ view }: Replica, files: readonly FileSpace[]): FileSpace[][] {
  const groups = Map.groupBy(files, (file) =>
    totalBytes(file) >= LARGE_FILE_BYTES ? file : patternOf(lastKnownPath(view, file.node)),
  );
  return [...groups.values()].sort((a, b) => sumOf(b) - sumOf(a));
}

/** For `photos/1.jpg`, gives `photos/*.jpg`. */
export function patternOf(path: string): string {
  return posix.join(parentPath(path), `*${posix.extname(path)}`);
}

/** True if the purge of the file's old versions is enough, so that the file can go on syncing. */
export function mayKeep({ current, old, refusedCurrent, refusedOld }: FileSpace): boolean {
  if (current === 0) return false;
  return refusedCurrent > 0 ? old - refusedOld >= refusedCurrent : old > current || refusedOld > 0;
}

/**
 * Chooses among `takers` until there is room. Refused files come first, since no remote has them,
 * and then those that leave every present file as it is.
 */
export function filesToPurge(takers: readonly FileSpace[], neededBytes: number): FileSpace[] {
  const rank = (file: FileSpace): number =>
    refusedBytes(file) > 0 ? 0 : file.current === 0 || mayKeep(file) ? 1 : 2;
  const chosen: FileSpace[] = [];
  let freed = 0;
  for (const file of takers.toSorted((a, b) => rank(a) - rank(b))) {
    if (freed >= neededBytes && rank(file) > 0) break;
    chosen.push(file);
    freed += mayKeep(file) ? file.old : totalBytes(file);
  }
  return chosen;
}

/** Reads the whole history. Sizes are before compression. Leaves out short texts. */
export async function measureFiles(
  replica: Replica,
  what: Refused = { hashes: [] },
): Promise<FileSpace[]> {
  const { blobs, view } = replica;
  const sent = 'beyond' in what ? what.beyond : null;
  const { versions, texts, unsentBlobs } = await readHistory(replica, sent);
  const declined = new Set('hashes' in what ? what.hashes : []);
  // Without the list of a version's chunks, this copy can't tell, and the remote lacks it anyway.
  const isRefused = (ref: BlobRef): boolean =>
    unsentBlobs.has(ref.hash) ||
    (declined.size > 0 && blobs.chunksOf(ref) === null) ||
    [...chunkHashesOfBlobs(blobs, [ref])].some((hash) => declined.has(hash));

  const files = new Map<NodeId, FileSpace>();
  const add = (node: NodeId, isCurrent: boolean, bytes: number, refused: number): void => {
    const none = { node, current: 0, old: 0, refusedCurrent: 0, refusedOld: 0 };
    const file = files.getOrInsertComputed(node, () => none);
    file[isCurrent ? 'current' : 'old'] += bytes;
    file[isCurrent ? 'refusedCurrent' : 'refusedOld'] += refused;
  };
  for (const [node, refs] of versions) {
    const current = view.record(node).shown ? view.blobOf(node)?.hash : undefined;
    const isCurrent = ({ hash }: BlobRef): boolean => hash === current;
    // Versions share chunks, which count for the current one.
    const counted = new Set<string>();
    for (const ref of [...refs.values()].sort((a, b) => +isCurrent(b) - +isCurrent(a))) {
      const chunks = blobs.chunksOf(ref) ?? [ref.hash];
      const fresh = chunks.filter((hash) => counted.size < counted.add(hash).size);
      const bytesOf = (hash: string): number =>
        blobs.storedSizeOf(hash) || ref.size / chunks.length;
      const bytes = Math.round(fresh.reduce((sum, hash) => sum + bytesOf(hash), 0));
      add(node, isCurrent(ref), bytes, isRefused(ref) ? bytes : 0);
    }
  }
  for (const [node, { bytes, unsent }] of texts)
    if (bytes > LONG_TEXT_BYTES) add(node, view.record(node).shown, bytes, unsent);
  return [...files.values()];
}

/** Each file's versions and the length of all text written to it, and the contents of unsent commits. */
async function readHistory(replica: Replica, sent: Frontier | null) {
  const { history, fold } = replica;
  const versions = new Map<NodeId, Map<string, BlobRef>>();
  const addVersion = ({ node, ref }: BlobWrite): void =>
    void versions.getOrInsertComputed(node, () => new Map()).set(ref.hash, ref);
  const texts = new Map<NodeId, { bytes: number; unsent: number }>();
  const unsentBlobs = new Set<string>();
  for (const at of commitsBeyond(history, frontierNow(history), new Map())) {
    const groups = fold.groups.of(history.commitOnce(at));
    const isUnsent = sent !== null && !includes(sent, at);
    for (const write of blobWritesInOps(groups)) {
      addVersion(write);
      if (isUnsent) unsentBlobs.add(write.ref.hash);
    }
    for (const op of groups.flatMap((group) => group?.ops ?? [])) {
      if (op.op !== 'text') continue;
      const bytes = op.runs.reduce((sum, [, text]) => sum + String(text).length, 0);
      const text = texts.getOrInsertComputed(op.node, () => ({ bytes: 0, unsent: 0 }));
      text.bytes += bytes;
      if (isUnsent) text.unsent += bytes;
    }
  }
  (await strongBlobWrites(replica)).forEach(addVersion);
  return { versions, texts, unsentBlobs };
}
