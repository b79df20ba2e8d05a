/** Brings a user's changes of the roster before the group, as a vote if owners must agree. */
import { isDeepStrictEqual } from 'node:util';
import type { RosterChange } from '../../caps/roster/changes.js';
import type { RosterProposal } from '../../caps/roster/records.js';
import { EXIT, WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { isIdPrefix, type Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { ConsensusClient } from '../group/client.js';
import { changeRoster, type RosterOutcome } from '../group/roster/changeRoster.js';
import { previewRosterChanges, type RosterPreview } from '../group/roster/plan.js';
import { holdsAnyCapability } from '../group/requests/rights.js';
import type { Signer } from '../../core/model/crypto.js';
import { countWithNoun } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import { ResultWithExitCode, type Outcome } from '../workspace/outcome.js';
import { readRecoveryKey } from '../workspace/recoveryKey.js';
import type { Repository } from '../workspace/repository.js';
import { voteResult, type OpenVote } from './list.js';
import { startedRoster } from './names.js';

export interface DecisionOptions {
  readonly timeoutMs: number;
  /** The file of the recovery key, which needs no majority. */
  readonly recoveryKey?: string | undefined;
  readonly dryRun?: boolean | undefined;
  /** Contacts nobody. Only a removal can take effect then. */
  readonly offline?: boolean | undefined;
}

export interface WithVote {
  /** Present if the change hasn't happened, because too few owners have asked for it. */
  readonly vote?: OpenVote;
  readonly dryRun?: true;
}

/** Two owners who type `--expires 30d` on different days mean the same. */
const SAME_DURATION_MS = 3_600_000;

/** Fetches the group's newest decisions. Throws `no_quorum` or `unreachable`. */
export async function refreshRoster(
  context: Context,
  repository: Repository,
  { timeoutMs }: DecisionOptions,
): Promise<void> {
  const { replica } = repository;
  const group = new ConsensusClient(context, repository);
  const isListed = replica.authority.roster.key(replica.device)?.endedMs === null;
  // An expired membership may have been renewed. If not, the second call says what to do.
  if (isListed && !holdsAnyCapability(replica))
    await group.refresh(timeoutMs, { withoutRight: true }).catch(rethrowIfBug);
  await group.refresh(timeoutMs);
}

/** What the changes would do, from this copy alone. Throws what the rules refuse. */
export function preview(
  context: Context,
  { replica }: Repository,
  asked: readonly RosterChange[],
  options: DecisionOptions,
): RosterPreview {
  const author = actingKey(context, replica, options)?.publicKey;
  return previewRosterChanges(replica, proposedAlready(replica, asked) ?? asked, author);
}

/** `about` is such as `remove ben`. Throws what the rules refuse, or `no_quorum`. */
export function decide(
  context: Context,
  repository: Repository,
  asked: readonly RosterChange[],
  about: string,
  options: DecisionOptions & { readonly cutoff?: Frontier | undefined },
): Promise<RosterOutcome> {
  const { replica } = repository;
  const { timeoutMs, offline, cutoff: since } = options;
  const key = actingKey(context, replica, options);
  const changes = proposedAlready(replica, asked) ?? asked;
  const group = new ConsensusClient(context, repository);
  return changeRoster(group, changes, { about, timeoutMs, offline, since, key });
}

function actingKey(
  context: Context,
  replica: Replica,
  { recoveryKey: file }: DecisionOptions,
): Signer | undefined {
  return file === undefined ? undefined : readRecoveryKey(context, replica, file).key;
}

/** The changes of an open vote that mean the same. Only equal changes count as one proposal. */
function proposedAlready(
  { authority, ports }: Replica,
  asked: readonly RosterChange[],
): readonly RosterChange[] | undefined {
  const nowMs = ports.clock.wallMs();
  const isSame = (
    theirs: RosterChange,
    theirMs: number,
    ours: RosterChange | undefined,
  ): boolean => {
    // The printed command doesn't say which of the devices that a device has added go with it.
    if (theirs.change === 'removeKeys' && ours?.change === 'removeKeys') {
      const keepsNoMore = theirs.keep.every((key) => ours.keep.includes(key));
      return keepsNoMore && isDeepStrictEqual(theirs, { ...ours, keep: theirs.keep });
    }
    if (ours === undefined || !('terms' in theirs) || !('terms' in ours))
      return isDeepStrictEqual(theirs, ours);
    const [their, our] = [theirs.terms.exp, ours.terms.exp];
    const isAsLong =
      their !== null &&
      our !== null &&
      Math.abs(their - theirMs - (our - nowMs)) < SAME_DURATION_MS;
    return isDeepStrictEqual(theirs, {
      ...ours,
      terms: { ...ours.terms, exp: isAsLong ? their : our },
    });
  };
  return authority.roster
    .proposals(nowMs)
    .findLast(
      ({ changes, timeMs }) =>
        changes.length === asked.length &&
        changes.every((change, at) => isSame(change, timeMs, asked[at])),
    )?.changes;
}

export function voteOf(replica: Replica, outcome: RosterOutcome | RosterPreview): WithVote {
  const proposal: RosterProposal | null = 'proposal' in outcome ? outcome.proposal : null;
  return {
    ...(proposal && { vote: voteResult(replica, proposal) }),
    ...(!('state' in outcome) && { dryRun: true }),
  };
}

/** Exit 0 means that the change has happened, so a mere vote gets another code. */
export function endingOfVote<Result extends WithVote>(result: Result): Outcome<Result> {
  const { vote, dryRun } = result;
  if (vote === undefined || dryRun === true) return result;
  const message = `not done yet: ${countWithNoun(vote.needed - vote.votes, 'more owner')} must agree`;
  return new ResultWithExitCode(result, EXIT.conditionNotMet, message);
}

export type WithdrawnVote = Pick<OpenVote, 'vote' | 'command'>;

/** `id` is the beginning of the vote's id. Throws `not_found`. */
export async function withdrawVote(
  context: Context,
  repository: Repository,
  id: string,
  options: DecisionOptions,
): Promise<WithdrawnVote> {
  const { replica } = repository;
  await refreshRoster(context, repository, options);
  const proposal = startedRoster(replica)
    .proposals(context.clock.wallMs())
    .find((one) => isIdPrefix(id) && showId(one.id).startsWith(id));
  if (proposal === undefined) {
    throw new WnError('not_found', `no open vote has the id ${id}`, {
      safe: 'nothing was changed',
      hint: say`see the open votes: ${wn('member list')}`,
    });
  }
  const { vote, command } = voteResult(replica, proposal);
  const change = { change: 'withdraw', proposal: proposal.id } as const;
  await decide(context, repository, [change], 'withdraw the vote', options);
  return { vote, command };
}
