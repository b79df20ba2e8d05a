/** Connects a replica's purges to its ledger. Loaded only for a purge or a sweep. */
import { WriteAheadLog } from '../../consensus/driver/wal.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import {
  decodeLedgerRecord,
  encodeLedgerRecord,
  LEDGER_LOG_PATH,
} from '../../consensus/ledger/records.js';
import { listLostEntries } from '../../consensus/ledger/succession.js';
import { PENDING_REQUESTS_FOLDER } from '../../consensus/limits.js';
import {
  erasedEntries,
  eraseLostEntries,
  logWithStandIns,
  removeLedgerCaches,
  requestOfEntry,
  touchesPurged,
  type ErasedEntry,
} from '../../consensus/purge/eraseLedger.js';
import { isByPurger, readOrderReceipt } from '../../consensus/purge/orderReceipt.js';
import { decodeCapsOrNull } from '../../consensus/strong/authority.js';
import { standInOfEntry } from '../../consensus/strong/standIn.js';
import { decodeReceipt, encodeReceipt } from '../../consensus/receipts/receiptText.js';
import { genesisOf } from '../../consensus/strong/group.js';
import { decodeSignedRequest, parseSignedRequest } from '../../consensus/strong/request.js';
import type { Receipt, Request, SignedRequest } from '../../consensus/strong/types.js';
import { equalBytes, toHex, utf8 } from '../../core/bytes.js';
import { asArray, decodeCanonical } from '../../core/encoding/canonical.js';
import { nullOn, orNull, WnError } from '../../core/errors.js';
import { payloadsIn } from '../../core/model/frame.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import { standInHash, type StandInListing } from '../../core/model/purge.js';
import { decodeBlobRef, type BlobWrite } from '../../repo/blobs/api.js';
import type { PurgeLedgerPort } from '../../repo/purge/api.js';
import type { Replica } from '../../repo/replica.js';
import { keepSeatWhileReplacingLedger } from '../../repo/strong/api.js';
import { ledgerStoreOf, openLedger } from './ledger.js';
import { SET_ASIDE_FOLDER } from './ledgerDamage.js';
import { FORKS_FOLDER } from './ledgerForks.js';

/** A command holds the ledger's lock for a moment. A voter keeps it, and erases by itself. */
const LOCK_TIMEOUT_MS = 500;

export const purgeLedgerOf = (replica: Replica): PurgeLedgerPort => ({
  async readOrder(receipt) {
    const { order, signed, ...origin } = readOrderReceipt(replica.ws, receiptIn(receipt));
    // A revoked device can make up a receipt if a storage has ever decided.
    if (replica.genesis !== null) {
      const ledger = await openLedger(replica);
      const hasRight = isByPurger(ledger.state.group, { order, signed, timeMs: origin.timeMs });
      if ((!hasRight || isRequestRevoked(replica, signed)) && ledger.find(origin.id) === null)
        throw new WnError('invalid', 'a purge by a device whose right was revoked');
    }
    return { ...origin, targets: order.targets, standIns: order.standIns };
  },

  mayHaveDiverged(receipt, other) {
    const [one, two] = [receiptIn(receipt), receiptIn(other)];
    // A recovery changes the group's id. A storage that decides can lose entries without one.
    return one.group !== two.group || [one, two].every(({ proof }) => proof.certificate.appended);
  },

  async receiptOf(index) {
    return utf8(encodeReceipt(await (await openLedger(replica)).receipt(index)));
  },

  async listings(scope) {
    if (replica.genesis === null) return [];
    return [...erasedEntries(await openLedger(replica), scope)].map(listingOfEntry);
  },

  lostRecords: () => lostRecords(replica),

  async blobWritesBesideLedger() {
    const pending = (await pendingRequestsByFile(replica)).map(([, request]) => request);
    return [...pending, ...requestsIn(await lostRecords(replica))].flatMap(blobWritesOf);
  },

  purgedBlobRefsIn: (records) =>
    requestsIn(records)
      .flatMap(blobWritesOf)
      .flatMap(({ node, ref }) => (replica.purges.scope.nodes.has(node) ? ref : [])),

  async erase() {
    const { ports, purges } = replica;
    const store = ledgerStoreOf(replica);
    for (const [file, request] of await pendingRequestsByFile(replica))
      if (touchesPurged(request, Infinity, purges.scope)) await ports.storage.remove(file);
    await eraseLostEntries(ports.storage, purges.scope);
    // Other copies have these records, too.
    for (const folder of [SET_ASIDE_FOLDER, FORKS_FOLDER])
      for (const file of await ports.storage.list(folder)) await ports.storage.remove(file);
    // The ledger's caches may still have the outcomes of dropped entries.
    const hasDropped = (await listLostEntries(ports.storage)).length > 0;
    if (!hasDropped && listedEntries(replica, await store.open()).length === 0) return true;
    if (store.voter !== null) return false;
    const replaced = store.append(LOCK_TIMEOUT_MS, (ledger) => replaceLog(replica, ledger));
    return (await replaced.catch(nullOn('busy'))) !== null;
  },

  async eraseRecords(after, records) {
    const ledger = await openLedger(replica);
    let index = after;
    return records.map((payload) => {
      const record = decodeLedgerRecord(payload);
      if (record.record !== 'entry') return payload;
      const [entry] = ledger.entries(++index, index + 1, Infinity);
      const standIn = entry && standInOfEntry(entry);
      if (!standIn || equalBytes(entry.data, record.data)) return payload;
      // After a recovery, the same index may hold another entry.
      const isSame = toHex(ledger.hashInPlaceOf({ ...record, index })) === standIn.entryHash;
      const theirs = standInOfEntry(record);
      // Another device may know of a later purge than this one.
      const isLater = theirs !== null && !replica.purges.lists(theirs.entryHash, record.data);
      return isSame && !isLater ? encodeLedgerRecord({ record: 'entry', entry }) : payload;
    });
  },
});

/** Judges by the last capability of the request's chain that this copy knows. */
export function isRequestRevoked({ authority }: Replica, signed: SignedRequest): boolean {
  const { cap, caps } = parseSignedRequest(signed).request!;
  const ids = [...(decodeCapsOrNull(caps) ?? []).map(({ id }) => id), cap];
  const chain = ids.map((id) => authority.chainOf(id)).findLast((each) => each !== null);
  return chain !== undefined && authority.isRevoked(chain, null);
}

async function lostRecords({ ports: { storage } }: Replica): Promise<readonly Uint8Array[]> {
  const records: Uint8Array[][] = [];
  for (const { file } of await listLostEntries(storage))
    records.push(payloadsIn(await storage.read(file)));
  return records.flat();
}

function requestsIn(records: readonly Uint8Array[]): readonly Request[] {
  return records
    .map((payload) => orNull(() => decodeLedgerRecord(payload)))
    .flatMap((record) => (record?.record === 'entry' && requestOfEntry(record)) || []);
}

function blobWritesOf({ actions }: Request): readonly BlobWrite[] {
  return actions.flatMap((action) => {
    if (action.action !== 'set' || action.path[0] !== ATTRIBUTE.body) return [];
    const ref = decodeBlobRef(action.value ?? null);
    return ref === null ? [] : { node: action.node, ref };
  });
}

/** This device's undecided requests (`group/pendingRequests.ts`). */
async function pendingRequestsByFile({ ports }: Replica): Promise<(readonly [string, Request])[]> {
  const found: [string, Request][] = [];
  for (const file of await ports.storage.list(PENDING_REQUESTS_FOLDER)) {
    const bytes = await ports.storage.read(file);
    const signed = bytes && decodeSignedRequest(asArray(decodeCanonical(bytes), 'kept request')[1]);
    const request = signed && parseSignedRequest(signed).request;
    if (request) found.push([file, request]);
  }
  return found;
}

function receiptIn(bytes: Uint8Array): Receipt {
  try {
    return decodeReceipt(Buffer.from(bytes).toString());
  } catch (cause) {
    if (!(cause instanceof WnError)) throw cause;
    throw new WnError('invalid', `a purge that can’t be read: ${cause.message}`, { cause });
  }
}

export function listingOfEntry({ original, data }: ErasedEntry): StandInListing {
  return { original, standIn: standInHash(data) };
}

function listedEntries({ purges }: Replica, ledger: Ledger): readonly ErasedEntry[] {
  const erased = [...erasedEntries(ledger, purges.scope)];
  return erased.filter(({ original, data }) => purges.lists(original, data));
}

/** The log is replaced last, so that a kill leaves its originals to show that work is left. */
async function replaceLog(replica: Replica, ledger: Ledger): Promise<void> {
  const { ports, genesis } = replica;
  const { storage } = ports;
  const erased = listedEntries(replica, ledger);
  const log = await logWithStandIns(storage, ledger, genesisOf(genesis!), erased);
  if (log === null) return;
  if ((await storage.size('strong/raft')) !== null) await WriteAheadLog.compact(storage, ledger);
  ledgerStoreOf(replica).forget();
  await removeLedgerCaches(storage);
  for (const file of (await storage.temporaryFiles?.()) ?? [])
    if (/^strong\/[^/]+$/.test(file)) await storage.remove(file);
  await keepSeatWhileReplacingLedger(ports, () => storage.replace(LEDGER_LOG_PATH, log));
}
