/**
 * Capabilities: the holder (`aud`) may do `act` within `scope` for a limited time. The
 * issuer (`iss`) grants this under its own capability (`prf`). This file has the canonical bytes,
 * ids and signatures, and the root capabilities that genesis implies. `attenuate.ts` checks whether
 * a capability is valid.
 *
 *   cap = CBOR [v, alg, ws, iss, aud, [id…], act, nbf | null, exp | null, prf | null, n,
 *               [field…] | null]
 *
 * The issuer signs the id, which is itself a tagged hash.
 */
import {
  asArray,
  asUint,
  asUint64,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../core/encoding/canonical.js';
import {
  bytes,
  hex,
  id,
  list,
  nullable,
  record,
  text,
  uint,
  validated,
  type Codec,
  type Decoded,
  type DecodedFields,
} from '../core/encoding/codec.js';
import { fromHex, utf8 } from '../core/bytes.js';
import { ALGORITHM_SUITE_ID } from '../core/model/commit.js';
import { whyBadPublicKey, hashHex, type Signer } from '../core/model/crypto.js';
import { assert, WnError } from '../core/errors.js';
import { rootNode, type CapId, type DeviceId, type WorkspaceId } from '../core/model/ids.js';
import {
  CAP_BYTES_MAX,
  CAP_FIELDS_MAX,
  CREATION_CHAIN_IDS_MAX,
  NAME_BYTES_MAX,
} from '../core/limits.js';
import { ALL_RIGHTS } from './acts.js';
import type { Enrolment } from './enrolment.js';

export const CAP_VERSION = 1;
/** A member's capability has the same parts, and the number of the format that introduced it. */
const MEMBER_CAP_VERSION = 4;

export interface SignedCap {
  readonly id: CapId;
  readonly cap: Cap;
  /** 64 bytes. Null for a root, which the genesis commit's signature covers. */
  readonly sig: Uint8Array | null;
  /** Set in a verified chain, if the roster has enrolled this capability. */
  readonly enrolment?: Enrolment;
}

/**
 * A received capability. `known` is false if its version, a right or a part is newer than this
 * program.
 */
export type ReceivedCap =
  | ({ readonly known: true } & SignedCap)
  | { readonly known: false; readonly id: CapId };

/** Refuses weak keys, for which anybody can forge signatures (`whyBadPublicKey`). */
function key(what: string): Codec<DeviceId> {
  return validated(
    id(what),
    (one) => whyBadPublicKey(one) === null,
    `the key of the ${what} is no key`,
  );
}

/** In strictly ascending order, so that each set of names has one encoding. */
const FIELDS = validated(
  list('field names', text('field name'), CAP_FIELDS_MAX, 1),
  (names) =>
    names.every((name, at) => {
      const isNext = at === 0 || Buffer.compare(utf8(names[at - 1] ?? ''), utf8(name)) < 0;
      return isNext && utf8(name).byteLength <= NAME_BYTES_MAX;
    }),
  'field names out of order, twice or too long',
);

const PARTS = {
  ws: id('workspace'),
  /** The key that signs: a device's, a ticket's or the recovery key. */
  iss: key('issuer'),
  /** The key that may use the capability. */
  aud: key('holder'),
  /** Creation chain from the root worknode down. `[root]` means the whole workspace. */
  scope: list('worknodes of a scope', id('worknode of a scope', 16), CREATION_CHAIN_IDS_MAX, 1),
  /** Bits of `ACT`. Never zero. */
  act: uint('rights'),
  /** Start of validity in milliseconds since 1970, inclusive. Null means always. */
  nbf: nullable(uint('beginning')),
  /** End of validity in milliseconds since 1970, exclusive. Null means never. */
  exp: nullable(uint('expiry')),
  /** The parent capability; null for a root. */
  prf: nullable(hex('parent capability')),
  /** 16 random bytes, hex; see `ticketNonce` and `runnerNonce`. */
  n: hex('nonce', 16),
  /** The only fields that the holder may write, in byte order. Null means everything. */
  fields: nullable(FIELDS),
};
export type Cap = DecodedFields<typeof PARTS> & {
  /** A member's capability counts only once the roster has enrolled it, and is a root from then on. */
  readonly isMember?: true;
};

const CAP = record('capability', { version: uint('version'), alg: uint('algorithms'), ...PARTS });
const ACT_PART = 6;
const PARTS_COUNT = 12;

export function encodeCap(cap: Cap): Uint8Array {
  assert(
    cap.scope.length > 0 && cap.act > 0,
    () => `a capability needs a scope and a right, got ${cap.scope.length} ids and act ${cap.act}`,
  );
  const version = cap.isMember === true ? MEMBER_CAP_VERSION : CAP_VERSION;
  return encodeCanonical(CAP.encode({ ...cap, version, alg: ALGORITHM_SUITE_ID }));
}

/** An encoded capability with its issuer's signature, as sent and stored. */
export const ENCODED_CAP_CODEC = record('signed capability', {
  cap: bytes('capability'),
  sig: bytes('signature', 64),
});
export type EncodedSignedCap = Decoded<typeof ENCODED_CAP_CODEC>;

export function encodeSignedCap({ cap, sig }: SignedCap): EncodedSignedCap {
  assert(sig !== null, 'a root capability has no signature, so it can’t be sent on its own');
  return { cap: encodeCap(cap), sig };
}

export function capId(bytes: Uint8Array): CapId {
  return hashHex('wn/cap/1', bytes);
}

/**
 * Decodes a capability without checking its validity. Throws `invalid` for bytes that no version
 * could have written, and for a malformed capability of this version.
 */
export function decodeCap(bytes: Uint8Array, sig: Uint8Array): ReceivedCap {
  const parts = asArray(decodeCanonical(bytes, CAP_BYTES_MAX), 'capability');
  const id = capId(bytes);
  const version = asUint(parts[0], 'version of a capability');
  // Checked first: another version may use other positions.
  const isKnown = version === CAP_VERSION || version === MEMBER_CAP_VERSION;
  if (!isKnown || parts[1] !== ALGORITHM_SUITE_ID || parts.length > PARTS_COUNT) {
    return { known: false, id };
  }
  const act = asUint64(asArray(parts, 'capability', PARTS_COUNT)[ACT_PART], 'rights');
  if (act > BigInt(ALL_RIGHTS)) return { known: false, id };
  if (act === 0n) throw new WnError('invalid', 'a capability without a right');
  return { known: true, id, cap: capOfParts(parts), sig };
}

/** For bytes that `encodeCap` has written. */
export function decodeKnownCap(bytes: Uint8Array): Cap {
  return capOfParts(decodeCanonical(bytes, CAP_BYTES_MAX));
}

function capOfParts(parts: Canonical): Cap {
  const { version, alg: _alg, ...cap } = CAP.decode(parts);
  return version === MEMBER_CAP_VERSION ? { ...cap, isMember: true } : cap;
}

/**
 * Returns the nonce for a ticket's capability: the first half of the ticket's public key.
 * `isTicket` recognizes such a capability by this nonce.
 */
export function ticketNonce(key: DeviceId): string {
  return key.slice(0, 32);
}

/** Checks whether a capability belongs to a ticket, whose key many people may have. */
export function isTicketCap({ aud, n }: Cap): boolean {
  return n === ticketNonce(aud);
}

/** Returns the nonce for a runner's capability: the second half of the runner's public key. */
export function runnerNonce(key: DeviceId): string {
  return key.slice(32);
}

/** Checks whether a capability belongs to a runner: a device for one job, such as a CI run. */
export function isRunnerCap({ aud, n }: Cap): boolean {
  return n === runnerNonce(aud);
}

/** The `nbf` that marks a ticket for a browser or an agent of its maker. It limits no time. */
export const GUEST_TICKET_NBF = 0;

export function isGuestTicketCap(cap: Cap): boolean {
  return isTicketCap(cap) && cap.nbf === GUEST_TICKET_NBF;
}

/** Signs a capability with its issuer's key. */
export function signCap(cap: Cap, signer: Signer): SignedCap & { readonly sig: Uint8Array } {
  assert(
    signer.publicKey === cap.iss,
    () => `a capability must be signed by its issuer ${cap.iss}, not by ${signer.publicKey}`,
  );
  const id = capId(encodeCap(cap));
  return { id, cap, sig: signer.sign(fromHex(id)) };
}

/** The roots that a genesis commit implies, the creator's first. */
export function rootCaps(ws: WorkspaceId, creator: DeviceId, recovery: DeviceId | null) {
  const holders = recovery === null ? [creator] : [creator, recovery];
  return holders.map((holder) => rootCap(ws, creator, holder));
}

/** A root capability, from which all others descend: the creator's, or the recovery key's. */
export function rootCap(ws: WorkspaceId, creator: DeviceId, holder = creator): SignedCap {
  const cap: Cap = {
    ws,
    iss: creator,
    aud: holder,
    scope: [rootNode(ws)],
    act: ALL_RIGHTS,
    nbf: null,
    exp: null,
    prf: null,
    n: '00'.repeat(16),
    fields: null,
  };
  return { id: capId(encodeCap(cap)), cap, sig: null };
}
