/** Lets the diagnosis of the copy take the place of the remotes' own errors, on the screen of a sync. */
import { backgroundStatus } from '../app/findings/backgroundStatus.js';
import { diagnose, unsentCommits, type Diagnosis } from '../app/findings/diagnosis.js';
import { endedAccessOf } from '../app/members/endedAccess.js';
import { remoteStatuses } from '../app/remotes/remotes.js';
import { countWithNoun } from '../app/results/counted.js';
import { namesInProse } from '../app/results/inWords.js';
import type { SyncResult } from '../app/sync/types.js';
import type { CommandEnding } from '../app/workspace/outcome.js';
import type { Repository } from '../app/workspace/repository.js';
import { EXIT, rethrowIfBug, WnError } from '../core/errors.js';
import type { CommandContext } from './context.js';
import { styleFor } from './output.js';
import type { TerminalDetails } from './terminalDetails.js';
import { withUnsentWork } from '../app/remotes/unsentWork.js';
import { say, type UserText } from '../core/phrase.js';
import { elsewhere } from '../core/hints/commandLine.js';

type SyncEnding = CommandEnding<SyncResult & TerminalDetails>;

/** Keeps the exit code. If the cause has failed the whole sync, its message becomes the error's. */
export async function withDiagnosis(
  context: CommandContext,
  repository: Repository,
  ending: SyncEnding,
): Promise<SyncEnding> {
  const { result, failure, exit } = ending;
  const hasFailedRemote = result?.remotes.some(({ ok }) => !ok) === true;
  if (!hasFailedRemote && exit !== EXIT.denied) return ending;
  const remotes = await remoteStatuses(repository.replica);
  const { devices } = await backgroundStatus(repository);
  const diagnosis = diagnose(repository, {
    remotes: await withUnsentWork(repository.replica, remotes),
    devices,
  });
  if (diagnosis === null) return ending;
  if (diagnosis.cause === 'access' && failure !== undefined) {
    const hint = await wayBack(context, repository, diagnosis);
    const shown = { exit, failure: new WnError(failure.code, diagnosis.message, { hint }) };
    // A storage takes any device's commits, but the others won't accept them, so it is no success.
    return result ? { ...shown, result: { ...result, remotes: [], refused: [] } } : shown;
  }
  if (result === undefined) return ending;
  const others = result.remotes.filter(({ name, ok }) => ok || !diagnosis.remotes.includes(name));
  if (others.length === result.remotes.length) return ending;
  const rest = { ...result, remotes: others };
  return others.length === 0 && (failure?.code === 'unreachable' || failure?.code === 'partly')
    ? { exit, result: rest, failure: new WnError(failure.code, diagnosis.message) }
    : { ...ending, result: { ...rest, diagnosis: diagnosis.message } };
}

/** For a pipe, which gets each remote's own error: what waits because no remote is in reach. */
export async function unsentWhileOffline(repository: Repository): Promise<string | null> {
  const remotes = await remoteStatuses(repository.replica);
  const unsent = unsentCommits(remotes);
  if (unsent === 0 || diagnose(repository, { remotes, devices: [] })?.mayLackNetwork !== true)
    return null;
  return `no remote is in reach: ${countWithNoun(unsent, 'commit')} to send with the next sync`;
}

/** A sync has opened the device's key, so it can make the request that renews an expired right. */
async function wayBack(
  context: CommandContext,
  repository: Repository,
  { repair }: Diagnosis,
): Promise<UserText | undefined> {
  const expired = await endedAccessOf(context, repository).catch(rethrowIfBug);
  if (expired === null || expired instanceof WnError)
    return repair ? say`${repair.purpose.toLowerCase()}: ${repair.command}` : undefined;
  const { unsent, grantor, command } = expired;
  const paths = namesInProse(unsent.map(styleFor(context).path), 3);
  const work = unsent.length === 1 ? `edit of ${paths} is` : `edits of ${paths} are`;
  return say`${unsent.length === 0 ? '' : `your ${work} safe here; `}ask ${grantor} to run: ${elsewhere(command)}`;
}
