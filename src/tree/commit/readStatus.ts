/** Lists the differences from the last commit, without waiting for the lock. */
import { nonEmpty } from '../../core/collections.js';
import { ITEMS_PER_STEP } from '../../core/progress.js';
import { keptBackIn } from '../private/keptBack.js';
import { deletedEntries } from '../scan/leftOut.js';
import { packageFoldersAmong } from '../scan/packageFolders.js';
import type { ScanResult } from '../scan/scan.js';
import {
  invalidFilesAfter,
  uncommittedChangesOf,
  type WorkDirStatus,
} from '../scan/uncommitted.js';
import { explainIgnored } from '../scan/whyIgnored.js';
import type { TreeEntry } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import type { ScanGuard } from './commitTypes.js';
import type { TreeStateCache } from './treeStateCache.js';
import type { WorkCopy } from './workCopy.js';
import { findMeantChanges, holdChanges } from './holdSteps.js';

export interface StatusOptions {
  /** The scan doesn't rely on file notifications. */
  readonly isFull?: boolean;
  /** The result is only shown. Among many edits it may miss a swap, and it stores new stamps. */
  readonly isGlance?: boolean;
}

interface StatusInput {
  readonly work: WorkCopy;
  readonly states: TreeStateCache;
  readonly guard: ScanGuard | undefined;
}

/** Opening a file costs as much as hashing this many bytes. */
const FILE_COST_BYTES = 32 * 1024;
/** Reading less is faster than the wait for the disk that storing takes. */
const STAMPS_WORTH_BYTES = 8 * 2 ** 20;

export async function readStatus(
  { work, states, guard }: StatusInput,
  state: TreeState,
  under: readonly string[] | undefined,
  { isFull = false, isGlance = false }: StatusOptions,
): Promise<WorkDirStatus> {
  const { replica, dir } = work;
  const [{ progress }, schema] = [replica, work.schemaInForce()];
  const memory = under ? undefined : await work.keeper?.recall(state.entries, isFull);
  const { lastNumber } = state;
  const folder = { work, state, guard };
  const options = { ...(under && { under }), memory, isGlance, isStatus: true as const };
  const meant = await findMeantChanges(folder, options);
  const { unsynced, found, moves, privateRecord } = meant;
  if (isGlance) await states.tryStore(state, lastNumber, stampsToKeep(state, found, under));
  const { refused } = (await holdChanges(folder, meant, { ...options, leavesAll: true })).found;
  const isLong = found.added.length + found.modified.length > ITEMS_PER_STEP;
  const findInvalid = () => invalidFilesAfter({ dir, state, schema }, found, under);
  // If others have deleted a file, too, its delete is no change any more.
  const { shown } = work;
  const vanished = deletedEntries({ found, moves }).filter(
    ({ node }) => shown.view.record(node).shown,
  );
  const files = found.added.filter(({ type }) => type !== 'folder');
  const ignored = under
    ? explainIgnored(dir, state, [...under, ...unsynced, ...found.ignored])
    : [];
  const keptBack = keptBackIn(privateRecord, under);
  const packages = packageFoldersAmong(found.added, moves);
  const changes = uncommittedChangesOf({ found: { ...found, vanished }, moves });
  return {
    changes,
    refused: refused.filter(({ reason }) => reason !== 'denied'),
    denied: refused.filter(({ reason }) => reason === 'denied'),
    lookalikes: found.lookalikes,
    ambiguous: moves.ambiguous,
    invalid: isLong ? await progress.interruptible(findInvalid) : findInvalid(),
    skippedPatterns: found.skippedPatterns,
    ...nonEmpty({ unsynced, ignored, keptBack, packages }),
    files: files.length,
    bytes: files.reduce((sum, { stat }) => sum + stat.size, 0),
  };
}

/**
 * The entries of the unchanged files that a scan had to read; none if that was quick. After `chmod -R`
 * or `touch`, each scan would otherwise read those files again, until the next commit.
 */
function stampsToKeep(
  { entries }: TreeState,
  { added, modified, vanished, restamped }: ScanResult,
  under?: readonly string[],
): readonly TreeEntry[] {
  const isClean = under === undefined && added.length + modified.length + vanished.length === 0;
  const read = restamped.filter(({ path, type, stamp }) => {
    if (type === 'folder' || stamp === null || stamp.mtimeMs < 0) return false;
    // A new inode number shows the next commit that the numbers of the changed files prove nothing.
    return isClean || stamp.ino === entries.get(path)?.stamp?.ino;
  });
  const cost = read.reduce((sum, { stamp }) => sum + FILE_COST_BYTES + (stamp?.size ?? 0), 0);
  return cost < STAMPS_WORTH_BYTES ? [] : read;
}
