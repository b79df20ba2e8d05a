/**
 * The fold computes the state of each worknode from the commits. It applies new commits in causal
 * order, each op once. When a commit's verdict changes, the fold recomputes only the worknodes that
 * the commit touched, from their live ops. So the state depends only on the set of stored ops and
 * on which of them are live.
 */
import { RecentCache } from '../../core/collections.js';
import { lastOpTime, stampedOps, type Commit } from '../../core/model/commit.js';
import { hlcToHex, stampTime, type Stamp } from '../../core/model/hlc.js';
import { rootNode, type DeviceId, type NodeId } from '../../core/model/ids.js';
import { contentTimesIn, isModifiedTimesOp } from '../../core/model/modifiedTimes.js';
import { ATTRIBUTE, isTagOp, type FieldPath, type NodeType, type Op } from '../../core/model/op.js';
import { hasLosers } from '../../crdt/registry.js';
import { newerPlacement, type FolderMove, type Placement } from '../../crdt/tree.js';
import type { DiamondTypes } from '../../crdt/text/diamond.js';
import type { StrongChange, StrongEffect } from '../../core/model/strong.js';
import { newerStamp } from '../../crdt/versions.js';
import type { CommitRef, History } from '../history/history.js';
import {
  childrenNamed,
  setChildrenNamed,
  setOnlyChildNamed,
  type Child,
} from '../index/children.js';
import { encodeNewFile, type NewFile } from '../index/newFiles.js';
import { key, type Tables } from '../index/tables.js';
import { opRefsOfNode, NodeOpIndexWriter, type NodeOpRef } from '../index/touches.js';
import { ClaimHistory } from './claimHistory.js';
import { DeleteResolver, deletesToRecheck, lostMoves } from './deletes.js';
import { includesOp, TextDocumentStore } from './documents.js';
import { FieldSummaryWriter } from './fieldSummaries.js';
import { FolderMoveStore } from './folders.js';
import { newestHiddenEditStamp, textHidesWholeContent } from './hiddenText.js';
import { LateWorkIndex } from './lateWork.js';
import {
  decodeNode,
  EMPTY_NODE,
  copyNodeWith,
  fieldsWith,
  initialState,
  putNode,
  withOpRecorded,
  type DocumentHeads,
  type NodeRecord,
} from './node.js';
import { firstOpsOf, newFileOf, type FieldOp, type FirstOps } from './newFiles.js';
import { opRefsWithEffect, readStoredOp, type StoredOp } from './nodeOps.js';
import { RecordCheckpoints, type EndedHistory } from './recordCheckpoints.js';
import { isLargeCommit, isUserEdit, nodeAffectedByOp, OpGroupCache } from './ops.js';
import { isUnseenByStrongDelete } from './marks.js';
import { strongIndexSeenAt } from './seen.js';
import {
  ordinaryWriteCounts,
  hasIgnoredWrite,
  applyStrongChanges,
  isCreatedOrOwnedByStrongLog,
  flagIgnoredWrite,
  clearIgnoredWriteFlags,
  deviceWroteFieldInEntry,
  type StrongNode,
} from './strong.js';
import { changesOfReplaced } from './replacements.js';
import { FrameSearch } from './storedTexts.js';
import { indexTagOp } from './tagIndex.js';
import { OverruledChangeDetector } from './unseen.js';
import { WholeTextVersions } from './wholeTexts.js';
import { OpenDropIndex } from './openDrops.js';

/** A decoded record takes some kilobytes, and decoding it again takes some microseconds. */
const NODES_CACHED_MIN = 512;
const PART_NODES_KEPT_MAX = 16;
const UNSAVED_MAX = { nodes: 512, bytes: 512 * 1024, partBytes: 4 * 1024 * 1024 } as const;

export class Fold {
  readonly documents: TextDocumentStore;
  readonly groups: OpGroupCache;
  readonly wholeTexts: WholeTextVersions;
  readonly unseen: OverruledChangeDetector;
  readonly deletes: DeleteResolver;
  readonly claims: ClaimHistory;
  readonly lateWork: LateWorkIndex;
  readonly openDrops: OpenDropIndex;
  /**
   * Deletes of folders that a move or a revive may have undone. `recheckDeletes` updates the
   * worknodes that were deleted with these folders.
   */
  private readonly deletesToCheck: CommitRef[] = [];
  private readonly folders: FolderMoveStore;
  private readonly summaries: FieldSummaryWriter;
  private readonly checkpoints: RecordCheckpoints;
  private readonly root: NodeId;
  private readonly touches: NodeOpIndexWriter;
  private readonly cached = new RecentCache<NodeId, NodeRecord>(NODES_CACHED_MIN);
  /** The records that `save` has yet to encode. */
  protected changed = new Map<NodeId, NodeRecord>();
  /** Those of the last `save`, because a batch changes the same files again. */
  private saved = new Map<NodeId, NodeRecord>();
  /** Increases whenever a folder's visible children change. */
  shape = 0;
  /** The size of the commits that were applied since the index was last written. */
  unwrittenBytes = 0;
  /** The part of `unwrittenBytes` that stays in the logs, and so takes no memory. */
  private referredBytes = 0;
  /** Doubles with each part of a long fold, so that the first parts show progress soon. */
  private partBytes: number = UNSAVED_MAX.bytes;
  /** New worknodes that were committed from this copy's disk, and so needn't be marked for writing. */
  onDisk: ReadonlySet<NodeId> | null = null;
  private readonly tables: Tables;

  constructor(
    private readonly history: History,
    diamondTypes: () => DiamondTypes,
  ) {
    const tables = (this.tables = history.tables);
    this.groups = new OpGroupCache(history.purges);
    this.documents = new TextDocumentStore(history, this.groups, diamondTypes, (node) =>
      this.node(node),
    );
    this.wholeTexts = new WholeTextVersions(tables, history, this.groups);
    this.unseen = new OverruledChangeDetector(tables, history, this);
    this.deletes = new DeleteResolver(tables, history, this.groups, (node) => this.node(node));
    this.claims = new ClaimHistory(tables);
    this.lateWork = new LateWorkIndex(tables, history, this.groups, this.claims);
    this.openDrops = new OpenDropIndex(tables, history, this.groups);
    this.summaries = new FieldSummaryWriter(tables, this.documents);
    this.checkpoints = new RecordCheckpoints(history);
    this.root = rootNode(history.ws);
    this.touches = new NodeOpIndexWriter(tables);
    this.folders = new FolderMoveStore(tables, history, (node) => this.node(node).created);
  }

  node(id: NodeId): NodeRecord {
    const known = this.changed.get(id) ?? this.saved.get(id) ?? this.cached.get(id);
    if (known !== undefined) return known;
    const bytes = this.tables.get(key.node(id));
    const node = bytes === undefined ? EMPTY_NODE : decodeNode(bytes);
    this.cached.set(id, node);
    return node;
  }

  /** Folds a commit whose whole past is folded. Callers don't pass held commits. */
  apply(commit: Commit, live: boolean): void {
    const at = { log: commit.log, seq: commit.header.seq };
    const { number = 0, firstSeq } = this.history.log(commit.log) ?? {};
    const { hlc } = commit.header;
    this.touches.beginCommit(number, at.seq === firstSeq, hlc, lastOpTime(commit.header));
    const groups = this.groups.of(commit);
    const contentMsOf = contentTimesIn(commit, groups);
    const ops = stampedOps(commit, groups);
    // The texts of small commits lie scattered over the logs, so reading many there would be slow.
    const frame = live && isLargeCommit(commit) ? new FrameSearch(this.history, commit) : null;
    for (let next = 0; next < ops.length; next++) {
      const stamped = ops[next]!;
      const { op, time } = stamped;
      const node = nodeAffectedByOp(commit, stamped);
      if (op.op === 'seen') this.applySeen(at, op.index, commit.header.dev);
      if (node === null) continue;
      if (live && op.op === 'create' && op.type === 'file' && this.isUnknown(node)) {
        const first = firstOpsOf(node, ops, next, at.log);
        this.addNewFile(node, newFileOf(op, first, number, at.seq, contentMsOf), first, frame);
        next += first.ops.length - 1;
        continue;
      }
      const [isText, contentMs] = [op.op === 'text', contentMsOf(stamped)];
      const touch = { time, log: number, seq: at.seq, isText, contentMs };
      this.touches.add(node, isModifiedTimesOp(op) ? { ...touch, isTimes: true } : touch);
      if (isTagOp(op) && node === this.root)
        for (const id of indexTagOp(this.history, at, op, groups)) this.touches.add(id, touch);
      const before = this.node(node);
      if (before.document?.whiteout === true && this.documents.retired.isNamedBy(op)) {
        this.forgetCheckpoints(node);
        this.refold(node);
        continue;
      }
      this.applyOp(node, { op, at: stamped.at, ref: at, index: stamped.offset, live }, frame);
      this.checkpoints.noteOp(node, stamped.at, before, this.node(node));
    }
    for (const { bytes } of commit.header.groups) this.unwrittenBytes += bytes;
    this.referredBytes += frame?.foundBytes ?? 0;
    this.recheckDeletes();
    this.lateWork.noteCommit(commit);
    this.openDrops.noteCommit(commit);
    // The next part of a large change is about other files, so these needn't stay decoded.
    if (commit.header.kind === 'part' && this.changed.size > PART_NODES_KEPT_MAX) this.save();
  }

  protected applyOp(id: NodeId, stored: StoredOp, frame: FrameSearch | null = null): void {
    const { op, at, ref, index, live } = stored;
    const after = this.withOp(id, this.node(id), op, at, ref, index, live, frame);
    // Moving a folder may cancel another move into or out of this very folder.
    const { kids } = this.node(id);
    this.put(id, after.kids === kids ? after : copyNodeWith(after, { kids }));
  }

  /** True if no op, entry of the strong log or purge has named a worknode. */
  protected isUnknown(id: NodeId): boolean {
    if (this.changed.has(id) || this.history.purges.scope.nodes.has(id)) return false;
    return !this.tables.has(key.node(id));
  }

  /** Has the same result as applying the ops one by one, but leaves folding them to the readers. */
  private addNewFile(
    id: NodeId,
    file: NewFile,
    { ops, text, fields }: FirstOps,
    frame: FrameSearch | null,
  ): void {
    this.cached.delete(id);
    this.tables.put(key.node(id), encodeNewFile(file));
    const typed = ops.find(({ op }) => op.op === 'text');
    const bytes =
      typed === undefined || text === null
        ? null
        : this.documents.stored.putFirst(
            key.text(id, hlcToHex(typed.time)),
            text,
            frame,
            typed.offset,
          );
    this.summaries.addNewFile(id, file, bytes, fields);
    this.markChanged(id);
    this.list(file, id, 'file');
  }

  /**
   * Records a `seen` op. If its author wrote that strong entry, refolds the written worknodes,
   * because the op shows which changes the author had missed.
   */
  private applySeen(at: CommitRef, index: number, by: DeviceId): void {
    const written = this.unseen.noteSeen(at, index);
    for (const id of written)
      if (deviceWroteFieldInEntry(this.node(id).strong, index, by)) this.refoldFields(id);
  }

  /** Adds folded commits to the view, or removes them from it. Yields where a pause does no harm. */
  *setLive(verdicts: readonly (CommitRef & { readonly live: boolean })[]): Generator<void> {
    const touched = new Set<NodeId>();
    for (const at of verdicts) {
      this.history.setState(at, at.live ? 'live' : 'dead');
      for (const { node } of this.groups.nodeOps(this.history.commit(at))) touched.add(node);
      yield;
    }
    for (const node of touched) this.forgetCheckpoints(node);
    for (const node of touched) {
      this.refold(node);
      yield;
    }
    this.recheckDeletes();
    this.lateWork.noteVerdicts(verdicts);
  }

  /** Updates the worknodes that were deleted together with a moved folder. */
  protected recheckDeletes(): void {
    while (this.deletesToCheck.length > 0) {
      const nodes = this.deletes.deletedWith(this.deletesToCheck.splice(0));
      for (const node of nodes) this.put(node, this.node(node));
    }
  }

  /** Call it before folding a worknode again, if the verdict on one of its ops has changed. */
  forgetCheckpoints(id: NodeId): void {
    this.documents.forgetCheckpoints(id);
    this.checkpoints.forget(id);
  }

  /** Recomputes one worknode from all its ops. */
  protected refold(id: NodeId): void {
    this.documents.reset(id);
    this.foldFromStart(id, opRefsOfNode(this.tables, id), null);
  }

  /** Like `refold`, for a history that ends earlier. Reads few of the ops that a checkpoint has. */
  protected refoldFromCheckpoint(id: NodeId, past: EndedHistory): void {
    const resumed = this.checkpoints.resume(id, this.node(id), past);
    if (resumed !== null) return this.foldOnto(id, resumed.record, resumed.rest);
    const kept = this.documents.resetToCheckpoint(id);
    const isKept = ({ log, seq }: NodeOpRef): boolean =>
      seq < (kept?.last.get(this.history.logOfNumber(log))?.seq ?? 0);
    const touches = opRefsWithEffect(this.history, this.groups, id, this.node(id), isKept);
    this.foldFromStart(id, touches, kept);
  }

  /** Recomputes a worknode but keeps its text, which doesn't depend on the strong log. */
  private refoldFields(id: NodeId): void {
    const touches = opRefsWithEffect(this.history, this.groups, id, this.node(id), () => true);
    this.foldFromStart(id, touches, this.node(id).document);
  }

  /** `document`: the text ops that the worknode's text includes already. */
  private foldFromStart(
    id: NodeId,
    touches: readonly NodeOpRef[],
    document: DocumentHeads | null,
  ): void {
    const { strong } = this.node(id);
    const start = strong === null ? EMPTY_NODE : initialState(clearIgnoredWriteFlags(strong));
    this.foldOnto(id, copyNodeWith(start, { document }), touches);
  }

  private foldOnto(id: NodeId, start: NodeRecord, touches: readonly NodeOpRef[]): void {
    const moves: FolderMove[] = [];
    const [{ kids, shown }, { document }] = [this.node(id), start];
    let node = start;
    for (const touch of touches) {
      const stored = readStoredOp(this.history, this.groups, touch);
      if (stored === null) continue;
      const { op, at, ref, index, live } = stored;
      if (op.op === 'place' && node.created?.type === 'folder') {
        const to = { parent: op.parent, name: op.name, at };
        moves.push({ node: id, ...to, live });
        if (live) node = this.deletes.withMove(withOpRecorded(node, ref, at), to, ref);
      } else if (
        op.op === 'text' &&
        document !== null &&
        includesOp(document.last, { ...ref, index })
      ) {
        if (live && isUserEdit(op)) node = this.withEdit(id, node, at, ref);
      } else node = this.withOp(id, node, op, at, ref, index, live);
    }
    if (node.created?.type === 'folder') {
      this.moveFolders(moves, id);
      node = copyNodeWith(node, { placed: this.folders.placement(id) ?? node.placed });
    }
    this.put(id, copyNodeWith(node, { kids, shown }));
  }

  private noteWrite(
    index: number,
    { node, path, value }: StrongEffect & { readonly effect: 'set' },
  ): void {
    this.unseen.wrote(index, node);
    if (path[0] === ATTRIBUTE.body) this.wholeTexts.keep(node, index, value ?? null);
  }

  /** Applies further entries of the strong log to their worknodes. */
  applyStrong(
    changes: readonly StrongChange[],
    tokens: ReadonlyMap<number, number> = new Map(),
  ): void {
    const after = applyStrongChanges(changes, (id) => this.node(id).strong, tokens);
    for (const [id, strong] of after) this.changed.set(id, copyNodeWith(this.node(id), { strong }));
    for (const { index, effects } of changes) {
      for (const effect of effects) if (effect.effect === 'set') this.noteWrite(index, effect);
    }
    const effects = changes.flatMap((change) => change.effects);
    const created = new Set(effects.filter(({ effect }) => effect === 'created').map(nodeOf));
    const written = new Set(effects.filter((effect) => !isAboutClaim(effect)).map(nodeOf));
    for (const id of after.keys()) {
      this.tables.setFlag(key.claim(id), this.node(id).strong?.claim != null);
      // A text merges by the name at its creation. After a write, ordinary writes may have begun or
      // ceased to count. A claim changes neither.
      if (created.has(id)) this.refold(id);
      else if (written.has(id)) this.refoldFields(id);
      else this.put(id, this.node(id));
    }
    this.recheckDeletes();
    this.lateWork.noteEntries(changes, tokens);
  }

  /**
   * Applies one op to a worknode. A void op changes nothing visible, but is recorded where later
   * ops may refer to it.
   */
  private withOp(
    id: NodeId,
    node: NodeRecord,
    op: Op,
    at: Stamp,
    ref: CommitRef,
    index: number,
    live: boolean,
    frame: FrameSearch | null = null,
  ): NodeRecord {
    if (op.op === 'field') return live ? this.withField(node, op, at, ref) : node;
    const touched = live && op.op !== 'text' ? withOpRecorded(node, ref, at) : node;
    switch (op.op) {
      case 'create': {
        if (node.created !== null && node.created.at <= at) return node;
        if (node.strong?.created != null) return node;
        const placement = { at, parent: op.parent, name: op.name };
        const placed = node.placed ?? placement;
        return copyNodeWith(touched, { created: { ...placement, type: op.type }, placed });
      }
      case 'place': {
        const to = { at, parent: op.parent, name: op.name };
        const moved = live ? this.deletes.withMove(touched, to, ref) : touched;
        return this.withPlacement(id, moved, to, live);
      }
      case 'delete':
        return live ? this.deletes.withDelete(node, ref, newerStamp(node.updated, at)) : node;
      case 'revive':
        return live ? this.deletes.withRevive(touched, ref) : touched;
      case 'text': {
        const head = { log: ref.log, seq: ref.seq, index, time: stampTime(at) };
        const document = this.documents.add(id, node.document, op, head, live, frame);
        const edited = live && isUserEdit(op) ? this.withEdit(id, node, at, ref) : node;
        return copyNodeWith(edited, { document });
      }
      default:
        return node;
    }
  }

  /** Applies all effects of a live edit of the text, except for the one on the text itself. */
  private withEdit(id: NodeId, node: NodeRecord, at: Stamp, ref: CommitRef): NodeRecord {
    const touched = withOpRecorded(node, ref, at);
    if (node.strong === null) return touched;
    return copyNodeWith(touched, {
      strong: this.withIgnored(id, node.strong, [ATTRIBUTE.body], at, ref),
    });
  }

  private withField(node: NodeRecord, op: FieldOp, at: Stamp, ref: CommitRef): NodeRecord {
    const { strong } = node;
    const seen = (): number => strongIndexSeenAt(this.history, ref);
    if (strong !== null && !ordinaryWriteCounts(strong, op.path, seen)) {
      return copyNodeWith(withOpRecorded(node, ref, at), {
        strong: this.withIgnored(op.node, strong, op.path, at, ref),
      });
    }
    const fields = fieldsWith(node.fields, op, ref.log, at);
    // Otherwise each view of the past would fold the root again from all moves of tags.
    if (fields === node.fields && isTagOp(op) && op.node === this.root) return node;
    return withOpRecorded(node, ref, at, fields);
  }

  private withIgnored(
    id: NodeId,
    node: StrongNode,
    path: FieldPath,
    at: Stamp,
    ref: CommitRef,
  ): StrongNode {
    return flagIgnoredWrite(node, path, at, (field) => this.unseen.missed(id, field, ref));
  }

  private withPlacement(id: NodeId, node: NodeRecord, to: Placement, live: boolean): NodeRecord {
    if (node.created?.type === 'folder') {
      this.moveFolders([{ node: id, ...to, live }], id);
      return copyNodeWith(node, { placed: this.folders.placement(id) ?? node.placed });
    }
    if (!live) return node;
    return copyNodeWith(node, {
      placed: node.placed === null ? to : newerPlacement(node.placed, to),
    });
  }

  /** Stores the new places of folders, except for `held`, which the caller stores itself. */
  private moveFolders(moves: readonly FolderMove[], held?: NodeId): void {
    for (const [moved, placed] of this.folders.put(moves)) {
      if (moved !== held) this.put(moved, copyNodeWith(this.node(moved), { placed }));
    }
  }

  /**
   * Stores a worknode and updates everything that follows from it: its visibility and its folder.
   */
  protected put(id: NodeId, node: NodeRecord): void {
    const before = this.node(id);
    const isPurged = this.history.purges.scope.nodes.has(id);
    const shown = (!isPurged && this.isVisibleByItself(node)) || node.kids > 0;
    const conflict = !isPurged && this.hasConflict(id, node, shown);
    const isSame = node.shown === shown && node.conflict === conflict;
    const after = isSame ? node : copyNodeWith(node, { shown, conflict });
    this.changed.set(id, after);
    this.summaries.noteChange(id, before);
    this.deletesToCheck.push(...deletesToRecheck(before, node));
    if (before.conflict !== conflict) this.tables.setFlag(key.conflict(id), conflict);
    const [from, to] = [before.placed, after.placed];
    const moved = from?.parent !== to?.parent || from?.name !== to?.name;
    const isRetyped = before.created?.type !== after.created?.type;
    if (before.shown === after.shown && !moved && !isRetyped) return;
    if (before.shown && from !== null) this.unlist(from, id);
    if (after.shown && to !== null) this.list(to, id, after.created?.type ?? 'file');
  }

  private hasConflict(id: NodeId, node: NodeRecord, isShown: boolean): boolean {
    return (
      hasLosers(node.fields) ||
      hasIgnoredWrite(node.strong) ||
      newestHiddenEditStamp(this.history, node) !== null ||
      textHidesWholeContent(node) ||
      lostMoves(node).length > 0 ||
      changesOfReplaced(this.history, node).length > 0 ||
      (node.strong?.deleted === true && this.hasEditsUnseenByDelete(id, node)) ||
      (isShown && this.deletes.needsDecision(node))
    );
  }

  private hasEditsUnseenByDelete(id: NodeId, node: NodeRecord): boolean {
    const isUnseen = isUnseenByStrongDelete(this, this.history, id, node);
    return [...node.touches].some(([log, seq]) => isUnseen({ log, seq }));
  }

  private list(at: Placement, id: NodeId, type: NodeType): void {
    this.shape += 1;
    const others = this.markNamesakes(at, id);
    const child = { node: id, name: at.name, type };
    if (others.length === 0) setOnlyChildNamed(this.tables, at.parent, child);
    else setChildrenNamed(this.tables, at.parent, at.name, [...others, child]);
    const parent = this.node(at.parent);
    this.put(at.parent, copyNodeWith(parent, { kids: parent.kids + 1 }));
  }

  private unlist(at: Placement, id: NodeId): void {
    this.shape += 1;
    setChildrenNamed(this.tables, at.parent, at.name, this.markNamesakes(at, id));
    const parent = this.node(at.parent);
    this.put(at.parent, copyNodeWith(parent, { kids: parent.kids - 1 }));
  }

  /** Returns the other worknodes at a place. Marks them, because they may be shown differently now. */
  private markNamesakes({ parent, name }: Placement, id: NodeId): readonly Child[] {
    const others = childrenNamed(this.tables, parent, name).filter(({ node }) => node !== id);
    for (const { node } of others) this.tables.setFlag(key.dirty(node));
    return others;
  }

  /** A worknode is visible by itself if a live op touched it and no delete hides it. */
  protected isVisibleByItself(node: NodeRecord): boolean {
    if (node.strong !== null) {
      if (node.strong.deleted || node.created === null) return false;
      if (isCreatedOrOwnedByStrongLog(node.strong)) return true;
    }
    return node.touches.size > 0 && this.deletes.leavesVisible(node);
  }

  /** The worknodes whose summaries may be out of date until `save`. */
  get unsavedNodes(): ReadonlyMap<NodeId, unknown> {
    return this.changed;
  }

  get unsaved(): boolean {
    return this.changed.size > 0;
  }

  /** True if the changes that aren't in the index yet take some megabytes of memory, or took long to fold. */
  get isFull(): boolean {
    return (
      this.changed.size >= UNSAVED_MAX.nodes ||
      this.unwrittenBytes - this.referredBytes >= UNSAVED_MAX.bytes ||
      this.unwrittenBytes >= this.partBytes
    );
  }

  noteIndexWritten(): void {
    if (this.unwrittenBytes >= this.partBytes)
      this.partBytes = Math.min(2 * this.partBytes, UNSAVED_MAX.partBytes);
    this.unwrittenBytes = this.referredBytes = 0;
  }

  /** Encodes changes into the index's overlay. */
  save(): void {
    this.documents.save();
    this.checkpoints.save();
    this.summaries.save(this.changed);
    for (const [id, node] of this.changed) {
      this.cached.delete(id);
      putNode(this.tables, id, node);
      this.markChanged(id);
    }
    if (this.changed.size === 0) return;
    [this.saved, this.changed] = [this.changed, new Map<NodeId, NodeRecord>()];
  }

  private markChanged(id: NodeId): void {
    if (this.onDisk?.has(id) !== true) this.tables.setFlag(key.dirty(id));
  }

  /** Clears the caches, because another process may have changed the index. */
  refresh(): void {
    this.cached.clear();
    this.saved.clear();
    this.changed.clear();
    this.documents.refresh();
    this.checkpoints.refresh();
    this.summaries.refresh();
    this.folders.refresh();
    this.touches.refresh();
  }
}

function isAboutClaim({ effect }: StrongEffect): boolean {
  return effect === 'claimed' || effect === 'ended';
}

function nodeOf({ node }: StrongEffect): NodeId {
  return node;
}
