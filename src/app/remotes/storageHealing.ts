/** How an exchange heals each kind of storage, and what it says about that (`sync/storage/heal.ts`). */
import type { StorageAddress } from '../../node/storage/openFileStorage.js';
import { isRunner } from '../../repo/introduction.js';
import type { StorageSyncOutcome } from '../../sync/storage/exchangeFiles.js';
import type { HealingOptions } from '../../sync/storage/heal.js';
import { countWithNoun } from '../results/counted.js';
import { ACCEPT_LOSS } from '../results/damage.js';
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

/** Records what was healed, so that the next sync or `wn up` says it once. Warns of the rest. */
export async function reportHealing(
  { shared, warnings, givenUp }: ExchangeContext,
  remote: string,
  { healed, deleted, lost }: StorageSyncOutcome,
): Promise<void> {
  const { replica } = shared;
  if (deleted > 0) givenUp.push(`deleted ${countWithNoun(deleted, 'damaged file')} in ${remote}`);
  if (lost > 0) {
    const files = `${countWithNoun(lost, 'file')} there ${lost === 1 ? 'is' : 'are'}`;
    const repair = `run wn sync ${remote} on the devices that have the data; if none has it: ${ACCEPT_LOSS}`;
    warnings.push(`${remote}: ${files} damaged or missing; ${repair}`);
  }
  if (healed === 0) return;
  const note = (): Promise<void> => replica.knownDamage.noteHealedStorage(remote, healed);
  // The storage is healed also if this copy is too busy to note that.
  await shared.write(() => replica.transact(note)).catch(rethrowIfBug);
}
