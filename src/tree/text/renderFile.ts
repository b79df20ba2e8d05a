/**
 * Renders a worknode's file: its document with the fields in it and with its own line ends, or its
 * bytes. `parseFile.ts` does the reverse.
 */
import { utf8 } from '../../core/bytes.js';
import { hashHex } from '../../core/model/crypto.js';
import { assert } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE, BODY } from '../../core/model/op.js';
import { pathKey, shownAt, type ShownField } from '../../crdt/registry.js';
import type { Head } from '../../crdt/text/op.js';
import type { Folded } from '../../repo/past.js';
import { packBase, type Base, type TreeEntry } from '../snapshot/entry.js';
import { encodeText, EOLS, type TextForm } from '../../core/text/textForm.js';
import { fromValue, type Field, type FieldResult } from '../fields/field.js';
import { readFieldOf, readFieldsOf } from '../fields/latestDate.js';
import { render, supportsFields, type Projection } from './renderFields.js';

export type RenderedNode =
  | { readonly type: 'folder' }
  | { readonly type: 'symlink'; readonly target: string; readonly hash: string }
  | RenderedFile;

export interface RenderedFile {
  readonly type: 'file';
  /** Reads all bytes, which may be many. Throws `damage`. */
  readonly read: () => Uint8Array;
  /** Reads the same bytes piece by piece, for writing. */
  readonly pieces: () => Iterable<Uint8Array>;
  readonly executable: boolean;
  readonly hash: string;
  /** Packed `Base`; null if the file isn't a text document. */
  readonly base: Uint8Array | null;
  /** True if the file has nothing but the front matter that `wn` wrote for its fields. */
  readonly isOnlyFields: boolean;
}

/** A worknode's content as shown at a path; null if part of it isn't here. */
export function renderNode(replica: Folded, node: NodeId, path: string): RenderedNode | null {
  const { view } = replica;
  const content = view.content(node);
  switch (content.kind) {
    case 'folder':
      return { type: 'folder' };
    case 'link':
      return { type: 'symlink', target: content.target, hash: fileHash(utf8(content.target)) };
    case 'text': {
      const base = currentBase(replica, node);
      const { text } = project(content.text, path, base.fields);
      const bytes = encodeText(text, base.form);
      const shown = file(replica, node, fileHash(bytes), () => bytes, packBase(base));
      return content.text === '' ? { ...shown, isOnlyFields: true } : shown;
    }
    case 'bytes':
      return file(replica, node, fileHash(content.bytes), () => content.bytes, null);
    case 'blob': {
      const { ref } = content;
      const read = (): Uint8Array => {
        const bytes = view.blob(ref);
        assert(
          bytes !== null,
          () => `the content of ${path} was complete when it was checked, but is missing now`,
        );
        return bytes;
      };
      const pieces = (): Iterable<Uint8Array> => view.blobPieces(ref);
      return view.holdsBlob(ref) ? file(replica, node, ref.hash, read, null, pieces) : null;
    }
  }
}

function file(
  { view }: Folded,
  node: NodeId,
  hash: string,
  read: () => Uint8Array,
  base: Uint8Array | null,
  pieces: () => Iterable<Uint8Array> = () => [read()],
): RenderedFile {
  const executable = view.attribute(node, ATTRIBUTE.executable) === true;
  return { type: 'file', read, pieces, executable, hash, base, isOnlyFields: false };
}

export function fileHash(bytes: Uint8Array): string {
  return hashHex('wn/file/1', bytes);
}

/** The document's text as the file at `path` shows it. */
export function project(
  docText: string,
  path: string,
  fields: ReadonlyMap<string, FieldResult>,
): Projection {
  return supportsFields(path) ? render(docText, fields) : { text: docText, segments: [], fields };
}

/** The base of a new file. */
export const EMPTY_BASE: Base = {
  heads: [],
  fields: new Map(),
  form: { eol: 'lf', bom: false },
  exact: true,
};

/** The current version of a document. */
export function currentBase(replica: Folded, node: NodeId): Base {
  return {
    heads: headsOf(replica, node),
    fields: fieldsShown(replica, node),
    form: formOf(replica, node),
    exact: replica.view.record(node).document?.whiteout !== true,
  };
}

/** The version of a file's text that shows; empty if it has no history. */
export function headsOf({ view, fold }: Folded, node: NodeId): readonly Head[] {
  const { document, fields, strong } = view.record(node);
  const written = view.strongText(node) === null ? undefined : shownAt(fields, BODY);
  if (written === undefined) return document?.heads ?? [];
  return fold.wholeTexts.headsAt(node, written.at, strong?.fields.get(pathKey(BODY))?.index ?? 0);
}

/** The text of a version, without the fields rendered into it. */
export function textAt({ view, fold }: Folded, node: NodeId, heads: readonly Head[]): string {
  const { document, strong } = view.record(node);
  const whole = strong === null ? null : fold.wholeTexts.textAt(node, heads);
  return whole ?? fold.documents.textAt(node, document, heads);
}

/** The text of a version that the strong log holds; null for any other version. */
export function wholeTextAt(
  { view, fold }: Folded,
  node: NodeId,
  heads: readonly Head[],
): string | null {
  return view.record(node).strong === null ? null : fold.wholeTexts.textAt(node, heads);
}

/**
 * Whether the strong log wrote the version `heads` or the current text. If so, the two aren't
 * versions of one document.
 */
export function isWhole(folded: Folded, node: NodeId, heads: readonly Head[]): boolean {
  if (folded.view.record(node).strong === null) return false;
  return folded.view.strongText(node) !== null || wholeTextAt(folded, node, heads) !== null;
}

/**
 * The text that was on disk, without the fields rendered into it; null if no known version matches
 * the file. If a text was written as a whole, the entry may name another version than the file
 * held. Older programs named the document's version, and a recovered strong log renumbers its
 * versions. So the file's hash decides.
 */
export function textOnDisk(replica: Folded, entry: TreeEntry, base: Base): string | null {
  const { node } = entry;
  const named = textAt(replica, node, base.heads);
  if (!isWhole(replica, node, base.heads)) return named;
  const wasThere = (text: string): boolean => isTextOf(entry, base, text);
  if (wasThere(named)) return named;
  const { view, fold } = replica;
  const merged = fold.documents.text(node, view.record(node).document);
  for (const text of [view.text(node), merged]) if (wasThere(text)) return text;
  for (const text of fold.wholeTexts.strongTexts(node)) if (wasThere(text)) return text;
  return null;
}

/** Whether a text, with these fields rendered into it, is what the entry's file held. */
export function isTextOf(
  { path, hash }: Pick<TreeEntry, 'path' | 'hash'>,
  { fields, form }: Pick<Base, 'fields' | 'form'>,
  text: string,
): boolean {
  return fileHash(encodeText(project(text, path, fields).text, form)) === hash;
}

/** Every field of a worknode that was ever written, by name. Nested fields don't show in files. */
export function fieldsShown(replica: Folded, node: NodeId): ReadonlyMap<string, FieldResult> {
  const shown = new Map<string, FieldResult>();
  for (const [name, field] of readFieldsOf(replica, node)) {
    if (field.path.length === 1) shown.set(name, asShown(field));
  }
  return shown;
}

/** A single field; undefined if it was never written. */
export function fieldShown(replica: Folded, node: NodeId, name: string): FieldResult | undefined {
  const field = readFieldOf(replica, node, name);
  return field === undefined ? undefined : asShown(field);
}

function asShown({ type, value }: ShownField): FieldResult {
  return value === undefined ? 'unset' : ({ crdt: type.name, value: fromValue(value) } as Field);
}

/** Line ends and byte order mark of a worknode's file. */
export function formOf(replica: Folded, node: NodeId): TextForm {
  const eol = replica.view.attribute(node, ATTRIBUTE.eol);
  return {
    eol: EOLS.find((known) => known === eol) ?? 'lf',
    bom: replica.view.attribute(node, ATTRIBUTE.bom) === true,
  };
}
