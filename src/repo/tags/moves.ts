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
import { indexIdOfTag } from '../fold/tagIndex.js';
import type { CommitRef } from '../history/history.js';
import { oldestOpRefOfNode } from '../index/touches.js';
import { liveOpLocationsOnNode } from '../fold/nodeOps.js';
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
  const unseen = storedMoves(replica, name, move.ref);
  return { ...move, rivals: rivalsAmong(replica, move, unseen) };
}

/** Sorted by name. */
export function listTags(replica: ReplicaState): readonly Tag[] {
  const byName = [...Map.groupBy(storedMoves(replica), ({ name }) => name)];
  return byName
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([name, stored]) => {
      const [move] = countingMoves(replica, name, stored);
      return isTagPlace(move) ? [{ ...move, rivals: rivalsAmong(replica, move, stored) }] : [];
    });
}

const RECENT_MOVES_MAX = 200;

/**
 * The tags with rivals, for `wn status`. Finds none, and reads no commit, if each of the recent moves
 * knew the one before.
 */
export function contestedTags(replica: ReplicaState): readonly Tag[] {
  const { history, fold, root } = replica;
  if (fold.node(root).touches.size < 2) return [];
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
  const { history, fold, root } = replica;
  const seenLogs = new Set<string>();
  const listedAt = name === undefined ? root : indexIdOfTag(root, name);
  for (const { ref, index, at } of liveOpLocationsOnNode(replica, listedAt, 'newest first')) {
    if (unseenBy !== undefined && (seenLogs.has(ref.log) || history.inPast(ref, unseenBy))) {
      seenLogs.add(ref.log);
      continue;
    }
    const stored = moveInOp(fold.groups.op(history, ref, index));
    if (stored === null || (name ?? stored.name) !== stored.name) continue;
    const author = history.log(ref.log)?.dev ?? '';
    const move = { ...stored, ref, hlc: stampTime(at), author, entry: null };
    if (hadRightToTag(replica, move)) yield move;
  }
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
  const decisions = new Map(decisionsOn(replica, name));
  /** Ordinary moves that an older decision may yet overrule. */
  const waiting: TagMove[] = [];
  let firstDecided: CommitRef | null = null;
  const counts = ({ ref }: TagMove): boolean =>
    firstDecided === null || replica.history.inPast(ref, firstDecided);
  for (const move of stored) {
    if (move.proposal === null) {
      if (decisions.size > 0) waiting.push(move);
      else if (counts(move)) yield move;
      continue;
    }
    const key = keyOfDecision(move.author, move.proposal.nonce, move.proposal.after);
    const entry = decisions.get(key);
    if (entry === undefined) continue;
    decisions.delete(key);
    firstDecided = move.ref;
    yield { ...move, entry };
  }
  yield* waiting.filter(counts);
}

export function placeholderOfTag({ root }: ReplicaState, name: string): NodeId {
  return namePlaceholderId(root, placeholderNameOfTag(name));
}

/** One release asks dozens of times, and a tag has an entry for each of its releases. */
const knownDecisions = new WeakMap<object, ReadonlyMap<string, number>>();

/** The index of each entry that wrote the tag's placeholder, by `keyOfDecision`. */
function decisionsOn(replica: ReplicaState, name: string): ReadonlyMap<string, number> {
  const placeholder = placeholderOfTag(replica, name);
  // Each decision replaces this object.
  const { strong } = replica.view.record(placeholder);
  if (strong === null) return new Map();
  return knownDecisions.getOrInsertComputed(strong, () => readDecisions(replica, placeholder));
}

function readDecisions(replica: ReplicaState, placeholder: NodeId): ReadonlyMap<string, number> {
  const decisions = new Map<string, number>();
  let after = 0;
  const changes = replica.strong.history.changesOf(placeholder);
  for (const { index, author, effects } of changes) {
    const write = effects.findLast((effect) => effect.effect === 'set');
    if (write === undefined) continue;
    if (write.value instanceof Uint8Array)
      decisions.set(keyOfDecision(author, toHex(write.value), after), index);
    after = index;
  }
  return decisions;
}

/** Nobody can have the group accept another device's proposal, or an old one again. */
function keyOfDecision(author: DeviceId, nonce: string, after: number): string {
  return `${author} ${nonce} ${after}`;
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
