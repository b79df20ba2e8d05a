/**
 * Devices add, edit, move and delete entries that share lines. The oracle knows the entries, and
 * counts their lines in the merged text. MERGE_RUNS=200 runs more histories.
 */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { Seeded } from '../../sim/random.js';
import { Device } from '../text/storedDocument.js';
import {
  ENTRY_FORMATS,
  newEntries,
  printEntries,
  printEntry,
  withAdditions,
  withChange,
  type EntryFormat,
  type NamedEntry,
} from './entries.js';

const RUNS = Number(process.env['MERGE_RUNS'] ?? 6);
const AUTHORS = ['ann', 'ben', 'cem'];

type Entries = readonly NamedEntry[];

/** Each device saves its version, and then all exchange their ops. */
function sync(
  format: EntryFormat,
  base: Entries,
  sides: readonly Entries[],
): { text: string; isListed: boolean } {
  const devices = sides.map(
    (_, at) => new Device(AUTHORS[at]!, 100, MERGE_RULES.checked, format.path),
  );
  const [first, last] = [devices[0]!, devices.at(-1)!];
  first.save(printEntries(format, base), 1);
  for (const device of devices) device.take(first.ops);
  devices.forEach((device, at) => device.save(printEntries(format, sides[at]!), 2 + at));
  for (const device of devices) first.take(device.ops);
  last.take(first.ops);
  assert.equal(last.document.text(), first.document.text());
  return { text: first.document.text(), isListed: first.document.clashes().length > 0 };
}

function assertHasOnly(text: string, format: EntryFormat, entries: Entries, seed: number): void {
  const linesIn = (each: string): string[] => each.split('\n').filter((line) => line !== '');
  const story = `seed ${seed}:\n${text}`;
  assert.deepEqual(linesIn(text).sort(), linesIn(printEntries(format, entries)).sort(), story);
  for (const entry of entries) {
    const isWhole = linesIn(text)
      .join()
      .includes(linesIn(printEntry(format, entry)).join());
    assert.ok(isWhole, `${entry.name} is in pieces, ${story}`);
  }
}

for (const format of ENTRY_FORMATS) {
  describe(`entries that share lines in ${format.path}`, () => {
    for (const count of [2, 3]) {
      it(`stay whole, without a conflict, if ${count} devices add some`, () => {
        for (let seed = 1; seed <= RUNS; seed++) {
          const random = new Seeded(seed);
          const base = newEntries(random, 'old', random.int(0, 3));
          const sides = AUTHORS.slice(0, count).map((author) =>
            withAdditions(random, base, author),
          );
          const { text, isListed } = sync(format, base, sides);
          assert.ok(!isListed, `seed ${seed} has a conflict`);
          assertHasOnly(text, format, [...new Set(sides.flat())], seed);
        }
      });
    }

    it('get only their own edits, or a conflict is listed', () => {
      let clean = 0;
      for (let seed = 1; seed <= 2 * RUNS; seed++) {
        const random = new Seeded(seed);
        const base = newEntries(random, 'old', random.int(3, 6));
        const sides = AUTHORS.slice(0, 2 + (seed % 2)).map((author) =>
          withAdditions(random, withChange(random, base, author), author),
        );
        const fates = base.map((old) => {
          const versions = sides.map((side) => side.find(({ name }) => name === old.name));
          return [...new Set(versions)].filter((version) => version !== old);
        });
        const isNew = ({ name }: NamedEntry): boolean => !name.startsWith('old');
        // A new entry in the very place of a deleted one can't be told from a changed name.
        const isReplaced = (at: number): boolean =>
          fates[at]!.includes(undefined) && sides.some((side) => side[at] && isNew(side[at]));
        const { text, isListed } = sync(format, base, sides);
        if (isListed || fates.some((fate, at) => fate.length > 1 && isReplaced(at))) continue;
        assert.ok(
          fates.every(({ length }) => length <= 1),
          `seed ${seed} lacks a conflict:\n${text}`,
        );
        const kept = fates.flatMap((fate, at) => (fate.length === 0 ? base[at]! : (fate[0] ?? [])));
        assertHasOnly(text, format, [...kept, ...sides.flat().filter(isNew)], seed);
        clean += 1;
      }
      assert.ok(clean >= RUNS / 2, `only ${clean} histories had no conflict`);
    });
  });
}
