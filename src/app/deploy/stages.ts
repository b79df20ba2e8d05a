/** Connects tags to which separate jobs release, such as a canary and the production after an approval. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { StoredMoment } from '../../repo/tags/api.js';
import {
  foldersOfRelease,
  keysOfRelease,
  NO_FOLDER,
  type ReleaseRecord,
} from '../../tree/follow/moveRecord.js';
import { namesInProse } from '../results/inWords.js';
import type { Planner } from './planner.js';
import { mixStates, isInScope, joinScopes, scopeOf } from './mix.js';
import { isOfBuild, type BuildMove, type BuildName, type Releases } from './releases.js';
import { keyOfPath } from '../../repo/past/api.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import type { Hlc } from '../../core/model/hlc.js';
import { replacesFolder } from './nestedFolders.js';

/**
 * Production's last good state, with the hot fixes that a later stage has had since. Without those, a
 * canary would test each later build beside other files than the servers have. Null for a first release.
 */
export function baseOfRelease(planner: Planner): StoredMoment | null {
  const { replica, releases } = planner;
  const good = releases.lastGood();
  if (good === null) return null;
  let base: StoredMoment = good.move.state;
  for (const later of releases.productions()) {
    const fixes = hotFixesSince(later, releases.production, good.madeAt);
    if (fixes.length === 0) continue;
    const keeps = waitingBuilds(releases, later).flatMap(foldersOfRelease).map(keyOfPath);
    const keys = fixes.flatMap(keysOfRelease).filter((key) => !matchesPathFilter(key, keeps));
    if (keys.length === 0) continue;
    base = mixStates(replica, base, later.lastGood()!.move.state, { keys, keeps }).stored;
    const builds = namesInProse(fixes.map(({ build }) => `build ${build}`).reverse());
    planner.report(`${releases.production} also gets ${builds} from ${later.production}`);
  }
  return base;
}

/** The hot fixes that have gone around `stage`, newest first. None unless a build has come from there. */
function hotFixesSince(later: Releases, stage: string, sinceAt: bigint): readonly ReleaseRecord[] {
  if (later.production === stage || !later.mayHave(`via ${stage}`)) return [];
  const fixes: ReleaseRecord[] = [];
  let isLaterStage = false;
  for (const { record, madeAt } of later.inForce()) {
    if (madeAt <= sinceAt && (isLaterStage || fixes.length === 0)) break;
    if (record === null) continue;
    const earlier = record.tags.slice(0, record.tags.indexOf(later.production));
    const isFromStage = record.from === stage || earlier.includes(stage);
    // A hot fix may go to production first, so only a build shows the order of two tags.
    if (record.folder !== NO_FOLDER) isLaterStage ||= isFromStage;
    else if (madeAt > sinceAt && !isFromStage) fixes.push(record);
  }
  return isLaterStage ? fixes : [];
}

/** The builds and hot fixes that have passed on a stage, and that `production` may still get. Newest first. */
export function waitingBuilds(stage: Releases, production: Releases): readonly ReleaseRecord[] {
  const waiting: ReleaseRecord[] = [];
  const later: ReleaseRecord[] = [];
  /** Once a run has moved both tags: the earlier builds that it has left on the stage. */
  let left: Set<string> | null = null;
  for (const { record, madeAt } of stage.inForce()) {
    if (record === null || left?.size === 0) break;
    const folders = foldersOfRelease(record).filter(
      (folder) => !later.some((each) => replacesFolder(each, folder)),
    );
    const isReplaced = folders.length === 0 && record.folder !== NO_FOLDER;
    const isLeft = left?.delete(record.run) ?? true;
    if (record.tags.at(-1) === production.production) left ??= new Set(record.waiting);
    else if (isLeft && !isReplaced && !hasMovedOn(production, record, madeAt, stage.production))
      waiting.push({ ...record, folder: folders[0] ?? NO_FOLDER, folders: folders.slice(1) });
    if (folders.length > 0) later.push(record);
  }
  return waiting;
}

/** Whether production has had this build since, or one of its folder that didn't come from the stage. */
function hasMovedOn(
  production: Releases,
  built: ReleaseRecord,
  sinceAt: Hlc,
  stage: string,
): boolean {
  for (const { move, record } of production.buildsAt(production.production, true)) {
    if (move.hlc < sinceAt && record.run !== built.run) break;
    const isNewer = record.folder !== NO_FOLDER && record.from !== stage;
    const replaces = sharesFolder(record, built) && (record.build === built.build || isNewer);
    if (replaces && !production.isUnfinished(move)) return true;
  }
  return false;
}

function sharesFolder(one: ReleaseRecord, other: ReleaseRecord): boolean {
  const folders = foldersOfRelease(other);
  return (
    one.folder === other.folder || foldersOfRelease(one).some((each) => folders.includes(each))
  );
}

/**
 * The state that a release gives to an earlier tag of its run: production's new state, and the builds that
 * wait on that tag. A hot fix doesn't enter their folders, because it was made for production's files.
 */
export function stateOfStage(
  planner: Planner,
  tag: string,
  state: StoredMoment,
  release: ReleaseRecord,
): { readonly stored: StoredMoment; readonly waiting: readonly ReleaseRecord[] } {
  const { replica, releases } = planner;
  const [own, named] = [planner.goodOf(tag), scopeOf(release)];
  if (tag === releases.production || own === null || named.keys.includes(''))
    return { stored: state, waiting: [] };
  const builds = waitingBuilds(releases.of(tag), releases).flatMap((record) => {
    const folders = foldersOfRelease(record).filter((each) => !replacesFolder(release, each));
    const others = (record.with ?? []).filter((key) => key !== '' && !isInScope(key, named));
    const keys = [...folders.map(keyOfPath), ...others];
    const stays = record.folder === NO_FOLDER ? keys.length > 0 : folders.length > 0;
    return stays ? { record, folders, keys, keeps: (record.keeps ?? []).map(keyOfPath) } : [];
  });
  if (builds.length === 0) return { stored: state, waiting: [] };
  const folders = builds.flatMap((build) => build.folders).map(keyOfPath);
  const keeps = [
    ...foldersOfRelease(release).map(keyOfPath),
    ...(release.with ?? []).filter((key) => !matchesPathFilter(key, folders)),
  ];
  const scope = joinScopes([...builds, { keys: [], keeps }]);
  const { stored } = mixStates(replica, state, own.move.state, scope);
  return { stored, waiting: builds.map(({ record }) => record) };
}

/** The releases that a promotion of the build takes, newest first: one for each folder. Throws `not_found`. */
export function passedParts(releases: Releases, build: BuildName): readonly BuildMove[] {
  const { name } = build;
  const passed = releases
    .passed(name)
    .filter(({ record }) => isOfBuild({ build: name, record }, build));
  const good = passed.filter((each) => releases.of(each.record.tags.at(-1)!).isGood(each));
  const isOwn = ({ record }: BuildMove): boolean => record.tags.at(-1) === releases.production;
  // Another project may have had that number long ago.
  const waiting = good.filter(
    (each) => !good.some((own) => isOwn(own) && sharesFolder(own.record, each.record)),
  );
  const parts = waiting.filter(
    (each, at) => !waiting.slice(0, at).some((newer) => sharesFolder(newer.record, each.record)),
  );
  if (good.length > 0) return parts.length > 0 ? parts : good.slice(0, 1);
  const message =
    passed.length > 0
      ? `build ${name} was taken back`
      : `no build ${name}${build.folder === null ? '' : ` of ${build.folder}`} has passed`;
  throw new WnError('not_found', message, {
    safe: 'nothing was changed',
    hint: say`to release files under that name: ${wn('deploy', ['DIR'], { to: 'FOLDER', build: name })}`,
  });
}
