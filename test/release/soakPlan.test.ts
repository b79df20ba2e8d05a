import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { SOAK_PLAN } from '../../scripts/soakPlan.js';
import { ROOT } from '../support/program.js';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

describe('the plan of the soaks', () => {
  it('starts each soak, and names no other', () => {
    // From its text, because the script would load every simulation.
    const table = /^const SOAKS.*?^};/ms.exec(read('scripts/soak.ts'))![0];
    const soaks = table.match(/(?<=^ {2}'?)[\w-]+/gm)!;
    const planned = Object.values(SOAK_PLAN).flatMap((set) => set.map(({ soak }) => soak));
    assert.deepEqual([...new Set(planned)].sort(), soaks.sort());
  });

  it('has a caller for each set', () => {
    const callers = {
      ci: '.ci/run',
      release: 'scripts/release.ts',
      weekly: '.github/workflows/weekly.yml',
    };
    assert.deepEqual(Object.keys(SOAK_PLAN), Object.keys(callers));
    for (const [set, path] of Object.entries(callers))
      assert.match(read(path), new RegExp(`soak:planned\\W+${set}\\b`), path);
  });
});
