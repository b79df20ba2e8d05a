/** `--keep-assets`: a browser that has the old page still finds that page's scripts after a release. */
import { keyOfPath } from '../../repo/past/api.js';
import { withPathsOf, type StoredMoment } from '../../repo/tags/api.js';
import { exactFilesOf, type ExactFile } from '../../tree/commit/exactFiles.js';
import {
  builtStateOf,
  foldersOfRelease,
  type ReleaseRecord,
} from '../../tree/follow/moveRecord.js';
import { isBelowAnyFolder, matchesPathFilter } from '../../tree/paths/names.js';
import { type Planner, momentWith, type Planning } from './planner.js';
import { isInScope, requireSignedFiles } from './mix.js';
import { ownFilesOf } from './nestedFolders.js';

type Release = Pick<ReleaseRecord, 'build' | 'folder' | 'folders' | 'keeps' | 'assets'>;

/** `state`, with the files that the tag's previous build has in the folders of assets. Null if it adds none. */
export function* withPreviousAssets(
  planner: Planner,
  tag: string,
  state: StoredMoment,
  release: Release,
): Planning<StoredMoment | null> {
  const { replica } = planner;
  let result: StoredMoment | null = null;
  for (const assets of release.assets ?? []) {
    const keeps = release.keeps ?? [];
    const built = ownFilesOf(planner.filesOf(state, assets), keeps);
    const files = new Set(built.keys().filter((path) => built.get(path)!.type !== 'folder'));
    const previous = previousFiles(planner, tag, assets, release).filter(
      ([path]) => !built.has(path) && !isBelowAnyFolder(path, files),
    );
    if (previous.every(([, { type }]) => type === 'folder')) continue;
    const moment = yield* momentWith({
      wanted: new Map([...built, ...previous]),
      present: (workspace) => ownFilesOf(exactFilesOf(workspace, assets), keeps),
      message: `the assets of build ${release.build} and of the one before it, for ${tag}`,
    });
    const scope = { keys: [keyOfPath(assets)], keeps: keeps.map(keyOfPath) };
    const cuts = [...scope.keys, ...scope.keeps];
    const isTaken = (key: string): boolean => isInScope(key, scope);
    result = withPathsOf(result ?? state, moment, cuts, isTaken, replica.purges.all.length);
  }
  return result;
}

/** Leaves out the files that the previous release has only kept, unless this one repeats it. */
function previousFiles(
  planner: Planner,
  tag: string,
  assets: string,
  release: Release,
): readonly (readonly [string, ExactFile])[] {
  const good = planner.goodOf(tag);
  if (good === null) return [];
  requireSignedFiles(planner.replica, good.move.state);
  const files = [...ownFilesOf(planner.filesOf(good.move.state, assets), release.keeps)];
  const folder = foldersOfRelease(release).findLast((each) => matchesPathFilter(assets, [each]))!;
  const last = planner.releases.of(tag).lastGoodIn(folder);
  if (last?.record?.built === undefined || last.build === release.build) return files;
  const [shipped, built] = [last.move.state, builtStateOf(last.move, last.record)].map((each) =>
    planner.filesOf(each, assets),
  );
  return files.filter(([path]) => built!.has(path) || !shipped!.has(path));
}
