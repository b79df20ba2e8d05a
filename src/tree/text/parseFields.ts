/**
 * Finds the document behind a saved file by removing the rendered fields. So a changed value is a
 * field op and leaves the document alone. This works by key and by line, not by a diff, since a
 * value may be moved and its line edited. `parseFile.ts` finds the changed fields.
 */
import { withoutCommonEnds } from '../../crdt/diff/myers.js';
import type { Field, FieldOrUnset } from '../fields/field.js';
import {
  parseFrontMatterFields,
  type FrontMatterBlock,
  type FrontMatterEntry,
} from '../fields/frontMatter.js';
import {
  applyEdits,
  fieldLineText,
  renderFieldsIntoText,
  fieldValueText,
  type RangeEdit,
  type RenderedDocument,
} from './renderFields.js';

/** A text with front matter that parses. */
export interface TextWithFrontMatter {
  readonly text: string;
  readonly block: FrontMatterBlock;
  readonly entries: readonly FrontMatterEntry[];
  readonly repeated: readonly FrontMatterEntry[];
}

/**
 * The inputs of `documentOf`: a document, the file that wn rendered from it (`projection`,
 * `written`), and that file as the user saved it.
 */
export interface RenderedAndSavedFile {
  readonly projection: RenderedDocument;
  readonly written: TextWithFrontMatter;
  readonly saved: TextWithFrontMatter;
  /** Every field as the saved file has it. */
  readonly shown: ReadonlyMap<string, FieldOrUnset>;
}

/** The document that renders as the saved file, with as few changes as possible. */
export function documentOfSavedFile(save: RenderedAndSavedFile): string {
  const { projection, written, saved, shown } = save;
  const { docText } = projection;
  const matter = parseFrontMatterFields(docText);
  if (!matter.ok) return saved.text;
  const body = saved.text.slice(saved.block.bodyStart);
  const showsSaved = (text: string): boolean =>
    renderFieldsIntoText(text, shown).text === saved.text;
  if (matter.block === null) return showsSaved(body) ? body : saved.text;
  if (frontOf(written) === frontOf(saved)) return docText.slice(0, matter.block.bodyStart) + body;
  const doc = { text: docText, ...matter, block: matter.block };
  const front = withoutOverlay(save, doc);
  const withHidden = withHiddenLines(save, doc, front) + body;
  if (showsSaved(withHidden)) return withHidden;
  // In any other case, the saved text itself becomes the document.
  return showsSaved(front + body) ? front + body : saved.text;
}

function frontOf({ text, block }: TextWithFrontMatter): string {
  return text.slice(0, block.bodyStart);
}

/** The saved front matter as text of the document, still without lines that don't show. */
function withoutOverlay(save: RenderedAndSavedFile, doc: TextWithFrontMatter): string {
  const edits = [...ownSpellings(save, doc), ...appendedLines(save, doc)];
  return applyEdits(
    frontOf(save.saved),
    edits.sort((a, b) => a.range[0] - b.range[0]),
  ).text;
}

/** Keeps the document's own spelling if rendering the field over it gives the saved text. */
function ownSpellings(
  { projection, saved, shown }: RenderedAndSavedFile,
  doc: TextWithFrontMatter,
): readonly RangeEdit[] {
  const own = new Map(doc.entries.map((entry) => [entry.key, entry]));
  return saved.entries.flatMap((entry) => {
    const docEntry = own.get(entry.key);
    const field = shownBefore(projection, shown, entry.key);
    if (docEntry?.value === undefined || entry.value === undefined || field === null) return [];
    const slot = fieldValueText(doc.text, docEntry, field, doc.block);
    if (slot !== saved.text.slice(...entry.slot)) return [];
    return [{ range: entry.slot, text: doc.text.slice(...docEntry.slot) }];
  });
}

/** Removes lines at the end that rendering would append again in the same order. */
function appendedLines(
  { projection, saved, shown }: RenderedAndSavedFile,
  doc: TextWithFrontMatter,
): readonly RangeEdit[] {
  const own = new Set(doc.entries.map((entry) => entry.key));
  const edits: RangeEdit[] = [];
  let [, end] = saved.block.content;
  let keyBelow: string | null = null;
  for (const { key, lineRange } of saved.entries.toReversed()) {
    const field = shownBefore(projection, shown, key);
    if (own.has(key) || field === null) break;
    if (lineRange[1] !== end || (keyBelow !== null && key > keyBelow)) break;
    if (saved.text.slice(...lineRange) !== fieldLineText(key, field, doc.block)) break;
    edits.push({ range: lineRange, text: '' });
    [end] = lineRange;
    keyBelow = key;
  }
  return edits;
}

/** A field's value, if it had one when the file was written and has one now. */
function shownBefore(
  projection: RenderedDocument,
  shown: ReadonlyMap<string, FieldOrUnset>,
  key: string,
): Field | null {
  const before = projection.fields.get(key);
  const now = shown.get(key);
  if (before === undefined || before === 'unset' || now === undefined) return null;
  return now === 'unset' ? null : now;
}

/**
 * Puts back lines of the document that don't show: those of unset fields, and repeated ones. Such a
 * line stays if the lines around it are unchanged, and goes if they were edited.
 */
function withHiddenLines(
  { projection }: RenderedAndSavedFile,
  doc: TextWithFrontMatter,
  front: string,
): string {
  const hidden = projection.segments.filter(({ out }) => out[0] === out[1]);
  const removals = hidden.map(({ doc: range }): RangeEdit => ({ range, text: '' }));
  const { text: before, segments } = applyEdits(frontOf(doc), removals);
  const { aStart: prefix, aEnd } = withoutCommonEnds(before, front);
  const insertions = segments.flatMap(({ doc: range, out: [point] }): readonly RangeEdit[] => {
    if (point > prefix && point < aEnd) return [];
    const at = point > prefix ? point + front.length - before.length : point;
    if (front[at - 1] !== '\n') return [];
    return [{ range: [at, at], text: doc.text.slice(...range) }];
  });
  return applyEdits(front, insertions).text;
}
