/**
 * Short, time-limited exchanges for commands on tasks: a pull before a command lists or claims
 * tasks, and a push before it releases a claim. If a remote fails or is slow, the command continues
 * without it.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { onAbort } from '../../core/listeners.js';
import { timeLimitClock } from '../../core/terminal.js';
import type { UserText } from '../../core/phrase.js';
import { meansAllLanMembers } from './connect/address.js';
import { withInterruptSignal, type Context } from '../workspace/context.js';
import { unlockKeyAtTerminal, type Repository } from '../workspace/repository.js';
import type { SharedReplica } from '../../sync/shared.js';
import { decidingRemoteOf } from './decidingStorage.js';
import { exchangeWithRemotes, type ExchangeOptions, type ExchangeResult } from './exchangeAll.js';
import { throughUpLinks } from './linked.js';
import { fileHasUnsentChanges, remoteStatuses } from './remotes.js';
import { refusedCommitsText } from '../results/refusedCommits.js';
import { currentRemotes } from './learnedRemotes.js';
import { searchesLanItself } from './lan.js';

/** Returns a line for each remote that failed: its name and the cause. */
export async function catchUpWithRemotes(
  context: Context,
  repository: Repository,
  withinMs: number,
  shared?: SharedReplica,
): Promise<readonly UserText[]> {
  return failureLines(await exchangeUnattended(context, repository, 'pull', withinMs, { shared }));
}

/** The same for a caller that asks the group next, which pulls from a storage that decides. */
export async function catchUpBeforeRefresh(
  context: Context,
  repository: Repository,
  withinMs: number,
): Promise<readonly UserText[]> {
  const except = decidingRemoteOf(repository)?.name;
  return failureLines(await exchangeUnattended(context, repository, 'pull', withinMs, { except }));
}

/**
 * Like `catchUpWithRemotes`, for a command whose effect depends on what it fetches. It gives up a remote
 * only after `idleMs` of silence. It also returns a line for each thing that was left unread, and for
 * each anchor that failed, unless a majority of the anchors has answered.
 */
export async function catchUpFully(
  context: Context,
  repository: Repository,
  idleMs: number,
): Promise<readonly UserText[]> {
  const options = { connectMs: idleMs, idleMs, needsMostAnchors: true };
  const done = await exchangeUnattended(context, repository, 'pull', null, options);
  if (done === null || done instanceof WnError) return failureLines(done);
  return [...failureLines(done), ...(done.gaps ?? []).map(({ message }) => message)];
}

/** Returns true if a remote has all changes to this file, or if there is no remote. */
export async function pushChangesOfFile(
  context: Context,
  repository: Repository,
  path: string,
  withinMs: number,
  shared?: SharedReplica,
): Promise<boolean> {
  const { replica } = repository;
  if (!(await fileHasUnsentChanges(replica, path))) return true;
  await exchangeUnattended(context, repository, 'push', withinMs, { shared });
  return !(await fileHasUnsentChanges(replica, path));
}

/** Sends the commits that a remote still lacks, as far as is known. */
export async function pushUnsentCommits(
  context: Context,
  repository: Repository,
  shared: SharedReplica,
  withinMs: number,
): Promise<void> {
  const statuses = await remoteStatuses(repository.replica);
  if (statuses.every(({ ahead }) => ahead === 0)) return;
  await exchangeUnattended(context, repository, 'push', withinMs, { shared });
}

type CatchUpOptions = Pick<
  ExchangeOptions,
  'shared' | 'connectMs' | 'idleMs' | 'needsMostAnchors'
> & {
  readonly except?: string | undefined;
};

/** Null if there is nobody to ask. Without `withinMs`, goes on for as long as data flows. */
async function exchangeUnattended(
  context: Context,
  repository: Repository,
  mode: 'pull' | 'push',
  withinMs: number | null,
  { except, ...more }: CatchUpOptions,
): Promise<ExchangeResult | WnError | null> {
  const all = await currentRemotes(repository.replica, more.shared);
  const named = all.filter(({ name, url }) => name !== except && !meansAllLanMembers(url));
  const remotes = await throughUpLinks(repository, named, false);
  // A search takes a second, so only a copy without other remotes waits for one.
  const isLanOnly =
    remotes.length === 0 &&
    mode === 'pull' &&
    !more.shared &&
    (await searchesLanItself(repository.replica));
  if (remotes.length === 0 && !isLanOnly) return null;
  await unlockKeyAtTerminal(context);
  const ending = new AbortController();
  const end = (): void => ending.abort();
  const cancel = withinMs === null ? null : timeLimitClock(context).after(withinMs, end);
  // Only a new interruption aborts the exchange. A program that was already told to stop must still
  // push its remaining commits.
  const stopWatching = onAbort(context.interruption.signal, end);
  const unattended = { ...withInterruptSignal(context, ending.signal), interactive: false };
  const options = {
    backOffAfterRefusedLogin: true,
    withFailover: true,
    lan: isLanOnly ? { name: 'lan', remembered: false, required: false } : null,
    ...(withinMs !== null && { connectMs: withinMs }),
    ...more,
  };
  const need = mode === 'pull' ? 'fetched' : 'commitsAccepted';
  return exchangeWithRemotes(unattended, repository, remotes, mode, need, options)
    .catch(rethrowIfBug)
    .finally(() => {
      stopWatching();
      cancel?.();
    });
}

function failureLines(done: ExchangeResult | WnError | null): readonly UserText[] {
  if (done === null) return [];
  if (done instanceof WnError) return [done.message];
  const failures = done.verdict.shortfalls.flatMap(({ name, error, hasAnswered }) => {
    if (hasAnswered) return [];
    return `${name}: ${error.code === 'interrupted' ? 'no answer in time' : error.message}`;
  });
  return [...failures, refusedCommitsText(done.refusedCommits) ?? []].flat();
}
