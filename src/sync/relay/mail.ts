/** Encoding of mailbox requests and their answers as records. */
import { concat, fromHex, toHex, bufferOf } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import type { MailItemInfo, MailAnswer, MailRequest } from './boxes.js';
import { encodeRecord, ITEM_ID_BYTES, RELAY_RECORD_KIND } from './wire.js';
import type { StreamRecord } from '../../core/recordStream.js';

/** Size of an item in a list: its id, and its length as u32. */
export const ITEM_INFO_BYTES = ITEM_ID_BYTES + 4;

/** Returns null for other records. The caller must check the signature of an ACK. */
export function decodeMailRequest({ kind, body }: StreamRecord): MailRequest | null {
  if (kind === RELAY_RECORD_KIND.put) return { type: 'put', bytes: body };
  if (kind === RELAY_RECORD_KIND.list) return { type: 'list' };
  if (kind === RELAY_RECORD_KIND.get) return { type: 'get', item: toHex(body) };
  if (kind === RELAY_RECORD_KIND.ack)
    return { type: 'ack', item: toHex(body.subarray(0, ITEM_ID_BYTES)) };
  return null;
}

/** `full` and `failed` are sent as refusals, which end the connection. */
export function encodeMailAnswer(
  answer: Exclude<MailAnswer, { type: 'full' | 'failed' }>,
): Uint8Array {
  switch (answer.type) {
    case 'stored':
      return encodeRecord(RELAY_RECORD_KIND.stored, fromHex(answer.item));
    case 'items':
      return encodeRecord(RELAY_RECORD_KIND.items, ...answer.items.map(encodeInfo));
    case 'item':
      // An empty item means that it is gone or never existed.
      return encodeRecord(RELAY_RECORD_KIND.item, answer.bytes ?? new Uint8Array());
    case 'done':
      return encodeRecord(RELAY_RECORD_KIND.ok);
  }
}

function encodeInfo({ id, bytes }: MailItemInfo): Uint8Array {
  const size = Buffer.alloc(4);
  size.writeUInt32BE(bytes);
  return concat([fromHex(id), size]);
}

/** Decodes a list of ids and sizes. Throws `invalid`. */
export function decodeMailItemList(
  body: Uint8Array,
): readonly Pick<MailItemInfo, 'id' | 'bytes'>[] {
  if (body.byteLength % ITEM_INFO_BYTES !== 0) throw new WnError('invalid', 'a list cut short');
  return Array.from({ length: body.byteLength / ITEM_INFO_BYTES }, (_, index) => {
    const at = index * ITEM_INFO_BYTES;
    return {
      id: toHex(body.subarray(at, at + ITEM_ID_BYTES)),
      bytes: bufferOf(body).readUInt32BE(at + ITEM_ID_BYTES),
    };
  });
}
