/** How an exchange heals each kind of storage, and what it says about that (`sync/storage/heal.ts`). */
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import { isRunner } from '../../repo/introduction.js';
import { remoteStatePath, writeJsonCache } from '../../sync/remoteFiles.js';
import type { StorageSyncOutcome } from '../../sync/storage/exchangeFiles.js';
import type { HealingOptions } from '../../sync/storage/heal.js';
import { countWithNoun } from '../results/counted.js';
import { damageText, storageDamage } from '../results/damage.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { SCRUB_BYTES_MAX } from '../workspace/healing.js';
import type { ExchangeContext } from './exchangeContext.js';

/** Reading this much of a folder takes a few milliseconds. */
const WHOLE_FOLDER_BYTES_MAX = 2 * 1024 * 1024;

export function healingOptions(
  { context, here, settings: { samples, acceptsLoss = false } }: ExchangeContext,
  { kind }: StorageAddress,
): HealingOptions {
  const isFolder = kind === 'folder';
  // Nobody should wait for a download that they didn't ask for, and a pipeline pays for each request.
  const reads =
    samples !== undefined && !isRunner(here.replica) && (isFolder || !context.interactive);
  const sample = {
    bytesMax: SCRUB_BYTES_MAX[context.interactive ? 'attended' : 'unattended'],
    wholeBytesMax: isFolder && samples === 'sync' ? WHOLE_FOLDER_BYTES_MAX : 0,
  };
  const hostChecksFiles = kind === 'git-https' || kind === 'git-ssh';
  return { isCarried: isFolder, hostChecksFiles, acceptsLoss, ...(reads && { sample }) };
}

/** Records what was healed, so that the next sync or `wn up` says it once. The rest is a finding. */
export async function reportHealing(
  { shared, warnings, givenUp }: ExchangeContext,
  remote: string,
  { healed, deleted, lost }: StorageSyncOutcome,
): Promise<void> {
  const { replica } = shared;
  if (deleted > 0) givenUp.push(`deleted ${countWithNoun(deleted, 'damaged file')} in ${remote}`);
  if (lost > 0) warnings.push(damageText(storageDamage(remote, lost)));
  const [{ storage }, record] = [replica.ports, remoteStatePath(remote, 'damaged')];
  // An error of this disk must not hide the result of the exchange.
  await (lost > 0 ? writeJsonCache(storage, record, { lost }) : storage.remove(record)).catch(
    rethrowIfBug,
  );
  if (healed === 0) return;
  const note = (): Promise<void> => replica.knownDamage.noteHealedStorage(remote, healed);
  // The storage is healed also if this copy is too busy to note that.
  await shared.write(() => replica.transact(note)).catch(rethrowIfBug);
}
