/**
 * The soaks that run beside the last release. The seed is a check's number. `ONLY=claims/` chooses
 * scenarios, and `RELEASES` names a folder that keeps the builds for the next run.
 */
import { join } from 'node:path';
import { discard, scratch } from '../../../support/device.js';
import { buildRelease, isInHistory, LAST_RELEASE as LAST } from '../../../support/release.js';
import {
  compareScenarios,
  findPlantedChanges,
  runLibraryTests,
  type BuiltRelease,
} from './promises.js';
import { SETUPS, shareWithRelease } from './share.js';

type Check = (built: (commit: string) => BuiltRelease, seed: number) => Promise<string | void>;

const ONLY = process.env['ONLY']?.split(',');

/** Syncs, conflicts, claims, strong commits, cron, anchors and the short status: what most scripts rely on. */
const MAIN_SCENARIOS = [
  'anchors/add-and-remove',
  'claims/one-owner',
  'claims/tokens',
  'claims/wait',
  'remotes/folders',
  'strong/expect',
  'strong/lost-race',
  'strong/next-number',
  'strong/tags',
  'strong/under-cron',
  'typing/git-short-status',
];

const sharing = (commit: string): Check[] =>
  SETUPS.map(() => (built, seed) => shareWithRelease(seed, built(commit)));

export const lastRelease = () =>
  soakOf([
    (built) => compareScenarios(built(LAST), ONLY),
    (built) => findPlantedChanges(built(LAST)),
    (built) => runLibraryTests(built(LAST)),
    ...sharing(LAST),
  ]);

/** CI runs this, too, and may have a shallow clone. */
export const lastReleaseBriefly = () =>
  soakOf([
    async (built) =>
      isInHistory(LAST)
        ? compareScenarios(built(LAST), MAIN_SCENARIOS)
        : `nothing was compared, because this clone lacks ${LAST}; to get it: git fetch --unshallow --tags`,
  ]);

function soakOf(checks: readonly Check[]) {
  let top: string | undefined;
  const built = (commit: string): BuiltRelease => {
    const folder = join(process.env['RELEASES'] ?? (top ??= scratch()), commit);
    return { commit, folder, launcher: buildRelease(commit, folder) };
  };
  return {
    n: checks.length,
    run: (seed: number) => checks.at((seed - 1) % checks.length)!(built, seed),
    end: (): void => void (top !== undefined && discard(top)),
  };
}
