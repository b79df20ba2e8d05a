/**
 * The formats of actions and expectations (docs/design/consensus.md), with all limits that don't
 * depend on the state. The position in a table is the number in the format, so tables only grow at
 * their end.
 */
import { ENCODED_CAP_CODEC } from '../../caps/cap.js';
import { ROSTER_CUT_CODEC } from '../../caps/enrolment.js';
import { ROSTER_CHANGES_CODEC } from '../../caps/roster/changes.js';
import type { Canonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  id,
  list,
  nullable,
  identityCodec,
  uint,
  union,
  validated,
  enumByIndex,
  type Codec,
  type Decoded,
} from '../../core/encoding/codec.js';
import { utf8 } from '../../core/bytes.js';
import { CAP_DEPTH_MAX } from '../../core/limits.js';
import {
  CLAIM_CANDIDATES_MAX,
  PROOF_LINKS_MAX,
  STRONG_LEASE_MS_MAX,
  STRONG_LEASE_MS_MIN,
  STRONG_MEMBERS_MAX,
  STRONG_FIELD_PATH_BYTES_MAX,
} from '../limits.js';
import { asFieldPath, asName, NODE_TYPES, type FieldPath } from '../../core/model/op.js';
import { asValue } from '../../core/encoding/value.js';
import { MEMBER_CODEC } from './configuration.js';

export const NODE_ID_CODEC = id('worknode', 16);
export const NODE_NAME_CODEC = identityCodec(asName);
export const NODE_TYPE_CODEC = enumByIndex('type of worknode', NODE_TYPES);
/** A field's path. Its size is limited because the evaluation state keeps it. */
export const FIELD_PATH_CODEC = validated(
  identityCodec(asFieldPath),
  isShort,
  'a field path that is too long',
);
/** A field's new value; none unsets the field. */
export const FIELD_VALUE_CODEC: Codec<Canonical | undefined> = {
  encode: (value) => value ?? null,
  decode: asValue,
  absent: 'undefined',
};
const FIELD_TYPE = uint('type of field');
const TOKEN = uint('token');
const LEASE = validated(
  uint('lease'),
  (leaseMs) => leaseMs >= STRONG_LEASE_MS_MIN && leaseMs <= STRONG_LEASE_MS_MAX,
  'a lease that is too short or too long',
);

function isShort(path: FieldPath): boolean {
  let units = 0;
  for (const part of path) units += typeof part === 'string' ? part.length : 0;
  // A UTF-16 unit has at most three bytes in UTF-8, so short paths don't need the exact count.
  if (units * 3 <= STRONG_FIELD_PATH_BYTES_MAX) return true;
  const lengths = path.map((part) => (typeof part === 'string' ? utf8(part).byteLength : 0));
  return lengths.reduce((sum, length) => sum + length, 0) <= STRONG_FIELD_PATH_BYTES_MAX;
}

/** A capability chain without its root. The capabilities stay encoded. */
const CAPS = list('capabilities', ENCODED_CAP_CODEC, CAP_DEPTH_MAX);
export const { encode: encodeCaps, decode: decodeCaps } = CAPS;
/** The capabilities above a member's, for a verifier without the roster (`caps/links.ts`). */
export const LINKS_CODEC = list('links', ENCODED_CAP_CODEC, PROOF_LINKS_MAX);

const CHANGE = union('change of the configuration', 'change', {
  /** The last capability gives the member's device `vote` at the root worknode. */
  add: { member: MEMBER_CODEC, caps: CAPS },
  promote: { id: uint('id of a member') },
  remove: { id: uint('id of a member') },
});
export type MembershipChange = Decoded<typeof CHANGE>;

export const ACTION_CODEC = union('action', 'action', {
  set: { node: NODE_ID_CODEC, path: FIELD_PATH_CODEC, type: FIELD_TYPE, value: FIELD_VALUE_CODEC },
  create: { parent: NODE_ID_CODEC, name: NODE_NAME_CODEC, type: NODE_TYPE_CODEC },
  delete: { node: NODE_ID_CODEC },
  release: { node: NODE_ID_CODEC, path: FIELD_PATH_CODEC },
  /** Claims the first free worknode of `nodes`. */
  claim: { nodes: list('candidates', NODE_ID_CODEC, CLAIM_CANDIDATES_MAX, 1), leaseMs: LEASE },
  renew: { node: NODE_ID_CODEC, token: TOKEN, leaseMs: LEASE },
  unclaim: { node: NODE_ID_CODEC, token: TOKEN },
  /** Has no effect unless the claim was renewed exactly `renewal` times. */
  expire: { node: NODE_ID_CODEC, token: TOKEN, renewal: uint('count of renewals') },
  /** Must be the only action of its request, in a `confChange` entry. */
  configure: { changes: list('changes', CHANGE, 2 * STRONG_MEMBERS_MAX, 1) },
  /** Must be the only action of its request. `sigs` sign the capabilities that the changes enrol. */
  roster: {
    changes: ROSTER_CHANGES_CODEC,
    sigs: list('signatures', bytes('signature', 64)),
    cut: nullable(ROSTER_CUT_CODEC),
  },
});
export type Action = Decoded<typeof ACTION_CODEC>;

export const EXPECTATION_CODEC = union('expectation', 'expect', {
  /** The field is owned, and entry `index` made its last accepted write. */
  index: { node: NODE_ID_CODEC, path: FIELD_PATH_CODEC, index: uint('index') },
  /** The field is owned and has this value. */
  value: { node: NODE_ID_CODEC, path: FIELD_PATH_CODEC, value: FIELD_VALUE_CODEC },
  /** The field was never owned, or was released. */
  unowned: { node: NODE_ID_CODEC, path: FIELD_PATH_CODEC },
  /** The worknode's claim has this token. */
  token: { node: NODE_ID_CODEC, token: TOKEN },
});
export type Expectation = Decoded<typeof EXPECTATION_CODEC>;
