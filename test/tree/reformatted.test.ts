/** One device reformats a file while another edits it. */
import assert from 'node:assert/strict';
import { diffToTextRuns } from '../../src/crdt/diff/diff.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { nodeAt } from '../../src/tree/commit/workCopy.js';
import { currentBase } from '../../src/tree/text/renderFile.js';
import { textOps } from '../../src/tree/text/textOps.js';
import { World } from '../simulation/world.js';
import { FORMATTERS, program } from '../support/formatters.js';

const BEFORE = program(20);
const EDITS = {
  'word.js': BEFORE.replace('price(item, 77)', 'cost(item, 77)'),
  'word.md': BEFORE.replace('price(item, 77)', 'cost(item, 77)'),
  'line.js': BEFORE.replace('  step10(', '  // The middle.\n  step10('),
  'line.md': BEFORE.replace('  step10(', '  // The middle.\n  step10('),
  'less.md': BEFORE.replace('      this.total2 += price(item, 77);\n', ''),
  'end.js': `${BEFORE}\nexport default Part;\n`,
};
const PATHS = Object.keys(EDITS);

/** Files with equal bytes would count as copies of each other. */
const named = (path: string, text: string): string => text.replace('Part', `Part /* ${path} */`);

/** The files and conflicts after the merge. With `isShortest`, Ann commits the diff that merges use. */
async function merged(formatted: string, isShortest: boolean) {
  const world = await World.begin(1, 2);
  const [ann, bea] = [world.device(0), world.device(1)];
  const later = (): void => world.devices.forEach(({ clock }) => clock.jump(100_000));
  for (const path of PATHS) ann.files.save(path, named(path, BEFORE));
  await ann.work.commit({ message: null });
  await world.sync(ann, bea);
  later();
  if (isShortest) {
    await ann.work.change(null, (draft) => {
      for (const path of PATHS) {
        const node = nodeAt(ann.replica, path);
        const runs = diffToTextRuns(named(path, BEFORE), named(path, formatted));
        const { heads } = currentBase(ann.replica, node);
        for (const op of textOps(ann.replica, node, heads, runs)) draft.add(op);
      }
    });
  } else {
    for (const path of PATHS) ann.files.save(path, named(path, formatted));
    await ann.work.commit({ message: null });
  }
  later();
  for (const [path, text] of Object.entries(EDITS)) bea.files.save(path, named(path, text));
  await bea.work.commit({ message: null });
  await world.sync(ann, bea);
  assert.deepEqual(ann.files.all(), bea.files.all());
  assert.deepEqual(ann.mismatched, []);
  const conflicts = [...listConflicts(ann.replica)].map(({ kind, path }) => `${kind} ${path}`);
  return {
    files: ann.files.all(),
    conflicts,
    clashes: ann
      .clashes()
      .map(({ lost }) => lost)
      .sort(),
  };
}

describe('an edit of a file that a colleague has reformatted', () => {
  // A commit stores a program of one long line whole, without any diff.
  const { 'joins all lines': _minifier, ...formatters } = FORMATTERS;
  for (const [name, format] of Object.entries(formatters)) {
    it(`merges as it does with a shortest diff, if the formatter ${name}`, async () => {
      const result = await merged(format(BEFORE), false);
      assert.deepEqual(result, await merged(format(BEFORE), true));
      const all = [result.files['word.md'], ...result.clashes].join('');
      assert.match(all, /cost\(item, 77\)/);
    });
  }
});
