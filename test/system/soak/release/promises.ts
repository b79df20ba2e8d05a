/** Runs the tests of a release against today's program. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { scenariosIn } from '../../../scenarios/runner/run.js';
import { discard, scratch } from '../../../support/device.js';
import { ROOT } from '../../../support/program.js';
import { loadWorld, type PlantedFault } from '../../../world/load.js';
import { judgeDifferences, notAcceptedLater, readAccepted } from './accepted.js';
import { compareSteps, type Difference } from './differences.js';
import { recordScenario } from './record.js';

const LIBRARY_PAGE = 'docs/reference/library.md';
const LIBRARY_TESTS = 'test/smoke/library.test.ts';
/** One of the release's tests calls an internal module, which programs can't rely on. */
const INTERNAL_TEST = { title: 'own lmdb', importLine: /^import .*\/keyValue\.js';$/m };
const CHANGED_EXIT_CODE: PlantedFault = {
  file: 'core/errors.ts',
  pattern: 'conflict: 14',
  replacement: 'conflict: 17',
};

export interface BuiltRelease {
  readonly commit: string;
  readonly folder: string;
  readonly launcher: readonly string[];
}

/** Runs the scenarios in the simulated worlds of both programs: all, or those with these `prefixes`. */
export async function compareScenarios(
  { commit, folder }: BuiltRelease,
  prefixes?: readonly string[],
  fault?: PlantedFault,
): Promise<void> {
  const scenarios = join(folder, 'test/scenarios');
  const loader = pathToFileURL(join(folder, 'test/world/load.ts')).href;
  const release = (await import(loader)) as { loadWorld: typeof loadWorld };
  const [makeOldWorld, makeWorld] = [await release.loadWorld(), await loadWorld(fault)];
  const all = scenariosIn('.', scenarios);
  const paths = (prefixes ?? ['']).flatMap((prefix) => {
    const chosen = all.filter((path) => path.startsWith(prefix));
    assert.ok(chosen.length > 0, `no scenario begins with ${prefix}`);
    return chosen;
  });
  const accepted = readAccepted(commit);
  const found: Difference[] = [];
  for (const path of paths) {
    const oldWorld = makeOldWorld();
    const old = await recordScenario(oldWorld, scenarios, path);
    for (const { failure } of old)
      assert.ok(failure === null, `the release fails ${path}: ${failure}`);
    // In the same folder, because some results depend on its path, such as a server's place.
    const fresh = await recordScenario(makeWorld({ root: oldWorld.root }), scenarios, path);
    found.push(...notAcceptedLater(commit, compareSteps(path, old, fresh)));
  }
  const report = judgeDifferences(found, accepted, (path) => !prefixes || paths.includes(path));
  assert.ok(report === null, `against ${commit}, ${report}`);
}

export function findPlantedExitCode(release: BuiltRelease): Promise<void> {
  return assert.rejects(
    compareScenarios(release, ['claims/one-owner'], CHANGED_EXIT_CODE),
    /exit: 14 → 17/,
  );
}

/** Runs the release's tests and example program in a copy of this checkout. */
export async function runLibraryTests({ folder }: BuiltRelease): Promise<void> {
  const cwd = scratch();
  try {
    for (const path of [
      '.mocharc.json',
      'package.json',
      'oclif.manifest.json',
      'bin',
      'dist',
      'src',
      'test',
    ])
      cpSync(join(ROOT, path), join(cwd, path), { recursive: true });
    cpSync(join(folder, LIBRARY_PAGE), join(cwd, LIBRARY_PAGE));
    const tests = readFileSync(join(folder, LIBRARY_TESTS), 'utf8');
    writeFileSync(join(cwd, LIBRARY_TESTS), tests.replace(INTERNAL_TEST.importLine, ''));
    symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
    const chosen = [LIBRARY_TESTS, '--invert', '--grep', INTERNAL_TEST.title];
    execFileSync(process.execPath, ['node_modules/mocha/bin/mocha.js', ...chosen], {
      cwd,
      stdio: 'inherit',
    });
  } finally {
    discard(cwd);
  }
}
