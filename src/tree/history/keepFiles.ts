/**
 * Lets an undo leave the files on disk as they are, so that the undone changes become uncommitted
 * ones. The undo updates the files as usual, and then they are written back. If wn is killed in
 * between, `wn redo` and `wn restore --saved` still have all content.
 */
import { HLC_MAX } from '../../core/model/hlc.js';
import type { Op } from '../../core/model/op.js';
import { frontierNow } from '../../repo/history/api.js';
import type { CommitOutcome, WorkCopy } from '../commit/workCopy.js';
import { isAtOrBelow } from '../paths/names.js';
import { statOf } from '../write/onDisk.js';
import { discardEdits, writeUncommitted } from './restore.js';

/** `ops` are those that `commit` is about to make. */
export async function keepingFiles<Outcome extends CommitOutcome>(
  work: WorkCopy,
  ops: readonly Op[],
  commit: () => Promise<Outcome>,
): Promise<Outcome> {
  const { replica, dir } = work;
  const { view } = replica;
  work.followed.refuseOtherVersions();
  const touched = new Set(ops.flatMap((op) => ('node' in op ? (view.pathOf(op.node) ?? []) : [])));
  const only = new Set(
    [...view.walk('')]
      .map(({ path }) => path)
      .filter((path) => isAtOrBelow(path, touched) && statOf(dir, path) !== null),
  );
  // The undo would merge into these edits, or keep their files in the history for them.
  const edits = (await work.status()).changes.flatMap(({ path, change }) => {
    const stat = change === 'modified' && only.has(path) ? statOf(dir, path) : null;
    const bytes = stat?.kind === 'file' ? dir.read(path) : null;
    return stat === null || bytes === null ? [] : { path, bytes, executable: stat.executable };
  });
  const before = { frontier: frontierNow(replica.history), time: HLC_MAX, strong: null };
  const writeBack = () =>
    writeUncommitted(work, { path: '', exact: true, only }, before).finally(() => {
      for (const { path, bytes, executable } of edits) dir.write(path, bytes, { executable });
    });
  if (edits.length > 0) await discardEdits(work, '', new Set(edits.map(({ path }) => path)));
  const outcome = await commit().catch(async (error: unknown) => {
    await writeBack();
    throw error;
  });
  return { ...outcome, refused: [...outcome.refused, ...(await writeBack())] };
}
