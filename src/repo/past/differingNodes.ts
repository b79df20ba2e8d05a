/** Finds the worknodes in which two states may differ, without a look at all files. */
import type { NodeId } from '../../core/model/ids.js';
import { commitsBeyond, countCommitsBeyond, includes, type Frontier } from '../history/frontier.js';
import { nodesEverBelow } from '../index/places.js';
import { newestOpRefsOfNode } from '../index/touches.js';
import type { ReplicaState } from '../replicaState.js';
import { foldersAbove } from './joinedView.js';
import { nodeOpsInCommits, type StateAtMoment } from './past.js';
import { hasOpsBeyond } from './pastFold.js';
import { isAtOrIn } from '../../core/text/nameKey.js';

/** Reading a commit costs about as much as reading this many records of worknodes. */
const RECORDS_PER_COMMIT = 4;

/**
 * Worknodes that ordinary or strong commits between two moments have changed. May leave out those
 * that aren't at or below `paths` at either moment.
 */
export function possiblyDifferingNodes(
  replica: ReplicaState,
  a: StateAtMoment,
  b: StateAtMoment,
  paths: readonly string[] = [''],
): ReadonlySet<NodeId> {
  if ((a.parts ?? b.parts) === undefined) return changedNodes(replica, a, b, paths);
  const tops = [...new Set([a, b].flatMap(({ parts = [] }) => parts.map(({ path }) => path)))];
  const nodes = new Set<NodeId>();
  for (const top of tops) {
    const [inA, inB] = [stateAtPath(a, top), stateAtPath(b, top)];
    const under = paths.flatMap((path) =>
      isAtOrIn(path, top) ? path : isAtOrIn(top, path) ? top : [],
    );
    // A folder that another part covers can have a long history, such as that of all builds.
    const covered = tops
      .filter((inner) => inner !== top && isAtOrIn(inner, top))
      .flatMap((inner) => nodesOnlyAt([inA, inB], inner));
    for (const node of changedNodes(replica, inA, inB, under, new Set(covered))) nodes.add(node);
    for (const path of [top, ...foldersAbove(top)])
      for (const { view } of [a, b])
        for (const node of view.entry(path)?.united ?? []) nodes.add(node);
  }
  // A folder that has moved across the edge of a part takes its unchanged files along.
  for (const node of [...nodes].filter((each) => replica.view.typeOf(each) === 'folder')) {
    const [inA, inB] = [a.view.pathOf(node), b.view.pathOf(node)];
    if (inA === inB) continue;
    for (const [{ view }, path] of [[a, inA] as const, [b, inB] as const])
      for (const entry of path === null ? [] : view.walk(path))
        if ([a, b].some((side) => side.view.pathOf(entry.node) === null)) nodes.add(entry.node);
  }
  return nodes;
}

function stateAtPath(state: StateAtMoment, path: string): StateAtMoment {
  return state.parts?.findLast((part) => isAtOrIn(path, part.path))?.state ?? state;
}

/** The worknodes at a path that none of the states has anywhere else. */
function nodesOnlyAt(states: readonly StateAtMoment[], path: string): readonly NodeId[] {
  return states
    .flatMap(({ view }) => view.entry(path)?.united ?? [])
    .filter((node) => states.every(({ view }) => (view.pathOf(node) ?? path) === path));
}

/** Reads the commits or the worknodes, whichever costs less. May leave out what is below `skipped`. */
function changedNodes(
  replica: ReplicaState,
  a: StateAtMoment,
  b: StateAtMoment,
  paths: readonly string[],
  skipped: ReadonlySet<NodeId> = new Set(),
): ReadonlySet<NodeId> {
  const { history, strong, tables, view } = replica;
  const after = Math.min(a.strongIndex, b.strongIndex);
  const upTo = Math.max(a.strongIndex, b.strongIndex);
  const commits =
    countCommitsBeyond(history, a.frontier, b.frontier) +
    countCommitsBeyond(history, b.frontier, a.frontier);
  const tops = paths.flatMap((path) =>
    path === '' ? view.root : [a, b].flatMap((state) => state.view.entry(path)?.united ?? []),
  );
  const candidates: NodeId[] = [];
  const rejudged = [a, b].flatMap((state) => [...(state.rejudged ?? [])]);
  const isSearched = (node: NodeId): boolean =>
    view.typeOf(node) === 'folder' && !skipped.has(node);
  // Each release adds entries for claims and tags, which change no file.
  const writes = strong.history.nodesWrittenBetween(after, upTo);
  const written: NodeId[] = [];
  for (const node of nodesEverBelow(tables, tops, isSearched)) {
    if (candidates.push(node) <= RECORDS_PER_COMMIT * (commits + written.length)) continue;
    const next = writes.next();
    if (next.done !== true) {
      written.push(next.value);
      continue;
    }
    const touched = nodesChangedBetween(replica, a.frontier, b.frontier);
    return new Set([...touched, ...rejudged, ...written]);
  }
  writes.return(null);
  const isChanged = (node: NodeId): boolean =>
    hasOpBetween(replica, node, a.frontier, b.frontier) ||
    (view.record(node).strong !== null && strong.history.touches(node, after, upTo));
  return new Set([...candidates.filter(isChanged), ...rejudged]);
}

function hasOpBetween(replica: ReplicaState, node: NodeId, a: Frontier, b: Frontier): boolean {
  const record = replica.fold.node(node);
  const [isBeyondA, isBeyondB] = [hasOpsBeyond(record, a), hasOpsBeyond(record, b)];
  if (!isBeyondA || !isBeyondB) return isBeyondA || isBeyondB;
  for (const { log, seq } of newestOpRefsOfNode(replica.tables, node)) {
    const ref = { log: replica.history.logOfNumber(log), seq };
    if (includes(a, ref) !== includes(b, ref)) return true;
  }
  return false;
}

/** Worknodes changed by commits that only one of two frontiers includes. */
function nodesChangedBetween(replica: ReplicaState, a: Frontier, b: Frontier): ReadonlySet<NodeId> {
  const touched = new Set<NodeId>();
  for (const [from, to] of [[a, b] as const, [b, a] as const]) {
    for (const { node } of nodeOpsInCommits(replica, commitsBeyond(replica.history, from, to)))
      touched.add(node);
  }
  return touched;
}
