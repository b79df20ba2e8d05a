/**
 * Finds where tags stand and where they stood, from the ops on the root and the group's decisions.
 * The newest move counts. Once the group has decided a tag, only the moves that it accepts count.
 */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { leafOf } from '../../caps/attenuate.js';
import type { Cap } from '../../caps/cap.js';
import { whyHolderMayNotUse } from '../../caps/verdict.js';
import { toHex } from '../../core/bytes.js';
import { hlcMs, stampTime, type Hlc } from '../../core/model/hlc.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import type { Op } from '../../core/model/op.js';
import { namePlaceholderId } from '../../core/model/strong.js';
import { indexIdOfTag, tagRow, tagRows, type MoveTopic } from '../fold/tagIndex.js';
import { commitKey, type CommitRef } from '../history/history.js';
import { newestOpRefsOfNode, oldestOpRefOfNode } from '../index/touches.js';
import { liveLocation, liveOpLocationsOnNode, type OpLocation } from '../fold/nodeOps.js';
import type { ReplicaState } from '../replicaState.js';
import {
  forgottenInOp,
  keptFilesInOp,
  moveInOp,
  placeholderNameOfTag,
  type StoredMove,
  type TagState,
} from './format.js';

export interface TagMove extends StoredMove {
  /** The commit with the move and its message. */
  readonly ref: CommitRef;
  readonly hlc: Hlc;
  readonly author: DeviceId;
  /** The entry of the strong log that accepted the move. Null for an ordinary move. */
  readonly entry: number | null;
}

/** A move that sets a tag, rather than deleting it. */
export interface TagPlace extends TagMove {
  readonly state: TagState;
}

export interface Tag extends TagPlace {
  /** Moves to other places that lost, and that the author of this move didn't know. */
  readonly rivals: readonly TagMove[];
}

/** Servers deploy what a tag names, so it takes the right that lets a device run commands there. */
export function capAllowsTags({ act, scope, fields }: Cap): boolean {
  const needed = RIGHT_BITS.write | RIGHT_BITS.execute;
  return hasRights(act, needed) && scope.length === 1 && fields === null;
}

export function isTagPlace(move: TagMove | undefined): move is TagPlace {
  return move?.state != null;
}

/** Null if the tag was never set, or is deleted. */
export function findTag(replica: ReplicaState, name: string): Tag | null {
  const [move] = movesOfTag(replica, name);
  if (!isTagPlace(move)) return null;
  const { tables, history } = replica;
  const hasSeenAll = tagRow(tables, name).tips.every((tip) => history.inPast(tip, move.ref));
  const unseen = hasSeenAll ? [] : storedMoves(replica, name, move.ref);
  return { ...move, rivals: rivalsAmong(replica, move, unseen) };
}

/** Sorted by name. */
export function listTags(replica: ReplicaState): readonly Tag[] {
  return tagRows(replica.tables).flatMap(({ name }) => findTag(replica, name) ?? []);
}

/** The tags that `wn deploy` has moved, also deleted ones. Sorted. Reads no move. */
export function namesOfDeployedTags({ tables }: ReplicaState): readonly string[] {
  return tagRows(tables).flatMap(({ name, hasRecords }) => (hasRecords ? name : []));
}

const RECENT_MOVES_MAX = 200;

/**
 * The tags with rivals, for `wn status`. Finds none, and reads no commit, if each of the recent moves
 * knew the one before.
 */
export function contestedTags(replica: ReplicaState): readonly Tag[] {
  const { history, root } = replica;
  if (history.logCount < 2) return [];
  let [later, count] = [null as CommitRef | null, 0];
  for (const { ref } of liveOpLocationsOnNode(replica, root, 'newest first')) {
    if (later !== null && !history.inPast(ref, later))
      return listTags(replica).filter(({ rivals }) => rivals.length > 0);
    if ((count += 1) === RECENT_MOVES_MAX) break;
    later = ref;
  }
  return [];
}

/** The moves that count, newest first. Reads only as far as the caller does. */
export function movesOfTag(replica: ReplicaState, name: string): Generator<TagMove> {
  return countingMoves(replica, name, storedMoves(replica, name));
}

/** Those of `movesOfTag` whose records have a topic. Reads few others. */
export function* movesAbout(
  replica: ReplicaState,
  name: string,
  topic: MoveTopic,
): Generator<TagMove> {
  const listedAt = indexIdOfTag(replica.root, name, topic);
  for (const place of liveOpLocationsOnNode(replica, listedAt, 'newest first'))
    for (const move of readMove(replica, place, name)) yield* movesFrom(replica, move).take(1);
}

/** False only if `movesAbout` has none. Reads no commit. */
export function mayHaveMoveAbout(
  { tables, root }: ReplicaState,
  name: string,
  topic: MoveTopic,
): boolean {
  return oldestOpRefOfNode(tables, indexIdOfTag(root, name, topic)) !== undefined;
}

/** The part of `movesOfTag` that begins with this move. Empty unless the move counts. */
export function* movesFrom(replica: ReplicaState, first: TagMove): Generator<TagMove> {
  const { history, tables, root } = replica;
  const { name, hlc, proposal } = first;
  // Whether an ordinary move counts also depends on the later ones.
  const upTo = proposal === null ? undefined : hlc;
  const stored = Iterator.from(newestOpRefsOfNode(tables, indexIdOfTag(root, name), upTo))
    .flatMap((touch) => liveLocation(history, touch))
    .flatMap((place) => readMove(replica, place, name));
  let isFound = false;
  for (const move of countingMoves(replica, name, stored)) {
    isFound ||= move.hlc === hlc && commitKey(move.ref) === commitKey(first.ref);
    if (isFound) yield move;
    else if (move.hlc < hlc) return;
  }
}

/** Where a tag has stood, newest first: item n is `NAME@{n}`. A move to equal files is no new place. */
export function* placesOfTag(replica: ReplicaState, name: string): Generator<TagMove> {
  let later: TagMove | undefined;
  for (const move of movesOfTag(replica, name)) {
    if (later === undefined || later.state?.id !== move.state?.id) yield move;
    later = move;
  }
}

/**
 * The moves of all tags or of one, newest first, including proposals that the group hasn't accepted.
 * Leaves out those in the past of `unseenBy`, without reading their commits.
 */
export function* storedMoves(
  replica: ReplicaState,
  name?: string,
  unseenBy?: CommitRef,
): Generator<TagMove> {
  const { history, root } = replica;
  const seenLogs = new Set<string>();
  const listedAt = name === undefined ? root : indexIdOfTag(root, name);
  for (const place of liveOpLocationsOnNode(replica, listedAt, 'newest first')) {
    const { ref } = place;
    if (unseenBy !== undefined && (seenLogs.has(ref.log) || history.inPast(ref, unseenBy))) {
      seenLogs.add(ref.log);
      continue;
    }
    yield* readMove(replica, place, name);
  }
}

/** Empty unless the op is a move of that tag, by an author who may move tags. */
function readMove(
  replica: ReplicaState,
  { ref, index, at }: OpLocation,
  name?: string,
): readonly TagMove[] {
  const { history, fold } = replica;
  const stored = moveInOp(fold.groups.op(history, ref, index));
  if (stored === null || (name ?? stored.name) !== stored.name) return [];
  const author = history.log(ref.log)?.dev ?? '';
  const move = { ...stored, ref, hlc: stampTime(at), author, entry: null };
  return hadRightToTag(replica, move) ? [move] : [];
}

/** The verdict on the commit asks only for `write`, because earlier versions know no tags. */
export function hadRightToTag(
  { authority }: ReplicaState,
  { cap, author, hlc, ref }: Pick<TagMove, 'cap' | 'author' | 'hlc' | 'ref'>,
): boolean {
  const chain = authority.chainOf(cap);
  if (chain === null || !capAllowsTags(leafOf(chain).cap)) return false;
  const isValid = whyHolderMayNotUse(leafOf(chain), author, hlcMs(hlc)) === null;
  return isValid && !authority.isRevoked(chain, ref);
}

function* countingMoves(
  replica: ReplicaState,
  name: string,
  stored: Iterable<TagMove>,
): Generator<TagMove> {
  const decisionAfter = decisionsOn(replica, name);
  const accepted = new Set<number>();
  /** Ordinary moves that an older decision may yet overrule. */
  const waiting: TagMove[] = [];
  let firstDecided: CommitRef | null = null;
  const counts = ({ ref }: TagMove): boolean =>
    firstDecided === null || replica.history.inPast(ref, firstDecided);
  /** The oldest decision whose proposal hasn't come yet. Only an ordinary move needs it. */
  let open: Decision | null | undefined;
  for (const move of stored) {
    if (move.proposal === null) {
      if (open === undefined) open = decisionAfter(0);
      while (open !== null && (open.nonce === null || accepted.has(open.index)))
        open = decisionAfter(open.index);
      if (open !== null) waiting.push(move);
      else if (counts(move)) yield move;
      continue;
    }
    // Nobody can have the group accept another device's proposal, or an old one again.
    const decision = decisionAfter(move.proposal.after);
    if (decision?.author !== move.author || decision.nonce !== move.proposal.nonce) continue;
    if (accepted.has(decision.index)) continue;
    accepted.add(decision.index);
    firstDecided = move.ref;
    yield { ...move, entry: decision.index };
  }
  yield* waiting.filter(counts);
}

export function placeholderOfTag({ root }: ReplicaState, name: string): NodeId {
  return namePlaceholderId(root, placeholderNameOfTag(name));
}

/** An entry that wrote a tag's placeholder. */
interface Decision {
  readonly index: number;
  readonly author: DeviceId;
  /** Null if it wrote another value. */
  readonly nonce: string | null;
}

/**
 * Finds the decision that follows the one of an entry, or the first one for 0. Null if there is none,
 * or if that entry is no decision.
 */
function decisionsOn(replica: ReplicaState, name: string): (after: number) => Decision | null {
  const placeholder = placeholderOfTag(replica, name);
  return (after) => {
    // The proposal's author has chosen this number, which may not even fit into a key.
    if (after > replica.strong.index) return null;
    let previous = 0;
    for (const change of replica.strong.history.changesOf(placeholder, Infinity, after)) {
      const { index, author, effects } = change;
      const write = effects.findLast((effect) => effect.effect === 'set');
      if (write === undefined) continue;
      if (index === after) previous = index;
      else if (previous !== after) return null;
      else
        return {
          index,
          author,
          nonce: write.value instanceof Uint8Array ? toHex(write.value) : null,
        };
    }
    return null;
  };
}

function rivalsAmong(
  { history }: ReplicaState,
  winner: TagPlace,
  stored: Iterable<TagMove>,
): readonly TagMove[] {
  const newest: TagMove[] = [winner];
  for (const move of stored) {
    const isReplaced = newest.some(({ ref }) => history.inPast(move.ref, ref));
    if (move.proposal === null && !isReplaced) newest.push(move);
  }
  return newest.filter(({ state }) => state?.id !== winner.state.id);
}

/** The move in a commit, whether it counts or not. Null for any other commit. */
export function moveInCommit(replica: ReplicaState, ref: CommitRef): StoredMove | null {
  return moveInOp(tagOpInCommit(replica, ref));
}

/** True for a commit that changes tags, and no file. */
export function isTagCommit(replica: ReplicaState, ref: CommitRef): boolean {
  const op = tagOpInCommit(replica, ref);
  return (moveInOp(op) ?? keptFilesInOp(op) ?? forgottenInOp(op)) !== null;
}

function tagOpInCommit(replica: ReplicaState, ref: CommitRef): Op | null {
  const { history, fold, tables, root } = replica;
  if (oldestOpRefOfNode(tables, root) === undefined) return null;
  const group = fold.groups.of(history.commit(ref)).find((each) => each?.ops[0]?.op === 'field');
  return group?.ops.length === 1 ? group.ops[0]! : null;
}
