/** Merges the blocks of a note that have a format of their own: tables, and data between fences. */
import { linesOf } from '../../diff/lines.js';
import {
  mapVersions,
  MERGE_SIDES,
  shiftClashes,
  type TextMergeResult,
  type ThreeWay,
} from '../common/merged.js';
import { dataNameOf, mergeData } from '../data/mergeData.js';
import { collapseWhitespace } from '../common/units.js';
import type { RowMatcher } from '../tables/matchTables.js';
import { mergeTable } from '../tables/mergeTable.js';
import { readMarkdownTable } from '../tables/readMarkdownTable.js';
import type { AlignedBlocks } from './mergeBlocks.js';
import type { Block } from './readBlocks.js';

export interface EmbeddedMerge {
  readonly blocks: ThreeWay<Block>;
  readonly merged: TextMergeResult;
}

/** Merges the tables that both sides changed. */
export function mergeMarkdownTables(
  { versions, mergedOf }: AlignedBlocks,
  pairKeylessRows?: RowMatcher,
): readonly EmbeddedMerge[] {
  const tables = mapVersions(versions, (blocks) => blocks.filter(({ kind }) => kind === 'table'));
  const homes = mapVersions(tables, tablesByRow);
  return tables.base.flatMap((base) => {
    const { earlier, later } = mergedOf(base);
    if (earlier?.kind !== 'table' || later?.kind !== 'table') return [];
    if (earlier.text === base.text || later.text === base.text) return [];
    const blocks = { base, earlier, later };
    // Only a merge by lines follows a row into another table, such as one of finished tasks.
    const hasLeft = (row: string): boolean =>
      homes.base.get(row) === base &&
      MERGE_SIDES.some((side) => (homes[side].get(row) ?? blocks[side]) !== blocks[side]);
    const headings = new Set(Object.values(blocks).map((block) => rowsOf(block)[0]));
    if (headings.size === 1 && rowsOf(base).some(hasLeft)) return [];
    const merged = mergeTable(
      mapVersions(blocks, ({ text }) => readMarkdownTable(text)),
      pairKeylessRows,
    );
    return merged === null ? [] : [{ blocks, merged }];
  });
}

function rowsOf({ text }: Block): readonly string[] {
  return [...linesOf(text)].map(collapseWhitespace);
}

/** The table that has each row; null if several have it. */
function tablesByRow(tables: readonly Block[]): ReadonlyMap<string, Block | null> {
  const homes = new Map<string, Block | null>();
  for (const table of tables) {
    for (const row of rowsOf(table)) homes.set(row, homes.has(row) ? null : table);
  }
  return homes;
}

/** Merges JSON, YAML and TOML between fences, if both sides changed it. */
export function mergeFencedData(
  { versions, mergedOf }: AlignedBlocks,
  rules: number,
): readonly EmbeddedMerge[] {
  return versions.base.flatMap((base) => {
    const { earlier, later } = mergedOf(base);
    if (earlier?.kind !== 'fence' || later?.kind !== 'fence') return [];
    if (earlier.text === base.text || later.text === base.text) return [];
    const blocks = { base, earlier, later };
    const lines = [...linesOf(base.text)];
    const [open, close] = [lines[0]!, lines.at(-1)!];
    if (![earlier, later].every(({ text }) => text.startsWith(open) && text.endsWith(close)))
      return [];
    const data = mapVersions(blocks, ({ text }) => text.slice(open.length, -close.length));
    const name = dataNameOf(`block.${/\w+/.exec(open)?.[0] ?? ''}`, data);
    const merged = mergeData(name, data, rules);
    if (merged === null) return [];
    const clashes = shiftClashes(merged.clashes, open.length);
    return [{ blocks, merged: { text: open + merged.text + close, clashes } }];
  });
}
