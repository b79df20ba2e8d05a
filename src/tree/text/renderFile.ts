/**
 * Renders a worknode's file: its document with the fields in it and with its own line ends, or its
 * bytes. `parseFile.ts` does the reverse.
 */
import { utf8 } from '../../core/bytes.js';
import { hashHex } from '../../core/model/crypto.js';
import { assert } from '../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import type { NodeId } from '../../core/model/ids.js';
import {
  ATTRIBUTE,
  BODY_FIELD_PATH,
  MERGE_RULES,
  NEWEST_MERGE_RULES,
} from '../../core/model/op.js';
import { pathKey, shownFieldAt } from '../../crdt/registry.js';
import type { TextOpId } from '../../crdt/text/op.js';
import type { StrongField } from '../../repo/fold/api.js';
import type { FoldedState } from '../../repo/past/api.js';
import { packBase, type BaseVersion, type TreeEntry } from '../snapshot/entry.js';
import { encodeText, EOLS, type EolAndBom } from '../../core/text/textForm.js';
import type { Schema } from '../fields/schema.js';
import { asShown, crdtOfShown, type FieldOrUnset } from '../fields/field.js';
import { fieldWithDateResolved, fieldsWithDatesResolved } from '../fields/latestDate.js';
import { renderFieldsIntoText, supportsFields, type RenderedDocument } from './renderFields.js';

export type RenderedNode =
  | { readonly type: 'folder'; readonly isPrivate: boolean }
  | { readonly type: 'symlink'; readonly target: string; readonly hash: string }
  | RenderedFile;

export interface RenderedFile {
  readonly type: 'file';
  readonly size: number;
  /** Reads all bytes. Null for a blob that is too large for a text. Throws `damage`. */
  readonly read: () => Uint8Array | null;
  /** Reads the bytes piece by piece, maybe into `buffer`. Each piece is valid until the next. */
  readonly pieces: (buffer?: Uint8Array) => Iterable<Uint8Array>;
  readonly executable: boolean;
  readonly isPrivate: boolean;
  readonly hash: string;
  /** Packed `BaseVersion`; null if the file isn't a text document. */
  readonly base: Uint8Array | null;
  /** True if the file has nothing but the front matter that `wn` wrote for its fields. */
  readonly isOnlyFields: boolean;
}

/** A worknode's content as shown at a path; null if part of it isn't here. */
export function renderNode(replica: FoldedState, node: NodeId, path: string): RenderedNode | null {
  const { view } = replica;
  const stored = renderStoredText(replica, node, path);
  if (stored !== null) return stored;
  const content = view.content(node);
  switch (content.kind) {
    case 'folder':
      return { type: 'folder', isPrivate: isPrivateNode(view, node) };
    case 'link':
      return { type: 'symlink', target: content.target, hash: fileHash(utf8(content.target)) };
    case 'text': {
      const base = currentBase(replica, node);
      const { text } = renderDocumentAtPath(content.text, path, base.fields);
      const bytes = encodeText(text, base.form);
      const shown = file(replica, node, inMemory(bytes), packBase(base));
      return content.text === '' ? { ...shown, isOnlyFields: true } : shown;
    }
    case 'bytes':
      return file(replica, node, inMemory(content.bytes), null);
    case 'blob': {
      const { ref } = content;
      const { size, hash } = ref;
      const read = (): Uint8Array | null => {
        if (size > TEXT_BYTES_MAX) return null;
        const bytes = view.blob(ref);
        assert(
          bytes !== null,
          () => `the content of ${path} was complete when it was checked, but is missing now`,
        );
        return bytes;
      };
      const pieces = (buffer?: Uint8Array): Iterable<Uint8Array> => view.blobPieces(ref, buffer);
      return view.holdsBlob(ref) ? file(replica, node, { size, hash, read, pieces }, null) : null;
    }
  }
}

/** Most texts are stored as their files have them, and needn't be decoded. Null for any other. */
function renderStoredText(replica: FoldedState, node: NodeId, path: string): RenderedFile | null {
  const { view, fold } = replica;
  if (supportsFields(path) || view.typeOf(node) !== 'file') return null;
  if (view.attribute(node, ATTRIBUTE.body) !== undefined) return null;
  const base = currentBase(replica, node);
  if (base.form.eol !== 'lf' || base.form.bom) return null;
  const bytes = fold.documents.storedBytes(node, view.record(node).document);
  if (bytes === null || bytes.length === 0) return null;
  return file(replica, node, inMemory(bytes), packBase(base));
}

type Content = Pick<RenderedFile, 'size' | 'hash' | 'read' | 'pieces'>;

function inMemory(bytes: Uint8Array): Content {
  const [size, hash] = [bytes.byteLength, fileHash(bytes)];
  return { size, hash, read: () => bytes, pieces: () => [bytes] };
}

function file(
  { view }: FoldedState,
  node: NodeId,
  { size, hash, read, pieces }: Content,
  base: Uint8Array | null,
): RenderedFile {
  const executable = view.attribute(node, ATTRIBUTE.executable) === true;
  const isPrivate = view.attribute(node, ATTRIBUTE.private) === true;
  return {
    type: 'file',
    size,
    read,
    pieces,
    executable,
    isPrivate,
    hash,
    base,
    isOnlyFields: false,
  };
}

/** Folders of one name show as one, which is private if any of them is. */
export function isPrivateNode(view: FoldedState['view'], node: NodeId): boolean {
  const isSet = (each: NodeId): boolean => view.attribute(each, ATTRIBUTE.private) === true;
  if (isSet(node)) return true;
  return view.typeOf(node) === 'folder' && view.entryOf(node)?.united.some(isSet) === true;
}

export function fileHash(bytes: Uint8Array): string {
  return hashHex('wn/file/1', bytes);
}

/** The document's text as the file at `path` shows it. */
export function renderDocumentAtPath(
  docText: string,
  path: string,
  fields: ReadonlyMap<string, FieldOrUnset>,
): RenderedDocument {
  return supportsFields(path)
    ? renderFieldsIntoText(docText, fields)
    : { docText, text: docText, segments: [], fields };
}

/** The current text of a file, as `renderDocumentAtPath` gives it. */
export function textWithFields(folded: FoldedState, node: NodeId, path: string): string {
  return renderDocumentAtPath(folded.view.text(node), path, fieldsShown(folded, node)).text;
}

/** The base of a new file. */
export const EMPTY_BASE: BaseVersion = {
  heads: [],
  fields: new Map(),
  form: { eol: 'lf', bom: false },
  exact: true,
};

/** The current version of a document. */
export function currentBase(replica: FoldedState, node: NodeId): BaseVersion {
  return {
    heads: textHeadsOf(replica, node),
    fields: fieldsShown(replica, node),
    form: textFormOf(replica, node),
    exact: replica.view.record(node).document?.whiteout !== true,
  };
}

/** The group's last write of a file's content. */
export function strongBodyOf({ view }: FoldedState, node: NodeId): StrongField | undefined {
  return view.record(node).strong?.fields.get(pathKey(BODY_FIELD_PATH));
}

/** The version of a file's text that shows; empty if it has no history. */
export function textHeadsOf(folded: FoldedState, node: NodeId): readonly TextOpId[] {
  const { view, fold } = folded;
  const { document, fields } = view.record(node);
  const written =
    view.strongText(node) === null ? undefined : shownFieldAt(fields, BODY_FIELD_PATH);
  if (written === undefined) return document?.heads ?? [];
  return fold.wholeTexts.headsAt(node, written.at, strongBodyOf(folded, node)?.index ?? 0);
}

/** The text of a version, without the fields rendered into it. */
export function textAt(folded: FoldedState, node: NodeId, heads: readonly TextOpId[]): string {
  const { document } = folded.view.record(node);
  return strongTextAt(folded, node, heads) ?? folded.fold.documents.textAt(node, document, heads);
}

/** The text of a version that the strong log holds; null for any other version. */
export function strongTextAt(
  { view, fold }: FoldedState,
  node: NodeId,
  heads: readonly TextOpId[],
): string | null {
  return view.record(node).strong === null ? null : fold.wholeTexts.textAt(node, heads);
}

/**
 * Whether the strong log wrote the version `heads` or the current text. If so, the two aren't
 * versions of one document.
 */
export function involvesStrongText(
  folded: FoldedState,
  node: NodeId,
  heads: readonly TextOpId[],
): boolean {
  if (folded.view.record(node).strong === null) return false;
  return folded.view.strongText(node) !== null || strongTextAt(folded, node, heads) !== null;
}

/**
 * The text that was on disk, without the fields rendered into it; null if no known version matches
 * the file. If a text was written as a whole, the entry may name another version than the file
 * held. Entries from earlier releases name the document's version, and a recovered strong log renumbers its
 * versions. So the file's hash decides.
 */
export function lastTextOnDisk(
  replica: FoldedState,
  entry: TreeEntry,
  base: BaseVersion,
): string | null {
  const { node } = entry;
  const named = textAt(replica, node, base.heads);
  const wasThere = (text: string): boolean => matchesEntryHash(entry, base, text);
  const former = replica.view.formerTexts(node).find(wasThere);
  if (former !== undefined && !wasThere(named)) return former;
  if (!involvesStrongText(replica, node, base.heads)) {
    return olderMergeOnDisk(replica, entry, base)?.text ?? named;
  }
  if (wasThere(named)) return named;
  const { view, fold } = replica;
  const merged = fold.documents.text(node, view.record(node).document);
  for (const text of [view.text(node), merged]) if (wasThere(text)) return text;
  for (const { text } of fold.wholeTexts.strongTexts(node)) if (wasThere(text)) return text;
  return null;
}

/**
 * A file on disk may still hold the merge by older rules that was written before an upgrade. Returns
 * that merge if it differs from today's, so that the difference doesn't pass for the user's edit.
 */
export function olderMergeOnDisk(
  replica: FoldedState,
  entry: TreeEntry,
  base: BaseVersion,
): { readonly text: string; readonly rules: number } | null {
  const [{ node }, { heads }] = [entry, base];
  const { document } = replica.view.record(node);
  if (document === null || heads.length < 2 || involvesStrongText(replica, node, heads))
    return null;
  if (matchesEntryHash(entry, base, textAt(replica, node, heads))) return null;
  for (let rules = NEWEST_MERGE_RULES - 1; rules >= MERGE_RULES.characters; rules -= 1) {
    const text = replica.fold.documents.textByRules(node, document, heads, rules);
    if (matchesEntryHash(entry, base, text)) return { text, rules };
  }
  return null;
}

/** Whether a text, with these fields rendered into it, is what the entry's file held. */
export function matchesEntryHash(
  { path, hash }: Pick<TreeEntry, 'path' | 'hash'>,
  { fields, form }: Pick<BaseVersion, 'fields' | 'form'>,
  text: string,
): boolean {
  return fileHash(encodeText(renderDocumentAtPath(text, path, fields).text, form)) === hash;
}

/** Every field of a worknode that was ever written, by name. Nested fields don't show in files. */
export function fieldsShown(replica: FoldedState, node: NodeId): ReadonlyMap<string, FieldOrUnset> {
  const shown = new Map<string, FieldOrUnset>();
  for (const [name, field] of fieldsWithDatesResolved(replica, node)) {
    if (field.path.length === 1) shown.set(name, asShown(field));
  }
  return shown;
}

/**
 * Adds to the types that a schema declares those of the fields that a worknode has by now. A user
 * may have edited a list as text while somebody else made a field of it, which would hide the edit.
 */
export function withCurrentFieldTypes(
  replica: FoldedState,
  node: NodeId,
  schema: Pick<Schema, 'crdtOf'>,
): Pick<Schema, 'crdtOf'> {
  return {
    crdtOf: (path, key) => schema.crdtOf(path, key) ?? crdtOfShown(fieldShown(replica, node, key)),
  };
}

/** A single field; undefined if it was never written. */
export function fieldShown(
  replica: FoldedState,
  node: NodeId,
  name: string,
): FieldOrUnset | undefined {
  const field = fieldWithDateResolved(replica, node, name);
  return field === undefined ? undefined : asShown(field);
}

/** Line ends and byte order mark of a worknode's file. */
export function textFormOf(replica: FoldedState, node: NodeId): EolAndBom {
  const eol = replica.view.attribute(node, ATTRIBUTE.eol);
  return {
    eol: EOLS.find((known) => known === eol) ?? 'lf',
    bom: replica.view.attribute(node, ATTRIBUTE.bom) === true,
  };
}
