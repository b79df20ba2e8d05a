import assert from 'node:assert/strict';
import { runSeeded } from './history.js';
import { SEED } from '../../support/seed.js';
import { rounds } from '../../support/seed.js';

const SEEDS = rounds(40);
const STEPS = 3_000;

describe('raft: random histories', () => {
  it('are safe, and end well', () => {
    let reads = 0;
    for (const seed of [SEED, ...Array(SEEDS).keys()]) {
      reads += runSeeded({ seed, steps: STEPS }).readsServed;
    }
    assert.ok(reads > 0, 'some reads were served');
  });
});
