/** Leaves out the edits that can't be compared with the version on which they were made. */
import { unlessDamaged } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { DAMAGE_HINT } from '../../repo/log/api.js';
import { unpackBase, type TreeEntry } from '../snapshot/entry.js';
import { matchesEntryHash, textAt } from '../text/renderFile.js';
import { type RecordState } from './record.js';
import { heldPath } from '../paths/holds.js';

/**
 * Leaves out and reports an edit of a text that lacked a commit's content (`formerTexts.ts`). No
 * version of the history has that text, so the edit would count as deleting what was fetched since.
 */
export function refusesFormerText(
  { replica, literal, refused }: RecordState,
  entry: TreeEntry,
  path: string,
): boolean {
  const { node, base: packed } = entry;
  if (literal || packed === null) return false;
  const former = replica.view.formerTexts(node);
  if (former.length === 0) return false;
  const base = unpackBase(packed);
  const wasOnDisk = (text: string): boolean => matchesEntryHash(entry, base, text);
  if (!former.some(wasOnDisk) || wasOnDisk(textAt(replica, node, base.heads))) return false;
  const [shown, edited] = [workspacePath(entry.path), workspacePath(path)];
  const next = say`add what you want to keep from ${wn('show', [shown])}, then: ${wn('commit', { force: true }, [edited])}`;
  refused.push(
    heldPath('damaged', path, say`it lacks text that a repair has brought back; ${next}`),
  );
  return true;
}

/** Leaves out a file whose last version is in a damaged part of the logs, so that others can be committed. */
export function refusesDamagedText(
  { replica, refused }: RecordState,
  { node, path, base }: TreeEntry,
): boolean {
  if (base === null || unlessDamaged(() => replica.view.text(node)) !== null) return false;
  refused.push(heldPath('damaged', path, say`its last version is damaged here; ${DAMAGE_HINT}`));
  return true;
}
