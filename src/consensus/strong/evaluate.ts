/**
 * Computes the outcome of an entry. The outcome depends only on the log up to that entry, so all
 * voters and later verifiers get the same one. Every sequence of bytes has an outcome. The order of
 * the checks is part of the format (docs/design/consensus.md).
 */
import type { SignedCap } from '../../caps/cap.js';
import { equalBytes, fromHex, toHex } from '../../core/bytes.js';
import { assert } from '../../core/errors.js';
import { hlcMs, type Hlc } from '../../core/model/hlc.js';
import type { DeviceId } from '../../core/model/ids.js';
import { CLOCK_AHEAD_MAX_MS } from '../../core/limits.js';
import { STRONG_STAMP_AGE_MAX_MS } from '../limits.js';
import { applyStandIn, standInOfEntry } from './standIn.js';
import { AnsweredRequests, mayBeEvicted, rememberAnswer } from './answered.js';
import {
  heldCap,
  provenCreationChains,
  newMembersMayVote,
  whyActionsDenied,
  type RequestCapAndChains,
} from './authority.js';
import { basisOfRequest, type Basis } from './basis.js';
import { applyClaim, applyExpire, applyRenew, applyUnclaim } from './claims.js';
import {
  enterJointConfiguration,
  isJoint,
  leaveJointConfiguration,
  loneVoterConfiguration,
  membersOf,
  storageOf,
} from './configuration.js';
import { decodeEntryData, entryHash, initialChainHash, entryLeafHash, type Leaf } from './entry.js';
import { failedExpectation } from './expectations.js';
import { appendLeaf, EMPTY_TREE, rootOf } from './merkle.js';
import { decodeMoveOrNull, isAuthorizedMove } from './move.js';
import { outcomeHash } from './outcome.js';
import { decodeRecovery, isRecoverySignedBy, signerOfRecovery } from './recovery.js';
import { changesConfiguration, parseSignedRequest, nullIfInvalid } from './request.js';
import { withoutLinks } from './deviceProof.js';
import { recordsOfRosterRequest } from './rosterRequest.js';
import { NodeStates } from './nodes.js';
import { Trie } from './trie.js';
import type { StrongState } from './state.js';
import type {
  Configuration,
  Effect,
  EntryOutcome,
  GroupId,
  GroupIdentity,
  Member,
  MembershipChange,
  RefusedTransaction,
  RejectionReason,
  Request,
  RequestId,
  SignedRequest,
  StrongEntry,
  StrongEntryType,
  TransactionSize,
  Winner,
} from './types.js';
import {
  applyCreate,
  actionRejection,
  applyRelease,
  applyDelete,
  applySet,
  type ActionContext,
  type ActionResult,
} from './worknodes.js';

export interface Evaluation {
  readonly state: StrongState;
  readonly outcome: EntryOutcome;
  /** The entry's leaf in the Merkle tree. */
  readonly leaf: Leaf;
  /** New hashes of the tree, as returned by `appended` in `merkle.ts`. */
  readonly hashes: readonly Uint8Array[];
  readonly asked: RequestIdentity | null;
}

/**
 * Identifies an entry's request. An evaluation has none if the entry has no validly signed request.
 */
export interface RequestIdentity {
  readonly request: RequestId;
  readonly author: DeviceId;
  /** Null for a repeat, whose request isn't decoded. */
  readonly hlc: Hlc | null;
  /** Absent if the request wasn't decoded. */
  readonly basis?: Basis;
}

/** The state before the first entry. */
export function initialState(group: GroupIdentity): StrongState {
  return {
    group,
    index: 0,
    term: 0,
    entryHash: initialChainHash(group.id),
    timeMs: 0,
    tree: EMPTY_TREE,
    configuration: group.first,
    configurations: [],
    nextMember: 2,
    successions: [],
    nodes: NodeStates.none,
    answered: AnsweredRequests.none,
    floors: Trie.empty(),
  };
}

/** Evaluates the entry after `state`. Never throws, whatever the entry contains. */
export function evaluate(state: StrongState, entry: StrongEntry): Evaluation {
  assert(
    entry.index === state.index + 1,
    () => `entry ${entry.index} doesn’t follow entry ${state.index}`,
  );
  const standIn = standInOfEntry(entry);
  const {
    state: judged,
    outcome,
    asked = null,
  } = standIn
    ? { ...standIn, state: applyStandIn(state, entry.index, standIn) }
    : judge(state, entry);
  const hash = chainedHash(state.group.id, entry, state.entryHash);
  const leaf = {
    entry: hash,
    outcome: standIn ? fromHex(standIn.outcomeHash) : outcomeHash(outcome),
  };
  const { tree, hashes } = appendLeaf(state.tree, entryLeafHash(leaf));
  const { index, term } = entry;
  return { state: { ...judged, index, term, entryHash: hash, tree }, outcome, leaf, hashes, asked };
}

/** The hash with which the chain goes on. For a stand-in, it is that of the original. */
export function chainedHash(group: GroupId, entry: StrongEntry, prev: Uint8Array): Uint8Array {
  const original = standInOfEntry(entry)?.entryHash;
  return original === undefined ? entryHash(group, entry, prev) : fromHex(original);
}

interface Judged {
  readonly state: StrongState;
  readonly outcome: EntryOutcome;
  readonly asked?: RequestIdentity;
}

function accepted(state: StrongState, effects: readonly Effect[]): Judged {
  return { state, outcome: { outcome: 'accepted', effects } };
}

function rejected(
  state: StrongState,
  reason: RejectionReason,
  winner: Winner | null = null,
): Judged {
  return { state, outcome: { outcome: 'rejected', reason, winner } };
}

function judge(state: StrongState, entry: StrongEntry): Judged {
  if (entry.type === 'recovery') return recovered(state, entry);
  if (entry.type === 'move') return moved(state, entry);
  if (entry.data.byteLength === 0) {
    return entry.type === 'normal' ? accepted(state, []) : leave(state, entry.index);
  }
  const read = nullIfInvalid(() => decodeEntryData(entry.data));
  if (read === null) return rejected(state, 'malformed');
  if (read.timeMs < earliestEntryTime(state)) return rejected(state, 'time');
  return judgeSigned({ ...state, timeMs: read.timeMs }, entry, read.signed);
}

/**
 * The least time that the next entry may have. If a storage decides, each entry has the time that
 * its appender saw, even an earlier one. No follower refuses a time from the future there, so one
 * wrong clock would otherwise end everybody's rights.
 */
export function earliestEntryTime({ configuration, timeMs }: StrongState): number {
  return storageOf(configuration) === null ? timeMs : 0;
}

/**
 * Returns the reason why this request can never be accepted, or null if it may be. Used to refuse
 * requests before they are proposed.
 */
export function whyInadmissible(
  state: StrongState,
  type: StrongEntryType,
  timeMs: number,
  signed: SignedRequest,
): RejectionReason | null {
  const { id, request, isSigned } = parseSignedRequest(signed);
  if (state.answered.get(id) !== undefined) return null;
  if (request === null) return 'malformed';
  const now = { ...state, timeMs };
  const fault = unfit(type, request, isSigned) ?? untimely(now, request);
  if (fault !== null) return fault;
  // This copy may lack the entry that has enrolled the author.
  const rights = rightsOf(now, request, []);
  if (typeof rights === 'string') return rights;
  const [first] = request.actions;
  if (first?.action !== 'configure') return null;
  return newMembersMayVote(state.group, first.changes, timeMs) ? null : 'capability';
}

/**
 * Evaluates a recovery: the group gets a new id and a single voter; fields, claims and answers
 * stay.
 */
function recovered(state: StrongState, entry: StrongEntry): Judged {
  const { index, data } = entry;
  const recovery = nullIfInvalid(() => decodeRecovery(data));
  if (recovery === null) return rejected(state, 'malformed');
  const { timeMs, predecessor, member } = recovery;
  if (timeMs < earliestEntryTime(state)) return rejected(state, 'time');
  if (predecessor !== state.group.id) return rejected(state, 'group');
  const place = { ws: state.group.ws, index, prev: state.entryHash };
  const signer = signerOfRecovery(state.group, recovery, false);
  if (signer === null || !isRecoverySignedBy(signer.key, place, recovery))
    return rejected(state, 'signature');
  if (member.id !== state.nextMember) return rejected(state, 'member');
  const id = toHex(entryHash(state.group.id, entry, state.entryHash));
  const successions = [...state.successions, { index, group: id, chosen: signer.isRecoveryKey }];
  const group = { ...state.group, id };
  return withLoneVoter({ ...state, timeMs, group, successions }, index, member);
}

/** Evaluates a move: a group of one gets another only voter, which may be a storage. */
function moved(state: StrongState, { index, data }: StrongEntry): Judged {
  const move = decodeMoveOrNull(data);
  if (move === null) return rejected(state, 'malformed');
  const { timeMs, root, member } = move;
  if (timeMs < earliestEntryTime(state)) return rejected(state, 'time');
  const strict = { ...move, by: withoutLinks(move.by) };
  if (!equalBytes(root, rootOf(state.tree)) || !isAuthorizedMove(state.group, index, strict))
    return rejected(state, 'signature');
  const isAlone = membersOf(state.configuration).length === 1 && !isJoint(state.configuration);
  if (!isAlone || member.id !== state.nextMember) return rejected(state, 'member');
  return withLoneVoter({ ...state, timeMs }, index, member);
}

function withLoneVoter(state: StrongState, index: number, voter: Member): Judged {
  return configured({ ...state, nextMember: voter.id + 1 }, loneVoterConfiguration(index, voter));
}

/** Evaluates Raft's entry that ends a joint configuration. */
function leave(state: StrongState, index: number): Judged {
  if (!isJoint(state.configuration)) return rejected(state, 'joint');
  return configured(state, leaveJointConfiguration(state.configuration, index));
}

function configured(state: StrongState, configuration: Configuration): Judged {
  const configurations = [...state.configurations, configuration.index];
  return accepted({ ...state, configuration, configurations }, [
    { effect: 'configured', configuration },
  ]);
}

function judgeSigned(
  state: StrongState,
  entry: Pick<StrongEntry, 'index' | 'type'>,
  signed: SignedRequest,
): Judged {
  const { id, request, isSigned } = parseSignedRequest(signed);
  const before = state.answered.get(id);
  if (before !== undefined) {
    const asked = { request: id, author: before.author, hlc: null };
    return { state, outcome: { outcome: 'repeat', first: before.index }, asked };
  }
  if (request === null) return rejected(state, 'malformed');
  const fault = unfit(entry.type, request, isSigned);
  if (fault !== null) return rejected(state, fault);
  const { author, hlc } = request;
  const asked = { request: id, author, hlc, basis: basisOfRequest(request) };
  const late = untimely(state, request);
  if (late !== null) return { ...rejected(state, late), asked };
  // From here on the answer is final and remembered for repeats.
  const { timeMs } = state;
  const item = { key: id, index: entry.index, timeMs, author, hlcMs: hlcMs(hlc) };
  const remembering = { ...state, ...rememberAnswer(state, item) };
  return { ...judgeRequest(remembering, entry.index, request), asked };
}

/** Returns the reason why the request isn't valid in an entry of this type, or null. */
function unfit(type: StrongEntryType, request: Request, isSigned: boolean): RejectionReason | null {
  if ((type === 'confChange') !== changesConfiguration(request)) return 'type';
  return isSigned ? null : 'signature';
}

/** Returns the reason why the request's group or timestamp isn't acceptable, or null. */
function untimely(state: StrongState, { group, author, hlc }: Request): RejectionReason | null {
  const stampMs = hlcMs(hlc);
  if (group !== state.group.id) return 'group';
  if (stampMs < state.timeMs - STRONG_STAMP_AGE_MAX_MS) return 'stale';
  if (stampMs > state.timeMs + CLOCK_AHEAD_MAX_MS) return 'ahead';
  return mayBeEvicted(state, author, stampMs) ? 'forgotten' : null;
}

/** Returns the author's rights, or the reason why they don't suffice. */
function rightsOf(
  { group, timeMs }: StrongState,
  request: Request,
  links?: Request['caps'],
): (RequestCapAndChains & { readonly held: SignedCap }) | RejectionReason {
  const { author: device, cap, caps, actions } = request;
  const held = heldCap(group, { device, cap, caps }, timeMs, links);
  const isInvitation = held?.enrolment?.kind === 'invitation';
  if (held === null || (isInvitation && actions[0]?.action !== 'roster')) return 'capability';
  const rights = { held, cap: held.cap, creationChains: provenCreationChains(group, request) };
  return whyActionsDenied(group, rights, request) ?? rights;
}

function judgeRequest(state: StrongState, index: number, request: Request): Judged {
  const rights = rightsOf(state, request);
  if (typeof rights === 'string') return rejected(state, rights);
  const { timeMs, configuration } = state;
  const acting = { index, timeMs, configuration, request, rights };
  if (request.transactions !== undefined) return several(state, acting, request.transactions);
  const failed = failedExpectation(state.nodes, request.expects);
  if (failed !== null) return rejected(state, failed.reason, failed.winner);
  const [first] = request.actions;
  if (first?.action === 'configure') return configure(state, index, first.changes);
  if (first?.action === 'roster') {
    const records = recordsOfRosterRequest(state, index, request, first, rights.held);
    if (records === null) return rejected(state, 'roster');
    const group = { ...state.group, roster: state.group.roster.with(records) };
    return accepted({ ...state, group }, [{ effect: 'roster', records }]);
  }
  const step = act(state.nodes, acting, 0, request.actions.length);
  if (!step.ok) return rejected(state, step.reason, step.winner);
  return accepted({ ...state, nodes: step.nodes }, step.effects);
}

/** Evaluates transactions in order. A failed one has no effect and doesn't stop the others. */
function several(
  state: StrongState,
  acting: ActionContext,
  transactions: readonly TransactionSize[],
): Judged {
  let { nodes } = state;
  let [action, expect] = [0, 0];
  const effects: Effect[] = [];
  const refused: RefusedTransaction[] = [];
  for (const [place, { actions, expects }] of transactions.entries()) {
    const expected = acting.request.expects.slice(expect, expect + expects);
    const step = failedExpectation(nodes, expected) ?? act(nodes, acting, action, action + actions);
    if (step.ok) {
      nodes = step.nodes;
      effects.push(...step.effects);
    } else {
      refused.push({ place, reason: step.reason, winner: step.winner });
    }
    action += actions;
    expect += expects;
  }
  const outcome = { outcome: 'accepted', effects } as const;
  const isWhole = refused.length === 0;
  return { state: { ...state, nodes }, outcome: isWhole ? outcome : { ...outcome, refused } };
}

function configure(
  state: StrongState,
  index: number,
  changes: readonly MembershipChange[],
): Judged {
  if (isJoint(state.configuration)) return rejected(state, 'joint');
  if (storageOf(state.configuration) !== null) return rejected(state, 'member');
  if (!newMembersMayVote(state.group, changes, state.timeMs)) return rejected(state, 'capability');
  const change = enterJointConfiguration(state.configuration, changes, index, state.nextMember);
  if (change === null) return rejected(state, 'member');
  return configured({ ...state, nextMember: change.nextMember }, change.configuration);
}

/** Applies the actions of [from, to), all or none. */
function act(before: NodeStates, acting: ActionContext, from: number, to: number): ActionResult {
  let nodes = before;
  const effects: Effect[] = [];
  for (let place = from; place < to; place++) {
    const step = stepOf(nodes, place, acting);
    if (!step.ok) return step;
    nodes = step.nodes;
    effects.push(...step.effects);
  }
  return { ok: true, nodes, effects };
}

function stepOf(nodes: NodeStates, place: number, acting: ActionContext): ActionResult {
  const action = acting.request.actions[place];
  assert(action !== undefined, 'a transaction names an action that its request lacks');
  switch (action.action) {
    case 'set':
      return applySet(nodes, action, acting);
    case 'create':
      return applyCreate(nodes, action, place, acting);
    case 'delete':
      return applyDelete(nodes, action, acting);
    case 'release':
      return applyRelease(nodes, action);
    case 'claim':
      return applyClaim(nodes, action, acting);
    case 'renew':
      return applyRenew(nodes, action, acting);
    case 'unclaim':
      return applyUnclaim(nodes, action, acting);
    case 'expire':
      return applyExpire(nodes, action, acting);
    case 'configure':
    case 'roster':
      return actionRejection('malformed'); // it stands alone, or its request couldn't be read
  }
}
