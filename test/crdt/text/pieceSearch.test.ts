import assert from 'node:assert/strict';
import { isWholeWords } from '../../../src/crdt/text/clashes.js';
import {
  occursIn,
  PieceSearch,
  SHARED_PIECES_MIN,
  SHARED_TEXT_UNITS_MIN,
} from '../../../src/crdt/text/pieceSearch.js';
import { Seeded } from '../../sim/random.js';

describe('crdt/text/pieceSearch', () => {
  for (const count of [SHARED_PIECES_MIN - 1, SHARED_PIECES_MIN, 300]) {
    it(`finds among ${count} pieces what a search for each one finds`, () => {
      const random = new Seeded(count);
      const units = (length: number) =>
        Array.from({ length }, () => random.pick(['a', 'b', 'ä', '\uffff', ' ', '\n'])).join('');
      for (const length of [SHARED_TEXT_UNITS_MIN - 1, SHARED_TEXT_UNITS_MIN]) {
        const texts = [units(length), units(length)];
        const pieces = new Set([
          texts[0]!.slice(0, 20),
          texts[1]!.slice(-20),
          texts[0]!.slice(9, 700),
        ]);
        while (pieces.size < count) {
          const start = random.int(0, length - 30);
          pieces.add(random.pick(texts).slice(start, start + random.int(1, 24)));
        }
        for (const counts of [isWholeWords, () => true]) {
          const search = new PieceSearch(() => [...pieces], counts);
          for (const [at, text] of texts.entries()) {
            const asked = [...pieces, text.slice(100, 140)];
            const expected = asked.map((piece) => occursIn(text, piece, counts));
            assert.deepEqual(
              asked.map((piece) => search.has(`${at}`, () => text, piece)),
              expected,
            );
            assert.equal(new Set(expected).size, 2);
          }
        }
      }
    });
  }
});
