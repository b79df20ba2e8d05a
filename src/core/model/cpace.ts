/**
 * CPace, a password-authenticated key exchange (draft-irtf-cfrg-cpace), with the cipher suite
 * CPACE-RISTR255-SHA512 in the initiator-responder setting. Two sides with the same password get
 * the same key. A side without it can test one guess in each run, and an eavesdropper none.
 */
import { hash, createHmac, timingSafeEqual } from 'node:crypto';
import { ristretto255, ristretto255_hasher } from '@noble/curves/ed25519.js';
import { concat, toHex, utf8 } from '../bytes.js';
import { assert, tryOr } from '../errors.js';
import type { Rng } from '../ports.js';

export const CPACE_SHARE_BYTES = 32;
export const CPACE_TAG_BYTES = 64;

const DSI = 'CPaceRistretto255';
const SHA512_BLOCK_BYTES = 128;

/** What both sides must agree on. The draft's names are PRS, CI and sid. */
export interface CpaceInputs {
  readonly password: Uint8Array;
  readonly channel: Uint8Array;
  readonly session: Uint8Array;
}

/** What one side sends: the draft's Y and AD. */
export interface CpaceMessage {
  readonly share: Uint8Array;
  readonly data: Uint8Array;
}

export interface CpaceResult {
  /** The draft's ISK, 64 bytes. The peer may have another one, until `isConfirmedBy` says no. */
  readonly key: Uint8Array;
  /** Proves to the peer that this side has the key. */
  readonly tag: Uint8Array;
  isConfirmedBy(peerTag: Uint8Array): boolean;
}

/** One side of one run. */
export class Cpace {
  readonly message: CpaceMessage;
  private readonly scalar: bigint;

  constructor(
    private readonly role: 'initiator' | 'responder',
    private readonly inputs: CpaceInputs,
    rng: Rng,
    data: Uint8Array = new Uint8Array(),
  ) {
    const littleEndian = Uint8Array.from(rng.bytes(32));
    this.scalar = BigInt.asUintN(252, BigInt(`0x${toHex(littleEndian.reverse())}`));
    this.message = { share: generatorOf(inputs).multiply(this.scalar).toBytes(), data };
  }

  /** Returns null if the peer's share is no element of the group, or is its identity. */
  finish(peer: CpaceMessage): CpaceResult | null {
    const point = decodeElement(peer.share)?.multiply(this.scalar);
    if (point === undefined || point.is0()) return null;
    const { session } = this.inputs;
    const ours = lengthPrefixed(this.message.share, this.message.data);
    const theirs = lengthPrefixed(peer.share, peer.data);
    const transcript = this.role === 'initiator' ? [ours, theirs] : [theirs, ours];
    const key = sha512(lengthPrefixed(utf8(`${DSI}_ISK`), session, point.toBytes()), ...transcript);
    const macKey = sha512(utf8('CPaceMac'), session, key);
    const tagOf = (sent: Uint8Array): Buffer => createHmac('sha512', macKey).update(sent).digest();
    return {
      key,
      tag: tagOf(ours),
      isConfirmedBy: (tag) =>
        tag.byteLength === CPACE_TAG_BYTES && timingSafeEqual(tag, tagOf(theirs)),
    };
  }
}

type Element = InstanceType<typeof ristretto255.Point>;

function generatorOf({ password, channel, session }: CpaceInputs): Element {
  const head = lengthPrefixed(utf8(DSI), password);
  const padding = new Uint8Array(Math.max(0, SHA512_BLOCK_BYTES - 1 - head.byteLength));
  const uniform = sha512(head, lengthPrefixed(padding, channel, session));
  const generator = ristretto255_hasher.deriveToCurve?.(uniform);
  assert(generator !== undefined, '@noble/curves must derive elements of ristretto255');
  return generator;
}

function decodeElement(share: Uint8Array): Element | null {
  return tryOr(null, () => ristretto255.Point.fromBytes(share));
}

/** The draft's `lv_cat`: each part after its length in LEB128. */
function lengthPrefixed(...parts: readonly Uint8Array[]): Uint8Array {
  return concat(parts.flatMap((part) => [Uint8Array.from(leb128(part.byteLength)), part]));
}

function leb128(value: number): readonly number[] {
  return value < 0x80 ? [value] : [(value & 0x7f) | 0x80, ...leb128(value >>> 7)];
}

function sha512(...parts: readonly Uint8Array[]): Uint8Array {
  return hash('sha512', concat(parts), 'buffer');
}
