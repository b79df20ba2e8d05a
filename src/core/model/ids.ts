/**
 * Identifiers: their types, derivation and printed form. Inside the program an id is lower-case
 * hex, so that string order is byte order.
 */
import { fromBase32, fromHex, hexToBase32, cachedFromHex, toHex } from '../bytes.js';
import { memoize } from '../collections.js';
import { hashEncodedHex, hashHex } from './crypto.js';
import { WnError } from '../errors.js';

/** 32 bytes: hash of the header. */
export type CommitId = string;
/** 32 bytes: the id of the genesis commit. */
export type WorkspaceId = string;
/** 32 bytes: an Ed25519 public key. */
export type DeviceId = string;
/** 32 bytes: hash of the capability. */
export type CapId = string;
/** 16 bytes: names a log, which holds one device's commits of one epoch. */
export type LogId = string;
/** 16 bytes: names a worknode. */
export type NodeId = string;
/** 8 random bytes, generated for each new log. */
export type Epoch = string;

export const NO_WORKSPACE: WorkspaceId = '';

export function logId(device: DeviceId, epoch: Epoch): LogId {
  const known = logIds.get(epoch);
  if (known?.device === device) return known.id;
  const id = hashHex('wn/log/1', fromHex(device), fromHex(epoch)).slice(0, 32);
  if (logIds.size >= LOG_IDS_CACHED_MAX) logIds.clear();
  logIds.set(epoch, { device, id });
  return id;
}

const LOG_IDS_CACHED_MAX = 4_096;
const logIds = new Map<Epoch, { readonly device: DeviceId; readonly id: LogId }>();

/**
 * Derives a worknode's id from the device, the random salt of the creating group, the create op's
 * index in that group, and the parent. Two devices can't create the same id. An id also commits to
 * all its creation parents, so an author can't move an earlier worknode by reusing its salt.
 */
export function nodeId(device: DeviceId, salt: Uint8Array, index: number, parent: NodeId): NodeId {
  const parts = [cachedFromHex(device), salt, index, cachedFromHex(parent)];
  return hashEncodedHex('wn/node/1', parts).slice(0, 32);
}

/** Large enough for an anchor, which hosts many workspaces. */
const ROOTS_CACHED_MAX = 1_024;

/** The root worknode of a workspace. Each step through a tree needs it. */
export const rootNode = memoize(ROOTS_CACHED_MAX, (workspace: WorkspaceId): NodeId =>
  hashHex('wn/root/1', fromHex(workspace)).slice(0, 32),
);

/** Prints an id: base32 of all its bytes. */
export function showId(hex: string): string {
  return hexToBase32(hex);
}

/** Parses a complete printed id to hex. Throws `invalid`. */
export function parseId(text: string): string {
  return toHex(fromBase32(text.toLowerCase()));
}

const DID_PREFIX = 'did:key:z';
const MULTICODEC_ED25519 = [0xed, 0x01];
const BASE58 = '123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz';

/** `did:key:z6Mk…` (W3C did:key, Ed25519). */
export function showDevice(device: DeviceId): string {
  let value = BigInt(`0x${toHex(Uint8Array.from(MULTICODEC_ED25519))}${device}`);
  let text = '';
  while (value > 0n) {
    text = (BASE58[Number(value % 58n)] ?? '') + text;
    value /= 58n;
  }
  return DID_PREFIX + text;
}

/** Parses a `did:key`. Throws `invalid`. */
export function parseDevice(did: string): DeviceId {
  if (!did.startsWith(DID_PREFIX)) throw new WnError('invalid', 'not a did:key of Ed25519');
  let value = 0n;
  for (const char of did.slice(DID_PREFIX.length)) {
    const digit = BASE58.indexOf(char);
    if (digit < 0) throw new WnError('invalid', 'not a did:key: a foreign character');
    value = value * 58n + BigInt(digit);
  }
  const hex = value.toString(16).padStart(68, '0');
  if (hex.length !== 68 || !hex.startsWith('ed01')) {
    throw new WnError('invalid', 'not a did:key of Ed25519');
  }
  return hex.slice(4);
}
