/** Types for merging two versions with a common base, and the result for a text. */
import { diffByLine } from '../../diff/lines.js';

export type MergeSide = 'earlier' | 'later';

export const MERGE_SIDES: readonly MergeSide[] = ['earlier', 'later'];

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
  /**
   * Set if `range` has the version of this side whichever side is later, and `lost` is the other
   * side's. An addition stays visible in this way if the other side deleted its parent.
   */
  readonly keptSide?: MergeSide;
  /** Set if `range` has the lines of both sides. This is the later version alone. */
  readonly keptOnly?: string;
  /** Names the size limit that made the conflict coarser than usual, as a phrase for users. */
  readonly reason?: string;
}

export interface TextMergeResult {
  readonly text: string;
  /** In ascending order, without overlaps. */
  readonly clashes: readonly Clash[];
}

export type TextMerge = (path: string, texts: ThreeWay<string>) => TextMergeResult;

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

/** The changed lines that turn one text into another, in ascending order. */
export function lineReplacements(before: string, after: string): readonly TextReplacement[] {
  const { edits, aStarts, bStarts } = diffByLine(before, after);
  return edits.map(({ aStart, aEnd, bStart, bEnd }) => ({
    range: [aStarts[aStart]!, aStarts[aEnd]!],
    by: after.slice(bStarts[bStart], bStarts[bEnd]),
  }));
}

/** The merged text if the other version had won every conflict. */
export function textIfLost({ text, clashes }: TextMergeResult): string {
  const edits = clashes.map(({ range, lost }) => ({ range, by: lost }));
  return applyTextReplacements(text, edits);
}

export function mapVersions<From, To>(
  { base, earlier, later }: ThreeWay<From>,
  map: (version: From, name: keyof ThreeWay<From>) => To,
): ThreeWay<To> {
  return { base: map(base, 'base'), earlier: map(earlier, 'earlier'), later: map(later, 'later') };
}

export function otherSide(side: MergeSide): MergeSide {
  return side === 'later' ? 'earlier' : 'later';
}

/** Selects the later side, unless only the earlier one changed the value. */
export function winningSide<Value>({
  base,
  earlier,
  later,
}: ThreeWay<Value | undefined>): MergeSide {
  if (later === undefined) return 'earlier';
  return earlier !== undefined && later === base ? 'earlier' : 'later';
}

export function shiftClashes<Kind extends Clash>(clashes: readonly Kind[], by: number): Kind[] {
  return clashes.map((clash) => ({ ...clash, range: [clash.range[0] + by, clash.range[1] + by] }));
}

/**
 * Merges work on texts that end with a line end. This removes it from the result again, if the
 * merge of the `saved` versions lacks it.
 */
export function withMergedEnding(
  result: TextMergeResult,
  saved: ThreeWay<string>,
): TextMergeResult {
  const isEnded = mapVersions(saved, (text) => text === '' || text.endsWith('\n'));
  if (isEnded[winningSide(isEnded)] || !result.text.endsWith('\n')) return result;
  const text = result.text.slice(0, -1);
  const clashes = result.clashes.map((clash): Clash => {
    const [start, end] = clash.range;
    if (end <= text.length) return clash;
    const range = [Math.min(start, text.length), text.length] as const;
    const keptOnly = clash.keptOnly?.replace(/\n$/, '');
    return {
      ...clash,
      range,
      lost: clash.lost.replace(/\n$/, ''),
      ...(keptOnly !== undefined && { keptOnly }),
    };
  });
  return { text, clashes };
}

/** The result if at most one side changed the text, or both did the same. Otherwise null. */
export function trivialMerge({ base, earlier, later }: ThreeWay<string>): TextMergeResult | null {
  if (earlier === later || earlier === base) return { text: later, clashes: [] };
  return later === base ? { text: earlier, clashes: [] } : null;
}

/** Keeps the later text, and lists the whole earlier one as lost. */
export function asConflict({ earlier, later }: ThreeWay<string>): TextMergeResult {
  return { text: later, clashes: [{ range: [0, later.length], lost: earlier }] };
}

export function byRange(a: Pick<Clash, 'range'>, b: Pick<Clash, 'range'>): number {
  return a.range[0] - b.range[0] || a.range[1] - b.range[1];
}

export function latestVersionOf<Piece>({ earlier, later }: ThreeWay<Piece | undefined>): Piece {
  return (later ?? earlier)!;
}

export function isDeletedByOneSide({ base, earlier, later }: ThreeWay<unknown>): boolean {
  return base !== undefined && (earlier === undefined || later === undefined);
}
