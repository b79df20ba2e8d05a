/** The checks of `npm run soak -- release`. The seed is a check's number. */
import { join } from 'node:path';
import { discard, scratch } from '../../../support/device.js';
import { buildRelease, LAST_RELEASE, RELEASE_BEFORE_PURGE } from '../../../support/release.js';
import { compareScenarios, findPlantedExitCode, runLibraryTests } from './promises.js';
import { SETUPS, shareWithRelease } from './share.js';

interface Build {
  readonly folder: string;
  readonly launcher: readonly string[];
}

/** `ONLY=claims/` chooses some of the scenarios. */
export function runWithRelease() {
  let top: string | undefined;
  const builds = new Map<string, Build>();
  const built = (commit: string): Build => {
    const folder = join((top ??= scratch()), commit);
    const build = builds.get(commit) ?? { folder, launcher: buildRelease(commit, folder) };
    builds.set(commit, build);
    return build;
  };
  const checks: readonly ((seed: number) => Promise<void>)[] = [
    () => compareScenarios(built(LAST_RELEASE).folder, process.env['ONLY']),
    () => findPlantedExitCode(built(LAST_RELEASE).folder),
    () => runLibraryTests(built(LAST_RELEASE).folder),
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
