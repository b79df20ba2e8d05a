/**
 * Two people add, reword, delete, move and rewrap at different places of one file. The merge must
 * give the right text, or list a conflict. MERGE_RUNS=1000 runs more merges, and prints the counts.
 */
import assert from 'node:assert/strict';
import { MERGE_RULES, NEWEST_MERGE_RULES } from '../../../src/core/model/op.js';
import { Seeded } from '../../sim/random.js';
import { mergeFile } from './inOrder.js';
import { asRead, drawEditedFile, type EditedFile } from './ordinaryEdits.js';

const RUNS = Number(process.env['MERGE_RUNS'] ?? 300);

function outcomes(files: readonly EditedFile[], rules: number) {
  const wrong: string[] = [];
  let conflicts = 0;
  for (const [at, { path, base, sides, right }] of files.entries()) {
    const { text, clashes } = mergeFile(path, base, ...sides, rules);
    if (clashes.length > 0) conflicts += 1;
    else if (asRead(text) !== asRead(right))
      wrong.push([`seed ${at + 1}\n`, base, ...sides, right, text].join('=====\n'));
  }
  return { wrong, conflicts };
}

describe('ordinary edits at different places', () => {
  // In the long note, the check sees only the parts near the changes.
  const kinds = [
    ['a short note', 'md', 2],
    ['a long note', 'md', 8],
    ['a list of steps', 'yml', 3],
  ] as const;
  for (const [name, type, size] of kinds) {
    it(`of ${name} merge to the right text, or seldom to a conflict`, () => {
      const files = Array.from({ length: RUNS }, (_, at) =>
        drawEditedFile(new Seeded(at + 1), type, size),
      );
      const { wrong, conflicts } = outcomes(files, NEWEST_MERGE_RULES);
      const unchecked = outcomes(files, MERGE_RULES.frontMatter);
      if (process.env['MERGE_RUNS'] !== undefined) {
        const counts = `${wrong.length} wrong, ${conflicts} conflicts`;
        console.log(
          `${name}: ${counts}; mark 8: ${unchecked.wrong.length}, ${unchecked.conflicts}`,
        );
      }
      assert.equal(wrong.length, 0, `${wrong.length} of ${RUNS} are wrong, such as ${wrong[0]}`);
      assert.ok(conflicts <= 0.12 * RUNS, `${conflicts} of ${RUNS} have a conflict`);
      assert.ok(unchecked.wrong.length > 0, 'these edits are too easy: the mark 8 merges them all');
    });
  }
});
