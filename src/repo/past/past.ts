/**
 * The view at an earlier frontier, or at a moment, which also includes a part of the strong log. It
 * starts from the current view, and folds a worknode again when somebody reads it and it has changed
 * since. So the past of a file costs as much as that file's ops, whatever else has happened.
 */
import type { Hlc } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import { isTagOp, type Op } from '../../core/model/op.js';
import { foldersAbove, joinStates, type StatePart } from './joinedView.js';
import { pathOfKey } from './pathKeys.js';
import { OverlayFold, PastFold, PastHistory } from './pastFold.js';
import { strongIndexSeenAt } from '../fold/seen.js';
import { frontierNow, joinedFrontier, type Frontier } from '../history/frontier.js';
import type { CommitRef } from '../history/history.js';
import type { ReplicaState } from '../replicaState.js';
import { View, type BeforeListing, type ViewEntry } from '../view.js';

/** A folded state to read from: the replica's own or an earlier one. */
export type FoldedState = ReplicaState | EarlierState;

interface EarlierState extends Pick<ReplicaState, 'view' | 'fold'> {
  readonly source: ReplicaState;
}

/** The replica whose state this is, or was. */
export function replicaOf(folded: FoldedState): ReplicaState {
  return 'source' in folded ? folded.source : folded;
}

/**
 * Without `strongIndex`, a moment includes the entries of the strong log before the first one that was
 * requested after `time`, and all entries that the commits of `frontier` declare as seen.
 */
export interface Moment {
  readonly frontier: Frontier;
  /** The last time that is included. */
  readonly time: Hlc;
  /** The strong commit that names the moment. The strong log is included up to its entry. */
  readonly strong: { readonly index: number } | null;
  /** For a commit or a tag: the last included entry, whatever `time` says. */
  readonly strongIndex?: number;
  /** Only for a tag: commits that counted then and are void now, and the reverse. */
  readonly verdicts?: { readonly live: readonly CommitRef[]; readonly dead: readonly CommitRef[] };
  /** Only for a tag: the files that replace purged ones. Oldest first. */
  readonly later?: readonly LaterNodes[];
  /** Only for a release. Sorted by key, beginning with ''. The other fields then cover all parts. */
  readonly parts?: readonly MomentPart[];
  /** Only for a restore. */
  readonly formerPaths?: FormerPathMap;
}

/**
 * Paths that were free at a moment, each with the path whose file or folder it shows. Null is for a
 * folder that was made later. It shows those of its children that are in the map.
 */
type FormerPathMap = ReadonlyMap<string, string | null>;

/** The moment of the files at and below a path, except where another part has a longer path. */
export interface MomentPart {
  /** See `keyOfPath`. */
  readonly key: string;
  readonly moment: Moment;
}

/** Worknodes that a moment includes as they were at a later one. */
export interface LaterNodes {
  readonly nodes: readonly NodeId[];
  readonly frontier: Frontier;
  readonly strongIndex: number;
}

export interface StateAtMoment extends EarlierState {
  readonly frontier: Frontier;
  /** The last entry of the strong log that is included. */
  readonly strongIndex: number;
  /** The worknodes of the commits in `Moment.verdicts`, and those of `Moment.later`. */
  readonly rejudged?: ReadonlySet<NodeId>;
  /** For a moment with parts. Sorted by path. */
  readonly parts?: readonly StatePart[];
}

interface OverlayState extends EarlierState {
  readonly fold: OverlayFold;
}

/** The view at a moment. All commits made here must be flushed first. */
export function stateAtMoment(replica: ReplicaState, moment: Moment): Promise<StateAtMoment> {
  return replica.progress.interruptible(() => stateAtMomentSync(replica, moment));
}

/** Like `stateAtMoment`, but Ctrl-C has to wait for it. */
export function stateAtMomentSync(replica: ReplicaState, moment: Moment): StateAtMoment {
  const { formerPaths, ...plain } = moment;
  if (formerPaths !== undefined) {
    const state = stateAtMomentSync(replica, plain);
    return { ...state, view: withFormerPaths(state.view, replica.view, formerPaths) };
  }
  const [{ frontier }, strongIndex] = [moment, strongIndexAt(replica, moment)];
  if (moment.parts === undefined) return stateAtFrontier(replica, frontier, strongIndex, moment);
  const parts = openParts(replica, moment.parts);
  const joined = joinStates(replica, historyAt(replica, frontier), parts);
  return { source: replica, ...joined, frontier, strongIndex, parts };
}

/** Only look-ups by path change. `pathOf` still gives the path that a worknode had. */
function withFormerPaths(view: View, present: View, formerPaths: FormerPathMap): View {
  const formerOf = (path: string): string => {
    const top = [path, ...foldersAbove(path)].find((each) => formerPaths.get(each) != null);
    return top === undefined ? path : formerPaths.get(top)! + path.slice(top.length);
  };
  function entry(path: string): ViewEntry | null {
    const found = formerPaths.get(path) === null ? present.entry(path) : view.entry(formerOf(path));
    return found && { ...found, path, name: path.slice(path.lastIndexOf('/') + 1) };
  }
  function* walk(top = ''): Iterable<ViewEntry> {
    if (formerPaths.get(top) === null) {
      for (const { path } of present.children(top) ?? [])
        if (formerPaths.has(path)) yield* [entry(path)!, ...walk(path)];
      return;
    }
    const former = formerOf(top);
    for (const found of view.walk(former))
      yield { ...found, path: top + found.path.slice(former.length) };
  }
  return Object.assign(Object.create(view) as View, { entry, walk });
}

/** Drops a part at whose path no part has anything, as after a purge. */
function openParts(replica: ReplicaState, parts: readonly MomentPart[]): readonly StatePart[] {
  const states = new Map<Moment, StateAtMoment>();
  for (const { moment } of parts)
    states.getOrInsertComputed(moment, () => stateAtMomentSync(replica, moment));
  const views = [replica, ...states.values()].map(({ view }) => view);
  return parts
    .flatMap(({ key, moment }) => {
      const path = pathOfKey(key, views);
      return path === null ? [] : { path, state: states.get(moment)! };
    })
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** Returns the worknodes that must be folded again. */
function setVerdicts(
  replica: ReplicaState,
  history: PastHistory,
  { live, dead }: NonNullable<Moment['verdicts']>,
): ReadonlySet<NodeId> {
  for (const ref of live) history.setState(ref, 'live');
  for (const ref of dead) history.setState(ref, 'dead');
  return new Set([...nodeOpsInCommits(replica, [...live, ...dead])].map(({ node }) => node));
}

/** The last entry of the strong log that a moment includes. */
export function strongIndexAt({ strong, history }: ReplicaState, moment: Moment): number {
  if (moment.strongIndex !== undefined) return moment.strongIndex;
  let index = moment.strong?.index ?? strong.history.indexAtTime(moment.time);
  for (const [log, seq] of index < strong.index ? moment.frontier : []) {
    index = Math.max(index, strongIndexSeenAt(history, { log, seq }));
  }
  return Math.min(index, strong.index);
}

export function currentStateOf(source: ReplicaState): StateAtMoment {
  const { view, fold, history, strong } = source;
  return { source, view, fold, frontier: frontierNow(history), strongIndex: strong.index };
}

/** Leaves out the moves of tags, which change no worknode. */
export function* nodeOpsInCommits(
  { history, fold }: ReplicaState,
  commits: Iterable<CommitRef>,
): Iterable<{ readonly node: NodeId; readonly op: Op }> {
  for (const ref of commits) {
    for (const each of fold.groups.nodeOps(history.commit(ref))) if (!isTagOp(each.op)) yield each;
  }
}

/** The view at a frontier, with the strong log up to an entry. */
export function stateAtFrontier(
  replica: ReplicaState,
  frontier: Frontier,
  strongIndex = replica.strong.index,
  { verdicts, later }: Pick<Moment, 'verdicts' | 'later'> = {},
): StateAtMoment {
  const history = historyAt(replica, frontier);
  const pinned = later ? foldLaterNodes(replica, history, strongIndex, later) : [];
  const changed = verdicts && setVerdicts(replica, history, verdicts);
  const fold = new PastFold(replica, history, strongIndex, changed, pinned);
  const state = stateOf(replica, fold, (folder, name) => fold.rewindChildren(folder, name));
  const rejudged = later ? new Set([...(changed ?? []), ...pinned]) : changed;
  return { ...state, frontier, strongIndex, ...(rejudged && { rejudged }) };
}

/**
 * Writes the later worknodes into the tables of `past`, with those folders above them that it lacks.
 * Returns them all. A fold can only go back in time, so the newest come first.
 */
function foldLaterNodes(
  replica: ReplicaState,
  past: PastHistory,
  strongIndex: number,
  later: readonly LaterNodes[],
): readonly NodeId[] {
  const { view } = stateAtFrontier(replica, past.frontier, strongIndex);
  const pinned = new Set<NodeId>();
  for (const [at, { nodes }] of [...later.entries()].reverse()) {
    const included = [{ frontier: past.frontier, strongIndex }, ...later.slice(0, at + 1)];
    const frontier = joinedFrontier(included.map((each) => each.frontier));
    const history = new PastHistory(past.tables, replica.history, frontier);
    const index = Math.max(...included.map((each) => each.strongIndex));
    const fold = new PastFold(replica, history, index, undefined, [...pinned]);
    const open = new Set(nodes);
    for (const node of open) {
      const parent = fold.node(node).placed?.parent ?? replica.root;
      if (parent !== replica.root && view.pathOf(parent) === null) open.add(parent);
      pinned.add(node);
    }
    fold.save();
  }
  return [...pinned];
}

/**
 * A view in which one worknode is as it was at a frontier. Only that worknode may be read from it.
 * The cost depends on its ops alone.
 */
export function nodeAtFrontier(
  replica: ReplicaState,
  node: NodeId,
  frontier: Frontier,
): FoldedState {
  const fold = new OverlayFold(replica, historyAt(replica, frontier));
  fold.renew([node]);
  return stateOf(replica, fold);
}

/**
 * The view as it would be now if the commits in `live` were live and those in `dead` were void. The
 * cost depends on the worknodes that they changed. All commits made here must be flushed first.
 */
export function stateWithVerdicts(
  replica: ReplicaState,
  live: readonly CommitRef[],
  dead: readonly CommitRef[],
): OverlayState {
  const history = historyAt(replica, frontierNow(replica.history));
  const fold = new OverlayFold(replica, history);
  const nodes = setVerdicts(replica, history, { live, dead });
  for (const node of nodes) fold.forgetCheckpoints(node);
  fold.renew(nodes);
  return stateOf(replica, fold);
}

/** The replica, only for reading, as it would be with a moment's verdicts. */
export function withVerdictsOf<Of extends ReplicaState>(
  replica: Of,
  { verdicts }: Pick<Moment, 'verdicts'>,
): Of {
  if (verdicts === undefined) return replica;
  const { fold, view } = stateWithVerdicts(replica, verdicts.live, verdicts.dead);
  // Readers of versions get texts from the tables, not from this fold.
  fold.save();
  const parts = { fold, view, history: fold.past, tables: fold.past.tables };
  const values = Object.entries(parts).map(([name, value]) => [name, { value }] as const);
  return Object.create(replica, Object.fromEntries(values)) as Of;
}

export function historyAt({ tables, history }: ReplicaState, frontier: Frontier): PastHistory {
  return new PastHistory(tables.overlay(), history, frontier);
}

export function stateOf(
  source: ReplicaState,
  fold: OverlayFold,
  beforeListing?: BeforeListing,
): OverlayState {
  return { source, fold, view: new View(fold.past, fold, source.blobs, source.ws, beforeListing) };
}
