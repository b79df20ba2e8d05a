/**
 * Ed25519 by libsodium, which signs and verifies twice as fast as Node's OpenSSL. Loading libsodium
 * takes as long as 250 verifications, so a process only does it after that many. The package is
 * optional: without it, `crypto.ts` goes on with OpenSSL.
 */
import { createRequire } from 'node:module';
import { fromHex } from '../bytes.js';

interface Sodium {
  crypto_sign_detached(signature: Uint8Array, message: Uint8Array, secretKey: Uint8Array): void;
  crypto_sign_verify_detached(signature: Uint8Array, message: Uint8Array, key: Uint8Array): boolean;
  crypto_sign_ed25519_pk_to_curve25519(x25519: Uint8Array, ed25519: Uint8Array): void;
  crypto_scalarmult(shared: Uint8Array, secret: Uint8Array, theirs: Uint8Array): void;
}

export const USES_BEFORE_SODIUM = 250;

/**
 * A signature of 32 zero bytes whose point R has a part of order 2. RFC 8032 lets a verifier accept
 * or refuse it, and OpenSSL refuses it. All copies must agree on which commits are valid, so a
 * version of libsodium that accepts this signature isn't used.
 */
export const DISPUTED_SIGNATURE = {
  key: 'ef4f62f8479733ad879cfaced3c89a9c39dd4fc795ef2efa1c3eafe4d729a081',
  signature:
    'd07b3f636ea4e1caa0becf4c6af098abd8f4c89690c90e4935a2b564b30b779f' +
    'b6c1325b8f44638cb765267a5445bb51abefcf9e241e0990e1ec16fb45617e08',
} as const;

let uses = 0;
let loaded: Sodium | null = null;

/** Call this once for each signature or key agreement. Null while OpenSSL should do the work. */
export function sodiumIfWorthwhile(): Sodium | null {
  uses += 1;
  if (uses === USES_BEFORE_SODIUM) loaded = loadSodium();
  return loaded;
}

function loadSodium(): Sodium | null {
  try {
    const sodium = createRequire(import.meta.url)('sodium-universal') as Sodium;
    const [signature, key] = [DISPUTED_SIGNATURE.signature, DISPUTED_SIGNATURE.key].map(fromHex);
    return sodium.crypto_sign_verify_detached(signature!, new Uint8Array(32), key!) ? null : sodium;
  } catch {
    return null; // not installed, or not built for this system
  }
}
