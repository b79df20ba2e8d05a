/** Gives a new ticket the keys to the storages that its addresses name. */
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { exchange } from './exchangeAll.js';
import { storagesOf } from './endpoint.js';

/** Returns a message for each storage that couldn't be reached. */
export async function shareKeys(
  context: Context,
  repository: Repository,
  addresses: readonly string[],
): Promise<readonly string[]> {
  const storages = storagesOf(repository).filter(({ url }) => addresses.includes(url));
  if (storages.length === 0) return [];
  const { ends } = await exchange(context, repository, storages, 'push');
  return ends.flatMap(({ name, error }) =>
    error === null
      ? []
      : [`run wn sync before the ticket is used, because ${name} wasn’t reached: ${error.message}`],
  );
}
