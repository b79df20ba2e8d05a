/** Keeps a restore of the newest version from bringing a disputed one into a copy that holds conflicts. */
import { encodeText } from '../../core/text/textForm.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { ViewEntry } from '../../repo/view.js';
import type { WorkCopy } from '../commit/workCopy.js';
import { unpackBase } from '../snapshot/entry.js';
import type { TreeState } from '../snapshot/state.js';
import { textOfEntry } from '../text/editedBase.js';
import { fileHash, renderNode } from '../text/renderFile.js';
import { isCommitted, prepareBackup } from './savedVersions.js';
import { type HeldPath, heldPath } from '../paths/holds.js';

/**
 * Null unless `past` has the version that a conflict holds back. Then this writes the text that the
 * copy had instead, or returns the reason why the file stays.
 */
export async function restoreHeldFile(
  work: WorkCopy,
  state: TreeState,
  past: FoldedState,
  entry: ViewEntry,
  isPrivate: boolean,
): Promise<readonly HeldPath[] | null> {
  const { node, path } = entry;
  const { replica, dir } = work;
  if (state.pathOf(node) === path && !replica.index.isOutdated(node)) return null;
  if (replica.view.pathOf(node) !== path) return null;
  const reason = work.heldFiles(state).reasonAt(path);
  const hashIn = (folded: FoldedState): string | undefined => {
    const shown = renderNode(folded, node, path);
    return shown?.type === 'folder' ? '' : shown?.hash;
  };
  if (reason === undefined || hashIn(past) !== hashIn(replica)) return null;
  const stays = [heldPath('not_restored', path, reason.why)];
  const known = state.entryOf(node);
  if (known?.path !== path || known.base === null) return stays;
  const bytes = encodeText(textOfEntry(replica, known) ?? '', unpackBase(known.base).form);
  if (fileHash(bytes) !== known.hash) return stays;
  if (isCommitted(dir, known)) return [];
  const backup = await prepareBackup(work, state, path);
  dir.write(path, bytes, { executable: known.stamp?.executable === true, isPrivate, ...backup });
  return [];
}
