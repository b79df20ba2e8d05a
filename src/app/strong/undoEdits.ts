/**
 * `wn undo --strong`: takes back a strong commit's edits of files with another strong commit. The edits
 * go through the merge of a lost race, so what others have decided since stays, or is disputed.
 */
import { WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { NodeId } from '../../core/model/ids.js';
import { decodeText, encodeText } from '../../core/text/textForm.js';
import { frontierAtTime } from '../../repo/history/api.js';
import { stateAtMoment, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { StrongCommit } from '../../repo/strong/api.js';
import type { CommitOutcome } from '../../tree/commit/commitTypes.js';
import { shortCommitId } from '../../tree/history/undoMessage.js';
import { applyPastChanges, type PastChange } from '../../tree/conflicts/decideDisputes.js';
import { renderFieldsIntoText, supportsFields } from '../../tree/text/renderFields.js';
import { fieldShown, renderNode } from '../../tree/text/renderFile.js';
import { countersOf } from '../group/counters.js';
import { openLedger } from '../workspace/ledger.js';
import type { Repository } from '../workspace/repository.js';
import type { Committer } from './commitLevel.js';
import { NOTHING_COMMITTED } from './strongCommit.js';

/** The workspace just before a strong commit, or with `hasIt` just after it. */
export async function stateAround(
  repository: Repository,
  { hlc, index }: StrongCommit,
  hasIt: boolean,
): Promise<FoldedState> {
  const { replica } = repository;
  await repository.flush();
  const frontier = frontierAtTime(replica.history, hlc - 1n);
  const [time, last] = hasIt ? [hlc, index] : [hlc - 1n, index - 1];
  return stateAtMoment(replica, { frontier, time, strong: { index: last } });
}

/** The files that a commit has changed, but neither made nor deleted. */
export function filesEditedBy({ view }: Replica, { writes }: StrongCommit): ReadonlySet<NodeId> {
  const nodes = new Set(writes.map(({ node }) => node));
  for (const { node, effect } of writes)
    if (effect === 'created' || effect === 'deleted') nodes.delete(node);
  return new Set([...nodes].filter((node) => view.entryOf(node)?.type === 'file'));
}

/** Counters stay as they are. Throws like a strong commit, and `invalid` if there is no such edit. */
export async function undoStrongEdits(
  repository: Repository,
  commit: StrongCommit,
  committer: Committer,
): Promise<CommitOutcome> {
  const { own, replica } = repository;
  const id = shortCommitId(commit.request);
  const nodes = filesEditedBy(replica, commit);
  if (nodes.size === 0) {
    throw new WnError('invalid', `${id} has edited no file that is still there`, {
      safe: 'nothing was changed',
      hint: say`to see how to take it back: ${wn('undo', [id])}`,
    });
  }
  const before = await stateAround(repository, commit, false);
  const after = await stateAround(repository, commit, true);
  const ledger = await openLedger(replica);
  const changes = [...nodes].map((node): PastChange => {
    const path = replica.view.pathOf(node) ?? '';
    const [was, became] = [before, after].map((state) => renderNode(state, node, path));
    const bytes = was?.type === 'file' ? was.read() : null;
    if (was?.type !== 'file' || became?.type !== 'file' || bytes === null) {
      throw new WnError('not_found', `wn can’t merge the version of ${path} before ${id}`, {
        safe: 'nothing was changed',
        hint: say`it is too large, or isn’t here; to find it: ${wn('log', [workspacePath(path)])}`,
      });
    }
    const counters = new Map(
      countersOf(replica, ledger, node).map(({ path: [name] }) => {
        return [String(name), fieldShown(after, node, String(name)) ?? 'unset'] as const;
      }),
    );
    const saved = decodeText(bytes);
    const hasCounters = saved.ok && counters.size > 0 && supportsFields(path);
    const to = hasCounters
      ? encodeText(renderFieldsIntoText(saved.text, counters).text, saved)
      : bytes;
    const executable = was.executable === became.executable ? undefined : was.executable;
    return { node, from: became.read(), to, executable };
  });
  const under = await applyPastChanges(own, changes);
  if (under.length === 0) return NOTHING_COMMITTED;
  return committer.commit({ message: `take back ${id}`, under, allowedSecrets: new Set(under) });
}
