/** Fetches the strong log from every place within reach, when whoever decides doesn't answer. */
import { toHex } from '../../core/bytes.js';
import type { Remote } from '../../repo/config/api.js';
import { loadStorageState } from '../../sync/storage/memory.js';
import { slotWriterName } from '../../sync/storage/names.js';
import type { ConsensusClient } from '../group/client.js';
import type { StorageRemote } from '../remotes/decidingStorage.js';
import { loadMissingKeySince } from '../remotes/remotes.js';
import { isForkedError } from '../workspace/ledgerForks.js';

/** A place that may have decisions which this copy couldn't get. */
export interface DroppedDecisions {
  /** The name of a remote, or the key of a voter. */
  readonly place: string;
  readonly why: string;
}

/**
 * Asks voters, other copies and storages. It trusts them all with a storage's entries, which
 * otherwise count only from the address in the ledger.
 */
export async function collectDecisions(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<readonly DroppedDecisions[]> {
  const { strong } = group.repository.replica;
  await group.route.remote.collect(timeoutMs);
  const pulls = (await group.route.carrier.sources()).map(async (place) => {
    const trusted: StorageRemote = { ...place, inPlaceOf: strong.storage?.address };
    return { place, ...(await group.exchange(trusted, 'pull', timeoutMs)) };
  });
  const dropped: DroppedDecisions[] = [];
  for (const { place, shortfall: error } of await Promise.all(pulls)) {
    if (error?.code === 'interrupted') throw error;
    // The session has brought the other branch, and the recovery chooses between them.
    if (isForkedError(error)) continue;
    const why = error?.message ?? (await whyNotAllTaken(group, place));
    if (why !== null) dropped.push({ place: place.name, why });
  }
  return dropped;
}

/** Null if the ledger has all that the last pull has found in a storage, and for other places. */
async function whyNotAllTaken(group: ConsensusClient, { name }: Remote): Promise<string | null> {
  const { ports, strong } = group.repository.replica;
  if ((await loadMissingKeySince(ports.storage, name)) !== null)
    return 'it has files whose key this device lacks';
  const { segments, unreadable } = await loadStorageState(ports.storage, name);
  const slots = strong.storage && slotWriterName(strong.storage.seat);
  if (slots === null) return null;
  if (Object.keys(unreadable).some((file) => file.includes(`/${slots}/`)))
    return 'a decision there is damaged';
  const ledger = await group.ledger();
  const others = segments
    .flatMap((segment) => (segment.writer === slots && segment.strong) || [])
    .filter(
      ({ upTo, head }) => upTo > ledger.head().index || head !== toHex(ledger.entryHash(upTo)),
    );
  if (others.length === 0) return null;
  const last = Math.max(...others.map(({ upTo }) => upTo));
  return `its decisions up to entry ${last} don’t continue those of this copy`;
}
