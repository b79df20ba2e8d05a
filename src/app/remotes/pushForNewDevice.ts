/** Prepares the places from which a new device will fetch its copy. */
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { decidingRemoteOf } from './decidingStorage.js';
import { storageRemotesOf } from './endpoint.js';
import { exchangeWithRemotes, type ExchangeOptions } from './exchangeAll.js';
import { currentRemotes } from './learnedRemotes.js';
import type { ExchangeNeed } from './exchangeVerdict.js';

/** One anchor is enough, and a ticket can be made offline, so a silent host gets little time. */
const TO_HOSTS: ExchangeOptions = { withFailover: true, connectMs: 5_000 };

/**
 * Pushes to the storages among `addresses` and to the one that decides, which gives a new right
 * their keys. Returns a message for each storage that couldn't be reached.
 */
export async function pushStorageKeysForTicket(
  context: Context,
  repository: Repository,
  addresses: readonly string[],
): Promise<readonly UserText[]> {
  const storages = storagesAmong(repository, addresses);
  return (await pushTo(context, repository, storages, 'commitsAccepted')).warnings;
}

export interface TicketPush {
  /** One for each remote that lacks something that the new copy needs. */
  readonly warnings: readonly UserText[];
  /** False if a remote has failed, so that its address may be wrong. */
  readonly haveAnswered: boolean;
}

/** Also pushes to the other remotes among `addresses`, so that the new copy gets this copy's commits. */
export async function pushCommitsForTicket(
  context: Context,
  repository: Repository,
  addresses: readonly string[],
  noun: 'ticket' | 'invitation' = 'ticket',
): Promise<TicketPush> {
  const storages = storagesAmong(repository, addresses);
  const hosts = (await currentRemotes(repository.replica)).filter(
    ({ url }) => addresses.includes(url) && !storages.some((storage) => storage.url === url),
  );
  const first = await pushTo(context, repository, storages, 'everything', noun);
  const second = await pushTo(context, repository, hosts, 'everything', noun, TO_HOSTS);
  return {
    warnings: [...first.warnings, ...second.warnings],
    haveAnswered: first.haveAnswered && second.haveAnswered,
  };
}

function storagesAmong(repository: Repository, addresses: readonly string[]): readonly Remote[] {
  const needed = [...addresses, decidingRemoteOf(repository)?.url];
  return storageRemotesOf(repository).filter(({ url }) => needed.includes(url));
}

async function pushTo(
  context: Context,
  repository: Repository,
  remotes: readonly Remote[],
  need: ExchangeNeed,
  noun = 'ticket',
  options: ExchangeOptions = {},
): Promise<TicketPush> {
  if (remotes.length === 0) return { warnings: [], haveAnswered: true };
  const { verdict } = await exchangeWithRemotes(
    context,
    repository,
    remotes,
    'push',
    need,
    options,
  );
  const lacks = verdict.shortfalls.map(({ name, error, hasAnswered }) =>
    hasAnswered
      ? say`a copy made with the ${noun} would lack work from here: ${error.wording.message}`
      : say`run ${wn('sync')} before the ${noun} is used, because ${name} wasn’t reached: ${error.message}`,
  );
  return {
    warnings: [...lacks, ...verdict.warnings],
    haveAnswered: verdict.shortfalls.every(({ hasAnswered }) => hasAnswered),
  };
}
