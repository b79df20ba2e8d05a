/**
 * Gives the old versions that this copy has left out to remotes that are new, or were away. It runs
 * after their exchange, which shows whether they lack any: a remote that has everything must not fill
 * this disk.
 */
import { joinHints } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { printTextsIn, say, type UserText } from '../../core/phrase.js';
import { missingChunkHashes, type BlobRef } from '../../repo/blobs/api.js';
import type { Remote } from '../../repo/config/api.js';
import { oldVersionsNotHere, omittedContents } from '../../repo/upkeep/api.js';
import {
  FETCH_OLD_VERSIONS,
  oldVersionsText,
  omittedContentsText,
} from '../results/oldVersions.js';
import { ExchangeContext, sumRemoteOutcomes, type RemoteOutcome } from './exchangeContext.js';
import { exchangeOne } from './exchangeOne.js';
import { failuresText, fetchChunks } from './oldVersions.js';
import { loadSeedingState, saveSeedingState, type SeedingState } from './seedingState.js';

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
    if (state !== null && state.isFinal !== true) pushes.push(await seed(exchange, remote, state));
  }
  return pushes;
}

async function seed(
  exchange: ExchangeContext,
  remote: Remote,
  { versions }: SeedingState,
): Promise<RemoteOutcome> {
  const { context, here, shared, settings } = exchange;
  const { replica } = here;
  const { name } = remote;
  const missed = versions && new Set(versions);
  const isMissed = ({ hash }: BlobRef): boolean => missed?.has(hash) ?? true;
  const notHere = async (): Promise<readonly BlobRef[]> =>
    (await shared.read(() => oldVersionsNotHere(replica))).filter(isMissed);
  const refs = await notHere();
  const searchingSettings = { ...settings, shared, searchesAll: true, onlyChunks: true };
  const searching = new ExchangeContext(context, here, searchingSettings);
  const failed = await fetchChunks(
    replica,
    () => missingChunkHashes(replica.blobs, refs),
    async (source) => (await exchangeOne(searching, source, 'pull')).error,
  );
  const pushed = await exchangeOne(exchange, remote, 'push');
  const after = await loadSeedingState(replica, name);
  if (pushed.error !== null || after === null) return pushed;
  const { length } = await notHere();
  // A remote names only some thousand chunks at a time, so it may have named more versions now.
  if (missed !== undefined && length < refs.length && String(after.versions) !== String(versions))
    return sumRemoteOutcomes(pushed, await seed(exchange, remote, after));
  const isFinal = failed.length === 0;
  const lacksOmitted = (await shared.read(() => omittedContents(replica))).some(isMissed);
  const omitted = lacksOmitted ? await shared.read(() => omittedContentsText(replica)) : null;
  const problemWith = (next: UserText): UserText =>
    joinHints(
      length === 0 ? null : say`${name} lacks ${oldVersionsText(length)}${next}`,
      omitted && `${name} lacks ${omitted}; sync it with a copy that has them`,
    );
  const problemWithout = problemWith(
    say`, which no other remote has; add one that does, then run ${FETCH_OLD_VERSIONS} and ${wn('sync')}`,
  );
  const problem = isFinal
    ? problemWithout
    : problemWith(
        say` (${failuresText(failed)}); run ${wn('sync')} again when that remote is in reach`,
      );
  const awaited = { remotes: failed.map((each) => each.name), problemWithout };
  const state = { ...after, problem, isFinal, awaited };
  await saveSeedingState(replica, name, problem === '' ? null : printTextsIn(state));
  if (missed !== undefined && problem !== '') exchange.warnings.push(problem);
  return pushed;
}
