/**
 * Decides which deletes take effect, and which ones a user still has to decide on. A delete hides
 * one worknode, unless another author changed that worknode without knowing of the delete. A folder
 * that another author moved in this way also keeps everything that the same change deleted in it.
 * `fold.ts` keeps a folder visible while it has visible children.
 */
import { stampLog, type Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { withEntry } from '../../core/persistentMap.js';
import type { Placement } from '../../crdt/tree.js';
import { commitsOfChange, belongToSameChange } from '../history/change.js';
import { commitKey, type CommitRef, type History } from '../history/history.js';
import { opRefsOfNode } from '../index/touches.js';
import type { Tables } from '../index/tables.js';
import { copyNodeWith, type PlaceOp, type NodeRecord } from './node.js';
import type { OpGroupCache } from './ops.js';
import { isCreatedOrOwnedByStrongLog } from './strong.js';

export class DeleteResolver {
  constructor(
    private readonly tables: Tables,
    private readonly history: History,
    private readonly groups: OpGroupCache,
    private readonly node: (id: NodeId) => NodeRecord,
  ) {}

  // Adding ops in causal order

  withDelete(node: NodeRecord, ref: CommitRef, updated: Stamp): NodeRecord {
    const isMoved = node.moves.some((move) => !this.history.isKnownTo(refOf(move), ref));
    const kept = isMoved && isFolder(node) ? [...node.kept, ref] : node.kept;
    return copyNodeWith(node, { deletes: [...node.deletes, ref], kept, updated });
  }

  withMove(node: NodeRecord, to: Placement, ref: CommitRef): NodeRecord {
    const others = node.moves.filter((move) => !this.covers(ref, refOf(move)));
    const moves = [...others, { ...to, seq: ref.seq }];
    const kept = this.keptBy(node, (deleted) => !this.history.isKnownTo(deleted, ref));
    return copyNodeWith(node, { moves, kept });
  }

  /**
   * Adds a revive. If one change both deletes and revives a folder, its author found new content
   * there. Then none of that change's deletes inside the folder takes effect.
   */
  withRevive(node: NodeRecord, ref: CommitRef): NodeRecord {
    const revived = withEntry(node.revived, ref.log, ref.seq);
    const kept = this.keptBy(node, (deleted) => belongToSameChange(this.history, deleted, ref));
    return copyNodeWith(node, { revived, kept });
  }

  /**
   * The folder's new `kept` list: the deletes that were already undone for its whole content, plus
   * those that `isUndone` selects.
   */
  private keptBy(
    node: NodeRecord,
    isUndone: (deleted: CommitRef) => boolean,
  ): readonly CommitRef[] {
    if (node.deletes.length === 0 || !isFolder(node)) return node.kept;
    const isKept = (deleted: CommitRef): boolean => node.kept.some((each) => isSame(each, deleted));
    return node.deletes.filter((deleted) => isKept(deleted) || isUndone(deleted));
  }

  private covers(ref: CommitRef, move: CommitRef): boolean {
    return isSame(ref, move) || this.answers(ref, move);
  }

  // Queries

  /** Checks that no delete hides a worknode. */
  leavesVisible(node: NodeRecord): boolean {
    return node.deletes.every((deleted) => !this.stands(node, deleted));
  }

  /** Checks whether a delete hides a worknode despite the changes of others. */
  stands(node: NodeRecord, deleted: CommitRef): boolean {
    return !this.isUnseen(node, deleted) && !this.isKeptWithFolder(node, deleted);
  }

  /** Live deletes that no author has answered yet by reviving the worknode or deleting it again. */
  undecided(node: NodeRecord): readonly CommitRef[] {
    if (node.deletes.length === 0) return [];
    const revives = [...node.revived].map(([log, seq]) => ({ log, seq }));
    const answers = [...revives, ...node.deletes];
    return node.deletes.filter((deleted) => !answers.some((ref) => this.answers(ref, deleted)));
  }

  /**
   * Checks whether the user should decide on a delete, because others changed the worknode or its
   * content. False for worknodes that stay only because of their folder; there may be very many.
   */
  needsDecision(node: NodeRecord): boolean {
    return this.undecided(node).some(
      (deleted) => node.kids > 0 || this.isOverridden(node, deleted),
    );
  }

  /**
   * The undecided deletes that have no effect because another author changed the worknode
   * concurrently.
   */
  open(node: NodeRecord): readonly CommitRef[] {
    if (!node.shown || node.deletes.length === 0) return [];
    return this.undecided(node).filter((deleted) => this.isOverridden(node, deleted));
  }

  /** wn refuses to delete what the strong log owns, so the author of such a delete didn't know. */
  private isOverridden(node: NodeRecord, deleted: CommitRef): boolean {
    return (
      this.isUnseen(node, deleted) ||
      (node.strong !== null && isCreatedOrOwnedByStrongLog(node.strong))
    );
  }

  /** All worknodes that were deleted in the same changes as these deletes. */
  deletedWith(deletes: readonly CommitRef[]): ReadonlySet<NodeId> {
    const commits = deletes.flatMap((ref) => commitsOfChange(this.history, ref));
    const nodes = new Set<NodeId>();
    for (const ref of new Map(commits.map((each) => [commitKey(each), each])).values()) {
      if (this.history.record(ref) === null) continue;
      for (const group of this.groups.of(this.history.commit(ref)))
        for (const op of group?.ops ?? []) if (op.op === 'delete') nodes.add(op.node);
    }
    return nodes;
  }

  /** The delete of this worknode in the same change, if any. */
  sameIn(node: NodeRecord, deleted: CommitRef): CommitRef | undefined {
    return node.deletes.find((each) => belongToSameChange(this.history, each, deleted));
  }

  /** Checks for live ops on a worknode that the author of a delete hadn't seen. */
  private isUnseen(node: NodeRecord, deleted: CommitRef): boolean {
    for (const [log, seq] of node.touches) if (this.history.knows(deleted, log) < seq) return true;
    return false;
  }

  /**
   * Checks whether `ref` is a deliberate response to `earlier`: its author knew of `earlier`, and
   * `ref` belongs to another change.
   */
  private answers(ref: CommitRef, earlier: CommitRef): boolean {
    if (isSame(ref, earlier) || !this.history.isKnownTo(earlier, ref)) return false;
    return !belongToSameChange(this.history, earlier, ref);
  }

  /**
   * Checks whether a worknode was deleted together with a folder that stays with its whole content.
   * The worknode itself wasn't changed since, so it is where the deleting author saw it.
   */
  private isKeptWithFolder({ placed }: NodeRecord, deleted: CommitRef): boolean {
    const passed = new Set<NodeId>();
    let at = placed?.parent;
    while (at !== undefined && !passed.has(at)) {
      passed.add(at);
      const folder = this.node(at);
      if (this.sameIn(folder, deleted) === undefined) return false;
      if (folder.kept.some((each) => belongToSameChange(this.history, each, deleted)))
        return !this.deletedWithFolderLater(placed, at, deleted);
      at = this.placementBy(at, deleted)?.parent;
    }
    return false;
  }

  /**
   * Checks whether an author who knew of the delete has deleted the folder again, with this
   * worknode still in it.
   */
  private deletedWithFolderLater(
    placed: Placement | null,
    folder: NodeId,
    deleted: CommitRef,
  ): boolean {
    const record = this.node(folder);
    return record.deletes.some(
      (later) =>
        this.answers(later, deleted) &&
        !this.isUnseen(record, later) &&
        this.isInside(placed, folder, later),
    );
  }

  private isInside(placed: Placement | null, folder: NodeId, seenBy: CommitRef): boolean {
    const passed = new Set<NodeId>();
    let at = placed?.parent;
    while (at !== undefined && at !== folder && !passed.has(at)) {
      passed.add(at);
      at = this.placementBy(at, seenBy)?.parent;
    }
    return at === folder;
  }

  /** The place of a worknode as the author of a commit saw it. */
  placementBy(id: NodeId, seenBy: CommitRef): Placement | null {
    const { created, placed, moves } = this.node(id);
    if (moves.length === 0) return placed;
    let last: Placement | null = created;
    for (const touch of opRefsOfNode(this.tables, id)) {
      const found = touch.isText ? null : this.history.locate(touch);
      if (found?.live !== true || !this.history.isKnownTo(found.ref, seenBy)) continue;
      const op = this.groups.op(this.history, found.ref, found.index);
      if (op?.op === 'place') last = { parent: op.parent, name: op.name, at: last?.at ?? '' };
    }
    return last;
  }
}

function refOf({ at, seq }: PlaceOp): CommitRef {
  return { log: stampLog(at), seq };
}

function isSame(a: CommitRef, b: CommitRef): boolean {
  return a.log === b.log && a.seq === b.seq;
}

/** Deletes of a folder whose effect on the folder's content may have changed. */
export function deletesToRecheck(before: NodeRecord, after: NodeRecord): readonly CommitRef[] {
  if (before.kept.length + after.kept.length === 0) return [];
  const isAlike = before.deletes === after.deletes && before.touches === after.touches;
  return isAlike && before.kept === after.kept ? [] : [...before.kept, ...after.kept];
}

function isFolder({ created }: NodeRecord): boolean {
  return created?.type === 'folder';
}

/** Concurrent moves of a worknode that lost against another author's move. */
export function lostMoves({ placed, moves }: NodeRecord): readonly PlaceOp[] {
  return moves.filter(({ parent, name }) => parent !== placed?.parent || name !== placed.name);
}
