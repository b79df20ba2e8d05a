/** Finds the files that some commits changed, and those in which several people's changes meet. */
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import {
  commitKey,
  commitOfStamp,
  commitsInRange,
  includes,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import type { FoldedState } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { comparedFileIn } from '../../tree/history/changes.js';
import { compareFiles } from '../../tree/history/compare.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { DiffWithVersions } from '../../tree/versions/commitDiffs.js';
import { Versions } from '../../tree/versions/versions.js';
import type { ReplicaPosition } from '../live/changes.js';
import { authorText, deviceAndMember } from '../results/authorship.js';
import type { CommitRanges } from '../results/timeline.js';

/** The files and moved folders that some commits changed. */
export interface NodesWithAuthors {
  readonly nodes: ReadonlySet<NodeId>;
  /** The devices that changed any of them. */
  readonly authors: ReadonlySet<DeviceId>;
}

export function changedNodes(replica: Replica, { logs, strong }: CommitRanges): NodesWithAuthors {
  const { history, view } = replica;
  const versions = new Versions(replica);
  const [nodes, authors] = [new Set<NodeId>(), new Set<DeviceId>()];
  const add = (node: NodeId, author: DeviceId): void => {
    if (view.typeOf(node) === 'folder' && view.record(node).moves.length === 0) return;
    nodes.add(node);
    authors.add(author);
  };
  for (const range of logs) {
    const { dev = '', firstSeq = 0 } = history.log(range.log) ?? {};
    for (const ref of commitsInRange({ ...range, first: Math.max(range.first, firstSeq) }))
      if (history.record(ref)?.state === 'live')
        for (const node of versions.nodesIn(ref)) add(node, dev);
  }
  for (const index of strong) {
    const { writes, author } = replica.strong.history.commit(index);
    for (const { node } of writes) add(node, author);
  }
  return { nodes, authors };
}

/** The paths of those files whose newest changes were made without knowing of each other. */
export function combinedPaths(replica: Replica, nodes: Iterable<NodeId>): readonly string[] {
  const { history, view } = replica;
  const pasts = new Map<string, Frontier>();
  const timeOf = (ref: CommitRef): bigint => history.record(ref)?.hlc ?? 0n;
  const isCombined = (node: NodeId): boolean => {
    const { touches } = view.record(node);
    if (touches.size < 2 || view.typeOf(node) === 'folder') return false;
    const refs = [...touches].map(([log, seq]) => ({ log, seq }));
    const newest = refs.reduce((a, b) => (timeOf(a) >= timeOf(b) ? a : b));
    const past = pasts.getOrInsertComputed(commitKey(newest), () => history.frontierOf(newest));
    return refs.some((ref) => !includes(past, ref));
  };
  return [...nodes].flatMap((node) => (isCombined(node) ? (view.pathOf(node) ?? []) : [])).sort();
}

/** What a terminal lists of the commits that a sync received. */
export interface ReceivedFiles {
  /** The names of the authors. */
  readonly from: readonly string[];
  /** The first changed files by path, compared with their state before the sync. */
  readonly files: readonly DiffWithVersions[];
  /** The paths of further files. */
  readonly more: readonly string[];
  /** False if some of those weren't compared, and may be as they were. */
  readonly isMoreExact: boolean;
}

const FILES_NAMED_MAX = 20;
/** Of the files that are only counted. A comparison computes the old version, which takes time. */
const FILES_COMPARED_MAX = 100;

export function receivedFiles(
  replica: Replica,
  { nodes, authors }: NodesWithAuthors,
  { frontier, strong }: ReplicaPosition,
): ReceivedFiles {
  const { history, view } = replica;
  const moment = { frontier, time: 0n, strong: null, strongIndex: strong };
  const earlier = new Versions(replica).stateAt(moment);
  const isNew = (node: NodeId): boolean => {
    const { created } = view.record(node);
    const commit = created === null ? null : commitOfStamp(history, created.at);
    return commit !== null && !includes(frontier, commit);
  };
  const files: DiffWithVersions[] = [];
  const more: string[] = [];
  let toCompare = 0;
  for (const { node, path } of byPath(replica, nodes)) {
    if (files.length < FILES_NAMED_MAX) {
      const [before, after] = [comparedFileIn(earlier, node), comparedFileIn(replica, node)];
      const diff = compareFiles(before, after);
      if (diff !== null) files.push({ node, diff, before, after });
    } else if (isNew(node)) {
      if (view.entryOf(node) !== null) more.push(path);
    } else {
      toCompare += 1;
      if (toCompare > FILES_COMPARED_MAX || differs(earlier, replica, node)) more.push(path);
    }
  }
  return {
    from: [...new Set([...authors].map((one) => authorText(deviceAndMember(replica, one))))].sort(),
    files,
    more,
    isMoreExact: toCompare <= FILES_COMPARED_MAX,
  };
}

/**
 * The paths that this copy's commits after `seq` changed. Files that are as before don't take the first
 * places, and are listed only if there are no others.
 */
export function ownPathsAfter(replica: Replica, seq: number): readonly string[] {
  const { log } = replica.author;
  if (log === null) return [];
  const { firstSeq = 0, folded: last = -1 } = replica.history.log(log) ?? {};
  const first = Math.max(seq + 1, firstSeq);
  const { nodes } = changedNodes(replica, { logs: [{ log, first, last }], strong: [] });
  const all = byPath(replica, nodes);
  if (all.length <= 1) return all.map(({ path }) => path);
  const versions = new Versions(replica);
  const before = versions.stateAt(versions.before({ log, seq: first }));
  const changed: string[] = [];
  for (const { node, path } of all)
    if (changed.length >= FILES_NAMED_MAX || differs(before, replica, node)) changed.push(path);
  return changed.length > 0 ? changed : all.map(({ path }) => path);
}

function differs(earlier: FoldedState, later: FoldedState, node: NodeId): boolean {
  const [before, after] = [comparedFileIn(earlier, node), comparedFileIn(later, node)];
  return before?.file?.hash !== after?.file?.hash || compareFiles(before, after) !== null;
}

function byPath(
  { view }: Replica,
  nodes: Iterable<NodeId>,
): readonly { readonly node: NodeId; readonly path: string }[] {
  return [...nodes]
    .map((node) => ({ node, path: lastKnownPath(view, node) }))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}
