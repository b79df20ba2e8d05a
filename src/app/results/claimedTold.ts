/**
 * A sync looks for claims on all files that it sends, because it may bring claims that the commit
 * didn't know. This record keeps it from repeating what an earlier command has said.
 */
import { memoize } from '../../core/collections.js';
import {
  claimedAndChangedSince,
  newestOwnSeq,
  type ClaimedFile,
} from '../../tree/commit/claimedFiles.js';
import type { Replica } from '../../repo/replica.js';
import { readUntold, storeUntold } from '../workspace/untoldFile.js';

/** The user has heard of this copy's changes to the file up to the commit `seq`. */
interface Told extends ClaimedFile {
  readonly seq: number;
}

export async function markClaimedTold(
  replica: Replica,
  files: readonly ClaimedFile[],
): Promise<void> {
  const seq = newestOwnSeq(replica);
  const told = files.map((file): Told => ({ ...file, seq }));
  await storeUntold(replica, 'claimed', [], files);
  await storeUntold(replica, 'claimedTold', told);
}

/** Leaves out the files whose changes after `sentSeq` were all told. Forgets what was sent. */
export async function withoutToldClaims(
  replica: Replica,
  files: readonly ClaimedFile[],
  sentSeq: number,
): Promise<readonly ClaimedFile[]> {
  const all = readUntold(replica, 'claimedTold') as readonly Told[];
  await storeUntold(
    replica,
    'claimedTold',
    [],
    all.filter(({ seq }) => seq <= sentSeq),
  );
  const byPath = new Map(all.map((told) => [told.path, told]));
  const changedSince = memoize(
    Infinity,
    (seq: number) => new Set(claimedAndChangedSince(replica, seq).map(({ path }) => path)),
  );
  return files.filter(({ path, owner }) => {
    const told = byPath.get(path);
    return told?.owner !== owner || changedSince(told.seq).has(path);
  });
}
