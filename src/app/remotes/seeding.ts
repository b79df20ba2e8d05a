/**
 * Gives new remotes the old versions that this copy has left out. It runs after their exchange, which
 * shows whether they lack any: adding a remote that has everything must not fill this disk.
 */
import { missingChunkHashes } from '../../repo/blobs/api.js';
import type { Remote } from '../../repo/config/api.js';
import { oldVersionsNotHere } from '../../repo/upkeep/api.js';
import {
  FETCH_OLD_VERSIONS,
  oldVersionsText,
  omittedContentsText,
} from '../results/oldVersions.js';
import { ExchangeContext, type RemoteOutcome } from './exchangeContext.js';
import { exchangeOne } from './exchangeOne.js';
import { failuresText, fetchChunks } from './oldVersions.js';
import { loadSeedingState, saveSeedingState } from './seedingState.js';

/** Returns the outcomes of the pushes that it has made. `ends` are those of the exchange before. */
export async function seedNewRemotes(
  exchange: ExchangeContext,
  ends: readonly RemoteOutcome[],
): Promise<readonly RemoteOutcome[]> {
  const { replica } = exchange.here;
  const pushes: RemoteOutcome[] = [];
  for (const { name, error, mailbox } of ends) {
    const remote = replica.config.remotes.find((each) => each.name === name);
    if (remote === undefined || error !== null || mailbox) continue;
    const state = await loadSeedingState(replica, name);
    if (state !== null && state.isFinal !== true) pushes.push(await seed(exchange, remote));
  }
  return pushes;
}

async function seed(exchange: ExchangeContext, remote: Remote): Promise<RemoteOutcome> {
  const { context, here, shared, settings } = exchange;
  const { replica } = here;
  const { name } = remote;
  const refs = await shared.read(() => oldVersionsNotHere(replica));
  const searchingSettings = { ...settings, shared, searchesAll: true, onlyChunks: true };
  const searching = new ExchangeContext(context, here, searchingSettings);
  const failed = await fetchChunks(
    replica,
    () => missingChunkHashes(replica.blobs, refs),
    async (source) => (await exchangeOne(searching, source, 'pull')).error,
  );
  const pushed = await exchangeOne(exchange, remote, 'push');
  if (pushed.error !== null || (await loadSeedingState(replica, name)) === null) return pushed;
  const { length } = await shared.read(() => oldVersionsNotHere(replica));
  const isFinal = failed.length === 0;
  const next = isFinal
    ? `, which no other remote has; add one that does, then run ${FETCH_OLD_VERSIONS} and wn sync`
    : ` (${failuresText(failed)}); run wn sync again when that remote is in reach`;
  const omitted = await shared.read(() => omittedContentsText(replica));
  const problem = [
    ...(length === 0 ? [] : [`${name} lacks ${oldVersionsText(length)}${next}`]),
    ...(omitted === null ? [] : [`${name} lacks ${omitted}; sync it with a copy that has them`]),
  ].join('; ');
  await saveSeedingState(replica, name, problem === '' ? null : { problem, isFinal });
  return pushed;
}
