/** Makes a starting point of this copy, for the runners that trust its device. */
import { signedLinksOf } from '../../caps/attenuate.js';
import { LARGE_FILE_BYTES } from '../../core/limits.js';
import type { Signer } from '../../core/model/crypto.js';
import type { CapId } from '../../core/model/ids.js';
import { chunkHashesOfBlobs, blobWritesInStrongChange, WANTED_CHUNK } from '../blobs/wanted.js';
import { repositoryFormat } from '../config/configFiles.js';
import { INDEX_VERSION, key, TABLE_NAMES } from '../index/tables.js';
import { LOGS_FOLDER } from '../log/segment.js';
import { hasUnerasedCommits } from '../purge/standIns.js';
import type { Replica } from '../replica.js';
import { blobWritesSince } from '../chunksForPeer.js';
import { advertisedLogHeads } from '../runs.js';
import {
  isSharedFile,
  LEDGER_FILES,
  PURGES_FOLDER,
  sharedRowTest,
} from '../index/startingPointContents.js';
import {
  countEndings,
  hasAllRights,
  PieceWriter,
  trustedSigners,
  type StartingPoint,
} from './pieces.js';

/** So many runners of one ticket don't come from a few jobs that have names of their own. */
const NAMED_RUNNERS_MAX = 16;

/**
 * How the jobs work that would trust a starting point of this device. Null if there are none. All
 * jobs with `--ticket` and one name are one device. So a second device with that ticket and name
 * shows that jobs join, and each makes a copy.
 */
export function kindOfTrustingJobs(replica: Replica): 'joining' | 'ticket' | null {
  const { authority, device, ports, tables } = replica;
  const nowMs = ports.clock.wallMs();
  if (!hasAllRights(replica, device)) return null;
  const namesByTicket = new Map<CapId | null, Set<string | null>>();
  for (const runner of tables.suffixes(key.table('runner'))) {
    const right = authority
      .capsInForce(runner, nowMs)
      .find(({ id }) =>
        trustedSigners(signedLinksOf(authority.chainOf(id) ?? [])).includes(device),
      );
    if (right === undefined) continue;
    const names = namesByTicket.getOrInsertComputed(right.cap.prf, () => new Set());
    const { name } = authority.deviceOf(runner);
    if (names.has(name) || names.size === NAMED_RUNNERS_MAX) return 'joining';
    names.add(name);
  }
  return namesByTicket.size > 0 ? 'ticket' : null;
}

/** Null while this copy lacks something, or still has purged content. Throws `too_large` and `busy`. */
export async function makeStartingPoint(
  replica: Replica,
  signer: Signer,
): Promise<StartingPoint | null> {
  if (!isSettled(replica)) return null;
  const { tables, ports } = replica;
  // This reads every commit, so it comes before the lock.
  const heads = advertisedLogHeads(replica.history);
  const writes = [...blobWritesSince(replica, [])];
  return replica.transact(async () => {
    const { genesis } = replica;
    if (genesis === null || !isSettled(replica)) return null;
    const writer = new PieceWriter(ports.deflate);
    const listed = await Promise.all(
      [LOGS_FOLDER, PURGES_FOLDER].map((at) => ports.storage.list(at)),
    );
    for (const name of [...listed.flat().filter(isSharedFile), ...LEDGER_FILES]) {
      const content = await ports.storage.read(name);
      if (content !== null) await writer.add({ kind: 'file', name, content });
    }
    const isShared = sharedRowTest();
    for (const table of TABLE_NAMES.filter((name) => name !== 'blob')) {
      for (const [name, content] of tables.prefix(key.table(table)))
        if (isShared(name)) await writer.add({ kind: 'row', name, content });
    }
    // A starting point has no chunks. Those of large files are fetched only if a file shows them.
    const { changes } = await ports.strong(0, genesis);
    const strong = changes.flatMap((change) => [...blobWritesInStrongChange(change)]);
    const all = [...writes, ...blobWritesSince(replica, heads), ...strong].map(({ ref }) => ref);
    const small = all.filter(({ size }) => size <= LARGE_FILE_BYTES);
    for (const hash of new Set(chunkHashesOfBlobs(replica.blobs, small)))
      await writer.add({ kind: 'row', name: key.blob(hash), content: WANTED_CHUNK });
    const format = repositoryFormat(ports.storage) ?? 1;
    const terms = { ws: replica.ws, indexVersion: INDEX_VERSION, format };
    return writer.sign({ ...terms, endings: countEndings(replica) }, signer);
  });
}

function isSettled({ tables, purges, strong, damage, knownDamage }: Replica): boolean {
  // The index points into the logs for imported texts, so a runner would lack those.
  if (knownDamage.state.segments.length > 0) return false;
  const isWaiting =
    tables.hasPrefix(key.table('pending')) || tables.hasPrefix(key.table('incomplete'));
  const isErasing =
    purges.isDue('logs') ||
    purges.isDue('ledger') ||
    strong.unreadOrders.length > 0 ||
    hasUnerasedCommits({ tables });
  return damage === null && !isWaiting && !isErasing;
}
