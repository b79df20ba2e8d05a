/** Which uncommitted files a restore may discard. An ignored file or a new `.env` is meant to last, so it stays. */
import { WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { nodeAt, type WorkCopy } from '../commit/workCopy.js';
import { matchesPathFilter } from '../paths/names.js';
import { statIfReadable, statOf } from '../write/onDisk.js';
import { draftsIn, isCommitted, type Drafts } from './savedVersions.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** The drafts below `under`, and those of the `wanted` files whose content the restore must not replace. */
export function findDrafts<Entry extends { readonly path: string }>(
  work: WorkCopy,
  wanted: readonly Entry[],
  under: readonly string[] | undefined,
): Promise<{ readonly drafts: Drafts; readonly unkept: readonly UncommittableFile<Entry>[] }> {
  const { dir } = work;
  return work.transact(async (state) => {
    const status = await work.status(under, state);
    const drafts = draftsIn(dir, state, status);
    const unkept = wanted.flatMap((entry) => {
      const { path } = entry;
      const isFile = (statOf(dir, path)?.kind ?? 'folder') !== 'folder';
      if (!isFile || drafts.has(path) || isCommitted(dir, state.entries.get(path))) return [];
      // The refused path may be a folder above this one.
      const left = status.refused.find((each) => matchesPathFilter(path, [each.path]));
      const isUnsynced = left === undefined && state.entries.has(path);
      return [{ entry, left: left ?? heldPath('ignored', path, 'it is ignored'), isUnsynced }];
    });
    return { drafts, unkept };
  });
}

/** A file that no commit takes, and the reason. */
interface UncommittableFile<Entry = unknown> {
  readonly entry: Entry;
  readonly left: HeldPath;
  /** True for a tracked file that `.wnignore` names. */
  readonly isUnsynced: boolean;
}

/** Throws `not_found`. For a new file, the hint of `nodeAt` would suggest committing what the user wants to discard. */
export function checkCanDiscard({ dir }: WorkCopy, replica: Replica, path: string): void {
  if (path !== '' && replica.view.entry(path) === null && statIfReadable(dir, path) !== null) {
    throw new WnError('not_found', `${path} isn’t committed`, {
      safe: 'nothing was changed',
      hint: 'to discard it, delete it without wn',
    });
  }
  nodeAt(replica, path);
}

/** Throws `exists` before anything is written. */
export function refuseLoss([lost]: readonly UncommittableFile[]): void {
  if (lost === undefined) return;
  const { path, why } = lost.left;
  throw new WnError('exists', say`${path} can’t be committed: ${why}`, {
    safe: 'nothing was restored, since what stands there now would be lost',
    hint: 'move it away first',
  });
}
