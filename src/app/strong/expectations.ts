/**
 * Builds a strong commit's expectations: those of `--expect`, plus an automatic one for each field
 * that the commit writes: that no other strong commit has written the field since this copy last
 * saw it.
 */
import { WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, type FieldPath } from '../../core/model/op.js';
import type { StrongWrite } from '../../core/model/strong.js';
import { asTyped, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { decodeRequest } from '../../consensus/strong/request.js';
import type { Expectation, RejectionReason, SignedRequest } from '../../consensus/strong/types.js';
import { pathKey } from '../../crdt/registry.js';
import { asValue, sameValue, type Value } from '../../crdt/value.js';
import { isOwned, markLocation, type StrongField } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { parseAssignment, applyAssignments, parseValue } from '../../tree/fields/assignments.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { TakenSaves } from './savedEdits.js';
import { fieldHolder } from '../../tree/commit/setFields.js';
import { keyOfField } from '../../tree/commit/strongDraft.js';
import { nodeAt } from '../../tree/commit/workCopy.js';
import type { Repository } from '../workspace/repository.js';
import { fieldName, fieldValueForJson } from '../results/operations.js';

/**
 * Both a path and a value may have a `#`. The last one that a condition follows ends the path.
 * Throws `usage` for a comparison, which would otherwise be read as a field such as `n<`.
 */
export function splitExpectation(text: string): {
  readonly file: string | null;
  readonly condition: string;
} {
  const [, file = null, condition = text] = /^(.+)#([^#=]+(?:=.*|@\d+))$/s.exec(text) ?? [];
  const [, operator] = /^[^=]*([!<>]=)/.exec(condition) ?? [];
  if (operator === undefined) return { file, condition };
  throw new WnError('usage', `--expect can’t compare with ${operator}: ${text}`, {
    safe: 'nothing was changed',
    hint: 'write FIELD=VALUE with the exact value, or FIELD= for an empty or missing field',
  });
}

/** True for `FIELD=` and `FIELD=null`. */
export function expectsEmpty(text: string): boolean {
  return /^[^=]+=(?:null)?$/.test(splitExpectation(text).condition);
}

export function isEmptyValue(value: unknown): boolean {
  return (value ?? '') === '' || (Array.isArray(value) && value.length === 0);
}

/**
 * Parses `[PATH#]FIELD=VALUE` or `[PATH#]FIELD@INDEX`. `changedPath` is the one path that the command
 * names. Throws `usage`, or `conflict` if the expectation is already known to be false.
 */
export function parseExpectation(
  repository: Pick<Repository, 'replica' | 'work' | 'path'>,
  text: string,
  saves: Pick<TakenSaves, 'valuesBefore'>,
  changedPath?: string,
): Expectation {
  const { file, condition } = splitExpectation(text);
  const [, field, index] = /^([^=]+)@(\d{1,15})$/.exec(condition) ?? [];
  const named = file === null ? changedPath : repository.path(file);
  if (named === undefined || (field === undefined && !/^[^=]*[^=+-]=/.test(condition)))
    throw notAnExpectation(text);
  const { node, path } = holderOfFields(repository, named);
  if (field !== undefined) return { expect: 'index', node, path: [field], index: Number(index) };
  const assignment = parseAssignment(condition);
  const { key } = assignment;
  const schema = repository.work.schemaInForce();
  if (expectsEmpty(text)) {
    // The group compares exactly, so the request names the kind of emptiness that this copy sees.
    // In a field that is declared as text, `null` is also that word.
    const literal = parseValue(assignment.text, schema.kindOf(path, null, key));
    const seen = comparedValues(repository.replica, node, [key], saves).find(
      (each) => isEmptyValue(each) || sameValue(each, literal),
    );
    return expectValue(repository.replica, node, [key], seen, text, saves);
  }
  const value = applyAssignments([assignment], new Map(), schema, path, null).set.get(key)?.value;
  return expectValue(repository.replica, node, [key], value ?? undefined, text, saves);
}

/** As for `wn set`, a folder stands for its README.md. */
function holderOfFields(
  { replica, work }: Pick<Repository, 'replica' | 'work'>,
  path: string,
): { readonly node: NodeId; readonly path: string } {
  const isFolder = path === '' || replica.view.entry(path)?.type === 'folder';
  return isFolder ? fieldHolder(work, path) : { node: nodeAt(replica, path), path };
}

/**
 * The group can only compare fields that the strong log owns. For others, compares the value here
 * and expects that the field stays unowned. An autosave of the edit that is being committed doesn't count.
 */
function expectValue(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  value: Value | undefined,
  text: string,
  saves: Pick<TakenSaves, 'valuesBefore'>,
): Expectation {
  if (strongField(replica, node, path)?.released === null) {
    return { expect: 'value', node, path, value };
  }
  const values = comparedValues(replica, node, path, saves);
  if (values.some((each) => sameValue(each, value))) return { expect: 'unowned', node, path };
  throw falseExpectation(`${text}: it is ${valueText(values.at(-1))}`, 'value', values.at(-1));
}

function comparedValues(
  replica: Replica,
  node: NodeId,
  path: FieldPath,
  saves: Pick<TakenSaves, 'valuesBefore'>,
): readonly (Value | undefined)[] {
  const before = isOwned(replica.view.record(node).strong, path)
    ? null
    : saves.valuesBefore(node, path);
  return before ?? [currentValue(replica, node, path)];
}

/** For a commit that sends no request. The caller has brought this copy up to date. */
export function requireExpectation(replica: Replica, one: Expectation, text: string): void {
  if (one.expect === 'token' || expectationHolds(replica, one)) return;
  const value = currentValue(replica, one.node, one.path);
  if (one.expect !== 'index')
    throw falseExpectation(`${text}: it is ${valueText(value)}`, 'value', value);
  const field = strongField(replica, one.node, one.path);
  const now =
    field?.released === null ? `entry ${field.index} wrote it last` : 'the group doesn’t own it';
  throw falseExpectation(`${text}: ${now}`, 'index', value);
}

function falseExpectation(message: string, reason: string, value: Value | undefined): WnError {
  return new WnError('conflict', message, {
    safe: 'nothing was changed',
    hint: say`look at it (${wn('show', [asTyped('PATH')])}), then try again`,
    details: { reason, value: value ?? null },
  });
}

function notAnExpectation(text: string): WnError {
  return new WnError('usage', `not an expectation: ${text}`, {
    hint: 'write PATH#FIELD=VALUE, or PATH#FIELD@INDEX with the index of the last strong write; leave out PATH# for the one file that the command names',
  });
}

/** Expects that nobody has taken or written the fields of a write since this copy saw them. */
export function expectFieldsUnchanged(
  replica: Replica,
  write: StrongWrite,
): readonly Expectation[] {
  if (write.action === 'create') return [];
  const { node } = write;
  if (write.action !== 'delete')
    return [asSeen(node, write.path, strongField(replica, node, write.path))];
  const owned = [...(replica.view.record(node).strong?.fields.values() ?? [])];
  return owned.map((field) => asSeen(node, field.path, field));
}

/**
 * Covers what `expectFieldsUnchanged` can't: that others have written a field and released it
 * again, or, for a delete, have written fields that this copy doesn't know.
 */
export function expectMarksUnchanged(replica: Replica, write: StrongWrite): readonly Expectation[] {
  if (write.action === 'create') return [];
  const field = write.action === 'delete' ? undefined : write.path;
  if (field !== undefined && isOwned(replica.view.record(write.node).strong, field)) return [];
  const { node, path } = markLocation(write.node, field);
  return [asSeen(node, path, strongField(replica, node, path))];
}

function asSeen(node: NodeId, path: FieldPath, field: StrongField | null): Expectation {
  if (field?.released !== null) return { expect: 'unowned', node, path };
  return { expect: 'index', node, path, index: field.index };
}

function strongField({ view }: Replica, node: NodeId, path: FieldPath): StrongField | null {
  return view.record(node).strong?.fields.get(pathKey(path)) ?? null;
}

/** Combines both lists, with one expectation for each field. Given ones replace automatic ones. */
export function mergeExpectations(
  given: readonly Expectation[],
  seen: readonly Expectation[],
): readonly Expectation[] {
  const keyOf = (one: Expectation): string => (one.expect === 'token' ? '' : keyOfField(one));
  const named = new Set(given.map(keyOf));
  const automatic = new Map(seen.map((one) => [keyOf(one), one]));
  return [...given, ...[...automatic.values()].filter((one) => !named.has(keyOf(one)))];
}

const FAILED: Partial<Record<RejectionReason, Expectation['expect']>> = {
  index: 'index',
  value: 'value',
  owned: 'unowned',
};

/** True if a request was rejected because an expectation about a field failed. */
export function isFailedExpectation({ outcome }: SettledEntry): boolean {
  return outcome.outcome === 'rejected' && outcome.reason in FAILED;
}

/**
 * The field whose expectation failed, with its current value. Null if the rejection has another
 * reason.
 */
export function failedExpectationText(
  replica: Replica,
  signed: SignedRequest,
  { outcome }: SettledEntry,
): string | null {
  const failed = outcome.outcome === 'rejected' && failedField(replica, signed, outcome.reason);
  if (!failed) return null;
  const { node, path } = failed;
  const file = lastKnownPath(replica.view, node);
  if (path === null || path[0] === ATTRIBUTE.body) return file;
  const shown = `${file}#${fieldName(path)}`;
  if (typeof path[0] !== 'string') return shown;
  return `${shown} is ${valueText(currentValue(replica, node, path))}`;
}

/** If a request was rejected because of a mark, puts the field's value in place of the mark's. */
export function withValueOfFailedField(
  replica: Replica,
  signed: SignedRequest,
  error: WnError,
): WnError {
  const failed = failedField(replica, signed, error.details['reason'] as RejectionReason);
  if (failed?.isMark !== true) return error;
  const { value: _, ...others } = error.details;
  const value = failed.path === null ? undefined : currentValue(replica, failed.node, failed.path);
  const details = { ...others, ...(value !== undefined && { value: fieldValueForJson(value) }) };
  return new WnError(error.code, error.message, { hint: error.wording.hint, details });
}

interface FailedField {
  readonly node: NodeId;
  /** Null if the expectation is about the whole worknode. */
  readonly path: FieldPath | null;
  readonly isMark: boolean;
}

function failedField(
  replica: Replica,
  { bytes }: SignedRequest,
  reason: RejectionReason,
): FailedField | null {
  const { expects, actions } = decodeRequest(bytes);
  const failed = expects.find(
    (one) => one.expect === FAILED[reason] && !expectationHolds(replica, one),
  );
  if (failed === undefined || failed.expect === 'token') return null;
  // A request that only checks has no writes, but each mark's field has an expectation, too.
  const marked = [
    ...expects.flatMap((one) => (one.expect === 'token' ? [] : [one])),
    ...actions.flatMap((one) => (one.action === 'delete' ? [{ node: one.node, path: null }] : [])),
  ];
  for (const { node, path } of marked) {
    const mark = markLocation(node, path ?? undefined);
    if (keyOfField(mark) === keyOfField(failed)) return { node, path, isMark: true };
  }
  return { node: failed.node, path: failed.path, isMark: false };
}

/** Whether an expectation about a field holds in this copy. */
export function expectationHolds(replica: Replica, one: Expectation): boolean {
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

function valueText(value: Value | undefined): string {
  return value === undefined ? 'unset' : JSON.stringify(fieldValueForJson(value));
}
