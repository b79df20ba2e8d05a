/** Compares typed words with texts: in any order, as parts of words, without case or accents. */

const HITS_MAX = 50;
const EXCERPT = { wordsBefore: 4, words: 24, charsPerWord: 80 };
/** An excerpt comes from the beginning of a huge file, or not at all. */
const EXCERPT_SOURCE_CHARS_MAX = 50_000;
const WORDS_MAX = 32;
/** People type `#legal`, `@ann` and `"swiss,` for words that a card shows without these marks. */
const LEADING_MARKS = /^["'“”„([#@]{1,4}/;
const TRAILING_MARKS = /["'“”)\],.;:!?]{1,4}$/;

export function foldText(text: string): string {
  if (!/[^\0-\x7f]/.test(text)) return text.toLowerCase();
  return text
    .normalize('NFKD')
    .toLowerCase()
    .replace(/[\u0300-\u036f]/g, '')
    .replace(/[‘’]/g, "'")
    .replaceAll('ß', 'ss')
    .replaceAll('ς', 'σ');
}

export function typedWords(typed: string): readonly string[] {
  const words = foldText(typed).match(/\S+/g) ?? [];
  return words
    .slice(0, WORDS_MAX)
    .map((word) => word.replace(LEADING_MARKS, '').replace(TRAILING_MARKS, '') || word);
}

/** The best matches: first those with the words in `nameWords`, their folded name and title. */
export function bestHits<T extends { readonly nameWords: string }>(
  found: readonly T[],
  words: readonly string[],
): readonly T[] {
  const ranked = found.map((file) => {
    const inName = words.filter((word) => file.nameWords.includes(word)).length;
    // Of two names with the words, the shorter one is the closer match.
    return { file, score: inName === 0 ? 0 : inName + 1 / file.nameWords.length };
  });
  const best = ranked.sort((a, b) => b.score - a.score).slice(0, HITS_MAX);
  return best.map(({ file }) => file);
}

export interface ExcerptPart {
  readonly text: string;
  readonly isMarked: boolean;
}

/** The words around the first match, without the title and most marks of Markdown. */
export function excerptOf(body: string, sought: readonly string[]): readonly ExcerptPart[] {
  const plain = body
    .slice(0, EXCERPT_SOURCE_CHARS_MAX)
    .replace(/^\s*# .*/, '')
    .replace(/\]\([^()\s]*\)|\[[ x]\]|\[!\w+\]|!?\[|[\]*`]|==/g, '');
  const words = plain.split(/[\s|]+/).filter((word) => !/^[-#>]*$/.test(word));
  const isMatch = (word: string): boolean => sought.some((one) => foldText(word).includes(one));
  const from = Math.max(0, words.findIndex(isMatch) - EXCERPT.wordsBefore);
  const parts = words.slice(from, from + EXCERPT.words).map((word): ExcerptPart => {
    // Chinese and Japanese have no spaces, so a whole paragraph may be one word.
    const at = Math.max(...sought.map((one) => word.toLowerCase().indexOf(one)), 0);
    const start = word.length > EXCERPT.charsPerWord ? Math.max(0, at - 10) : 0;
    return { text: word.slice(start, start + EXCERPT.charsPerWord), isMarked: isMatch(word) };
  });
  return from > 0 ? [{ text: '…', isMarked: false }, ...parts] : parts;
}

/** True if a filter has the word `ready` outside of quotes, which means the tasks of `wn ready`. */
export function asksForReady(filter: string): boolean {
  return /(?:^|[\s(])ready(?:$|[\s)])/i.test(filter.replace(/"[^"]*"/g, '""'));
}
