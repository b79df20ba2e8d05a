/** Walks through a region that both sides changed, unit by unit, and collects the merged text. */
import type { Clash, TextMergeResult } from '../common/merged.js';
import type { Side } from './side.js';
import { spaceAfter } from '../common/units.js';

type Units = readonly string[];

export abstract class UnitMerger {
  private readonly clashes: Clash[] = [];
  /** The result so far, in pieces, so that changing its end copies nothing. */
  private readonly pieces: string[] = [];
  private length = 0;

  /** `keepsLineEnds` is true since `MERGE_RULES.placed`. */
  constructor(protected readonly keepsLineEnds = false) {}

  /** Writes what the sides inserted before the unit `at`. */
  protected abstract writeInsertions(earlier: Side, later: Side, at: number): void;

  /** Writes sentences that both sides added to one paragraph. */
  protected abstract writeSentences(earlier: Units, later: Units): void;

  /** Writes what the sides have made of some old units. */
  protected abstract writeEdits(base: Units, earlier: string, later: string): void;

  result(): TextMergeResult {
    return { text: this.pieces.join(''), clashes: this.clashes };
  }

  keep(text: string): void {
    if (text.startsWith('\n')) this.endLine();
    this.append(text);
  }

  private append(text: string): void {
    if (text !== '') this.pieces.push(text);
    this.length += text.length;
  }

  /**
   * Ends a line that one side continues with a sentence which the other side has deleted. Otherwise
   * the next blank line would only end it, and two paragraphs would become one.
   */
  private endLine(): void {
    if (this.keepsLineEnds && !this.isAfterClash && this.pieces.at(-1)?.endsWith(' '))
      this.endWith('\n');
  }

  private get isAfterClash(): boolean {
    return this.clashes.at(-1)?.range[1] === this.length;
  }

  /** Replaces the white space at the end of the result. */
  private endWith(space: string): void {
    let last = '';
    while (last === '' && this.pieces.length > 0) {
      const piece = this.pieces.pop()!;
      this.length -= piece.length;
      last = piece.trimEnd();
    }
    this.append(last + space);
  }

  clash(kept: string, lost: string, details: Pick<Clash, 'keptSide' | 'reason'> = {}): void {
    const start = this.length;
    this.append(kept);
    this.clashes.push({
      range: [start, this.length],
      lost,
      ...details,
    });
  }

  protected mergeUnits(base: readonly string[], earlier: Side, later: Side): void {
    for (let at = 0; ;) {
      this.writeInsertions(earlier, later, at);
      if (at === base.length) return this.endLine();
      let end = at + 1;
      for (let before = at; before !== end;) {
        before = end;
        end = later.endOf(at, earlier.endOf(at, end));
      }
      this.writeEdits(base.slice(at, end), earlier.text(at, end), later.text(at, end));
      at = end;
    }
  }

  /**
   * Of the insertions at `at`, merges the sentences that continue the paragraph before them, and
   * returns the rest. So they stay out of a paragraph that the other side begins there.
   */
  protected continueParagraph(earlier: Side, later: Side, at: number): readonly [Units, Units] {
    const [one, other] = [earlier.continuationAt(at), later.continuationAt(at)];
    if (this.isAfterClash || one === null || other === null)
      return [earlier.insertedAt(at), later.insertedAt(at)];
    const [first, last] = [other, one].filter(({ sentences }) => sentences.length > 0);
    // Whole lines stay together as their side wrote them. They may be code.
    if (first === undefined || [first, last ?? first].every(({ gap }) => gap.includes('\n')))
      return [earlier.insertedAt(at), later.insertedAt(at)];
    const isEnded = one.rest.length + other.rest.length > 0;
    const ending = isEnded ? '\n' : spaceAfter((last ?? first).sentences.at(-1)!);
    const leading = other.sentences.map((unit, index) =>
      last !== undefined && index === other.sentences.length - 1 ? unit.trimEnd() + last.gap : unit,
    );
    this.endWith(first.gap);
    this.writeSentences(one.sentences, leading);
    this.endWith(ending);
    return [one.rest, other.rest];
  }
}
