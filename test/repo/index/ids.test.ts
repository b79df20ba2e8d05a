/** Compares the buffer tree of commit ids with a plain list. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { CommitIdIndex } from '../../../src/repo/index/ids.js';
import { Tables } from '../../../src/repo/index/tables.js';
import { SimKeyValue } from '../../sim/keyvalue.js';

function idOf(salt: number): string {
  return createHash('sha256').update(String(salt)).digest('hex');
}

/**
 * The seqs of ids that really begin with `digits`, ascending. The index only stores the first
 * digits.
 */
function seqsOf(ids: CommitIdIndex, digits: string): readonly number[] {
  const found = [...ids.startingWith(digits)].filter(({ seq }) => idOf(seq).startsWith(digits));
  return found.map(({ seq }) => seq).sort((a, b) => a - b);
}

describe('repo/index/ids', () => {
  it('finds by every beginning what a list would, saved or not, many at a time or one', () => {
    const tables = new Tables(new SimKeyValue());
    const ids = new CommitIdIndex(tables);
    const count = 20_000;
    const all = Array.from({ length: count }, (_, seq) => idOf(seq));
    for (const [seq, id] of all.entries()) {
      ids.note(id, { log: 1 + (seq % 3), seq });
      // A sync adds thousands of ids at once, and a command one.
      if (seq % 4_096 === 0 || (seq > 15_000 && seq < 15_600)) {
        ids.save();
        tables.flush();
      }
    }
    for (const salt of [0, 1, 4_095, 4_096, 15_300, count - 1, count, count + 1]) {
      const id = idOf(salt);
      for (const length of [1, 3, 4, 5, 9, 64]) {
        const digits = id.slice(0, length);
        const expected = all.flatMap((each, seq) => (each.startsWith(digits) ? [seq] : []));
        assert.deepEqual(seqsOf(ids, digits), expected, digits);
      }
    }
    assert.deepEqual([...ids.startingWith(idOf(7))], [{ log: 2, seq: 7 }]);
  });

  it('keeps ids apart whose first digits are the same', () => {
    const tables = new Tables(new SimKeyValue());
    const ids = new CommitIdIndex(tables);
    const alike = Array.from(
      { length: 600 },
      (_, seq) => `abcdef01${seq.toString(16).padStart(56, '0')}`,
    );
    for (const [seq, id] of alike.entries()) ids.note(id, { log: 1, seq });
    ids.save();
    assert.equal([...ids.startingWith(alike[599] ?? '')].length, 600);
    assert.equal([...ids.startingWith('abcdef02')].length, 0);
    assert.equal([...ids.startingWith('abcdef01')].length, 600);
  });

  it('forgets what was not saved', () => {
    const ids = new CommitIdIndex(new Tables(new SimKeyValue()));
    ids.note(idOf(1), { log: 1, seq: 1 });
    ids.discard();
    assert.deepEqual(seqsOf(ids, idOf(1)), []);
  });
});
