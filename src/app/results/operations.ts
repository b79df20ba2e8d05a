/** Shows a commit's operations, for `--json` and for people. */
import type { Canonical } from '../../core/encoding/canonical.js';
import { stampedOps, type Commit } from '../../core/model/commit.js';
import { orNull } from '../../core/errors.js';
import { showId, type LogId, type NodeId } from '../../core/model/ids.js';
import { isModifiedTimesOp } from '../../core/model/modifiedTimes.js';
import { isReplacementMark, ATTRIBUTE, type FieldPath, type Op } from '../../core/model/op.js';
import { counter } from '../../crdt/counter.js';
import { register } from '../../crdt/register.js';
import { fieldTypeByNumber } from '../../crdt/registry.js';
import { set } from '../../crdt/set.js';
import { countCodePoints } from '../../crdt/diff/codepoints.js';
import type { Value } from '../../crdt/value.js';
import { decodeBlobRef } from '../../repo/blobs/api.js';
import { nodeAffectedByOp } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { forgottenInOp, keptFilesInOp, moveInOp, type StoredMove } from '../../repo/tags/api.js';
import { toFieldValue, toJson } from '../../tree/fields/field.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { joinPath } from '../../tree/paths/names.js';
import { fileHash } from '../../tree/text/renderFile.js';

/** One operation. The other properties depend on `op`. */
export interface OpResult {
  readonly op: Op['op'] | 'release' | 'tag';
  /**
   * The worknode's current or last path. For `create` and `place`, the path that the operation gave
   * it.
   */
  readonly path?: string;
  readonly [fact: string]: unknown;
}

/** The operations that this device can read. Leaves out op groups that are encrypted or missing. */
export function opResults(replica: Replica, commit: Commit): readonly OpResult[] {
  const groups = replica.fold.groups.of(commit);
  return stampedOps(commit, groups)
    .filter(({ op }) => !isUnlisted(op))
    .map((stamped) => opResult(replica, stamped.op, nodeAffectedByOp(commit, stamped), commit.log));
}

/** `node` is the worknode that the op changes or creates, and `log` the log of its commit. */
export function opResult({ view }: Replica, op: Op, node: NodeId | null, log: LogId): OpResult {
  const move = moveInOp(op);
  if (move !== null) return tagOpResult(move);
  const place = node === null ? {} : { id: showId(node), path: lastKnownPath(view, node) };
  switch (op.op) {
    case 'create':
    case 'place': {
      const path = joinPath(lastKnownPath(view, op.parent), op.name);
      return { op: op.op, ...place, path, ...(op.op === 'create' && { type: op.type }) };
    }
    case 'field':
      return { op: op.op, ...place, ...fieldFacts(op, log) };
    case 'text':
      return { op: op.op, ...place, ...textFacts(op) };
    case 'genesis':
    case 'device':
      return { op: op.op, name: op.name };
    case 'seen':
      return { op: op.op, index: op.index };
    case 'format':
      return { op: op.op, version: op.version };
    case 'unknown':
      return { op: op.op, kind: op.kind };
    case 'revoke':
      return { op: op.op, cap: showId(op.cap) };
    case 'delete':
    case 'revive':
    case 'grant':
    case 'barrier':
      return { op: op.op, ...place };
  }
}

function tagOpResult({ name, state, proposal }: StoredMove): OpResult {
  return { op: 'tag', name, state: state && showId(state.id), proposed: proposal !== null };
}

const ATTRIBUTE_NAMES = new Map<number, string>(
  Object.entries(ATTRIBUTE).map(([name, number]) => [number, name]),
);

/** `status`, `a.b` for a nested field, `wn:executable` for an attribute of wn's own. */
export function fieldName(path: FieldPath): string {
  const [first] = path;
  if (typeof first === 'string') return path.join('.');
  return `wn:${ATTRIBUTE_NAMES.get(first ?? -1) ?? String(first)}`;
}

function fieldFacts(op: Extract<Op, { op: 'field' }>, own: string): Record<string, unknown> {
  const type = fieldTypeByNumber(op.type);
  const field = fieldName(op.path);
  if (type === undefined) return { field, type: op.type };
  const facts = orNull(() => argFacts(type.number, op.arg, own)) ?? { malformed: true };
  return { field, type: type.name, ...facts };
}

function argFacts(type: number, arg: Canonical, own: string): Record<string, unknown> {
  if (type === register.number) {
    const { value } = register.decode(arg, own);
    return value === undefined ? { unset: true } : { value: fieldValueForJson(value) };
  }
  if (type === set.number) {
    const { adds, removes } = set.decode(arg, own);
    return {
      adds: adds.map(fieldValueForJson),
      removes: removes.map(({ value }) => fieldValueForJson(value)),
    };
  }
  return { delta: counter.decode(arg, own) };
}

/** A value for JSON. File contents are shown by size and hash. */
export function fieldValueForJson(value: Value): unknown {
  if (value instanceof Uint8Array) return { size: value.byteLength, hash: fileHash(value) };
  const blob = decodeBlobRef(value);
  return blob === null ? toJson(toFieldValue(value)) : { size: blob.size, hash: blob.hash };
}

function textFacts({ runs }: Extract<Op, { op: 'text' }>): Record<string, unknown> {
  let inserted = 0;
  let deleted = 0;
  for (const [, what] of runs) {
    if (typeof what === 'string') inserted += countCodePoints(what);
    else deleted += what;
  }
  return { inserted, deleted };
}

const TEXTS: Readonly<Record<OpResult['op'], (shown: OpResult) => string>> = {
  create: ({ type }) => (type === 'file' ? 'created' : `created, a ${String(type)}`),
  place: () => 'moved here',
  delete: () => 'deleted',
  revive: () => 'brought back',
  text: ({ inserted, deleted }) => `text +${String(inserted)} -${String(deleted)}`,
  field: fieldText,
  release: ({ field }) => `${String(field)} is given back to ordinary commits`,
  genesis: ({ name }) => `the workspace ${String(name)} begins`,
  device: ({ name }) => `this device is ${String(name)}`,
  grant: () => 'a capability',
  revoke: ({ cap }) => `revoked the capability ${String(cap).slice(0, 10)}`,
  seen: ({ index }) => `had seen the strong log up to ${String(index)}`,
  format: ({ version }) => `the workspace needs format ${String(version)}`,
  tag: tagText,
  barrier: () => 'keeps earlier versions of wn from reading on',
  unknown: () => 'of a newer wn',
};

/** Describes the operation in a few words: `status = "doing"`, `text +12 -3`. */
export function opText(shown: OpResult): string {
  return TEXTS[shown.op](shown);
}

function tagText({ name, state, proposed }: OpResult): string {
  const tag = `the tag ${String(name)}`;
  const what = typeof state === 'string' ? `set ${tag} to ${state.slice(0, 10)}` : `delete ${tag}`;
  return proposed === true ? `asked the group to ${what}` : what.replace(/^delete/, 'deleted');
}

function fieldText(shown: OpResult): string {
  const field = String(shown['field']);
  if (shown['unset'] === true) return `${field} taken away`;
  if ('value' in shown) return `${field} = ${JSON.stringify(shown['value'])}`;
  if ('delta' in shown)
    return `${field} ${Number(shown['delta']) < 0 ? '' : '+'}${String(shown['delta'])}`;
  const list = (key: string, sign: string): string[] =>
    ((shown[key] ?? []) as unknown[]).map((value) => `${sign}${JSON.stringify(value)}`);
  return [field, ...list('adds', '+'), ...list('removes', '-')].join(' ');
}

/** These ops only say something about the others of their commit. */
export function isUnlisted(op: Op): boolean {
  return (
    isModifiedTimesOp(op) ||
    isReplacementMark(op) ||
    (keptFilesInOp(op) ?? forgottenInOp(op)) !== null
  );
}
