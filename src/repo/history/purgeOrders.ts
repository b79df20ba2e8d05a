/**
 * The purge orders that this copy has accepted, and how far it has carried them out. They are kept
 * outside of the ledger, because a stand-in must count before the ledger has arrived, and after a
 * recovery has dropped its order.
 *
 *   purges/orders   = record(CBOR [id, index, time, author, targets])…
 *   purges/ID       = CBOR [receipt, [[original, stand-in]…]]
 *   purges/STEP     = the number of orders for which that step is done, in decimal
 */
import { concat, utf8 } from '../../core/bytes.js';
import { pushTo } from '../../core/collections.js';
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { bytes, hex, record, uint, type Decoded } from '../../core/encoding/codec.js';
import { assert, orNull, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import { FORMAT_WITH_PURGES } from '../../core/model/op.js';
import {
  PURGE_TARGETS_CODEC,
  purgeScopeOf,
  STAND_INS_CODEC,
  standInHash,
  type PurgeScope,
} from '../../core/model/purge.js';
import { say } from '../../core/phrase.js';
import type { Storage } from '../../core/ports.js';
import { raiseRepositoryFormat } from '../config/configFiles.js';

const ORDERS = 'purges/orders';

const ACCEPTED = record('accepted order', {
  /** The id of its request. */
  id: hex('request'),
  index: uint('index'),
  timeMs: uint('time'),
  author: hex('author'),
  targets: PURGE_TARGETS_CODEC,
});
export type AcceptedOrder = Decoded<typeof ACCEPTED>;

const DETAILS = record('order', { receipt: bytes('receipt'), standIns: STAND_INS_CODEC });
export type OrderDetails = Decoded<typeof DETAILS>;

/** The ledger's file is in `strong/`, so that a ledger which is fetched again is checked again. */
const STEP_FILES = { ledger: 'strong/erased', logs: 'purges/logs', files: 'purges/files' } as const;
export type ErasureStep = keyof typeof STEP_FILES;

export class PurgeOrders {
  /** In the order of their acceptance. */
  all: readonly AcceptedOrder[] = [];
  scope: PurgeScope = purgeScopeOf([]);
  /** Set while this process sends the parts of one purge, so that it erases only once. */
  isOrdering = false;
  private file: Uint8Array = new Uint8Array();
  private listings: Map<string, string[]> | null = null;

  /** Without a storage, there are no orders. */
  constructor(private readonly storage?: Storage) {
    this.refresh();
  }

  get isEmpty(): boolean {
    return this.all.length === 0;
  }

  /** Reads the orders that other processes have accepted. Throws `damage`. */
  refresh(): void {
    const added = this.storage?.readSync(ORDERS, this.file.byteLength) ?? null;
    if (added === null || added.byteLength === 0) return;
    const all = [...this.all];
    for (let at = 0; at < added.byteLength;) {
      const read = readRecord(added, at);
      if (!read.ok) throw damaged(ORDERS);
      all.push(ACCEPTED.decode(decodeCanonical(read.payload)));
      at = read.next;
    }
    this.file = concat([this.file, added]);
    this.all = all;
    this.scope = purgeScopeOf(all);
    this.listings = null;
  }

  has(id: string): boolean {
    return this.all.some((order) => order.id === id);
  }

  /** Throws `damage`. */
  details({ id }: AcceptedOrder): OrderDetails {
    const bytes = this.disk.readSync(`purges/${id}`);
    const details = bytes && orNull(() => DETAILS.decode(decodeCanonical(bytes)));
    if (details === null) throw damaged(`purges/${id}`);
    return details;
  }

  /** True if some order lists a stand-in for this original. */
  replaces(original: string): boolean {
    return this.listed().has(original);
  }

  lists(original: string, standIn: Uint8Array): boolean {
    return this.listsHash(original, standInHash(standIn));
  }

  listsHash(original: string, hash: string): boolean {
    return this.listed().get(original)?.includes(hash) === true;
  }

  private listed(): ReadonlyMap<string, readonly string[]> {
    if (this.listings !== null) return this.listings;
    const listings = new Map<string, string[]>();
    for (const { original, standIn } of this.all.flatMap((order) => this.details(order).standIns))
      pushTo(listings, original, standIn);
    return (this.listings = listings);
  }

  /** Needs the writer lock. Durable once resolved. */
  async add(order: AcceptedOrder, details: OrderDetails): Promise<void> {
    const { disk } = this;
    await raiseRepositoryFormat(disk, FORMAT_WITH_PURGES);
    await disk.replace(`purges/${order.id}`, encodeCanonical(DETAILS.encode(details)));
    await disk.replace(ORDERS, [this.file, encodeRecord(encodeCanonical(ACCEPTED.encode(order)))]);
    this.refresh();
  }

  /** The number of orders for which a step is done. */
  doneCount(step: ErasureStep): number {
    const text = Buffer.from(this.disk.readSync(STEP_FILES[step]) ?? []).toString();
    return Number(text) || 0;
  }

  isDue(step: ErasureStep): boolean {
    return !this.isEmpty && this.doneCount(step) < this.all.length;
  }

  noteDone(step: ErasureStep): Promise<void> {
    return this.disk.replace(STEP_FILES[step], utf8(`${this.all.length}\n`));
  }

  /** Call this before the ledger is replaced, so that its dropped entries get erased, too. */
  async noteLedgerDue(): Promise<void> {
    if (!this.isEmpty) await this.disk.remove(STEP_FILES.ledger);
  }

  private get disk(): Storage {
    assert(this.storage !== undefined, 'purge orders need a storage');
    return this.storage;
  }
}

export function hasDamagedOrders(storage: Storage): boolean {
  const read = orNull(() => {
    const orders = new PurgeOrders(storage);
    return orders.all.map((order) => orders.details(order));
  });
  return read === null;
}

/**
 * Needs the writer lock, and a new index afterwards. That brings the orders back from the ledger, and
 * a sync brings those that the ledger lacks.
 */
export async function removeOrders(storage: Storage): Promise<void> {
  // The list goes last, so that a repair after a kill still finds the damage.
  for (const file of await storage.list('purges'))
    if (/^purges\/([0-9a-f]+|logs)$/.test(file)) await storage.remove(file);
  await storage.remove(ORDERS);
}

function damaged(file: string): WnError {
  return new WnError('damage', `the record of a purge (${file}) is damaged; nothing was changed`, {
    hint: say`to fetch it again: ${wn('fsck', { repair: true })}`,
    details: { file },
  });
}
