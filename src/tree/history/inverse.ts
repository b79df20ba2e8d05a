/**
 * Computes the operations that undo some commits, so that the worknodes are as they would be without
 * them. A create becomes a delete, and a delete a revive. `inverseField.ts`, `inverseText.ts` and
 * `inverseMoves.ts` do the rest. Parts that others have changed since stay, and are reported.
 */
import { wn } from '../../core/hints/commandLine.js';
import { unfinished } from '../../core/hints/commandName.js';
import { stampedOps } from '../../core/model/commit.js';
import { stampTime } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { isModifiedTimesOp } from '../../core/model/modifiedTimes.js';
import { ATTRIBUTE, type FieldPath, type Op } from '../../core/model/op.js';
import { say, type UserText } from '../../core/phrase.js';
import { pathKey } from '../../crdt/registry.js';
import type { Placement } from '../../crdt/tree.js';
import {
  liveOpLocationsOnNode,
  liveOpsExceptText,
  liveOpsOnNode,
  nodeAffectedByOp,
  type NodeOp,
} from '../../repo/fold/api.js';
import { belongToSameChange, commitOfStamp, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { whyOpIgnored, whyWriteIgnored } from '../fields/owned.js';
import { lastKnownPath } from '../paths/lastPath.js';
import { frontMatterValuesIn } from '../text/readFields.js';
import { renderNode } from '../text/renderFile.js';
import { inverseField } from './inverseField.js';
import { formerPlacement, inPossibleOrder } from './inverseMoves.js';
import { inverseAcrossWholeVersions } from './inverseRewrite.js';
import { inverseText, textBefore } from './inverseText.js';
import { findUndoneCommits } from './undoneCommits.js';
import { baseName } from '../paths/names.js';

export interface NotUndonePart {
  readonly path: string;
  readonly field?: FieldPath;
  readonly why: UserText;
}

/** Lists each reason once. */
export class NotUndoneParts {
  private readonly parts = new Map<string, NotUndonePart>();

  constructor(private readonly replica: Replica) {}

  get all(): readonly NotUndonePart[] {
    return [...this.parts.values()];
  }

  report(node: NodeId, why: UserText, field?: FieldPath): void {
    const part = { path: lastKnownPath(this.replica.view, node), ...(field && { field }), why };
    this.parts.set(JSON.stringify(part), part);
  }
}

export interface InverseOfChange {
  readonly ops: readonly Op[];
  readonly notUndone: readonly NotUndonePart[];
}

/** An operation of the change, and the worknode that it affects. */
export interface OpOfChange extends NodeOp {
  readonly node: NodeId;
}

/** Chooses a path for a file whose path is taken. Other files that come back need `reservedNames`. */
export type ChooseFreePath = (taken: string, reservedNames: ReadonlySet<string>) => string;

interface InverseOptions {
  /** Without it, the two files get a conflict. */
  readonly freePath?: ChooseFreePath | undefined;
  /** Ops on other worknodes stay. */
  readonly only?: ReadonlySet<NodeId>;
  /** Takes the reports, if the caller has more of them. */
  readonly parts?: NotUndoneParts;
  /** A reason to leave an op out and report it. */
  readonly whyRefused?: ((op: Op) => string | null) | undefined;
}

type InverseState = ReturnType<typeof begin>;

function begin(replica: Replica, chain: readonly CommitRef[], { only, parts }: InverseOptions) {
  const changes = chain
    .flatMap((ref) => changesIn(replica, ref))
    .filter(({ node }) => only?.has(node) !== false);
  const byNode = Map.groupBy(changes, ({ node }) => node);
  return {
    ...findUndoneCommits(replica, chain, byNode.keys()),
    replica,
    last: chain.at(-1) ?? { log: '', seq: -1 },
    changes,
    byNode,
    hiding: new Set<NodeId>(),
    deleting: new Set<NodeId>(),
    reviving: new Set<NodeId>(),
    /** Worknodes that are moved back, each with its former place. */
    leaving: new Map<NodeId, Placement>(),
    ops: [] as Op[],
    parts: parts ?? new NotUndoneParts(replica),
  };
}

/** `chain`: the commits to undo, oldest first. */
export function inverseOf(
  replica: Replica,
  chain: readonly CommitRef[],
  options: InverseOptions = {},
): InverseOfChange {
  const taking = begin(replica, chain, options);
  for (const [node, changes] of [...taking.byNode].reverse()) invertNode(taking, node, changes);
  const moves = possibleMoves(taking);
  hideEmptied(taking, neededFolders(taking));
  const yielding = placesForTakenNames(taking, options.freePath);
  const revives = [...taking.reviving].map((node): Op => ({ op: 'revive', node }));
  // Deletes come last, even across several commits: touching a worknode after its delete would
  // revive it.
  const deletes = [...taking.deleting].map((node): Op => ({ op: 'delete', node }));
  const ops = [...revives, ...taking.ops, ...moves, ...yielding, ...deletes].filter((op) => {
    const why = whyOpIgnored(replica, op) ?? options.whyRefused?.(op) ?? null;
    if (why !== null && 'node' in op) taking.parts.report(op.node, why);
    return why === null;
  });
  if (ops.length === 0 && taking.parts.all.length === 0) reportSettled(taking);
  return { ops, notUndone: taking.parts.all };
}

/** Reports that undo can't reopen a resolved delete or move conflict, and what to run instead. */
function reportSettled(taking: InverseState): void {
  const ways: Partial<Record<Op['op'], UserText>> = {
    revive: say`to delete the file: ${unfinished('rm')}`,
    place: say`to rename the file: ${unfinished('mv')}`,
  };
  for (const { op, node, ref } of taking.changes) {
    const way = taking.isCancelled(ref) ? undefined : ways[op.op];
    if (way !== undefined) taking.parts.report(node, say`this decision can’t be undone; ${way}`);
  }
}

function changesIn({ history, fold }: Replica, ref: CommitRef): readonly OpOfChange[] {
  const commit = history.commit(ref);
  return stampedOps(commit, fold.groups.of(commit)).flatMap((stamped) => {
    const node = nodeAffectedByOp(commit, stamped);
    const index = Number(stampTime(stamped.at) - commit.header.hlc);
    return node === null || isModifiedTimesOp(stamped.op)
      ? []
      : [{ op: stamped.op, at: stamped.at, ref, index, node }];
  });
}

function invertNode(taking: InverseState, node: NodeId, all: readonly OpOfChange[]): void {
  const { replica, parts } = taking;
  if (replica.purges.scope.nodes.has(node)) return;
  const changes = withoutOverruledDeletes(replica, all);
  const create = changes.find(({ op }) => op.op === 'create');
  if (create === undefined) return invertChanges(taking, node, changes);
  const { shown } = replica.view.record(node);
  const takenUp = firstTouchSince(taking, create);
  if (takenUp === undefined) return void (shown && taking.hiding.add(node));
  // Somebody else has worked on the new worknode, so it stays as that author found it.
  const wasSeen = (ref: CommitRef): boolean =>
    belongToSameChange(replica.history, ref, create.ref) || replica.history.inPast(ref, takenUp);
  const isPassedOver = (ref: CommitRef): boolean => taking.isPassedOver(ref) && !wasSeen(ref);
  invertChanges(
    { ...taking, isPassedOver },
    node,
    changes.filter(({ ref }) => !wasSeen(ref)),
  );
  if (shown || taking.reviving.has(node)) parts.report(node, 'changed since');
}

/**
 * A change that deletes a worknode and revives it found that others had worked on it
 * (`conflictingDeletes.ts`). The worknode stayed, so there is nothing to undo.
 */
function withoutOverruledDeletes(
  { history }: Replica,
  changes: readonly OpOfChange[],
): readonly OpOfChange[] {
  const overruled = new Set<OpOfChange>();
  let deleted: OpOfChange | undefined;
  for (const change of changes) {
    if (change.op.op === 'delete') deleted = change;
    if (
      change.op.op === 'revive' &&
      deleted &&
      belongToSameChange(history, deleted.ref, change.ref)
    )
      overruled.add(deleted).add(change);
  }
  return changes.filter((change) => !overruled.has(change));
}

function invertChanges(taking: InverseState, node: NodeId, changes: readonly OpOfChange[]): void {
  const { replica, parts } = taking;
  const ofKind = Map.groupBy(changes, ({ op }) => op.op);
  const [revive] = ofKind.get('revive') ?? [];
  const adopted = revive !== undefined && isAdopted(taking, node);
  const isHidden = wasHidden(taking, node);
  if (!adopted) reviveDeleted(taking, node, ofKind.get('delete') ?? []);
  // If others' work had kept the worknode as well, the revive only settled a conflict.
  if (revive !== undefined && (adopted || isHidden)) hide(taking, revive);
  const edits = changes.filter(({ op }) => ['place', 'field', 'text'].includes(op.op));
  // An adopted link has no former target. It keeps its own, since others' work may keep it visible.
  if (edits.length === 0 || (replica.view.typeOf(node) === 'symlink' && isAdopted(taking, node)))
    return;
  const { shown } = replica.view.record(node);
  // A worknode that comes back later must also be as it was before the change.
  if (shown || taking.reviving.has(node)) invertEdits(taking, node, edits);
  else if (!isHidden && edits.some(({ ref }) => !taking.isCancelled(ref)))
    parts.report(node, 'deleted since');
  if (isHidden && shown) taking.deleting.add(node);
}

function invertEdits(taking: InverseState, node: NodeId, edits: readonly OpOfChange[]): void {
  const { replica, parts } = taking;
  const texts = edits.filter(({ op }) => op.op === 'text');
  const history = texts.length === edits.length ? [] : [...liveOpsExceptText(replica, node)];
  if (edits.some(({ op }) => op.op === 'place')) {
    const former = formerPlacement(replica, node, history, taking);
    if (former === 'overtaken') parts.report(node, 'moved again since');
    else if (former !== null) taking.leaving.set(node, former);
  }
  const ofVersions =
    inverseAcrossWholeVersions(replica, node, edits, taking) ??
    (isContentEditedInNewForm(taking, node, edits) ? { ops: [], isPartial: true } : null);
  const content =
    ofVersions ?? (texts.length > 0 ? inverseText(replica, node, texts, taking) : null);
  taking.ops.push(...(content?.ops ?? []));
  if (content?.isPartial === true) parts.report(node, 'changed since');
  const byPath = Map.groupBy(history, ({ op }) => (op.op === 'field' ? pathKey(op.path) : ''));
  const paths = edits.flatMap(({ op }) => (op.op === 'field' ? [op.path] : []));
  let formerText: string | undefined;
  for (const [key, path] of new Map(paths.map((each) => [pathKey(each), each]))) {
    const [name] = path;
    if (ofVersions !== null && (name === ATTRIBUTE.format || name === ATTRIBUTE.body)) continue;
    if (name === ATTRIBUTE.replaced || name === ATTRIBUTE.encoded) continue;
    const valueInText = () => {
      if (typeof name !== 'string' || path.length > 1) return undefined;
      formerText ??= texts[0] ? textBefore(replica, node, texts[0]) : replica.view.text(node);
      return frontMatterValuesIn(formerText, [name]).get(name);
    };
    const field = { ...taking, node, path, history: byPath.get(key) ?? [], valueInText };
    const { ops, missed } = inverseField(field);
    taking.ops.push(...ops);
    const owned = whyWriteIgnored(replica.view.record(node).strong, [path]);
    if (missed && owned !== null) parts.report(node, owned);
    else if (missed) parts.report(node, 'written again since', path);
  }
}

/**
 * Whether the change turned a text into whole content or the reverse, and somebody else has edited
 * the new form. Going back to the old form would hide that edit.
 */
function isContentEditedInNewForm(
  { replica, isPassedOver, isCancelled }: InverseState,
  node: NodeId,
  edits: readonly OpOfChange[],
): boolean {
  const isOn = (op: Op, attribute: number): boolean =>
    op.op === 'field' && op.path[0] === attribute;
  const turned = edits.findLast(({ op, ref }) => isOn(op, ATTRIBUTE.format) && !isCancelled(ref));
  if (turned === undefined) return false;
  for (const { op, at, ref } of liveOpsOnNode(replica, node, 'newest first')) {
    if (at <= turned.at) break;
    const isContent = op.op === 'text' || isOn(op, ATTRIBUTE.body);
    if (isContent && !isPassedOver(ref) && replica.history.inPast(turned.ref, ref)) return true;
  }
  return false;
}

/**
 * Whether the change adopted this worknode from a void commit. An adoption uses a revive op, though
 * nothing deleted the worknode, so its inverse is a delete.
 */
function isAdopted({ replica, last, isPassedOver }: InverseState, node: NodeId): boolean {
  const { history, view } = replica;
  const { created } = view.record(node);
  const maker = created === null ? null : commitOfStamp(history, created.at);
  if (maker === null || history.record(maker)?.state === 'live') return false;
  return [...liveOpLocationsOnNode(replica, node)].every(
    ({ ref }) => isPassedOver(ref) || !history.inPast(ref, last),
  );
}

/** Whether the change alone brought the worknode back from a delete. */
function wasHidden(taking: InverseState, node: NodeId): boolean {
  return liveDeletes(taking, node).some((deleted) => !taking.isPassedOver(deleted));
}

/**
 * Deletes of a worknode that nothing has undone, except the change itself and commits that cancel
 * out.
 */
function liveDeletes({ replica, isPassedOver }: InverseState, node: NodeId): readonly CommitRef[] {
  const { deletes } = replica.view.record(node);
  const isDelete = ({ log, seq }: CommitRef): boolean =>
    deletes.some((deleted) => deleted.log === log && deleted.seq === seq);
  const places = deletes.length === 0 ? [] : [...liveOpLocationsOnNode(replica, node)];
  const touches = places.filter(({ ref }) => !isDelete(ref) && !isPassedOver(ref));
  return deletes.filter((deleted) =>
    touches.every(({ ref }) => replica.history.inPast(ref, deleted)),
  );
}

/**
 * Marks a worknode that the change revived for deletion by `hideEmptied`. If it was changed since,
 * only reports that.
 */
function hide(taking: InverseState, change: OpOfChange): void {
  const { node } = change;
  if (!taking.replica.view.record(node).shown) return;
  if (firstTouchSince(taking, change) === undefined) taking.hiding.add(node);
  else taking.parts.report(node, 'changed since');
}

/** The first other commit on the worknode that the op hadn't seen, or that came after it. */
function firstTouchSince(
  { replica, isPassedOver }: InverseState,
  change: OpOfChange,
): CommitRef | undefined {
  for (const { ref } of liveOpLocationsOnNode(replica, change.node)) {
    if (!isPassedOver(ref) && !replica.history.inPast(ref, change.ref)) return ref;
  }
  return undefined;
}

/** Revives what the change deleted, unless another delete hides it too. */
function reviveDeleted(taking: InverseState, node: NodeId, deletes: readonly OpOfChange[]): void {
  if (deletes.length === 0) return;
  const { replica, isPassedOver, isCancelled } = taking;
  const hiding = liveDeletes(taking, node);
  const own = deletes.filter(({ ref }) =>
    hiding.some(({ log, seq }) => log === ref.log && seq === ref.seq),
  );
  if (own.length === 0) return;
  if (!hiding.every(isPassedOver))
    return taking.parts.report(node, 'deleted by another commit, too');
  const isBack = replica.fold.deletes.undecided(replica.view.record(node)).length === 0;
  if (!isBack || !own.every(({ ref }) => isCancelled(ref))) taking.reviving.add(node);
}

function possibleMoves({ replica, leaving, parts }: InverseState): readonly Op[] {
  const possible = inPossibleOrder(replica, leaving);
  for (const node of leaving.keys()) {
    if (possible.has(node)) continue;
    leaving.delete(node);
    parts.report(node, 'its old folder is inside it now');
  }
  return [...possible].map(([node, { parent, name }]) => ({ op: 'place', node, parent, name }));
}

/**
 * The folders that worknodes come back into. Those that the change created and deleted again are
 * revived, too.
 */
function neededFolders(taking: InverseState): ReadonlySet<NodeId> {
  const { replica, reviving, leaving, byNode } = taking;
  const needed = new Set<NodeId>();
  const arriving = new Set([...reviving, ...leaving.keys()]);
  for (const node of arriving) {
    const parent = (leaving.get(node) ?? replica.view.record(node).placed)?.parent;
    if (parent === undefined || needed.has(parent) || taking.deleting.has(node)) continue;
    needed.add(parent);
    if (reviving.has(parent) || replica.view.record(parent).shown) continue;
    reviveDeleted(taking, parent, byNode.get(parent)?.filter(({ op }) => op.op === 'delete') ?? []);
    arriving.add(parent);
  }
  return needed;
}

/**
 * Of two files with one name, the one that was placed first keeps it. So a revived file is placed
 * again if somebody has used its name since. Otherwise it would push that author's file aside.
 */
function placesForTakenNames(
  { replica, reviving, leaving, deleting, parts }: InverseState,
  freePath: ChooseFreePath | undefined,
): readonly Op[] {
  const { view, index } = replica;
  const ops: Op[] = [];
  const arriving = new Map(
    [...reviving, ...leaving.keys()].map((node) => [
      node,
      leaving.get(node) ?? view.record(node).placed,
    ]),
  );
  const names = new Set([...arriving.values()].flatMap((place) => place?.name ?? []));
  for (const [node, place] of arriving) {
    if (place === null || deleting.has(node) || view.typeOf(node) === 'folder') continue;
    const { parent, name } = place;
    const rival = [...index.children(parent, name)].find(
      ({ node: other }) =>
        other !== node &&
        !deleting.has(other) &&
        !leaving.has(other) &&
        view.typeOf(other) !== 'folder',
    );
    if (rival === undefined || (view.record(node).shown && !leaving.has(node))) continue;
    const [own, other] = [node, rival.node].map((each) => renderNode(replica, each, name));
    // Files with equal bytes show as one.
    if (own?.type === 'file' && other?.type === 'file' && own.hash === other.hash) continue;
    if (freePath !== undefined) {
      const free = baseName(freePath(lastKnownPath(view, rival.node), names));
      names.add(free);
      ops.push({ op: 'place', node, parent, name: free });
      continue;
    }
    if (!leaving.has(node)) ops.push({ op: 'place', node, parent, name });
    parts.report(
      rival.node,
      say`another file has this name now; the old one is beside it, see ${wn('conflicts')}`,
    );
  }
  return ops;
}

/**
 * Deletes the worknodes in `hiding`, children first, but keeps folders that still have other
 * children. Runs last, when all moves into and out of a folder are known.
 */
function hideEmptied(taking: InverseState, needed: ReadonlySet<NodeId>): void {
  const { hiding, deleting } = taking;
  let before: number;
  do {
    before = hiding.size;
    for (const node of hiding) {
      if (needed.has(node) || hasOtherChildren(taking, node)) continue;
      hiding.delete(node);
      deleting.add(node);
    }
  } while (hiding.size < before);
  for (const node of hiding) taking.parts.report(node, 'holds newer files');
}

function hasOtherChildren({ replica, deleting, leaving }: InverseState, node: NodeId): boolean {
  for (const { node: child } of replica.index.children(node)) {
    if (!deleting.has(child) && (leaving.get(child)?.parent ?? node) === node) return true;
  }
  return false;
}
