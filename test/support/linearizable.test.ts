/** Tests the linearizability checker on histories with known results. */
import assert from 'node:assert/strict';
import { isLinearizable, type Operation } from './linearizable.js';

type Row = readonly [
  kind: Operation['kind'],
  value: string,
  calledMs: number,
  returnedMs: number | null,
];

const historyOf = (rows: readonly Row[]): readonly Operation[] =>
  rows.map(([kind, value, calledMs, returnedMs]) => ({
    ...{ kind, value, calledMs },
    returnedMs: returnedMs ?? Infinity,
  }));

const GOOD: Readonly<Record<string, readonly Row[]>> = {
  'one after the other': [
    ['write', 'a', 0, 1],
    ['read', 'a', 2, 3],
  ],
  'a read beside a write sees either': [
    ['write', 'a', 0, 10],
    ['read', '', 1, 2],
    ['read', 'a', 3, 4],
  ],
  'two writes at once, in the order that a read tells': [
    ['write', 'a', 0, 10],
    ['write', 'b', 0, 10],
    ['read', 'b', 11, 12],
    ['read', 'b', 13, 14],
  ],
  'an unknown write that was seen much later': [
    ['write', 'a', 0, null],
    ['write', 'b', 1, 2],
    ['read', 'b', 3, 4],
    ['read', 'a', 5, 6],
  ],
  'an unknown write that was never seen': [
    ['write', 'a', 0, null],
    ['read', '', 5, 6],
  ],
};

const BAD: Readonly<Record<string, readonly Row[]>> = {
  'a read that misses what was acknowledged': [
    ['write', 'a', 0, 1],
    ['read', '', 2, 3],
  ],
  'a value that goes back': [
    ['write', 'a', 0, 10],
    ['read', 'a', 1, 2],
    ['read', '', 3, 4],
  ],
  'a value that nobody wrote': [['read', 'x', 0, 1]],
  'two readers who see two writes in different orders': [
    ['write', 'a', 0, 1],
    ['write', 'b', 2, 3],
    ['read', 'b', 4, 5],
    ['read', 'a', 6, 7],
  ],
  'a write that took effect before its call': [
    ['read', 'a', 0, 1],
    ['write', 'a', 2, 3],
  ],
  'an unknown write seen, lost, and seen again': [
    ['write', 'a', 0, null],
    ['read', 'a', 1, 2],
    ['read', '', 3, 4],
  ],
};

describe('whether a history is linearizable', () => {
  for (const [name, rows] of Object.entries(GOOD)) {
    it(`yes: ${name}`, () => assert.equal(isLinearizable(historyOf(rows), ''), true));
  }
  for (const [name, rows] of Object.entries(BAD)) {
    it(`no: ${name}`, () => assert.equal(isLinearizable(historyOf(rows), ''), false));
  }

  it('finds the one order of many that were under way at once', () => {
    const writes = Array.from({ length: 12 }, (_, at): Row => ['write', String(at), 0, 100]);
    const reads = Array.from({ length: 12 }, (_, at): Row => [
      'read',
      String(11 - at),
      2 * at,
      2 * at + 1,
    ]);
    assert.equal(isLinearizable(historyOf([...writes, ...reads]), ''), true);
    assert.equal(
      isLinearizable(historyOf([...writes, ...reads, ['read', '11', 50, 51]]), ''),
      false,
    );
  });
});
