/**
 * Finds the places of a text again in its other versions. A landmark is a word, or a pair of words in
 * one line and sentence, that no version has twice.
 */
import { wordingOf } from '../outline/syntax.js';

/** Unlike `wordsOf`, this also counts emoji and other symbols. */
const WORD = /[^\s\p{P}\p{Sm}\p{Sk}]+/gu;
const WORD_WITH_STOP = new RegExp(`${WORD.source}(?:[.!?](?!\\S))?`, 'gu');

/** The landmarks at the two ends of every text. No word has brackets, so no text can repeat them. */
const [START, END] = ['(start)', '(end)'];

interface Position {
  readonly index: number;
  /** Counts only lines with words. */
  readonly line: number;
  readonly paragraph: number;
  /** Shared by the words of a sentence. Without a full stop, they may be keys or values instead. */
  readonly sentence: { hasStop: boolean };
  /** The words before and after the landmark. Empty at the ends of its line. */
  readonly beside: readonly [before: string, after: string];
}

export interface TextMarks {
  /** The words and pairs in their order, each with its first position. */
  readonly positions: ReadonlyMap<string, Position>;
  readonly repeated: ReadonlySet<string>;
}

export function marksOf(text: string): TextMarks {
  const [positions, repeated] = [new Map<string, Position>(), new Set<string>()];
  let [line, paragraph, sentence] = [0, 0, { hasStop: false }];
  const add = (mark: string, beside: Position['beside'] = ['', '']): void => {
    if (positions.has(mark)) repeated.add(mark);
    else positions.set(mark, { index: positions.size, line, paragraph, sentence, beside });
  };
  add(START);
  [paragraph, sentence] = [1, { hasStop: false }];
  for (const whole of text.split('\n')) {
    const wording = wordingOf(whole);
    if (wording === '') paragraph += 1;
    if (wording.search(WORD) >= 0) line += 1;
    // The columns of a table may move, so the words of a row have no order.
    if (wording.startsWith('|')) {
      for (const word of wording.match(WORD)?.sort() ?? []) add(word);
      continue;
    }
    // A blank line, a bullet or an indentation also begins a sentence.
    if (wording === '' || !whole.startsWith(wording)) sentence = { hasStop: false };
    const found = wording.match(WORD_WITH_STOP) ?? [];
    const words = found.map((word) => ('.!?'.includes(word.at(-1)!) ? word.slice(0, -1) : word));
    words.forEach((word, at) => {
      const before = words[at - 1] ?? '';
      const after = words[at + 1] ?? '';
      if (before === found[at - 1]) add(`${before} ${word}`, [words[at - 2] ?? '', after]);
      add(word, [before, after]);
      if (word === found[at]) return;
      sentence.hasStop = true;
      sentence = { hasStop: false };
    });
  }
  [line, paragraph] = [line + 1, paragraph + 1];
  add(END);
  return { positions, repeated };
}

/** A landmark with two other words beside it is the same in both texts only by chance. */
export function isInBoth(mark: string, one: TextMarks, other: TextMarks): boolean {
  const [here, there] = [one.positions.get(mark), other.positions.get(mark)];
  return here?.beside.some((word, at) => word === there?.beside[at]) ?? false;
}

/** The order of a text, in terms of the old landmarks, which all versions have. */
export class Landmarks {
  /** For each index of a landmark, the nearest old one before it, and after it. */
  private readonly above: readonly string[];
  private readonly below: readonly string[];

  constructor(
    private readonly positions: TextMarks['positions'],
    old: ReadonlySet<string>,
  ) {
    const nearestBefore = (marks: readonly string[]): string[] => {
      let nearest = marks[0]!;
      return marks.map(
        (_, at) => (nearest = old.has(marks[at - 1] ?? '') ? marks[at - 1]! : nearest),
      );
    };
    const marks = [...positions.keys()];
    this.above = nearestBefore(marks);
    this.below = nearestBefore(marks.toReversed()).reverse();
  }

  has(mark: string): boolean {
    return this.positions.has(mark);
  }

  /** The nearest old landmark before a landmark of this text. */
  previous(mark: string): string {
    return this.above[this.positions.get(mark)!.index]!;
  }

  /** The nearest old landmark after a landmark of this text. */
  next(mark: string): string {
    return this.below[this.positions.get(mark)!.index]!;
  }

  areInOrder(...marks: readonly string[]): boolean {
    const indices = marks.map((mark) => this.positions.get(mark)!.index);
    return indices.every((index, at) => at === 0 || indices[at - 1]! < index);
  }

  linesBetween(first: string, second: string): number {
    const [one, other] = [this.positions.get(first)!, this.positions.get(second)!];
    return Math.max(0, Math.abs(other.line - one.line) - 1);
  }

  inOneSentence(one: string, other: string): boolean {
    const [here, there] = [this.positions.get(one)!, this.positions.get(other)!];
    return here.sentence === there.sentence && here.sentence.hasStop;
  }

  inOneParagraph(one: string, other: string): boolean {
    return this.positions.get(one)!.paragraph === this.positions.get(other)!.paragraph;
  }
}
