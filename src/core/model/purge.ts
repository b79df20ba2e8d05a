/**
 * The formats of a purge (docs/design/purge.md): the order that names what to erase, and the
 * stand-ins that replace groups of ops. A stand-in keeps everything that other files depend on: the
 * salt, and each op's kind, position and worknode.
 */
import { equalBytes, fromHex, toHex } from '../bytes.js';
import { memoize } from '../collections.js';
import {
  asBytes,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../encoding/canonical.js';
import {
  bytes,
  flag,
  hex,
  list,
  nullable,
  optional,
  record,
  uint,
  type Decoded,
} from '../encoding/codec.js';
import type { GroupRef, OpGroup } from './commit.js';
import { hashHex } from './crypto.js';
import { nodeId, type DeviceId, type NodeId } from './ids.js';
import { isModifiedTimesOp } from './modifiedTimes.js';
import { ATTRIBUTE, encodeOp, targetOf, type FieldPath, type Op } from './op.js';
import { marksPlaceholderId, namePlaceholderId, type StrongEffect } from './strong.js';
import { markedSalt } from './saltMarks.js';

/** The most files and folders in one order, so that it fits into a request. */
export const PURGE_NODES_MAX = 8_000;
/** Replaces the names of purged worknodes. */
export const PURGED_NAME = 'purged';
export const PURGED_MESSAGE = '(purged)';

/** No file can have this name. Orders are values of its placeholder in the root. */
export const PURGE_PLACEHOLDER_NAME = '//purge';
export const PURGE_ORDER_PATH: FieldPath = [ATTRIBUTE.name];

/** Cached, because each request is checked for an order. */
export const purgePlaceholderId = memoize(64, (root: NodeId): NodeId =>
  namePlaceholderId(root, PURGE_PLACEHOLDER_NAME),
);

/** What an order erases. An order without targets only lists more stand-ins for earlier ones. */
export const PURGE_TARGETS_CODEC = record('targets of a purge', {
  /** Ends randomly, so that the ordering copy can recognise its order before the group has decided. */
  salt: hex('salt', 16),
  nodes: list('worknodes', hex('worknode', 16), PURGE_NODES_MAX),
  /** The `groupKey` of each group whose message is erased. */
  messages: list('messages', hex('group')),
  /** Placeholders of purged names. Only their values before this order are erased. */
  names: list('names', hex('placeholder', 16)),
  /** True if the present content goes on in new files. */
  keeps: flag,
  /** For each log, its last commit on these worknodes that the author had. */
  seen: list('commits', record('commit', { log: hex('log', 16), seq: uint('seq') })),
});
export type PurgeTargets = Decoded<typeof PURGE_TARGETS_CODEC>;

/** What an order does to the files that a `.wnignore` names. */
export type IgnoredFilesRule = 'erase' | 'keep';

export function saltWithRule(salt: string, rule: IgnoredFilesRule): string {
  const mark = toHex(markedSalt(rule));
  return mark + salt.slice(mark.length);
}

/** Null for an order without a mark, which keeps those files whether or not its author meant to. */
export function ignoredFilesRuleOf({ salt }: PurgeTargets): IgnoredFilesRule | null {
  return (['erase', 'keep'] as const).find((rule) => saltWithRule(salt, rule) === salt) ?? null;
}

/** Each is the key of an original, and the `standInHash` of its replacement. */
export const STAND_INS_CODEC = list(
  'stand-ins',
  record('stand-in', { original: hex('original'), standIn: hex('stand-in') }),
);
export type StandInListing = Decoded<typeof STAND_INS_CODEC>[number];

const ORDER = record('purge order', {
  targets: PURGE_TARGETS_CODEC,
  standIns: STAND_INS_CODEC,
  /** The genesis commit's control group, if it names a recovery key. Rights may begin at that key. */
  control: nullable(bytes('control group')),
  /** Only for a member's order: the encoded links above its capability. */
  links: optional(bytes('links')),
});
export type PurgeOrder = Decoded<typeof ORDER>;

export function encodePurgeOrder(order: PurgeOrder): Uint8Array {
  return encodeCanonical(ORDER.encode(order));
}

/** Throws `invalid`. */
export function decodePurgeOrder(value: Canonical | undefined): PurgeOrder {
  return ORDER.decode(decodeCanonical(asBytes(value, 'purge order')));
}

/** Includes the device, because the same group creates other worknodes in another device's log. */
export function groupKey(device: DeviceId, { hash }: GroupRef): string {
  return hashHex('wn/purged-group/1', fromHex(device), fromHex(hash));
}

export function standInHash(standIn: Uint8Array): string {
  return hashHex('wn/stand-in/1', standIn);
}

/** The targets of all orders together. */
export interface PurgeScope {
  readonly nodes: ReadonlySet<NodeId>;
  /** The placeholders that hold the marks of `nodes`. Their paths have the names of fields. */
  readonly marks: ReadonlySet<NodeId>;
  readonly messages: ReadonlySet<string>;
  /** Placeholders of names, each with the index of the last order that erases it. */
  readonly names: ReadonlyMap<NodeId, number>;
}

export function purgeScopeOf(
  orders: readonly { readonly index: number; readonly targets: PurgeTargets }[],
): PurgeScope {
  const nodes = new Set(orders.flatMap(({ targets }) => targets.nodes));
  const byIndex = orders.toSorted((a, b) => a.index - b.index);
  let marks: ReadonlySet<NodeId> | undefined;
  return {
    nodes,
    get marks() {
      return (marks ??= new Set([...nodes].map(marksPlaceholderId)));
    },
    messages: new Set(orders.flatMap(({ targets }) => targets.messages)),
    names: new Map(byIndex.flatMap(({ index, targets }) => targets.names.map((id) => [id, index]))),
  };
}

/** A group's author and its reference in the header. */
export interface GroupOrigin {
  readonly device: DeviceId;
  readonly ref: GroupRef;
}

/**
 * Returns `group` itself if it holds nothing to erase. `keepsFieldNames` is for a commit whose
 * capability allows only certain fields, which would otherwise become void.
 */
export function erasedGroup(
  group: OpGroup,
  { device, ref }: GroupOrigin,
  scope: PurgeScope,
  keepsFieldNames: boolean,
): OpGroup {
  if (ref.form !== 'plain') return group;
  const ops = group.ops.map((op, at) => {
    const node = op.op === 'create' ? nodeId(device, group.salt, at, op.parent) : targetOf(op);
    if (node === null || !scope.nodes.has(node)) return op;
    const erased = erasedOp(op, keepsFieldNames);
    return equalBytes(encodeCanonical(encodeOp(erased)), encodeCanonical(encodeOp(op)))
      ? op
      : erased;
  });
  const hasMessage = group.msg !== null && scope.messages.size > 0;
  const msg = hasMessage && scope.messages.has(groupKey(device, ref)) ? PURGED_MESSAGE : group.msg;
  const isSame = msg === group.msg && ops.every((op, at) => op === group.ops[at]);
  return isSame ? group : { ...group, msg, ops };
}

const REGISTER = 0;
const UNSET: Canonical = [[]];

function erasedOp(op: Op, keepsFieldNames: boolean): Op {
  switch (op.op) {
    case 'create':
    case 'place':
      return { ...op, name: PURGED_NAME };
    case 'text': {
      // Programs that know only the number of a mark must compute the same stand-in.
      const { ending: _ending, isLog: _isLog, byLines: _lines, resolves: _resolves, ...more } = op;
      const { isUnion: _isUnion, isRestore: _isRestore, undoes: _undoes, ...rest } = more;
      return { ...rest, runs: [] };
    }
    case 'field': {
      // This op names one file, but lists the times of all files in its group.
      if (isModifiedTimesOp(op)) return op;
      const [first = ''] = op.path;
      const path = [keepsFieldNames || typeof first === 'number' ? first : ''];
      return { ...op, path, type: REGISTER, arg: UNSET };
    }
    default:
      return op;
  }
}

/** True if entry `index` of the strong log can't keep a value for this worknode or placeholder. */
export function isPurgedAt(scope: PurgeScope, node: NodeId, index: number): boolean {
  return scope.nodes.has(node) || scope.marks.has(node) || index < (scope.names.get(node) ?? 0);
}

/**
 * The effects of entry `index` without purged values and names. A write stays as an unset field,
 * because the number of worknodes with a state decides when the group is full.
 */
export function erasedEffects(
  effects: readonly StrongEffect[],
  index: number,
  scope: PurgeScope,
): readonly StrongEffect[] {
  return effects.flatMap((effect): readonly StrongEffect[] => {
    if (!isPurgedAt(scope, effect.node, index)) return [effect];
    if (effect.effect === 'released') return [];
    if (effect.effect === 'created') return [{ ...effect, name: PURGED_NAME }];
    if (effect.effect !== 'set') return [effect];
    // An order unsets only the name itself. A note beside it, as for a job's key, stays in the state.
    if (scope.names.has(effect.node) && effect.path.length > 1) return [effect];
    return [{ ...effect, path: [ATTRIBUTE.name], type: REGISTER, value: undefined }];
  });
}
