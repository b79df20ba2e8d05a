import assert from 'node:assert/strict';
import { fromCodePoints, toCodePoints } from '../../../src/crdt/diff/codepoints.js';

describe('code points', () => {
  it('convert both ways in short and long texts, also with surrogates', () => {
    for (const part of ['a', 'ä€\ufeff', '🙂', '\ud800']) {
      for (const text of [`x${part}`, `${'x'.repeat(9_000)}${part}y`]) {
        const points = toCodePoints(text);
        assert.deepEqual(
          [...points],
          [...text].map((char) => char.codePointAt(0)),
        );
        assert.equal(fromCodePoints(points, 1), text.slice(1));
      }
    }
  });
});
