/**
 * A synced copy of the index, so that the first command after a reboot folds only the newest commits.
 *
 *   index/copy-<generation>   the index's file as it was then, followed by any later writes
 *   index/copy                names that file, with its receipt and what the index depended on
 *
 * The label is replaced last, so a power cut leaves the old copy or the new one.
 */
import { toHex } from '../core/bytes.js';
import { decodeCanonical, encodeCanonical } from '../core/encoding/canonical.js';
import { bytes, record, text } from '../core/encoding/codec.js';
import { orNull, WnError } from '../core/errors.js';
import type { Storage } from '../core/ports.js';
import { readConfig, type Config } from './config/configFiles.js';
import { PurgeOrders } from './history/purgeOrders.js';
import { INDEX_VERSION, key, type TableName } from './index/tables.js';
import type { ReplicaState, ReplicaStatePorts } from './replicaState.js';

const LABEL_PATH = 'index/copy';
const LABEL = record('label', {
  file: text('file'),
  receipt: bytes('receipt'),
  basis: text('basis'),
});

const numberOf = (table: TableName): number => parseInt(key.table(table), 16);
const NODE_TABLE = numberOf('node');
const TEXT_TABLES = (
  ['text', 'strongText', 'formerText', 'checkpoint', 'checkpointText', 'earlierText'] as const
).map(numberOf);

/**
 * Only these rows are worth compressing. The others are mostly ids, and are read far more often.
 * A long record of a worknode usually holds a small file's whole content.
 */
function holdsText(storedKey: Uint8Array, isLong: boolean): boolean {
  const table = storedKey[0]!;
  return TEXT_TABLES.includes(table) || (isLong && table === NODE_TABLE);
}

/** Needs the writer lock. The old copy stays if the disk refuses a new one. */
export async function saveIndexCopy({
  ports,
  tables,
  config,
  purges,
}: ReplicaState): Promise<void> {
  const { storage, indexFiles } = ports;
  let file = `${LABEL_PATH}-${toHex(tables.get(key.meta('generation')) ?? new Uint8Array())}`;
  // The label may name a copy of the same generation, which must stay until the new one is durable.
  if ((await storage.size(file)) !== null) file += '-2';
  const basis = basisOf(config, purges);
  const receipt = (await indexFiles?.save(file, holdsText)) ?? null;
  if (receipt === null) return storage.remove(file);
  await storage.replace(LABEL_PATH, encodeCanonical(LABEL.encode({ file, receipt, basis })));
  await removeIndexCopies(storage, [LABEL_PATH, file]);
}

/** Puts the copy in the index's place, if it is intact. The caller checks it with `fitsRepository`. */
export async function restoreIndexCopy({
  storage,
  indexFiles,
}: ReplicaStatePorts): Promise<boolean> {
  const stored = await storage.read(LABEL_PATH);
  const label = stored && orNull(() => LABEL.decode(decodeCanonical(stored)));
  if (label === null || indexFiles === undefined) return false;
  if (!(await storage.list('index')).includes(label.file)) return false;
  if (label.basis !== basisOf(await readConfig(storage), new PurgeOrders(storage))) return false;
  return indexFiles.restore(label.file, label.receipt);
}

/** Durable once resolved. */
export async function removeIndexCopies(
  storage: Storage,
  kept: readonly string[] = [],
): Promise<void> {
  for (const file of await storage.list('index'))
    if (file.startsWith(LABEL_PATH) && !kept.includes(file)) await storage.remove(file);
}

/** What an index depends on, apart from logs, ledger and chunks. */
export function basisOf(config: Config, purges: PurgeOrders): string {
  const { workspace, device, oldVersionsUpToMs, omittedFolders, chosenFolders } = config;
  return JSON.stringify([
    INDEX_VERSION,
    workspace,
    device,
    purges.all.length,
    oldVersionsUpToMs,
    omittedFolders,
    ...(chosenFolders ?? []),
  ]);
}

/** Checks that the repository still has all that an index from an earlier time has folded. */
export async function fitsRepository(replica: ReplicaState): Promise<boolean> {
  const { history, blobs } = replica;
  try {
    // Throws unless the commit with this id is at this position. The id covers all earlier commits.
    for (const log of history.allLogs()) {
      const { seq } = log.stored;
      if (seq >= log.firstSeq) history.commitOnce({ log: history.logIdOf(log), seq });
    }
    return (await fitsLedger(replica)) && (await blobs.hasIndexedFiles());
  } catch (error) {
    if (error instanceof WnError) return false;
    throw error;
  }
}

export async function fitsLedger({ strong, genesis, ports }: ReplicaState): Promise<boolean> {
  if (strong.index === 0) return true;
  if (genesis === null) return false;
  const last = strong.history.lastChange();
  const { index, changes } = await ports.strong((last?.index ?? 1) - 1, genesis);
  const stored = changes.findLast((change) => change.index <= strong.index);
  return (
    index >= strong.index && stored?.index === last?.index && stored?.request === last?.request
  );
}
