/**
 * Encoding of the relay protocol (docs/design/relay.md): a line of magic from each side, then records.
 * `hub.ts` and `client.ts` use it.
 *
 *   record = kind (1 byte) length (3 bytes, big-endian) body
 *
 *   01 LISTEN   key (32), proof (64)                        → OK, then OFFERs
 *   02 CONNECT  key (32), listener's name (32), proof (64)  → TOKEN
 *   03 JOIN     one-time key (32)                           → OK: the pipe begins
 *   04 BOX      key (32), proof (64)                        → OK
 *   05 PING                                                 → PONG
 *   06 PUT      item (1 to 262,144)                         → STORED, once it is safe
 *   07 LIST                                                 → ITEMS
 *   08 GET      item id (16)                                → ITEM; empty: none
 *   09 ACK      item id (16), proof (64)                    → OK; the item is gone
 *
 *   81 CHALLENGE  binding (1 byte: 0 none, 1 TLS exporter), nonce (32)
 *   83 OFFER      one-time key (32), for the listener
 *   84 TOKEN      one-time key (32), for the caller
 *   86 STORED     item id (16)
 *   87 ITEMS      for each, oldest first: item id (16), bytes (u32)
 *   88 ITEM       item
 *   89 NO         reason (1 byte), then the relay hangs up
 *
 * Neither side may send between JOIN and OK. A mailbox answers one request at a time.
 */
import { concat, utf8 } from '../../core/bytes.js';
import { assert } from '../../core/errors.js';
import { encodeHead } from '../../core/recordStream.js';

export const RELAY_MAGIC = utf8('wn-relay/1\n');
export const KEY_BYTES = 32;
export const SIGNATURE_BYTES = 64;
export const NONCE_BYTES = 32;
export const TOKEN_BYTES = 32;
export const ITEM_ID_BYTES = 16;

/** Kinds below 128 are from clients, the others from relays. */
export const RELAY_RECORD_KIND = {
  listen: 0x01,
  connect: 0x02,
  join: 0x03,
  box: 0x04,
  ping: 0x05,
  put: 0x06,
  list: 0x07,
  get: 0x08,
  ack: 0x09,
  challenge: 0x81,
  ok: 0x82,
  offer: 0x83,
  token: 0x84,
  pong: 0x85,
  stored: 0x86,
  items: 0x87,
  item: 0x88,
  no: 0x89,
} as const;

/** Reasons that a relay gives a client when it ends a connection. */
export const RELAY_REFUSAL = {
  /** Offline, not allowed or not answering. The same code for all, so that callers can't tell which. */
  unavailable: 1,
  /** The proof is invalid. */
  proof: 2,
  /** The client exceeds a limit. */
  tooMuch: 3,
  malformed: 4,
  /** The relay is about to stop. */
  draining: 5,
  /** Another connection now listens under the same key. */
  replaced: 6,
  tooSlow: 7,
  /** The mailbox is full, or the relay's space for all mailboxes. */
  full: 8,
  /** The relay itself failed. */
  failed: 9,
} as const;

export function encodeRecord(kind: number, ...parts: readonly Uint8Array[]): Uint8Array {
  const body = concat(parts);
  assert(
    body.byteLength < 2 ** 24,
    () => `the length of a relay record must fit 24 bits, got ${body.byteLength}`,
  );
  return concat([encodeHead(kind, body.byteLength), body]);
}
