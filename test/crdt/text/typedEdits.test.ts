import assert from 'node:assert/strict';
import type { DiffEdit } from '../../../src/crdt/diff/myers.js';
import type { TextRun } from '../../../src/crdt/text/op.js';
import { applied } from '../../../src/crdt/text/typedEdits.js';
import { Seeded } from '../../sim/random.js';

const LETTERS = ['a', 'b', 'é', '😀', '\n'];

function patched(before: string, after: string, edits: readonly DiffEdit[]): string {
  let [text, at] = ['', 0];
  for (const { aStart, aEnd, bStart, bEnd } of edits) {
    text += before.slice(at, aStart);
    assert.equal(text.length, bStart);
    text += after.slice(bStart, bEnd);
    at = aEnd;
  }
  return text + before.slice(at);
}

describe('the runs of an op as edits', () => {
  it('describe the change, in whichever order the runs come', () => {
    const random = new Seeded(1);
    const letters = (count: number): string[] =>
      Array.from({ length: count }, () => random.pick(LETTERS));
    for (let round = 0; round < 2_000; round++) {
      const points = letters(random.int(0, 30));
      const before = points.join('');
      const runs = Array.from({ length: random.int(0, 8) }, (): TextRun => {
        const pos = random.int(0, points.length);
        if (pos < points.length && random.bool())
          return [pos, points.splice(pos, random.int(1, 3)).length];
        const added = letters(random.int(1, 3));
        points.splice(pos, 0, ...added);
        return [pos, added.join('')];
      });
      const edits: DiffEdit[] = [];
      const after = applied(before, runs, edits);
      assert.equal(after, points.join(''));
      assert.equal(patched(before, after, edits), after);
      assert(edits.every((edit, at) => at === 0 || edits[at - 1]!.aEnd < edit.aStart));
    }
  });

  it('include text that was typed again unchanged', () => {
    const edits: DiffEdit[] = [];
    const runs: readonly TextRun[] = [
      [1, 2],
      [1, 'bc'],
    ];
    assert.equal(applied('😀bcd', runs, edits), '😀bcd');
    assert.deepEqual(edits, [{ aStart: 2, aEnd: 4, bStart: 2, bEnd: 4 }]);
  });

  it('cope with a change in each of 150,000 lines', () => {
    const count = 150_000;
    const runs = Array.from({ length: count }, (_, line): TextRun => [4 * line + 1, 'x']);
    const edits: DiffEdit[] = [];
    assert.equal(applied('😀a\n'.repeat(count), runs, edits), '😀xa\n'.repeat(count));
    assert.equal(edits.length, count);
  });
});
