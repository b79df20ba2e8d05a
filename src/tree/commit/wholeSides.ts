/**
 * Finds the versions that a merge of whole files compares (`mergeForms.ts`), and those of them that this
 * copy lacks. A copy may have left the base, an old version, to its remotes.
 */
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { BODY_FIELD_PATH, type Op } from '../../core/model/op.js';
import { register } from '../../crdt/register.js';
import { fieldState } from '../../crdt/registry.js';
import { sameValue, type Value } from '../../crdt/value.js';
import type { BlobRef } from '../../repo/blobs/api.js';
import { liveOpsExceptText, newestHiddenEditStamp, type NodeOp } from '../../repo/fold/api.js';
import {
  commonFrontier,
  frontierBefore,
  includes,
  includesAll,
  joinedFrontier,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import { nodeAtFrontier, type FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { hasContentConflict, isFileWithoutStrongState } from '../text/contentSides.js';
import { hasHadWholeText } from '../text/rewrites.js';
import { textHeadsOf } from '../text/renderFile.js';
import { IDLE_RUNS, markedWith, runsToWhole, textOps } from '../text/textOps.js';
import { isWholeWrite } from '../text/versionAuthors.js';
import { isKeepingCommit } from './keepEdited.js';

/** A file as one of its concurrent commits has left it. */
export interface WholeSide {
  readonly head: CommitRef;
  readonly past: Frontier;
  readonly state: FoldedState;
  /** The whole versions that this side already had in conflict. Its merge doesn't include them. */
  readonly losers: readonly Stamp[];
}

/** Whether the file has a conflict that a merge of whole versions may end. */
export function hasWholeConflict(replica: Replica, node: NodeId): boolean {
  if (!hasHadWholeText(replica, node)) return false;
  return hasContentConflict(replica, node) || textsOfDifferentVersions(replica, node).length > 0;
}

/**
 * Ann edits Monday's export, and Ben edits Tuesday's. The fold merges the two texts against the last text,
 * which is older than both exports, and so they clash everywhere. Returns the sides in that case.
 */
export function textsOfDifferentVersions(replica: Replica, node: NodeId): readonly WholeSide[] {
  const clashesIn = ({ fold }: FoldedState): boolean => fold.documents.clashes(node).length > 0;
  if (!clashesIn(replica) || hasContentConflict(replica, node)) return [];
  const sides = sidesToMerge(replica, node);
  const areTexts = sides.every(
    ({ state }) => wholeValueIn(state, node) === undefined && !clashesIn(state),
  );
  return areTexts && sides.some((side) => hasOwnVersion(replica, node, side, sides)) ? sides : [];
}

/** Ops that end the clashes of such texts, and give the document this text. */
export function opsEndingClashes(replica: Replica, node: NodeId, text: string): readonly Op[] {
  const runs = runsToWhole(replica.view.text(node), text);
  const ops = textOps(
    replica,
    node,
    textHeadsOf(replica, node),
    runs.length > 0 ? runs : IDLE_RUNS,
  );
  return markedWith({ resolves: 'all' }, ops);
}

/** Whether a side has had a whole version that another side hasn't seen. */
export function hasOwnVersion(
  replica: Replica,
  node: NodeId,
  { past }: WholeSide,
  sides: readonly WholeSide[],
): boolean {
  return wholeVersionWrites(replica, node).some(
    ({ ref }) => includes(past, ref) && sides.some((other) => !includes(other.past, ref)),
  );
}

export function wholeVersionWrites(replica: Replica, node: NodeId): readonly NodeOp[] {
  return [...liveOpsExceptText(replica, node)].filter(
    ({ op, ref }) =>
      op.op === 'field' && isWholeWrite(op) && register.decode(op.arg, ref.log).value !== undefined,
  );
}

/** Oldest first. Empty unless concurrent commits have changed the file. */
export function concurrentSides(replica: Replica, node: NodeId): readonly WholeSide[] {
  const { history, view } = replica;
  const heads = history.newestOf(view.record(node).touches);
  if (heads.length < 2 || !isFileWithoutStrongState(replica, node)) return [];
  const all = heads.map((head): WholeSide => {
    const past = history.frontierOf(head);
    const state = nodeAtFrontier(replica, node, past);
    return { head, past, state, losers: losersIn(state, node) };
  });
  if (all.some(({ state }) => newestHiddenEditStamp(history, state.view.record(node)) !== null))
    return [];
  return all.filter((side) => !repeatsDecidedConflict(replica, node, side, all));
}

/** Oldest first. Empty if there is nothing to merge as whole files. */
export function sidesToMerge(
  replica: Replica,
  node: NodeId,
  sides: readonly WholeSide[] = concurrentSides(replica, node),
): readonly WholeSide[] {
  if (sides.every(({ losers }) => losers.length === 0)) return sides;
  // If all sides have edited a text, the fold has merged that already. Equal versions need no merge,
  // and two devices would answer each other's merge commits without end.
  const [first, ...others] = sides.map(({ state }) => wholeValueIn(state, node));
  return others.every((other) => sameValue(other, first)) ? [] : sides;
}

/** Undefined for a text. */
export function wholeValueIn({ view }: FoldedState, node: NodeId): Value | undefined {
  const { entries } = fieldState(view.record(node).fields, BODY_FIELD_PATH, register);
  return view.content(node).kind === 'text' ? undefined : entries[0]?.value;
}

export function losersIn(state: FoldedState, node: NodeId): readonly Stamp[] {
  const { entries } = fieldState(state.view.record(node).fields, BODY_FIELD_PATH, register);
  const shown = wholeValueIn(state, node);
  return entries.flatMap(({ value, at }) =>
    value === undefined || sameValue(value, shown) ? [] : at,
  );
}

/** `showRewrite.ts` writes a conflict's versions again. That must not undo a concurrent choice or merge. */
function repeatsDecidedConflict(
  replica: Replica,
  node: NodeId,
  { head, losers }: WholeSide,
  all: readonly WholeSide[],
): boolean {
  if (losers.length === 0 || !isKeepingCommit(replica, head)) return false;
  const before = nodeAtFrontier(replica, node, frontierBefore(replica.history, head));
  const { touches } = before.view.record(node);
  return all.some((other) => other.losers.length === 0 && includesAll(other.past, touches));
}

/** For each side but the first, what it shares with the earlier ones. */
export function basesOf(
  replica: Replica,
  node: NodeId,
  sides: readonly WholeSide[],
): readonly FoldedState[] {
  let seen: Frontier = sides[0]?.past ?? new Map();
  return sides.slice(1).map(({ past }) => {
    const base = nodeAtFrontier(replica, node, commonFrontier([seen, past]));
    seen = joinedFrontier([seen, past]);
    return base;
  });
}

export interface MissingVersions {
  /** Contents of the concurrent commits. Each sync asks for them. */
  readonly sides: readonly BlobRef[];
  /** Without the bases that no remote has. Empty until the sides are here, which may still be on their way. */
  readonly bases: readonly BlobRef[];
}

/** Null unless the file's merge has to wait for versions that aren't here. */
export function missingForMerge(replica: Replica, node: NodeId): MissingVersions | null {
  const { view, config, wanted } = replica;
  if (!hasWholeConflict(replica, node)) return null;
  const blobsIn = (states: readonly FoldedState[]): readonly BlobRef[] =>
    states.flatMap((state) => state.view.blobOf(node) ?? []);
  const all = sidesToMerge(replica, node);
  const [ofSides, ofBases] = [
    blobsIn(all.map(({ state }) => state)),
    blobsIn(basesOf(replica, node, all)),
  ];
  if ([...ofSides, ...ofBases].some(({ size }) => size > TEXT_BYTES_MAX)) return null;
  const sides = ofSides.filter((ref) => !view.holdsBlob(ref));
  if (sides.length > 0) return { sides, bases: [] };
  if (config.remotes.length === 0 || !replica.author.may(['write'], [node])) return null;
  const bases = ofBases.filter((ref) => !view.holdsBlob(ref) && !wanted.atNoRemote.has(ref.hash));
  return bases.length > 0 ? { sides, bases } : null;
}

/** The files with a conflict of whole texts that are still to be written. */
export function unwrittenWholeConflicts(replica: Replica): readonly NodeId[] {
  const nodes = [...replica.index.contestedNodes()].filter((node) =>
    hasHadWholeText(replica, node),
  );
  const dirty = new Set(nodes.length === 0 ? [] : replica.dirtyNodes());
  return nodes.filter((node) => dirty.has(node) && hasWholeConflict(replica, node));
}
