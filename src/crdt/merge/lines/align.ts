/**
 * Matches the units of a text with those of its next version. Equal units match first. Two other
 * units match if they share most of their words; then one is an edited version of the other.
 */
import { diffStringLists, type DiffEdit } from '../../diff/myers.js';
import { bestPairs } from '../common/bestPairs.js';
import { collapseWhitespace, wordSimilarity } from '../common/units.js';

const LIKE = 0.5;
/** With more pairs to compare, a changed range counts as a single edit. */
export const UNIT_PAIRS_MAX = 4_096;

/** Edits in ascending order, each for a single unit if possible. */
export function alignUnits(
  before: readonly string[],
  after: readonly string[],
): readonly DiffEdit[] {
  const edits = diffStringLists(before.map(collapseWhitespace), after.map(collapseWhitespace));
  return edits.flatMap((edit) => pairUp(edit, before, after));
}

function pairUp(
  edit: DiffEdit,
  before: readonly string[],
  after: readonly string[],
): readonly DiffEdit[] {
  const { aStart, aEnd, bStart, bEnd } = edit;
  const [rows, columns] = [aEnd - aStart, bEnd - bStart];
  if (rows === 0 || columns === 0 || rows * columns > UNIT_PAIRS_MAX) return [edit];
  if (rows === 1 && columns === 1) return [edit];
  const pairs = bestPairs(rows, columns, (row, column) => {
    const alike = wordSimilarity(before[aStart + row]!, after[bStart + column]!);
    return alike < LIKE ? 0 : alike;
  });
  if (pairs.length === 0) return [edit];
  const edits: DiffEdit[] = [];
  let [a, b] = [aStart, bStart];
  const add = (aTo: number, bTo: number): void => {
    if (a < aTo || b < bTo) edits.push({ aStart: a, aEnd: aTo, bStart: b, bEnd: bTo });
    [a, b] = [aTo, bTo];
  };
  for (const [row, column] of pairs) {
    add(aStart + row, bStart + column);
    add(a + 1, b + 1);
  }
  add(aEnd, bEnd);
  return edits;
}
