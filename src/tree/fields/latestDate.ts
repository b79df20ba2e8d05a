/**
 * Fields that hold the time of the last change, such as the `modified:` that an editor's plug-in
 * writes at each save. Two devices that both move such a date forward don't disagree: the
 * later date counts, and there is no conflict. `wn.yaml` can declare this for any date (`latest`).
 */
import { orNull } from '../../core/errors.js';
import type { Stamp } from '../../core/model/hlc.js';
import type { NodeId } from '../../core/model/ids.js';
import type { FieldPath } from '../../core/model/op.js';
import { register, type RegisterEntry, type RegisterState } from '../../crdt/register.js';
import { fieldState, pathKey, shownFieldAt, type ShownField } from '../../crdt/registry.js';
import type { Value } from '../../crdt/value.js';
import {
  covers,
  join,
  EMPTY_VERSION_VECTOR,
  stampsEarlierThan,
  type VersionVector,
} from '../../crdt/versions.js';
import { isOwned } from '../../repo/fold/api.js';
import type { FoldedState } from '../../repo/past/api.js';
import { committedSchema } from './committedSchema.js';
import { parseDate } from './dates.js';
import { lastKnownPath } from '../paths/lastPath.js';

/** The user's fields of a worknode, like `View.fields`, but with date conflicts settled. */
export function fieldsWithDatesResolved(
  folded: FoldedState,
  node: NodeId,
): ReadonlyMap<string, ShownField> {
  const fields = folded.view.fields(node);
  if ([...fields.values()].every(({ losers }) => losers.length === 0)) return fields;
  return new Map(
    [...fields].map(([name, field]) => [name, resolveByLatestDate(folded, node, field)]),
  );
}

/** Like `fieldsWithDatesResolved`, for one field; undefined if it was never written. */
export function fieldWithDateResolved(
  folded: FoldedState,
  node: NodeId,
  name: string,
): ShownField | undefined {
  const field = shownFieldAt(folded.view.record(node).fields, [name]);
  return field === undefined ? undefined : resolveByLatestDate(folded, node, field);
}

/** A field without its conflict, if the later date settles it. */
export function resolveByLatestDate(
  folded: FoldedState,
  node: NodeId,
  field: ShownField,
): ShownField {
  const { path, type, losers } = field;
  const isOfOneType = losers.every((loser) => loser.type === type);
  if (losers.length === 0 || type.number !== register.number || !isOfOneType) return field;
  const state = fieldState(folded.view.record(node).fields, path, register);
  const latest = writeWithLatestDate(folded, node, path, state.entries);
  return latest === null ? field : { ...field, value: latest.value, at: latest.at, losers: [] };
}

/** The writes of a register; the one that shows comes first. */
export function registerWithWinnerFirst(
  folded: FoldedState,
  node: NodeId,
  path: FieldPath,
): RegisterState {
  const state = fieldState(folded.view.record(node).fields, path, register);
  const latest = writeWithLatestDate(folded, node, path, state.entries);
  if (latest === null) return state;
  const others = state.entries.filter((entry) => entry !== latest);
  return { ...state, entries: [latest, ...others] };
}

/** The concurrent write with the latest date; null if the writes are a conflict. */
export function writeWithLatestDate(
  folded: FoldedState,
  node: NodeId,
  path: FieldPath,
  writes: readonly RegisterEntry[],
): RegisterEntry | null {
  const [name] = path;
  if (writes.length < 2 || path.length > 1 || typeof name !== 'string') return null;
  const times = writes.map(({ value }) => timeOf(value));
  if (times.includes(null) || !takesLatest(folded, node, name)) return null;
  const before = timeOf(lastCommon(folded, node, path, writes));
  if (before !== null && times.some((time) => Number(time) < before)) return null;
  return writes[times.indexOf(Math.max(...times.map(Number)))] ?? null;
}

/** Some programs write numbers: seconds, milliseconds, or digits such as 20261222113000. */
const NUMERIC_TIME_MIN = 1e9;

function timeOf(value: Value | undefined): number | null {
  if (typeof value === 'string') return parseDate(value);
  return typeof value === 'number' && value >= NUMERIC_TIME_MIN ? value : null;
}

/**
 * Names of fields that hold the time of the last change, such as `last_modified_at` or `updatedAt`.
 * Matched in lower case, without spaces, dashes and underscores.
 */
const LAST_CHANGE =
  /^(?:date)?(?:last)?(?:modified|updated|edited|changed)(?:at|on|date|time)?$|^(?:lastmod|lastupdate|lastedit|modificationdate|moddatetime|mtime)$/;

/** Whether a field of this name tells when the file was last changed. */
export function isModifiedTimeField(name: string): boolean {
  return LAST_CHANGE.test(name.toLowerCase().replace(/[\s_-]/g, ''));
}

/** Whether a concurrent write of this value would be settled by the later date. */
export function mergesByLatestDate(
  folded: FoldedState,
  node: NodeId,
  { path: [name], value }: ShownField,
): boolean {
  return typeof name === 'string' && timeOf(value) !== null && takesLatest(folded, node, name);
}

function takesLatest(folded: FoldedState, node: NodeId, name: string): boolean {
  const { view } = folded;
  const { strong } = view.record(node);
  if (strong !== null && isOwned(strong, [name])) return false;
  // Each device computes the value that a file shows, so this must not differ between versions.
  const type = committedSchema(folded).typeAsWritten(lastKnownPath(view, node));
  return type?.fields.get(name)?.latest ?? isModifiedTimeField(name);
}

/** The last value that all the writers had seen; undefined if it can't be determined. */
function lastCommon(
  { view }: FoldedState,
  node: NodeId,
  path: FieldPath,
  writes: readonly RegisterEntry[],
): Value | undefined {
  const name = pathKey(path);
  /** By write: the earlier writes that its author had seen. */
  const seen = new Map<Stamp, VersionVector>();
  for (const { op, at, ref } of view.latestOps(node)) {
    if (op.op !== 'field' || op.type !== register.number || pathKey(op.path) !== name) continue;
    const seers = [...seen].filter(([, versions]) => covers(versions, at));
    // A write that no register can read is ignored.
    const arg = orNull(() => register.decode(op.arg, ref.log));
    if (arg === null) continue;
    if (seers.length === writes.length) return arg.value;
    const before = stampsEarlierThan(at, arg.replaces);
    if (writes.some((write) => write.at === at)) {
      if (before.length === 0) return undefined;
      seen.set(at, join(EMPTY_VERSION_VECTOR, before));
    }
    for (const [seer, versions] of seers) seen.set(seer, join(versions, before));
  }
  return undefined;
}
