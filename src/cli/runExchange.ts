/** Runs push, pull and sync for the command line, which reports more than the library does. */
import { namesInProse } from '../app/results/inWords.js';
import { warnOfUndelivered } from '../app/remotes/fileTrouble.js';
import { synchronise } from '../app/sync/synchronise.js';
import type { RemoteResult, SynchroniseOptions, SyncResult } from '../app/sync/types.js';
import {
  endingOf,
  endingOfError,
  type CommandEnding,
  type Outcome,
} from '../app/workspace/outcome.js';
import { Repository } from '../app/workspace/repository.js';
import { EXIT, rethrowIfBug, WnError } from '../core/errors.js';
import { printText } from '../core/phrase.js';
import { invocationOf } from '../app/workspace/invocation.js';
import { messageLine } from '../app/workspace/context.js';
import type { CommandContext } from './context.js';
import { styleFor } from './output.js';
import { unsentWhileOffline, withDiagnosis } from './syncDiagnosis.js';

export async function runExchange(
  context: CommandContext,
  options: SynchroniseOptions,
): Promise<Outcome<SyncResult>> {
  const outcome = await synchronise(context, options).catch(rethrowIfBug);
  const ending = (
    outcome instanceof WnError ? endingOfError(outcome) : endingOf(outcome)
  ) as CommandEnding<SyncResult>;
  const { result } = ending;
  const { session } = context.shared;
  const style = styleFor(context);
  const isOnScreen = options.namesFiles === true && style.isPlain && context.stderr.isTty;
  const isFailure = options.failOnUndelivered === true && ending.exit === EXIT.conditionNotMet;
  if (options.mode !== 'pull' && !isFailure)
    await warnOfUndelivered(context, remotesToWarnOf(context, result?.remotes ?? []));
  const mayNameUnsent = options.mode !== 'pull' && !context.quiet && !context.json;
  if (isOnScreen && session instanceof Repository) {
    const shown = await withDiagnosis(context, session, ending);
    if (shown.failure !== undefined)
      throw plainFailure(shown.failure.printedFor(invocationOf(context)), shown.result);
    if (shown.result !== undefined) return shown.result;
  } else if (session instanceof Repository && ending.exit !== 0 && mayNameUnsent) {
    const unsent = await unsentWhileOffline(session);
    if (unsent !== null) await context.stderr.write(messageLine(context.stderr, unsent));
  }
  if (outcome instanceof WnError) throw outcome;
  return outcome;
}

/** The printed result names all trouble. A script that drops it must still learn of a refused release. */
function remotesToWarnOf(
  { quiet, json, stdout }: CommandContext,
  remotes: readonly RemoteResult[],
): readonly RemoteResult[] {
  if (quiet || json) return remotes;
  return stdout.isTty ? [] : remotes.filter(({ files }) => files?.failure != null);
}

/** The same failure for a person, without what the result repeats. */
function plainFailure(failure: WnError, result: SyncResult | undefined): WnError {
  const { code, message, hint, details } = failure;
  const same = failedAlike(result?.remotes ?? [], message);
  const names =
    same.length > 1 ? `${namesInProse(same.map(({ name }) => name))} failed alike: ` : '';
  return new WnError(code, names + message, {
    hint,
    details,
    cause: failure,
    result: result && { ...result, remotes: result.remotes.filter((one) => !same.includes(one)) },
  });
}

/** The remote with this error, and those with the same advice. Their messages name other hosts. */
function failedAlike(remotes: readonly RemoteResult[], message: string): readonly RemoteResult[] {
  const first = remotes.find(({ error }) => error?.message === message)?.error;
  if (first === undefined) return [];
  const causeOf = ({ code, hint, message: text }: typeof first): string =>
    `${code} ${printText(hint ?? text)}`;
  return remotes.filter(({ error }) => error !== undefined && causeOf(error) === causeOf(first));
}
