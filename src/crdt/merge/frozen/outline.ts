/**
 * The outline of a text: sub-items belong to a list item, paragraphs to a heading, and indented
 * lines to the line above them. A unit such as `- done` means something only together with those
 * above it.
 */

export interface OutlineBlock {
  readonly unit: string;
  readonly parts: readonly OutlineBlock[];
}

/** Nests units into an outline by headings and indentation. Returns the top-level blocks. */
export function outlineOf(units: readonly string[], prose: boolean): readonly OutlineBlock[] {
  const parts: OutlineBlock[][] = units.map(() => []);
  const top: OutlineBlock[] = [];
  ownersIn(units, prose).forEach((owner, at) => {
    const block = { unit: units[at]!, parts: parts[at]! };
    (owner < 0 ? top : parts[owner]!).push(block);
  });
  return top;
}

export function outlineBlockText({ unit, parts }: OutlineBlock): string {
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
export function isOpeningFence(unit: string): boolean {
  return FENCE.test(unit) || BEGIN.test(unit);
}

/**
 * Checks whether two inserted blocks that both start with this unit may be merged into one block
 * with the children of both. True in prose, and for INI sections.
 */
export function canMergeChildBlocks(unit: string, prose: boolean): boolean {
  return prose || SECTION.test(unit);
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
export function outlineDepthOf(unit: string, prose: boolean): number {
  if (!prose && SECTION.test(unit)) return 1;
  const [signs] = (prose && HEADING.exec(unit)) || [];
  return signs?.length ?? BODY + unit.search(/\S|$/);
}
