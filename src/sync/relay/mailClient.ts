/** A mailbox as used by its two devices, over a connection to the relay. */
import { fromHex, toHex } from '../../core/bytes.js';
import type { Signer } from '../../core/model/crypto.js';
import { MAILBOX_ITEM_BYTES_MAX, MAILBOX_ITEMS_MAX } from '../../core/limits.js';
import type { MailItemInfo } from './boxes.js';
import { readRelayRecord, notARelayError, type GreetedConnection } from './client.js';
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

/** The record that answers each request. */
const ANSWERS = {
  box: { kind: 'ok', bytesMax: 0 },
  put: { kind: 'stored', bytesMax: ITEM_ID_BYTES },
  list: { kind: 'items', bytesMax: MAILBOX_ITEMS_MAX * ITEM_INFO_BYTES },
  get: { kind: 'item', bytesMax: MAILBOX_ITEM_BYTES_MAX },
  ack: { kind: 'ok', bytesMax: 0 },
} as const;

/** Proves the mailbox's key to the relay, and returns a client for it. Throws `unreachable`. */
export async function openMailbox(
  { connection, channel }: GreetedConnection,
  key: Signer,
): Promise<MailboxClient> {
  const ask = async (request: keyof typeof ANSWERS, ...parts: readonly Uint8Array[]) => {
    const { kind, bytesMax } = ANSWERS[request];
    connection.send(encodeRecord(RELAY_RECORD_KIND[request], ...parts));
    const record = await readRelayRecord(connection, Math.max(bytesMax, 1));
    if (record.kind === RELAY_RECORD_KIND[kind]) return record.body;
    throw notARelayError();
  };
  await ask('box', fromHex(key.publicKey), signRelayProof(key, RELAY_RECORD_KIND.box, channel));
  return {
    put: async (item) => toHex(await ask('put', item)),
    list: async () => decodeMailItemList(await ask('list')),
    async get(id) {
      const body = await ask('get', fromHex(id));
      return body.byteLength === 0 ? null : body;
    },
    async acknowledge(id) {
      const signed = signRelayProof(key, RELAY_RECORD_KIND.ack, channel, fromHex(id));
      await ask('ack', fromHex(id), signed);
    },
  };
}
