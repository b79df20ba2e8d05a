/**
 * Sets, moves and deletes tags. Each move is an ordinary commit, so that rights and revocations
 * apply to it as usual. A strong move is a proposal in such a commit, which the group then accepts.
 */
import { RIGHT_BITS, WRITE_RIGHTS } from '../../caps/acts.js';
import { fromHex, toHex } from '../../core/bytes.js';
import { orNull, withHint, WnError } from '../../core/errors.js';
import { showId, type CapId } from '../../core/model/ids.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { register } from '../../crdt/register.js';
import { pathKey } from '../../crdt/registry.js';
import type { Replica } from '../../repo/replica.js';
import {
  capAllowsTags,
  DECISION_PATH,
  findTag,
  hasChangedVerdicts,
  momentOfState,
  movesOfTag,
  placeholderNameOfTag,
  placeholderOfTag,
  tagOp,
  type StoredMove,
  type TagMove,
  type TagState,
} from '../../repo/tags/api.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import type { PathOutsideCommit } from '../findings/outsideCommit.js';
import { ConsensusClient } from '../group/client.js';
import { newNonce, type Proposal } from '../group/requests/requests.js';
import { sendStrongRequest } from '../group/send.js';
import { noSuchTag } from '../results/revision.js';
import { shortStateId } from '../../core/text/tagName.js';
import { tagMoveResult, type TagMoveResult } from '../results/tag.js';
import { workCopyAfterClaimCheck } from '../strong/commitLevel.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { deviceLabel } from '../results/authorship.js';
import { howMemberGetsRight } from '../../repo/rights/api.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { refusalOfState, type RefusedRelease } from '../delivery/rollout.js';
import type { FileDifferences } from './unreleased.js';

export interface TagRequest {
  readonly name: string;
  /** Null deletes the tag. */
  readonly state: TagState | null;
  readonly message: string | null;
  /** Allows moving a tag that exists. */
  readonly force: boolean;
  readonly strong: boolean;
  /** The id of the state at which the tag must stand. By default, where this copy has it. */
  readonly expected: string | undefined;
  readonly token: number | undefined;
  readonly timeout: number;
  /** True if a remote couldn't be asked for newer moves. */
  readonly mayBeStale?: boolean;
}

export interface MovedTag extends TagMoveResult {
  readonly name: string;
  /** The id of the state that the tag named before. Null if it is new. */
  readonly previous: string | null;
  /** False if the tag named these files already. */
  readonly changed: boolean;
  /** The remotes that couldn't be asked for newer moves, each with the reason. */
  readonly unchecked?: readonly UserText[];
  /** Present if servers have refused this state before. */
  readonly refused?: RefusedRelease;
  /** For a tag whose state `wn deploy` had made: the files that this move changes. */
  readonly shipped?: FileDifferences;
  /** Without a revision: what is on disk, but not in the tagged state. */
  readonly leftOut?: readonly PathOutsideCommit[];
}

/** Throws `denied`, `exists`, `not_found`, and for a strong move `conflict` or `no_quorum`. */
export async function moveTag(
  context: Context,
  repository: Repository,
  request: TagRequest,
): Promise<MovedTag> {
  const { replica } = repository;
  const { name } = request;
  const [seen] = movesOfTag(replica, name);
  const isStrong = needsGroup(request, seen);
  const cap = capForTags(replica, isStrong);
  const work = await workCopyAfterClaimCheck(context, repository, request);
  const group = isStrong ? new ConsensusClient(context, repository) : null;
  await group?.refresh(request.timeout);
  await group?.updateFiles();
  const { before, after, previous, unchanged } = checkMove(replica, request, seen);
  if (unchanged !== null) return unchanged;
  const reports = await reportStoreOf(replica).all();
  const refused = request.state && refusalOfState(replica, reports, name, request.state.id);
  const proposal = group && { nonce: toHex(newNonce(replica)), after };
  await commitMove(work, { name, cap, state: request.state, proposal }, request.message, before);
  if (group !== null && proposal !== null) await decide(group, request, proposal);
  await repository.flush();
  const isOwn = (move: TagMove): boolean =>
    move.author === replica.device && move.proposal?.nonce === proposal?.nonce;
  for (const move of movesOfTag(replica, name))
    if (isOwn(move))
      return {
        name,
        ...tagMoveResult(replica, move),
        previous,
        changed: true,
        ...(refused && { refused }),
      };
  throw movedMeanwhile(replica, name);
}

/** `seen` is the tag's last move that the user knows. Throws `usage`. */
export function needsGroup({ strong, expected }: TagRequest, seen: TagMove | undefined): boolean {
  if (strong || seen?.entry != null) return true;
  if (expected === undefined) return false;
  throw new WnError('usage', '--expect works only with --strong', {
    hint: 'add --strong, so that the group compares and moves in one step',
  });
}

interface CheckedMove extends Pick<MovedTag, 'previous'> {
  readonly before: TagMove | undefined;
  /** The entry that last decided the tag. */
  readonly after: number;
  /** The command's result, if the tag names these files already. */
  readonly unchanged: MovedTag | null;
}

/** Compares a move with the tag's present place. Throws `conflict`, `exists` or `not_found`. */
export function checkMove(
  replica: Replica,
  request: TagRequest,
  seen: TagMove | undefined,
): CheckedMove {
  const { name, expected } = request;
  const [before] = movesOfTag(replica, name);
  if (expected === undefined ? before?.hlc !== seen?.hlc : before?.state?.id !== expected)
    throw movedMeanwhile(replica, name);
  const previous = before?.state ? showId(before.state.id) : null;
  const checked = { before, after: lastDecision(replica, name), previous };
  const strong = needsGroup(request, seen);
  if (before !== undefined && isThereAlready(replica, before, { ...request, strong })) {
    const unchanged = { name, ...tagMoveResult(replica, before), previous, changed: false };
    return { ...checked, unchanged };
  }
  requireAllowed(before, request);
  return { ...checked, unchanged: null };
}

/** Throws `denied`. */
export function capForTags(replica: Replica, isStrong: boolean): CapId {
  const { author, root } = replica;
  const held = author.held.find(({ cap }) => capAllowsTags(cap));
  if (held !== undefined && (!isStrong || author.may(['write', 'strong'], [root]))) return held.id;
  const right = held === undefined ? 'execute' : 'strong';
  throw new WnError('denied', `this device lacks the right ${right} in the whole workspace`, {
    safe: 'nothing was changed',
    hint:
      howMemberGetsRight(replica, {
        act: WRITE_RIGHTS | RIGHT_BITS.execute | (isStrong ? RIGHT_BITS.strong : 0),
        inWholeWorkspace: true,
      }) ??
      say`servers deploy what a tag names, so ask for a ticket with that right: ${elsewhere(wn('invite', { act: 'write,strong,execute' }))}`,
    details: { reason: 'right_to_tag' },
  });
}

/**
 * A move to the same files still counts if it gives the tag to the group. With `force`, it also does
 * if it has a message, settles rivals, replaces a state that can't be computed as it is, or must win
 * over a move that this copy may have missed.
 */
function isThereAlready(replica: Replica, before: TagMove, request: TagRequest): boolean {
  if (before.state === null || before.state.id !== request.state?.id) return false;
  if (request.strong && before.entry === null) return false;
  if (!request.force) return true;
  if (request.mayBeStale === true) return false;
  const { name, state } = before;
  const moment = orNull(() => momentOfState(replica, state, name));
  const isIntact = moment !== null && !hasChangedVerdicts(moment);
  return isIntact && request.message === null && findTag(replica, name)?.rivals.length === 0;
}

function requireAllowed(before: TagMove | undefined, request: TagRequest): void {
  const { name, state, force, expected } = request;
  if (state === null && !before?.state) throw noSuchTag(name);
  if (state === null || !before?.state || before.state.id === state.id) return;
  if (force || expected !== undefined) return;
  throw new WnError('exists', `the tag ${name} exists already, and names other files`, {
    safe: 'nothing was changed',
    hint: 'to move it, add --force',
  });
}

async function commitMove(
  work: WorkCopy,
  move: StoredMove,
  message: string | null,
  before: TagMove | undefined,
): Promise<void> {
  const { replica } = work;
  await work.change(message, (draft) => {
    // Another process may have moved the tag, or received a move, before this one got the lock.
    const [now] = movesOfTag(replica, move.name);
    const isSame = now?.state?.id === before?.state?.id && now?.entry === before?.entry;
    if (!isSame) throw movedMeanwhile(replica, move.name);
    draft.add(tagOp(replica.root, move));
  });
  await work.flushGroup();
}

/** The entry that last wrote the tag's placeholder; 0 if none has. */
export function lastDecision(replica: Replica, name: string): number {
  const { strong } = replica.view.record(placeholderOfTag(replica, name));
  return strong?.fields.get(pathKey(DECISION_PATH))?.index ?? 0;
}

/** The write by which the group accepts a proposal, unless it has decided the tag again since. */
export function decisionOn(
  replica: Replica,
  name: string,
  { nonce, after }: NonNullable<StoredMove['proposal']>,
): Required<Pick<Proposal, 'actions' | 'expects' | 'placeholders'>> {
  const field = { node: placeholderOfTag(replica, name), path: DECISION_PATH };
  return {
    actions: [{ action: 'set', ...field, type: register.number, value: fromHex(nonce) }],
    expects: [
      after === 0 ? { expect: 'unowned', ...field } : { expect: 'index', ...field, index: after },
    ],
    placeholders: [{ parent: replica.root, name: placeholderNameOfTag(name) }],
  };
}

async function decide(
  group: ConsensusClient,
  { name, timeout }: TagRequest,
  proposal: NonNullable<StoredMove['proposal']>,
): Promise<void> {
  const { replica } = group.repository;
  const request = { ...decisionOn(replica, name, proposal), about: `the tag ${name}` };
  try {
    await sendStrongRequest(group, request, timeout);
  } catch (error) {
    if (!(error instanceof WnError)) throw error;
    if (error.code === 'conflict' && lastDecision(replica, name) !== proposal.after)
      throw movedMeanwhile(replica, name);
    if (error.code !== 'unknown_outcome') throw error;
    // Running `wn tag -f NAME NAME@{1}` again could take the rollback back.
    const hint = say`the group may have moved the tag or not; to find out: ${wn('tag', { show: true }, [name], { strong: true })}`;
    throw withHint(error, hint);
  }
  await group.updateFiles();
}

export function movedMeanwhile(replica: Replica, name: string): WnError {
  const [now] = movesOfTag(replica, name);
  if (now === undefined) {
    return new WnError('conflict', `there is no tag ${name}`, {
      safe: 'nothing was changed',
      hint: 'to make the tag, leave out --expect',
      details: { state: null },
    });
  }
  const state = now.state && showId(now.state.id);

  const what = state === null ? `deleted ${name}` : `moved ${name} to ${shortStateId(state)}`;
  return new WnError('conflict', `${deviceLabel(replica, now.author)} has ${what}`, {
    safe: 'nothing was changed',
    hint: say`look at it, then try again: ${wn('tag', { show: true }, [name])}`,
    details: { state },
  });
}
