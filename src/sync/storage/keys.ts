/**
 * The keys for segments, and the files that give them to members. A `keys` file is sealed for each
 * device, ticket and agent that may read the workspace. Its writer signs it, because the storage
 * could make one, too.
 *
 *   file = "wn-keys1" fresh key (32) count (u16) box… sealed body      ChaCha20-Poly1305, nonce 0
 *   box  = hint (8) sealed key of the body (48)                        one for each reader
 *   body = CBOR [[ws, name, key, [older key…], [reader…], writer], signature]
 *   s    = X25519(fresh key, reader's key)
 *   hint = first 8 bytes of HMAC("wn/storage-hint/1", s); a box has the key HMAC("wn/storage-box/1", s)
 *
 * Writers use a key only while all its readers still have the right to read. So the first sync
 * after a revocation makes a new one. Earlier segments stay as they are.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { concat, startsWithBytes, toHex, utf8 } from '../../core/bytes.js';
import {
  AEAD_TAG_BYTES,
  x25519SharedSecret,
  x25519SharedWithDevice,
  x25519PublicFromSecret,
  x25519SecretFromSeed,
  hash,
  mac,
  decryptWithOneTimeKey,
  encryptWithOneTimeKey,
  verify,
  type Signer,
} from '../../core/model/crypto.js';
import { orNull } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Rng } from '../../core/ports.js';
import { bytes, id, list, record, text, type Decoded } from '../../core/encoding/codec.js';

const MAGIC = utf8('wn-keys1');
const KEY_BYTES = 32;
const HINT_BYTES = 8;
const BOX_BYTES = HINT_BYTES + KEY_BYTES + AEAD_TAG_BYTES;
const BOXES_AT = MAGIC.byteLength + KEY_BYTES + 2;

/** An encryption key for segments. `readers` have it; `writers` signed a `keys` file with it. */
export interface StorageKey {
  /** Hex. */
  readonly key: string;
  readonly readers: readonly DeviceId[];
  /** Empty for an older key, which is only for reading. */
  readonly writers: readonly DeviceId[];
  /** True once a file has given it as an older key. That file's readers aren't in `readers`. */
  readonly isSuperseded?: boolean;
}

/** The content of a `keys` file. */
const CONTENT = record('content', {
  workspace: id('workspace'),
  /** The workspace's name. Untrusted text: escape it before printing. */
  name: text('name'),
  key: bytes('key', KEY_BYTES),
  older: list('older keys', bytes('key', KEY_BYTES)),
  readers: list('readers', id('reader')),
  writer: id('writer'),
});
export type OpenedKeys = Decoded<typeof CONTENT>;
export type KeysFileContent = Omit<OpenedKeys, 'writer'>;
const BODY = record('keys', { content: bytes('content'), signature: bytes('signature', 64) });

export function sealKeysFile(given: KeysFileContent, signer: Signer, rng: Rng): Uint8Array {
  const content = encodeCanonical(CONTENT.encode({ ...given, writer: signer.publicKey }));
  const signature = signer.sign(hash('wn/storage-keys/1', content));
  const body = encodeCanonical(BODY.encode({ content, signature }));
  const [bodyKey, fresh] = [rng.bytes(KEY_BYTES), rng.bytes(KEY_BYTES)];
  const boxes = given.readers.flatMap((reader) => {
    const agreed = x25519SharedWithDevice(fresh, reader);
    if (agreed === null) return [];
    return [hintOf(agreed), encryptWithOneTimeKey(boxKey(agreed), bodyKey)];
  });
  const count = Buffer.alloc(2);
  count.writeUInt16BE(boxes.length / 2);
  return concat([
    MAGIC,
    x25519PublicFromSecret(fresh),
    count,
    ...boxes,
    encryptWithOneTimeKey(bodyKey, body),
  ]);
}

const hintOf = (agreed: Uint8Array): Uint8Array =>
  mac('wn/storage-hint/1', agreed).subarray(0, HINT_BYTES);
const boxKey = (agreed: Uint8Array): Uint8Array => mac('wn/storage-box/1', agreed);

/**
 * Opens a `keys` file with the seed of a device or ticket. Returns null if it isn't sealed for it.
 * Also returns who signed it.
 */
export function unsealKeysFile(file: Uint8Array, seed: Uint8Array): OpenedKeys | null {
  if (file.byteLength < BOXES_AT || !startsWithBytes(file, MAGIC)) return null;
  const fresh = file.subarray(MAGIC.byteLength, MAGIC.byteLength + KEY_BYTES);
  const agreed = x25519SharedSecret(x25519SecretFromSeed(seed), fresh);
  if (agreed === null) return null;
  const bodyAt = BOXES_AT + BOX_BYTES * Buffer.from(file).readUInt16BE(BOXES_AT - 2);
  const hint = hintOf(agreed);
  for (let at = BOXES_AT; at < Math.min(bodyAt, file.byteLength); at += BOX_BYTES) {
    const box = file.subarray(at, at + BOX_BYTES);
    if (!startsWithBytes(box, hint)) continue;
    const bodyKey = decryptWithOneTimeKey(boxKey(agreed), box.subarray(HINT_BYTES));
    const body = bodyKey && decryptWithOneTimeKey(bodyKey, file.subarray(bodyAt));
    return body && orNull(() => decodeBody(body));
  }
  return null;
}

function decodeBody(body: Uint8Array): OpenedKeys | null {
  const { content, signature } = BODY.decode(decodeCanonical(body));
  const keys = CONTENT.decode(decodeCanonical(content));
  return verify(keys.writer, hash('wn/storage-keys/1', content), signature) ? keys : null;
}

/** Adds the keys of a file to those known. */
export function withKeysFromFile(
  known: readonly StorageKey[],
  { key, older, readers, writer }: OpenedKeys,
): readonly StorageKey[] {
  const found = older.reduce(
    (keys, each) =>
      withKey(keys, { key: toHex(each), readers: [], writers: [], isSuperseded: true }),
    known,
  );
  return withKey(found, { key: toHex(key), readers, writers: [writer] });
}

function withKey(known: readonly StorageKey[], added: StorageKey): readonly StorageKey[] {
  const same = known.find(({ key }) => key === added.key);
  if (same === undefined) return [...known, added];
  const merged = {
    ...same,
    ...added,
    readers: [...new Set([...same.readers, ...added.readers])],
    writers: [...new Set([...same.writers, ...added.writers])],
  };
  return known.map((each) => (each === same ? merged : each));
}

/**
 * The key for new segments. Null if a new one is needed. All devices choose the same. A writer knows
 * the key too, even if it has left itself out of the readers, as a revoked device does. But a runner
 * that has committed nothing passes keys on as a stranger, and a new key would lock out other such runners.
 */
export function currentKey(
  keys: readonly StorageKey[],
  mayRead: (device: DeviceId) => boolean,
  isKnown: (device: DeviceId) => boolean,
): StorageKey | null {
  const hasLostRight = (device: DeviceId): boolean => !mayRead(device) && isKnown(device);
  const good = keys.filter(
    ({ readers, writers, isSuperseded = false }) =>
      !isSuperseded &&
      writers.some(mayRead) &&
      !writers.some(hasLostRight) &&
      readers.every(mayRead),
  );
  return good.sort((a, b) => (a.key < b.key ? -1 : 1))[0] ?? null;
}
