/**
 * Digests of sessions and bundles. Both sides use them to check that they saw the same bytes in the
 * same order. They need no signature, because the channel is authenticated.
 */
import { encodeCanonical } from '../../core/encoding/canonical.js';
import { hash, type HashTag } from '../../core/model/crypto.js';
import { fromHex, utf8 } from '../../core/bytes.js';

/** Reuses the hash tag of file content. `DOMAIN` keeps these digests apart from file hashes. */
const TAG: HashTag = 'wn/file/1';
const DOMAIN = utf8('wn/sync/1\0');

/** The digest before the first frame: 32 zero bytes. */
export const INITIAL_DIGEST: Uint8Array = new Uint8Array(32);

/** Returns the digest after one more frame. */
export function extendDigest(digest: Uint8Array, frame: Uint8Array): Uint8Array {
  return hash(TAG, DOMAIN, digest, frame);
}

/**
 * Returns the bytes that replace a BLOB frame in a session's digest. The receiver checks the blob's
 * own hash anyway. Hashing it twice would take a third of a large file's transfer time.
 */
export function blobDigestInput(hash: string, bytes: Uint8Array | null): Uint8Array {
  return encodeCanonical([fromHex(hash), bytes === null ? null : bytes.byteLength]);
}

/**
 * Returns the digest for END and DONE: the stream together with both greetings, which contain
 * versions and nonces. So a recorded stream is never valid in another session.
 */
export function digestWithGreetings(
  greetings: readonly Uint8Array[],
  stream: Uint8Array,
): Uint8Array {
  return hash(TAG, DOMAIN, encodeCanonical([...greetings, stream]));
}
