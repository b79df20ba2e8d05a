/** Releases a build tag after tag, and takes it back if a step fails, or on demand (docs/design/deploy.md). */
import { hasCode, rethrowIfBug, WnError } from '../../core/errors.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { GuardedCommand } from '../workspace/guardedCommand.js';
import { Deployment, type DeployResult } from './deployment.js';
import { finishTagOf, messageWithRecord } from '../../tree/follow/moveRecord.js';
import type { BuildName } from './releases.js';
import type { DeployOptions, DeployRoute, LocalOrder } from './route.js';
import type { PlannedMove } from './planner.js';

/** Starts the user's test of the servers of a tag. */
export type TestStarter = (tag: string) => GuardedCommand;

/** If it throws after the first change, the error has a result, and says what each tag names. */
export async function releaseBuild(
  context: Context,
  route: DeployRoute,
  order: LocalOrder,
  options: DeployOptions,
  startTest: TestStarter | null,
): Promise<DeployResult> {
  await route.check(order);
  await order.build?.warn();
  return Deployment.inTurn(context, route, options, async (deployment) => {
    await takeLeftoversBack(deployment, order.build?.source.folder ?? null);
    let keeps = null as readonly string[] | null;
    const listener = {
      print: deployment.print,
      checked: (kept: readonly string[]) => void (keeps = kept),
    };
    try {
      const { moves, findings } = await route.prepare(order, listener);
      deployment.findings = findings;
      await ship(deployment, order.name, moves, startTest);
    } catch (error) {
      throw keeps === null ? error : await takeBack(deployment, order, keeps, rethrowIfBug(error));
    }
    return deployment.result(order.name);
  });
}

/** Comes first, so that production has a good release while this build is tried, or refused. */
async function takeLeftoversBack(deployment: Deployment, replaced: string | null): Promise<void> {
  const plan = (await deployment.route.planReturn({ reason: 'leftovers', replaced }))!;
  for (const move of plan.moves) await deployment.moveBack(move);
  await deployment.returnFolders(plan);
  deployment.moved.clear();
  deployment.mayHaveCommitted = true;
}

async function ship(
  deployment: Deployment,
  name: string,
  moves: readonly PlannedMove[],
  startTest: TestStarter | null,
): Promise<void> {
  const { turn, options } = deployment;
  for (const move of moves) {
    turn.requireGoingOn();
    await deployment.move(move);
    const failure = await deployment.waitFor(move.tag, true);
    if (failure !== null) throw failure;
    turn.requireGoingOn();
    if (startTest !== null) await runTest(deployment, move.tag, startTest);
  }
  // Somebody may have moved a tag during the last test.
  if (startTest !== null) await deployment.survey('moves');
  turn.requireGoingOn();
  deployment.requireOwnMoves();
  const finish = { step: 'finish', run: options.run, tags: options.tags, build: name } as const;
  const message = messageWithRecord(`build ${name} has passed`, finish);
  const tag = finishTagOf(deployment.production);
  await deployment.move({ tag, state: moves.at(-1)!.state, message, report: '' });
}

async function runTest(deployment: Deployment, tag: string, startTest: TestStarter): Promise<void> {
  const { turn } = deployment;
  const giveTerminalBack = await deployment.context.terminal?.lend('claimed command');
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
  { name, build }: LocalOrder,
  keeps: readonly string[],
  thrown: WnError,
): Promise<WnError> {
  const { turn, route } = deployment;
  const isCancelled = turn.isCancelled && !hasCode(thrown, 'fenced');
  let cause = isCancelled ? interruptedError() : thrown;
  const folder = build?.source.folder ?? null;
  const moved = deployment.allTags.filter((tag) => deployment.moved.has(tag));
  const warnOfFolder = async (error: unknown): Promise<void> => {
    const { message } = rethrowIfBug(error);
    if (folder !== null)
      await deployment.warn(
        `warning: ${folder} may still have build ${name}, so don’t release it by hand: ${message}`,
      );
  };
  const returned: string[] = [];
  try {
    const plan = await route.planReturn({ reason: 'failure', name, moved, folder, keeps });
    if (plan === null) {
      const stays = `build ${name} stays, because ${deployment.production} has no earlier release, so the servers may still serve it`;
      return deployment.failure(turn.loss ?? cause, name, moved.length > 0 ? stays : undefined);
    }
    for (const move of plan.moves) {
      const failure = await deployment.moveBack(move).catch(rethrowIfBug);
      if (failure === undefined) returned.push(move.tag);
      else if (deployment.isMovedByOthers(move.tag)) cause = failure;
      else throw failure;
    }
    await deployment.returnFolders(plan, build).catch(warnOfFolder);
  } catch (error) {
    if (moved.length > 0) return deployment.stuck(rethrowIfBug(error), name);
    await warnOfFolder(error);
  }
  if (!turn.isCancelled) await deployment.waitForAll(returned);
  return deployment.failure(returned.length === 0 ? (turn.loss ?? cause) : cause, name);
}

/** Throws `not_found` for an unknown build, and `conflict` if a later move keeps the build on a tag. */
export function undoBuild(
  context: Context,
  route: DeployRoute,
  build: BuildName,
  options: DeployOptions,
): Promise<DeployResult> {
  const { name } = build;
  return Deployment.inTurn(context, route, options, async (deployment) => {
    const plan = (await route.planReturn({ reason: 'undo', ...build }))!;
    try {
      for (const move of plan.moves) await deployment.moveBack(move);
    } catch (error) {
      throw deployment.stuck(rethrowIfBug(error), name);
    }
    if (plan.moves.length === 0)
      await deployment.report(`no tag names build ${name} any more, so none has to move`);
    const failure = await deployment.returnFolders(plan).catch(rethrowIfBug);
    deployment.findings = plan.findings;
    await deployment.print(plan.notes);
    const lacking = await deployment.waitForAll(
      deployment.allTags.filter((tag) => deployment.moved.has(tag) || plan.awaited.includes(tag)),
    );
    if (failure !== undefined) {
      const message = `the tags are back, but the workspace may still have build ${name}: ${failure.message}`;
      throw deployment.failure(new WnError('partly', message, { hint: failure.hint }), name);
    }
    if (lacking !== null) throw deployment.failure(lacking, name);
    return deployment.result(name);
  });
}
