/**
 * Goes through many moments of the history, oldest first. Computing each state by itself, as `past.ts`
 * does, takes back all later work again and again, so the time would grow with the square.
 */
import { pushTo } from '../../core/collections.js';
import { stampedOps } from '../../core/model/commit.js';
import type { NodeId } from '../../core/model/ids.js';
import { copyNodeWith, type NodeRecord } from '../fold/node.js';
import { nodeAffectedByOp } from '../fold/ops.js';
import { commitsNewestFirst, includesAll, type Frontier } from '../history/frontier.js';
import type { ReplicaState } from '../replicaState.js';
import type { View } from '../view.js';
import { historyAt, stateOf, strongIndexAt, type FoldedState, type Moment } from './past.js';
import { PastFold } from './pastFold.js';
import type { StoredOp } from '../fold/nodeOps.js';

export interface ReplayedState {
  /** Valid until the next call of `goTo`. */
  readonly state: FoldedState;
  /** What may differ from the last state: records, and what a path shows. Null if anything may. */
  readonly changed: {
    readonly nodes: ReadonlySet<NodeId>;
    readonly paths: readonly string[];
  } | null;
}

export class Replay {
  private fold: AdvancingFold | null = null;
  private readonly places = new NodePlaces();

  /** All commits made here must be flushed first. */
  constructor(private readonly replica: ReplicaState) {}

  /** A moment that lacks commits of the last one costs as much as `stateAtMoment`. */
  goTo(moment: Pick<Moment, 'frontier' | 'time' | 'strong'>): ReplayedState {
    const { replica } = this;
    const [{ frontier }, strongIndex] = [moment, strongIndexAt(replica, moment)];
    let nodes: ReadonlySet<NodeId> | null = null;
    if (this.fold !== null && includesAll(frontier, this.fold.past.frontier))
      nodes = this.fold.advance(frontier, strongIndex);
    else this.fold = new AdvancingFold(replica, historyAt(replica, frontier), strongIndex);
    const { fold } = this;
    const state = stateOf(replica, fold, (folder, name) => fold.rewindChildren(folder, name));
    const paths = this.places.update(state.view, nodes);
    return { state, changed: nodes && { nodes, paths } };
  }
}

interface NodePlace {
  readonly path: string;
  /** The worknodes with the same name, which may gain or lose their suffixes because of each other. */
  readonly rivals: readonly NodeId[];
}

/** Follows the path of each worknode, so that a commit costs as much as the files that it changed. */
class NodePlaces {
  private readonly places = new Map<NodeId, NodePlace>();

  /** Returns the old and new paths of the `changed` worknodes, and of those that moved with them. */
  update(view: View, changed: ReadonlySet<NodeId> | null): readonly string[] {
    const { places } = this;
    const below = (path: string): readonly NodeId[] =>
      [...view.walk(path)].flatMap(({ united }) => united);
    const nodes = new Set(changed ?? [...places.keys(), ...below('')]);
    const paths = new Set<string>();
    for (const node of nodes) {
      const [old, entry] = [places.get(node), view.entryOf(node)];
      if (old !== undefined) paths.add(old.path);
      for (const rival of old?.rivals ?? []) nodes.add(rival);
      places.delete(node);
      if (entry === null) continue;
      const { path, name, type } = entry;
      const rivals = view.namedIn(
        path.slice(0, Math.max(0, path.lastIndexOf('/'))),
        view.record(node).placed?.name ?? name,
      );
      const moved = type === 'folder' && old?.path !== path ? below(path) : [];
      for (const each of [...rivals, ...moved]) nodes.add(each);
      places.set(node, { path, rivals });
      paths.add(path);
    }
    return [...paths];
  }
}

class AdvancingFold extends PastFold {
  /** Set while `advance` runs. */
  private stored: Set<NodeId> | undefined;

  /** Returns the worknodes whose records it has stored. */
  advance(frontier: Frontier, strongIndex: number): ReadonlySet<NodeId> {
    const { history } = this.replica.strong;
    const ops = this.opsUpTo(frontier);
    const indexes = [this.strongIndex, strongIndex];
    const decided = new Set(history.nodesBetween(Math.min(...indexes), Math.max(...indexes)));
    const nodes = new Set([...ops.keys(), ...decided]);
    // A worknode that was first rewound under the new frontier would get its new ops twice.
    for (const id of nodes) this.node(id);
    this.past.frontier = frontier;
    this.strongIndex = strongIndex;
    for (const id of decided)
      this.changed.set(
        id,
        copyNodeWith(this.node(id), { strong: history.nodeAt(id, strongIndex) }),
      );
    const stored = (this.stored = new Set());
    this.update(nodes, (id) => {
      const own = ops.get(id) ?? [];
      // An entry of the strong log, or an op that names a void one, changes what earlier ops mean.
      const hasVoid = this.node(id).document?.whiteout === true || own.some((op) => !op.live);
      if (decided.has(id) || hasVoid) this.refoldFromCheckpoint(id, this.past);
      else for (const op of own) this.applyOp(id, op);
    });
    this.stored = undefined;
    return stored;
  }

  protected override put(id: NodeId, node: NodeRecord): void {
    this.stored?.add(id);
    super.put(id, node);
  }

  /** The ops that `frontier` adds, by worknode, in causal order. */
  private opsUpTo(frontier: Frontier): ReadonlyMap<NodeId, readonly StoredOp[]> {
    const { history } = this.replica;
    const ops = new Map<NodeId, StoredOp[]>();
    const commits = [...commitsNewestFirst(history, frontier, this.past.frontier)].reverse();
    for (const { log, seq, record } of commits) {
      if (record.state === 'held') continue;
      const [ref, live] = [{ log, seq }, record.state === 'live'];
      const commit = history.commit(ref);
      for (const stamped of stampedOps(commit, this.groups.of(commit))) {
        const node = nodeAffectedByOp(commit, stamped);
        const { op, at, offset } = stamped;
        if (node !== null) pushTo(ops, node, { op, at, ref, index: offset, live });
      }
    }
    return ops;
  }
}
