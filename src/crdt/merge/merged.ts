/** Types for merging two versions with a common base, and the result for a text. */

export type MergeSide = 'earlier' | 'later';

export type ThreeWay<Piece> = Readonly<Record<'base' | MergeSide, Piece>>;

/** A conflict: a place that both sides changed. The merged text has the later version there. */
export interface Clash {
  /**
   * The range of the later version in the merged text, in UTF-16 code units. Empty if the later
   * side deleted the place.
   */
  readonly range: readonly [start: number, end: number];
  /**
   * The earlier version. Inserted at `range`, it gives the text that the earlier author would have
   * there. In JSON, for example, it includes the necessary commas.
   */
  readonly lost: string;
}

export interface TextMergeResult {
  readonly text: string;
  /** In ascending order, without overlaps. */
  readonly clashes: readonly Clash[];
}

export interface TextReplacement {
  readonly range: Clash['range'];
  readonly by: string;
}

/** Replaces ranges of a text, which must not overlap. */
export function applyTextReplacements(text: string, edits: readonly TextReplacement[]): string {
  let [changed, done] = ['', 0];
  for (const { range, by } of edits.toSorted((a, b) => a.range[0] - b.range[0])) {
    changed += text.slice(done, range[0]) + by;
    [, done] = range;
  }
  return changed + text.slice(done);
}
