import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import {
  ADDED_SECONDS_MAX,
  ALWAYS_IN_GATE,
  changedPaths,
  filesNamedBy,
  filesOf,
  gateOf,
  isInGate,
  secondsOf,
  SLOW_TESTS,
  slowFilesOf,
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
});

describe('the slow files of a change', () => {
  const total = (files) => files.reduce((sum, path) => sum + secondsOf(path), 0);
  const slowIn = (row) => filesNamedBy(row, ALL).filter((path) => !isInGate(path));

  it('have a row for each folder of src and src/app, and for no other', () => {
    const inside = (folder) =>
      readdirSync(join(ROOT, 'src', folder), { withFileTypes: true })
        .filter((entry) => entry.isDirectory())
        .map(({ name }) => folder + name);
    const folders = [...inside(''), ...inside('app/')].filter((name) => name !== 'app');
    assert.deepEqual(Object.keys(SLOW_TESTS).sort(), folders.sort());
  });

  it('are named by folders and files that exist', () => {
    const names = Object.values(SLOW_TESTS).flatMap((row) => row.split(' '));
    assert.deepEqual(
      names.filter((name) => filesNamedBy(name, ALL).length === 0),
      [],
    );
  });

  it('are all of test/strong and test/schedule for a change of that code', () => {
    for (const name of ['strong', 'schedule']) {
      const gate = gateOf(ALL, [`src/app/${name}/deep/file.ts`]);
      assert.ok(slowIn(name).length > 0);
      assert.deepEqual(
        slowIn(name).filter((path) => !gate.includes(path)),
        [],
      );
    }
  });

  it('are none for a change of the manual', () =>
    assert.deepEqual(slowFilesOf(['README.md']), { added: [], leftOut: [] }));

  it('are the cheapest that fit, in whichever order the change is listed', () => {
    const changed = Object.keys(SLOW_TESTS).map((folder) => `src/${folder}/file.ts`);
    const { added, leftOut } = slowFilesOf(changed);
    const cheapestLeft = Math.min(...leftOut.map(secondsOf));
    assert.ok(total(added) <= ADDED_SECONDS_MAX);
    assert.ok(total(added) + cheapestLeft > ADDED_SECONDS_MAX);
    assert.ok(Math.max(...added.map(secondsOf)) <= cheapestLeft);
    assert.deepEqual(
      [...added, ...leftOut].sort(),
      slowIn(Object.values(SLOW_TESTS).join(' ')).sort(),
    );
    assert.deepEqual(slowFilesOf(changed.toReversed()), { added, leftOut });
  });

  it('begin with the changed test files, within the same limit', () => {
    const costly = 'test/system/tutorial.test.ts';
    const { added } = slowFilesOf(['src/core/file.ts', costly]);
    assert.ok(added.includes(costly));
    assert.ok(total(added) <= ADDED_SECONDS_MAX);
    assert.ok(total(slowFilesOf(ALL).added) <= ADDED_SECONDS_MAX);
  });

  it('go by what differs from origin/main, or from a given revision', function () {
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
      const changed = (since = '') => changedPaths(top, since).sort();
      assert.deepEqual(changed(), []);
      git('mv', 'committed', 'moved');
      git('commit', '-m', 'two');
      for (const name of ['edited', 'new']) writeFileSync(join(top, name), 'b');
      const all = ['committed', 'edited', 'moved', 'new'];
      assert.deepEqual(changed(), ['edited', 'new']);
      assert.deepEqual(changed('HEAD~'), all);
      assert.throws(() => changed('typo'), /names no revision/);
      git('update-ref', 'refs/remotes/origin/main', 'HEAD~');
      assert.deepEqual(changed(), all);
    } finally {
      discard(top);
    }
  });
});
