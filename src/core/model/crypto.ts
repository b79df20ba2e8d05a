/**
 * The only file that calls cryptographic functions, besides `cpace.ts` and `sodium.ts`:
 *
 * - SHA-256 with a domain tag for each kind of content (FIPS 180-4), HMAC, and GMAC
 * - Ed25519 over a tagged hash (RFC 8032), with checks of public keys that OpenSSL leaves out
 * - X25519 (RFC 7748) and ChaCha20-Poly1305 (RFC 8439)
 */
import * as crypto from 'node:crypto';
import fastSha256 from 'fast-sha256';
import { cachedFromHex, fromHex, toHex, utf8 } from '../bytes.js';
import type { Canonical } from '../encoding/canonical.js';
import { withPrefixedEncoding } from '../encoding/cborWriter.js';
import { memoize } from '../collections.js';
import { WnError } from '../errors.js';
import { sodiumIfWorthwhile } from './sodium.js';

/** Domain tags. They keep a hash of one kind of content from passing for another kind. */
export type HashTag =
  | 'wn/roster-row/1'
  | 'wn/roster-proposal/1'
  | 'wn/commit/1'
  | 'wn/group/1'
  | 'wn/cap/1'
  | 'wn/log/1'
  | 'wn/moved-log/1'
  | 'wn/node/1'
  | 'wn/name/1'
  | 'wn/root/1'
  | 'wn/tag-moves/1'
  | 'wn/blob/1'
  | 'wn/view/1'
  | 'wn/frontier/1'
  | 'wn/tagged-files/1'
  | 'wn/part/1'
  | 'wn/file/1'
  | 'wn/ignore/1'
  | 'wn/owned-path/1'
  | 'wn/relay-listener/1'
  | 'wn/relay-caller/1'
  | 'wn/relay-name/1'
  | 'wn/relay-proof/1'
  | 'wn/relay-veil/1'
  | 'wn/mailbox-key/1'
  | 'wn/mailbox-id/1'
  | 'wn/mailbox-seal/1'
  | 'wn/program/1'
  | 'wn/runner/1'
  | 'wn/strong/1'
  | 'wn/strong-config/1'
  | 'wn/request/1'
  | 'wn/requests/1'
  | 'wn/entry/1'
  | 'wn/outcome/1'
  | 'wn/vote/1'
  | 'wn/fresh/1'
  | 'wn/recovery/1'
  | 'wn/move/1'
  | 'wn/appended/1'
  | 'wn/strong-value/1'
  | 'wn/purged-group/1'
  | 'wn/stand-in/1'
  | 'wn/loopback/1'
  | 'wn/lan-key/1'
  | 'wn/lan-workspace/1'
  | 'wn/lan-device/1'
  | 'wn/lan-veil/1'
  | 'wn/dht-listener/1'
  | 'wn/dht-caller/1'
  | 'wn/pair-place/1'
  | 'wn/pair-key/1'
  | 'wn/pair-session/1'
  | 'wn/pair-device/1'
  | 'wn/script-seed/1'
  | 'wn/starting-point/1'
  | 'wn/starting-point-pieces/1'
  | 'wn/storage-folder/1'
  | 'wn/storage-starts/1'
  | 'wn/storage-writer/1'
  | 'wn/storage-key-id/1'
  | 'wn/storage-segment/1'
  | 'wn/storage-branch/1'
  | 'wn/storage-keys/1'
  | 'wn/job-summary/1'
  | 'wn/job-summary-name/1'
  | 'wn/reserved-name/1'
  | 'wn/second-address/1'
  | 'wn/second-address-name/1'
  | 'wn/storage-keys-folder/1'
  | 'wn/storage-frame/1'
  | 'wn/storage-damage/1'
  | 'wn/storage-hint/1'
  | 'wn/storage-box/1'
  | 'wn/script-engine/1'
  | 'wn/records/1'
  | 'wn/report/1'
  | 'wn/report-place/1';

/** Up to this size, copying the parts together is faster than a hash object. */
const ONE_SHOT_BYTES_MAX = 16 * 1024;

/** More than the number of `HashTag`s, so the cache never overflows. */
const TAGS_MAX = 256;
const prefixOf = memoize(TAGS_MAX, (tag: HashTag) => utf8(`${tag}\0`));

/** SHA-256 of tag, one zero byte, then the parts in order. 32 bytes. */
export function hash(tag: HashTag, ...parts: readonly Uint8Array[]): Uint8Array {
  return fromHex(hashHex(tag, ...parts));
}

export function hashHex(tag: HashTag, ...parts: readonly Uint8Array[]): string {
  const joined = joinShort(tag, parts);
  return joined === null ? hashOfPieces(tag, parts) : sha256Hex(joined);
}

/** The same hash as `hashHex` gives, without all pieces in memory at once. */
export function hashOfPieces(tag: HashTag, pieces: Iterable<Uint8Array>): string {
  const state = crypto.createHash('sha256').update(prefixOf(tag));
  for (const piece of pieces) state.update(piece);
  return state.digest('hex');
}

/**
 * Loading `node:crypto` takes a tenth of `wn status`, which hashes only a few ids. So a process
 * hashes its first bytes in JavaScript.
 */
let bytesLeftInScript = 1024;

export function sha256Hex(bytes: Uint8Array): string {
  if (bytesLeftInScript >= 0) bytesLeftInScript -= bytes.byteLength;
  return bytesLeftInScript >= 0 ? toHex(fastSha256.hash(bytes)) : crypto.hash('sha256', bytes);
}

/** Hashes the canonical encoding of a value without keeping that encoding. Returns hex. */
export function hashEncodedHex(tag: HashTag, value: Canonical): string {
  return withPrefixedEncoding(prefixOf(tag), value, sha256Hex);
}

/** Like `hashEncodedHex`, but returns 32 bytes. */
export function hashEncoded(tag: HashTag, value: Canonical): Uint8Array {
  return withPrefixedEncoding(prefixOf(tag), value, sha256);
}

/**
 * Plain SHA-256 for Merkle trees as in RFC 6962, which have their own prefixes. Returns 32 bytes.
 */
export function sha256(bytes: Uint8Array): Uint8Array {
  // Decoding hex is more than twice as fast as having Node allocate a buffer for the digest.
  return fromHex(crypto.hash('sha256', bytes));
}

const joinRoom = Buffer.allocUnsafeSlow(ONE_SHOT_BYTES_MAX);

/**
 * Copies tag and parts into one buffer, which is valid until the next call. Returns null if they
 * are too long for copying to pay off.
 */
function joinShort(tag: HashTag, parts: readonly Uint8Array[]): Uint8Array | null {
  const prefix = prefixOf(tag);
  let length = prefix.byteLength;
  for (const part of parts) length += part.byteLength;
  if (length > ONE_SHOT_BYTES_MAX) return null;
  joinRoom.set(prefix);
  let at = prefix.byteLength;
  for (const part of parts) {
    joinRoom.set(part, at);
    at += part.byteLength;
  }
  return joinRoom.subarray(0, length);
}

/** HMAC-SHA-256 (RFC 2104) over tag, one zero byte, then the parts in order. 32 bytes. */
export function mac(tag: HashTag, key: Uint8Array, ...parts: readonly Uint8Array[]): Uint8Array {
  const state = crypto.createHmac('sha256', key).update(prefixOf(tag));
  for (const part of parts) state.update(part);
  return state.digest();
}

/**
 * GMAC (NIST SP 800-38D), several times as fast as SHA-256. Key and result have 16 bytes. While both
 * stay secret, nobody can find other bytes with the same result.
 */
export function secretChecksum(key: Uint8Array, bytes: Uint8Array): Uint8Array {
  const cipher = crypto.createCipheriv('aes-128-gcm', key, AEAD_NONCE).setAAD(bytes);
  cipher.final();
  return cipher.getAuthTag();
}

/** An incremental tagged hash, for content that is read in pieces. */
export function hasher(tag: HashTag): { update(part: Uint8Array): void; hex(): string } {
  const state = crypto.createHash('sha256').update(prefixOf(tag));
  return { update: (part) => void state.update(part), hex: () => state.digest('hex') };
}

/** A device's or ticket's key pair. `publicKey` is hex; the seed never leaves the closure. */
export interface Signer {
  readonly publicKey: string;
  /** 64 bytes over a tagged hash. */
  sign(tagged: Uint8Array): Uint8Array;
}

/** OpenSSL takes a millisecond to import a key, and each connection needs the device's several times. */
let lastSigner: { readonly seed: Uint8Array; readonly signer: Signer } | null = null;

/** From the 32-byte Ed25519 seed. */
export function signerFromSeed(seed: Uint8Array): Signer {
  if (seed.byteLength !== 32) throw new WnError('invalid', 'a key seed has 32 bytes');
  if (lastSigner === null || !crypto.timingSafeEqual(lastSigner.seed, seed))
    lastSigner = { seed: Uint8Array.from(seed), signer: importSigner(seed) };
  return lastSigner.signer;
}

function importSigner(seed: Uint8Array): Signer {
  const key = privateKey('Ed25519', seed);
  const publicKey = publicBytes(key);
  // Not a Buffer, whose memory other Buffers share.
  const secretForSodium = Uint8Array.of(...seed, ...publicKey);
  const sign = (tagged: Uint8Array): Uint8Array => {
    const sodium = sodiumIfWorthwhile();
    if (sodium === null) return crypto.sign(null, tagged, key);
    const signature = Buffer.allocUnsafe(64);
    sodium.crypto_sign_detached(signature, tagged, secretForSodium);
    return signature;
  };
  return { publicKey: toHex(publicKey), sign };
}

/** The bytes that PKCS #8 has before a private key (RFC 8410). */
const PKCS8 = {
  Ed25519: '302e020100300506032b657004220420',
  X25519: '302e020100300506032b656e04220420',
} as const;

type Curve = keyof typeof PKCS8;

function privateKey(curve: Curve, secret: Uint8Array): crypto.KeyObject {
  try {
    // Five times as fast as DER. Newer versions of Node.js refuse a JWK without its public key.
    const d = Buffer.from(secret).toString('base64url');
    return crypto.createPrivateKey({ key: { kty: 'OKP', crv: curve, d, x: '' }, format: 'jwk' });
  } catch {
    const key = Buffer.concat([fromHex(PKCS8[curve]), secret]);
    return crypto.createPrivateKey({ key, format: 'der', type: 'pkcs8' });
  }
}

/** JWK import is ten times as fast as DER. */
function publicKey(curve: Curve, bytes: Uint8Array): crypto.KeyObject {
  const x = Buffer.from(bytes).toString('base64url');
  return crypto.createPublicKey({ key: { kty: 'OKP', crv: curve, x }, format: 'jwk' });
}

/** The public key (32 bytes) that belongs to a private one. */
function publicBytes(key: crypto.KeyObject): Uint8Array {
  const jwk = crypto.createPublicKey(key).export({ format: 'jwk' });
  return Buffer.from(jwk.x ?? '', 'base64url');
}

const FIELD_PRIME = 2n ** 255n - 19n;

/**
 * The y-coordinates of points whose order divides 8, with the sign bit cleared. With such a key,
 * one signature verifies for every message, and OpenSSL accepts it.
 */
const SMALL_ORDER_Y = new Set([
  0n,
  1n,
  0x05fc536d880238b13933c6d305acdfd5f098eff289f4c345b027b2c28f95e826n,
  0x7a03ac9277fdc74ec6cc392cfa53202a0f67100d760b3cba4fd83d3d706a17c7n,
  FIELD_PRIME - 1n,
]);

/** Returns the reason why a public key (32 bytes, hex) is unusable, or null if it is fine. */
export function whyBadPublicKey(publicKey: string): string | null {
  if (!/^[0-9a-f]{64}$/.test(publicKey)) return 'not 32 bytes';
  const littleEndian = toHex(fromHex(publicKey).slice().reverse());
  const y = BigInt(`0x${littleEndian}`) & (2n ** 255n - 1n);
  if (y >= FIELD_PRIME) return 'not canonical';
  if (SMALL_ORDER_Y.has(y)) return 'of small order';
  return null;
}

const KEYS_CACHED_MAX = 1_024;
const isUsableKey = memoize(KEYS_CACHED_MAX, (hex: string) => whyBadPublicKey(hex) === null);
const verifyingKey = memoize(KEYS_CACHED_MAX, (hex: string) => publicKey('Ed25519', fromHex(hex)));

/**
 * Checks that `signer` (a public key in hex) signed `tagged`. Returns false for an unusable key.
 */
export function verify(signer: string, tagged: Uint8Array, signature: Uint8Array): boolean {
  if (signature.byteLength !== 64) return false;
  if (!isUsableKey(signer)) return false;
  try {
    // libsodium refuses some signatures that OpenSSL accepts, so only its yes is final.
    const sodium = sodiumIfWorthwhile();
    if (sodium?.crypto_sign_verify_detached(signature, tagged, cachedFromHex(signer))) return true;
    return crypto.verify(null, tagged, verifyingKey(signer), signature);
  } catch {
    return false; // the key is no point on the curve
  }
}

/**
 * The X25519 secret (32 bytes) that belongs to an Ed25519 seed (RFC 8032, 5.1.5, steps 1 and 2).
 */
export function x25519SecretFromSeed(seed: Uint8Array): Uint8Array {
  return crypto.createHash('sha512').update(seed).digest().subarray(0, 32);
}

/** The X25519 public key of a device's Ed25519 key (hex): u = (1 + y) / (1 - y), RFC 7748, 4.1. */
export function x25519PublicFromEd25519(publicKey: string): Uint8Array | null {
  if (whyBadPublicKey(publicKey) !== null) return null;
  const littleEndian = toHex(fromHex(publicKey).slice().reverse());
  const y = BigInt(`0x${littleEndian}`) & (2n ** 255n - 1n);
  const u = ((1n + y) * inverse(FIELD_PRIME + 1n - y)) % FIELD_PRIME;
  return fromHex(u.toString(16).padStart(64, '0')).reverse();
}

/** Modular inverse by Fermat's little theorem: a^(p-2). */
function inverse(value: bigint): bigint {
  let [result, base] = [1n, value % FIELD_PRIME];
  for (let power = FIELD_PRIME - 2n; power > 0n; power >>= 1n) {
    if (power & 1n) result = (result * base) % FIELD_PRIME;
    base = (base * base) % FIELD_PRIME;
  }
  return result;
}

/** The public key (32 bytes) of an X25519 secret. */
export function x25519PublicFromSecret(secret: Uint8Array): Uint8Array {
  return publicBytes(privateKey('X25519', secret));
}

/** X25519 key agreement: both sides compute the same 32 bytes. Returns null for a bad key. */
export function x25519SharedSecret(secret: Uint8Array, theirs: Uint8Array): Uint8Array | null {
  try {
    return crypto.diffieHellman({
      privateKey: privateKey('X25519', secret),
      publicKey: publicKey('X25519', theirs),
    });
  } catch {
    return null; // of small order, or not a key
  }
}

/** Like `x25519SharedSecret`, with a device's Ed25519 key (hex). Fast for thousands of devices. */
export function x25519SharedWithDevice(secret: Uint8Array, device: string): Uint8Array | null {
  const sodium = sodiumIfWorthwhile();
  if (sodium !== null && isUsableKey(device)) {
    const [converted, shared] = [new Uint8Array(32), new Uint8Array(32)];
    try {
      sodium.crypto_sign_ed25519_pk_to_curve25519(converted, fromHex(device));
      sodium.crypto_scalarmult(shared, secret, converted);
      return shared;
    } catch {
      // libsodium refuses some keys that OpenSSL accepts.
    }
  }
  const theirs = x25519PublicFromEd25519(device);
  return theirs && x25519SharedSecret(secret, theirs);
}

const AEAD = 'chacha20-poly1305';
const AEAD_NONCE = new Uint8Array(12);
export const AEAD_TAG_BYTES = 16;

/**
 * Encrypts with ChaCha20-Poly1305. Each key must be used only once, so the nonce is zero. The tag
 * comes last.
 */
export function encryptWithOneTimeKey(key: Uint8Array, plain: Uint8Array): Uint8Array {
  const cipher = crypto.createCipheriv(AEAD, key, AEAD_NONCE, { authTagLength: AEAD_TAG_BYTES });
  const sealed = cipher.update(plain);
  return Buffer.concat([sealed, cipher.final(), cipher.getAuthTag()]);
}

/**
 * Decrypts what `encryptWithOneTimeKey` returned. Returns null if the key is wrong or the bytes were changed.
 */
export function decryptWithOneTimeKey(key: Uint8Array, sealed: Uint8Array): Uint8Array | null {
  const end = sealed.byteLength - AEAD_TAG_BYTES;
  if (end < 0) return null;
  const cipher = crypto.createDecipheriv(AEAD, key, AEAD_NONCE, { authTagLength: AEAD_TAG_BYTES });
  cipher.setAuthTag(sealed.subarray(end));
  try {
    const plain = cipher.update(sealed.subarray(0, end));
    return Buffer.concat([plain, cipher.final()]);
  } catch {
    return null;
  }
}
