/**
 * Merges three versions of a text file that are given as bytes, in any encoding. The encoding is
 * formatting, like the line ends: the result has the one to which a side has changed. A file doesn't
 * name its code page, so no character is ever translated between a code page and Unicode.
 */
import { utf8 } from '../../core/bytes.js';
import {
  BYTES_AS_CHARACTERS,
  decodeWith,
  encodeWith,
  encodingOf,
  isAscii,
  type Encoding,
} from '../../core/text/encodings.js';
import {
  decodeText,
  encodeText,
  mergeEolAndBom,
  type EolAndBom,
} from '../../core/text/textForm.js';
import { diffByLine, linesOf } from '../../crdt/diff/lines.js';
import { areBothRewritten, isRewrite } from '../../crdt/diff/rewrite.js';
import {
  applyTextReplacements,
  mapVersions,
  otherSide,
  winningSide,
  type MergeSide,
  type TextMergeResult,
  type ThreeWay,
} from '../../crdt/merge/common/merged.js';
import { mergeByUnits } from '../../crdt/merge/mergeByUnits.js';
import { MERGE_RULES, NEWEST_MERGE_RULES } from '../../core/model/op.js';
import { mergeFile } from '../../crdt/merge/mergeFile.js';
import { mergeLog } from '../../crdt/merge/mergeLog.js';
import { mergeUnion } from '../../crdt/merge/mergeUnion.js';
import type { Schema } from '../fields/schema.js';
import { classifyContent, isProse } from './content.js';

/** Without one of these endings, bytes that aren't UTF-8 may as well be a PDF file or the like. */
const TEXT_ENDING =
  /\.(?:csv|tsv|tab|psv|ini|cfg|conf|properties|srt|vtt|log|bib|html?|xml|css|js|php|sql|bat|cmd|ps1|vbs?|bas|pas|c|h|cpp|cs|java|py|rb|sh)$/i;

/** Stands for letters of another encoding. Unicode reserves it, so no real text has it. */
const UNKNOWN_LETTERS = '\uffff';

type MergeSettings = Pick<Schema, 'mergeOf' | 'isLog' | 'isUnion' | 'mergesByLines'>;

interface Version extends EolAndBom {
  readonly encoding: Encoding;
  /** In a code page, each character stands for one byte. */
  readonly text: string;
}

export interface DecodedVersions {
  readonly texts: ThreeWay<string>;
  /** Encodes a text made of pieces of `texts`. Null if it has letters of another encoding. */
  readonly encode: (text: string) => Uint8Array | null;
}

/**
 * Null if a version isn't text that merges, if the result would mix a code page with Unicode, if both
 * sides changed the same place, or if both rewrote a large text. With a `winner`, a place that both
 * sides changed gets that side's version.
 */
export function mergeBytes(
  path: string,
  schema: MergeSettings,
  files: ThreeWay<Uint8Array>,
  winner?: MergeSide,
): Uint8Array | null {
  const versions = versionsOf(files);
  if (versions === null || !areMergeable(path, schema, Object.values(versions))) return null;
  const decoded = inOneEncoding(versions);
  if (decoded === null || areBothRewritten(decoded.texts)) return null;
  const { texts, encode } = decoded;
  const isUnion = schema.isUnion(path);
  const asLog = schema.isLog(path) ? (isUnion ? mergeUnion : mergeLog)(path, texts) : null;
  // Equal lines of a log may be two entries, or the same merge that two devices have committed.
  if (asLog !== null && !isUnion && winner === undefined) return null;
  const merged = schema.isLog(path)
    ? (asLog ?? mergeByUnits(path, texts, MERGE_RULES.checked))
    : mergeFile(path, texts, NEWEST_MERGE_RULES, { byLines: schema.mergesByLines(path) });
  if (winner !== undefined) return encode(withSideAtClashes(merged, winner));
  return merged.clashes.length > 0 ? null : encode(merged.text);
}

export function isMergeableText(path: string, schema: MergeSettings, bytes: Uint8Array): boolean {
  const version = versionOf(bytes);
  return version !== null && areMergeable(path, schema, [version]);
}

/** Null if a version isn't text, or if no encoding fits the changes of both sides. */
export function decodeVersions(files: ThreeWay<Uint8Array>): DecodedVersions | null {
  const versions = versionsOf(files);
  return versions && inOneEncoding(versions);
}

/** The text of a file in any encoding. In a code page, each character stands for one byte. */
export function textOfBytes(bytes: Uint8Array): string | null {
  return versionOf(bytes)?.text ?? null;
}

/** Whether both are texts, in any encoding, and the second is no rewrite of the first. */
export function isSmallEdit(before: Uint8Array | null, after: Uint8Array | null): boolean {
  const [was, is] = [before && textOfBytes(before), after && textOfBytes(after)];
  return was !== null && is !== null && !isRewrite(was, is);
}

function versionOf(bytes: Uint8Array): Version | null {
  const encoding = encodingOf(bytes);
  if (encoding === null) return null;
  const isUtf8 = encoding === 'ascii' || encoding === 'utf-8';
  const decoded = decodeText(isUtf8 ? bytes : utf8(decodeWith(labelOf(encoding), bytes)!));
  return decoded.ok ? { ...decoded, encoding } : null;
}

function versionsOf(files: ThreeWay<Uint8Array>): ThreeWay<Version> | null {
  const { base, earlier, later } = mapVersions(files, versionOf);
  return base && earlier && later && { base, earlier, later };
}

function areMergeable(path: string, schema: MergeSettings, versions: readonly Version[]): boolean {
  const isUnsure = versions.every(({ encoding }) => encoding === 'legacy');
  if (isUnsure && !isProse(path) && !TEXT_ENDING.test(path)) return false;
  const merge = schema.mergeOf(path);
  return versions.every(
    (each) => classifyContent(path, encodeText(each.text, each), merge) === 'text',
  );
}

function withSideAtClashes({ text, clashes }: TextMergeResult, side: MergeSide): string {
  const edits = clashes.flatMap(({ range, lost, keptSide = 'later', keptOnly }) => {
    const by = keptSide === side ? keptOnly : lost;
    return by === undefined ? [] : [{ range, by }];
  });
  return applyTextReplacements(text, edits);
}

function inOneEncoding(versions: ThreeWay<Version>): DecodedVersions | null {
  const texts = mapVersions(versions, ({ text }) => text);
  const kinds = mapVersions(versions, ({ encoding }) =>
    encoding === 'legacy' || encoding === 'ascii' ? encoding : 'unicode',
  );
  const all = Object.values(kinds);
  if (!all.includes('legacy') || !all.includes('unicode')) {
    // Pure ASCII is no choice of an encoding, unless the file was in UTF-16.
    const before = versions.base.encoding;
    const encodings = mapVersions(versions, ({ encoding }) =>
      encoding === 'ascii' && !isWide(before) ? before : encoding,
    );
    const side = winningSide(encodings);
    return { texts, encode: (text) => encoded(versions, side, encodings[side], text) };
  }
  const target = kinds.base === 'legacy' ? 'unicode' : 'legacy';
  const side = kinds.later === target ? 'later' : 'earlier';
  const converted =
    kinds.earlier === kinds.later
      ? { ...texts, base: withUnknownLetters(texts.base) }
      : inLettersOf(side, texts);
  const encode = (text: string): Uint8Array | null =>
    text.includes(UNKNOWN_LETTERS) ? null : encoded(versions, side, versions[side].encoding, text);
  return converted && { texts: converted, encode };
}

/**
 * Gives the base and the other side the lines of the side that has converted the file, so that the
 * conversion is no change. Null if the other side has changed a line that isn't ASCII.
 */
function inLettersOf(side: MergeSide, texts: ThreeWay<string>): ThreeWay<string> | null {
  const other = otherSide(side);
  const foreignLines = (text: string): string[] =>
    text.split('\n').filter((line) => !isAscii(line));
  if (foreignLines(texts.base).join('\n') !== foreignLines(texts[other]).join('\n')) return null;
  const masked = withUnknownLetters(texts.base);
  const { edits } = diffByLine(withUnknownLetters(texts[side]), masked);
  const [ofSide, ofBase] = [[...linesOf(texts[side])], [...linesOf(masked)]];
  let [base, done] = ['', 0];
  for (const { aStart, aEnd, bStart, bEnd } of edits) {
    base += ofSide.slice(done, aStart).join('') + ofBase.slice(bStart, bEnd).join('');
    done = aEnd;
  }
  base += ofSide.slice(done).join('');
  const converted = foreignLines(base).reverse();
  const lines = texts[other].split('\n').map((line) => (isAscii(line) ? line : converted.pop()));
  return { ...texts, base, [other]: lines.join('\n') };
}

function withUnknownLetters(text: string): string {
  return text.replace(/[\x80-\uffff]+/g, UNKNOWN_LETTERS);
}

/** `side` is the one whose `encoding` the result has. */
function encoded(
  versions: ThreeWay<Version>,
  side: MergeSide,
  encoding: Encoding,
  text: string,
): Uint8Array {
  const { base, earlier, later } = versions;
  const form = mergeEolAndBom(base, later, earlier);
  const wasUtf8 = base.encoding === 'ascii' || base.encoding === 'utf-8';
  const bom = isWide(encoding) || (encoding !== 'legacy' && (wasUtf8 ? form : versions[side]).bom);
  const lines = Buffer.from(encodeText(text, { ...form, bom })).toString('utf8');
  return encodeWith(labelOf(encoding), lines);
}

function labelOf(encoding: Encoding): string {
  return encoding === 'legacy' ? BYTES_AS_CHARACTERS : encoding;
}

function isWide(encoding: Encoding): boolean {
  return encoding === 'utf-16le' || encoding === 'utf-16be';
}
