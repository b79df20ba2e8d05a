import assert from 'node:assert/strict';
import { hashOfMerges } from './frozenCorpus.js';
import { mergeFile } from './inOrder.js';

/** Computed with the releases d830cb9f and, for 4, e164762a. Another hash means that stored history changes. */
const HASHES = [
  [1, '6e933c289cb506c7'],
  [2, 'cc5d47c4c1b95014'],
  [3, 'c7cf3a94f94403de'],
  [4, 'd15f8538062f8945'],
] as const;

describe('the rules of old marks', () => {
  for (const [mark, hash] of HASHES) {
    it(`give the same texts and conflicts as ever for the mark ${mark}`, () => {
      assert.equal(
        hashOfMerges((path, base, one, other) => mergeFile(path, base, one, other, mark), 8),
        hash,
      );
    });
  }
});
