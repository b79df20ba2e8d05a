/** Plans a release from its checks to the move of each tag (docs/design/deploy.md). */
import { orNull } from '../../core/errors.js';
import { showId } from '../../core/model/ids.js';
import { firstFew } from '../../core/text/firstFew.js';
import { shortStateId } from '../../core/text/tagName.js';
import type { StoredMoment } from '../../repo/tags/api.js';
import {
  builtField,
  foldersOfRelease,
  LOCK_FILE,
  messageWithRecord,
  type ReleaseRecord,
} from '../../tree/follow/moveRecord.js';
import { changedPaths, changesFile } from '../../tree/history/changedPaths.js';
import { matchesPathFilter, overlapsPathFilter } from '../../tree/paths/names.js';
import { openState } from '../../tree/text/taggedFiles.js';
import { namesInProse } from '../results/inWords.js';
import { planContent, type ReleaseOrder } from './content.js';
import { withPreviousAssets } from './keptAssets.js';
import { withId } from './mix.js';
import { PATHS_NAMED_MAX, type Planner, type Planning, type SourcedMove } from './planner.js';
import { buildText } from './releases.js';
import { stateOfStage } from './stages.js';

/** Returns a move for each of the run's tags. Planned again after its writes, it gives the same files. */
export function* planRelease(
  planner: Planner,
  order: ReleaseOrder,
): Planning<readonly SourcedMove[]> {
  const { releases, run, tags } = planner;
  const { name } = order;
  const plan = yield* planContent(planner, order);
  yield { step: 'checked', keeps: plan.record.keeps ?? [] };
  const stored = yield* plan.makeState();
  const before = releases.lastGoodExcept({ name, folder: null })?.move.state.id;
  const release = {
    ...({ step: 'release', run, tags, build: name } as const),
    ...plan.record,
    before: before ? showId(before) : null,
  };
  const moves: SourcedMove[] = [];
  for (const tag of tags) {
    const { state, record } = yield* releaseToTag(planner, tag, stored, release, order);
    const message = messageWithRecord(`build ${name}`, record);
    const report = `moved ${tag} to build ${name} (${shortStateId(showId(state.id))})`;
    moves.push({ tag, state, message, report, sources: plan.sources });
  }
  return moves;
}

function* releaseToTag(
  planner: Planner,
  tag: string,
  ofProduction: StoredMoment,
  release: ReleaseRecord,
  order: ReleaseOrder,
): Planning<Pick<SourcedMove, 'state'> & { readonly record: ReleaseRecord }> {
  const { stored, waiting } = stateOfStage(planner, tag, ofProduction, release);
  for (const record of waiting) {
    const folders = foldersOfRelease(record);
    const lacked = order.with.filter((path) => overlapsPathFilter(path, folders));
    const kept = `${tag} keeps ${buildText(record)}`;
    if (lacked.length === 0) planner.report(kept);
    else planner.warn(`${kept}, and gets no change of ${namesInProse(lacked)} there`);
  }
  nameChangesOfStage(planner, tag, stored, [...foldersOfRelease(release), ...order.with]);
  const withAssets = yield* withPreviousAssets(planner, tag, stored, release);
  const record = {
    ...release,
    ...(waiting.length > 0 && { waiting: waiting.map(({ run }) => run) }),
    ...(withAssets && builtField(withId(planner.replica, stored))),
  };
  return { state: withId(planner.replica, withAssets ?? stored), record };
}

/** A canary also gets what only production had, and loses what somebody has tagged there by hand. */
function nameChangesOfStage(
  planner: Planner,
  tag: string,
  state: StoredMoment,
  named: readonly string[],
): void {
  const { replica, releases } = planner;
  const [had, base] = [releases.newestMove(tag)?.state, releases.lastGood()?.move.state];
  if (tag === releases.production || !had || !base || had.id === base.id) return;
  // A state that can't be opened, as after a recovery, must not stop the release that replaces it.
  const before = orNull(() => openState(replica, had));
  if (before === null) return;
  const paths = changedPaths(before, openState(replica, state))
    .filter(changesFile)
    .map(({ path }) => path)
    .filter((path) => !matchesPathFilter(path, [LOCK_FILE, ...named]));
  if (paths.length === 0) return;
  planner.warn(
    `${tag} gets the other files of ${releases.production}, which also changes there: ${firstFew(paths, PATHS_NAMED_MAX)}`,
  );
}
