import assert from 'node:assert/strict';
import { join } from 'node:path';
import { filesOf, sampleOf, testFilesIn, TIERS } from '../../scripts/tiers.mjs';
import { ROOT } from '../support/program.js';

describe('the tiers of tests', () => {
  it('have each file once', () => {
    const files = Object.values(TIERS).flatMap(({ parts }) => filesOf(parts));
    assert.equal(new Set(files).size, files.length);
    assert.equal(files.length, testFilesIn(join(ROOT, 'test')).length);
  });

  it('give each seed its own fifth, and leave no file out for all seeds', () => {
    const files = filesOf(TIERS.long.parts);
    const samples = Array.from({ length: 100 }, (_, seed) => sampleOf(files, 5, seed));
    for (const { length } of samples) assert.ok(Math.abs(length - files.length / 5) <= 1);
    assert.deepEqual(sampleOf(files.toReversed(), 5, 0), samples[0]);
    assert.notDeepEqual(samples[1], samples[0]);
    assert.equal(new Set(samples.flat()).size, files.length);
  });
});
