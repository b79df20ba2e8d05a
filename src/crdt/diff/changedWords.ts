/** Finds the words that differ between the removed and the added lines of a hunk. */
import { diffStringLists } from './myers.js';

/** Scripts without spaces are compared letter by letter. */
const WORD = /[\u3040-\u9fff]|(?:(?![\u3040-\u9fff])[\p{L}\p{M}\p{N}])+|[^]\p{M}*/gu;
/** If both sides keep less of their text, they only happen to share a few words. */
const KEPT_SHARE_MIN = 0.4;
const BLOCK_CHARS_MAX = 100_000;

/**
 * Splits each line of a hunk, without its first character, into parts that are unchanged and changed
 * in turns. A line that is new or gone as a whole is one part.
 */
export function splitAtChangedWords(lines: readonly string[]): readonly (readonly string[])[] {
  const parts = lines.map((line) => [line.slice(1)]);
  const signs = lines.map((line) => line[0]).join('');
  for (const { 0: block, index } of signs.matchAll(/-[-+\\]*/g)) {
    const sides = ['-', '+'].map((sign) =>
      [...block].flatMap((one, at) => (one === sign ? [index + at] : [])),
    );
    const [removed = '', added = ''] = sides.map((side) =>
      side.map((at) => lines[at]!.slice(1)).join('\n'),
    );
    for (const [side, words] of compareWords(removed, added).entries()) {
      for (const [line, split] of toLineParts(words).entries()) {
        const isPartlyKept = split.some((part, at) => at % 2 === 0 && part.trim() !== '');
        if (isPartlyKept) parts[sides[side]![line]!] = split;
      }
    }
  }
  return parts;
}

interface ComparedWord {
  readonly text: string;
  isChanged: boolean;
}

/** The words of both texts. Empty if the texts have too little in common. */
function compareWords(before: string, after: string): readonly (readonly ComparedWord[])[] {
  if (before === '' || after === '' || before.length + after.length > BLOCK_CHARS_MAX) return [];
  const [a, b]: [string[], string[]] = [before.match(WORD)!, after.match(WORD)!];
  const sides = [a, b].map((words) => words.map((text) => ({ text, isChanged: false })));
  for (const { aStart, aEnd, bStart, bEnd } of diffStringLists(a, b)) {
    for (const word of [...sides[0]!.slice(aStart, aEnd), ...sides[1]!.slice(bStart, bEnd)])
      word.isChanged = true;
  }
  const kept = sides[0]!.reduce((sum, word) => sum + (word.isChanged ? 0 : word.text.length), 0);
  return kept < KEPT_SHARE_MIN * Math.min(before.length, after.length) ? [] : sides;
}

function toLineParts(words: readonly ComparedWord[]): readonly string[][] {
  const lines = [['']];
  for (const [at, { text, isChanged }] of words.entries()) {
    const parts = lines.at(-1)!;
    const isInChange = parts.length % 2 === 0;
    const joinsChanges = text === ' ' && isInChange && words[at + 1]?.isChanged === true;
    if (text.startsWith('\n')) lines.push([text.slice(1)]);
    else if ((isChanged || joinsChanges) === isInChange) parts[parts.length - 1] += text;
    else parts.push(text);
  }
  return lines;
}
