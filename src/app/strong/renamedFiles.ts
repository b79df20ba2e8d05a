/** A commit of a file's new path alone doesn't see that its old path is gone, and would double the file. */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { CommitOptions } from '../../tree/commit/commitTypes.js';
import type { StrongDraft } from '../../tree/commit/strongDraft.js';
import { whyDeleteIgnored } from '../../tree/fields/owned.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { Repository } from '../workspace/repository.js';
import { sameCommit } from './lostRaces.js';

/** Throws `invalid` if a new file of the draft is a strong file under another name. */
export async function refuseRenamed(
  { own, replica }: Repository,
  draft: StrongDraft,
  options: CommitOptions,
): Promise<void> {
  const { under, force, restored } = options;
  if (under === undefined || force === true || restored !== undefined) return;
  if (!draft.writes.some(({ action }) => action === 'create')) return;
  const state = await own.treeState();
  for (const { path, from } of (await own.status(undefined, state)).changes) {
    const node = from === undefined ? undefined : state.entries.get(from)?.node;
    if (from === undefined || node === undefined || !matchesPathFilter(path, under)) continue;
    if (whyDeleteIgnored(replica.view.record(node).strong) === null) continue;
    const move = wn('commit', [from, path].map(workspacePath));
    throw new WnError('invalid', `${path} was ${from}, and a strong commit can’t record moves`, {
      safe: 'nothing was changed',
      hint: say`first commit the move: ${move}; then: ${sameCommit(options)}`,
    });
  }
}
