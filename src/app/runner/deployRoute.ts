/** Chooses where `wn deploy --ticket` works: at the anchors, until a step needs a temporary copy. */
import { DeployInCopy } from '../deploy/inCopy.js';
import type { DeployOptions, DeployRoute } from '../deploy/route.js';
import type { DeployTurn } from '../deploy/turn.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { NeedsCopy } from './anchorAccess.js';
import { DeployAtAnchors } from './deployAtAnchors.js';
import type { Runner } from './identity.js';
import { wordedForRunner } from './open.js';
import { checkRoomForLog, TemporaryCopy } from './temporaryCopy.js';
import { removeFoldersOfKilledJobs } from '../../node/workDir/jobFolder.js';
import { rethrowIfBug } from '../../core/errors.js';

/** Runs `work`, and leaves nothing on disk. */
export async function withRouteOfJob<T>(
  context: Context,
  runner: Runner,
  options: DeployOptions,
  work: (route: DeployRoute) => Promise<T>,
): Promise<T> {
  await removeFoldersOfKilledJobs();
  const anchors = new DeployAtAnchors(context, runner, options);
  let copy = null as TemporaryCopy | null;
  let inCopy: DeployInCopy | null = null;
  let turn: DeployTurn | null = null;
  const ask = async <Answer>(call: (route: DeployRoute) => Promise<Answer>): Promise<Answer> => {
    if (inCopy !== null) return call(inCopy);
    try {
      return await call(anchors);
    } catch (error) {
      if (!(error instanceof NeedsCopy))
        throw turn ? error : wordedForRunner(runner, rethrowIfBug(error));
      logDebug(context, 'retry', () => `making a temporary copy: ${error.message}`);
    }
    copy ??= await TemporaryCopy.open(context, runner).catch((error: unknown) => {
      throw wordedForRunner(runner, rethrowIfBug(error));
    });
    checkRoomForLog(copy.repository.replica);
    const route = new DeployInCopy(copy.context, copy.repository, options);
    if (turn !== null) await route.takeOver(turn);
    return call((inCopy = route));
  };
  try {
    return await work({
      check: (order) => ask((route) => route.check(order)),
      takeTurn: async () => (turn = await ask((route) => route.takeTurn())),
      survey: (...asked) => ask((route) => route.survey(...asked)),
      prepare: (...asked) => ask((route) => route.prepare(...asked)),
      planReturn: (order) => ask((route) => route.planReturn(order)),
      returnFolder: (...asked) => ask((route) => route.returnFolder(...asked)),
      move: (move) => ask((route) => route.move(move)),
      waitForServers: (wait) => ask((route) => route.waitForServers(wait)),
    });
  } finally {
    await Promise.all([anchors.close(), copy?.close()]);
  }
}
