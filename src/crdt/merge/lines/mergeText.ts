/**
 * Merges two versions of a text by lines, and by units where both changed the same or neighbouring
 * lines. If both changed one unit, the result has the later version, and the earlier is a clash.
 */
import { MERGE_RULES } from '../../../core/model/op.js';
import { shiftEdit, type DiffEdit } from '../../diff/myers.js';
import {
  mapVersions,
  MERGE_SIDES,
  otherSide,
  winningSide,
  type TextMergeResult,
} from '../common/merged.js';
import type { LineChanges, LineComparison } from '../outline/comparison.js';
import { unbalancedIn } from '../outline/delimiters.js';
import { CODE_SYNTAX, isBlank, type LineSyntax } from '../outline/syntax.js';
import { UNIT_PAIRS_MAX } from './align.js';
import { sideWithStrayEdit, isTickOfReplacedTask, withMovesApplied } from './followEdits.js';
import { mergeAdditions } from './mergeAdditions.js';
import { mergeUnit, withLineEnd } from './mergeUnit.js';
import { joinEditsAcross, regionsOf, type Region } from '../common/regions.js';
import { Side } from './side.js';
import { UnitMerger } from './unitMerger.js';
import { collapseWhitespace, isSentence, splitIntoMergeUnits } from '../common/units.js';

type Units = readonly string[];

export function mergeText(original: LineComparison): TextMergeResult {
  const moved = withMovesApplied(original);
  const comparison = moved === null ? original : original.withTexts(moved);
  const { versions, changes, regions, isContested } = comparison;
  if (!versions.base.syntax.prose || !regions.some(isContested)) return mergeRegions(comparison);
  const joined = regionsOf(acrossParagraphs(changes.earlier), acrossParagraphs(changes.later));
  return new TextMerger(comparison).merge(joined, () => false);
}

/** Merges without following moves. Each region that `isConflict` selects is one clash. */
export function mergeRegions(
  comparison: LineComparison,
  isConflict: (region: Region) => boolean = () => false,
): TextMergeResult {
  return new TextMerger(comparison).merge(comparison.regions, isConflict);
}

/**
 * The edits, joined where only a paragraph break separates them. All blank lines are equal, so
 * they would pair a new paragraph with its edited neighbour.
 */
function acrossParagraphs({ base, edits }: LineChanges): readonly DiffEdit[] {
  const isBreak = (from: number, to: number): boolean =>
    base.lines.slice(from, to).every(isBlank) &&
    [from - 1, to].some((at) => isSentence(base.lines[at] ?? ''));
  return joinEditsAcross(edits, isBreak);
}

class TextMerger extends UnitMerger {
  /** The syntax in the current region, which may be code within a note. */
  private syntax: LineSyntax = CODE_SYNTAX;
  /** The two lines above the current region, and then its old units. */
  private context: Units = [];
  /** True if matching the region's sentences and words would pair those of different entries. */
  private isByLines = false;

  constructor(private readonly comparison: LineComparison) {
    super(comparison.rules >= MERGE_RULES.placed);
  }

  merge(regions: Iterable<Region>, isConflict: (region: Region) => boolean): TextMergeResult {
    const { comparison } = this;
    const { base } = comparison.versions;
    let done = 0;
    for (const region of regions) {
      this.keep(base.slice(done, region.base[0]));
      [, done] = region.base;
      const [texts, isContested] = [comparison.textsIn(region), comparison.isContested(region)];
      const stray = isContested ? sideWithStrayEdit(comparison, region) : undefined;
      // An addition to a deleted entry stays visible.
      if (stray && texts[otherSide(stray)] === '')
        this.clash(texts[stray], '', { keptSide: stray });
      else if (stray || isConflict(region)) this.clash(texts.later, texts.earlier);
      else if (isContested) this.mergeRegion(region);
      else this.keep(texts[winningSide(texts)]);
    }
    this.keep(base.slice(done));
    return this.result();
  }

  private mergeRegion(region: Region): void {
    const { versions, changes } = this.comparison;
    const { lines, syntax } = versions.base;
    const [start] = region.base;
    this.syntax = region.base.every((at) => versions.base.isFenced(at)) ? CODE_SYNTAX : syntax;
    this.isByLines = MERGE_SIDES.some((side) =>
      changes[side].editsIn(region.base).some((edit) => edit.isIndivisible),
    );
    const units = mapVersions(versions, (version, name) =>
      splitIntoMergeUnits(
        version.lines.slice(...region[name]),
        this.syntax.prose && !this.isByLines,
      ),
    );
    const [earlier, later] = MERGE_SIDES.map((side) => {
      const edits = changes[side]
        .editsIn(region.base)
        .map((edit) => shiftEdit(edit, -start, -region[side][0]));
      return new Side(units.base, units[side], this.isByLines ? edits : undefined);
    });
    this.context = [lines[start - 2] ?? '', lines[start - 1] ?? '', ...units.base];
    this.mergeUnits(units.base, earlier!, later!);
  }

  protected writeInsertions(earlier: Side, later: Side, at: number): void {
    const { syntax } = this;
    const units = syntax.prose
      ? this.continueParagraph(earlier, later, at)
      : ([earlier.insertedAt(at), later.insertedAt(at)] as const);
    const [one, other] = [units[0].join(''), units[1].join('')];
    if (one === '' || other === '' || one === other) return this.keep(other || one);
    const [isOneEnded, isOtherEnded] = [one.endsWith('\n'), other.endsWith('\n')];
    if (isOneEnded && !isOtherEnded) return this.keep(one + other);
    if (!isOneEnded) return this.writeSentences(...units);
    // Nothing says whether the other side's lines belong inside of a new bracket.
    if (!syntax.prose && [one, other].some((text) => unbalancedIn(text).has('{')))
      return this.clash(other, one);
    mergeAdditions(this, one, other, {
      base: this.comparison.versions.base,
      syntax,
      above: this.context.slice(at, at + 2),
      isEarlierAttached:
        earlier.hasChanged(at - 1) && !later.hasChanged(at - 1) && !syntax.isItem(one),
    });
  }

  /** Sentences with which both additions begin appear once. */
  protected writeSentences(earlier: Units, later: Units): void {
    const own = earlier.findIndex(
      (unit, at) => collapseWhitespace(unit) !== collapseWhitespace(later[at] ?? '\0'),
    );
    this.keep([...later, ...(own < 0 ? [] : earlier.slice(own))].join(''));
  }

  protected writeEdits(units: Units, earlier: string, later: string): void {
    const base = units.join('');
    const merged = mergeUnit({ base, earlier, later }, this.syntax.prose && !this.isByLines);
    const isOneSided = earlier === base || later === base;
    if (merged !== null && (isOneSided || !isTickOfReplacedTask({ base, earlier, later })))
      return this.keep(this.keepsLineEnds ? withLineEnd(merged, { base, earlier, later }) : merged);
    const most = Math.sqrt(UNIT_PAIRS_MAX);
    const isTooLong = units.length > most && earlier !== '' && later !== '';
    this.clash(
      later,
      earlier,
      isTooLong ? { reason: `more than ${most} lines or sentences in a row changed` } : {},
    );
  }
}
