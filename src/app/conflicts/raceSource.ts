/** The disputed places of lost races, which only this copy lists. A choice changes only the file. */
import { nonEmpty } from '../../core/collections.js';
import { nextStepOf, safeAndNext, withHint, WnError } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { CommitOutcome } from '../../tree/commit/commitTypes.js';
import { listConflicts } from '../../tree/conflicts/conflicts.js';
import { withNamedSide } from '../../tree/conflicts/decideDisputes.js';
import {
  listDisputes,
  winnerOf,
  withoutDisputed,
  isUnseen,
  type RaceDispute,
} from '../../tree/conflicts/disputes.js';
import { conflictsForChoice, type ConflictChoice } from '../../tree/conflicts/resolve.js';
import { commitResult } from '../results/committed.js';
import type { ConflictResult } from '../results/conflict.js';
import { disputeResult } from '../results/dispute.js';
import { authorText, deviceAndMember } from '../results/authorship.js';
import { committerOf } from '../strong/commitLevel.js';
import { commitsToRepeat } from '../strong/openCommits.js';
import { takenNumberHint, takenNumbersAmong, placeOf } from '../strong/lostRaces.js';
import { resolveDisputes } from '../strong/resolveRaces.js';
import { NOTHING_COMMITTED } from '../strong/strongCommit.js';
import {
  isSelected,
  type ConflictRequest,
  type ConflictSource,
  type SourceConflict,
  type ResolvedResult,
} from './conflictSource.js';
import { listRaces } from '../trouble/openConflicts.js';
import { warnEvenIfQuiet, type Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';

const UNSEEN_NAMED_MAX = 10;
/** After these errors, the group has certainly not taken the commit. */
const UNDECIDED: ReadonlySet<string> = new Set(['no_quorum', 'conflict', 'fenced', 'denied']);

type ListedDispute = SourceConflict<ConflictResult> & { readonly dispute: RaceDispute };

export const LOST_RACES: ConflictSource<ListedDispute> = {
  async list(request) {
    const { replica } = request.repository;
    const disputes = await listRaces(request.repository, [request.path]);
    const taken = await takenNumbersAmong(replica, disputes);
    return disputes.flatMap((dispute) => {
      const number = taken.find((each) => each === dispute);
      const hint = number && { hint: takenNumberHint(number) };
      const result = { ...disputeResult(replica, dispute), ...hint };
      const authors = { shown: [replica.device], hidden: [winnerOf(replica, dispute).author] };
      // `--field` also takes the kind of a place that is in no field.
      const field = result.field ?? result.kind;
      return isSelected(request, { ...result, field }) ? { result, authors, dispute } : [];
    });
  },

  async choose(request, listed, answer) {
    const { context, repository } = request;
    const choice: ConflictChoice =
      answer.take === 'author'
        ? { take: answer.isAuthor(repository.replica.device) ? 'mine' : 'theirs' }
        : answer;
    const isMeant = ({ authors: { shown, hidden } }: ListedDispute): boolean =>
      answer.take !== 'author' || [...shown, ...hidden].some(answer.isAuthor);
    const meant = listed.filter(isMeant).map(({ dispute }) => dispute);
    const disputes = conflictsForChoice(choice, meant);
    await resolveDisputes(repository, disputes, choice);
    await warnOfUnseen(context, repository, disputes, withNamedSide(choice, disputes));
    return afterDisputes(request, disputes);
  },
};

/** Names the commits whose last place is decided. With `--strong`, makes them. */
export async function afterDisputes(
  { context, repository, flags }: ConflictRequest,
  decided: readonly RaceDispute[],
): Promise<ResolvedResult> {
  const left = await listDisputes(repository.own);
  const { replica } = repository;
  const ready = await commitsToRepeat(repository, { decided, left, token: flags.token });
  await warnOfChangedSides(context, decided, left);
  let committed: CommitOutcome | null = null;
  for (const { options, conditions, commitWith } of flags.strong ? ready : [])
    committed = await committerOf(context, repository, { ...flags, ...conditions })
      .commit(options)
      .catch((error: unknown) => {
        if (!(error instanceof WnError) || !UNDECIDED.has(error.code)) throw error;
        const next =
          error.code === 'no_quorum'
            ? say`once the group can be reached: ${commitWith}`
            : nextStepOf(error);
        throw withHint(error, safeAndNext('your choice is in the file, but isn’t committed', next));
      });
  // A commit also ends the conflicts of its other files.
  const shared = withoutDisputed(replica, listConflicts(replica), [...decided, ...left]);
  return {
    ...commitResult(committed ?? NOTHING_COMMITTED),
    resolved: decided.length,
    remaining: left.length + shared.length,
    ...(committed === null && {
      toCommit: ready.flatMap(({ files }) => files),
      ...nonEmpty({ commitWith: ready.map(({ commitWith }) => commitWith) }),
    }),
  };
}

/** The first choice brings a committed edit back into its file, also at the other places. */
async function warnOfChangedSides(
  context: Context,
  decided: readonly RaceDispute[],
  left: readonly RaceDispute[],
): Promise<void> {
  const reopened = new Set(decided.flatMap(({ commits, node }) => (commits ? node : [])));
  for (const path of new Set(left.flatMap(({ node, path }) => (reopened.has(node) ? path : [])))) {
    const list = wn('conflicts', [workspacePath(path)]);
    await warnEvenIfQuiet(
      context,
      say`${path} now has your version at its open places, so "kept" means yours there; to see them: ${list}`,
    );
  }
}

function toGetBack({ kind, path }: RaceDispute): UserText {
  // A dropped delete leaves no saved file.
  if (kind === 'edit') return '';
  return say`; to get your file back within 7 days: ${wn('restore', [workspacePath(path)], { saved: true })}`;
}

async function warnOfUnseen(
  context: Context,
  { replica }: Repository,
  disputes: readonly RaceDispute[],
  choice: ConflictChoice,
): Promise<void> {
  if (choice.take === 'both') return;
  // A sync in the background may have brought further decisions since the user has looked.
  const unseen = disputes.filter(isUnseen);
  for (const dispute of unseen.slice(0, UNSEEN_NAMED_MAX)) {
    const winner = authorText(deviceAndMember(replica, winnerOf(replica, dispute).author));
    const version = `a version by ${winner} that wn hasn’t shown you: ${placeOf(dispute)}`;
    const text =
      choice.take === 'theirs'
        ? say`your choice drops your edit for ${version}${toGetBack(dispute)}`
        : `your choice replaces ${version}`;
    await warnEvenIfQuiet(context, text);
  }
  if (unseen.length > UNSEEN_NAMED_MAX)
    await warnEvenIfQuiet(context, `and ${unseen.length - UNSEEN_NAMED_MAX} more such places`);
}
