/** Plans the way back: from a release that has failed, and from what a killed job has left. */
import { WnError } from '../../core/errors.js';
import type { CommitId } from '../../core/model/ids.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Replica } from '../../repo/replica.js';
import { moveInCommit, type TagPlace } from '../../repo/tags/api.js';
import {
  differingPaths,
  exactFilesOf,
  isSameFile,
  type ExactFiles,
} from '../../tree/commit/exactFiles.js';
import {
  builtStateOf,
  foldersOfRelease,
  messageWithRecord,
  recordOfMove,
} from '../../tree/follow/moveRecord.js';
import { isBelowAnyFolder, parentPath } from '../../tree/paths/names.js';
import { commitOfMove } from '../delivery/rollout.js';
import { ownFilesOf } from './nestedFolders.js';
import {
  PATHS_NAMED_MAX,
  type DeployFindings,
  type DeployNote,
  type FolderChange,
  type PlannedMove,
  type Planner,
  type SourcedMove,
} from './planner.js';
import { labelOfRelease, type BuildMove, type GoodRelease } from './releases.js';

/** A build that is to leave the workspace's folder again. Its states are named by the commits of their moves. */
export interface FolderReturn {
  readonly build: string;
  readonly folder: string;
  readonly keeps: readonly string[];
  /** Null for the job's own build, which no tag may have got. */
  readonly shipped: CommitId | null;
  readonly good: CommitId;
}

/** The moves come first, since computing a folder's files takes time that a cancelled job lacks. */
export interface ReturnPlan<Move extends PlannedMove = PlannedMove> {
  readonly moves: readonly Move[];
  readonly folders: readonly FolderReturn[];
  /** Printed once the folders are back. */
  readonly notes: readonly DeployNote[];
  readonly findings: DeployFindings;
  /** The tags that are back already, and whose servers must confirm that, too. */
  readonly awaited: readonly string[];
}

const NO_MORE = { notes: [], findings: { otherChanges: [] }, awaited: [] } as const;

/** `replaced` is the folder that the job's own build will fill anyway. */
export function planLeftovers(planner: Planner, replaced: string | null): ReturnPlan<SourcedMove> {
  const good = planner.releases.lastGood();
  if (good === null) return { ...NO_MORE, moves: [], folders: [] };
  const leftovers = [...leftoversOf(planner)];
  const moves = leftovers.map(([tag, { record }]) =>
    moveBack(planner, tag, planner.goodOf(tag)!, `build ${record.build} has never finished`),
  );
  // `--with .` and a move by hand would ship what a failed build has left in another folder.
  const folders =
    leftovers.length > 0
      ? leftovers.flatMap(([, left]) => foldersToReturn(planner, left, good))
      : newestIfFailed(planner)
          .flatMap((failed) => foldersToReturn(planner, failed, good))
          .filter(({ folder }) => folder !== replaced);
  return { ...NO_MORE, moves, folders };
}

export interface FailedRelease {
  readonly name: string;
  /** The tags that the run has moved. */
  readonly moved: readonly string[];
  /** Null for a promotion, which has committed nothing. The earlier stage still has that build. */
  readonly folder: string | null;
  readonly keeps: readonly string[];
}

/** Null if production has no earlier release. */
export function planTakeBack(
  planner: Planner,
  { name, moved, folder, keeps }: FailedRelease,
): ReturnPlan<SourcedMove> | null {
  const last = planner.goodOf(planner.releases.production);
  if (last === null) return null;
  const good = commitOfMove(planner.replica, last.move);
  return {
    ...NO_MORE,
    moves: moved.map((tag) =>
      moveBack(planner, tag, planner.goodOf(tag)!, `build ${name} has failed`),
    ),
    folders: folder === null ? [] : [{ build: name, folder, keeps, shipped: null, good }],
  };
}

/** Moves a tag back to a good release. `undoes` is the build of an undo. */
export function moveBack(
  { run, tags }: Planner,
  tag: string,
  to: GoodRelease,
  why: string,
  undoes?: string,
): SourcedMove {
  const { build, origin, move } = to;
  const record = { step: 'return', run, tags, build, origin, ...(undoes && { undoes }) } as const;
  const label = labelOfRelease(to);
  const message = messageWithRecord(`back to ${label}: ${why}`, record);
  return {
    tag,
    state: move.state,
    message,
    report: `moved ${tag} back to ${label}`,
    sources: [move],
  };
}

/** The tags that a killed job has left at its build. */
export function leftoversOf({ allTags, releases }: Planner): ReadonlyMap<string, BuildMove> {
  return new Map(
    allTags.flatMap((tag) => {
      const left = releases.leftover(tag);
      return left === null ? [] : [[tag, left]];
    }),
  );
}

/** The newest release, unless it is good. Its job may have died before its folders were back. */
function newestIfFailed({ allTags, releases }: Planner): readonly BuildMove[] {
  const [newest] = allTags
    .flatMap((tag) => releases.buildsAt(tag).next().value ?? [])
    .sort((a, b) => (a.move.hlc < b.move.hlc ? 1 : -1));
  return newest === undefined || releases.isGood(newest) ? [] : [newest];
}

/** Leaves out a folder that has a later build, since taking files back would then mix the two. */
export function foldersToReturn(
  { replica, releases }: Planner,
  release: BuildMove,
  to: GoodRelease,
): readonly FolderReturn[] {
  const { build, keeps = [] } = release.record;
  const [shipped, good] = [commitOfMove(replica, release.move), commitOfMove(replica, to.move)];
  return foldersOfRelease(release.record)
    .filter((folder) => !releases.isReplaced(release, folder))
    .map((folder) => ({ build, folder, keeps, shipped, good }));
}

/**
 * Brings the good release's files back, so that the next move by hand doesn't ship the build. A file that
 * somebody has changed since the build stays. So this is safe to repeat. `own` is the job's build.
 */
export function planFolderReturn(
  planner: Planner,
  { build, folder, keeps, ...commits }: FolderReturn,
  own: ExactFiles,
): FolderChange {
  const { replica } = planner;
  const shipped = commits.shipped === null ? own : builtFiles(planner, commits.shipped, folder);
  const built = ownFilesOf(shipped, keeps);
  const good = ownFilesOf(
    planner.filesOf(moveOfCommit(replica, commits.good).state, folder),
    keeps,
  );
  const present = ownFilesOf(exactFilesOf(replica, folder), keeps);
  const edited = differingPaths(built, present);
  const differing = new Set(differingPaths(present, good));
  const kept = new Set(edited);
  for (const path of edited.filter((each) => present.has(each)))
    for (let at = parentPath(path); at !== ''; at = parentPath(at)) kept.add(at);
  const noFolders = new Set(edited.filter((path) => present.get(path)?.type !== 'folder'));
  const paths = [...differing].filter(
    (path) => !kept.has(path) && !isBelowAnyFolder(path, noFolders),
  );
  const isOfBuild = (path: string): boolean => !isSameFile(built.get(path), good.get(path));
  const left = edited.filter(
    (path) => isOfBuild(path) && present.get(path)?.store && differing.has(path),
  );
  const names = firstFew(left, PATHS_NAMED_MAX);
  const warning = `warning: somebody has edited these files since build ${build}, so they stay, and may still have its changes: ${names}`;
  const message = `take build ${build} out of ${folder}`;
  return { folder, wanted: good, paths, message, warning: left.length === 0 ? null : warning };
}

function builtFiles(planner: Planner, commit: CommitId, folder: string): ExactFiles {
  const move = moveOfCommit(planner.replica, commit);
  const record = recordOfMove(planner.replica, move);
  return planner.filesOf(
    record?.step === 'release' ? builtStateOf(move, record) : move.state,
    folder,
  );
}

/** Throws `unreachable`, so that a job asks another anchor. */
export function moveOfCommit(replica: Replica, commit: CommitId): Pick<TagPlace, 'ref' | 'state'> {
  const ref = replica.history.find(commit);
  const state = ref && moveInCommit(replica, ref)?.state;
  if (ref && state) return { ref, state };
  throw new WnError('unreachable', 'the move of an earlier release hasn’t arrived here');
}
