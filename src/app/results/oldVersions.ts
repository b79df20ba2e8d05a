/** Tells the user about old versions of large files that this copy has left to its remotes. */
import { wn } from '../../core/hints/commandLine.js';
import { LARGE_FILE_BYTES } from '../../core/limits.js';
import { say, type UserText } from '../../core/phrase.js';
import { missingChunkHashes, type BlobRef } from '../../repo/blobs/api.js';
import { missingOldVersions, oldVersionsNotHere, largeFiles } from '../../repo/upkeep/api.js';
import type { Replica } from '../../repo/replica.js';
import { countWithNoun } from './counted.js';
import { omitsFolders, OmittedFolders } from '../../repo/omittedFolders.js';
import { firstFew } from '../../core/text/firstFew.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';

export const FETCH_OLD_VERSIONS = wn('pull', { 'old-versions': true });

export const ANCHOR_KEEPS_ALL = 'this is an anchor’s copy, and devices rely on it for old versions';

/** `among` may show that some are small, as those that a server or a runner skips. */
export function oldVersionsText(count: number, among: readonly BlobRef[] = []): string {
  if (among.some(({ size }) => size <= LARGE_FILE_BYTES))
    return countWithNoun(count, 'old version of a file', 'old versions of files');
  return countWithNoun(count, 'old version of a large file', 'old versions of large files');
}

export interface WithOldVersionsLeftOut {
  /** The number of old versions that a backup, bundle or export lacks. Absent if there are none. */
  readonly oldVersionsLeftOut?: number;
}

export async function withOldVersionsLeftOut(replica: Replica): Promise<WithOldVersionsLeftOut> {
  const { length } = await oldVersionsNotHere(replica);
  return length === 0 ? {} : { oldVersionsLeftOut: length };
}

/** Completes “lacks …”. Null if this copy has all contents of the folders that it leaves out. */
export async function omittedContentsText(replica: Replica): Promise<string | null> {
  const { view } = replica;
  const files = omitsFolders(replica.config) ? await largeFiles(replica) : [];
  const lacking = files.filter(
    ({ isOmitted, current, old }) =>
      isOmitted && [...current, ...old.map(({ ref }) => ref)].some((ref) => !view.holdsBlob(ref)),
  );
  if (lacking.length === 0) return null;
  const omitted = new OmittedFolders(replica);
  const folders = lacking.flatMap(
    ({ node }) => omitted.folderOf({ path: lastKnownPath(view, node), type: 'file' }) ?? [],
  );
  const named = folders.length > 0 ? [...new Set(folders)] : omitted.paths;
  return `large files in ${firstFew(named)}, which this copy leaves out`;
}

/** Completes “lacks …” for all that this copy leaves to its remotes. Null if that is nothing. */
export async function contentsNotHereText(replica: Replica): Promise<string | null> {
  const missing = await oldVersionsNotHere(replica);
  const parts = [
    missing.length > 0 ? oldVersionsText(missing.length, missing) : [],
    (await omittedContentsText(replica)) ?? [],
  ];
  return parts.flat().join(', and ') || null;
}

/** For a new copy. */
export async function oldVersionsNotes(replica: Replica, remote: string): Promise<UserText[]> {
  const missing = await missingOldVersions(replica);
  const isWanted = (ref: BlobRef): boolean =>
    [...missingChunkHashes(replica.blobs, [ref])].some((hash) => replica.wanted.has(hash));
  const wanted = replica.wanted.list(1).length === 0 ? 0 : missing.filter(isWanted).length;
  const skipped = missing.length - wanted;
  return [
    skipped > 0
      ? say`this copy leaves ${oldVersionsText(skipped, missing)} at ${remote}, and fetches from there on demand; to keep everything here: ${FETCH_OLD_VERSIONS}`
      : [],
    wanted > 0
      ? say`${oldVersionsText(wanted, missing)} didn’t arrive; to check that another copy has everything: ${wn('doctor')}`
      : [],
  ].flat();
}
