/**
 * The strong log's view of worknodes: field ownership and deletions. A write takes ownership of a
 * field; a release gives it up and keeps the value. `claims.ts` has claims, `authority.ts` rights.
 */
import { equalBytes } from '../../core/bytes.js';
import { encodeCanonical, type Canonical } from '../../core/encoding/canonical.js';
import { hash } from '../../core/model/crypto.js';
import type { NodeId } from '../../core/model/ids.js';
import { WORKNODES_MAX } from '../../core/limits.js';
import { STRONG_FIELDS_PER_NODE_MAX, STRONG_INLINE_VALUE_BYTES_MAX } from '../limits.js';
import type { FieldPath } from '../../core/model/op.js';
import { withEntry } from '../../core/persistentMap.js';
import type { RequestCapAndChains } from './authority.js';
import { createdNodeId } from './request.js';
import type { NodeStates } from './nodes.js';
import type { ValueOrHash, NodeState, OwnedField } from './state.js';
import type { Action, Effect, RejectionReason, Request, Winner, Configuration } from './types.js';

/** The request being evaluated, and its entry. */
export interface ActionContext {
  readonly index: number;
  readonly timeMs: number;
  readonly configuration: Configuration;
  readonly request: Request;
  readonly rights: RequestCapAndChains;
}

export interface ActionRejection {
  readonly ok: false;
  readonly reason: RejectionReason;
  readonly winner: Winner | null;
}

/** Result of one action. */
export type ActionResult =
  | { readonly ok: true; readonly nodes: NodeStates; readonly effects: readonly Effect[] }
  | ActionRejection;

export type ActionOf<Kind extends Action['action']> = Extract<Action, { readonly action: Kind }>;

export const EMPTY_NODE_STATE: NodeState = {
  created: null,
  deleted: null,
  fields: new Map(),
  claim: null,
};

export function actionRejection(
  reason: RejectionReason,
  winner: Winner | null = null,
): ActionRejection {
  return { ok: false, reason, winner };
}

export function nodeStateOf(nodes: NodeStates, node: NodeId): NodeState {
  return nodes.get(node) ?? EMPTY_NODE_STATE;
}

/**
 * Stores a worknode's new state, or removes the worknode if that state is empty. Rejects a new
 * worknode as `full` if the group already has `most`.
 */
export function storeNodeState(
  nodes: NodeStates,
  node: NodeId,
  state: NodeState,
  effects: readonly Effect[],
  most = WORKNODES_MAX,
): ActionResult {
  if (nodes.size >= most && !nodes.has(node)) return actionRejection('full');
  const { created, deleted, fields, claim } = state;
  const isBlank = created === null && deleted === null && fields.size === 0 && claim === null;
  return { ok: true, nodes: isBlank ? nodes.without(node) : nodes.with(node, state), effects };
}

/** Returns the same key for equal paths. */
export function fieldKey(path: FieldPath): string {
  return JSON.stringify(path);
}

/** Returns the field's last accepted write; null if it was never owned. */
export function lastStrongWrite(
  nodes: NodeStates,
  node: NodeId,
  path: FieldPath,
): OwnedField | null {
  return nodes.get(node)?.fields.get(fieldKey(path)) ?? null;
}

export function applySet(
  nodes: NodeStates,
  action: ActionOf<'set'>,
  acting: ActionContext,
): ActionResult {
  const { node, path, type, value } = action;
  const state = nodeStateOf(nodes, node);
  if (state.deleted !== null) return actionRejection('deleted', state.deleted);
  const key = fieldKey(path);
  if (state.fields.size >= STRONG_FIELDS_PER_NODE_MAX && !state.fields.has(key)) {
    return actionRejection('full');
  }
  const { index, timeMs, request } = acting;
  const origin = { index, author: request.author, timeMs, released: false };
  const owned: OwnedField = { path, type, value: toValueOrHash(value), ...origin };
  const fields = withEntry(state.fields, key, owned);
  return storeNodeState(nodes, node, { ...state, fields }, [
    { effect: 'set', node, path, type, value },
  ]);
}

export function applyRelease(nodes: NodeStates, { node, path }: ActionOf<'release'>): ActionResult {
  const state = nodeStateOf(nodes, node);
  if (state.deleted !== null) return actionRejection('deleted', state.deleted);
  const key = fieldKey(path);
  const owned = state.fields.get(key);
  if (owned === undefined || owned.released) return actionRejection('unowned');
  const fields = withEntry(state.fields, key, { ...owned, released: true });
  return storeNodeState(nodes, node, { ...state, fields }, [{ effect: 'released', node, path }]);
}

/** `place` is the position of the action in its request. */
export function applyCreate(
  nodes: NodeStates,
  { parent, name, type }: ActionOf<'create'>,
  place: number,
  acting: ActionContext,
): ActionResult {
  const above = nodeStateOf(nodes, parent);
  if (above.deleted !== null) return actionRejection('deleted', above.deleted);
  const node = createdNodeId(acting.request, place, parent);
  if (!acting.rights.creationChains.has(node)) return actionRejection('home');
  const state = nodeStateOf(nodes, node);
  if (state.deleted !== null || state.created !== null)
    return actionRejection('exists', state.deleted);
  return storeNodeState(nodes, node, { ...state, created: acting.index }, [
    { effect: 'created', node, parent, name, type },
  ]);
}

/** Deletes a worknode for good, with its fields and claim. */
export function applyDelete(
  nodes: NodeStates,
  { node }: ActionOf<'delete'>,
  acting: ActionContext,
): ActionResult {
  const state = nodeStateOf(nodes, node);
  if (state.deleted !== null) return actionRejection('deleted', state.deleted);
  const { index, timeMs, request } = acting;
  const deleted = { index, author: request.author, value: null, timeMs };
  const effects: Effect[] = [{ effect: 'deleted', node }];
  if (state.claim !== null) effects.push({ effect: 'ended', node, token: state.claim.token });
  return storeNodeState(
    nodes,
    node,
    { ...EMPTY_NODE_STATE, created: state.created, deleted },
    effects,
  );
}

/** Returns the last writer of a field in the form used by rejections. */
export function writeAsWinner({ index, author, timeMs, value }: OwnedField): Winner {
  return { index, author, timeMs, value: value.kept === 'whole' ? value.value : null };
}

export function toValueOrHash(value: Canonical | undefined): ValueOrHash {
  if (value === undefined) return { kept: 'unset' };
  if (isShort(value)) return { kept: 'whole', value };
  const bytes = encodeCanonical(value);
  return bytes.byteLength <= STRONG_INLINE_VALUE_BYTES_MAX
    ? { kept: 'whole', value }
    : { kept: 'hash', hash: hash('wn/strong-value/1', bytes) };
}

/** Most bytes per UTF-16 unit, and of a text's CBOR header. */
const [UTF8_BYTES_MAX, HEAD_BYTES] = [3, 9];

/** Returns true if the value surely fits the limit, without encoding it. */
function isShort(value: Canonical): boolean {
  if (typeof value === 'string') {
    return value.length * UTF8_BYTES_MAX + HEAD_BYTES <= STRONG_INLINE_VALUE_BYTES_MAX;
  }
  return value === null || typeof value !== 'object';
}

export function sameValue(a: ValueOrHash, b: ValueOrHash): boolean {
  if (a.kept === 'whole' && b.kept === 'whole') {
    return a.value === b.value || equalBytes(encodeCanonical(a.value), encodeCanonical(b.value));
  }
  if (a.kept === 'hash' && b.kept === 'hash') return equalBytes(a.hash, b.hash);
  return a.kept === b.kept;
}
