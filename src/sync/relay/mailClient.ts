/** A mailbox as used by its two devices, over a connection to the relay. */
import { fromHex, toHex } from '../../core/bytes.js';
import type { Signer } from '../../core/model/crypto.js';
import { MAILBOX_ITEM_BYTES_MAX, MAILBOX_ITEMS_MAX } from '../../core/limits.js';
import type { ItemInfo } from './boxes.js';
import { nextRecord, noRelay, type GreetedConnection, type RelayConnection } from './client.js';
import { decodeItems, ITEM_INFO_BYTES } from './mail.js';
import { prove } from './proof.js';
import type { Mailbox } from './seal.js';
import { encodeRecord, ITEM_ID_BYTES, KIND } from './wire.js';

export interface OpenMailbox {
  /**
   * Returns the item's id once it is on the relay's disk. Throws `unreachable` with the reason
   * `full`.
   */
  put(item: Uint8Array): Promise<string>;
  /** Oldest first. */
  list(): Promise<readonly Pick<ItemInfo, 'id' | 'bytes'>[]>;
  /** Returns null if the item is gone. */
  get(id: string): Promise<Uint8Array | null>;
  /** Removes an item. */
  acknowledge(id: string): Promise<void>;
}

/** An open mailbox as seen by one of its two devices. */
export interface MailboxEnd {
  readonly mailbox: Mailbox;
  /** The seed of this device's key. */
  readonly seed: Uint8Array;
  readonly open: OpenMailbox;
  /**
   * Items that were fetched and left there, so that they aren't fetched again in vain. The value is
   * a hash of the commits held then, since an item may become usable when more arrive.
   */
  readonly useless: Map<string, string>;
}

/** Lists the mailbox's items, oldest first. Also drops ids from `useless` that aren't listed. */
export async function listItems({ open, useless }: MailboxEnd): ReturnType<OpenMailbox['list']> {
  const lying = await open.list();
  const ids = new Set(lying.map(({ id }) => id));
  for (const id of useless.keys()) if (!ids.has(id)) useless.delete(id);
  return lying;
}

/** Proves the mailbox's key to the relay, and returns a client for it. Throws `unreachable`. */
export async function openMailbox(
  { connection, channel }: GreetedConnection,
  key: Signer,
): Promise<OpenMailbox> {
  const proof = prove(key, KIND.box, channel);
  await ask(connection, KIND.ok, 0, KIND.box, fromHex(key.publicKey), proof);
  return {
    async put(item) {
      return toHex(await ask(connection, KIND.stored, ITEM_ID_BYTES, KIND.put, item));
    },
    async list() {
      const body = await ask(
        connection,
        KIND.items,
        MAILBOX_ITEMS_MAX * ITEM_INFO_BYTES,
        KIND.list,
      );
      return decodeItems(body);
    },
    async get(id) {
      const body = await ask(connection, KIND.item, MAILBOX_ITEM_BYTES_MAX, KIND.get, fromHex(id));
      return body.byteLength === 0 ? null : body;
    },
    async acknowledge(id) {
      const signed = prove(key, KIND.ack, channel, fromHex(id));
      await ask(connection, KIND.ok, 0, KIND.ack, fromHex(id), signed);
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
  const record = await nextRecord(connection, Math.max(bytesMax, 1));
  if (record.kind === kind) return record.body;
  throw noRelay();
}
