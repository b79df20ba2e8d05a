/** Changes fields of one file, as `wn set` does. `assignments.ts` reads the assignments. */
import { WnError, safeAndNext } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { type Op, BODY_FIELD_PATH } from '../../core/model/op.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { diffToTextRuns } from '../../crdt/diff/diff.js';
import type { TextOpId } from '../../crdt/text/op.js';
import type { OpSink } from '../../repo/draft.js';
import type { ChangeCommitter, WorkCopyWithoutCommit } from './edit.js';
import { equalFieldsOrUnset, type FieldEdits, type FieldOrUnset } from '../fields/field.js';
import { checkFieldEdits } from '../fields/fieldLimits.js';
import { fieldOps, replacingOnlySeen } from '../fields/fieldOps.js';
import { withQuotedHandles } from '../fields/handles.js';
import { joinPath } from '../paths/names.js';
import { supportsFields } from '../text/renderFields.js';
import { addOpsUnlessOwned, whyWriteIgnored } from '../fields/owned.js';
import { fieldShown, textHeadsOf, textAt } from '../text/renderFile.js';
import { withQuotedDates } from '../text/quotedDate.js';
import { isTextWrittenWhole } from '../scan/readContent.js';
import { wholeTextOps } from '../text/wholeTextWrites.js';
import { wholeToTextOps } from '../text/rewrites.js';
import { textOps } from '../text/textOps.js';
import { frontMatterValuesIn } from '../text/readFields.js';
import {
  refuseUnsupportedValues,
  keysWithUnsupportedValues,
  withoutUnsupportedValues,
} from '../fields/unsupportedValues.js';
import { applyAssignments, type Assignment } from '../fields/assignments.js';
import { nodeAt } from './workCopy.js';

function setStronglyHint({ path, assignments }: SetFieldsRequest): UserText {
  const [first = 'K=V', ...more] = assignments.map(
    ({ key, operator, text }) => key + operator + text,
  );
  const command = wn('set', { strong: true }, [workspacePath(path), first, ...more]);
  return safeAndNext('nothing was changed', say`let the group decide: ${command}`);
}

export interface SetFieldsRequest {
  readonly path: string;
  readonly assignments: readonly Assignment[];
  readonly message: string | null;
  /** The fields as the user saw them. Default: as they are now. */
  readonly seen?: ReadonlyMap<string, FieldOrUnset>;
  /** True if the user can't have seen other values that conflict with `seen`. Those then stay. */
  readonly keepsConflicts?: boolean;
  /** True if the user has let a secret in. */
  readonly takesSecrets?: boolean;
}

/** Throws `not_found`, or `invalid` for a value that the schema refuses. */
export function setFields<Done>(
  work: WorkCopyWithoutCommit,
  change: SetFieldsRequest,
  by: ChangeCommitter<Done>,
): Done | Promise<Done> {
  return by.change(change.message, (draft) => {
    draft.takesSecrets = change.takesSecrets;
    const { path, node } = fieldHolder(work, change.path);
    const wasWhole = turnIntoText(work, draft, node, path);
    const docText = wasWhole ? '' : work.replica.view.text(node);
    const unread = keysWithUnsupportedValues(path, docText);
    const overUnread = change.assignments.filter(({ key }) => unread.has(key));
    refuseUnsupportedValues(docText, overUnread, draft.whole);
    if (draft.whole) refuseUnseen(work, node, change);
    const before = assignedFields(work, node, change);
    const edits = applyAssignments(change.assignments, before, work.schema(), path, null);
    checkFieldEdits(path, edits, { states: work.replica.view.record(node).fields, seen: before });
    const cleared = overUnread.length === 0 ? docText : withoutUnsupportedValues(docText, edits);
    const quoted = withQuotedDates(withQuotedHandles(cleared), change.assignments, edits);
    const isLater =
      quoted !== cleared && deferDateQuoting(work, draft, node, change.assignments, edits);
    const retyped = wasWhole ? [] : replaceTextOps(work, draft, node, isLater ? cleared : quoted);
    const changed = fieldOps(work.replica, node, before, edits).map((op) =>
      change.keepsConflicts === true ? replacingOnlySeen(work.replica, op, before) : op,
    );
    addOpsUnlessOwned(draft, work.replica, [...retyped, ...changed], setStronglyHint(change));
    for (const key of relativeKeys(change.assignments)) draft.noteRelative?.({ node, path: [key] });
  });
}

/** Returns false unless the file is a whole version. The strong log must not own the text, so a strong draft waits. */
function turnIntoText(
  { replica }: WorkCopyWithoutCommit,
  draft: OpSink,
  node: NodeId,
  path: string,
): boolean {
  const ops = wholeToTextOps(replica, { node, path });
  if (ops.length === 0) return false;
  const addTo = (sink: OpSink, all: readonly Op[]): void => all.forEach((op) => sink.add(op));
  if (draft.afterwards === undefined) addTo(draft, ops);
  else draft.afterwards((later) => addTo(later, wholeToTextOps(replica, { node, path })));
  return true;
}

/** The fields that are only counted up or down, added to, or removed from. */
export function relativeKeys(assignments: readonly Assignment[]): ReadonlySet<string> {
  const keys = new Set(assignments.map(({ key }) => key));
  for (const { key, operator } of assignments) if (operator === '=') keys.delete(key);
  return keys;
}

/**
 * For a strong draft, postpones the text edit that adds quotes to the ordinary commit that
 * follows. Otherwise the strong log would own the text, and ordinary edits of it would have no
 * effect. Returns false if the caller should add the edit to this draft.
 */
export function deferDateQuoting(
  work: WorkCopyWithoutCommit,
  draft: OpSink,
  node: NodeId,
  assignments: readonly Assignment[],
  edits: FieldEdits,
): boolean {
  const { view } = work.replica;
  const isOwned = (): boolean =>
    whyWriteIgnored(view.record(node).strong, [BODY_FIELD_PATH]) !== null;
  if (draft.afterwards === undefined || isOwned()) return false;
  draft.afterwards((later) => {
    if (isOwned()) return;
    const text = withQuotedDates(withQuotedHandles(view.text(node)), assignments, edits);
    for (const op of replaceTextOps(work, later, node, text)) later.add(op);
  });
  return true;
}

/**
 * Throws `conflict` if a field has changed since the user saw it. A strong commit would replace the
 * unseen value without listing a conflict.
 */
function refuseUnseen(
  { replica }: WorkCopyWithoutCommit,
  node: NodeId,
  { path, assignments, seen }: SetFieldsRequest,
): void {
  const changed = assignments.find(
    ({ key }) =>
      seen !== undefined && !equalFieldsOrUnset(seen.get(key), fieldShown(replica, node, key)),
  );
  if (changed === undefined) return;
  throw new WnError('conflict', `${path}: somebody else has changed ${changed.key} meanwhile`, {
    safe: 'nothing was changed',
    hint: 'look at the new value, then try again',
  });
}

/**
 * The previous values of the assigned fields, as the user saw them. Includes lists that exist only
 * as text in the front matter, so that `+=` keeps their items.
 */
export function assignedFields(
  { replica }: WorkCopyWithoutCommit,
  node: NodeId,
  { assignments, seen }: SetFieldsRequest,
): ReadonlyMap<string, FieldOrUnset> {
  const fields = new Map<string, FieldOrUnset>();
  const unclaimed: string[] = [];
  for (const { key } of assignments) {
    const shown = fieldShown(replica, node, key);
    if (shown === undefined) unclaimed.push(key);
    else fields.set(key, seen === undefined ? shown : (seen.get(key) ?? 'unset'));
  }
  if (unclaimed.length === 0) return fields;
  for (const [key, value] of frontMatterValuesIn(replica.view.text(node), unclaimed)) {
    fields.set(key, { crdt: 'register', value });
  }
  return fields;
}

/** Operations that replace the text of a file's document, by default of the version that shows. */
export function replaceTextOps(
  { replica }: Pick<WorkCopyWithoutCommit, 'replica'>,
  draft: OpSink,
  node: NodeId,
  text: string,
  heads: readonly TextOpId[] | null = null,
): readonly Op[] {
  const before = heads === null ? replica.view.text(node) : textAt(replica, node, heads);
  if (text === before) return [];
  const base = heads ?? textHeadsOf(replica, node);
  if (isTextWrittenWhole({ replica, draft }, node)) return wholeTextOps(replica, node, text, base);
  return textOps(replica, node, base, diffToTextRuns(before, text));
}

/** A folder's fields are in its README.md. */
export function fieldHolder(
  work: WorkCopyWithoutCommit,
  path: string,
): { readonly path: string; readonly node: NodeId } {
  const entry = path === '' ? null : work.replica.view.entry(path);
  const isFolder = path === '' || entry?.type === 'folder';
  const file = isFolder ? joinPath(path, 'README.md') : path;
  requireFieldSupport(file);
  const node = isFolder || entry === null ? nodeAt(work.replica, file) : entry.node;
  return { path: file, node };
}

export function requireFieldSupport(path: string): void {
  if (supportsFields(path)) return;
  throw new WnError('invalid', `${path} can’t hold fields; Markdown files can`, {
    safe: 'nothing was changed',
    hint: 'put the fields in a .md file beside it',
  });
}
