import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import {
  ALWAYS_IN_GATE,
  changedPaths,
  filesOf,
  gateOf,
  isInGate,
  secondsOf,
  testFilesIn,
  TIERS,
} from '../../scripts/tiers.mjs';
import { SAFETY_CHECKS, testFileOf } from '../safety/checks.js';
import { discard, scratch } from '../support/device.js';
import { ROOT } from '../support/program.js';
import { skip, whyNo } from '../support/skip.js';

const ALL = Object.values(TIERS).flatMap(({ parts }) => filesOf(parts));

describe('the tiers of tests', () => {
  it('have each file once', () => {
    assert.equal(new Set(ALL).size, ALL.length);
    assert.equal(ALL.length, testFilesIn(join(ROOT, 'test')).length);
  });
});

describe('the gate', () => {
  const gate = gateOf(ALL, []);

  it('takes at most 1,000 seconds of CPU, which two cores do within 20 minutes', () => {
    const seconds = gate.reduce((sum, path) => sum + secondsOf(path), 0);
    assert.ok(seconds <= 1_000, `its files take ${Math.round(seconds)} s`);
  });

  it('has the fast tier, all scenarios, and the test of each safety check', () => {
    const ofChecks = SAFETY_CHECKS.map((check) =>
      relative(ROOT, testFileOf(check)).replaceAll(sep, '/'),
    );
    const lacking = [...filesOf(['fast', 'scenarios']), ...ofChecks].filter(
      (path) => !gate.includes(path),
    );
    assert.deepEqual([...new Set(lacking)], []);
  });

  it('names only files that exist', () =>
    assert.deepEqual(
      ALWAYS_IN_GATE.filter((start) => !ALL.some((path) => path.startsWith(start))),
      [],
    ));

  it('gains the slow files that differ from origin/main', function () {
    const why = whyNo('git', '--version', 'Debian’s git');
    if (why !== null) skip(this, why);
    const top = scratch();
    const git = (...args) =>
      execFileSync('git', ['-c', 'user.name=ann', '-c', 'user.email=', ...args], {
        cwd: top,
        stdio: 'ignore',
      });
    try {
      git('init');
      for (const name of ['committed', 'edited', 'untouched']) writeFileSync(join(top, name), 'a');
      git('add', '.');
      git('commit', '-m', 'one');
      assert.deepEqual(changedPaths(top), []);
      git('update-ref', 'refs/remotes/origin/main', 'HEAD');
      writeFileSync(join(top, 'committed'), 'b');
      git('commit', '-am', 'two');
      writeFileSync(join(top, 'edited'), 'b');
      assert.deepEqual(changedPaths(top), ['committed', 'edited']);
    } finally {
      discard(top);
    }
    const slow = ALL.find((path) => !isInGate(path));
    assert.deepEqual(gateOf(ALL, [slow, 'src/main/main.ts']).toSorted(), [...gate, slow].sort());
  });
});
