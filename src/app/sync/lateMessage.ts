/**
 * Keeps the message of a commit that finds nothing to do, because `wn up` or a schedule was faster.
 * Their commits are signed and may have been sent, so the message gets a commit of its own.
 */
import { isDeviceRefused } from '../../core/retry.js';
import { newestOwnSeq } from '../../tree/commit/claimedFiles.js';
import type { CommitOutcome } from '../../tree/commit/commitTypes.js';
import { savedFilesBelow } from '../strong/openSaves.js';
import { firstFew } from '../../core/text/firstFew.js';
import { notice, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

/** The files with automatic commits that the user hasn't described. Call it before a commit closes them. */
export function undescribedFiles(
  { replica }: Repository,
  under: readonly string[] | undefined,
): readonly string[] {
  const files = (under ?? ['']).flatMap((path) => savedFilesBelow(replica, path));
  const automatic = files.filter(({ saves }) => saves.at(-1)?.kind === 'automatic');
  return [...new Set(automatic.map(({ path }) => path))].sort();
}

/** For a sync, which closes no saves: the files that were saved since this copy's last other commit. */
export function justSavedFiles({ replica }: Repository): readonly string[] {
  const files = savedFilesBelow(replica, '');
  const saves = files.flatMap((file) => file.saves).filter(({ kind }) => kind === 'automatic');
  const automatic = new Set(saves.map(({ seq }) => seq));
  let before = newestOwnSeq(replica);
  while (automatic.has(before)) before -= 1;
  const recent = files.filter((file) => file.saves.some(({ seq }) => seq > before));
  return recent.map(({ path }) => path).sort();
}

/**
 * Does nothing without `described`, or if the commit has left those files out: the message is then about
 * an edit that isn't committed. The caller's result stays that of a commit without changes.
 */
export async function recordLateMessage(
  context: Context,
  { own }: Repository,
  message: string,
  described: readonly string[],
  { refused }: Pick<CommitOutcome, 'refused'>,
): Promise<void> {
  const leftOut = new Set(refused.map(({ path }) => path));
  const paths = described.filter((path) => !leftOut.has(path));
  if (paths.length === 0) return;
  const saved = `wn has already committed your changes of ${firstFew(paths)} by itself`;
  try {
    await own.change(message, (draft) => draft.keep(), { skipsCheck: true });
    await notice(context, `${saved}; your message now follows them in the log`);
  } catch (error) {
    if (!isDeviceRefused(error)) throw error;
    await notice(context, `${saved}; your message can’t be recorded: ${error.message}`);
  }
}
