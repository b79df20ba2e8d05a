/**
 * Encrypts the items of a mailbox: parts of a bundle, padded and sealed for one device. The key
 * combines two X25519 agreements (RFC 7748):
 *
 * - A fresh key with the reader's key. Stealing the sender's key later doesn't reveal earlier
 * items.
 * - The two devices' own keys. So only these two can have made the item.
 *
 *   item  = fresh key (32) ciphertext tag (16)         ChaCha20-Poly1305, nonce 0
 *   plain = deposit (16) index (u16) count (u16) length (u32) bytes zeros…
 */
import { concat, fromHex } from '../../core/bytes.js';
import {
  AEAD_TAG_BYTES,
  x25519SharedSecret,
  x25519PublicFromEd25519,
  x25519PublicFromSecret,
  x25519SecretFromSeed,
  hash,
  decryptWithOneTimeKey,
  encryptWithOneTimeKey,
  signerFromSeed,
  type Signer,
} from '../../core/model/crypto.js';
import { assert, orNull } from '../../core/errors.js';
import type { DeviceId, WorkspaceId } from '../../core/model/ids.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import {
  MAILBOX_ITEM_BYTES_MAX,
  MAILBOX_ITEM_BYTES_MIN,
  SYNC_FRAME_BYTES_MAX,
} from '../../core/limits.js';
import type { Rng } from '../../core/ports.js';
import { decodeMessage } from '../session/frames.js';
import { vectorEntries, vectorOf } from '../session/have.js';
import { HavePageAssembler, encodeHavePages } from '../session/havePages.js';
import type { AdvertisedLogHead } from '../session/store.js';

/** A part of a deposit. */
export interface DepositPart {
  /** 16 random bytes, the same for all parts. */
  readonly deposit: Uint8Array;
  readonly index: number;
  readonly count: number;
  readonly bytes: Uint8Array;
}

const DEPOSIT_BYTES = 16;
const HEAD_BYTES = DEPOSIT_BYTES + 8;
const FRESH_BYTES = 32;
const OVERHEAD_BYTES = FRESH_BYTES + HEAD_BYTES + AEAD_TAG_BYTES;
export const PART_BYTES_MAX = MAILBOX_ITEM_BYTES_MAX - OVERHEAD_BYTES;

/** A mailbox for one direction between two devices of a workspace. Both can compute it. */
export interface MailboxKeys {
  /** The key of the mailbox, held by both devices. The hash of its public key is the mailbox's id. */
  readonly key: Signer;
  readonly from: DeviceId;
  readonly to: DeviceId;
  /** The secret that the two devices' own keys agree on. */
  readonly agreed: Uint8Array;
}

/**
 * Derives the keys of the mailbox from one device to another. `seed` is the secret of this device,
 * which is one of the two. Returns null if the other device's key is invalid.
 */
export function deriveMailboxKeys(
  seed: Uint8Array,
  from: DeviceId,
  to: DeviceId,
  workspace: WorkspaceId,
): MailboxKeys | null {
  const own = signerFromSeed(seed).publicKey;
  const other = x25519PublicFromEd25519(own === from ? to : from);
  const agreed = other === null ? null : x25519SharedSecret(x25519SecretFromSeed(seed), other);
  if (agreed === null) return null;
  const parts = [agreed, fromHex(from), fromHex(to), fromHex(workspace)];
  return { key: signerFromSeed(hash('wn/mailbox-key/1', ...parts)), from, to, agreed };
}

/**
 * Returns an item of at most `MAILBOX_ITEM_BYTES_MAX`. Padding to a few sizes hides the content's
 * length.
 */
export function sealDepositPart(mailbox: MailboxKeys, part: DepositPart, rng: Rng): Uint8Array {
  const fresh = rng.bytes(FRESH_BYTES);
  const freshPublicKey = x25519PublicFromSecret(fresh);
  const reader = x25519PublicFromEd25519(mailbox.to);
  const key =
    reader === null ? null : sealKey(mailbox, x25519SharedSecret(fresh, reader), freshPublicKey);
  assert(key !== null, 'the recipient of a mailbox must have a valid public key');
  const head = Buffer.alloc(8);
  head.writeUInt16BE(part.index, 0);
  head.writeUInt16BE(part.count, 2);
  head.writeUInt32BE(part.bytes.byteLength, 4);
  const plain = concat([part.deposit, head, part.bytes]);
  const size = paddedSize(plain.byteLength + FRESH_BYTES + AEAD_TAG_BYTES);
  const zeros = new Uint8Array(size - FRESH_BYTES - AEAD_TAG_BYTES - plain.byteLength);
  return concat([freshPublicKey, encryptWithOneTimeKey(key, concat([plain, zeros]))]);
}

/** Returns null if the item wasn't sealed for this mailbox. `seed` is the reader's. */
export function unsealDepositPart(
  mailbox: MailboxKeys,
  seed: Uint8Array,
  item: Uint8Array,
): DepositPart | null {
  if (item.byteLength < OVERHEAD_BYTES || item.byteLength > MAILBOX_ITEM_BYTES_MAX) return null;
  const freshPublicKey = item.subarray(0, FRESH_BYTES);
  const key = sealKey(
    mailbox,
    x25519SharedSecret(x25519SecretFromSeed(seed), freshPublicKey),
    freshPublicKey,
  );
  const plain = key === null ? null : decryptWithOneTimeKey(key, item.subarray(FRESH_BYTES));
  if (plain === null) return null;
  const head = Buffer.from(plain.buffer, plain.byteOffset + DEPOSIT_BYTES, 8);
  const [index, count, length] = [head.readUInt16BE(0), head.readUInt16BE(2), head.readUInt32BE(4)];
  if (index >= count || length > plain.byteLength - HEAD_BYTES) return null;
  const bytes = plain.subarray(HEAD_BYTES, HEAD_BYTES + length);
  return { deposit: plain.subarray(0, DEPOSIT_BYTES), index, count, bytes };
}

function sealKey(
  { key, agreed }: MailboxKeys,
  fresh: Uint8Array | null,
  freshPublicKey: Uint8Array,
): Uint8Array | null {
  if (fresh === null) return null;
  return hash('wn/mailbox-seal/1', agreed, fresh, freshPublicKey, fromHex(key.publicKey));
}

function paddedSize(bytes: number): number {
  let size = MAILBOX_ITEM_BYTES_MIN;
  while (size < bytes) size *= 2;
  assert(
    size <= MAILBOX_ITEM_BYTES_MAX,
    () => `a mailbox item has at most ${MAILBOX_ITEM_BYTES_MAX} bytes, got ${size}`,
  );
  return size;
}

// Receipts: the reader of a mailbox leaves its vector there for the sender. Only the two devices can
// create one, and only the sender can read it. The relay could repeat an old receipt. Then the
// sender sends more than needed.

/** Returns null if the vector doesn't fit an item, which takes thousands of logs. */
export function sealReceipt(
  mailbox: MailboxKeys,
  have: readonly AdvertisedLogHead[],
  rng: Rng,
): Uint8Array | null {
  const bytes = concat(encodeHavePages(vectorOf(have), null).map(encodeRecord));
  if (bytes.byteLength > PART_BYTES_MAX) return null;
  const back = { ...mailbox, from: mailbox.to, to: mailbox.from };
  return sealDepositPart(back, { deposit: rng.bytes(16), index: 0, count: 1, bytes }, rng);
}

/** Returns null if the item isn't a receipt. `seed` is that of the mailbox's sender. */
export function unsealReceipt(
  mailbox: MailboxKeys,
  seed: Uint8Array,
  item: Uint8Array,
): readonly AdvertisedLogHead[] | null {
  const part = unsealDepositPart(mailbox, seed, item);
  return part && orNull(() => readHave(part.bytes));
}

function readHave(bytes: Uint8Array): readonly AdvertisedLogHead[] | null {
  const reader = new HavePageAssembler();
  for (let at = 0; ;) {
    const read = readRecord(bytes, at, SYNC_FRAME_BYTES_MAX);
    const page = read.ok ? decodeMessage(read.payload) : null;
    if (!read.ok || page?.type !== 'have') return null;
    const vector = reader.add(page);
    if (vector !== null) return vectorEntries(vector.delta);
    at = read.next;
  }
}
