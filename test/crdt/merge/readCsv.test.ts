import assert from 'node:assert/strict';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { readCsv, streamCsv } from '../../../src/crdt/merge/tables/readCsv.js';
import { valueAt } from '../../../src/crdt/merge/tables/table.js';
import { Seeded } from '../../sim/random.js';
import { assertMemoryBelow } from '../../support/measured.js';

const PIECES = ['a', 'ö', ' ', ',', ',', ';', '"', '""', '"x,\r\ny"', '\n', '\r\n', '\r', '# '];

function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc')();
  return process.memoryUsage().heapUsed;
}

describe('a CSV file that is read for a merge', () => {
  it('has the same cells as in one pass over its text', () => {
    const random = new Seeded(1);
    for (let round = 0; round < 300; round++) {
      const text = `${Array.from({ length: 60 }, () => random.pick(PIECES)).join('')}\n`;
      const rows = readCsv(text)?.rows.map((row) => ({
        ...row,
        cells: Array.from({ length: row.cells.length }, (_, at) => row.cells.at(at)),
      }));
      assert.deepEqual(rows ?? [], [...(streamCsv(text)?.rows() ?? [])], JSON.stringify(text));
    }
  });

  it('has no value outside of a row’s columns', () => {
    const table = readCsv('a,b\n1\n2,3\n')!;
    assert.equal(valueAt(table.rows[1]!, 1), '');
    for (const row of table.rows) assert.equal(valueAt(row, -1), '');
  });

  it('takes a few bytes of memory for each cell', () => {
    const [rows, columns] = [10_000, 20];
    const line = (row: number) => Array.from({ length: columns }, (_, at) => row * at).join();
    const text = Array.from({ length: rows }, (_, row) => `${line(row)}\n`).join('');
    const before = liveBytes();
    const table = readCsv(text)!;
    assertMemoryBelow((liveBytes() - before) / (rows * columns), 25);
    assert.equal(valueAt(table.rows.at(-1)!, 2), '19998');
  });
});
