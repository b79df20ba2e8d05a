/**
 * The strong log's state of one worknode: the fields that it owns, its creation or deletion, and
 * its claim. The fold applies it over the merged state.
 *
 * While the strong log owns a field, no ordinary write to it counts. After a release, ordinary
 * writes count if their author had seen the release. So the result doesn't depend on the order in
 * which strong and ordinary changes arrive. `consensus` decides the log's entries.
 */
import {
  asArray,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import {
  enumByIndex,
  flag,
  hex,
  id,
  nullable,
  record,
  text,
  uint,
  type Codec,
  type Decoded,
} from '../../core/encoding/codec.js';
import { orNull } from '../../core/errors.js';
import { stamp, stampLog, type Stamp } from '../../core/model/hlc.js';
import type { DeviceId, LogId, NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, NODE_TYPES, type FieldPath } from '../../core/model/op.js';
import {
  FieldStateByType,
  fieldTypeByNumber,
  pathKey,
  type AnyFieldType,
  type NodeFieldStates,
  type PathKey,
} from '../../crdt/registry.js';
import type { StrongChange, StrongEffect } from '../../core/model/strong.js';

/** Stands for the log's id in the stamps of strong writes. No real log has this id. */
export const STRONG_LOG_ID: LogId = '0'.repeat(32);

const AUTHOR = id('author');

const FIELD = record('strong field', {
  path: {
    encode: (path: FieldPath) => encodeCanonical(path),
    decode: (bytes) => decodeCanonical(bytes as Uint8Array) as FieldPath,
  },
  /** The last entry that wrote the field. */
  index: uint('index'),
  at: text('stamp'),
  /** Number of the field type. */
  type: uint('type of a field'),
  /** The whole value. Undefined means unset. */
  value: {
    encode: (value: Canonical | undefined) => (value === undefined ? [] : [value]),
    decode: (held) => asArray(held, 'value')[0],
  },
  /** The entry that released the field. Null while the strong log owns it. */
  released: nullable(uint('index')),
  /**
   * True if the fold ignored an ordinary write that is newer than the strong write, or that the
   * strong write's author hadn't seen. This counts as a conflict.
   */
  ignored: flag,
  author: AUTHOR,
  /** The entry with which the strong log began to own the field, and its author. */
  taken: record('taking of a field', { index: uint('index'), author: AUTHOR }),
});
export type StrongField = Decoded<typeof FIELD>;

const CLAIM = record('claim', {
  /** The fencing token. */
  token: uint('token'),
  /** Index of the entry that made the claim, by which the group names it. */
  entry: uint('index'),
  owner: AUTHOR,
  leaseMs: uint('lease'),
  renewal: uint('renewal'),
  /**
   * Time of the claim or its last renewal, by the leader's wall clock in milliseconds. It never ends
   * a claim.
   */
  sinceMs: uint('time'),
});
export type FoldedClaim = Decoded<typeof CLAIM>;

const CREATE = record('strong create', {
  at: text('stamp'),
  parent: hex('parent', 16),
  name: text('name'),
  type: enumByIndex('type', NODE_TYPES),
  index: uint('index'),
  author: AUTHOR,
});
export type StrongCreate = Decoded<typeof CREATE>;

/** The last time that a claim ended without a release by its holder. */
const LAPSE = record('lapse', {
  /** By the leader's wall clock. */
  ms: uint('time'),
  /** False once another claim was made. */
  isLast: flag,
});

const FIELDS: Codec<ReadonlyMap<PathKey, StrongField>> = {
  encode: (fields) => Array.from(fields.values(), FIELD.encode),
  decode: (value) => {
    const fields = asArray(value, 'strong fields').map(FIELD.decode);
    return new Map(fields.map((field) => [pathKey(field.path), field]));
  },
};

/** As a part of the worknode's record in the index. */
export const STRONG_NODE = nullable(
  record('strong part of a worknode', {
    created: nullable(CREATE),
    deleted: flag,
    fields: FIELDS,
    claim: nullable(CLAIM),
    lapsed: nullable(LAPSE),
  }),
);
export type StrongNode = NonNullable<Decoded<typeof STRONG_NODE>>;

export const EMPTY_STRONG_NODE: StrongNode = {
  created: null,
  deleted: false,
  fields: new Map(),
  claim: null,
  lapsed: null,
};

/** A mutable copy, because thousands of effects may concern one worknode. */
type StrongDraft = { -readonly [Part in keyof StrongNode]: StrongNode[Part] } & {
  readonly fields: Map<PathKey, StrongField>;
};

function draftOf(node: StrongNode | null): StrongDraft {
  const { created, deleted, fields, claim, lapsed } = node ?? EMPTY_STRONG_NODE;
  return { created, deleted, fields: new Map(fields), claim, lapsed };
}

interface EffectContext {
  readonly change: StrongChange;
  /** Stamp of the change. */
  readonly at: Stamp;
  /** Fencing token of a claim that the change makes. */
  readonly token: number;
}

/** Applies one effect to a draft. */
function applyEffect(
  draft: StrongDraft,
  effect: StrongEffect,
  { change, at, token }: EffectContext,
): void {
  const { index, author, timeMs } = change;
  switch (effect.effect) {
    case 'set': {
      const { path, type, value } = effect;
      const before = draft.fields.get(pathKey(path));
      const taken = before?.released === null ? before.taken : { index, author };
      const written = { path, index, author, at, type, value, taken };
      draft.fields.set(pathKey(path), { ...written, released: null, ignored: false });
      return;
    }
    case 'created': {
      const { parent, name, type } = effect;
      draft.created = { at, parent, name, type, index, author };
      return;
    }
    case 'deleted':
      draft.deleted = true;
      return;
    case 'released': {
      const key = pathKey(effect.path);
      const field = draft.fields.get(key);
      if (field !== undefined) draft.fields.set(key, { ...field, released: index });
      return;
    }
    case 'claimed': {
      const { token: entry, owner, leaseMs, renewal } = effect;
      const claim = draft.claim?.entry === entry ? draft.claim : { token, entry };
      draft.claim = { ...claim, owner, leaseMs, renewal, sinceMs: timeMs };
      draft.lapsed &&= { ...draft.lapsed, isLast: false };
      return;
    }
    case 'ended': {
      if (draft.claim?.entry !== effect.token) return;
      const { owner, sinceMs, leaseMs } = draft.claim;
      if (author !== owner || timeMs >= sinceMs + leaseMs)
        draft.lapsed = { ms: timeMs, isLast: true };
      draft.claim = null;
    }
  }
}

/**
 * Applies changes to their worknodes, whose previous states `before` returns. `tokens` has the
 * fencing tokens of new claims by entry.
 */
export function applyStrongChanges(
  changes: Iterable<StrongChange>,
  before: (node: NodeId) => StrongNode | null,
  tokens: ReadonlyMap<number, number> = new Map(),
): ReadonlyMap<NodeId, StrongNode> {
  const drafts = new Map<NodeId, StrongDraft>();
  for (const change of changes) {
    const at = stamp(change.hlc, STRONG_LOG_ID);
    const token = tokens.get(change.index) ?? change.index;
    for (const effect of change.effects) {
      const draft = drafts.getOrInsertComputed(effect.node, () => draftOf(before(effect.node)));
      applyEffect(draft, effect, { change, at, token });
    }
  }
  return drafts;
}

/** Checks whether a device wrote a field with this entry, as its first or its last strong write. */
export function deviceWroteFieldInEntry(
  node: StrongNode | null,
  entry: number,
  by: DeviceId,
): boolean {
  return [...(node?.fields.values() ?? [])].some(({ index, author, taken }) =>
    [{ index, author }, taken].some((write) => write.index === entry && write.author === by),
  );
}

/** The author of a write with a strong stamp. Null if there is no such write here. */
export function strongAuthor(node: StrongNode | null, at: Stamp): DeviceId | null {
  if (node === null || stampLog(at) !== STRONG_LOG_ID) return null;
  if (node.created?.at === at) return node.created.author;
  for (const field of node.fields.values()) if (field.at === at) return field.author;
  return null;
}

/**
 * Checks whether the strong log created the worknode or owns a field of it. Ordinary deletes can't
 * hide it then.
 */
export function isCreatedOrOwnedByStrongLog({ created, fields }: StrongNode): boolean {
  if (created !== null) return true;
  for (const field of fields.values()) if (field.released === null) return true;
  return false;
}

/**
 * Checks whether an ordinary write to a path counts. `seen` returns the last entry that its author
 * had folded.
 */
export function ordinaryWriteCounts(
  node: StrongNode,
  path: FieldPath,
  seen: () => number,
): boolean {
  if (node.fields.size === 0) return true;
  const field = node.fields.get(pathKey(path));
  if (field === undefined) return true;
  return field.released !== null && seen() >= field.released;
}

/** The newest entry that an op on a worknode may depend on; 0 for none. */
export function newestStrongDependency(node: StrongNode | null): number {
  if (node === null) return 0;
  let index = node.created?.index ?? 0;
  for (const { released } of node.fields.values()) index = Math.max(index, released ?? 0);
  return index;
}

/** Checks whether the strong log owns a path. */
export function isOwned(node: StrongNode | null, path: FieldPath): boolean {
  if (node === null || node.fields.size === 0) return false;
  return node.fields.get(pathKey(path))?.released === null;
}

/**
 * Sets a field's `ignored` flag if the ordinary write at `at` is newer than the strong write, or if
 * the strong write's author hadn't seen it (`missed`).
 */
export function flagIgnoredWrite(
  node: StrongNode,
  path: FieldPath,
  at: Stamp,
  missed: (field: StrongField) => boolean,
): StrongNode {
  const field = node.fields.get(pathKey(path));
  if (field === undefined || field.ignored || (at <= field.at && !missed(field))) return node;
  const fields = new Map(node.fields).set(pathKey(path), { ...field, ignored: true });
  return { ...node, fields };
}

export function hasIgnoredWrite(strong: StrongNode | null): boolean {
  if (strong === null) return false;
  for (const field of strong.fields.values()) if (field.ignored) return true;
  return false;
}

/** Clears the `ignored` flag of every field, so that a refold can compute the flags again. */
export function clearIgnoredWriteFlags(node: StrongNode): StrongNode {
  const fields = [...node.fields].map(
    ([key, field]) => [key, { ...field, ignored: false }] as const,
  );
  return { ...node, fields: new Map(fields) };
}

/**
 * Lays the strong log's values over `under`, as CRDT states to which the fold can apply later
 * ordinary writes.
 */
export function overlayStrongFields(
  { fields }: StrongNode,
  under: NodeFieldStates,
): NodeFieldStates {
  if (fields.size === 0) return under;
  const all = new Map(under);
  for (const [key, field] of fields) all.set(key, statesOf(field));
  const body = fields.get(BODY_KEY);
  if (body?.value instanceof Uint8Array || Array.isArray(body?.value)) {
    const format = { ...body, path: FORMAT, type: REGISTER, value: 'whole' };
    all.set(pathKey(FORMAT), statesOf(format));
  }
  return all;
}

const REGISTER = 0;
const SET = 1;
const BODY_KEY = pathKey([ATTRIBUTE.body]);
const FORMAT = [ATTRIBUTE.format];

/** Builds the CRDT state that a field would have if the strong write had been its only write. */
function statesOf(field: StrongField): FieldStateByType {
  const none = new FieldStateByType(field.path, []);
  const type = fieldTypeByNumber(field.type);
  if (type === undefined) return none;
  const state = wholeState(type, field);
  return state === null ? none : none.with(type, state);
}

/** Null if the field type can't hold the value. Such a write shows nothing. */
function wholeState(type: AnyFieldType, { value, at }: StrongField): unknown {
  return orNull(() =>
    type.apply(type.empty(), type.decode(wholeArg(type, value), STRONG_LOG_ID), at),
  );
}

function wholeArg(type: AnyFieldType, value: Canonical | undefined): Canonical {
  if (type.number === REGISTER) return value === undefined ? [[]] : [[], value];
  return type.number === SET ? [value ?? [], []] : (value ?? 0);
}
