/**
 * Builds a strong commit's expectations: those of `--expect`, plus an automatic one for each field
 * that the commit writes: that no other strong commit has written the field since this copy last
 * saw it.
 */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FieldPath } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { decodeRequest } from '../../consensus/strong/request.js';
import type { Expectation, RejectionReason, SignedRequest } from '../../consensus/strong/types.js';
import { pathKey } from '../../crdt/registry.js';
import { asValue, sameValue, type Value } from '../../crdt/value.js';
import type { StrongField } from '../../repo/fold/strong.js';
import type { Replica } from '../../repo/replica.js';
import { parseAssignment, applyAssignments } from '../../tree/fields/assignments.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { nodeAt } from '../../tree/commit/workCopy.js';
import type { Repository } from '../workspace/repository.js';
import { fieldName, fieldValueForJson } from '../results/operations.js';
import { schemaOrEmpty } from '../results/worknode.js';

/**
 * Parses `PATH#FIELD=VALUE` or `PATH#FIELD@INDEX`. Throws `usage`, or `conflict` if it is already
 * known to be false.
 */
export function parseExpectation(repository: Repository, text: string): Expectation {
  const [, file, rest] = /^(.+)#([^#]+)$/.exec(text) ?? [];
  if (file === undefined || rest === undefined) throw notAnExpectation(text);
  const path = repository.path(file);
  const node = nodeAt(repository.replica, path);
  const [, field, index] = /^([^=]+)@(\d{1,15})$/.exec(rest) ?? [];
  if (field !== undefined) return { expect: 'index', node, path: [field], index: Number(index) };
  if (!/^[^=]+[^=+-]=/.test(rest) && !/^[^=+-]=/.test(rest)) throw notAnExpectation(text);
  const assignment = parseAssignment(rest);
  const { key } = assignment;
  const schema = schemaOrEmpty(repository.work);
  const value = applyAssignments([assignment], new Map(), schema, path, null).set.get(key)?.value;
  return expectValue(repository.replica, node, [key], value ?? undefined, text);
}

/**
 * The group can only compare fields that the strong log owns. For others, compares the value here
 * and expects that the field stays unowned.
 */
function expectValue(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  value: Value | undefined,
  text: string,
): Expectation {
  if (strongField(replica, node, path)?.released === null) {
    return { expect: 'value', node, path, value };
  }
  const current = currentValue(replica, node, path);
  if (sameValue(current, value)) return { expect: 'unowned', node, path };
  throw new WnError('conflict', `${text}: it is ${currentValueText(replica, node, path)}`, {
    hint: 'nothing was changed; look at it (wn show), then decide again',
    details: { reason: 'value', value: current ?? null },
  });
}

function notAnExpectation(text: string): WnError {
  return new WnError('usage', `not an expectation: ${text}`, {
    hint: 'write PATH#FIELD=VALUE, or PATH#FIELD@INDEX with the index of the last strong write',
  });
}

/** Expects that nobody has written these fields since this copy saw them. */
export function expectFieldsUnchanged(
  replica: Replica,
  writes: readonly StrongWrite[],
  isNew: (node: NodeId) => boolean,
): readonly Expectation[] {
  return writes.flatMap((write): readonly Expectation[] => {
    if (write.action === 'create' || isNew(write.node)) return [];
    const { node } = write;
    if (write.action !== 'delete')
      return [asSeen(node, write.path, strongField(replica, node, write.path))];
    const owned = [...(replica.view.record(node).strong?.fields.values() ?? [])];
    return owned.map((field) => asSeen(node, field.path, field));
  });
}

function asSeen(node: NodeId, path: FieldPath, field: StrongField | null): Expectation {
  if (field?.released !== null) return { expect: 'unowned', node, path };
  return { expect: 'index', node, path, index: field.index };
}

function strongField({ view }: Replica, node: NodeId, path: FieldPath): StrongField | null {
  return view.record(node).strong?.fields.get(pathKey(path)) ?? null;
}

/** Combines both lists. Given expectations replace automatic ones about the same field. */
export function mergeExpectations(
  given: readonly Expectation[],
  seen: readonly Expectation[],
): readonly Expectation[] {
  const keyOf = (one: Expectation): string =>
    one.expect === 'token' ? '' : one.node + pathKey(one.path);
  const named = new Set(given.map(keyOf));
  return [...given, ...seen.filter((one) => !named.has(keyOf(one)))];
}

const FAILED: Partial<Record<RejectionReason, Expectation['expect']>> = {
  index: 'index',
  value: 'value',
  owned: 'unowned',
};

/**
 * The field whose expectation failed, with its current value. Null if the rejection has another
 * reason.
 */
export function failedExpectationText(
  replica: Replica,
  { bytes }: SignedRequest,
  { outcome }: SettledEntry,
): string | null {
  if (outcome.outcome !== 'rejected') return null;
  const kind = FAILED[outcome.reason];
  const failed = decodeRequest(bytes).expects.find(
    (one) => one.expect === kind && !holds(replica, one),
  );
  if (failed === undefined || failed.expect === 'token') return null;
  const { node, path } = failed;
  const shown = `${lastKnownPath(replica.view, node)}#${fieldName(path)}`;
  if (typeof path[0] !== 'string') return shown;
  return `${shown} is ${currentValueText(replica, node, path)}`;
}

function holds(replica: Replica, one: Expectation): boolean {
  if (one.expect === 'token') return true;
  const field = strongField(replica, one.node, one.path);
  const owned = field?.released === null ? field : null;
  if (one.expect === 'unowned') return owned === null;
  if (one.expect === 'index') return owned?.index === one.index;
  const value = one.value === undefined ? undefined : asValue(one.value);
  return owned !== null && sameValue(currentValue(replica, one.node, one.path), value);
}

function currentValue({ view }: Replica, node: NodeId, path: FieldPath): Value | undefined {
  return view.fields(node).get(path.join('.'))?.value;
}

function currentValueText(replica: Replica, node: NodeId, path: FieldPath): string {
  const value = currentValue(replica, node, path);
  return value === undefined ? 'unset' : JSON.stringify(fieldValueForJson(value));
}
