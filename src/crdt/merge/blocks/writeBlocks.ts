/**
 * Writes a merged tree of blocks as text. A new block follows its parent's indentation or level. A
 * block that one side deleted, and that stays for the other side's sake, is a clash.
 */
import { linesOf } from '../../diff/lines.js';
import {
  isDeletedByOneSide,
  latestVersionOf,
  mapVersions,
  MERGE_SIDES,
  shiftClashes,
  winningSide,
  type Clash,
  type MergeSide,
  type TextMerge,
  type TextMergeResult,
} from '../common/merged.js';
import { parentsOf, type BlockTree, type MergedBlock } from './mergeBlocks.js';
import { blocksAbove, columnOf, contentOf, readBlocks, type Block } from './readBlocks.js';

/** A block as it was written. */
interface Written {
  readonly block: MergedBlock;
  readonly parent: Written | null;
  readonly start: number;
  readonly end: number;
  readonly indent: string;
  readonly level: number;
}

export function writeBlocks(path: string, tree: BlockTree, mergeText: TextMerge): TextMergeResult {
  return new BlockWriter(path, tree, mergeText).result();
}

class BlockWriter {
  private text = '';
  private readonly clashes: Clash[] = [];
  private readonly written: Written[];
  /** For each block, the blocks above and below it in its own version. */
  private readonly above = new Map<Block, Block>();
  private readonly below = new Map<Block, Block>();

  constructor(
    private readonly path: string,
    private readonly tree: BlockTree,
    private readonly mergeText: TextMerge,
  ) {
    this.written = [{ block: tree.root, parent: null, start: 0, end: 0, indent: '', level: 0 }];
    for (const [block, above] of Object.values(tree.versions).flatMap(blocksAbove)) {
      this.above.set(block, above);
      this.below.set(above, block);
    }
  }

  result(): TextMergeResult {
    this.writeChildren(this.written[0]!, false);
    const ends = mapVersions(this.tree.versions, ([root]) => root.gap);
    const text = this.text + ends[winningSide(ends)];
    const clashes = [...this.clashes, ...this.strays(text)];
    return { text, clashes: clashes.sort((a, b) => a.range[0] - b.range[0]) };
  }

  private writeChildren(parent: Written, isInClash: boolean): void {
    const { children } = parent.block;
    const model = children.find((child) => this.isSettledItem(child));
    const usual = model && this.indentOf(model, parent);
    for (const block of children) {
      const indent = this.indentOf(block, parent);
      // A new item lines up with its siblings, in case the other side has changed their indentation.
      const isNewHere = latestVersionOf(block).kind === 'item' && !this.isSettledItem(block);
      const linesUp = isNewHere && usual !== undefined && columnOf(usual) !== columnOf(indent);
      const [from, count] = [this.text.length, this.clashes.length];
      const own = this.writeOwn(block, parent, linesUp ? usual : indent);
      const isRestored = !isInClash && isDeletedByOneSide(block);
      this.writeChildren(own, isInClash || isRestored);
      if (!isRestored) continue;
      // Clashes must not overlap, so one among the descendants leaves only the block's own lines.
      const end = this.clashes.length > count ? own.end : this.text.length;
      this.clashes.push({ range: [from, end], lost: '', keptSide: sideThatHas(block) });
    }
  }

  private writeOwn(block: MergedBlock, parent: Written, indent: string): Written {
    this.text += this.gapBetween(this.written.at(-1)!.block, block);
    const start = this.text.length;
    const level = this.levelOf(block, parent);
    const { text, clashes } = this.mergeOwn(block, indent, level);
    this.text += text;
    for (const clash of shiftClashes(clashes, start)) this.clashes.push(clash);
    const written = { block, parent, start, end: this.text.length, indent, level };
    this.written.push(written);
    return written;
  }

  private mergeOwn(block: MergedBlock, indent: string, level: number): TextMergeResult {
    const { base, earlier, later } = mapVersions(
      block,
      (own) => own && restyled(own, indent, level),
    );
    const text = (later ?? earlier)!;
    if (earlier === undefined || later === undefined) return { text, clashes: [] };
    if (base !== undefined) return this.mergeText(this.path, { base, earlier, later });
    const isSame = contentOf(block.earlier!) === contentOf(block.later!);
    return { text, clashes: isSame ? [] : [{ range: [0, text.length], lost: earlier }] };
  }

  /** Checks for a list item that has the same parent in all versions. */
  private isSettledItem(block: MergedBlock): boolean {
    const { base, earlier, later } = parentsOf(block, this.tree);
    return block.later?.kind === 'item' && base === earlier && base === later;
  }

  /** A block keeps its indentation relative to its parent. */
  private indentOf(block: MergedBlock, parent: Written): string {
    const indents = mapVersions(block, (version) => {
      if (version === undefined) return undefined;
      const [own, outer] = [version.indent, version.parent!.indent];
      if (outer === parent.indent) return own;
      return parent.indent + (own.startsWith(outer) ? own.slice(outer.length) : '\t');
    });
    return indents[this.placingSide(block) ?? winningSide(indents)]!;
  }

  private levelOf(block: MergedBlock, parent: Written): number {
    const levels = mapVersions(block, (version) => version?.level);
    const side = this.placingSide(block);
    if (side === undefined) return levels[winningSide(levels)]!;
    const { level, parent: ownParent } = block[side]!;
    return level === 0 ? 0 : level + parent.level - ownParent!.level;
  }

  /** The side that gave a block its parent; undefined if both sides agree. */
  private placingSide(block: MergedBlock): MergeSide | undefined {
    const parents = parentsOf(block, this.tree);
    return parents.earlier === parents.later ? undefined : winningSide(parents);
  }

  /**
   * The blank lines between two blocks. They don't move with a block: the first item of a list has
   * one above it, whichever item that is. So they come from the most similar place in a version.
   */
  private gapBetween(previous: MergedBlock, next: MergedBlock): string {
    const gaps = mapVersions(next, (block) =>
      block && this.tree.mergedOf(this.above.get(block)!) === previous ? block.gap : undefined,
    );
    const own = gaps[winningSide(gaps)];
    if (own !== undefined) return own;
    const [upper, lower] = [latestVersionOf(previous).kind, latestVersionOf(next).kind];
    const alike = [
      ...MERGE_SIDES.map((side) => next[side]),
      ...MERGE_SIDES.map((side) => previous[side] && this.below.get(previous[side])),
    ].find((block) => block?.kind === lower && this.above.get(block)!.kind === upper);
    return alike?.gap ?? (upper === 'root' || (upper === 'item' && lower === 'item') ? '' : '\n');
  }

  /**
   * Clashes for new blocks that a reader would see under another parent than the intended one, such
   * as a list item that has come to stand below somebody else's `Fruit:`.
   */
  private strays(text: string): readonly Clash[] {
    const read = new Map(readBlocks(this.path, text).map((block) => [block.start, block]));
    const clashes = this.clashes.toSorted((a, b) => b.range[0] - a.range[0]);
    return this.written.flatMap(({ block, parent, start, end }): readonly Clash[] => {
      while (clashes.length > 0 && clashes.at(-1)!.range[1] <= start) clashes.pop();
      const seen = read.get(start)?.parent;
      if (block.base !== undefined || seen == null) return [];
      const isRight =
        seen.kind === 'root'
          ? parent!.parent === null
          : seen.start === parent!.start && parent!.parent !== null;
      const isListed = (clashes.at(-1)?.range[0] ?? end) < end;
      return isRight || isListed
        ? []
        : [{ range: [start, end], lost: '', keptSide: sideThatHas(block) }];
    });
  }
}

function sideThatHas({ later }: MergedBlock): MergeSide {
  return later === undefined ? 'earlier' : 'later';
}

/** A block's text with another indentation, or a heading's with another level. */
function restyled(block: Block, indent: string, level: number): string {
  const { text } = block;
  if (block.kind === 'heading') {
    const [signs] = /^(?:#+|=+|\*+)/.exec(text) ?? [];
    const isKept = signs === undefined || level === block.level || level < 1;
    return isKept ? text : signs[0]!.repeat(level) + text.slice(signs.length);
  }
  if (indent === block.indent) return text;
  const moved = (line: string): string =>
    line.trim() !== '' && line.startsWith(block.indent)
      ? indent + line.slice(block.indent.length)
      : line;
  return [...linesOf(text)].map(moved).join('');
}
