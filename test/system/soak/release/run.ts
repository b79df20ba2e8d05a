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

/**
 * `--n 2` only compares the scenarios, and `ONLY=claims/` chooses some of them. `RELEASES` names a
 * folder that keeps the builds for the next run.
 */
export function runWithRelease() {
  let top: string | undefined;
  const builds = new Map<string, BuiltRelease>();
  const built = (commit: string): BuiltRelease => {
    const folder = join(process.env['RELEASES'] ?? (top ??= scratch()), commit);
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
    ...[PROMISED_RELEASES[0], RELEASE_BEFORE_PURGE].flatMap((commit) =>
      SETUPS.map(() => (seed: number) => shareWithRelease(seed, built(commit))),
    ),
  ];
  return {
    n: checks.length,
    run: (seed: number): Promise<void> => checks.at((seed - 1) % checks.length)!(seed),
    end: (): void => void (top !== undefined && discard(top)),
  };
}
