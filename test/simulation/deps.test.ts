/** Short form of `npm run soak -- deps`, and bugs that it must find. */
import assert from 'node:assert/strict';
import { DepsBeforeFormat4 } from '../../src/repo/earlierDeps.js';
import { Causality } from '../../src/repo/history/causality.js';
import { PastIndex } from '../../src/repo/index/pasts.js';
import { TipIndex } from '../../src/repo/index/tips.js';
import { rounds, SEED } from '../support/seed.js';
import { runDeps } from './deps.js';

const STEPS = 20;
const UPGRADE_STEP = 15;
const SEED_OF_FAULTS = 1;
const SEED_WITH_VOID_COMMIT = 3;

/** Returns the function that takes the fault out again. */
function plant<T, Name extends keyof T>(
  prototype: T,
  name: Name,
  faulty: (original: T[Name]) => T[Name],
): () => void {
  const original = prototype[name];
  prototype[name] = faulty(original);
  return () => void (prototype[name] = original);
}

const FAULTS: Readonly<Record<string, readonly [() => () => void, RegExp]>> = {
  'a tip that is forgotten': [
    () =>
      plant(
        Causality.prototype,
        'tipLogs',
        (tipLogs) =>
          function (this: Causality) {
            return tipLogs.call(this).slice(-1);
          },
      ),
    /lacks what its author had/,
  ],
  'a tip that stays one': [
    () =>
      plant(
        TipIndex.prototype,
        'add',
        (add) =>
          function (this: TipIndex, log) {
            add.call(this, log, []);
          },
      ),
    /needless dep/,
  ],
  'a past that follows only the first parent': [
    () =>
      plant(
        PastIndex.prototype,
        'add',
        (add) =>
          function (this: PastIndex, at, parents) {
            return add.call(this, at, parents.slice(0, 1));
          },
      ),
    /wrong past|outside its past/,
  ],
  'an upgrade that also changes what earlier commits know': [
    () =>
      plant(
        Causality.prototype,
        'isInTeamFormat',
        () =>
          function (this: Causality) {
            return this.hasTeamFormat;
          },
      ),
    /knows the wrong commits/,
  ],
  'few deps before the upgrade': [
    () => plant(DepsBeforeFormat4.prototype, 'logsFor', () => () => []),
    /another result|outside its past/,
  ],
};

describe('deps across an upgrade to format 4', () => {
  it('give the files, conflicts, verdicts and pasts that all deps would give', async () => {
    const runs = [
      await runDeps(SEED, STEPS, UPGRADE_STEP),
      await runDeps(SEED_OF_FAULTS, STEPS, UPGRADE_STEP),
      await runDeps(SEED_WITH_VOID_COMMIT, STEPS, UPGRADE_STEP),
    ];
    for (const { depsBefore, depsAfter } of runs) assert(depsAfter < depsBefore);
    assert(runs.some(({ voidCommits }) => voidCommits > 0));
  });

  // Usual runs plant the last faults, which are about the upgrade.
  const faults = Object.entries(FAULTS);
  for (const [name, [plantFault, symptom]] of faults.slice(-rounds(faults.length))) {
    it(`show ${name}`, async () => {
      const undo = plantFault();
      await assert.rejects(runDeps(SEED_OF_FAULTS, STEPS, UPGRADE_STEP).finally(undo), symptom);
    });
  }
});
