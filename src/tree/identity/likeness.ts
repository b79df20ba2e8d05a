/** Judges from two texts whether they are versions of one document. */
import { fractionOfLinesKept } from '../../crdt/diff/diff.js';
import { haveSameWording } from '../../crdt/diff/savedText.js';
import { isProse } from '../text/content.js';

/** A file with at least this share of another's lines can be a version of it. */
export const MOVE_SIMILARITY_MIN = 0.6;
/** As in Git, a file was renamed if it shares this much with the larger of the two. */
export const RENAME_SHARE_MIN = 0.5;
/** Texts that share less than this, of their lines and of their words, are different documents. */
const SHARED_MIN = 0.5;
/** A shorter text is a value, such as a number or a state. */
const DOCUMENT_WORDS_MIN = 3;
/** Data in Base64, such as a notebook's plot. A new one can outweigh all the words around it. */
const EMBEDDED_DATA = /(?<![A-Za-z\d+/])[A-Za-z\d+/]{200}[A-Za-z\d+/]*/g;

/** A note's first heading, or the title in its front matter. */
export function titleOf(text: string): string | undefined {
  return /^(?:#|title:) .*/m.exec(text)?.[0];
}

/** In code, a line with `#` is a comment and no title. */
function haveOneTitle(path: string, before: string, after: string): boolean {
  return !isProse(path) || titleOf(before) === titleOf(after);
}

/** Whether `after` has at least this share of the lines of `before`. */
export function hasLinesOf(before: string, after: string, share = MOVE_SIMILARITY_MIN): boolean {
  return fractionOfLinesKept(before, after) >= share;
}

/** Whether `after` has the title of `before`, and at least this share of its lines. */
export function keepsLines(
  path: string,
  before: string,
  after: string,
  share = MOVE_SIMILARITY_MIN,
): boolean {
  return haveOneTitle(path, before, after) && hasLinesOf(before, after, share);
}

/** Like `keepsLines`, for a change of most lines, such as a new name in each of them. */
export function keepsWords(path: string, before: string, after: string): boolean {
  if (!hasSeveralLines(before)) return false;
  const [was, is] = [wordsOf(before), wordsOf(after)];
  const isKept = lengthOf(sharedWords(was, is)) >= MOVE_SIMILARITY_MIN * lengthOf(was);
  return isKept && haveOneTitle(path, before, after);
}

/** Whether a text was rewritten. One that only grew, shrank, was emptied or reformatted is the same document. */
export function isAnotherDocument(path: string, before: string, after: string): boolean {
  if (haveSameWording(before, after) && haveOneTitle(path, before, after)) return false;
  const [shorter, longer] = before.length < after.length ? [before, after] : [after, before];
  if (shorter.trim() === '' || fractionOfLinesKept(shorter, longer) >= SHARED_MIN) return false;
  const wordingOf = (text: string): ReadonlySet<string> => wordsOf(text.replace(EMBEDDED_DATA, ''));
  const [was, is] = [wordingOf(before), wordingOf(after)];
  if (was.size < DOCUMENT_WORDS_MIN) return false;
  const isShared =
    lengthOf(sharedWords(was, is)) >= SHARED_MIN * Math.min(lengthOf(was), lengthOf(is));
  return !isShared || (hasSeveralLines(before) && !haveOneTitle(path, before, after));
}

/** Whether two texts of several lines are equal but for one line, however long that is. */
export function differInOneLine(one: string, other: string): boolean {
  const [lines, others] = [one.split('\n'), other.split('\n')];
  if (!hasSeveralLines(one) || lines.length !== others.length) return false;
  return lines.filter((line, at) => line !== others[at]).length === 1;
}

export function hasSeveralLines(text: string): boolean {
  return text.trim().includes('\n');
}

function wordsOf(text: string): ReadonlySet<string> {
  // No constant, because V8 takes two milliseconds to parse it, and most commits don't get here.
  return new Set(text.match(/[\p{sc=Han}\p{sc=Hiragana}\p{sc=Katakana}]|[\p{L}\p{N}]+/gu));
}

function sharedWords(one: ReadonlySet<string>, other: ReadonlySet<string>): readonly string[] {
  return [...one].filter((word) => other.has(word));
}

/** Long words say more about a text than "the" or "and". */
function lengthOf(words: Iterable<string>): number {
  return [...words].reduce((sum, word) => sum + word.length, 0);
}
