/**
 * Merges a file's uncommitted edits with arriving changes. Text merges as text, and fields that the
 * user typed are rendered over the result. `plan.ts` decides where the file goes.
 */
import type { NodeId } from '../../core/model/ids.js';

import { editsBetween } from '../../crdt/diff/diff.js';
import { register } from '../../crdt/register.js';
import { pathKey, shownFieldAt } from '../../crdt/registry.js';
import { conflictUnitOf } from '../../crdt/merge/cautious/programFiles.js';
import { mergeAsCommit } from '../race/textPlaces.js';
import { clashesOpenAfterEdits } from '../../crdt/text/clashes.js';
import { isOwned } from '../../repo/fold/api.js';
import { commitOfStamp, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { packBase, unpackBase, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';
import { decodeText, encodeText, mergeEolAndBom } from '../../core/text/textForm.js';
import { equalFieldsOrUnset, type FieldOrUnset } from '../fields/field.js';
import { contestedValues } from '../fields/frontMatterValues.js';
import {
  renderFieldsIntoText,
  supportsFields,
  type RenderedDocument,
} from '../text/renderFields.js';
import {
  currentBase,
  fieldShown,
  fieldsShown,
  involvesStrongText,
  lastTextOnDisk,
  renderDocumentAtPath,
  textWithFields,
  withCurrentFieldTypes,
  type RenderedFile,
} from '../text/renderFile.js';
import { baseOfEntry } from '../text/editedBase.js';
import { findOldBuffer } from '../text/oldBuffer.js';
import type { ReplacedVersionsByNode } from '../text/staleSave.js';
import { unseenTextValues } from '../text/unseenValues.js';
import { parseSavedFile } from '../text/parseFile.js';
import { acceptedStrongText } from '../text/strongSentFiles.js';
import { mergeWithWholeContent } from './mergeWholeContent.js';
import type { RaceInput } from './racedFile.js';

interface Merged {
  readonly bytes: Uint8Array;
  /** As `TreeEntry.base`: the version that a commit of these bytes counts as seen. */
  readonly base: Uint8Array;
}

/** Like `mergeEdits`, for any stored form of a text. Also null for a save from an old buffer. */
export function mergeEditedFile(
  input: RaceInput & { readonly replaced: () => ReplacedVersionsByNode },
  known: TreeEntry,
  entry: TreeEntry,
  shown: RenderedFile,
  edited: Uint8Array,
): { readonly bytes: Uint8Array; readonly base: TreeEntry['base'] } | null {
  // After a merge, the commit could no longer tell that the editor has overwritten an arrival.
  if (findOldBuffer(input, known, input.replaced(), false) !== null) return null;
  const merged = mergeEdits(input, entry, known, edited);
  if (merged !== null) return merged;
  const bytes = mergeWithWholeContent(input.replica, input.schema, known, shown, edited);
  return bytes && { bytes, base: entry.base };
}

/**
 * Merges the user's edits, relative to the version that was on disk, with the document's present
 * text. Null if either isn't text, if the version on disk is unknown, or if both changed the same
 * place. In that case the file waits until the user commits, and the commit reports the conflict.
 */
export function mergeEdits(
  { replica, schema, sent }: Omit<RaceInput, 'dir'>,
  entry: TreeEntry,
  known: TreeEntry,
  edited: Uint8Array,
): Merged | null {
  const { node, path } = entry;
  const decoded = decodeText(edited);
  if (!decoded.ok || replica.view.content(node).kind !== 'text') return null;
  const named = baseOfEntry(replica, known);
  if (named === null) return null;
  const accepted = acceptedStrongText(replica, sent, known);
  const docText = accepted?.text ?? lastTextOnDisk(replica, known, named);
  if (docText === null) return null;
  const base = { ...named, ...accepted?.base, heads: named.heads };
  const projection = renderDocumentAtPath(docText, known.path, base.fields);
  const types = withCurrentFieldTypes(replica, node, schema);
  const saved = parseSavedFile(known.path, projection, decoded.text, types);
  const shown = replica.view.text(node);
  const versions = { base: docText, earlier: shown, later: saved.docText };
  const byLines = schema.mergesByLines(path);
  // The edits may depend on changes that wait now. A commit keeps them together.
  const isOneVersion = (): boolean =>
    byLines || (!schema.isLog(path) && conflictUnitOf(path, versions) === 'file');
  const hidesChanges = replica.fold.documents
    .clashes(node)
    .some(({ keptOnly }) => keptOnly === undefined);
  if (hidesChanges && shown !== docText && isOneVersion()) return null;
  const merged = mergeAsCommit(path, schema, versions);
  if (merged.clashes.length > 0 || hidesClash(replica, node, shown, merged.text)) return null;
  const now = currentBase(replica, node);
  if (hidesValue(replica, entry, known, projection, decoded.text)) return null;
  const fields = new Map(fieldsOver(replica, entry, known, named));
  const typed =
    supportsFields(path) && !supportsFields(known.path)
      ? parseSavedFile(path, { docText, text: docText, segments: [], fields }, decoded.text, schema)
      : saved;
  for (const [name, field] of typed.fields.set) fields.set(name, field);
  for (const name of typed.fields.unset) fields.set(name, 'unset');
  const changed = [...typed.fields.set.keys(), ...typed.fields.unset].filter(
    (name) => !isWrittenByGroup(replica, node, name, fields.get(name)),
  );
  const form = mergeEolAndBom(base.form, decoded, now.form);
  // A text that was written whole is recognised by its file's hash, so its base keeps the rendered
  // fields. But a field that the group owns must keep the value that the user saw, or the user's
  // strong commit would replace a decision that the file never showed.
  const { strong } = replica.view.record(node);
  const kept = involvesStrongText(replica, node, now.heads)
    ? changed.filter((name) => isOwned(strong, [name]))
    : changed;
  const seen = withSeen(now, base.fields, kept);
  return {
    bytes: encodeText(renderFieldsIntoText(merged.text, fields).text, form),
    base: packBase(seen),
  };
}

/**
 * Whether the group has written a value that this device typed. It is then no edit any more, and an
 * ordinary commit couldn't record it while the group owns the field.
 */
function isWrittenByGroup(
  replica: Replica,
  node: NodeId,
  name: string,
  typed: FieldOrUnset | undefined,
): boolean {
  const written = replica.view.record(node).strong?.fields.get(pathKey([name]));
  if (written?.author !== replica.device || written.type !== register.number) return false;
  if (typed !== 'unset' && typed?.crdt !== 'register') return false;
  return equalFieldsOrUnset(typed, fieldShown(replica, node, name));
}

/**
 * Whether the user's edit of the front matter would replace a value that has arrived. The merge of texts
 * leaves that conflict to the fields, but a rename can turn fields into text, or text into fields.
 */
function hidesValue(
  replica: Replica,
  { node, path }: TreeEntry,
  known: TreeEntry,
  opened: RenderedDocument,
  saved: string,
): boolean {
  if (supportsFields(path) === supportsFields(known.path))
    return supportsFields(path) && unseenTextValues(replica, node, opened, saved).size > 0;
  return contestedValues(opened.text, textWithFields(replica, node, path), saved).size > 0;
}

/** Whether the merged text settles a clash that arose after the version which the user edited. */
function hidesClash(replica: Replica, node: NodeId, shown: string, merged: string): boolean {
  const clashes = replica.fold.documents.clashes(node);
  if (clashes.length === 0) return false;
  const edits = editsBetween(shown, merged);
  return clashesOpenAfterEdits({ text: shown, clashes }, edits, merged).length < clashes.length;
}

/**
 * Keeps the values that the user saw in the fields that the user changed. So an edit replaces the
 * value that was on screen, and one that arrived unseen stays beside it as a conflict.
 */
function withSeen(
  now: BaseVersion,
  seen: BaseVersion['fields'],
  changed: readonly string[],
): BaseVersion {
  const fields = new Map(now.fields);
  for (const name of changed) {
    const field = seen.get(name);
    if (field === undefined) fields.delete(name);
    else fields.set(name, field);
  }
  return { ...now, fields };
}

/**
 * Whether a rename turns a file's fields on or off, and leaves its bytes as they were. Its ops only
 * store the front matter in another way, so an uncommitted edit has nothing to merge with.
 */
export function onlyChangesFieldSupport(
  { fold }: Replica,
  entry: TreeEntry,
  known: TreeEntry,
): boolean {
  if (entry.hash !== known.hash || supportsFields(known.path) === supportsFields(entry.path))
    return false;
  return fold.documents.clashes(entry.node).length === 0;
}

/**
 * For an incoming rename that turns a file's fields on or off: the file's bytes including this
 * device's concurrent edits, which the rename would hide. Written to disk, they become an edit for
 * the next commit. Null if there are no such edits.
 */
export function contentWithEditsLostByRename(
  replica: Replica,
  entry: TreeEntry,
  known: TreeEntry,
): Uint8Array | null {
  const { node, path } = entry;
  if (known.base === null || supportsFields(known.path) === supportsFields(path)) return null;
  if (replica.view.content(node).kind !== 'text') return null;
  const text = replica.view.text(node);
  const { fields, form } = currentBase(replica, node);
  const kept = renderFieldsIntoText(
    text,
    fieldsOver(replica, entry, known, unpackBase(known.base)),
  ).text;
  return kept === renderDocumentAtPath(text, path, fields).text ? null : encodeText(kept, form);
}

/**
 * The fields to render over a file's text. If a rename turned fields off, they are text now, so
 * only this device's concurrent field writes are rendered. If a rename turned fields on while this
 * device edited the text, only fields that changed since `base` are rendered.
 */
function fieldsOver(
  replica: Replica,
  { node, path }: TreeEntry,
  known: TreeEntry,
  base: BaseVersion,
): ReadonlyMap<string, FieldOrUnset> {
  const { view, history, device } = replica;
  const { placed, fields, document } = view.record(node);
  const renamed = placed === null ? null : commitOfStamp(history, placed.at);
  const isUnseen = (written: CommitRef | null): boolean =>
    written !== null &&
    renamed !== null &&
    !history.inPast(written, renamed) &&
    history.log(written.log)?.dev === device;
  const shown = fieldsShown(replica, node);
  if (!supportsFields(path)) {
    if (!supportsFields(known.path)) return new Map();
    const writtenIn = (name: string): CommitRef | null => {
      const field = shownFieldAt(fields, [name]);
      return field === undefined ? null : commitOfStamp(history, field.at);
    };
    return new Map([...shown].filter(([name]) => isUnseen(writtenIn(name))));
  }
  const isTyped = [...(document?.last.values() ?? [])].some(isUnseen);
  if (supportsFields(known.path) || !isTyped) return shown;
  return new Map(
    [...shown].filter(([name, field]) => !equalFieldsOrUnset(field, base.fields.get(name))),
  );
}
