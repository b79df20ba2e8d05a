/**
 * Collects the conflicts of a merge by lines, and writes the result. `wn` writes no markers, and
 * programs go on reading the file. So a conflict also covers the changes that belong with it, and
 * the file has one side's version of them all.
 */
import { lowerBound } from '../../../core/collections.js';
import { enclosingLine } from '../check/checkMerge.js';
import {
  mapVersions,
  MERGE_SIDES,
  winningSide,
  type Clash,
  type MergeSide,
  type TextMergeResult,
} from '../common/merged.js';
import type { LineSpan, Region } from '../common/regions.js';
import { collapseWhitespace } from '../common/units.js';
import type { LineChanges, LineComparison } from '../outline/comparison.js';
import type { Outline } from '../outline/outline.js';
import { hasWords, keySetBy, wordingOf } from '../outline/syntax.js';

/** A `wide` conflict also covers the undisputed changes that only blank lines or brackets separate from it. */
export type ConflictWidth = 'narrow' | 'wide';

/** Regions are known by their index in the comparison. */
export class ConflictingRegions {
  private readonly regions: readonly Region[];
  private readonly conflicting = new Set<number>();
  /** The regions that are one conflict with the region before them. */
  private readonly joined = new Set<number>();
  /** True if conflicts at different places must show the same side. */
  private isLinked = false;

  constructor(private readonly comparison: LineComparison) {
    this.regions = comparison.regions;
  }

  get isEmpty(): boolean {
    return this.conflicting.size === 0;
  }

  /** Makes one conflict of the regions from `first` to `last`. */
  add(first: number, last = first): void {
    for (let at = first; at <= last; at += 1) {
      this.conflicting.add(at);
      if (at > first) this.joined.add(at);
    }
  }

  /** Makes conflicts of regions that only make sense together, however far apart they are. */
  link(regions: readonly number[]): void {
    for (const at of regions) this.add(at);
    this.isLinked ||= regions.length > 1;
  }

  /** Makes a conflict of each side's change that is nearest to some lines, unless they have one. */
  addAround([start, end]: LineSpan): void {
    if (this.within([start - 1, end + 1]).some((at) => this.conflicting.has(at))) return;
    const nearest = MERGE_SIDES.flatMap((side) => {
      const { edits } = this.comparison.changes[side];
      const next = lowerBound(edits.length, (at) => edits[at]!.aEnd < start);
      const [above, below] = [edits[next - 1], edits[next]];
      const isAbove = !below || (above && start - above.aEnd < below.aStart - end);
      const edit = isAbove ? above : below;
      return edit === undefined ? [] : this.regionAt(edit.aStart);
    });
    this.add(Math.min(...nearest), Math.max(...nearest));
  }

  /** Finds a setting or block that both sides added, at different places. */
  addNamesakes(): void {
    const [one, other] = MERGE_SIDES.map((side) => newNamesOf(this.comparison.changes[side]));
    for (const [name, line] of one!) {
      const rival = other!.get(name);
      if (rival === undefined || this.regionAt(line) === this.regionAt(rival)) continue;
      this.link([this.regionAt(line), this.regionAt(rival)]);
    }
  }

  /** A block with another name may be another record, which the other side's edit wasn't made for. */
  addEditsOfRenamedBlocks(): void {
    for (const inside of this.regionsOfRenamedBlocks()) {
      const isEditedByBoth = MERGE_SIDES.every((side) => this.hasOwn(side, inside));
      if (isEditedByBoth && !this.isAlike(inside[0]!)) this.add(inside[0]!, inside.at(-1));
    }
  }

  private regionsOfRenamedBlocks(): readonly (readonly number[])[] {
    const { versions, changes } = this.comparison;
    const blocks = new NamedBlocks(versions.base);
    return MERGE_SIDES.flatMap((side) => renamedBlocks(changes[side], blocks)).map((block) =>
      this.within(block),
    );
  }

  /** Adds the changes that make no sense without one side of a conflict. */
  private widen(width: ConflictWidth): void {
    for (const inside of this.regionsOfRenamedBlocks())
      if (inside.some((at) => this.conflicting.has(at))) this.add(inside[0]!, inside.at(-1));
    this.joinNeighbours(width);
    for (const side of MERGE_SIDES) this.linkMoves(side);
  }

  /** A diff divides one change at blank lines and brackets, which are equal by chance. */
  private joinNeighbours(width: ConflictWidth): void {
    const { regions } = this;
    const { base } = this.comparison.versions;
    const isNear = (at: number): boolean =>
      (width === 'wide' || (this.conflicting.has(at - 1) && this.conflicting.has(at))) &&
      !hasWords(base.slice(regions[at - 1]!.base[1], regions[at]!.base[0]));
    for (let at = 1; at < regions.length; at += 1)
      if (this.conflicting.has(at - 1) && isNear(at)) this.add(at - 1, at);
    for (let at = regions.length - 1; at > 0; at -= 1)
      if (this.conflicting.has(at) && isNear(at)) this.add(at - 1, at);
  }

  /** If only one end of a move were a conflict, the file could have the moved line twice, or lack it. */
  private linkMoves(side: MergeSide): void {
    const { base, side: own, removed, added } = this.comparison.changes[side];
    const targets = Map.groupBy(added, ([at]) => wordingOf(own.lines[at]!));
    for (const [at, edit] of removed) {
      const line = base.lines[at]!;
      const target = targets.get(wordingOf(line))?.[0]?.[1];
      if (target === undefined || !hasWords(line) || base.count(line) + own.count(line) > 2)
        continue;
      const ends = new Set([edit, target].map(({ aStart }) => this.regionAt(aStart)));
      if ([...ends].some((end) => this.conflicting.has(end))) this.link([...ends]);
    }
  }

  /** The region that has, or touches, a changed line of the base. */
  private regionAt(line: number): number {
    return lowerBound(this.regions.length, (at) => this.regions[at]!.base[1] < line);
  }

  /** The regions that change some of these lines, or insert between them. */
  private within([start, end]: LineSpan): readonly number[] {
    const first = this.regionAt(start + 1);
    const last = lowerBound(this.regions.length, (at) => this.regions[at]!.base[0] < end);
    return Array.from({ length: last - first }, (_, at) => first + at);
  }

  private isAlike(at: number): boolean {
    const { earlier, later } = this.comparison.textsIn(this.regions[at]!);
    return earlier === later;
  }

  /** Checks for a change that only this side made. */
  private hasOwn(side: MergeSide, regions: readonly number[]): boolean {
    return regions.some((at) => {
      const texts = this.comparison.textsIn(this.regions[at]!);
      return texts[side] !== texts.base && texts.earlier !== texts.later;
    });
  }

  /** The conflicts stay as wide as this call has made them, so write `narrow` first. */
  write(width: ConflictWidth = 'wide'): TextMergeResult {
    if (!this.isEmpty) this.widen(width);
    const { comparison, regions } = this;
    const { base } = comparison.versions;
    const clashes: Clash[] = [];
    let [text, done] = ['', 0];
    for (let at = 0; at < regions.length; at += 1) {
      const first = regions[at]!;
      while (this.joined.has(at + 1)) at += 1;
      const last = regions[at]!;
      const place = mapVersions(first, ([start], name): LineSpan => [start, last[name][1]]);
      const texts = comparison.textsIn(place);
      text += base.slice(done, place.base[0]);
      [, done] = place.base;
      if (this.conflicting.has(at) && texts.earlier !== texts.later) {
        const range = [text.length, text.length + texts.later.length] as const;
        clashes.push({ range, lost: texts.earlier, ...(this.isLinked && { keptSide: 'later' }) });
        text += texts.later;
      } else text += texts[winningSide(texts)];
    }
    return { text: text + base.slice(done), clashes };
  }
}

// The blocks of a text in a format that has no reader here, known only by brackets, indentation and
// headings. That proves nothing, so these blocks only ever add conflicts, or widen them.

const COMMENT = /^\s*(?:$|[#;]|\/[/*])/;
/** A line that names the block around it. */
const NAMING_LINE = /^\s*(?:name|id|uid|fn|summary|server_?name)[\s:;=]/i;
/** Many blocks may begin with such a line: `server {`, `[[peer]]`, `BEGIN:VCARD`, or WireGuard's `[Peer]`. */
const UNNAMED_HEAD = /^(?:[\w-]*\s*\{|\[\[.*|\[Peer\]|BEGIN:.*)$/;
/** The command in a line of a crontab. */
const CRON_JOB = /^(?:[\d*]\S*(?: \S+){4}|@\w+) (.+)/;

class NamedBlocks {
  /** For each line, the line after its last descendant. */
  private readonly ends: Int32Array;

  constructor(private readonly text: Outline) {
    this.ends = Int32Array.from(text.lines, (_, at) => at + 1);
    for (let at = text.lines.length - 1; at >= 0; at -= 1) {
      const head = enclosingLine(text, at);
      if (head >= 0) this.ends[head] = Math.max(this.ends[head]!, this.ends[at]!);
    }
  }

  /** The block that a line begins or names. */
  namedBy(at: number): LineSpan | undefined {
    const line = this.text.lines[at]!;
    if (COMMENT.test(line)) return undefined;
    if (this.ends[at]! > at + 1) return [at, this.ends[at]!];
    const head = NAMING_LINE.test(line) ? enclosingLine(this.text, at) : -1;
    return head < 0 ? undefined : [head, this.ends[head]!];
  }

  /** The names by which a setting or a block differs from its siblings. */
  namesOf(at: number): readonly string[] {
    const line = withoutComment(this.text.lines[at]!);
    if (COMMENT.test(line) || !hasWords(line)) return [];
    if (this.ends[at] === at + 1) {
      const name =
        CRON_JOB.exec(line)?.[1] ?? keySetBy(line) ?? /^[a-z][\w.-]*(?= )/i.exec(line)?.[0];
      return name === undefined ? [] : [name.replace(/^export /, '')];
    }
    if (!UNNAMED_HEAD.test(line)) return [line];
    return this.text.lines
      .slice(at + 1, this.ends[at])
      .filter(
        (each, index) => NAMING_LINE.test(each) && enclosingLine(this.text, at + 1 + index) === at,
      )
      .map((each) => `${line} ${withoutComment(each)}`);
  }
}

/** The blocks of the base whose first line or name a side has changed or deleted. */
function renamedBlocks({ base, side, removed }: LineChanges, blocks: NamedBlocks): LineSpan[] {
  const written = new Map<unknown, ReadonlySet<string>>();
  return [...removed].flatMap(([at, edit]) => {
    const block = blocks.namedBy(at);
    if (block === undefined) return [];
    if (!written.has(edit))
      written.set(edit, new Set(side.lines.slice(edit.bStart, edit.bEnd).map(withoutComment)));
    return written.get(edit)!.has(withoutComment(base.lines[at]!)) ? [] : [block];
  });
}

/**
 * The settings and blocks that a side has added to an old block, each with the line of the base at
 * which its edit begins. A name that the side has repeated in that block is left out.
 */
function newNamesOf({ side, added, edits }: LineChanges): ReadonlyMap<string, number> {
  const blocks = new NamedBlocks(side);
  const inBase = (at: number): number => {
    const above = edits[lowerBound(edits.length, (edit) => edits[edit]!.bEnd <= at) - 1];
    return above === undefined ? at : at + above.aEnd - above.bEnd;
  };
  const [found, seen] = [new Map<string, number>(), new Set<string>()];
  for (const at of side.lines.keys()) {
    const head = enclosingLine(side, at);
    if (added.has(head)) continue;
    for (const name of blocks.namesOf(at).map((each) => `${inBase(head)} ${each}`)) {
      const edit = added.get(at);
      if (seen.has(name)) found.delete(name);
      else if (edit !== undefined) found.set(name, edit.aStart);
      seen.add(name);
    }
  }
  return found;
}

function withoutComment(line: string): string {
  return collapseWhitespace(line).replace(/ (?:#|\/\/).*/, '');
}
