/** Cancels a job if its waiting submitter is stopped, as when somebody cancels a CI pipeline. */
import { ConsensusClient } from '../../app/group/client.js';
import {
  withInterruptSignal,
  type Context,
  type InterruptReason,
} from '../../app/workspace/context.js';
import { interruptedError } from '../../app/workspace/failure.js';
import type { Repository } from '../../app/workspace/repository.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { cancelJob } from './cancel.js';
import type { LoadedJob } from './load.js';

/** CI systems kill a process a few seconds after their first signal. */
const CANCEL_TIMEOUT_MS = 5_000;

/** A closed pipe or terminal only ends the wait. The signal takes its usual effect afterwards. */
export async function cancellingOnSignal<Given extends Context, Result>(
  context: Given,
  repository: Repository,
  found: LoadedJob,
  wait: (context: Given) => Promise<Result>,
): Promise<Result> {
  const waiting = new AbortController();
  const stopDiverting = context.interruption.divert?.((reason) => waiting.abort(reason));
  if (stopDiverting === undefined || context.interruption.signal.aborted) {
    stopDiverting?.();
    return wait(context);
  }
  try {
    return await wait({ ...context, ...withInterruptSignal(context, waiting.signal) });
  } catch (error) {
    const reason = waiting.signal.reason as InterruptReason | undefined;
    if (reason !== 'SIGINT' && reason !== 'SIGTERM') throw error;
    throw interruptedError(await cancel(context, repository, found));
  } finally {
    stopDiverting();
  }
}

/** Returns what the user has to know. */
async function cancel(
  context: Context,
  repository: Repository,
  found: LoadedJob,
): Promise<UserText> {
  const { name } = found.job;
  const group = new ConsensusClient(context, repository);
  const cancelled = await cancelJob(group, found, CANCEL_TIMEOUT_MS).catch(rethrowIfBug);
  if (!(cancelled instanceof WnError)) return `${name} was cancelled`;
  if (cancelled.code === 'conflict') return cancelled.message;
  return say`${name} couldn’t be cancelled: ${cancelled.message}; to try again: ${wn('job cancel', [name])}`;
}
