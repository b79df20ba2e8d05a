/** The mark on text ops decides by which rules concurrent versions merge. */
import assert from 'node:assert/strict';
import { decodeOp, encodeOp, MERGE_RULES, type Op } from '../../../src/core/model/op.js';
import { diffToTextRuns } from '../../../src/crdt/diff/diff.js';
import { TextDocument } from '../../../src/crdt/text/document.js';

const { units, structure } = MERGE_RULES;

interface Side {
  readonly saves: readonly string[];
  readonly rules: number;
  readonly ending?: string;
}

/** The document after each side has saved its texts on the base. */
function merged(name: string, base: string, ...sides: Side[]): TextDocument {
  const document = TextDocument.open({ name });
  const root = { log: '0'.repeat(32), seq: 0, index: 0 };
  document.add({ ...root, base: [], runs: [[0, base]], live: true, rules: units });
  sides.forEach(({ saves, ...mark }, side) => {
    let [head, before] = [root, base];
    saves.forEach((text, seq) => {
      const id = { log: String(side + 1).repeat(32), seq, index: 0 };
      const [runs, time] = [diffToTextRuns(before, text), BigInt(10 * side + seq + 1)];
      document.add({ ...id, ...mark, base: [head], runs, live: true, time });
      [head, before] = [id, text];
    });
  });
  return document;
}

describe('the mark of merge rules', () => {
  const [base, wider, longer] = ['a,b\n1,2\n', 'a,n,b\n1,0,2\n', 'a,b\n1,2\n3,4\n'];
  const [byRows, byCells] = ['a,n,b\n1,0,2\n3,4\n', 'a,n,b\n1,0,2\n3,,4\n'];
  const table = (name: string, one: Omit<Side, 'saves'>, other: Omit<Side, 'saves'>) =>
    merged(name, base, { ...one, saves: [wider] }, { ...other, saves: [longer] }).text();

  it('applies the new rules only if both sides have it', () => {
    assert.equal(table('t.csv', { rules: units }, { rules: units }), byRows);
    assert.equal(table('t.csv', { rules: units }, { rules: structure }), byRows);
    assert.equal(table('t.csv', { rules: structure }, { rules: units }), byRows);
    assert.equal(table('t.csv', { rules: structure }, { rules: structure + 1 }), byCells);
  });

  it('names the ending of a renamed file', () => {
    const renamed = { rules: structure, ending: '.csv' };
    assert.equal(table('New.txt', renamed, renamed), byCells);
  });

  it('is stored where older programs read that an op has no tombstones', () => {
    const op: Op = {
      op: 'text',
      node: 'a'.repeat(32),
      base: null,
      runs: [],
      tombstones: false,
      instead: [],
    };
    for (const [mark, stored] of [
      [{}, false],
      [{ rules: 2 }, 2],
      [{ rules: 2, ending: '.md' }, [2, '.md']],
      [{ rules: 4, isLog: true }, [4, null, true]],
      [{ rules: 6, byLines: true }, [6, null, 'lines']],
      [{ rules: 6, resolves: 'some' }, [6, null, false, 1]],
      [{ rules: 6, ending: '.sh', byLines: true, resolves: 'all' }, [6, '.sh', 'lines', 2]],
      [{ rules: 7, isLog: true, isUnion: true }, [7, null, true, 0, true]],
      [{ rules: 7, isRestore: true }, [7, null, false, 3]],
      [{ rules: 7, undoes: [] }, [7, null, false, []]],
      [{ rules: 7, undoes: [{ log: null, seq: 5, index: 1 }] }, [7, null, false, [[0, 5, 1]]]],
    ] as const) {
      const encoded = encodeOp({ ...op, ...mark }) as unknown[];
      assert.deepEqual(encoded.slice(4), [stored, []]);
      assert.deepEqual(decodeOp(encodeOp({ ...op, ...mark })), { ...op, ...mark });
    }
  });

  it('shows an addition to a deleted parent, whichever side is later', () => {
    const sides = ['- a\n', '- a\n- b\n  - new\n'].map((text) => ({
      saves: [text],
      rules: structure,
    }));
    for (const [order, adder] of [
      [sides, '2'],
      [sides.toReversed(), '1'],
    ] as const) {
      const document = merged('n.md', '- a\n- b\n', ...order);
      assert.equal(document.text(), '- a\n- b\n  - new\n');
      assert.deepEqual(
        document.clashes().map(({ keptBy, lost }) => [keptBy.log[0], lost]),
        [[adder, '']],
      );
    }
  });

  it('lists a row that is only the beginning of the other side’s row', () => {
    const row = (price: string) => `name,price\ntea,${price}\n`;
    const sides = [[row('3')], [row('3.40'), row('3.50')]].map((saves) => ({
      saves,
      rules: structure,
    }));
    assert.deepEqual(
      merged('t.csv', row('4'), ...sides)
        .clashes()
        .map(({ lost }) => lost),
      ['tea,3\n'],
    );
  });
});
