/**
 * Merges a note so that its structure holds: tables merge by cells, and an addition stays with its
 * heading or list item. The merge by lines comes closest to what people do by hand, so its result
 * counts unless it has misplaced a line.
 */
import {
  applyTextReplacements,
  asConflict,
  byRange,
  mapVersions,
  shiftClashes,
  type TextMerge,
  type TextMergeResult,
  type ThreeWay,
} from '../common/merged.js';
import { hasMisplacedLines } from './checkParents.js';
import { alignBlocks, mergeBlocks, type AlignedBlocks, type BlockMatcher } from './mergeBlocks.js';
import type { EmbeddedMerge } from './mergeEmbedded.js';
import { readBlocks, type Block } from './readBlocks.js';
import { writeBlocks } from './writeBlocks.js';

export interface DocumentRules extends BlockMatcher {
  /** Merges the blocks that have a format of their own. */
  readonly mergeEmbedded: (aligned: AlignedBlocks) => readonly EmbeddedMerge[];
  readonly mergeByLines: (texts: ThreeWay<string>) => TextMergeResult;
  /** Merges the own lines of one block. */
  readonly mergeBlockText: TextMerge;
}

export function mergeDocument(
  texts: ThreeWay<string>,
  path: string,
  rules: DocumentRules,
): TextMergeResult {
  const align = (versions: ThreeWay<string>): AlignedBlocks =>
    alignBlocks(
      mapVersions(versions, (text) => readBlocks(path, text)),
      rules,
    );
  const aligned = align(texts);
  const embedded = rules.mergeEmbedded(aligned);
  if (embedded.length === 0) return mergeAndCheck(path, texts, aligned, rules);
  // With the merged blocks in all three versions, the rest merges around them.
  const rest = mapVersions(texts, (text, version) =>
    applyTextReplacements(
      text,
      embedded.map(({ blocks, merged }) => ({
        range: rangeOf(blocks[version]),
        by: merged.text,
      })),
    ),
  );
  const merged = withEmbeddedClashes(mergeAndCheck(path, rest, align(rest), rules), embedded);
  return merged ?? asConflict(texts);
}

function mergeAndCheck(
  path: string,
  texts: ThreeWay<string>,
  aligned: AlignedBlocks,
  rules: DocumentRules,
): TextMergeResult {
  const byLines = rules.mergeByLines(texts);
  const tree = mergeBlocks(aligned);
  if (tree === null) return byLines;
  const byBlocks = writeBlocks(path, tree, rules.mergeBlockText);
  if (byBlocks.text === byLines.text) return byLines;
  return hasMisplacedLines(path, tree, byLines, byBlocks) ? byBlocks : byLines;
}

function rangeOf({ start, text }: Block): readonly [number, number] {
  return [start, start + text.length];
}

/** Adds the clashes within embedded blocks. Null if such a block has become part of another clash. */
function withEmbeddedClashes(
  { text, clashes }: TextMergeResult,
  embedded: readonly EmbeddedMerge[],
): TextMergeResult | null {
  const all = [...clashes];
  for (const { merged } of embedded.filter(({ merged }) => merged.clashes.length > 0)) {
    const start = text.indexOf(merged.text);
    const end = start + merged.text.length;
    if (start < 0 || all.some(({ range }) => range[0] < end && start < range[1])) return null;
    all.push(...shiftClashes(merged.clashes, start));
  }
  return { text, clashes: all.sort(byRange) };
}
