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

/** One anchor is enough, and a ticket can be made offline, so a silent host gets little time. */
const TO_HOSTS: ExchangeOptions = { withFailover: true, connectMs: 5_000 };

/**
 * Pushes to the storages among `addresses` and to the one that decides, which gives a new right
 * their keys. Returns a message for each storage that couldn't be reached.
 */
export function pushStorageKeysForTicket(
  context: Context,
  repository: Repository,
  addresses: readonly string[],
): Promise<readonly UserText[]> {
  return pushTo(context, repository, storagesAmong(repository, addresses));
}

/** Also pushes to the other remotes among `addresses`, so that the new copy gets this copy's commits. */
export async function pushCommitsForTicket(
  context: Context,
  repository: Repository,
  addresses: readonly string[],
  noun: 'ticket' | 'invitation' = 'ticket',
): Promise<readonly UserText[]> {
  const storages = storagesAmong(repository, addresses);
  const hosts = (await currentRemotes(repository.replica)).filter(
    ({ url }) => addresses.includes(url) && !storages.some((storage) => storage.url === url),
  );
  const unreached = await pushTo(context, repository, storages, noun);
  return [...unreached, ...(await pushTo(context, repository, hosts, noun, TO_HOSTS))];
}

function storagesAmong(repository: Repository, addresses: readonly string[]): readonly Remote[] {
  const needed = [...addresses, decidingRemoteOf(repository)?.url];
  return storageRemotesOf(repository).filter(({ url }) => needed.includes(url));
}

async function pushTo(
  context: Context,
  repository: Repository,
  remotes: readonly Remote[],
  noun = 'ticket',
  options: ExchangeOptions = {},
): Promise<readonly UserText[]> {
  if (remotes.length === 0) return [];
  const { ends } = await exchangeWithRemotes(context, repository, remotes, 'push', options);
  return ends.flatMap(({ name, error, coveredBy }) =>
    error === null || coveredBy !== undefined
      ? []
      : [
          say`run ${wn('sync')} before the ${noun} is used, because ${name} wasn’t reached: ${error.message}`,
        ],
  );
}
