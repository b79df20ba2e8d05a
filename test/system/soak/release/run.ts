/** The checks of `npm run soak -- release`. The seed is a check's number. */
import { join } from 'node:path';
import { discard, scratch } from '../../../support/device.js';
import { buildRelease, PROMISED_RELEASES, RELEASE_BEFORE_PURGE } from '../../../support/release.js';
import {
  compareScenarios,
  findPlantedExitCode,
  runLibraryTests,
  type BuiltRelease,
} from './promises.js';
import { SETUPS, shareWithRelease } from './share.js';

interface Build extends BuiltRelease {
  readonly launcher: readonly string[];
}

/** `--n 2` only compares the scenarios, and `ONLY=claims/` chooses some of them. */
export function runWithRelease() {
  let top: string | undefined;
  const builds = new Map<string, Build>();
  const built = (commit: string): Build => {
    const folder = join((top ??= scratch()), commit);
    const build = builds.get(commit) ?? { commit, folder, launcher: buildRelease(commit, folder) };
    builds.set(commit, build);
    return build;
  };
  const checks: readonly ((seed: number) => Promise<void>)[] = [
    ...PROMISED_RELEASES.map(
      (commit) => () => compareScenarios(built(commit), process.env['ONLY']),
    ),
    () => findPlantedExitCode(built(PROMISED_RELEASES[0])),
    ...PROMISED_RELEASES.map((commit) => () => runLibraryTests(built(commit))),
    ...SETUPS.map(
      () => (seed: number) => shareWithRelease(seed, built(RELEASE_BEFORE_PURGE).launcher),
    ),
  ];
  return {
    n: checks.length,
    run: (seed: number): Promise<void> => checks.at((seed - 1) % checks.length)!(seed),
    end: (): void => void (top !== undefined && discard(top)),
  };
}
