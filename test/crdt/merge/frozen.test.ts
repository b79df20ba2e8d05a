import assert from 'node:assert/strict';
import {
  hashOfFencedMerges,
  hashOfHistories,
  hashOfMerges,
  hashOfOrdinaryEdits,
  hashOfReverts,
} from './frozenCorpus.js';
import { mergeFile } from './inOrder.js';

/**
 * Computed with the releases d830cb9f, e164762a for 4, and bd48f2e7 for 5, and with the first code for 6 to 11. Another hash means that
 * stored history changes.
 */
const HASHES = [
  [1, '6e933c289cb506c7'],
  [2, 'cc5d47c4c1b95014'],
  [3, 'c7cf3a94f94403de'],
  [4, 'd15f8538062f8945'],
  [5, 'ce413275b4c0ec58'],
  [6, '8255930012e8dc0d'],
  [7, '8255930012e8dc0d'],
  [8, '8255930012e8dc0d'],
  [9, '7fc08d34328d5290'],
  [10, '166089d6cbed88a6'],
  [11, 'ec204e73c14b90c0'],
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

  it('give the same texts and conflicts as ever in histories of the mark 5', () => {
    assert.equal(hashOfHistories(5), 'fe31bd4e71e00efa');
  });

  it('give the same texts and conflicts as ever in histories of the mark 6', () => {
    const byLines = hashOfHistories(6, (device) => (device.byLines = true));
    assert.deepEqual([hashOfHistories(6), byLines], ['1e6bf9cd56e58b57', 'd649df27aae60728']);
  });

  for (const mark of [7, 8, 9, 10, 11]) {
    it(`give the same texts and conflicts as ever in histories of the mark ${mark}`, () => {
      const hashes = [
        hashOfHistories(mark),
        hashOfHistories(mark, (device) => (device.byLines = true)),
        hashOfHistories(mark, (device) => (device.isLog = device.isUnion = true)),
        hashOfReverts(mark),
      ];
      assert.deepEqual(hashes, [
        mark < 9 ? '12422680700b481c' : '9c5381a4adbd2566',
        'be4af720211b5c89',
        'af06768369b956b3',
        '518d42931df93b38',
      ]);
    });
  }

  it('give the same texts and conflicts as ever where only some versions have front matter', () => {
    const hashes = [4, 5, 6, 7, 8, 9, 10].map((mark) =>
      hashOfFencedMerges((path, base, one, other) => mergeFile(path, base, one, other, mark)),
    );
    // The first four were computed with the release 86cd6438.
    assert.deepEqual(hashes, [
      '7ec0fa48954cb359',
      '808251e39adc933b',
      '808251e39adc933b',
      '40f481cec7eba350',
      '475cc6ffdc734343',
      '701c6fe754fb1e2d',
      '701c6fe754fb1e2d',
    ]);
  });

  it('give the same texts and conflicts as ever for moves, rewraps and renames', () => {
    const hashes = [8, 9, 10, 11].map((mark) =>
      hashOfOrdinaryEdits((path, base, one, other) => mergeFile(path, base, one, other, mark)),
    );
    // The first was computed with the release bc987617.
    assert.deepEqual(hashes, [
      '56aa8a49a5220d95',
      'f88a2e014ce7fbee',
      'c15450b8c5b0b53e',
      '52c89926aea24e8c',
    ]);
  });
});
