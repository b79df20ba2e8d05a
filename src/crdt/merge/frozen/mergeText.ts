/** The merge by lines and units of the marks 1 to 3. It takes inserted lines of prose for a set. */
import { diffByLine, linesOf, withFinalNewline } from '../../diff/lines.js';
import {
  withMergedEnding,
  type TextMergeResult,
  type ThreeWay,
  trivialMerge,
  mapVersions,
} from '../common/merged.js';
import { mergeUnit } from '../lines/mergeUnit.js';
import { joinEncoded, splitEncoded } from '../common/encoded.js';
import { joinEditsAcross, regionsOf, type LineSpan } from '../common/regions.js';
import { UnitMerger } from '../lines/unitMerger.js';
import { applySimilarMoves } from './moves.js';
import { Side } from '../lines/side.js';
import { isProse, isSentence, collapseWhitespace, splitIntoMergeUnits } from '../common/units.js';

/**
 * The path determines the kind of units. `bySentences` adds the rules of `MERGE_RULES.sentences`.
 */
export function mergeFrozenText(
  path: string,
  texts: ThreeWay<string>,
  bySentences = false,
): TextMergeResult {
  const trivial = trivialMerge(texts);
  if (trivial !== null) return trivial;
  const merging = new TextMerger(path, bySentences);
  merging.merge(mapVersions(texts, (text) => withFinalNewline(joinEncoded(text))));
  return withMergedEnding(merging.result(), texts);
}

/**
 * The edits by lines, joined where only a paragraph break separates them. All blank lines are equal,
 * so they would pair a new paragraph with its edited neighbour.
 */
function diffAcrossParagraphs(base: string, side: string): ReturnType<typeof diffByLine> {
  const diff = diffByLine(base, side);
  const lines = (from: number, to: number): string =>
    from < 0 ? '' : base.slice(diff.aStarts[from] ?? base.length, diff.aStarts[to]);
  const isBreak = (from: number, to: number): boolean =>
    lines(from, to).trim() === '' && [lines(from - 1, from), lines(to, to + 1)].some(isSentence);
  return { ...diff, edits: joinEditsAcross(diff.edits, isBreak) };
}

class TextMerger extends UnitMerger {
  private readonly prose: boolean;
  private readonly bySentences: boolean;
  /**
   * True if each line stands alone, as in prose or `.gitignore`. A line that both sides inserted is
   * then kept once.
   */
  private readonly isList: boolean;

  constructor(path: string, bySentences: boolean) {
    super();
    this.prose = isProse(path);
    this.bySentences = bySentences && this.prose;
    this.isList = this.prose || LIST.test(path);
  }

  merge(versions: ThreeWay<string>, isMoved = false): void {
    const { base, earlier, later } = versions;
    const diff = this.bySentences ? diffAcrossParagraphs : diffByLine;
    const [one, other] = [diff(base, earlier), diff(base, later)];
    const moved = isMoved ? null : applySimilarMoves(versions, one.edits, other.edits);
    if (moved !== null) return this.merge(moved, true);
    const baseStarts = one.aStarts;
    let done = 0;
    for (const region of regionsOf(one.edits, other.edits)) {
      const [start, end] = region.base;
      this.keep(base.slice(baseStarts[done], baseStarts[start]));
      done = end;
      this.mergeRegion(
        linesIn(base, baseStarts, region.base),
        linesIn(earlier, one.bStarts, region.earlier),
        linesIn(later, other.bStarts, region.later),
      );
    }
    this.keep(base.slice(baseStarts[done]));
  }

  private mergeRegion(base: Lines, earlier: Lines, later: Lines): void {
    const [was, one, other] = [base.join(''), earlier.join(''), later.join('')];
    if (one === was || one === other) return this.keep(other);
    if (other === was) return this.keep(one);
    const units = splitIntoMergeUnits(base, this.prose);
    const sideOf = (lines: Lines): Side => new Side(units, splitIntoMergeUnits(lines, this.prose));
    this.mergeUnits(units, sideOf(earlier), sideOf(later));
  }

  protected writeInsertions(earlier: Side, later: Side, at: number): void {
    const [added, others] = this.bySentences
      ? this.continueParagraph(earlier, later, at)
      : [earlier.insertedAt(at), later.insertedAt(at)];
    this.mergeInserted(outlineOf(added, this.prose), outlineOf(others, this.prose));
  }

  protected writeSentences(earlier: Lines, later: Lines): void {
    this.mergeAlike(outlineOf(earlier, true), outlineOf(later, true));
  }

  protected writeEdits(base: Lines, earlier: string, later: string): void {
    const merged = mergeUnit({ base: base.join(''), earlier, later }, this.prose);
    if (merged === null) this.clash(later, earlier);
    else this.keep(merged);
  }

  /**
   * Merges insertions at the same position. Additions to the block above come first, so that they
   * stay in it if the other side added a new block.
   */
  private mergeInserted(earlier: readonly OutlineBlock[], later: readonly OutlineBlock[]): void {
    const rank = ({ unit }: OutlineBlock): number =>
      unit.trim() === '' ? Infinity : outlineDepthOf(unit, this.prose);
    const top = [...earlier, ...later].reduce(
      (least, block) => Math.min(least, rank(block)),
      Infinity,
    );
    const [start, otherStart] = [earlier, later].map((blocks) => {
      let at = blocks.findIndex((block) => rank(block) === top);
      if (at < 0) return blocks.length;
      while (at > 0 && rank(blocks[at - 1]!) === Infinity) at -= 1;
      return at;
    }) as [number, number];
    this.mergeAlike(earlier.slice(0, start), later.slice(0, otherStart));
    this.mergeAlike(earlier.slice(start), later.slice(otherStart));
  }

  /**
   * All blocks are kept, with the later side's first: people chose that order more often in real
   * merges. A block that both sides inserted appears once.
   */
  private mergeAlike(earlier: readonly OutlineBlock[], later: readonly OutlineBlock[]): void {
    const [one, other] = [earlier, later].map((blocks) => blocks.map(outlineBlockText).join(''));
    if (holds(other!, one!)) return this.keep(other!);
    if (holds(one!, other!)) return this.keep(one!);
    const areItems = this.isList || [...earlier, ...later].every(isItem);
    const rest = [...earlier];
    for (const block of later) {
      const at = rest.findIndex(
        (other) => (areItems || (hasParts(block) && hasParts(other))) && isSameBlock(block, other),
      );
      const [same] = at < 0 ? [] : rest.splice(at, 1);
      if (same === undefined) this.keep(outlineBlockText(block));
      else this.mergeBlocks(same, block);
    }
    for (const block of rest) this.keep(outlineBlockText(block));
  }

  private mergeBlocks(earlier: OutlineBlock, later: OutlineBlock): void {
    const [one, other] = [outlineBlockText(earlier), outlineBlockText(later)];
    if (holds(other, one)) return this.keep(other);
    if (holds(one, other)) return this.keep(one);
    // Two blocks become one with the children of both only in prose, and for INI sections.
    const canUnite = this.prose || SECTION.test(later.unit);
    if (!canUnite || !holds(later.unit, earlier.unit)) return this.clash(other, one);
    this.keep(later.unit);
    this.mergeInserted(earlier.parts, later.parts);
  }

  override result(): TextMergeResult {
    const { text, clashes } = super.result();
    return {
      text: splitEncoded(text),
      clashes: clashes.map(({ range, lost }) => ({ range, lost: splitEncoded(lost) })),
    };
  }
}

type Lines = readonly string[];

function linesIn(text: string, starts: Int32Array, [from, to]: LineSpan): Lines {
  return [...linesOf(text.slice(starts[from], starts[to]))];
}

/** Checks whether a unit contains all lines of another in sequence. */
function holds(unit: string, other: string): boolean {
  const [one, lines] = [unit, other].map((text) =>
    text.split('\n').map(collapseWhitespace).join('\n').trim(),
  );
  return lines !== '' && `\n${one}\n`.includes(`\n${lines}\n`);
}

/** Files that are lists of lines. */
const LIST = /(?:^|\/)(?:\.\w*ignore|\.gitattributes|CODEOWNERS|hosts)$|\.(?:csv|tsv|lst|list)$/i;
/** Lines of code that mean the same wherever they are. */
const IMPORT = /^\s*(?:import|from|use|using|require|include|#include|@import|@use)\b/;

/** Checks whether a line of code or configuration is independent of those around it. */
function isItem(block: OutlineBlock): boolean {
  return hasParts(block) || IMPORT.test(block.unit) || LABEL.test(block.unit);
}

/** Checks for indented lines or other contents. */
function hasParts({ parts }: OutlineBlock): boolean {
  return parts.some(({ unit }) => unit.trim() !== '');
}

/** Checks whether both sides inserted one block, perhaps with different contents. */
function isSameBlock(one: OutlineBlock, other: OutlineBlock): boolean {
  const [a, b] = [one, other].map((block) =>
    isOpeningFence(block.unit) ? outlineBlockText(block) : block.unit,
  );
  return holds(a!, b!) || holds(b!, a!) || isSameLabel(a!, b!);
}

/** Matches `Label: value` and `key = value`. */
const LABEL = /^\s*([\p{L}_][\p{L}\p{N}_.-]*(?: [\p{L}\p{N}_.-]+){0,3})\s*(?::(?=\s)|=(?!=))/u;

/** Two values for the same label conflict. */
function isSameLabel(one: string, other: string): boolean {
  const [a, b] = [one, other].map((unit) => LABEL.exec(unit)?.[1]);
  return a !== undefined && a === b;
}

// The outline of a text: sub-items belong to a list item, paragraphs to a heading, and indented
// lines to the line above them. A unit such as `- done` means something only together with those
// above it.

interface OutlineBlock {
  readonly unit: string;
  readonly parts: readonly OutlineBlock[];
}

/** Nests units into an outline by headings and indentation. Returns the top-level blocks. */
function outlineOf(units: readonly string[], prose: boolean): readonly OutlineBlock[] {
  const parts: OutlineBlock[][] = units.map(() => []);
  const top: OutlineBlock[] = [];
  ownersIn(units, prose).forEach((owner, at) => {
    const block = { unit: units[at]!, parts: parts[at]! };
    (owner < 0 ? top : parts[owner]!).push(block);
  });
  return top;
}

function outlineBlockText({ unit, parts }: OutlineBlock): string {
  return unit + parts.map(outlineBlockText).join('');
}

/** Lines that begin and end a block without indentation, as in Markdown and calendar files. */
const FENCE = /^\s*(?:```|~~~)/;
const BEGIN = /^BEGIN:/;
const END = /^END:/;
const HEADING = /^#+(?=\s)/;
/** The head of a section, as in INI files. */
const SECTION = /^\[[^\]]+\]\s*$/;
/** Rank of a unit without indentation that isn't a heading. */
const BODY = 10;
/** Rank of a sentence that continues a paragraph, and of lines between fences. */
const WITHIN = 1_000;

/**
 * Checks for a code fence or a `BEGIN:` line. Unrelated blocks can start with the same such line,
 * so it doesn't identify a block.
 */
function isOpeningFence(unit: string): boolean {
  return FENCE.test(unit) || BEGIN.test(unit);
}

/** For each unit, the index of the unit that it belongs to; -1 if there is none. */
function ownersIn(units: readonly string[], prose: boolean): readonly number[] {
  const open: { readonly at: number; readonly rank: number }[] = [];
  let depth = 0;
  return units.map((unit, at) => {
    const isWithin = depth > 0 || (at > 0 && !units[at - 1]!.endsWith('\n'));
    depth = depthAfter(unit, depth, prose);
    const rank = isWithin ? WITHIN : outlineDepthOf(unit, prose);
    // A blank line, or a closing bracket, belongs to the block before it.
    const isOwn = /[\p{L}\p{N}]/u.test(unit) || (!isWithin && depth > 0);
    while (open.length > 0 && open.at(-1)!.rank >= (isOwn ? rank : rank + 1)) open.pop();
    const owner = open.at(-1)?.at ?? -1;
    if (isOwn) open.push({ at, rank });
    return owner;
  });
}

/** The number of fences that are open after a unit. */
function depthAfter(unit: string, depth: number, prose: boolean): number {
  if (prose) return FENCE.test(unit) ? 1 - depth : depth;
  if (BEGIN.test(unit)) return depth + 1;
  return END.test(unit) ? Math.max(0, depth - 1) : depth;
}

/** Lower for headings, higher for indented lines. */
function outlineDepthOf(unit: string, prose: boolean): number {
  if (!prose && SECTION.test(unit)) return 1;
  const [signs] = (prose && HEADING.exec(unit)) || [];
  return signs?.length ?? BODY + unit.search(/\S|$/);
}
