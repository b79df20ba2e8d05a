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
import { judgeDifferences, readAccepted } from './accepted.js';
import { compareSteps, type Difference } from './differences.js';
import { recordScenario } from './record.js';

const LIBRARY_PAGE = 'docs/reference/library.md';
const LIBRARY_TESTS = 'test/smoke/library.test.ts';
/** One of the release's tests calls an internal module, which programs can't rely on. */
const INTERNAL_TEST = { title: 'own lmdb', importLine: /^import .*\/keyValue\.js';$/m };

/** Each has a scenario that shows it, and what the comparison must report. Null if that must pass. */
const PLANTED_CHANGES: readonly (readonly [string, PlantedFault, RegExp | null])[] = [
  [
    'claims/one-owner',
    { file: 'core/errors.ts', pattern: 'conflict: 14', replacement: 'conflict: 17' },
    /exit: 14 → 17/,
  ],
  [
    'claims/one-owner',
    {
      file: 'app/claims/claims.ts',
      pattern: 'until: show',
      replacement: 'ownerName: undefined, $&',
    },
    /json\.result\.ownerName: "ann" → nothing/,
  ],
  [
    'typing/git-short-status',
    { file: 'cli/render/shortStatus.ts', pattern: "' M'", replacement: "'M '" },
    /output: " M t\.md\\n" → "M {2}t\.md\\n"/,
  ],
  [
    'claims/one-owner',
    { file: 'app/group/requests/refusals.ts', pattern: 'take another', replacement: 'choose one' },
    null,
  ],
  // This hint is part of the output.
  [
    'conflicts/deleted-and-changed',
    {
      file: 'app/findings/listFindings.ts',
      pattern: 'see both versions:',
      replacement: 'to choose, run',
    },
    null,
  ],
];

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
  const accepted = readAccepted();
  const found: Difference[] = [];
  for (const path of paths) {
    const oldWorld = makeOldWorld();
    const old = await recordScenario(oldWorld, scenarios, path);
    for (const { failure } of old)
      assert.ok(failure === null, `the release fails ${path}: ${failure}`);
    // In the same folder, because some results depend on its path, such as a server's place.
    const fresh = await recordScenario(makeWorld({ root: oldWorld.root }), scenarios, path);
    found.push(...compareSteps(path, old, fresh));
  }
  const report = judgeDifferences(found, accepted, (path) => !prefixes || paths.includes(path));
  assert.ok(report === null, `against ${commit}, ${report}`);
}

export async function findPlantedChanges(release: BuiltRelease): Promise<void> {
  for (const [scenario, change, report] of PLANTED_CHANGES) {
    const comparison = compareScenarios(release, [scenario], change);
    await (report === null ? comparison : assert.rejects(comparison, report));
  }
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
      'scripts',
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
