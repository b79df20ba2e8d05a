/** Finds the files that some commits changed, and those in which several people's changes meet. */
import { getOrInsert } from '../../core/collections.js';
import type { DeviceId, NodeId } from '../../core/model/ids.js';
import {
  commitKey,
  commitsInRange,
  includes,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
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
    const past = getOrInsert(pasts, commitKey(newest), () => history.frontierOf(newest));
    return refs.some((ref) => !includes(past, ref));
  };
  return [...nodes].flatMap((node) => (isCombined(node) ? (view.pathOf(node) ?? []) : [])).sort();
}

/** What a terminal lists of the commits that a sync received. */
export interface ReceivedFiles {
  /** The names of the authors. */
  readonly from: readonly string[];
  /** The first files by path, compared with their state before the sync. */
  readonly files: readonly DiffWithVersions[];
  /** The number of further files. */
  readonly more: number;
}

const FILES_NAMED_MAX = 20;

export function receivedFiles(
  replica: Replica,
  { nodes, authors }: NodesWithAuthors,
  { frontier, strong }: ReplicaPosition,
): ReceivedFiles {
  const moment = { frontier, time: 0n, strong: null, strongIndex: strong };
  const earlier = new Versions(replica).stateAt(moment);
  const diffs = byPath(replica, nodes)
    .slice(0, FILES_NAMED_MAX)
    .flatMap(({ node }) => {
      const [before, after] = [comparedFileIn(earlier, node), comparedFileIn(replica, node)];
      const diff = compareFiles(before, after);
      return diff === null ? [] : [{ node, diff, before, after }];
    });
  return {
    from: [...new Set([...authors].map((one) => authorText(deviceAndMember(replica, one))))].sort(),
    files: diffs,
    more: Math.max(0, nodes.size - FILES_NAMED_MAX),
  };
}

/** The paths that this copy's commits after `seq` changed. */
export function ownPathsAfter(replica: Replica, seq: number): readonly string[] {
  const { log } = replica.author;
  if (log === null) return [];
  const logs = [{ log, first: seq + 1, last: replica.history.log(log)?.folded ?? -1 }];
  return byPath(replica, changedNodes(replica, { logs, strong: [] }).nodes).map(({ path }) => path);
}

function byPath(
  { view }: Replica,
  nodes: Iterable<NodeId>,
): readonly { readonly node: NodeId; readonly path: string }[] {
  return [...nodes]
    .map((node) => ({ node, path: lastKnownPath(view, node) }))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}
