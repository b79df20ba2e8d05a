/** Takes a release back, by what the history says. So it works on any machine, and any number of times. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { isTagPlace } from '../../repo/tags/api.js';
import { differingPaths, isSameFile } from '../../tree/commit/exactFiles.js';
import { isBelowAnyFolder } from '../../tree/paths/names.js';
import { capForTags } from '../history/moveTag.js';
import { deviceLabel } from '../results/authorship.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { Deployment, type DeployOptions, type DeployResult } from './deployment.js';
import { labelOfRelease, type BuildMove, type GoodRelease } from './releases.js';

const BUILDS_LISTED_MAX = 5;

/** Throws `not_found` for an unknown build, and `conflict` if a later move keeps the build on a tag. */
export function undoBuild(
  context: Context,
  repository: Repository,
  name: string,
  options: DeployOptions,
): Promise<DeployResult> {
  capForTags(repository.replica, true);
  return Deployment.inTurn(context, repository, options, async (deployment) => {
    const { releases } = deployment;
    const { undone, target, returns } = planUndo(deployment, name);
    const leftovers = deployment.leftovers();
    try {
      for (const [tag, to] of returns)
        await deployment.returnTag(tag, to, `build ${name} is undone`);
    } catch (error) {
      throw deployment.stuck(rethrowIfBug(error), name);
    }
    if (deployment.moved.size === 0)
      await deployment.report(`no tag names build ${name} any more, so none has to move`);
    const { move, record } = undone;
    const folders = foldersOf(deployment, undone).map((each) => deployment.shippedFolder(each));
    const failure = await (async () => {
      for (const shipped of [...leftovers.values(), ...folders])
        await deployment.returnFolder(shipped, target);
      if (deployment.moved.size === 0) return;
      const [from, to] = [move, target.move].map(({ state }) => deployment.filesOf(state));
      if (![...to!.keys()].some((path) => isBelowAnyFolder(path, new Set([record.folder]))))
        await deployment.warn(
          `warning: ${labelOfRelease(target)} has no files in ${record.folder}, so the servers now have none`,
        );
      await deployment.nameOtherChanges(from!, to!, record.folder, 'the servers also lose changes');
    })().catch(rethrowIfBug);
    const awaited = deployment.allTags.filter(
      (tag) =>
        deployment.moved.has(tag) ||
        (options.tags.includes(tag) &&
          releases.newestMove(tag)?.state?.id === target.move.state.id),
    );
    const lacking = await deployment.waitForAll(awaited);
    if (failure instanceof WnError) {
      const message = `the tags are back, but ${record.folder} may still have build ${name}: ${failure.message}`;
      throw deployment.failure(new WnError('partly', message, { hint: failure.hint }), name);
    }
    if (lacking !== null) throw deployment.failure(lacking, name);
    return deployment.result(name);
  });
}

interface UndoPlan {
  readonly undone: BuildMove;
  /** The release whose files the workspace gets back. */
  readonly target: GoodRelease;
  /** Where each tag goes. Production comes first. */
  readonly returns: ReadonlyMap<string, GoodRelease>;
}

function planUndo(deployment: Deployment, name: string): UndoPlan {
  const { releases, allTags, options } = deployment;
  const { production } = releases;
  const [undone, tagOfBuild] = findBuild(deployment, name);
  const isForProduction = tagOfBuild === production || undone.record.tags.at(-1) === production;
  const target = targetOfUndo(deployment, isForProduction ? production : tagOfBuild, undone);
  const leftovers = deployment.leftovers();
  const returns = new Map<string, GoodRelease>();
  for (const tag of allTags) {
    const record = releases.recordOf(releases.newestMove(tag));
    const hasBuild = record?.build === name && record.step !== 'finish';
    if (!hasBuild && !leftovers.has(tag)) continue;
    if (isForProduction && (tag === production || releases.isInUse(tag))) returns.set(tag, target);
    else if (hasBuild && options.tags.includes(tag))
      returns.set(tag, releaseBefore(deployment, tag, name));
    else if (leftovers.has(tag)) returns.set(tag, releaseBefore(deployment, production, name));
  }
  for (const tag of options.tags.filter((each) => !returns.has(each)))
    for (const part of foldersOf(deployment, undone))
      refuseKeptBuild(deployment, tag, part, target);
  return { undone, target, returns };
}

/** For a tag to which another job has released the build, such as a canary before an approval. */
function releaseBefore(deployment: Deployment, tag: string, name: string): GoodRelease {
  const { releases } = deployment;
  const before =
    releases.of(tag).lastGoodExcept(name, releases.production) ?? releases.lastGoodExcept(name);
  if (before === null) throw noEarlierRelease(tag, name);
  return before;
}

/** A move by hand, or a later release of another folder, leaves the build's files on the tag. */
function refuseKeptBuild(
  deployment: Deployment,
  tag: string,
  undone: BuildMove,
  target: GoodRelease,
): void {
  const {
    move,
    record: { build, folder },
  } = undone;
  const newest = deployment.releases.newestMove(tag);
  if (!isTagPlace(newest) || newest.hlc < move.hlc) return;
  if (deployment.releases.of(tag).hasLaterBuild(undone)) return;
  const [built, good, tagged] = [move, target.move, newest].map(({ state }) =>
    deployment.filesOf(state, folder),
  );
  const changed = differingPaths(built!, good!);
  const kept = changed.filter((path) => isSameFile(tagged!.get(path), built!.get(path)));
  const record = deployment.releases.recordOf(newest);
  // An earlier release, to which the tag has gone back, may share some files with the build.
  const hasPart = record?.step !== 'return' && kept.some((path) => built!.get(path)?.store);
  if (!hasPart && (kept.length === 0 || kept.length < changed.length)) return;
  const later = record?.build ?? null;
  throw movedSince(deployment, tag, { move: newest, build: later }, build);
}

/**
 * The build's newest release, with its tag. It may never have reached production. A release for
 * production comes before one that another job has made to one of the given tags.
 */
function findBuild(
  { releases, allTags, options }: Deployment,
  name: string,
): readonly [BuildMove, string] {
  const recent: BuildMove[] = [];
  const found: (BuildMove & { readonly tag: string })[] = [];
  for (const tag of allTags) {
    for (const each of releases.buildsAt(tag, options.tags.includes(tag))) {
      if (each.record.build === name) {
        found.push({ ...each, tag });
        break;
      }
      recent.push(each);
    }
  }
  const newestFirst = (a: BuildMove, b: BuildMove): number => (a.move.hlc < b.move.hlc ? 1 : -1);
  const { production } = releases;
  const ofProduction = found.filter(({ tag, record }) =>
    [tag, record.tags.at(-1)].includes(production),
  );
  const [newest] = (ofProduction.length > 0 ? ofProduction : found).sort(newestFirst);
  if (newest !== undefined) return [newest, newest.tag];
  const names = [...new Set(recent.sort(newestFirst).map(({ record }) => record.build))];
  throw new WnError('not_found', `no build ${name} was released to ${releases.production}`, {
    safe: 'nothing was changed',
    hint:
      names.length === 0
        ? 'give the same --tag flags as the release had'
        : `the last builds are: ${names.slice(0, BUILDS_LISTED_MAX).join(', ')}`,
  });
}

/** A pipeline may release several folders as one build. The tags go back past all of them. */
function foldersOf({ releases }: Deployment, undone: BuildMove): readonly BuildMove[] {
  const { record } = undone;
  const newest = new Map([[record.folder, undone]]);
  for (const each of releases.buildsAt(record.tags.at(-1)!, true)) {
    const { build, before, folder } = each.record;
    if (build === record.build && before === record.before && !newest.has(folder))
      newest.set(folder, each);
  }
  return [...newest.values()];
}

function targetOfUndo(deployment: Deployment, tag: string, { record }: BuildMove): GoodRelease {
  const releases = deployment.releases.of(tag);
  const present = releases.lastGood();
  const target =
    present?.build === record.build
      ? releases.lastGoodExcept(record.build, deployment.releases.production)
      : present;
  if (target === null) throw noEarlierRelease(tag, record.build);
  if (target.origin !== present?.origin || showId(target.move.state.id) === record.before)
    return target;
  throw movedSince(deployment, tag, target, record.build);
}

function noEarlierRelease(tag: string, build: string): WnError {
  return new WnError('not_found', `${tag} has no release before build ${build}`, {
    safe: 'nothing was changed',
    hint: 'release another build instead',
  });
}

function movedSince(
  { group }: Deployment,
  tag: string,
  later: Pick<GoodRelease, 'move' | 'build'>,
  build: string,
): WnError {
  const author = deviceLabel(group.repository.replica, later.move.author);
  const message = `${author} has moved ${tag} to ${labelOfRelease(later)} since build ${build}`;
  return new WnError('conflict', message, {
    safe: 'nothing was changed',
    hint: say`to see the moves: ${wn('tag', { show: true }, [tag])}`,
  });
}
