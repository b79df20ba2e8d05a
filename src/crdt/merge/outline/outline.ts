/**
 * The lines of a text in any format, and which line belongs to which. A line's parent is the
 * bracket or tag around it, the line that is indented less, the first line of its paragraph, or its
 * heading. Most merges need only the lines, so all else is computed at its first use.
 */
import { Counts } from '../../../core/counts.js';
import { linesOf } from '../../diff/lines.js';
import { joinEncoded, splitEncoded } from '../common/encoded.js';
import { delimitersIn, FENCE_NAME } from './delimiters.js';
import { isBlank, keySetBy, wordingOf, type LineSyntax } from './syntax.js';

/** The rank of a line without indentation. A heading's rank is its level. */
export const BODY_RANK = 100;
/** A line that separates entries of several paragraphs. */
const RULE = /^(?:---|\*\*\*|___)\s*$/;

interface Nesting {
  /** For a line that opens something, the line that closes it; else 0. */
  readonly closedAt: Int32Array;
  /** The number of delimiters that are open above each line. */
  readonly depths: Int32Array;
  readonly fenced: Uint8Array;
}

export class Outline {
  /** A block of Base64 counts as one line. */
  readonly lines: readonly string[];
  #nesting: Nesting | undefined;
  #parents: Int32Array | undefined;
  #starts: Int32Array | undefined;
  #costs: Int32Array | undefined;
  #counts: Counts | undefined;
  #keys: ReadonlySet<string | undefined> | undefined;

  constructor(
    readonly text: string,
    readonly syntax: LineSyntax,
  ) {
    const joined = joinEncoded(text);
    this.lines = joined === text ? [...linesOf(text)] : Array.from(linesOf(joined), splitEncoded);
  }

  slice(start: number, end = this.lines.length): string {
    if (this.#starts === undefined) {
      const starts = (this.#starts = new Int32Array(this.lines.length + 1));
      this.lines.forEach((line, at) => (starts[at + 1] = starts[at]! + line.length));
    }
    // Unlike joined lines, a slice shares its memory with the text.
    return this.text.slice(this.#starts[start], this.#starts[end]);
  }

  /** The number of lines with the same wording. */
  count(line: string): number {
    this.#counts ??= new Counts().addAll(this.lines.map(wordingOf));
    return this.#counts.of(wordingOf(line));
  }

  hasKey(key: string): boolean {
    return (this.#keys ??= new Set(this.lines.map(keySetBy))).has(key);
  }

  depthAbove(at: number): number {
    return this.nesting.depths[at]!;
  }

  /** Whether a code fence is open above a line. */
  isFenced(at: number): boolean {
    return this.nesting.fenced[at] === 1;
  }

  /** Lower for headings, and higher for indented lines. */
  rankOf(at: number): number {
    const line = this.lines[at] ?? '';
    const level = this.syntax.heading.exec(line)?.[0].length;
    return level === undefined || this.isFenced(at) ? BODY_RANK + line.search(/\S|$/) : level;
  }

  /**
   * How much structure a cut above a line goes through. Open delimiters weigh most, then the rank of
   * the next line, and then a missing blank line.
   */
  costOfCut(at: number): number {
    const { lines } = this;
    this.#costs ??= Int32Array.from(lines, (line, cut) => {
      const next = isBlank(line) ? cut + 1 : cut;
      const rank = next === lines.length ? 0 : this.rankOf(next) - Number(RULE.test(lines[next]!));
      const isInParagraph = next === cut && !isBlank(lines[cut - 1]);
      return 4 * BODY_RANK * this.depthAbove(cut) + 2 * rank + Number(isInParagraph);
    });
    return this.#costs[at] ?? 0;
  }

  /** The last of the cheapest cuts from `first` to `last`. */
  cheapestCut(first: number, last: number): number {
    let best = last;
    for (let at = last - 1; at >= first; at -= 1)
      if (this.costOfCut(at) < this.costOfCut(best)) best = at;
    return best;
  }

  /** -1 for a line at the top, and for a blank line. */
  parentOf(at: number): number {
    return (this.#parents ??= this.readParents())[at] ?? -1;
  }

  /** The line after the last descendant of a line. */
  endOf(at: number): number {
    let end = at + 1;
    for (let next = end; next < this.lines.length; next += 1) {
      if (this.parentOf(next) >= at) end = next + 1;
      else if (!isBlank(this.lines[next])) break;
    }
    return end;
  }

  private get nesting(): Nesting {
    return (this.#nesting ??= this.readNesting());
  }

  private readNesting(): Nesting {
    const { lines, text, syntax } = this;
    const size = lines.length + 1;
    const [closedAt, depths, fenced] = [
      new Int32Array(size),
      new Int32Array(size),
      new Uint8Array(size),
    ];
    const open = new Map<string, number[]>();
    let [at, end] = [-1, 0];
    for (const { name, isOpening, index } of delimitersIn(text)) {
      while (end <= index) end += lines[++at]!.length;
      // Prose has stray brackets, as in `1)` and `:(`.
      if (syntax.prose && (name === '(' || name === '[')) continue;
      if (!open.has(name)) open.set(name, []);
      if (isOpening) open.get(name)!.push(at);
      const start = isOpening ? at : (open.get(name)!.pop() ?? at);
      if (start === at) continue;
      closedAt[start] = at;
      depths[start + 1]! += 1;
      depths[at + 1]! -= 1;
      if (name === FENCE_NAME) fenced.fill(1, start + 1, at + 1);
    }
    for (let line = 1; line < size; line += 1) depths[line]! += depths[line - 1]!;
    return { closedAt, depths, fenced };
  }

  private readParents(): Int32Array {
    const { closedAt } = this.nesting;
    const open: OpenLine[] = [];
    let lastBlank = -1;
    return Int32Array.from(this.lines, (line, at) => {
      if (isBlank(line)) {
        lastBlank = at;
        return -1;
      }
      const rank = this.rankOf(at);
      const contains = (above: OpenLine): boolean =>
        at <= closedAt[above.at]! ||
        (at < above.limit &&
          (rank > above.rank ||
            (rank === above.rank && above.beginsParagraph && lastBlank < above.at)));
      while (open.length > 0 && !contains(open.at(-1)!)) open.pop();
      const parent = open.at(-1);
      const isPlain = rank >= BODY_RANK && closedAt[at] === 0 && !this.syntax.isItem(line);
      const limit = parent === undefined ? Infinity : closedAt[parent.at]! || parent.limit;
      open.push({
        at,
        rank,
        limit,
        beginsParagraph:
          isPlain && parent?.rank !== rank && (at === lastBlank + 1 || this.syntax.prose),
      });
      return parent?.at ?? -1;
    });
  }
}

interface OpenLine {
  readonly at: number;
  readonly rank: number;
  /** The line that closes the delimiter around it. */
  readonly limit: number;
  readonly beginsParagraph: boolean;
}
