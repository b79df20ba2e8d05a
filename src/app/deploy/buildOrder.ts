/** Refuses a release that would take production back: to a lower number, past a hot fix, or past an undo. */
import { WnError } from '../../core/errors.js';
import { firstFew } from '../../core/text/firstFew.js';
import { keyOfPath } from '../../repo/past/api.js';
import type { StoredMoment } from '../../repo/tags/api.js';
import { foldersOfRelease, type ReleasedPaths } from '../../tree/follow/moveRecord.js';
import { changedPaths, changesFile, type PathChange } from '../../tree/history/changedPaths.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { PATHS_NAMED_MAX, type Planner } from './planner.js';
import { UnnamedPathsError } from './mix.js';
import { labelOfRelease } from './releases.js';
import type { NodeId } from '../../core/model/ids.js';
import { openState } from '../../tree/text/taggedFiles.js';

/** Such as 42, v1.10.0 or 1.10.0-rc.1. `git describe` adds other words, which say nothing of the order. */
const VERSION = /^v?(\d+(?:\.\d+)*)(?:-(alpha|beta|rc)(?:[.-]?(\d+(?:\.\d+)*))?)?(?:\+[\w.-]+)?$/i;
const STAGES = ['alpha', 'beta', 'rc', ''];

const isDotted = (name: string): boolean => VERSION.exec(name)?.[1]!.includes('.') === true;

/** Projects may share a counter, so only the builds of one folder have an order. */
export function refuseOvertaken(planner: Planner, name: string, folder: string): void {
  const { releases } = planner;
  const { production } = releases;
  const last = releases.lastGoodIn(folder)?.build ?? null;
  if (last === null || last === name) return;
  // A build with another kind of name must not open the way to a lower version.
  const dotted = isDotted(name) && releases.goodIn(folder).find(({ build }) => isDotted(build!));
  const newest = dotted ? dotted.build! : last;
  if (![name, newest].every((each) => VERSION.test(each))) {
    return planner.report(
      `${production} has build ${newest}; wn compares only numbers, so it hasn’t checked that ${name} is newer`,
    );
  }
  if (!isHigher(newest, name)) return;
  const has = newest === last ? 'has' : 'has had';
  const message = `${production} ${has} build ${newest}, which is newer than ${name}`;
  throw new WnError('conflict', message, {
    safe: `build ${name} wasn’t released`,
    hint: 'to release these files anyway, give them a higher number',
    details: { reason: 'overtaken' },
  });
}

/** As in SemVer, except that `rc10` comes after `rc9`. */
function isHigher(one: string, other: string): boolean {
  const [a, b] = [one, other].map((name) => {
    const [, numbers, stage = '', count = '-1'] = VERSION.exec(name)!;
    return [numbers!, `${STAGES.indexOf(stage.toLowerCase())}.${count}`];
  });
  return (compareNumbers(a![0]!, b![0]!) || compareNumbers(a![1]!, b![1]!)) > 0;
}

/** A missing number counts as 0. */
function compareNumbers(one: string, other: string): number {
  const [a, b] = [one, other].map((text) => text.split('.').map(BigInt));
  for (let at = 0; at < Math.max(a!.length, b!.length); at++) {
    const difference = (a![at] ?? 0n) - (b![at] ?? 0n);
    if (difference !== 0n) return Number(difference);
  }
  return 0;
}

/** For a build that has passed before. `taken` is what it would change in production. */
export function refuseLateApproval(
  { releases, replica }: Planner,
  name: string,
  passedAt: bigint,
  taken: readonly PathChange[],
): void {
  const paths = new Set(taken.filter(changesFile).map(({ path }) => path));
  for (const later of paths.size === 0 ? [] : releases.inForce()) {
    const { build, record, previous } = later;
    if (later.madeAt < passedAt) return;
    // Two builds that wait for their approvals may get them in turn.
    const [first] = record?.from === undefined ? [] : releases.passed(record.build).toReversed();
    if (build === name || previous === null || (first && first.move.hlc < passedAt)) continue;
    const [before, after] = [previous, later].map(({ move }) => openState(replica, move.state));
    const lost = changedPaths(before!, after!)
      .filter((change) => changesFile(change) && paths.has(change.path))
      .map(({ path }) => path);
    if (lost.length === 0) continue;
    const what = `${labelOfRelease(later)} has changed ${firstFew(lost, PATHS_NAMED_MAX)}`;
    throw new WnError('conflict', `since build ${name} passed, ${what} in ${releases.production}`, {
      safe: `build ${name} wasn’t released, because it would take that back`,
      hint: 'release a new build that has those changes',
      details: { reason: 'overtaken' },
    });
  }
}

/** An undo leaves the files of `--with` edited in the workspace, so the next build would ship them again. */
export function refuseUndoneVersions(
  { releases, replica }: Planner,
  release: ReleasedPaths,
  source: StoredMoment,
  taken: readonly PathChange[],
): void {
  const { with: keys = [] } = release;
  const unnamed = taken.filter(
    (change) =>
      changesFile(change) &&
      !matchesPathFilter(change.path, foldersOfRelease(release)) &&
      !keys.includes(keyOfPath(change.path)),
  );
  if (unnamed.length === 0 || keys.includes('')) return;
  const under = unnamed.map(({ path }) => path);
  const now = openState(replica, source);
  for (const { build, from, to } of releases.undos()) {
    const undone = openState(replica, from);
    const takenBack = new Set(
      changedPaths(undone, openState(replica, to), under)
        .filter(changesFile)
        .map(({ path }) => path),
    );
    if (!under.some((path) => takenBack.has(path))) continue;
    const edited = new Set(changedPaths(undone, now, under).map(({ path }) => path));
    // Somebody may have changed a file, and then have chosen that version again.
    const isTouched = (node: NodeId): boolean =>
      undone.view.record(node).updated !== now.view.record(node).updated;
    const again = unnamed.flatMap(({ path, after }) =>
      takenBack.has(path) && !edited.has(path) && !(after && isTouched(after.node)) ? path : [],
    );
    if (again.length === 0) continue;
    throw new UnnamedPathsError(
      `the undo of build ${build} has taken back this version of ${firstFew(again, PATHS_NAMED_MAX)}`,
      again,
      'correct that in the workspace; or, to release it as it is',
    );
  }
}
