/**
 * Keys and proofs for relays. None of the keys is a device's own, so the relay learns nothing about
 * device and workspace unless it knows both already.
 *
 * A proof is a signature over the relay's nonce and, with TLS at both ends, over its exporter (RFC
 * 9266). So a relay can't reuse a client's proof at another relay.
 */
import { fromHex, toHex, utf8 } from '../../core/bytes.js';
import { hash, signerFromSeed, verify, type Signer } from '../../core/model/crypto.js';
import type { DeviceId, WorkspaceId } from '../../core/model/ids.js';

/**
 * The data that a proof is bound to: the relay's nonce, and the TLS exporter (32 bytes) if there is
 * one.
 */
export interface ChannelBinding {
  readonly nonce: Uint8Array;
  readonly exporter: Uint8Array | null;
}

/**
 * Returns the key under which a device listens for a workspace. Callers must be able to compute it,
 * so all members have it. A member could therefore block the device at the relay, but not
 * impersonate it, since the ends of a pipe prove their devices.
 */
export function listenerKey(device: DeviceId, workspace: WorkspaceId): Signer {
  return signerFromSeed(hash('wn/relay-listener/1', fromHex(device), fromHex(workspace)));
}

/**
 * Returns the 32-byte key that hides the handshake within a pipe from the relay. Anyone who knows
 * the called device and the workspace can compute it.
 */
export function relayHandshakeKey(device: DeviceId, workspace: WorkspaceId): Uint8Array {
  return hash('wn/relay-veil/1', fromHex(device), fromHex(workspace));
}

/** Returns the key with which a device makes calls. It differs for each relay. */
export function callerKey(seed: Uint8Array, relay: string): Signer {
  return signerFromSeed(hash('wn/relay-caller/1', seed, utf8(relay)));
}

/** Returns the name under which a listener is called (hex, 32 bytes): a hash of its public key. */
export function listenerName(publicKey: string): string {
  return toHex(hash('wn/relay-name/1', fromHex(publicKey)));
}

/** Returns a mailbox's id (hex, 32 bytes) from its public key. */
export function mailboxIdOf(publicKey: string): string {
  return toHex(hash('wn/mailbox-id/1', fromHex(publicKey)));
}

/** Returns a proof of 64 bytes. `fields` are the record's contents besides the key. */
export function signRelayProof(
  signer: Signer,
  kind: number,
  channel: ChannelBinding,
  ...fields: readonly Uint8Array[]
): Uint8Array {
  return signer.sign(transcript(fromHex(signer.publicKey), kind, channel, fields));
}

export function verifyRelayProof(
  key: Uint8Array,
  signature: Uint8Array,
  kind: number,
  channel: ChannelBinding,
  ...fields: readonly Uint8Array[]
): boolean {
  return verify(toHex(key), transcript(key, kind, channel, fields), signature);
}

/** Returns the hash that a proof signs. Fields have fixed lengths, so they need no separators. */
function transcript(
  key: Uint8Array,
  kind: number,
  { nonce, exporter }: ChannelBinding,
  fields: readonly Uint8Array[],
): Uint8Array {
  const head = Uint8Array.of(kind, exporter === null ? 0 : 1);
  return hash('wn/relay-proof/1', head, nonce, exporter ?? new Uint8Array(), key, ...fields);
}
