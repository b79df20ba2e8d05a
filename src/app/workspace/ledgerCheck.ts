/** Reads the ledger again, for `wn fsck` and for the slow search for damage. */
import { Ledger } from '../../consensus/ledger/ledger.js';
import { isLedgerDamage, LEDGER_LOG_PATH } from '../../consensus/ledger/records.js';
import { genesisOf } from '../../consensus/strong/group.js';
import { hasCode, rethrowIfBug, unlessBadSector, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { readRecord } from '../../core/model/frame.js';
import { say } from '../../core/phrase.js';
import type { LogProblem } from '../../repo/log/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ScrubParts } from '../../repo/upkeep/api.js';
import type { SharedReplica } from '../../sync/shared.js';
import { ledgerStoreOf } from './ledger.js';
import { withoutCheckpoint } from './ledgerChanges.js';
import { LEDGER_SUBJECT, ledgerLossText, recordLedgerDamage } from './ledgerDamage.js';

/** The checksums of a ledger of this size are compared at each sync, which takes under a millisecond. */
const SMALL_LEDGER_BYTES = 64 * 1024;
const ENTRIES_PER_PART = 256;
/** Checking an entry against the index costs about as much as reading this many bytes. */
const ENTRY_COST_BYTES = 4 * 1024;

/** Records what the ledger has lost, and whether its index has just been rebuilt. */
export async function watchLedger(shared: SharedReplica, isIndexRebuilt = false): Promise<void> {
  const { replica } = shared;
  const { knownDamage } = replica;
  const recorded = knownDamage.state.others[LEDGER_SUBJECT]?.message ?? null;
  if (!hasLedger(replica) && recorded === null) return;
  const store = ledgerStoreOf(replica);
  if (ledgerLossText(replica, await store.open()) === recorded && !isIndexRebuilt) return;
  const record = async (): Promise<void> =>
    recordLedgerDamage(replica, await store.open(), isIndexRebuilt);
  await shared.write(() => replica.transact(record));
}

function hasLedger({ genesis, strong, ports }: Replica): boolean {
  return (
    genesis !== null && (strong.index > 0 || ports.storage.readSync(LEDGER_LOG_PATH, 0, 0) !== null)
  );
}

/** The ledger's share of the slow reading. An error here must not keep other data from being read. */
export async function ledgerScrubParts(shared: SharedReplica): Promise<ScrubParts> {
  const { replica } = shared;
  const parts = new Map<string, () => Promise<number>>();
  if (!hasLedger(replica)) return parts;
  const ledger = await ledgerStoreOf(replica).open().catch(rethrowIfBug);
  if (ledger instanceof WnError) return parts;
  const { index } = ledger.state;
  const entryCostBytes = Math.max(ENTRY_COST_BYTES, ledger.bytes / index);
  for (let first = 1; first <= index; first += ENTRIES_PER_PART) {
    const last = Math.min(index, first + ENTRIES_PER_PART - 1);
    parts.set(`${LEDGER_LOG_PATH} ${String(first).padStart(12, '0')}`, async () => {
      await verifyAndRecord(shared, first, last).catch(rethrowIfBug);
      return (last - first + 1) * entryCostBytes;
    });
  }
  return parts;
}

/** Decodes the entries of a small ledger only if one of its records has a wrong checksum. */
export async function checkSmallLedger(shared: SharedReplica): Promise<void> {
  const { replica } = shared;
  if (!hasLedger(replica)) return;
  const { bytes } = await ledgerStoreOf(replica).open();
  if (bytes > SMALL_LEDGER_BYTES) return;
  const read = (): Uint8Array | null => replica.ports.storage.readSync(LEDGER_LOG_PATH, 0, bytes);
  const log = unlessBadSector(read) ?? new Uint8Array();
  for (let at = 0; at < bytes;) {
    const record = readRecord(log, at);
    if (!record.ok) return verifyAndRecord(shared);
    at = record.next;
  }
}

async function verifyAndRecord(
  shared: SharedReplica,
  first?: number,
  last?: number,
): Promise<void> {
  if (await verifyLedger(shared.replica, first, last)) await watchLedger(shared, true);
}

/**
 * Checks records and the index files, by default for all entries. The ledger notes damage itself.
 * Returns true if only an index file was damaged, which needs no other copy.
 */
async function verifyLedger(replica: Replica, first?: number, last?: number): Promise<boolean> {
  try {
    await (await ledgerStoreOf(replica).open()).verify(first, last);
    return false;
  } catch (error) {
    if (!hasCode(error, 'damage')) throw error;
    return !isLedgerDamage(error);
  }
}

/** Finds damage in this copy's strong log. With `full`, also evaluates the whole log again. */
export async function checkLedger(replica: Replica, full: boolean): Promise<readonly LogProblem[]> {
  const { genesis, ports } = replica;
  const problem = (what: string, offset = 0): readonly LogProblem[] => [
    {
      file: LEDGER_LOG_PATH,
      offset,
      what,
      remedy: say`to fetch it from another copy: ${wn('sync')}`,
    },
  ];
  if (!hasLedger(replica)) return [];
  await verifyLedger(replica);
  const loss = ledgerLossText(replica, await ledgerStoreOf(replica).open());
  if (loss !== null) return problem(loss);
  if (!full || genesis === null) return [];
  try {
    const storage = withoutCheckpoint(ports.storage);
    await Ledger.open({ storage, genesis: genesisOf(genesis), writer: false });
    return [];
  } catch (error) {
    if (!(error instanceof WnError) || !isLedgerDamage(error)) throw error;
    return problem(error.message, Number(error.details['offset']));
  }
}
