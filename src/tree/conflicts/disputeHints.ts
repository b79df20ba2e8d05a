/** The one way out of a lost race: decide the disputed places, and commit again. */
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { RaceDispute } from './disputes.js';
import { matchesPathFilter, parentPath } from '../paths/names.js';
import type { Replica } from '../../repo/replica.js';
import { listConflicts } from './conflicts.js';
import { LOST_A_RACE, toDecideAt } from '../commit/lostRace.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

/** `path` is a file, or a folder whose disputes are all meant. */
export function choicesAt(path: string): UserText {
  const conflicts = (resolve?: string): UserText =>
    wn('conflicts', [workspacePath(path)], { resolve });
  return say`to keep yours: ${conflicts('mine')}; to take theirs: ${conflicts('theirs')}; to see both: ${conflicts()}`;
}

/** The user's number, if the group's is as high. Only the ledger tells whether it was drawn. */
export function passedNumberOf(dispute: RaceDispute): number | null {
  if (dispute.kind !== 'field' || dispute.mine === 'unset' || dispute.theirs === 'unset')
    return null;
  const [mine, theirs] = [dispute.mine.value, dispute.theirs.value];
  return typeof mine === 'number' && typeof theirs === 'number' && mine <= theirs ? mine : null;
}

/**
 * The folder of these disputes, unless it has others, or shared conflicts, which a repeated command
 * would decide. Then it is the first file.
 */
export function pathForAll(
  replica: Replica,
  disputes: readonly RaceDispute[],
  all: readonly RaceDispute[],
): string {
  const first = disputes[0]?.path ?? '';
  const countAt = (list: readonly RaceDispute[], top: string): number =>
    list.filter(({ path }) => matchesPathFilter(path, [top])).length;
  let top = first;
  while (countAt(disputes, top) < disputes.length) top = parentPath(top);
  if (top === first || countAt(all, top) > disputes.length) return first;
  return listConflicts(replica, [top]).length === 0 ? top : first;
}

export interface DisputedFiles {
  readonly folder: string;
  readonly paths: readonly string[];
}

/** The files of all disputes, if there are several, and one answer for their folder decides just those. */
export function filesForOneAnswer(
  replica: Replica,
  all: readonly RaceDispute[],
): DisputedFiles | undefined {
  const paths = [...new Set(all.map(({ path }) => path))];
  // A number that is taken can't be kept.
  if (paths.length < 2 || all.some((each) => passedNumberOf(each) !== null)) return undefined;
  const folder = pathForAll(replica, all, all);
  return folder === paths[0] ? undefined : { folder, paths };
}

/** Why a commit leaves out the files of these disputes. Each hint decides only its own file. */
export function leftOutAsDisputed(disputes: readonly RaceDispute[]): readonly HeldPath[] {
  // A number that is taken can't be kept.
  const withNumbers = new Set(
    disputes.flatMap((each) => (passedNumberOf(each) === null ? [] : each.path)),
  );
  return [...new Set(disputes.map(({ path }) => path))].map((path) => {
    const repair = withNumbers.has(path) ? toDecideAt(path) : choicesAt(path);
    return heldPath('lost_race', path, { message: LOST_A_RACE, repair });
  });
}

/** Gives the disputed files that a commit has left out their choices. */
export function withDisputeHints(
  refused: readonly HeldPath[],
  disputes: readonly RaceDispute[],
): readonly HeldPath[] {
  const hints = new Map(leftOutAsDisputed(disputes).map((each) => [each.path, each]));
  return refused.map((each) => hints.get(each.path) ?? each);
}
