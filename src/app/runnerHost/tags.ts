/** Resolves a job's revisions and lists its tags, in an anchor or in the job's temporary copy. */
import { WnError } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { isTagName } from '../../core/text/tagName.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { isIdPrefix } from '../../repo/history/api.js';
import { stateAtMomentSync, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { TagState } from '../../repo/tags/api.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import type { TagRequest } from '../history/moveTag.js';
import { startOfRevision, type TagOrder } from '../history/tagOrder.js';
import { openConflictsHint, stateOfRevision } from '../history/tagStates.js';
import { countWithNoun } from '../results/counted.js';
import { isTimeRevision, resolveRevision, type Revision } from '../results/revision.js';

/** Times, remotes and `@~1` depend on the machine that reads them, which isn't the job's. Throws `usage`. */
async function revisionForRunner(replica: Replica, text: string): Promise<Revision> {
  const [start, nowMs] = [startOfRevision(text), replica.ports.clock.wallMs()];
  const isName = start === 'HEAD' || isTagName(start) || isIdPrefix(start);
  if (text === '@' || (isName && !isTimeRevision(start, nowMs))) {
    const revision = await resolveRevision(replica, text, nowMs);
    if (revision.remote === undefined) return revision;
  }
  throw new WnError('usage', `with --ticket, a revision is a tag, an id or HEAD, not: ${text}`, {
    safe: 'nothing was changed',
    hint: say`for other revisions, make a copy: ${wn('join', ['TICKET', 'DIR'], { as: 'ci' })}`,
  });
}

/** The files at a revision, or the present ones if `at` is null. */
export async function stateForRunner(replica: Replica, at: string | null): Promise<FoldedState> {
  return at === null ? replica : stateAtMomentSync(replica, await revisionForRunner(replica, at));
}

/** Throws `conflict` if the order names no revision, and the files have open conflicts. */
export async function tagRequestForRunner(replica: Replica, order: TagOrder): Promise<TagRequest> {
  const { name, rev, expect, isDelete } = order;
  // A tag's state has its hash already, so a move to it reads no files.
  const stateOf = async (text: string): Promise<TagState> => {
    const revision = await revisionForRunner(replica, text);
    return revision.tag?.state ?? stateOfRevision(replica, revision);
  };
  const conflicts = rev === null && !isDelete ? countConflicts(replica) : 0;
  if (conflicts > 0) {
    throw new WnError('conflict', `the files have ${countWithNoun(conflicts, 'open conflict')}`, {
      safe: 'nothing was tagged',
      hint: openConflictsHint(elsewhere(wn('tag', [name, '@']))),
      details: { reason: 'open_conflicts' },
    });
  }
  const expected = expect === null ? undefined : (await stateOf(expect)).id;
  return { ...order, expected, state: isDelete ? null : await stateOf(rev ?? '@') };
}
