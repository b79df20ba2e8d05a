/**
 * Turns a saved file back into its document and fields: the inverse of `renderFields.ts`. Rendering the
 * new document with the new fields gives exactly the saved file, if its front matter parses and has
 * each field once. `parseFields.ts` finds the document; other modules turn fields and text into
 * operations.
 */
import {
  asField,
  crdtOfShown,
  equalFields,
  equalValues,
  type CrdtName,
  type Field,
  type FieldOrUnset,
  type FieldEdits,
} from '../fields/field.js';
import {
  isPastYamlLimit,
  parseFrontMatterFields,
  type FrontMatterEntry,
  type TextAndMatter,
} from '../fields/frontMatter.js';
import { withQuotedHandles } from '../fields/handles.js';
import type { Schema } from '../fields/schema.js';
import { renderFieldsIntoText, supportsFields, type RenderedDocument } from './renderFields.js';
import { documentOfSavedFile } from './parseFields.js';

export interface SavedFileEdit {
  /** The new document. */
  readonly docText: string;
  readonly fields: FieldEdits;
  /** Every field after the edits. `render(docText, shown)` gives the saved file. */
  readonly shown: ReadonlyMap<string, FieldOrUnset>;
}

type Fields = ReadonlyMap<string, FieldOrUnset>;
/** Null unless the entry is a field: a scalar, a key that a schema declares, or a field already. */
type CrdtOf = (entry: FrontMatterEntry) => CrdtName | null;

/**
 * Reads the saved text `typed` as an edit of `projection`. If the front matter doesn't parse, the
 * whole file becomes the document. A field then changes only if its lines were removed, or were
 * changed and parse alone.
 */
export function parseSavedFile(
  path: string,
  projection: RenderedDocument,
  typed: string,
  schema: Pick<Schema, 'crdtOf'>,
): SavedFileEdit {
  const { docText, text, fields: known } = projection;
  const nothing: FieldEdits = { set: new Map(), unset: new Set() };
  if (typed === text) return { docText, fields: nothing, shown: known };
  if (!supportsFields(path)) return { docText: typed, fields: nothing, shown: known };
  const newText = textToCommit(path, projection, typed);
  const isBroken = !parseFrontMatterFields(newText).ok;
  return parseEdit(path, isBroken ? projection : quotedProjection(projection), newText, schema);
}

/**
 * Puts quotes around each `@name` of an edited file, because no field would show in it otherwise. A
 * file that came with such names has no fields, and keeps its bytes until it gets a further name:
 * quotes from every editor would clash with a concurrent edit of their line.
 */
export function textToCommit(
  path: string,
  { text, fields }: RenderedDocument,
  typed: string,
): string {
  const quoted = supportsFields(path) && typed !== text ? withQuotedHandles(typed) : typed;
  if (quoted === typed || fields.size > 0) return quoted;
  const hasMoreNames = quoted.length - typed.length > withQuotedHandles(text).length - text.length;
  return hasMoreNames && text !== '' ? quoted : typed;
}

/**
 * Quotes the old version's handles too, so that only what the user has changed becomes a field op. A
 * version whose handles have hidden the value of a field still counts as broken.
 */
function quotedProjection(projection: RenderedDocument): RenderedDocument {
  const text = withQuotedHandles(projection.text);
  if (text === projection.text) return projection;
  const quoted = renderFieldsIntoText(text, projection.fields);
  return quoted.text === text ? quoted : projection;
}

function parseEdit(
  path: string,
  projection: RenderedDocument,
  newText: string,
  schema: Pick<Schema, 'crdtOf'>,
): SavedFileEdit {
  const { text, fields: known } = projection;
  const before = parseFrontMatterFields(text);
  const after = parseFrontMatterFields(newText);
  const takesNewKeys = !isPastYamlLimit(after);
  const crdtOf: CrdtOf = ({ key, scalar }) =>
    takesNewKeys || known.has(key)
      ? (schema.crdtOf(path, key) ?? crdtOfShown(known.get(key)) ?? (scalar ? 'register' : null))
      : null;
  if (!before.ok || !after.ok) {
    const old = { text, matter: before };
    const saved = { text: newText, matter: after };
    const fields = {
      set: fieldsIn(changedEntries(old, saved, known), crdtOf),
      unset: new Set(goneKeys(old, saved, known)),
    };
    return { docText: newText, fields, shown: withEdits(known, fields) };
  }
  const fields = fieldEdits(before.entries, after.entries, crdtOf, known);
  const shown = withEdits(known, fields);
  if (before.block === null || after.block === null) {
    const body = after.block === null ? newText : newText.slice(after.block.bodyStart);
    // Keeps new front matter out of the document if the fields alone render it. Otherwise, if two
    // people added front matter to the same note, the merged text would have it twice.
    const isAllFields = text !== '' && renderFieldsIntoText(body, shown).text === newText;
    return { docText: isAllFields ? body : newText, fields, shown };
  }
  const written = { text, ...before, block: before.block };
  const saved = { text: newText, ...after, block: after.block };
  return { docText: documentOfSavedFile({ projection, written, saved, shown }), fields, shown };
}

/** The fields of a new file. Null if its front matter is broken, too long, or has a key twice. */
export function fieldsOfNewFile(
  path: string,
  text: string,
  schema: Pick<Schema, 'crdtOf'>,
): ReadonlyMap<string, Field> | null {
  if (!supportsFields(path)) return new Map();
  const matter = parseFrontMatterFields(text);
  if (!matter.ok || matter.repeated.length > 0 || isPastYamlLimit(matter)) return null;
  return fieldsIn(
    matter.entries,
    ({ key, scalar }) => schema.crdtOf(path, key) ?? (scalar ? 'register' : null),
  );
}

function fieldsIn(
  entries: readonly FrontMatterEntry[],
  crdtOf: CrdtOf,
): ReadonlyMap<string, Field> {
  const fields = new Map<string, Field>();
  for (const entry of entries) {
    const { key, value } = entry;
    if (value === undefined || fields.has(key)) continue;
    const crdt = crdtOf(entry);
    if (crdt !== null) fields.set(key, asField(value, crdt));
  }
  return fields;
}

function fieldEdits(
  before: readonly FrontMatterEntry[],
  after: readonly FrontMatterEntry[],
  crdtOf: CrdtOf,
  known: Fields,
): FieldEdits {
  const set = new Map<string, Field>();
  const was = fieldsIn(before, crdtOf);
  for (const [key, field] of fieldsIn(after, crdtOf)) {
    const old = was.get(key);
    if (old === undefined || !equalFields(old, field)) set.set(key, field);
  }
  const spelled = new Set(after.map((entry) => entry.key));
  const gone = before.filter(({ key }) => !spelled.has(key) && valued(known.get(key)) !== null);
  return { set, unset: new Set(gone.map((entry) => entry.key)) };
}

function withEdits(known: Fields, { set, unset }: FieldEdits): Fields {
  const shown = new Map<string, FieldOrUnset>([...known, ...set]);
  for (const key of unset) shown.set(key, 'unset');
  return shown;
}

function valued(shown: FieldOrUnset | undefined): Field | null {
  return shown === undefined || shown === 'unset' ? null : shown;
}

/**
 * Entries whose value differs from the old text's. While the new text doesn't parse, only keys that
 * are fields count; the others count as new when it parses again.
 */
function changedEntries(
  before: TextAndMatter,
  after: TextAndMatter,
  known: Fields,
): readonly FrontMatterEntry[] {
  const was = new Map(entriesOf(before).map(({ key, value }) => [key, value]));
  return entriesOf(after).filter(({ key, value }) => {
    const isHalfTyped = !after.matter.ok && (value === null || value === '');
    if (isHalfTyped || !known.has(key)) return after.matter.ok;
    const old = was.get(key);
    return old === undefined || value === undefined || !equalValues(old, value);
  });
}

/** Fields whose keys the user has removed, where one of the two texts doesn't parse. */
function goneKeys(before: TextAndMatter, after: TextAndMatter, known: Fields): readonly string[] {
  const [had, has] = [keyTestOf(before), keyTestOf(after)];
  return [...known.keys()].filter(
    (key) => valued(known.get(key)) !== null && had(key) && !has(key),
  );
}

/** In front matter that doesn't parse, a key counts as present while a line begins with it. */
function keyTestOf({ text, matter }: TextAndMatter): (key: string) => boolean {
  const keys = new Set<string>();
  if (matter.ok) for (const { key } of matter.entries) keys.add(key);
  for (const line of matter.ok ? [] : text.slice(0, matter.end).split(/[\r\n]/)) {
    const words = line.trimStart().replace(/^["']/, '');
    for (const end of [/["']?(?<!\s)\s*(?::\s|:$|$)/, /[\s:="']/])
      keys.add(words.split(end, 1)[0]!);
  }
  return (key) => keys.has(key);
}

/** The entries of a source. If it doesn't parse, only those that parse alone. */
function entriesOf(source: TextAndMatter): readonly FrontMatterEntry[] {
  return source.matter.ok ? source.matter.entries : partsOf(source).flatMap(readAlone);
}

/** Splits front matter that doesn't parse: each key with all that belongs to it. */
function partsOf({ text, matter }: TextAndMatter): readonly string[] {
  const front = matter.ok ? '' : text.slice(0, matter.end).replace(/^---.*\n/gm, '');
  return front.split(/(?<=\n)(?![\s-])/).filter((part) => KEY.test(part));
}

const KEY = /^[^:\n]+:(?=\s|$)/;

function readAlone(part: string): readonly FrontMatterEntry[] {
  const matter = parseFrontMatterFields(`---\n${part.trimEnd()}\n---\n`);
  return matter.ok ? matter.entries : [];
}
