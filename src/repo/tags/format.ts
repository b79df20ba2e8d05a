/**
 * How a move of a tag is stored (`docs/design/tags.md`). It is a field op on the root whose argument
 * is no valid write. So every version of wn passes it on, and folds it to nothing.
 *
 *   [4, root, [12], 0, [name, capability, state or null, proposal or null]]
 */
import {
  bytes,
  hex,
  id,
  list,
  nullable,
  record,
  text,
  uint,
  type Decoded,
} from '../../core/encoding/codec.js';
import { orNull } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, isTagOp, type FieldPath, type Op } from '../../core/model/op.js';
import { isTagName } from '../../core/text/tagName.js';
import { register } from '../../crdt/register.js';

/** The salt finds the commit again after the repair of a fork or a clock has changed its id. */
const HEAD = record('head', { log: id('log', 16), seq: uint('seq'), salt: bytes('salt') });
export type TaggedHead = Decoded<typeof HEAD>;

const VOID_RANGE = record('range', { log: id('log', 16), first: uint('seq'), last: uint('seq') });
export type VoidRange = Decoded<typeof VOID_RANGE>;

const MOMENT_FIELDS = {
  /** The state has these commits and their past. */
  heads: list('heads', HEAD),
  /** The last included entry of the strong log that changed a file. */
  entry: nullable(record('entry', { index: uint('index'), request: hex('request') })),
  /** The included commits that were void for the author. All others count, whatever comes later. */
  voided: list('void commits', VOID_RANGE),
  /** The number of purge orders that the author had. */
  purges: uint('purges'),
};

/** A moment in a form that means the same files on every copy, and at any later time. */
export const STORED_MOMENT_CODEC = record('state', MOMENT_FIELDS);
export type StoredMoment = Decoded<typeof STORED_MOMENT_CODEC>;

/** `id` is the hash of all paths, modes and contents. */
const STATE = record('state', { id: hex('state'), ...MOMENT_FIELDS });
export type TagState = Decoded<typeof STATE>;
export { STATE as TAG_STATE_CODEC };

const MOVE = record('move of a tag', {
  name: text('name'),
  /** The author's capability with `execute`. The commit itself may cite another one. */
  cap: id('capability'),
  /** Null deletes the tag. */
  state: nullable(STATE),
  /** Present if the move counts only once the consensus group has accepted it. */
  proposal: nullable(
    record('proposal', {
      nonce: hex('nonce', 16),
      /** The entry that last decided the tag; 0 if none has. */
      after: uint('index'),
    }),
  ),
});
export type StoredMove = Decoded<typeof MOVE>;

export function tagOp(root: NodeId, move: StoredMove): Op {
  const arg = MOVE.encode(move);
  return { op: 'field', node: root, path: [ATTRIBUTE.tag], type: register.number, arg };
}

/** Null for any other op, and for a malformed one. */
export function moveInOp(op: Op | null): StoredMove | null {
  if (!isTagOp(op)) return null;
  const move = orNull(() => MOVE.decode(op.arg));
  return move !== null && isTagName(move.name) ? move : null;
}

const KEPT_FILES = record('kept files', {
  /** The salt of the purge's first order. */
  order: hex('salt', 16),
  /** The author's capability with `execute`. Without one, no tag changes. */
  cap: nullable(id('capability')),
  files: list('files', record('file', { purged: id('worknode', 16), kept: id('worknode', 16) })),
});
/** Which worknodes replace those that `wn purge --keep` has erased. */
export type KeptFiles = Decoded<typeof KEPT_FILES>;

export function keptFilesOp(root: NodeId, kept: KeptFiles): Op {
  const arg = KEPT_FILES.encode(kept);
  return { op: 'field', node: root, path: [ATTRIBUTE.tag], type: register.number, arg };
}

/** Null for any other op, such as a move. */
export function keptFilesInOp(op: Op | null): KeptFiles | null {
  return isTagOp(op) ? orNull(() => KEPT_FILES.decode(op.arg)) : null;
}

const FORGOTTEN = record('forgotten servers', {
  list: text('name'),
  /** The author's capability with `execute`. */
  cap: id('capability'),
  /** A report with a greater serial puts a server back on the list. */
  servers: list(
    'servers',
    record('server', { device: id('device'), place: hex('place', 8), serial: uint('serial') }),
  ),
});
export type ForgottenServers = Decoded<typeof FORGOTTEN>;

/** No tag can have this name, so the index keeps these records apart from the moves. */
export function serverListName(tag: string): string {
  return `//servers/${tag}`;
}

export function forgottenOp(root: NodeId, forgotten: ForgottenServers): Op {
  const arg = FORGOTTEN.encode(forgotten);
  return { op: 'field', node: root, path: [ATTRIBUTE.tag], type: register.number, arg };
}

/** Null for any other op, such as a move. */
export function forgottenInOp(op: Op | null): ForgottenServers | null {
  return isTagOp(op) ? orNull(() => FORGOTTEN.decode(op.arg)) : null;
}

/** The group decides a tag by writing a proposal's nonce to this path of the tag's placeholder. */
export const DECISION_PATH: FieldPath = [ATTRIBUTE.name];

/** No file can have this name, so its placeholder in the root is free. */
export function placeholderNameOfTag(name: string): string {
  return `//tag/${name}`;
}
