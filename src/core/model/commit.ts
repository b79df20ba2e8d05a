/**
 * Commits are the signed units of a log. This file defines the canonical form of header and group.
 * Frames (`frame.ts`) leave out the parts that the log determines, but the whole header is hashed.
 * `caps` decides whether the author had the right to make a commit.
 */
import {
  asUint64,
  decodeCanonical,
  encodeCanonical,
  fromUint64,
  type Canonical,
} from '../encoding/canonical.js';
import { offsetsOfInnerItems, readFirstItems } from '../encoding/cbor.js';
import { fromHex, cachedFromHex } from '../bytes.js';
import {
  bytes,
  id,
  list,
  nullable,
  record,
  text,
  enumByIndex,
  type Codec,
  type Decoded,
} from '../encoding/codec.js';
import { hashEncodedHex, hashHex, verify, type Signer } from './crypto.js';
import { WnError } from '../errors.js';
import { HLC_MAX, stamp, type Hlc, type Stamp } from './hlc.js';
import {
  logId,
  NO_WORKSPACE,
  type CapId,
  type CommitId,
  type DeviceId,
  type Epoch,
  type LogId,
  type WorkspaceId,
} from './ids.js';
import {
  COMMIT_OPS_MAX,
  DEPS_MAX,
  FRAME_BYTES_MAX,
  OP_GROUP_BYTES_MAX,
  COMMIT_OP_GROUPS_MAX,
  COMMIT_MESSAGE_BYTES_MAX,
} from '../limits.js';
import { decodeOp, encodeOp, isControlOp, type Op } from './op.js';

/** Why a stored commit with too long a message is refused. */
export const LONG_MESSAGE_REFUSAL = 'a message over its bound';

export const HEADER_VERSION = 1;
/** SHA-256 and Ed25519. */
export const ALGORITHM_SUITE_ID = 1;

/** `part`: the next commit of this log continues the same change. */
export const COMMIT_KIND_CODEC = enumByIndex('kind of commit', ['change', 'part', 'genesis']);
export type CommitKind = Decoded<typeof COMMIT_KIND_CODEC>;

/** How a reader interprets a group's bytes. Control groups are never detached or sealed. */
export const GROUP_FORM_CODEC = enumByIndex('form of group', ['plain', 'control', 'sealed']);
export type GroupForm = Decoded<typeof GROUP_FORM_CODEC>;

export const HLC_CODEC: Codec<Hlc> = {
  encode: fromUint64,
  decode: (value) => asUint64(value, 'time'),
};

export interface GroupRef {
  readonly hash: string;
  readonly bytes: number;
  readonly ops: number;
  readonly form: GroupForm;
  /** True if the commit holds a stand-in (`purge.ts`) instead of the bytes with this hash. */
  readonly isStandIn?: boolean;
}

export interface Header {
  readonly ws: WorkspaceId;
  readonly dev: DeviceId;
  readonly epoch: Epoch;
  readonly seq: number;
  readonly prev: CommitId | null;
  /** Heads of other logs that moved since `prev`, in byte order. */
  readonly deps: readonly CommitId[];
  readonly hlc: Hlc;
  /** The capability that the author acts under; null only in genesis. */
  readonly cap: CapId | null;
  readonly kind: CommitKind;
  readonly groups: readonly GroupRef[];
}

export interface Commit {
  readonly id: CommitId;
  readonly log: LogId;
  readonly header: Header;
  /** The bytes of each group; null where this replica lacks them. */
  readonly groups: readonly (Uint8Array | null)[];
  /**
   * Null if no signature was stored. A later signed commit of the log then vouches for this one.
   */
  readonly sig: Uint8Array | null;
}

const GROUP = record('group', {
  salt: bytes('salt', 16),
  /**
   * The creation chain of every op's worknode begins with this chain. Null means the capability's
   * scope.
   */
  scope: nullable(list('scope', id('scope', 16))),
  msg: nullable(text('message')),
  /** Ops of an unknown kind are kept as `unknown`. */
  ops: list('operations', { encode: encodeOp, decode: decodeOp }),
});
export type OpGroup = Decoded<typeof GROUP>;

/** Canonical bytes of a header; `commitId` is their tagged hash. */
export function encodeHeader(header: Header): Uint8Array {
  return encodeCanonical(headerParts(header));
}

function headerParts(header: Header): Canonical {
  return [
    HEADER_VERSION,
    ALGORITHM_SUITE_ID,
    cachedFromHex(header.ws),
    cachedFromHex(header.dev),
    cachedFromHex(header.epoch),
    header.seq,
    header.prev === null ? null : fromHex(header.prev),
    header.deps.map(fromHex),
    fromUint64(header.hlc),
    header.cap === null ? null : cachedFromHex(header.cap),
    COMMIT_KIND_CODEC.encode(header.kind),
    header.groups.map((group): Canonical => [
      fromHex(group.hash),
      group.bytes,
      group.ops,
      GROUP_FORM_CODEC.encode(group.form),
    ]),
  ];
}

export function commitId(header: Header): CommitId {
  return hashEncodedHex('wn/commit/1', headerParts(header));
}

export function groupHash(bytes: Uint8Array): string {
  return hashHex('wn/group/1', bytes);
}

export function encodeGroup(group: OpGroup): Uint8Array {
  return encodeCanonical(GROUP.encode(group));
}

/** Throws `invalid` for malformed bytes. `checkCommit` applies the limits of size. */
export function decodeGroup(encoded: Uint8Array): OpGroup {
  return GROUP.decode(decodeCanonical(encoded, FRAME_BYTES_MAX));
}

/** A group's message. Doesn't read its ops, of which an import has thousands. */
export function decodeGroupMessage(encoded: Uint8Array): string | null {
  return GROUP.decode([...readFirstItems(encoded, 3), []]).msg;
}

/** Reads nothing but the salt. */
export function decodeGroupSalt(encoded: Uint8Array): Uint8Array {
  return GROUP.decode([...readFirstItems(encoded, 1), null, null, []]).salt;
}

/** Where each op of a group begins, and where the last one ends. */
export function opOffsetsInGroup(encoded: Uint8Array): Uint32Array {
  return offsetsOfInnerItems(encoded, 3);
}

export function isMessageTooLong(message: string | null): boolean {
  return Buffer.byteLength(message ?? '') > COMMIT_MESSAGE_BYTES_MAX;
}

/** The note that a rebuild leaves in the index if it meets such a commit. */
export const LONG_MESSAGE_NOTE = 'long-message';

export function hasLongMessage({ header, groups }: Commit): boolean {
  return groups.some(
    (bytes, at) =>
      bytes !== null &&
      bytes.byteLength > COMMIT_MESSAGE_BYTES_MAX &&
      header.groups[at]?.form !== 'sealed' &&
      isMessageTooLong(decodeGroupMessage(bytes)),
  );
}

export function decodeHlc(value: Canonical | undefined): Hlc {
  return HLC_CODEC.decode(value);
}

/** Signs the commit's id with Ed25519. The id is already a tagged hash. */
export function signCommit(id: CommitId, signer: Signer): Uint8Array {
  return signer.sign(fromHex(id));
}

export function verifyCommit(commit: Commit): boolean {
  return commit.sig !== null && verify(commit.header.dev, fromHex(commit.id), commit.sig);
}

/** Makes an unsigned commit of encoded groups. */
export function makeCommit(
  header: Omit<Header, 'groups'>,
  groups: readonly { readonly bytes: Uint8Array; readonly ops: number; readonly form: GroupForm }[],
): Commit {
  // The fields are copied one by one, because an object spread is as slow as the hashing.
  const whole: Header = {
    ws: header.ws,
    dev: header.dev,
    epoch: header.epoch,
    seq: header.seq,
    prev: header.prev,
    deps: header.deps,
    hlc: header.hlc,
    cap: header.cap,
    kind: header.kind,
    groups: groups.map((group) => ({
      hash: groupHash(group.bytes),
      bytes: group.bytes.byteLength,
      ops: group.ops,
      form: group.form,
    })),
  };
  return {
    id: commitId(whole),
    log: logId(whole.dev, whole.epoch),
    header: whole,
    groups: groups.map((group) => group.bytes),
    sig: null,
  };
}

/**
 * Validates a commit on its own: limits, the order of deps, op counts, and that control ops occur
 * only in control groups. `CommitIntake` does the checks that need other commits. Group hashes need no
 * check, because `makeCommit` and `frame.ts` compute them from the bytes. Returns the decoded
 * groups; absent and sealed ones are null. Throws `invalid`.
 *
 * Earlier programs signed messages of any length. A `reader` accepts those of its own, because it
 * must read them to repair them (`repo/longMessages.ts`).
 */
export function checkCommit(commit: Commit, reader?: DeviceId): readonly (OpGroup | null)[] {
  const { header } = commit;
  if (header.deps.length > DEPS_MAX) throw new WnError('invalid', `${header.deps.length} deps`);
  for (let at = 1; at < header.deps.length; at++) {
    if ((header.deps[at - 1] ?? '') >= (header.deps[at] ?? '')) {
      throw new WnError('invalid', 'deps out of order or twice');
    }
  }
  if (header.groups.length > COMMIT_OP_GROUPS_MAX) throw new WnError('invalid', 'too many groups');
  if ((header.kind === 'genesis') !== (header.ws === NO_WORKSPACE)) {
    throw new WnError('invalid', 'a genesis with a workspace, or another commit without one');
  }
  if ((header.cap === null) !== (header.kind === 'genesis')) {
    throw new WnError('invalid', 'a commit without a capability');
  }
  const ops = header.groups.reduce((sum, group) => sum + group.ops, 0);
  if (ops > COMMIT_OPS_MAX) throw new WnError('invalid', `${ops} operations in one commit`);
  if (lastOpTime(header) > HLC_MAX)
    throw new WnError('invalid', 'operations beyond the end of time');
  if (commit.groups.length !== header.groups.length) throw new WnError('invalid', 'groups missing');
  const isOwn = header.dev === reader;
  return header.groups.map((ref, index) => checkGroup(ref, commit.groups[index] ?? null, isOwn));
}

function checkGroup(ref: GroupRef, bytes: Uint8Array | null, isOwn: boolean): OpGroup | null {
  if (bytes === null) {
    if (ref.form === 'control') throw new WnError('invalid', 'a detached control group');
    return null;
  }
  if (ref.form === 'sealed') return null;
  const { byteLength } = bytes;
  if (byteLength > OP_GROUP_BYTES_MAX && !(isOwn && isMessageTooLong(decodeGroupMessage(bytes))))
    throw new WnError('invalid', `encoding of ${byteLength} bytes, over ${OP_GROUP_BYTES_MAX}`);
  const group = decodeGroup(bytes);
  if (!isOwn && isMessageTooLong(group.msg)) throw new WnError('invalid', LONG_MESSAGE_REFUSAL);
  if (group.ops.length !== ref.ops) throw new WnError('invalid', 'a group that miscounts its ops');
  const control = ref.form === 'control';
  if (group.ops.some((op) => op.op !== 'unknown' && isControlOp(op) !== control)) {
    throw new WnError('invalid', 'control and ordinary operations in one group');
  }
  return group;
}

/** An op with its stamp and its position in the commit. */
export interface StampedOp {
  readonly op: Op;
  readonly at: Stamp;
  /** The time part of `at`, and the op's index among all ops of the commit. */
  readonly time: Hlc;
  readonly offset: number;
  readonly index: number;
  readonly salt: Uint8Array;
}

/**
 * Returns all readable ops with their stamps. An op's time is `hlc` plus its index, counted over
 * the declared op counts of all groups.
 */
export function stampedOps(
  commit: Commit,
  groups: readonly (OpGroup | null)[],
): readonly StampedOp[] {
  const refs = commit.header.groups;
  if (refs.length === 1) return stampGroup(commit, groups[0] ?? null, 0);
  let first = 0;
  return refs.flatMap((ref, at) => {
    first += ref.ops;
    return stampGroup(commit, groups[at] ?? null, first - ref.ops);
  });
}

function stampGroup(
  { header, log }: Commit,
  readable: OpGroup | null,
  first: number,
): readonly StampedOp[] {
  if (readable === null) return [];
  const { ops, salt } = readable;
  return ops.map((op, index) => {
    const offset = first + index;
    const time = header.hlc + BigInt(offset);
    return { op, at: stamp(time, log), time, offset, index, salt };
  });
}

/** Checks whether the commit has ops other than control ops. */
export function changesWorknodes({ header }: Commit): boolean {
  return header.groups.some((group) => group.form !== 'control' && group.ops > 0);
}

/** The HLC time of the commit's last op. The next commit's time must be greater. */
export function lastOpTime(header: Header): Hlc {
  const ops = header.groups.reduce((sum, group) => sum + group.ops, 0);
  return header.hlc + BigInt(Math.max(ops, 1) - 1);
}
