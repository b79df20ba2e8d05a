/**
 * Splits lines into units, the smallest pieces of a text that make sense alone. In prose a unit is
 * a sentence, list item, heading or table row. In other files it is a line.
 */
import { Counts } from '../../../core/counts.js';

const PROSE = /\.(?:md|markdown|mdx|txt|text|rst|adoc|asciidoc|asc|org|tex|typ|textile|wiki)$/i;

/**
 * Lines that are a unit of their own: list items, headings, tables, quotes, fences, directives, and
 * `Label: value`.
 */
const ALONE =
  /^\s*(?:[-*+\u2022] |\d+[.)] |\[[ xX]\]|#|=+ |\||>|```|~~~|\.\. |:[\w-]+:|\[\[?[\w-]+\]?\]|[\p{L}\p{N}_ -]{1,40}: )/u;

/**
 * Only a line with more characters counts as wrapped, so that its sentence continues on the next.
 */
export const WRAPPED_CHARS = 50;

/**
 * Matches the end of a sentence. A dot after a single letter or an abbreviation doesn't end one.
 */
const SENTENCE_END =
  /(?<![\s(]\p{L}|[\s(](?:Mr|Mrs|Ms|Dr|Prof|St|No|Nr|vs|cf|ca|etc|bzw|Fig|Abb|Vol|pp))[.!?\u2026\u3002\uff01\uff1f]+["'\u201d\u2019\u00bb)\]*_]*(?:\s+(?=[^\p{Ll}\s])|(?<=[\u3002\uff01\uff1f]))/gu;

/** Checks whether a file name indicates prose. */
export function isProse(path: string): boolean {
  return PROSE.test(path);
}

/** Whether a unit is part of a paragraph, and not a blank line, a list item or the like. */
export function isSentence(unit: string): boolean {
  return unit.trim() !== '' && !ALONE.test(unit);
}

/** Each unit includes the white space after it, so all units joined give the original lines. */
export function splitIntoMergeUnits(lines: readonly string[], prose: boolean): readonly string[] {
  if (!prose) return lines;
  const units: string[] = [];
  let paragraph = '';
  let isWrapped = false;
  const closeParagraph = (): void => {
    for (const sentence of sentencesOf(paragraph)) units.push(sentence);
    paragraph = '';
  };
  for (const line of lines) {
    const isInParagraph = isSentence(line);
    if (!isInParagraph || !isWrapped) closeParagraph();
    if (isInParagraph) paragraph += line;
    else units.push(line);
    isWrapped = isInParagraph && line.length > WRAPPED_CHARS;
  }
  closeParagraph();
  return units;
}

function sentencesOf(paragraph: string): readonly string[] {
  const sentences: string[] = [];
  let start = 0;
  for (const { index, 0: end } of paragraph.matchAll(SENTENCE_END)) {
    sentences.push(paragraph.slice(start, index + end.length));
    start = index + end.length;
  }
  if (start < paragraph.length) sentences.push(paragraph.slice(start));
  return sentences;
}

export function spaceAfter(unit: string): string {
  return unit.slice(unit.trimEnd().length);
}

/** Two units have the same key if they differ only in white space. */
export function collapseWhitespace(unit: string): string {
  return unit.replace(/\s+/gu, ' ').trim();
}

/** The fraction of words that two units have in common, from 0 to 1. */
export function wordSimilarity(one: string, other: string): number {
  const [a, b] = [wordsOf(one), wordsOf(other)];
  return a.length + b.length === 0 ? 0 : (2 * countShared(a, b)) / (a.length + b.length);
}

/** The number of values that two lists share. A repeated value counts as often as both have it. */
export function countShared(one: readonly string[], other: readonly string[]): number {
  const left = new Counts().addAll(one);
  let shared = 0;
  for (const value of other) {
    if (left.of(value) === 0) continue;
    left.add(value, -1);
    shared += 1;
  }
  return shared;
}

export function wordsOf(unit: string): readonly string[] {
  return unit.match(/[\p{L}\p{N}_]+/gu) ?? [];
}
