/** A mailbox as used by its two devices, over a connection to the relay. */
import { fromHex, toHex } from '../../core/bytes.js';
import type { Signer } from '../../core/model/crypto.js';
import { MAILBOX_ITEM_BYTES_MAX, MAILBOX_ITEMS_MAX } from '../../core/limits.js';
import type { MailItemInfo } from './boxes.js';
import {
  readRelayRecord,
  notARelayError,
  type GreetedConnection,
  type RelayConnection,
} from './client.js';
import { decodeMailItemList, ITEM_INFO_BYTES } from './mail.js';
import { signRelayProof } from './proof.js';
import type { MailboxKeys } from './seal.js';
import { encodeRecord, ITEM_ID_BYTES, RELAY_RECORD_KIND } from './wire.js';

export interface MailboxClient {
  /**
   * Returns the item's id once it is on the relay's disk. Throws `unreachable` with the reason
   * `full`.
   */
  put(item: Uint8Array): Promise<string>;
  /** Oldest first. */
  list(): Promise<readonly Pick<MailItemInfo, 'id' | 'bytes'>[]>;
  /** Returns null if the item is gone. */
  get(id: string): Promise<Uint8Array | null>;
  /** Removes an item. */
  acknowledge(id: string): Promise<void>;
}

/** An open mailbox as seen by one of its two devices. */
export interface MailboxSession {
  readonly mailbox: MailboxKeys;
  /** The seed of this device's key. */
  readonly seed: Uint8Array;
  readonly open: MailboxClient;
  /**
   * Items that were fetched and left there, so that they aren't fetched again in vain. The value is
   * a hash of the commits held then, since an item may become usable when more arrive.
   */
  readonly useless: Map<string, string>;
}

/** Lists the mailbox's items, oldest first. Also drops ids from `useless` that aren't listed. */
export async function listItemsAndPruneUseless({
  open,
  useless,
}: MailboxSession): ReturnType<MailboxClient['list']> {
  const lying = await open.list();
  const ids = new Set(lying.map(({ id }) => id));
  for (const id of useless.keys()) if (!ids.has(id)) useless.delete(id);
  return lying;
}

/** Proves the mailbox's key to the relay, and returns a client for it. Throws `unreachable`. */
export async function openMailbox(
  { connection, channel }: GreetedConnection,
  key: Signer,
): Promise<MailboxClient> {
  const proof = signRelayProof(key, RELAY_RECORD_KIND.box, channel);
  await ask(
    connection,
    RELAY_RECORD_KIND.ok,
    0,
    RELAY_RECORD_KIND.box,
    fromHex(key.publicKey),
    proof,
  );
  return {
    async put(item) {
      return toHex(
        await ask(connection, RELAY_RECORD_KIND.stored, ITEM_ID_BYTES, RELAY_RECORD_KIND.put, item),
      );
    },
    async list() {
      const body = await ask(
        connection,
        RELAY_RECORD_KIND.items,
        MAILBOX_ITEMS_MAX * ITEM_INFO_BYTES,
        RELAY_RECORD_KIND.list,
      );
      return decodeMailItemList(body);
    },
    async get(id) {
      const body = await ask(
        connection,
        RELAY_RECORD_KIND.item,
        MAILBOX_ITEM_BYTES_MAX,
        RELAY_RECORD_KIND.get,
        fromHex(id),
      );
      return body.byteLength === 0 ? null : body;
    },
    async acknowledge(id) {
      const signed = signRelayProof(key, RELAY_RECORD_KIND.ack, channel, fromHex(id));
      await ask(connection, RELAY_RECORD_KIND.ok, 0, RELAY_RECORD_KIND.ack, fromHex(id), signed);
    },
  };
}

/**
 * Sends a request and returns the body of its answer, which must have this kind and at most
 * `bytesMax` bytes.
 */
async function ask(
  connection: RelayConnection,
  kind: number,
  bytesMax: number,
  request: number,
  ...parts: readonly Uint8Array[]
): Promise<Uint8Array> {
  connection.send(encodeRecord(request, ...parts));
  const record = await readRelayRecord(connection, Math.max(bytesMax, 1));
  if (record.kind === kind) return record.body;
  throw notARelayError();
}
