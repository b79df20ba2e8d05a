/**
 * `receive.conflicts hold`: finds the files that a folder must keep as they are while code or settings
 * have a conflict. These are the conflicted files, and the other files of each commit that changed
 * one since its versions parted. A commit takes effect whole or not at all. So if a held file of code
 * or settings lacks a commit, the other files of that commit are held, too.
 */
import type { NodeId } from '../../core/model/ids.js';
import { liveOpLocationsOnNode } from '../../repo/fold/api.js';
import {
  commitKey,
  commitsOfChange,
  commonFrontier,
  includes,
  type CommitRef,
  type Frontier,
} from '../../repo/history/api.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import {
  currentStateOf,
  nodeOpsInCommits,
  possiblyDifferingNodes,
  type StateAtMoment,
} from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Conflict } from '../conflicts/conflicts.js';
import { commitsOfConflict } from '../conflicts/conflictSides.js';
import { conflictsInProgramFiles } from '../conflicts/programConflicts.js';
import { isProgramFile } from '../text/programContent.js';
import { parentPath } from '../paths/names.js';

export interface Dispute {
  /** The path of the conflict. */
  readonly path: string;
  readonly conflicts: readonly Conflict[];
  readonly nodes: readonly NodeId[];
  readonly commits: readonly CommitRef[];
}

/** The files that a folder has now: the working directory, or a published one. */
export interface DeliveredFiles {
  pathOf(node: NodeId): string | null;
  nodeAt(path: string): NodeId | undefined;
  /** Whether the folder has the worknode's present content, at whichever path. */
  hasContentOf(node: NodeId): boolean;
  /** The commits whose changes of the worknode the folder lacks. */
  commitsLackedBy(node: NodeId): readonly CommitRef[];
}

/** The files of an earlier state. `frontiers` has the worknodes that it shows at a later moment. */
export function filesOfState(
  replica: Replica,
  state: StateAtMoment,
  frontiers: ReadonlyMap<NodeId, Frontier> = new Map(),
): DeliveredFiles {
  const changed = possiblyDifferingNodes(replica, state, currentStateOf(replica));
  return {
    pathOf: (node) => ownPathOf(state, node),
    nodeAt: (path) => state.view.entry(path)?.node,
    hasContentOf: (node) => !changed.has(node),
    commitsLackedBy(node) {
      const all = Array.from(liveOpLocationsOnNode(replica, node), ({ ref }) => ref);
      return all.filter((ref) => !includes(frontiers.get(node) ?? state.frontier, ref));
    },
  };
}

/** Leaves out conflicts in files that this copy doesn't write. */
export function openDisputes(replica: Replica): readonly Dispute[] {
  const omitted = new OmittedFolders(replica);
  const byNode = Map.groupBy(conflictsInProgramFiles(replica), ({ node }) => node);
  return [...byNode].flatMap(([node, all]) =>
    omitted.hasNode(node) ? [] : disputeOf(replica, all),
  );
}

/** `conflicts` are those of one worknode. */
function disputeOf(replica: Replica, conflicts: readonly Conflict[]): Dispute {
  const sides = conflicts.flatMap((each) => {
    const { shown, hidden } = commitsOfConflict(replica, each);
    return [...shown, ...hidden];
  });
  const commits = [...new Map(sides.map((ref) => [commitKey(ref), ref])).values()];
  const conflict = conflicts[0]!;
  const agreed = commonFrontier(commits.map((ref) => replica.history.frontierOf(ref)));
  const others = conflicts.flatMap((each) => (each.kind === 'name' ? each.others : []));
  const nodes = [conflict, ...others].map(({ node }) => node);
  for (const node of commits.length === 0 ? [] : nodes) {
    for (const { ref } of liveOpLocationsOnNode(replica, node))
      if (!includes(agreed, ref)) commits.push(ref);
  }
  return { path: conflict.path, conflicts, nodes, commits };
}

/** The worknodes that `files` must not update, each with the path of a conflict that it waits for. */
export function nodesToHold(
  replica: Replica,
  disputes: readonly Dispute[],
  files: DeliveredFiles,
): ReadonlyMap<NodeId, string> {
  const omitted = new OmittedFolders(replica);
  const candidates = new Map<NodeId, string>();
  const add = (nodes: Iterable<NodeId>, cause: string): void => {
    for (const node of nodes) if (!candidates.has(node)) candidates.set(node, cause);
  };
  const added = new Set<string>();
  const addCommits = (commits: readonly CommitRef[], cause: string): void => {
    for (const ref of commits) {
      if (added.has(commitKey(ref))) continue;
      for (const part of commitsOfChange(replica.history, ref)) added.add(commitKey(part));
      add(nodesOfChange(replica, ref), cause);
    }
  };
  for (const { nodes, path } of disputes) add(nodes, path);
  for (const { commits, path } of disputes) addCommits(commits, path);
  const held = new Map<NodeId, string>();
  // The loop also visits the candidates that it adds.
  for (const [node, cause] of candidates) {
    if (node === replica.root || omitted.hasNode(node) || replica.purges.scope.nodes.has(node))
      continue;
    const [from, to] = [files.pathOf(node), ownPathOf(replica, node)];
    if (from === to && (to === null || files.hasContentOf(node))) continue;
    held.set(node, cause);
    if (from !== to) add(tiedByPlace(replica, files, from, to), cause);
    // A note holds no commit back, or a changelog would tie all files together.
    if (isProgramFile(replica, node)) addCommits(files.commitsLackedBy(node), cause);
  }
  return held;
}

export function nodesOfChange(replica: Replica, ref: CommitRef): ReadonlySet<NodeId> {
  const ops = nodeOpsInCommits(replica, commitsOfChange(replica.history, ref));
  return new Set(Array.from(ops, ({ node }) => node));
}

/** Null for a worknode that is deleted, or shows as a part of another. */
function ownPathOf({ view }: Pick<Replica, 'view'>, node: NodeId): string | null {
  const entry = view.entryOf(node);
  return entry?.node === node ? entry.path : null;
}

/**
 * The worknodes that can't take their new places while another stays at `from` instead of going to
 * `to`: those that come to its path, the folder that it is in, and the contents of a folder.
 */
function* tiedByPlace(
  replica: Replica,
  files: DeliveredFiles,
  from: string | null,
  to: string | null,
): Iterable<NodeId> {
  const { view } = replica;
  for (const child of (to === null ? null : view.children(to)) ?? []) yield child.node;
  if (from === null) return;
  yield* view.entry(from)?.united ?? [];
  const folder = files.nodeAt(parentPath(from));
  if (folder !== undefined && ownPathOf(replica, folder) !== parentPath(from)) yield folder;
}
