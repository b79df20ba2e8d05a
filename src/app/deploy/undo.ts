/** Plans an undo by what the history says. So an undo works on any machine, and any number of times. */
import { WnError, orNull } from '../../core/errors.js';
import { corrected, wn, workspacePath } from '../../core/hints/commandLine.js';
import { showId } from '../../core/model/ids.js';
import { joinTexts, say } from '../../core/phrase.js';
import { keyOfPath } from '../../repo/past/api.js';
import type { TagState } from '../../repo/tags/api.js';
import {
  BUILD_NAME_CHARS_MAX,
  foldersOfRelease,
  keysOfRelease,
  NO_FOLDER,
  messageWithRecord,
} from '../../tree/follow/moveRecord.js';
import { changedPaths, changesFile } from '../../tree/history/changedPaths.js';
import { deviceLabel } from '../results/authorship.js';
import type { Planner, SourcedMove } from './planner.js';
import { foldersToReturn, leftoversOf, moveBack, type ReturnPlan } from './returns.js';
import { mixStates, withId, isInScope, type ReleaseScope } from './mix.js';
import {
  isOfBuild,
  labelOfRelease,
  type BuildName,
  type BuildMove,
  type GoodRelease,
  type Releases,
} from './releases.js';
import { namesInProse } from '../results/inWords.js';
import { openState } from '../../tree/text/taggedFiles.js';
import { nonEmpty } from '../../core/collections.js';
import { nestedFolders } from './nestedFolders.js';

const BUILDS_LISTED_MAX = 5;

/** Throws `not_found` for an unknown build, and `conflict` if a later move keeps the build on a tag. */
export function planUndo(planner: Planner, build: BuildName): ReturnPlan<SourcedMove> {
  const { name } = build;
  const { releases, tags } = planner;
  const { undone, steps } = planSteps(planner, build);
  const { before } = undone;
  const moves = [...steps].map(([tag, step]) =>
    'taken' in step
      ? releaseUndo(planner, tag, step, undone)
      : moveBack(planner, tag, step, `build ${name} is undone`, name),
  );
  // A tag at a killed job's build always goes back.
  const step = steps.get(releases.production);
  const good = (step && ('taken' in step ? step.from : step)) ?? releases.lastGood() ?? before;
  const folders = [
    ...[...leftoversOf(planner).values()].flatMap((left) => foldersToReturn(planner, left, good)),
    ...undone.moves.flatMap((each) => foldersToReturn(planner, each, before)),
  ];
  // A state that can't be opened, as after a recovery, must not block the way back.
  orNull(() => nameLosses(planner, moves, undone));
  const awaited = tags.filter((tag) => {
    const move = releases.newestMove(tag);
    return move?.state?.id === before.move.state.id || releases.recordOf(move)?.undoes === name;
  });
  return { moves, folders, notes: planner.notes.splice(0), findings: planner.findings, awaited };
}

function nameLosses(planner: Planner, moves: readonly SourcedMove[], undone: UndoneBuild): void {
  const { replica, releases } = planner;
  const [first] = moves;
  const left = first && releases.newestMove(first.tag)?.state;
  if (first === undefined || !left) return;
  const folders = undone.moves.flatMap(({ record }) => foldersOfRelease(record));
  const states = moves.map(({ tag, state }) => ({ tag, state: openState(replica, state) }));
  for (const folder of folders) {
    const tags = states.flatMap(({ tag, state }) =>
      state.view.children(folder)?.length ? [] : tag,
    );
    if (tags[0] !== first.tag) continue;
    const servers =
      tags.length === moves.length ? 'the servers' : `the servers of ${namesInProse(tags)}`;
    planner.warn(
      `warning: ${labelOfRelease(undone.before)} has no files in ${folder}, so ${servers} now have none`,
    );
  }
  const lost = changedPaths(openState(replica, left), states[0]!.state);
  planner.nameOtherChanges(lost, folders, 'the servers also lose changes');
}

/** A move back would hide the later releases from the history, so this is a release of its own. */
function releaseUndo(
  { run, tags, releases }: Planner,
  tag: string,
  { from, taken: state }: PartialUndo,
  { name: undoes, scope, keeps, moves, before }: UndoneBuild,
): SourcedMove {
  const record = {
    step: 'release',
    run,
    tags,
    build: [...`undo-${undoes}`].slice(0, BUILD_NAME_CHARS_MAX).join('').trim(),
    undoes,
    folder: NO_FOLDER,
    with: scope.keys,
    ...nonEmpty({ keeps }),
    before: showId(releases.newestMove(tag)!.state!.id),
  } as const;
  const message = messageWithRecord(`build ${undoes} is undone`, record);
  const report = `took build ${undoes} out of ${tag}, which keeps its later releases`;
  const sources = [from, before, ...moves].map(({ move }) => move);
  return { tag, state, message, report, sources };
}

/** A later release, and its state with the build taken out. */
interface PartialUndo {
  readonly from: GoodRelease;
  readonly taken: TagState;
}

interface UndoneBuild {
  readonly name: string;
  /** Its releases, newest first: one for each folder. */
  readonly moves: readonly BuildMove[];
  readonly scope: ReleaseScope;
  /** The folders inside the build's that have releases of their own, also since the build. */
  readonly keeps: readonly string[];
  /** The release whose files come back at those paths. */
  readonly before: GoodRelease;
}

interface UndoSteps {
  readonly undone: UndoneBuild;
  /** For each tag, the release to which it returns, or a new state. Production comes first. */
  readonly steps: ReadonlyMap<string, GoodRelease | PartialUndo>;
}

function planSteps(planner: Planner, build: BuildName): UndoSteps {
  const { name, folder } = build;
  const { releases, allTags, tags } = planner;
  const { production } = releases;
  const [newest, tagOfBuild] = findBuild(planner, build);
  const isForProduction = tagOfBuild === production || newest.record.tags.at(-1) === production;
  const main = releases.of(isForProduction ? production : tagOfBuild);
  const moves =
    folder === null
      ? foldersOf(planner, newest)
      : [{ ...newest, record: { ...newest.record, folder, folders: [] } }];
  if (folder === null) refuseOtherProject(main, moves);
  const keys = [...new Set(moves.flatMap(({ record }) => keysOfRelease(record)))];
  const nested = moves.flatMap(({ record }) => [
    ...(record.keeps ?? []),
    ...foldersOfRelease(record).flatMap((each) => nestedFolders(planner.replica, main, each)),
  ]);
  const keeps = keys.includes('') ? [] : [...new Set(nested)];
  const scope = { keys, keeps: keeps.map(keyOfPath) };
  const undone = {
    name,
    moves,
    scope,
    keeps,
    before: releaseBeforeBuild(planner, main, build, moves),
  };
  const later = laterRelease(planner, main, undone);
  if (later !== null) throw movedSince(planner, main.production, later, name);
  const leftovers = leftoversOf(planner);
  const steps = new Map<string, GoodRelease | PartialUndo>();
  for (const tag of allTags) {
    const move = releases.newestMove(tag);
    const record = releases.recordOf(move);
    const made = record?.step === 'return' ? releases.of(tag).lastGood()?.record : record;
    const isAll =
      folder === null || (made?.step === 'release' && String(foldersOfRelease(made)) === folder);
    const hasBuild = record?.build === name && record.step !== 'finish' && isAll;
    const isShared = isForProduction && (tag === production || releases.isInUse(tag));
    const isNamed = tags.includes(tag);
    const goesBack = leftovers.has(tag) || (hasBuild && (isNamed || isShared));
    const back = goesBack ? releaseBefore(planner, tag, build) : null;
    const from = back ?? (isShared || isNamed ? releases.of(tag).lastGood() : null);
    const taken = from && withoutBuild(planner, tag, from, undone);
    const step = taken ? { from, taken } : back;
    if (step) steps.set(tag, step);
  }
  return { undone, steps };
}

/** Otherwise an undo would take back the wrong project's build, and leave the meant one on the servers. */
function refuseOtherProject(releases: Releases, moves: readonly BuildMove[]): void {
  const { build } = moves[0]!.record;
  const own = moves.flatMap(({ record }) => foldersOfRelease(record));
  const others = [
    ...new Set(releases.passed(build).flatMap(({ record }) => foldersOfRelease(record))),
  ].filter((folder) => !own.includes(folder) && releases.lastGoodIn(folder)?.build === build);
  if (others.length === 0 || own.length === 0) return;
  const all = [...own, ...others].sort();
  const lines = all.map((folder) => corrected('deploy', { flags: { to: workspacePath(folder) } }));
  throw new WnError('usage', `${namesInProse(all)} each have a build ${build}`, {
    safe: 'nothing was changed',
    hint: say`name the folder: ${joinTexts(lines, ', or ')}`,
  });
}

/** The last good release before the build, or before the first one of its repeats. */
function releaseBeforeBuild(
  planner: Planner,
  releases: Releases,
  build: BuildName,
  moves: readonly BuildMove[],
): GoodRelease {
  const [{ record }, folders] = [moves[0]!, moves.flatMap((each) => foldersOfRelease(each.record))];
  let sinceAt = moves.at(-1)!.move.hlc;
  const firstAt = releases.firstReleasedAt(record.build) ?? sinceAt;
  for (const each of releases.inForce()) {
    if (each.madeAt >= sinceAt) continue;
    if (each.record === null || each.madeAt < firstAt) break;
    const own = foldersOfRelease(each.record);
    const isSameFolder = own.some((folder) => folders.includes(folder));
    if (each.build === record.build && (isSameFolder || own.length + folders.length === 0))
      sinceAt = each.madeAt;
    else if (isSameFolder) break;
  }
  const before = releases.lastGoodExcept(build, planner.releases.production, sinceAt);
  if (before === null) throw noEarlierRelease(releases.production, record.build);
  return before;
}

/** The newest release after the build that has replaced some of it. A move by hand always counts. */
function laterRelease(
  planner: Planner,
  releases: Releases,
  { moves, scope, before }: UndoneBuild,
): GoodRelease | null {
  const folders = moves.flatMap(({ record }) => foldersOfRelease(record));
  for (const later of releases.inForce()) {
    const { record, previous, move } = later;
    if (later.madeAt <= moves[0]!.move.hlc) break;
    if (move.state.id === before.move.state.id) return null;
    if (record === null || previous === null) return later;
    if (foldersOfRelease(record).some((folder) => folders.includes(folder))) return later;
    if (differingFiles(planner, previous.move.state, move.state, scope).length > 0) return later;
  }
  return null;
}

/**
 * A tag's state with the build's paths as they were before. Null if the tag has nothing of the build, or
 * has a later build there. Throws `conflict` if a later move has kept only a part of the build.
 */
function withoutBuild(
  planner: Planner,
  tag: string,
  from: GoodRelease,
  undone: UndoneBuild,
): TagState | null {
  const { name, moves, scope, before } = undone;
  const [{ replica }, releases] = [planner, planner.releases.of(tag)];
  const [built, tagged] = [moves[0]!.move.state, from.move.state];
  const hasLaterBuild = (each: BuildMove): boolean =>
    foldersOfRelease(each.record).some((folder) => releases.hasLaterBuild(each, folder));
  const isOnTag = (each: BuildMove): boolean =>
    each.move.hlc < from.madeAt &&
    moves.some(({ record }) => record.folder === each.record.folder) &&
    !hasLaterBuild(each);
  // An earlier release, to which the tag goes back, may share some files with the build. But a canary
  // has had the build before production, and keeps it through other releases.
  if (from.madeAt <= before.madeAt && !releases.buildsAt(tag, true, name).some(isOnTag))
    return null;
  const others = new Set(differingFiles(planner, built, tagged, scope));
  const changed = differingFiles(planner, before.move.state, built, scope);
  if (changed.every((path) => others.has(path))) return null;
  if (moves.some(hasLaterBuild)) return null;
  if (others.size === 0 && from.record !== null)
    return withId(replica, mixStates(replica, tagged, before.move.state, scope).stored);
  if (from.madeAt < moves[0]!.move.hlc || from.record?.undoes !== undefined) return null;
  throw movedSince(planner, tag, from, name);
}

function differingFiles(
  { replica }: Planner,
  one: TagState,
  other: TagState,
  scope: ReleaseScope,
): readonly string[] {
  return changedPaths(openState(replica, one), openState(replica, other))
    .filter((change) => changesFile(change) && isInScope(keyOfPath(change.path), scope))
    .map(({ path }) => path);
}

/** The tag's own, since other builds may wait there. A tag that is new goes to that of production. */
function releaseBefore(planner: Planner, tag: string, build: BuildName): GoodRelease {
  const { releases } = planner;
  const before =
    releases.of(tag).lastGoodExcept(build, releases.production) ?? releases.lastGoodExcept(build);
  if (before === null) throw noEarlierRelease(tag, build.name);
  return before;
}

/**
 * The build's newest release, with its tag. It may never have reached production. A release for
 * production comes before one that another job has made to one of the given tags.
 */
function findBuild(
  { releases, allTags, tags }: Planner,
  build: BuildName,
): readonly [BuildMove, string] {
  const { name, folder } = build;
  const found: (BuildMove & { readonly tag: string })[] = [];
  for (const tag of allTags) {
    for (const each of releases.buildsAt(tag, tags.includes(tag), name)) {
      if (isOfBuild({ ...each, build: each.record.build }, build)) {
        found.push({ ...each, tag });
        break;
      }
    }
  }
  const newestFirst = (a: BuildMove, b: BuildMove): number => (a.move.hlc < b.move.hlc ? 1 : -1);
  const { production } = releases;
  const ofProduction = found.filter(({ tag, record }) =>
    [tag, record.tags.at(-1)].includes(production),
  );
  const [newest] = (ofProduction.length > 0 ? ofProduction : found).sort(newestFirst);
  if (newest !== undefined) return [newest, newest.tag];
  const recent = allTags.flatMap((tag) => [...releases.buildsAt(tag, tags.includes(tag))]);
  const names = [...new Set(recent.sort(newestFirst).map(({ record }) => record.build))];
  throw new WnError(
    'not_found',
    `no build ${name}${folder === null ? '' : ` of ${folder}`} was released to ${releases.production}`,
    {
      safe: 'nothing was changed',
      hint:
        names.length === 0
          ? 'give the same --tag flags as the release had'
          : `the last builds are: ${names.slice(0, BUILDS_LISTED_MAX).join(', ')}`,
    },
  );
}

/** A pipeline may release several folders as one build. The tags go back past all of them. */
function foldersOf({ releases }: Planner, undone: BuildMove): readonly BuildMove[] {
  const { record } = undone;
  const newest = new Map([[record.folder, undone]]);
  for (const each of releases.buildsAt(record.tags.at(-1)!, true, record.build)) {
    const { before, folder } = each.record;
    if (before === record.before && !newest.has(folder)) newest.set(folder, each);
  }
  return [...newest.values()];
}

function noEarlierRelease(tag: string, build: string): WnError {
  return new WnError('not_found', `${tag} has no release before build ${build}`, {
    safe: 'nothing was changed',
    hint: 'release another build instead',
  });
}

function movedSince(
  { replica }: Planner,
  tag: string,
  later: Pick<GoodRelease, 'move' | 'build'>,
  build: string,
): WnError {
  const author = deviceLabel(replica, later.move.author);
  const message = `${author} has moved ${tag} to ${labelOfRelease(later)} since build ${build}`;
  return new WnError('conflict', message, {
    safe: 'nothing was changed',
    hint: say`to see the moves: ${wn('tag', { show: true }, [tag])}`,
  });
}
