/**
 * The text between the values of a merged list or map: separators, white space and comments. If one
 * side changed the formatting and the other one a value, both changes are kept.
 */
import type { AlignedItem } from './alignItems.js';
import type { CollectionNode } from './dataTree.js';
import { indentationOf, reindent, type Indentation } from './indentation.js';
import { mapVersions, winningSide, type MergeSide, type ThreeWay } from '../common/merged.js';

export class CollectionLayout {
  /**
   * Set when `between` meets a comment that both sides changed differently, and returns the
   * winner's version.
   */
  isContested = false;
  /** The versions that have items. Empty ones show no formatting. */
  private readonly filled: ThreeWay<CollectionNode | undefined>;
  private readonly separator: string;
  private readonly isTrailed: boolean;
  /** The usual text between two items. */
  private readonly gap: string | undefined;
  private readonly indentation: Indentation | undefined;
  private readonly indentations: Readonly<Record<MergeSide, Indentation | undefined>>;

  /** `outer` is the layout of the surrounding list or map. */
  constructor(
    private readonly versions: ThreeWay<CollectionNode>,
    outer: CollectionLayout | undefined,
  ) {
    this.filled = mapVersions(versions, (each) => (each.items.length > 0 ? each : undefined));
    this.separator = versions.later.separator;
    const trailed = textsOf(this.filled, ({ isTrailed }) => String(isTrailed));
    this.isTrailed = trailed[winningSide(trailed)] === 'true';
    const gaps = textsOf(versions, ({ gap }) => gap);
    const ends = textsOf(this.filled, ({ end }) => end);
    const merged = (texts: ThreeWay<string | undefined>): string | undefined => {
      const text = texts[winningSide(texts)];
      return text === undefined ? undefined : (outer?.place(text, winningSide(texts)) ?? text);
    };
    this.gap = merged(gaps);
    this.indentation = indentationOf(this.gap, merged(ends));
    this.indentations = {
      earlier: indentationOf(gaps.earlier, ends.earlier),
      later: indentationOf(gaps.later, ends.later),
    };
  }

  /** Adapts one side's text to the indentation of the merged version. */
  place(text: string, side: MergeSide): string {
    return reindent(text, this.indentations[side], this.indentation);
  }

  /** The key as written, with everything up to the value. */
  name(unit: AlignedItem): string {
    const names = textsOf(unit, ({ name }) => name);
    const side = winningSide(names);
    return this.place(names[side]!, side);
  }

  /** The text from a value or the opening bracket up to the next key, value or closing bracket. */
  between(
    previous: AlignedItem | undefined,
    next: AlignedItem | undefined,
    winner: MergeSide,
  ): string {
    const above = next && this.comment(next, (item) => item.above, winner);
    const end = next === undefined ? this.comment(this.filled, (item) => item.end, winner) : '';
    if (previous === undefined) {
      const head = this.comment(this.filled, (version) => version.head, winner);
      if (above !== undefined) return head + above;
      const inner = head + (end || this.comment(this.versions, (version) => version.end, winner));
      return inner.trim() === '' ? this.versions.later.empty : inner;
    }
    const middle = this.comment(previous, (item) => item.middle, winner);
    const tail = this.comment(previous, (item) => item.tail, winner);
    if (next === undefined && !this.isTrailed) {
      return (middle.trim() === '' ? '' : middle) + tail + end;
    }
    const behind = middle + this.separator + tail;
    if (next === undefined) return behind + end;
    const gap = this.gapBefore(next);
    // Nothing may follow a line comment on the same line.
    const newline = tail.trim() === '' || gap.startsWith('\n') ? '' : '\n';
    return behind + newline + gap + above;
  }

  private gapBefore(unit: AlignedItem): string {
    const gaps = textsOf(unit, ({ gap }) => gap);
    const side = winningSide(gaps);
    const gap = gaps[side] ?? this.gap ?? (this.separator === '' ? '\n' : ' ');
    const isNew = unit.earlier === undefined || unit.later === undefined;
    // A new item follows the other ones: all on one line, or each on its own.
    const isUsual = isNew && gap === this.versions[side].gap;
    const isInLine = !gap.includes('\n') || this.gap?.includes('\n') === false;
    return isUsual && isInLine ? (this.gap ?? gap) : this.place(gap, side);
  }

  /**
   * Merges white space with comments. A changed comment takes precedence over changed white space.
   */
  private comment<Piece>(
    pieces: ThreeWay<Piece | undefined>,
    textOf: (piece: Piece) => string,
    winner: MergeSide,
  ): string {
    const texts = textsOf(pieces, textOf);
    let side = winningSide(texts);
    if (texts.earlier === texts.later) return this.place(texts[side] ?? '', side);
    const [base, earlier, later] = [texts.base, texts.earlier, texts.later].map((text) =>
      (text ?? texts.base ?? '').replace(/\s+/g, ''),
    );
    if (earlier !== later && earlier === base) side = 'later';
    else if (earlier !== later && later === base) side = 'earlier';
    else if (earlier !== later) {
      side = winner;
      this.isContested = true;
    }
    return this.place(texts[side] ?? '', side);
  }
}

function textsOf<Piece>(
  pieces: ThreeWay<Piece | undefined>,
  textOf: (piece: Piece) => string | undefined,
): ThreeWay<string | undefined> {
  return mapVersions(pieces, (piece) => (piece === undefined ? undefined : textOf(piece)));
}
