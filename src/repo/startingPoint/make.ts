/** Makes a starting point of this copy, for the runners that trust its device. */
import { signedLinksOf } from '../../caps/attenuate.js';
import { LARGE_FILE_BYTES } from '../../core/limits.js';
import type { Signer } from '../../core/model/crypto.js';
import { chunkHashesOfBlobs, blobRefsInStrongChanges, WANTED_CHUNK } from '../blobs/wanted.js';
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

/** True if this device may do everything, and the ticket of some runner descends from it. */
export function hasTrustingRunner(replica: Replica): boolean {
  const { authority, device, ports, tables } = replica;
  const nowMs = ports.clock.wallMs();
  if (!hasAllRights(replica, device)) return false;
  for (const [at] of tables.prefix(key.table('runner'))) {
    for (const { id } of authority.capsInForce(at.slice(2), nowMs))
      if (trustedSigners(signedLinksOf(authority.chainOf(id) ?? [])).includes(device)) return true;
  }
  return false;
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
    const refs = [...writes, ...blobWritesSince(replica, heads)].map(({ ref }) => ref);
    const all = [...refs, ...blobRefsInStrongChanges(changes)];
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
