/** Reads the whole ledger again, for `wn fsck` and for the slow search for damage. */
import { Ledger } from '../../consensus/ledger/ledger.js';
import { LEDGER_INDEX_PATHS } from '../../consensus/ledger/ledgerIndex.js';
import { isLedgerDamage, LEDGER_LOG_PATH } from '../../consensus/ledger/records.js';
import { genesisOf } from '../../consensus/strong/group.js';
import { concat, equalBytes, utf8 } from '../../core/bytes.js';
import { unlessBadSector, WnError, rethrowIfBug } from '../../core/errors.js';
import { sha256 } from '../../core/model/crypto.js';
import type { LogProblem } from '../../repo/log/api.js';
import type { Replica } from '../../repo/replica.js';
import { SCRUB_INTERVAL_MS, SCRUB_PASS_MS } from '../../repo/upkeep/api.js';
import type { SharedReplica } from '../../sync/shared.js';
import { ledgerStoreOf } from './ledger.js';
import { withoutCheckpoint } from './ledgerChanges.js';
import { LEDGER_SUBJECT, ledgerLossText, recordLedgerDamage } from './ledgerDamage.js';

const READ_AT_PATH = 'damage/ledger-read';
/** The digest of a small ledger's files when they were last found sound. */
const SOUND_PATH = 'damage/ledger-sound';
/** A ledger of this size is read at each check. A larger one gets an hour for each slice of the next size. */
const SMALL_LEDGER_BYTES = 64 * 1024;
const HOURLY_BYTES = 2 * 1024 * 1024;

/**
 * Records what the ledger has lost. With `bytesMax`, first reads it again if that is due, and if it
 * isn't larger.
 */
export async function watchLedger(shared: SharedReplica, bytesMax?: number): Promise<void> {
  const { replica } = shared;
  const { knownDamage } = replica;
  const recorded = knownDamage.state.others[LEDGER_SUBJECT]?.message ?? null;
  if (!hasLedger(replica) && recorded === null) return;
  const store = ledgerStoreOf(replica);
  const isIndexRebuilt = bytesMax !== undefined && (await verifyIfDue(replica, bytesMax));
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

/** Returns like `verifyLedger`. */
async function verifyIfDue(replica: Replica, bytesMax: number): Promise<boolean> {
  const { bytes } = await ledgerStoreOf(replica).open();
  if (bytes > bytesMax) return false;
  if (bytes <= SMALL_LEDGER_BYTES) return verifyIfChanged(replica);
  return (await claimReading(replica, bytes)) && verifyLedger(replica);
}

/** Decoding all entries again would cost an idle sync up to a quarter of its time. */
async function verifyIfChanged(replica: Replica): Promise<boolean> {
  const { storage } = replica.ports;
  const read = (path: string): Uint8Array =>
    unlessBadSector(() => storage.readSync(path)) ?? new Uint8Array();
  const files = [LEDGER_LOG_PATH, ...LEDGER_INDEX_PATHS];
  const digest = sha256(concat(files.map((path) => sha256(read(path)))));
  if (equalBytes(digest, read(SOUND_PATH))) return false;
  if (await verifyLedger(replica)) return true;
  // A full or read-only disk must not keep the caller from recording damage.
  if (ledgerLossText(replica, await ledgerStoreOf(replica).open()) === null)
    await storage.replace(SOUND_PATH, digest, false).catch(rethrowIfBug);
  return false;
}

/** True if a larger ledger should be read now. Notes the time then. */
async function claimReading(
  { ports: { storage, clock } }: Replica,
  bytes: number,
): Promise<boolean> {
  const lastMs = Number(Buffer.from((await storage.read(READ_AT_PATH)) ?? []).toString()) || 0;
  const intervalMs = Math.min(SCRUB_PASS_MS, Math.ceil(bytes / HOURLY_BYTES) * SCRUB_INTERVAL_MS);
  if (Math.abs(clock.wallMs() - lastMs) < intervalMs) return false;
  await storage.replace(READ_AT_PATH, utf8(`${clock.wallMs()}\n`), false);
  return true;
}

/**
 * Checks every record and the index files. The ledger notes damage itself. Returns true if only an
 * index file was damaged, which needs no other copy.
 */
async function verifyLedger(replica: Replica): Promise<boolean> {
  try {
    await (await ledgerStoreOf(replica).open()).verify();
    return false;
  } catch (error) {
    if (!(error instanceof WnError) || error.code !== 'damage') throw error;
    return !isLedgerDamage(error);
  }
}

/** Finds damage in this copy's strong log. With `full`, also evaluates the whole log again. */
export async function checkLedger(replica: Replica, full: boolean): Promise<readonly LogProblem[]> {
  const { genesis, ports } = replica;
  const problem = (what: string, offset = 0): readonly LogProblem[] => [
    { file: LEDGER_LOG_PATH, offset, what, remedy: 'to fetch it from another copy: wn sync' },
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
