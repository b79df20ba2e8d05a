/** Takes a release back, by what the history says. So it works on any machine, and any number of times. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { isBelowAnyFolder } from '../../tree/paths/names.js';
import { capForTags } from '../history/moveTag.js';
import { deviceLabel } from '../results/authorship.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { Deployment, type DeployOptions, type DeployResult } from './deployment.js';
import { labelOfRelease, type BuildMove, type GoodRelease } from './releases.js';

const BUILDS_LISTED_MAX = 5;

/** Throws `not_found` for an unknown build, and `conflict` if production has a later release. */
export function undoBuild(
  context: Context,
  repository: Repository,
  name: string,
  options: DeployOptions,
): Promise<DeployResult> {
  capForTags(repository.replica, true);
  return Deployment.inTurn(context, repository, options, async (deployment) => {
    const { releases } = deployment;
    const undone = findBuild(deployment, name);
    const target = targetOfUndo(deployment, undone);
    const leftovers = deployment.leftovers();
    const hasBuild = (tag: string): boolean =>
      releases.recordOf(releases.newestMove(tag))?.build === name && releases.isInUse(tag);
    try {
      for (const tag of deployment.allTags.filter((each) => leftovers.has(each) || hasBuild(each)))
        await deployment.returnTag(tag, target, `build ${name} is undone`);
    } catch (error) {
      throw deployment.stuck(rethrowIfBug(error), name);
    }
    if (deployment.moved.size === 0)
      await deployment.report(`no tag names build ${name} any more, so none has to move`);
    const { move, record } = undone;
    const builds = [undone, ...otherFoldersOf(deployment, undone)];
    const folders = builds.map((each) => deployment.shippedFolder(each.record, each.move.state));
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
    const atTarget = deployment.allTags.filter(
      (tag) =>
        (options.tags.includes(tag) || deployment.moved.has(tag)) &&
        releases.newestMove(tag)?.state?.id === target.move.state.id,
    );
    const lacking = await deployment.waitForAll(atTarget);
    if (failure instanceof WnError) {
      const message = `the tags are back, but ${record.folder} may still have build ${name}: ${failure.message}`;
      throw deployment.failure(new WnError('partly', message, { hint: failure.hint }), name);
    }
    if (lacking !== null) throw deployment.failure(lacking, name);
    return deployment.result(name);
  });
}

/** The build's newest release to any tag. It may never have reached production. */
function findBuild({ releases, allTags }: Deployment, name: string): BuildMove {
  const recent: BuildMove[] = [];
  const found: BuildMove[] = [];
  for (const tag of allTags) {
    for (const each of releases.buildsAt(tag)) {
      (each.record.build === name ? found : recent).push(each);
      if (each.record.build === name) break;
    }
  }
  const newestFirst = (a: BuildMove, b: BuildMove): number => (a.move.hlc < b.move.hlc ? 1 : -1);
  const [newest] = found.sort(newestFirst);
  if (newest !== undefined) return newest;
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
function otherFoldersOf({ releases }: Deployment, { record }: BuildMove): readonly BuildMove[] {
  const newest = new Map<string, BuildMove>();
  for (const each of releases.buildsAt(releases.production)) {
    const { build, before, folder } = each.record;
    const isPart = build === record.build && before === record.before && folder !== record.folder;
    if (isPart && !newest.has(folder)) newest.set(folder, each);
  }
  return [...newest.values()];
}

function targetOfUndo(deployment: Deployment, { record }: BuildMove): GoodRelease {
  const { releases } = deployment;
  const { production } = releases;
  const present = releases.lastGood();
  const target = present?.build === record.build ? releases.lastGoodExcept(record.build) : present;
  const showTag = wn('tag', { show: true }, [production]);
  if (target === null) {
    throw new WnError('not_found', `${production} has no release before build ${record.build}`, {
      safe: 'nothing was changed',
      hint: 'release another build instead',
    });
  }
  if (target.origin !== present?.origin || showId(target.move.state.id) === record.before)
    return target;
  const author = deviceLabel(deployment.group.repository.replica, target.move.author);
  const message = `${author} has moved ${production} to ${labelOfRelease(target)} since build ${record.build}`;
  throw new WnError('conflict', message, {
    safe: 'nothing was changed',
    hint: say`to see the moves: ${showTag}`,
  });
}
