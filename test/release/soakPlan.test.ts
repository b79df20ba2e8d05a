import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SOAK_PLAN } from '../../scripts/soakPlan.js';
import { allSoaks } from '../../scripts/soaks/all.js';
import { eachOf } from '../../scripts/soaks/soak.js';
import { sampleOf } from '../../scripts/soaks/suites.js';
import { filesOf, TIERS } from '../../scripts/tiers.mjs';
import { ROOT } from '../support/program.js';

describe('the plan of the soaks', () => {
  it('has a short form of each soak, with at most fifteen runs', () => {
    const short = allSoaks(true);
    assert.deepEqual([...short.keys()], [...allSoaks(false).keys()]);
    for (const [name, { n }] of short) assert.ok(n >= 1 && n <= 15, `${name} has ${n} runs`);
  });

  it('spreads the short form of a list over all of it', async () => {
    const itemsOf = ({ n, run }) =>
      Promise.all(Array.from({ length: n }, (_, at) => run(at + 1, 0)));
    const form = (size) => eachOf([...'abcdef'], size, 3, async (item) => item);
    assert.deepEqual(await itemsOf(form((whole) => whole)), [...'abcdef']);
    assert.deepEqual(await itemsOf(form((_, short) => short)), [...'ace']);
  });

  it('takes the same share of a tier with each seed, and each file with some seed', () => {
    const files = filesOf(TIERS.system.parts);
    const samples = Array.from({ length: 100 }, (_, seed) => sampleOf(files, 5, seed));
    for (const { length } of samples) assert.ok(Math.abs(length - files.length / 5) <= 1);
    assert.deepEqual(sampleOf(files.toReversed(), 5, 0), samples[0]);
    assert.equal(new Set(samples.flat()).size, files.length);
  });

  it('has a caller for each set', () => {
    const callers = {
      ci: '.ci/run',
      release: 'scripts/release.ts',
      short: 'docs/design/releasing.md',
      weekly: '.github/workflows/weekly.yml',
    };
    assert.deepEqual(Object.keys(SOAK_PLAN), Object.keys(callers));
    for (const [set, path] of Object.entries(callers)) {
      const text = readFileSync(join(ROOT, path), 'utf8');
      assert.match(text, new RegExp(`soak:planned\\W+${set}\\b`), path);
    }
  });
});
