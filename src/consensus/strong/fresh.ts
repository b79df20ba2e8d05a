/**
 * Proof that a result was still the latest at some time. This can't be shown offline. So the reader
 * chooses a nonce, and voters sign it with the last entry on the worknode. A voter signs only after
 * a majority has confirmed the end of the log.
 *
 *   word = H("wn/fresh/1", CBOR [group, configuration index, configuration hash, nonce, worknode,
 *            index, last])
 */
import { encodeCanonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  list,
  record,
  text,
  uint,
  validated,
  type Decoded,
  type DecodedFields,
} from '../../core/encoding/codec.js';
import { cachedFromHex, utf8 } from '../../core/bytes.js';
import { hash, verify, type Signer } from '../../core/model/crypto.js';
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { NAME_BYTES_MAX } from '../../core/limits.js';
import { STRONG_MEMBERS_MAX } from '../limits.js';
import { NODE_ID_CODEC } from './actions.js';
import { configurationHash, isMajority, findVoter } from './configuration.js';
import type { StrongState } from './state.js';
import type { Configuration, FreshnessProof, GroupId, MemberId } from './types.js';

/** Returns the index of the last entry that changed the worknode; null for an unknown one. */
export function lastEntryChanging(
  { nodes }: Pick<StrongState, 'nodes'>,
  node: NodeId,
): number | null {
  const state = nodes.get(node);
  if (state === undefined) return null;
  const { created, deleted, claim, fields } = state;
  const written = [...fields.values()].map(({ index }) => index);
  return Math.max(created ?? 0, deleted?.index ?? 0, claim?.token ?? 0, ...written);
}

type Statement = Pick<Attestation, 'index' | 'last'>;

function signedHash(
  group: GroupId,
  configuration: Configuration,
  { nonce, node }: FreshnessInquiry,
  { index, last }: Statement,
): Uint8Array {
  const parts = [cachedFromHex(group), configuration.index, configurationHash(configuration)];
  return hash('wn/fresh/1', encodeCanonical([...parts, nonce, cachedFromHex(node), index, last]));
}

/**
 * Signs the index of the worknode's last change in `state`, with the inquiry's nonce. `state` must
 * include every entry committed before the inquiry arrived. Throws `no_quorum` if this member isn't
 * a voter.
 */
export function attestLastChange(
  state: StrongState,
  member: MemberId,
  inquiry: FreshnessInquiry,
  signer: Signer,
): Attestation {
  const { group, configuration, index } = state;
  if (findVoter(configuration, member)?.device !== signer.publicKey) {
    throw new WnError('no_quorum', 'this member doesn’t vote');
  }
  const statement = { index, last: lastEntryChanging(state, inquiry.node) ?? 0 };
  const sig = signer.sign(signedHash(group.id, configuration, inquiry, statement));
  return { member, configuration: configuration.index, ...statement, sig };
}

export type FreshnessFault = 'fresh_signer' | 'fresh_minority' | 'fresh_forged';

/**
 * Returns null if a majority has signed that entry `last` was the latest when the nonce arrived.
 */
export function whyInvalidFreshness(
  group: GroupId,
  configuration: Configuration,
  freshness: Pick<FreshnessProof, 'inquiry' | 'signatures'>,
  last: number,
): FreshnessFault | null {
  const { inquiry, signatures } = freshness;
  const signers = new Set(signatures.map(({ member }) => member));
  const areVoters = [...signers].every((id) => findVoter(configuration, id) !== null);
  if (!areVoters || signers.size < signatures.length) return 'fresh_signer';
  if (!isMajority(configuration, (id) => signers.has(id))) return 'fresh_minority';
  const areSigned = signatures.every(({ member, index, sig }) => {
    const signed = signedHash(group, configuration, inquiry, { index, last });
    return verify(findVoter(configuration, member)?.device ?? '', signed, sig);
  });
  return areSigned ? null : 'fresh_forged';
}

/** A request to voters: sign `nonce`, chosen by the reader, with the worknode's last change. */
export const INQUIRY_FIELD_CODECS = {
  nonce: validated(
    text('nonce'),
    (nonce) => nonce !== '' && utf8(nonce).byteLength <= NAME_BYTES_MAX,
    `a nonce has 1 to ${NAME_BYTES_MAX} bytes`,
  ),
  node: NODE_ID_CODEC,
};

export type FreshnessInquiry = DecodedFields<typeof INQUIRY_FIELD_CODECS>;

/** Voters' signed answers, given after the inquiry arrived. */
export const ATTESTATIONS_CODEC = list(
  'signatures',
  record('signature', {
    member: uint('signer'),
    /** Index of the configuration in which it votes. */
    configuration: uint('index of the configuration'),
    /** Last entry of the voter's ledger at that time. */
    index: uint('index'),
    /** The last entry that changed the worknode; 0 for none. */
    last: uint('index'),
    sig: bytes('signature', 64),
  }),
  2 * STRONG_MEMBERS_MAX,
);
export type Attestation = Decoded<typeof ATTESTATIONS_CODEC>[number];
