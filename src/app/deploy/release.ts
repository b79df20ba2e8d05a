/** Releases a build tag after tag, and takes it back if a step fails (docs/design/deploy.md). */
import { hasCode, orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { showId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import { shortStateId } from '../../core/text/tagName.js';
import type { TagState } from '../../repo/tags/api.js';
import { reportStoreOf } from '../../sync/reports/store.js';
import { differingPaths, exactFilesOf, isSameFile } from '../../tree/commit/exactFiles.js';
import { FilelessCopy } from '../../tree/commit/filelessCopy.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { serversOfTag } from '../delivery/rollout.js';
import { capForTags } from '../history/moveTag.js';
import { presentState } from '../history/tagStates.js';
import { countWithNoun } from '../results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { GuardedCommand } from '../workspace/guardedCommand.js';
import type { Repository } from '../workspace/repository.js';
import type { Build } from './build.js';
import {
  Deployment,
  PATHS_NAMED_MAX,
  syncAndWait,
  type DeployOptions,
  type DeployResult,
} from './deployment.js';
import { finishTagOf, type GoodRelease } from './releases.js';

export interface ReleaseOrder {
  readonly name: string;
  readonly build: Build;
  /** Starts the user's test of the servers of a tag. */
  readonly startTest: ((tag: string) => GuardedCommand) | null;
}

const NOTHING_CHANGED = 'nothing was changed';

/** If it throws after the first change, the error has a result, and says what each tag names. */
export async function releaseBuild(
  context: Context,
  repository: Repository,
  order: ReleaseOrder,
  options: DeployOptions,
): Promise<DeployResult> {
  capForTags(repository.replica, true);
  await requireReleasable(repository, order.build);
  // Otherwise a locked key would pass for servers that can't be asked.
  await repository.signer();
  if (options.waitMs > 0) await requireServers(context, repository, options);
  await order.build.warn();
  return Deployment.inTurn(context, repository, options, async (deployment) => {
    await takeLeftoversBack(deployment, order.build.source.folder);
    const good = deployment.releases.lastGood();
    await refuseOvertaken(deployment, order);
    // Other jobs and people have worked while this job waited.
    await requireReleasable(repository, order.build);
    try {
      await ship(deployment, order, good);
    } catch (error) {
      throw await takeBack(deployment, order, rethrowIfBug(error));
    }
    return deployment.result(order.name);
  });
}

/** Throws `conflict` if a tag would name other files than the user sees, and `invalid`. */
async function requireReleasable({ own, replica }: Repository, build: Build): Promise<void> {
  const changes = own instanceof FilelessCopy ? [] : (await own.status()).changes;
  if (changes.length > 0) {
    const paths = firstFew(
      changes.map(({ path }) => path),
      3,
    );
    throw new WnError('conflict', `this copy has uncommitted changes: ${paths}`, {
      safe: NOTHING_CHANGED,
      hint: say`run ${wn('commit')}, or add the paths to .wnignore`,
    });
  }
  requireNoConflict(countConflicts(replica), NOTHING_CHANGED);
  build.refuseIgnored(replica);
}

function requireNoConflict(count: number, safe?: string): void {
  if (count === 0) return;
  throw new WnError('conflict', `the files have ${countWithNoun(count, 'open conflict')}`, {
    ...(safe !== undefined && { safe }),
    hint: say`resolve that in a copy: ${elsewhere(wn('conflicts'))}`,
  });
}

/** Throws `condition_not_met`. A release that no server can confirm would only run out of time. */
async function requireServers(
  context: Context,
  repository: Repository,
  options: DeployOptions,
): Promise<void> {
  const { replica } = repository;
  const { obstacle } = await syncAndWait(context, repository, options.tags[0]!, {
    ...options,
    waitMs: 0,
  });
  const reports = await reportStoreOf(replica).all();
  const lonely = options.tags.find((tag) => serversOfTag(replica, reports, tag).length === 0);
  if (obstacle === undefined && lonely === undefined) return;
  const message =
    obstacle === undefined
      ? `no server has reported that it follows ${lonely}`
      : say`there is no way to know whether the servers have a release: ${obstacle}`;
  throw new WnError('condition_not_met', message, {
    safe: NOTHING_CHANGED,
    hint: 'to release without waiting for servers, add --wait 0',
  });
}

/** Comes first, so that production has a good release while this build is tried, or refused. */
async function takeLeftoversBack(deployment: Deployment, replaced: string): Promise<void> {
  const good = deployment.releases.lastGood();
  const leftovers = deployment.leftovers();
  if (good === null) return;
  for (const [tag, { build }] of leftovers)
    await deployment.returnTag(tag, good, `build ${build} has never finished`);
  for (const shipped of leftovers.values()) await deployment.returnFolder(shipped, good);
  // A tag covers the whole workspace, so this release would ship what is left in another folder.
  const failed = leftovers.size === 0 ? deployment.newestIfFailed() : null;
  if (failed !== null && failed.folder !== replaced) await deployment.returnFolder(failed, good);
  deployment.moved.clear();
}

/** Projects may share a counter, so only the builds of one folder have an order. */
async function refuseOvertaken(
  deployment: Deployment,
  { name, build }: ReleaseOrder,
): Promise<void> {
  const { production } = deployment.releases;
  const newest = deployment.releases.lastGoodIn(build.source.folder)?.build ?? null;
  if (newest === null || newest === name) return;
  if (![name, newest].every((each) => /^\d+$/.test(each))) {
    return deployment.report(
      `${production} has build ${newest}; wn compares only whole numbers, so it hasn’t checked that ${name} is newer`,
    );
  }
  if (BigInt(newest) <= BigInt(name)) return;
  throw new WnError('conflict', `${production} has build ${newest}, which is newer than ${name}`, {
    safe: `build ${name} wasn’t released`,
    hint: 'to release these files anyway, give them a higher number',
    details: { reason: 'overtaken' },
  });
}

async function ship(
  deployment: Deployment,
  { name, build, startTest }: ReleaseOrder,
  good: GoodRelease | null,
): Promise<void> {
  const { turn, releases, run, options } = deployment;
  const { tags } = options;
  const state = await commitBuild(deployment, name, build, good);
  const before = releases.lastGoodExcept(name)?.move.state.id;
  const { folder } = build.source;
  const record = { run, tags, build: name };
  const release = {
    step: 'release',
    ...record,
    folder,
    before: before ? showId(before) : null,
  } as const;
  for (const tag of tags) {
    turn.requireGoingOn();
    await deployment.move(tag, state, `build ${name}`, release);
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
    state,
    `build ${name} has passed`,
    finish,
  );
}

/** Returns the state to release, in which the folder equals the build. */
async function commitBuild(
  deployment: Deployment,
  name: string,
  { files, source: { folder, dir } }: Build,
  good: GoodRelease | null,
): Promise<TagState> {
  const { replica, own } = deployment.group.repository;
  const present = exactFilesOf(replica, folder);
  const paths = differingPaths(present, files);
  await deployment.commitFolder(folder, files, paths, `build ${name}`);
  // Under the lock, since another process may be receiving commits.
  const [state, all] = await own.transact(async () => {
    requireNoConflict(countConflicts(replica));
    return [await presentState(replica), exactFilesOf(replica, '')] as const;
  });
  const shipped = new Map(
    [...all].filter(([path]) => path !== folder && matchesPathFilter(path, [folder])),
  );
  const [differing] = differingPaths(shipped, files);
  if (differing !== undefined) {
    throw new WnError(
      'conflict',
      `${folder} doesn’t equal ${dir}: somebody has just changed ${differing}`,
      {
        hint: 'run the command again',
      },
    );
  }
  const released = good && orNull(() => deployment.filesOf(good.move.state));
  if (released === null) return state;
  await deployment.nameOtherChanges(released, all, folder, 'the release also has changes');
  const replaced = paths.filter(
    (path) => present.get(path)?.store && !isSameFile(present.get(path), released.get(path)),
  );
  if (replaced.length > 0) {
    const names = firstFew(replaced, PATHS_NAMED_MAX);
    await deployment.warn(
      `the build replaces changes that ${deployment.releases.production} doesn’t have: ${names}`,
    );
  }
  return state;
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
  thrown: WnError,
): Promise<WnError> {
  const { turn, releases } = deployment;
  const isCancelled = turn.isCancelled && !hasCode(thrown, 'fenced');
  let cause = isCancelled ? interruptedError() : thrown;
  const good = goodBeforeRun(deployment);
  if (good === undefined) {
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
        .returnTag(tag, good, `build ${name} has failed`)
        .catch(rethrowIfBug);
      if (failure === undefined) returned.push(tag);
      else if (deployment.isMovedByOthers(tag)) cause = failure;
      else throw failure;
    }
  } catch (error) {
    return deployment.stuck(rethrowIfBug(error), name);
  }
  const shipped = { build: name, folder: build.source.folder, files: () => build.files };
  await deployment
    .returnFolder(shipped, good)
    .catch((error: unknown) =>
      deployment.warn(
        `warning: ${shipped.folder} may still have build ${name}, so don’t release it by hand: ${rethrowIfBug(error).message}`,
      ),
    );
  if (!turn.isCancelled) await deployment.waitForAll(returned);
  return deployment.failure(returned.length === 0 ? (turn.loss ?? cause) : cause, name);
}

/** Skips the run's own release, since a finish whose outcome was unknown may have been recorded. */
function goodBeforeRun({ releases, run }: Deployment): GoodRelease | undefined {
  for (const good of releases.good()) {
    const record = releases.recordOf(good.move);
    if (record?.step !== 'release' || record.run !== run) return good;
  }
  return undefined;
}
