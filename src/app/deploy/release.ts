/** Releases a build tag after tag, and takes it back if a step fails (docs/design/deploy.md). */
import { hasCode, orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { firstFew } from '../../core/text/firstFew.js';
import { shortStateId } from '../../core/text/tagName.js';
import type { TagState, StoredMoment } from '../../repo/tags/api.js';
import { changedPaths, changesFile } from '../../tree/history/changedPaths.js';
import { matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import { openState } from '../../tree/text/taggedFiles.js';
import { capForTags } from '../history/moveTag.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { GuardedCommand } from '../workspace/guardedCommand.js';
import type { Repository } from '../workspace/repository.js';
import {
  planRelease,
  requireCommitted,
  type ReleaseOrder,
  type ReleasePlan,
  keptFolders,
  pathsOf,
} from './content.js';
import {
  Deployment,
  PATHS_NAMED_MAX,
  type DeployOptions,
  type DeployResult,
} from './deployment.js';
import {
  finishTagOf,
  foldersOfRelease,
  LOCK_FILE,
  builtField,
  type ReleaseRecord,
} from '../../tree/follow/moveRecord.js';
import { Releases, buildText } from './releases.js';
import { requireServers } from './servers.js';
import { stateOfStage } from './stages.js';
import { withPreviousAssets } from './keptAssets.js';
import { withId } from './mix.js';
import { namesInProse } from '../results/inWords.js';

/** If it throws after the first change, the error has a result, and says what each tag names. */
export async function releaseBuild(
  context: Context,
  repository: Repository,
  order: ReleaseOrder,
  options: DeployOptions,
): Promise<DeployResult> {
  capForTags(repository.replica, true);
  await requireCommitted(
    repository,
    pathsOf(order),
    keptFolders(repository.replica, new Releases(repository.replica, options.tags.at(-1)!), order),
  );
  // Otherwise a locked key would pass for servers that can't be asked.
  await repository.signer();
  if (options.waitMs > 0) await requireServers(context, repository, options);
  await order.build?.warn();
  return Deployment.inTurn(context, repository, options, async (deployment) => {
    await takeLeftoversBack(deployment, order.build?.source.folder);
    const plan = await planRelease(deployment, order);
    try {
      await ship(deployment, order, plan);
    } catch (error) {
      throw await takeBack(deployment, order, plan.record, rethrowIfBug(error));
    }
    return deployment.result(order.name);
  });
}

/** Comes first, so that production has a good release while this build is tried, or refused. */
async function takeLeftoversBack(deployment: Deployment, replaced?: string): Promise<void> {
  const good = deployment.releases.lastGood();
  const leftovers = deployment.leftovers();
  if (good === null) return;
  for (const [tag, { record }] of leftovers)
    await deployment.returnTag(
      tag,
      deployment.goodOf(tag)!,
      `build ${record.build} has never finished`,
    );
  for (const left of leftovers.values())
    for (const shipped of deployment.shippedFolders(left))
      await deployment.returnFolder(shipped, good);
  // `--with .` and a move by hand would ship what a failed build has left in another folder.
  const failed = leftovers.size === 0 ? deployment.newestIfFailed() : [];
  for (const shipped of failed)
    if (shipped.folder !== replaced) await deployment.returnFolder(shipped, good);
  deployment.moved.clear();
}

async function ship(deployment: Deployment, order: ReleaseOrder, plan: ReleasePlan): Promise<void> {
  const { name, startTest } = order;
  const { turn, releases, run, options } = deployment;
  const { tags } = options;
  const stored = await plan.makeState();
  const before = releases.lastGoodExcept({ name, folder: null })?.move.state.id;
  const record = { run, tags, build: name };
  const release = {
    step: 'release',
    ...record,
    ...plan.record,
    before: before ? showId(before) : null,
  } as const;
  const moves = [];
  for (const tag of tags) moves.push(await moveOfTag(deployment, tag, stored, release, order));
  for (const { tag, state, record: ofMove } of moves) {
    turn.requireGoingOn();
    await deployment.move(tag, state, `build ${name}`, ofMove);
    await deployment.report(`moved ${tag} to build ${name} (${shortStateId(showId(state.id))})`);
    const failure = await deployment.waitFor(tag, true);
    if (failure !== null) throw failure;
    turn.requireGoingOn();
    if (startTest !== null) await runTest(deployment, tag, startTest);
  }
  // Somebody may have moved a tag during the last test.
  if (startTest !== null) await deployment.catchUp();
  turn.requireGoingOn();
  deployment.requireOwnMoves();
  const finish = { step: 'finish', ...record } as const;
  await deployment.move(
    finishTagOf(releases.production),
    moves.at(-1)!.state,
    `build ${name} has passed`,
    finish,
  );
}

async function moveOfTag(
  deployment: Deployment,
  tag: string,
  ofProduction: StoredMoment,
  release: ReleaseRecord,
  order: ReleaseOrder,
): Promise<{ readonly tag: string; readonly state: TagState; readonly record: ReleaseRecord }> {
  const { stored, waiting } = stateOfStage(deployment, tag, ofProduction, release);
  for (const record of waiting) {
    const folders = foldersOfRelease(record);
    const lacked = order.with.filter((path) => overlapsPathFilter(path, folders));
    const kept = `${tag} keeps ${buildText(record)}`;
    if (lacked.length === 0) await deployment.report(kept);
    else await deployment.warn(`${kept}, and gets no change of ${namesInProse(lacked)} there`);
  }
  await nameChangesOfStage(deployment, tag, stored, [...foldersOfRelease(release), ...order.with]);
  const withAssets = await withPreviousAssets(deployment, tag, stored, release);
  const record = {
    ...release,
    ...(waiting.length > 0 && { waiting: waiting.map(({ run }) => run) }),
    ...(withAssets && builtField(stored)),
  };
  return { tag, state: withId(deployment.replica, withAssets ?? stored), record };
}

/** A canary also gets what only production had, and loses what somebody has tagged there by hand. */
async function nameChangesOfStage(
  deployment: Deployment,
  tag: string,
  state: StoredMoment,
  named: readonly string[],
): Promise<void> {
  const { replica, releases } = deployment;
  const [had, base] = [releases.newestMove(tag)?.state, releases.lastGood()?.move.state];
  if (tag === releases.production || !had || !base || had.id === base.id) return;
  // A state that can't be opened, as after a recovery, must not stop the release that replaces it.
  const before = orNull(() => openState(replica, had));
  if (before === null) return;
  const paths = changedPaths(before, openState(replica, state))
    .filter(changesFile)
    .map(({ path }) => path)
    .filter((path) => !matchesPathFilter(path, [LOCK_FILE, ...named]));
  if (paths.length === 0) return;
  await deployment.warn(
    `${tag} gets the other files of ${releases.production}, which also changes there: ${firstFew(paths, PATHS_NAMED_MAX)}`,
  );
}

async function runTest(
  deployment: Deployment,
  tag: string,
  startTest: (tag: string) => GuardedCommand,
): Promise<void> {
  const { turn } = deployment;
  const giveTerminalBack = await deployment.group.context.terminal?.lend('claimed command');
  turn.test = startTest(tag);
  const exit = await turn.test.ended().finally(giveTerminalBack);
  turn.test = null;
  turn.requireGoingOn();
  if (exit !== 0) throw new WnError('partly', `the test of ${tag} has ended with ${exit}`);
  await deployment.report(`${tag}: the test has passed`);
}

/** Returns the command's error. After a signal, it waits for no server. */
async function takeBack(
  deployment: Deployment,
  { name, build }: ReleaseOrder,
  { keeps }: ReleasePlan['record'],
  thrown: WnError,
): Promise<WnError> {
  const { turn, releases } = deployment;
  const isCancelled = turn.isCancelled && !hasCode(thrown, 'fenced');
  let cause = isCancelled ? interruptedError() : thrown;
  const good = deployment.goodOf(releases.production);
  if (good === null) {
    const stays =
      deployment.moved.size > 0
        ? `build ${name} stays, because ${releases.production} has no earlier release, so the servers may still serve it`
        : undefined;
    return deployment.failure(turn.loss ?? cause, name, stays);
  }
  const tags = deployment.allTags.filter((tag) => deployment.moved.has(tag));
  const returned: string[] = [];
  try {
    for (const tag of tags) {
      const failure = await deployment
        .returnTag(tag, deployment.goodOf(tag)!, `build ${name} has failed`)
        .catch(rethrowIfBug);
      if (failure === undefined) returned.push(tag);
      else if (deployment.isMovedByOthers(tag)) cause = failure;
      else throw failure;
    }
  } catch (error) {
    return deployment.stuck(rethrowIfBug(error), name);
  }
  // A promotion has committed nothing, and the earlier stage still has that build.
  if (build !== null) {
    const { folder } = build.source;
    await deployment
      .returnFolder({ build: name, folder, keeps, files: () => build.files }, good)
      .catch((error: unknown) =>
        deployment.warn(
          `warning: ${folder} may still have build ${name}, so don’t release it by hand: ${rethrowIfBug(error).message}`,
        ),
      );
  }
  if (!turn.isCancelled) await deployment.waitForAll(returned);
  return deployment.failure(returned.length === 0 ? (turn.loss ?? cause) : cause, name);
}
