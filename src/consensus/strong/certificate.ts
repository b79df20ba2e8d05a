/**
 * Votes and certificates: signing a vote, and checking a certificate's majority and signatures. A
 * voter signs at most one root for each (configuration, term, index); two different ones prove
 * misbehaviour (`ledger/evidence.ts`). The driver decides when a vote may be sent.
 */
import { encodeCanonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  flag,
  list,
  optional,
  record,
  uint,
  validated,
  type Decoded,
} from '../../core/encoding/codec.js';
import { equalBytes, cachedFromHex } from '../../core/bytes.js';
import { hash, verify, type Signer } from '../../core/model/crypto.js';
import { assert } from '../../core/errors.js';
import { STRONG_MEMBERS_MAX } from '../limits.js';
import {
  configurationHash,
  isMajority,
  isMajorityOf,
  findVoter,
  storageOf,
} from './configuration.js';
import {
  DEVICE_PROOF_CODEC,
  isSignedByDevice,
  linksFor,
  signAsDevice,
  type EntitledSigner,
} from './deviceProof.js';
import { HASH_BYTES } from './merkle.js';
import type { Configuration, GroupId, GroupIdentity, MemberId } from './types.js';

/** The content of a vote. */
export type Ballot = Pick<Vote, 'configuration' | 'term' | 'index' | 'root'>;

/**
 * Returns the bytes to sign, which include the hash of the whole configuration, not only its index.
 */
export function ballotHash(
  group: GroupId,
  configuration: Configuration,
  { term, index, root }: Ballot,
): Uint8Array {
  const parts = [cachedFromHex(group), configuration.index, configurationHash(configuration)];
  return hash('wn/vote/1', encodeCanonical([...parts, term, index, root]));
}

/**
 * Returns true if a voter may vote for `next` after `last`: only for a later entry, or for the same
 * again.
 */
export function mayVoteFor(last: Ballot | null, next: Ballot): boolean {
  if (last === null || next.term > last.term) return true;
  if (next.term < last.term) return false;
  return next.index > last.index || isSameBallot(last, next);
}

/** Signs a vote. The caller must not send it until the entries that it covers are durable. */
export function signVote(
  group: GroupId,
  configuration: Configuration,
  member: MemberId,
  ballot: Ballot,
  signer: Signer,
): Vote {
  assert(
    findVoter(configuration, member)?.device === signer.publicKey,
    () => `the signing key isn’t that of voter ${member} in configuration ${configuration.index}`,
  );
  assert(
    ballot.configuration === configuration.index,
    () => `the ballot is for configuration ${ballot.configuration}, not ${configuration.index}`,
  );
  return { ...ballot, member, sig: signer.sign(ballotHash(group, configuration, ballot)) };
}

function appendedHash(
  group: GroupId,
  configuration: Configuration,
  ballot: Ballot,
  isStorageTime: boolean,
): Uint8Array {
  const voted = ballotHash(group, configuration, ballot);
  return hash('wn/appended/1', encodeCanonical([voted, isStorageTime]));
}

/** Certifies entries for a storage, which has no key: the device that appends them signs. */
export function signAsAppender(
  group: GroupId,
  configuration: Configuration,
  ballot: Ballot,
  {
    signer,
    cap,
    caps,
    control,
    isStorageTime,
  }: EntitledSigner & { readonly isStorageTime: boolean },
): Certificate {
  const signed = appendedHash(group, configuration, ballot, isStorageTime);
  // Copies have the roster, so only a receipt adds the links.
  const by = signAsDevice({ signer, cap, caps, control }, signed);
  return { ...ballot, signatures: [], appended: { by, isStorageTime } };
}

/** For a receipt, whose reader has no roster in which to look the appender up. */
export function withLinks(
  certificate: Certificate,
  { group }: { readonly group: GroupIdentity },
): Certificate {
  const { appended } = certificate;
  if (appended === undefined) return certificate;
  const by = { ...appended.by, ...linksFor(group.roster, appended.by.caps) };
  return { ...certificate, appended: { ...appended, by } };
}

/** Reasons why a certificate is invalid. */
export type CertificateFault =
  | 'wrong_configuration'
  | 'duplicate_signer'
  | 'learner_signer'
  | 'unknown_signer'
  | 'minority'
  | 'one_majority'
  | 'forged_signature';

/**
 * Returns null if the certificate is valid in this configuration. Signatures are checked last,
 * because that costs the most. `own` is this member's vote, whose signature needs no check. If a
 * storage decides, the caller must also check the appender's right.
 */
export function whyInvalidCertificate(
  group: GroupId,
  configuration: Configuration,
  certificate: Certificate,
  own: Vote | null = null,
): CertificateFault | null {
  if (certificate.configuration !== configuration.index) return 'wrong_configuration';
  const { signatures, appended } = certificate;
  if (storageOf(configuration) !== null) {
    if (appended === undefined || signatures.length > 0) return 'unknown_signer';
    const signed = appendedHash(group, configuration, certificate, appended.isStorageTime);
    return isSignedByDevice(appended.by, signed) ? null : 'forged_signature';
  }
  if (appended !== undefined) return 'unknown_signer';
  const signers = new Set(signatures.map(({ member }) => member));
  if (signers.size < signatures.length) return 'duplicate_signer';
  for (const { member } of signatures) {
    if (findVoter(configuration, member) !== null) continue;
    const learns = configuration.learners.some(({ id }) => id === member);
    return learns ? 'learner_signer' : 'unknown_signer';
  }
  const has = (id: MemberId): boolean => signers.has(id);
  if (!isMajority(configuration, has)) {
    const halves = [configuration.voters, configuration.outgoing];
    const hasOne = halves.some((half) => isMajorityOf(half, ({ id }) => has(id)));
    return hasOne ? 'one_majority' : 'minority';
  }
  const signed = ballotHash(group, configuration, certificate);
  const known = own !== null && isSameBallot(own, certificate) ? own.sig : null;
  const isForged = signatures.some(
    ({ member, sig }) =>
      !(known !== null && member === own?.member && equalBytes(sig, known)) &&
      !verify(findVoter(configuration, member)?.device ?? '', signed, sig),
  );
  return isForged ? 'forged_signature' : null;
}

export function isSameBallot(a: Ballot, b: Ballot): boolean {
  return (
    a.configuration === b.configuration &&
    a.term === b.term &&
    a.index === b.index &&
    equalBytes(a.root, b.root)
  );
}

const BALLOT = {
  /** Index of the configuration that votes. */
  configuration: uint('index of the configuration'),
  /** Term of entry `index`. */
  term: uint('term'),
  index: uint('index'),
  /** RFC 6962 root over the leaves of entries 1 to `index`. */
  root: bytes('root', HASH_BYTES),
};

const SIGNATURES = validated(
  list(
    'signatures',
    record('signature', { member: uint('signer'), sig: bytes('signature', 64) }),
    2 * STRONG_MEMBERS_MAX,
  ),
  (signatures) => signatures.every(({ member }, at) => (signatures[at - 1]?.member ?? 0) <= member),
  'signers out of order',
);

/** A majority's votes for one root. Settles entries 1 to `index` and their outcomes. */
export const CERTIFICATE_CODEC = record('certificate', {
  ...BALLOT,
  signatures: SIGNATURES,
  /** Takes the place of the votes if a storage decides. */
  appended: optional(record('appender', { by: DEVICE_PROOF_CODEC, isStorageTime: flag })),
});
export type Certificate = Decoded<typeof CERTIFICATE_CODEC>;
export const { encode: encodeCertificate, decode: decodeCertificate } = CERTIFICATE_CODEC;

/** A voter's signature over the ballot and its group (`ballotHash`). */
export const VOTE_CODEC = record('vote', {
  member: uint('voter'),
  ...BALLOT,
  sig: bytes('signature', 64),
});
export type Vote = Decoded<typeof VOTE_CODEC>;
