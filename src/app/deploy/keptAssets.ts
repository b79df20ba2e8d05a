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
import type { Deployment } from './deployment.js';
import { isInScope } from './mix.js';
import { ownFilesOf } from './nestedFolders.js';

type Release = Pick<ReleaseRecord, 'build' | 'folder' | 'folders' | 'keeps' | 'assets'>;

/** `state`, with the files that the tag's previous build has in the folders of assets. Null if it adds none. */
export async function withPreviousAssets(
  deployment: Deployment,
  tag: string,
  state: StoredMoment,
  release: Release,
): Promise<StoredMoment | null> {
  const { replica } = deployment;
  let result: StoredMoment | null = null;
  for (const assets of release.assets ?? []) {
    const keeps = release.keeps ?? [];
    const built = ownFilesOf(deployment.filesOf(state, assets), keeps);
    const files = new Set(built.keys().filter((path) => built.get(path)!.type !== 'folder'));
    const previous = previousFiles(deployment, tag, assets, release).filter(
      ([path]) => !built.has(path) && !isBelowAnyFolder(path, files),
    );
    if (previous.every(([, { type }]) => type === 'folder')) continue;
    const moment = await deployment.momentWith(
      new Map([...built, ...previous]),
      (workspace) => ownFilesOf(exactFilesOf(workspace, assets), keeps),
      `the assets of build ${release.build} and of the one before it, for ${tag}`,
    );
    const scope = { keys: [keyOfPath(assets)], keeps: keeps.map(keyOfPath) };
    const cuts = [...scope.keys, ...scope.keeps];
    const isTaken = (key: string): boolean => isInScope(key, scope);
    result = withPathsOf(result ?? state, moment, cuts, isTaken, replica.purges.all.length);
  }
  return result;
}

/** Leaves out the files that the previous release has only kept, unless this one repeats it. */
function previousFiles(
  deployment: Deployment,
  tag: string,
  assets: string,
  release: Release,
): readonly (readonly [string, ExactFile])[] {
  const good = deployment.goodOf(tag);
  if (good === null) return [];
  const files = [...ownFilesOf(deployment.filesOf(good.move.state, assets), release.keeps)];
  const folder = foldersOfRelease(release).findLast((each) => matchesPathFilter(assets, [each]))!;
  const last = deployment.releases.of(tag).lastGoodIn(folder);
  if (last?.record?.built === undefined || last.build === release.build) return files;
  const [shipped, built] = [last.move.state, builtStateOf(last.move, last.record)].map((each) =>
    deployment.filesOf(each, assets),
  );
  return files.filter(([path]) => built!.has(path) || !shipped!.has(path));
}
