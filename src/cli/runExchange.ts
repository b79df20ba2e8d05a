/** Runs push, pull and sync for the command line, which reports more than the library does. */
import { namesInProse } from '../app/results/inWords.js';
import { endedAccessOf, type ExpiredAccess } from '../app/members/endedAccess.js';
import { warnOfUndelivered } from '../app/remotes/fileTrouble.js';
import { synchronise } from '../app/sync/synchronise.js';
import type { RemoteResult, SynchroniseOptions, SyncResult } from '../app/sync/types.js';
import { endingOf, endingOfError, type Outcome } from '../app/workspace/outcome.js';
import { Repository } from '../app/workspace/repository.js';
import { EXIT, rethrowIfBug, WnError } from '../core/errors.js';
import type { CommandContext } from './context.js';
import { styleFor, type Style } from './output.js';

export async function runExchange(
  context: CommandContext,
  options: SynchroniseOptions,
): Promise<Outcome<SyncResult>> {
  const outcome = await synchronise(context, options).catch(rethrowIfBug);
  const ending = outcome instanceof WnError ? endingOfError(outcome) : endingOf(outcome);
  const result = ending.result as SyncResult | undefined;
  const { session } = context.shared;
  const style = styleFor(context);
  const isOnScreen = options.namesFiles === true && style.isPlain && context.stderr.isTty;
  const isFailure = options.failOnUndelivered === true && ending.exit === EXIT.conditionNotMet;
  if (options.mode !== 'pull' && !isFailure)
    await warnOfUndelivered(context, remotesToWarnOf(context, result?.remotes ?? []));
  if (isOnScreen && ending.failure !== undefined && session instanceof Repository)
    throw await plainFailure(context, session, ending.failure, result, style);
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
async function plainFailure(
  context: CommandContext,
  repository: Repository,
  failure: WnError,
  result: SyncResult | undefined,
  style: Style,
): Promise<WnError> {
  const { code, message, hint, details, exit } = failure;
  const isAboutRight =
    exit === EXIT.denied || result?.remotes.some(({ error }) => error?.code === 'denied') === true;
  const ended = isAboutRight ? await endedAccessOf(context, repository).catch(rethrowIfBug) : null;
  if (ended !== null && !(ended instanceof WnError)) {
    return new WnError(code, endedText(ended, style), {
      hint: `ask ${ended.grantor} to run: ${ended.command}`,
      details,
      result: result && withoutRefusals(result),
    });
  }
  const same = failedAlike(result?.remotes ?? [], message);
  const names =
    same.length > 1 ? `${namesInProse(same.map(({ name }) => name))} failed alike: ` : '';
  return new WnError(code, names + withoutRepeats(message), {
    hint: hint && withoutRepeats(hint),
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
    `${code} ${hint ?? text}`;
  return remotes.filter(({ error }) => error !== undefined && causeOf(error) === causeOf(first));
}

function endedText({ endedAt, unsent }: ExpiredAccess, { when, path }: Style): string {
  const ended =
    endedAt === null ? 'has ended' : `ended ${when(endedAt).replace(/^\d{4}-/, 'on $&')}`;
  const [edits, are] = unsent.length === 1 ? ['edit', 'is'] : ['edits', 'are'];
  const work =
    unsent.length > 0 ? `${edits} of ${namesInProse(unsent.map(path), 3)} ${are}` : 'files are';
  return `your access ${ended}; your ${work} safe here`;
}

/** A storage takes any device's commits, but the others won't accept them, so it is no success. */
function withoutRefusals(result: SyncResult): SyncResult {
  const remotes = result.remotes.filter(
    ({ error }) => error !== undefined && error.code !== 'denied',
  );
  return { ...result, remotes, refused: [] };
}

/** Several remotes may each add the same advice. */
function withoutRepeats(text: string): string {
  return [...new Set(text.split('; '))].join('; ');
}
