/** Looks up the versions of a merge's clashes in the texts that each side had on its way. */
import { MERGE_RULES } from '../../core/model/op.js';
import { withFinalNewline } from '../diff/lines.js';
import type { Clash, TextMergeResult } from '../merge/common/merged.js';
import { isWholeWords } from './clashes.js';
import type { Version } from './graph.js';
import { newestOf, type TextOpLookup } from './opLookup.js';
import { PieceSearch } from './pieceSearch.js';

export class ClashHistory {
  private readonly words: PieceSearch;
  private readonly lines: PieceSearch;

  /** `base` is the text of the common version. */
  constructor(
    private readonly history: TextOpLookup,
    private readonly merged: TextMergeResult,
    private readonly base: string,
  ) {
    const { text, clashes } = merged;
    const pieces = ({ range, lost, keptOnly }: Clash): readonly string[] => [
      keptOnly ?? text.slice(...range),
      lost,
    ];
    this.words = new PieceSearch(
      () =>
        clashes
          .flatMap(pieces)
          .flatMap((piece) => [piece.trim(), piece.trimStart()])
          .filter((piece) => piece !== ''),
      isWholeWords,
    );
    this.lines = new PieceSearch(
      () => clashes.flatMap((each) => pieces(each).map((one) => amidLines(text, each.range, one))),
      () => true,
    );
  }

  /** Checks whether a side once had a new piece of text and has replaced it since. */
  hasReplaced(text: string, ops: readonly number[], rules: number): boolean {
    const piece = text.trim();
    if (ops.length < 2 || piece === '' || this.words.has('base', () => this.base, piece))
      return false;
    // A side that has the row `tea,2,3.50` never had `tea,2,3`.
    const isLine = rules >= MERGE_RULES.structure && text.endsWith('\n');
    return this.oldestOf(ops).some((op) => {
      if (!isLine) return this.hasWords([op], piece);
      const read = (): string => withFinalNewline(this.history.letters([op]));
      return this.words.has(`lines of ${op}`, read, text.trimStart());
    });
  }

  /** Checks whether one of these ops had the piece in the place of `range`, and the base hadn't. */
  hasHad(piece: string, range: Clash['range'], ops: readonly number[]): boolean {
    if (ops.length < 2) return false;
    const lines = amidLines(this.merged.text, range, piece);
    const isIn = (name: string, read: () => string): boolean =>
      this.lines.has(name, () => `\n${withFinalNewline(read())}\n`, lines);
    if (isIn('base', () => this.base)) return false;
    return this.oldestOf(ops).some((op) => isIn(`${op}`, () => this.history.letters([op])));
  }

  /** The op that wrote a piece of text, among ops that only one side has. */
  authorOf(text: string, ops: readonly number[]): number {
    const piece = text.trim();
    const newest = newestOf(this.history, ops);
    if (piece === '' || ops.length === 1) return newest[0]!;
    const isIn = (version: Version): boolean => version.length > 0 && this.hasWords(version, piece);
    return newest.find((op) => isIn([op]) && !isIn(this.history.graph.parents(op))) ?? newest[0]!;
  }

  private hasWords(version: Version, piece: string): boolean {
    return this.words.has(version.join(), () => this.history.letters(version), piece);
  }

  /** In this order, each text follows quickly from the one before. */
  private oldestOf(ops: readonly number[]): readonly number[] {
    return newestOf(this.history, ops).toReversed();
  }
}

/**
 * A piece in the place of a range, with the lines above and below it. In code and settings, the same
 * line in another block is another thing. A blank line stands for the end of the text.
 */
function amidLines(text: string, [start, end]: Clash['range'], piece: string): string {
  const last = text.slice(0, start).trimEnd().length - 1;
  const above = text.slice(last < 0 ? 0 : text.lastIndexOf('\n', last) + 1, start);
  const below = /^\s*[^\n]*\n?/.exec(text.slice(end))![0];
  const lines = withFinalNewline(`\n${above}${piece}${below}`);
  return below.trim() === '' ? `${lines}\n` : lines;
}
