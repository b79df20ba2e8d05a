/**
 * Checks a merge by lines against the merge of the block trees. A merge by lines puts an addition
 * between its old neighbours. That is the wrong place if the other side has moved, sorted or deleted
 * its parent.
 */
import { internKey } from '../../../core/collections.js';
import { Counts } from '../../../core/counts.js';
import { withFinalNewline } from '../../diff/lines.js';
import {
  isDeletedByOneSide,
  latestVersionOf,
  MERGE_SIDES,
  type TextMergeResult,
} from '../common/merged.js';
import type { BlockTree, MergedBlock } from './mergeBlocks.js';
import { readBlocks, type Block, type Blocks } from './readBlocks.js';

/** A line that isn't blank. */
interface Line {
  readonly text: string;
  /** Equal for lines whose ancestors have equal keys. */
  readonly place: number;
  /** Equal for lines with no blank line between them. */
  readonly paragraph: number;
}

/**
 * Checks whether `byLines` has a line under another parent than `byBlocks`, hides an addition in a
 * clash, or has a moved line twice.
 */
export function hasMisplacedLines(
  path: string,
  tree: BlockTree,
  byLines: TextMergeResult,
  byBlocks: TextMergeResult,
): boolean {
  const places = new Map<string, number>();
  const linesOf = (text: string) => linesIn(readBlocks(path, withFinalNewline(text)), places);
  // A merge by lines can follow a single line out of its block, where the blocks only clash.
  const contested = new Set(
    byBlocks.clashes
      .flatMap(({ range, keptSide }) => (keptSide ? [] : linesOf(byBlocks.text.slice(...range))))
      .map(({ text }) => text),
  );
  const found = linesOf(byLines.text);
  const wanted = linesOf(byBlocks.text).filter(({ text }) => !contested.has(text));
  const [shown, due] = [
    Map.groupBy(found, ({ text }) => text),
    Map.groupBy(wanted, ({ text }) => text),
  ];
  const old = new Set(tree.versions.base.flatMap(({ lines }) => lines));
  const isClean = byBlocks.clashes.length === 0;
  const isHidden = ({ lines }: Block): boolean =>
    byLines.clashes.length > 0 && lines.some((text) => !old.has(text) && !shown.has(text));
  const isCopied = (text: string): boolean =>
    due.get(text)?.length === 1 && (shown.get(text)?.length ?? 0) > 1;
  if (differInParents(found, wanted) || additionsToShow(tree, isClean).some(isHidden)) return true;
  if (isClean && [...old].some(isCopied)) return true;
  return MERGE_SIDES.some((side) => {
    const own = linesIn(tree.versions[side], places);
    const joined = joinedAdditions(found, own, old);
    return [...joinedAdditions(wanted, own, old)].some(
      (text) => shown.has(text) && !joined.has(text),
    );
  });
}

function linesIn(blocks: Blocks, places: Map<string, number>): readonly Line[] {
  const inside = new Map<Block | null, number>([[null, -1]]);
  let paragraph = 0;
  return blocks.flatMap((block) => {
    const outer = inside.get(block.parent)!;
    const isContinued = block.kind === 'item' && block.lines.length > 1;
    if (block.children.length > 0 || isContinued) {
      inside.set(block, internKey(`${outer} ${block.key}`, places));
    }
    if (block.gap !== '') paragraph += 1;
    return block.lines.map((text, at) => {
      return { text, place: isContinued && at > 0 ? inside.get(block)! : outer, paragraph };
    });
  });
}

/** Checks for a line that `found` has too often under one parent, and too rarely under another. */
function differInParents(found: readonly Line[], wanted: readonly Line[]): boolean {
  const nameOf = ({ place, text }: Line): string => `${place} ${text}`;
  const surplus = new Counts().addAll(found.map(nameOf)).addAll(wanted.map(nameOf), -1);
  const missing = new Set(
    wanted.flatMap((line) => (surplus.of(nameOf(line)) < 0 ? line.text : [])),
  );
  return found.some((line) => surplus.of(nameOf(line)) > 0 && missing.has(line.text));
}

/**
 * Blocks whose new lines a clash must not hide: those whose parent was deleted, and those that
 * compete with nothing from the other side.
 */
function additionsToShow({ root }: BlockTree, isClean: boolean): readonly Block[] {
  const queue = [root];
  for (const { children } of queue) for (const child of children) queue.push(child);
  return queue.flatMap((parent) => {
    const added = parent.children.filter(({ base }) => base === undefined);
    const isOneSided = MERGE_SIDES.some((side) => added.every((block) => !block[side]));
    const mustShow = isDeletedByOneSide(parent) || (isClean && isOneSided);
    const extended = isClean ? onlyEditedVersionOf(parent) : [];
    return [...(mustShow ? added.map(latestVersionOf) : []), ...extended];
  });
}

/** The version of the side that edited a block, if the other side only kept or moved it. */
function onlyEditedVersionOf({ base, earlier, later }: MergedBlock): readonly Block[] {
  if (base === undefined || earlier === undefined || later === undefined) return [];
  return earlier.text === base.text ? [later] : later.text === base.text ? [earlier] : [];
}

/**
 * The new lines of a side that are in one list, table or paragraph with an `old` line, both in its
 * `own` version and in the `merged` one.
 */
function joinedAdditions(
  merged: readonly Line[],
  own: readonly Line[],
  old: ReadonlySet<string>,
): ReadonlySet<string> {
  const homes = new Map<string, number | null>();
  for (const { text, paragraph } of own) homes.set(text, homes.has(text) ? null : paragraph);
  const known = merged.filter(({ text }) => homes.get(text) != null);
  const nameOf = ({ text, paragraph }: Line): string => `${paragraph} ${homes.get(text)}`;
  const withOld = new Set(known.filter(({ text }) => old.has(text)).map(nameOf));
  const joined = known.filter((line) => !old.has(line.text) && withOld.has(nameOf(line)));
  return new Set(joined.map(({ text }) => text));
}
