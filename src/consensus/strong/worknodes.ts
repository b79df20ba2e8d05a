/**
 * The strong log's view of worknodes: field ownership and deletions. A write takes ownership of a
 * field; a release gives it up and keeps the value. `claims.ts` has claims, `authority.ts` rights.
 */
import { equalBytes } from '../../core/bytes.js';
import { encodeCanonical, type Canonical } from '../../core/encoding/canonical.js';
import { hash } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import { WORKNODES_MAX } from '../../core/limits.js';
import { STRONG_FIELDS_PER_NODE_MAX, STRONG_VALUE_KEPT_BYTES } from '../limits.js';
import type { FieldPath } from '../../core/model/op.js';
import { withEntry } from '../../core/persistentMap.js';
import type { RequestRights } from './authority.js';
import { createdId } from './request.js';
import type { Nodes } from './nodes.js';
import type { KeptValue, NodeState, Owned } from './state.js';
import type { Action, Effect, Reason, Request, Winner } from './types.js';

/** The request being evaluated, and its entry. */
export interface ActionContext {
  readonly index: number;
  readonly timeMs: number;
  readonly request: Request;
  readonly rights: RequestRights;
}

export interface ActionRejection {
  readonly ok: false;
  readonly reason: Reason;
  readonly winner: Winner | null;
}

/** Result of one action. */
export type ActionResult =
  | { readonly ok: true; readonly nodes: Nodes; readonly effects: readonly Effect[] }
  | ActionRejection;

type ActionOf<Kind extends Action['action']> = Extract<Action, { readonly action: Kind }>;

export const UNTOUCHED: NodeState = {
  created: null,
  deleted: null,
  fields: new Map(),
  claim: null,
};

export function reject(reason: Reason, winner: Winner | null = null): ActionRejection {
  return { ok: false, reason, winner };
}

export function nodeOf(nodes: Nodes, node: NodeId): NodeState {
  return nodes.get(node) ?? UNTOUCHED;
}

/**
 * Stores a worknode's new state, or removes the worknode if that state is empty. Rejects a new
 * worknode as `full` if the group already has `most`.
 */
export function changedNode(
  nodes: Nodes,
  node: NodeId,
  state: NodeState,
  effects: readonly Effect[],
  most = WORKNODES_MAX,
): ActionResult {
  if (nodes.size >= most && !nodes.has(node)) return reject('full');
  const { created, deleted, fields, claim } = state;
  const isBlank = created === null && deleted === null && fields.size === 0 && claim === null;
  return { ok: true, nodes: isBlank ? nodes.without(node) : nodes.with(node, state), effects };
}

/** Returns the same key for equal paths. */
export function fieldKey(path: FieldPath): string {
  return JSON.stringify(path);
}

/** Returns the field's last accepted write; null if it was never owned. */
export function ownedField(nodes: Nodes, node: NodeId, path: FieldPath): Owned | null {
  return nodes.get(node)?.fields.get(fieldKey(path)) ?? null;
}

export function write(nodes: Nodes, action: ActionOf<'set'>, acting: ActionContext): ActionResult {
  const { node, path, type, value } = action;
  const state = nodeOf(nodes, node);
  if (state.deleted !== null) return reject('deleted', state.deleted);
  const key = fieldKey(path);
  if (state.fields.size >= STRONG_FIELDS_PER_NODE_MAX && !state.fields.has(key)) {
    return reject('full');
  }
  const { index, timeMs, request } = acting;
  const origin = { index, author: request.author, timeMs, released: false };
  const owned: Owned = { path, type, value: keptValue(value), ...origin };
  const fields = withEntry(state.fields, key, owned);
  return changedNode(nodes, node, { ...state, fields }, [
    { effect: 'set', node, path, type, value },
  ]);
}

export function release(nodes: Nodes, { node, path }: ActionOf<'release'>): ActionResult {
  const state = nodeOf(nodes, node);
  if (state.deleted !== null) return reject('deleted', state.deleted);
  const key = fieldKey(path);
  const owned = state.fields.get(key);
  if (owned === undefined || owned.released) return reject('unowned');
  const fields = withEntry(state.fields, key, { ...owned, released: true });
  return changedNode(nodes, node, { ...state, fields }, [{ effect: 'released', node, path }]);
}

/** `place` is the position of the action in its request. */
export function create(
  nodes: Nodes,
  { parent, name, type }: ActionOf<'create'>,
  place: number,
  acting: ActionContext,
): ActionResult {
  const above = nodeOf(nodes, parent);
  if (above.deleted !== null) return reject('deleted', above.deleted);
  const node = createdId(acting.request, place, parent);
  if (!acting.rights.creationChains.has(node)) return reject('home');
  const state = nodeOf(nodes, node);
  if (state.deleted !== null || state.created !== null) return reject('exists', state.deleted);
  return changedNode(nodes, node, { ...state, created: acting.index }, [
    { effect: 'created', node, parent, name, type },
  ]);
}

/** Deletes a worknode for good, with its fields and claim. */
export function remove(
  nodes: Nodes,
  { node }: ActionOf<'delete'>,
  acting: ActionContext,
): ActionResult {
  const state = nodeOf(nodes, node);
  if (state.deleted !== null) return reject('deleted', state.deleted);
  const { index, timeMs, request } = acting;
  const deleted = { index, author: request.author, value: null, timeMs };
  const effects: Effect[] = [{ effect: 'deleted', node }];
  if (state.claim !== null) effects.push({ effect: 'ended', node, token: state.claim.token });
  return changedNode(nodes, node, { ...UNTOUCHED, created: state.created, deleted }, effects);
}

/** Returns the last writer of a field in the form used by rejections. */
export function winnerOf({ index, author, timeMs, value }: Owned): Winner {
  return { index, author, timeMs, value: value.kept === 'whole' ? value.value : null };
}

export function keptValue(value: Canonical | undefined): KeptValue {
  if (value === undefined) return { kept: 'unset' };
  if (isShort(value)) return { kept: 'whole', value };
  const bytes = encodeCanonical(value);
  return bytes.byteLength <= STRONG_VALUE_KEPT_BYTES
    ? { kept: 'whole', value }
    : { kept: 'hash', hash: hash('wn/strong-value/1', bytes) };
}

/** Most bytes per UTF-16 unit, and of a text's CBOR header. */
const [UTF8_BYTES_MAX, HEAD_BYTES] = [3, 9];

/** Returns true if the value surely fits the limit, without encoding it. */
function isShort(value: Canonical): boolean {
  if (typeof value === 'string') {
    return value.length * UTF8_BYTES_MAX + HEAD_BYTES <= STRONG_VALUE_KEPT_BYTES;
  }
  return value === null || typeof value !== 'object';
}

export function sameValue(a: KeptValue, b: KeptValue): boolean {
  if (a.kept === 'whole' && b.kept === 'whole') {
    return a.value === b.value || equalBytes(encodeCanonical(a.value), encodeCanonical(b.value));
  }
  if (a.kept === 'hash' && b.kept === 'hash') return equalBytes(a.hash, b.hash);
  return a.kept === b.kept;
}
