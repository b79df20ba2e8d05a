/**
 * Folds worknodes again with a history that ends earlier. It works in an overlay of the index, which
 * is never written. `past.ts` makes views of it.
 */
import { decodeCanonical } from '../../core/encoding/canonical.js';
import type { Commit } from '../../core/model/commit.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import { FOLDER_MOVE } from '../fold/folders.js';
import {
  commitsBeyond,
  countCommitsBeyond,
  frontierNow,
  includes,
  type Frontier,
} from '../history/frontier.js';
import { History, type CommitRef } from '../history/history.js';
import { nodesNowIn, nodesOnceIn } from '../index/places.js';
import type { CommitRecord, LogRecord } from '../index/records.js';
import { key, parseFolderMoveKey, type Tables } from '../index/tables.js';
import { oldestOpRefOfNode } from '../index/touches.js';
import type { ReplicaState } from '../replicaState.js';
import { Fold } from '../fold/fold.js';
import { copyNodeWith, newestOpsOf, type NodeRecord } from '../fold/node.js';

/** Number of worknodes to fold before their texts are saved to the overlay. */
const FOLDS_PER_SAVE = 256;
/** Reading so few costs less than looking for another way. */
const FORMER_CHILDREN_READ_MIN = 8;

/** The history without the commits after a frontier. */
export class PastHistory extends History {
  private readonly endTimes = new WeakMap<Frontier, bigint>();

  constructor(
    tables: Tables,
    private readonly present: History,
    /** Only `AdvancingFold` changes it. */
    public frontier: Frontier,
  ) {
    super(tables, present.ws, present.store, present.purges);
  }

  override record(at: CommitRef): CommitRecord | null {
    return includes(this.frontier, at) ? super.record(at) : null;
  }

  override commit(at: CommitRef): Commit {
    return this.present.commit(at);
  }

  override allLogs(): readonly LogRecord[] {
    return super.allLogs().map((record) => {
      const seq = this.frontier.get(this.logIdOf(record)) ?? record.firstSeq - 1;
      return { ...record, folded: Math.min(record.folded, seq) };
    });
  }

  /** No op within the frontier is later. */
  get endTime(): bigint {
    return this.endTimes.getOrInsertComputed(this.frontier, () =>
      this.frontier
        .keys()
        .reduce((end, log) => (this.lastTime(log) > end ? this.lastTime(log) : end), 0n),
    );
  }

  /** The last time used by the log's newest commit within the frontier; -1 if there is none. */
  lastTime(log: LogId): bigint {
    const newest = this.record({ log, seq: this.frontier.get(log) ?? -1 });
    return newest === null ? -1n : newest.hlc + BigInt(Math.max(newest.ops, 1) - 1);
  }
}

/** Shows the present, except for the worknodes that the caller folds again. */
export class OverlayFold extends Fold {
  /** Above 0 while records are half done. */
  protected depth = 0;
  private foldedSinceSave = 0;

  constructor(
    protected readonly replica: ReplicaState,
    readonly past: PastHistory,
  ) {
    super(past, replica.ports.diamondTypes);
  }

  renew(nodes: Iterable<NodeId>): void {
    this.update(nodes, (node) => this.refoldFromCheckpoint(node, this.past));
  }

  /** `change` may read other worknodes, for which `PastFold` calls this method again. */
  protected update(nodes: Iterable<NodeId>, change: (node: NodeId) => void): void {
    const isOutermost = (this.depth += 1) === 1;
    for (const node of nodes) {
      change(node);
      if ((this.foldedSinceSave += 1) < FOLDS_PER_SAVE || !isOutermost) continue;
      this.foldedSinceSave = 0;
      this.save();
    }
    if (isOutermost) this.recheckDeletes();
    this.depth -= 1;
  }
}

/** Shows a frontier and a part of the strong log. Rewinds each worknode when it is first read. */
export class PastFold extends OverlayFold {
  /** Null while the constructor folds them. */
  private readonly foldedAtStart: ReadonlySet<NodeId> | null = null;
  private readonly rewound = new Set<NodeId>();
  /** Folders whose children are all in place, and `FOLDER/NAME` if those with one name are. */
  private readonly listed = new Set<string>();
  /** For each worknode that was read: whether the strong log has changed it since. */
  private readonly hasLaterEntries = new Map<NodeId, boolean>();
  /** The worknodes that the later commits up to `searched` have deleted or moved. */
  private readonly departed = new Set<NodeId>();
  private searched: Frontier;

  /**
   * `rejudged`: the worknodes of commits whose verdict in `past` differs from today's. `pinned`: those
   * that stay as the tables of `past` have them.
   */
  constructor(
    replica: ReplicaState,
    past: PastHistory,
    protected strongIndex: number,
    rejudged: ReadonlySet<NodeId> = new Set(),
    pinned: readonly NodeId[] = [],
  ) {
    super(replica, past);
    this.searched = past.frontier;
    for (const node of rejudged) this.forgetCheckpoints(node);
    const nodes = new Set([...forgetLaterMoves(past), ...rejudged]);
    for (const node of pinned) {
      nodes.delete(node);
      this.rewound.add(node);
      this.hasLaterEntries.set(node, false);
    }
    this.renew(nodes);
    this.foldedAtStart = nodes;
  }

  override node(id: NodeId): NodeRecord {
    if (this.foldedAtStart === null) return this.withEarlierStrongState(id);
    if (!this.rewound.has(id)) this.rewind(id, this.foldedAtStart.has(id));
    const node = super.node(id);
    if (this.depth > 0 || id === this.replica.root || !dependsOnChildren(node)) return node;
    // A folder that was made later shows nothing, so its children needn't be put in place.
    if (node.placed === null) return copyNodeWith(node, { kids: 0, shown: false });
    this.rewindChildren(id);
    return super.node(id);
  }

  /** Call this before reading a folder's children from the overlay, or those with one name. */
  rewindChildren(folder: NodeId, name?: string): void {
    const part = name === undefined ? folder : `${folder}/${name}`;
    if (this.listed.has(folder) || this.listed.has(part)) return;
    this.listed.add(part);
    const visible = nodesNowIn(this.replica.tables, folder, name);
    for (const id of [...visible, ...this.formerChildren(folder, name)]) {
      if (this.rewound.has(id) || this.mayHaveMoved(id)) this.node(id);
    }
  }

  /**
   * Includes all that the folder showed, and doesn't show now. Old builds leave thousands of deleted
   * files in a folder, so this reads the later commits instead if those are fewer.
   */
  private formerChildren(folder: NodeId, name?: string): Iterable<NodeId> {
    const { history, tables, root } = this.replica;
    const found: NodeId[] = [];
    let [commits, departed] = [-1, null as ReadonlySet<NodeId> | null];
    for (const id of nodesOnceIn(tables, folder, name)) {
      if (found.push(id) <= FORMER_CHILDREN_READ_MIN) continue;
      if (commits < 0) {
        // In a deleted folder, a child's visibility can change without an op on that child.
        commits =
          folder !== root && dependsOnChildren(this.node(folder))
            ? Infinity
            : countCommitsBeyond(history, frontierNow(history), this.searched);
      }
      if (found.length <= commits) continue;
      departed ??= this.departedNodes();
      if (found.length > departed.size) return departed;
    }
    return found;
  }

  /** The worknodes that a later op or entry may have taken out of a folder. */
  private departedNodes(): ReadonlySet<NodeId> {
    const { history, fold, strong } = this.replica;
    // The present may have gone on since the last call.
    const now = frontierNow(history);
    for (const ref of commitsBeyond(history, now, this.searched)) {
      if (history.record(ref)?.state !== 'live') continue;
      for (const group of fold.groups.of(history.commit(ref))) {
        for (const op of group?.ops ?? [])
          if (op.op === 'delete' || op.op === 'place') this.departed.add(op.node);
      }
    }
    this.searched = now;
    return this.departed.union(new Set(strong.history.nodesWrittenBetween(this.strongIndex)));
  }

  private rewind(id: NodeId, isFolded: boolean): void {
    this.rewound.add(id);
    const node = this.withEarlierStrongState(id);
    const isChanged = this.hasLaterEntries.get(id) || hasOpsBeyond(node, this.past.frontier);
    if (isChanged && !isFolded) this.renew([id]);
    // Whether a delete takes effect also depends on the folders above.
    else if (node.deletes.length > 0) this.update([id], () => this.put(id, node));
  }

  private withEarlierStrongState(id: NodeId): NodeRecord {
    const node = super.node(id);
    if (node.strong === null || this.hasLaterEntries.has(id)) return node;
    const { history } = this.replica.strong;
    const isChanged = history.touches(id, this.strongIndex);
    this.hasLaterEntries.set(id, isChanged);
    if (isChanged)
      this.changed.set(id, copyNodeWith(node, { strong: history.nodeAt(id, this.strongIndex) }));
    return super.node(id);
  }

  /** False if a worknode was visible at its present place. Listing it then needn't read its ops. */
  private mayHaveMoved(id: NodeId): boolean {
    const { moves, deletes, strong } = super.node(id);
    if (moves.length + deletes.length > 0 || strong?.deleted === true) return true;
    if (strong?.created != null) return strong.created.index > this.strongIndex;
    const first = oldestOpRefOfNode(this.replica.tables, id);
    return first === undefined || this.past.locate(first)?.live !== true;
  }
}

/** Whether an op that has shaped a record is outside of a frontier. */
export function hasOpsBeyond(node: NodeRecord, frontier: Frontier): boolean {
  return newestOpsOf(node).some((ref) => !includes(frontier, ref));
}

/** True for a folder that may be visible only because one of its children is. */
function dependsOnChildren({ created, kids, deletes, touches, strong }: NodeRecord): boolean {
  if (kids === 0 && created?.type !== 'folder') return false;
  if (deletes.length > 0 || strong?.deleted === true) return true;
  return touches.size === 0 && strong?.created == null;
}

/**
 * Removes folder moves after the frontier from the overlay. Returns every folder that was ever
 * moved: removing one folder's move can change whether another folder's move forms a cycle.
 */
function forgetLaterMoves(history: PastHistory): ReadonlySet<NodeId> {
  const { tables } = history;
  const folders = new Set<NodeId>();
  for (const [at, bytes] of [...tables.prefix(key.table('folderMove'))]) {
    const { time, log } = parseFolderMoveKey(at);
    folders.add(FOLDER_MOVE.decode(decodeCanonical(bytes)).node);
    if (time > history.lastTime(history.logOfNumber(log))) tables.remove(at);
  }
  return folders;
}
