/** Long files, at each size at which their merge takes another path. */
import assert from 'node:assert/strict';
import { DIFF_LINES_MAX, OLDER_DIFF_LINES_MAX } from '../../../src/core/limits.js';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { mergeFile } from '../../../src/crdt/merge/mergeFile.js';
import { mergeLongTable } from '../../../src/crdt/merge/tables/mergeLongTable.js';
import { Seeded } from '../../sim/random.js';
import { rounds, SEED } from '../../support/seed.js';

describe('a long file', function () {
  this.timeout(120_000);
  const script = (count: number, ...changed: number[]) =>
    Array.from({ length: count }, (_, at) => `${changed.includes(at) ? 'p' : 'a'}${at};\n`).join(
      '',
    );
  const distant = (count: number) => ({
    base: script(count),
    earlier: script(count, 0, count - 1),
    later: script(count, 100_000),
  });

  it('merges distant edits, but not under the rules of stored history', () => {
    const count = OLDER_DIFF_LINES_MAX + 1;
    const texts = distant(count);
    const { text, clashes } = mergeFile('seed.sql', texts);
    assert.ok(clashes.length === 0 && text === script(count, 0, 100_000, count - 1));
    assert.equal(mergeFile('seed.sql', texts, MERGE_RULES.values).clashes.length, 1);
  });

  it('has one conflict of the whole files beyond the limit', () => {
    const texts = distant(DIFF_LINES_MAX + 1);
    const { text, clashes } = mergeFile('seed.sql', texts);
    assert.ok(text === texts.later && clashes.length === 1 && clashes[0]!.lost === texts.earlier);
    assert.match(clashes[0]!.reason!, /more than 500000 lines/);
  });

  it('merges as a table like the whole of it does', () => {
    let abridged = 0;
    const count = rounds(36);
    for (let seed = SEED; seed < SEED + count; seed++) {
      const random = new Seeded(seed);
      const note = () =>
        seed % 3 === 0 && random.chance(0.1) ? '"two\nlines, ""quoted"""' : 'plain';
      const row = (id: number) =>
        `${id},customer ${id % 500},${note()},${random.int(0, 1e6)},in euros\n`;
      const rows = Array.from({ length: 7_000 }, (_, id) => row(id));
      const places = Array.from({ length: 12 }, () =>
        random.pick([0, 6_999, random.int(0, 6_999), random.int(0, 6_999)]),
      );
      const edited = (side: number): string[] => {
        const own = [...rows];
        for (const at of places.filter((_, index) => index % 2 === side)) {
          const place = seed % 2 === 0 ? at : Math.min(6_999, at - (at % 4) + 2 * side);
          const added = () => row(10_000 + (seed % 4 === 0 ? random.int(0, 9) : 2 * at + side));
          own[place] = random.pick([() => '', () => row(place), () => own[place] + added()])();
        }
        return own;
      };
      const table = (lines: string[]) => `id,name,note,price,unit\n${lines.join('')}`;
      const texts = { base: table(rows), earlier: table(edited(0)), later: table(edited(1)) };
      const whole = mergeFile('data.csv', texts, MERGE_RULES.values);
      const merged = mergeFile('data.csv', texts);
      assert.ok(merged.text === whole.text, `seed ${seed}`);
      assert.deepEqual(merged.clashes, whole.clashes, `seed ${seed}`);
      if (mergeLongTable(texts, (part) => mergeFile('data.csv', part)) !== null) abridged += 1;
    }
    assert.ok(abridged > 0 && abridged < count, `${abridged} of ${count} were abridged`);
  });
});
