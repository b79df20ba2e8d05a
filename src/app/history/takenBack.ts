/**
 * Finds content that some commits have added and that the files no longer have. A summed diff leaves
 * it out, but whoever receives the commits can read it in the history.
 */
import { commitsInRange, type CommitRef } from '../../repo/history/api.js';
import type { Moment } from '../../repo/past/api.js';
import { equalFieldsOrUnset } from '../../tree/fields/field.js';
import { comparedFileIn } from '../../tree/history/changes.js';
import type { ComparedFile } from '../../tree/history/compare.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import {
  diffOfStretch,
  stretchesOf,
  type DiffWithVersions,
  type FileStretch,
} from '../../tree/versions/commitDiffs.js';
import type { Versions } from '../../tree/versions/versions.js';
import type { CommitRanges } from '../results/timeline.js';

export interface TakenBackContent {
  /** The present or last path, as `wn purge` takes it. */
  readonly path: string;
  /** False if a file has this path now, which a purge must keep. */
  readonly deleted: boolean;
  /** The changes that added the content. Without `wantsAll`, only the first one. */
  readonly changes: readonly DiffWithVersions[];
}

/** Compares with the files at `present`. Sorted by path. */
export function findTakenBack(
  versions: Versions,
  commits: CommitRanges,
  present: Moment,
  wantsAll: boolean,
): readonly TakenBackContent[] {
  const { view } = versions.replica;
  const found: { readonly path: string; readonly change: DiffWithVersions }[] = [];
  for (const [node, steps] of Map.groupBy([...stepsIn(versions, commits)], (step) => step.node)) {
    // This saves reading the files of an import again.
    const isUntouchedSince = steps.length === 1 && view.pathOf(node) !== null;
    if (isUntouchedSince || view.typeOf(node) === 'folder') continue;
    const now = comparedFileIn(versions.stateAt(present), node);
    for (const step of steps) {
      const change = diffOfStretch(versions, step);
      if (change === null || !addsWhatIsGone(change, now)) continue;
      found.push({ path: lastKnownPath(view, node), change });
      if (!wantsAll) break;
    }
  }
  return [...Map.groupBy(found, ({ path }) => path)]
    .map(([path, own]) => ({
      path,
      deleted: view.entry(path) === null,
      changes: own.map(({ change }) => change),
    }))
    .sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** One step for each commit and file. A change that was split over several commits counts once. */
function* stepsIn(versions: Versions, { logs, strong }: CommitRanges): Generator<FileStretch> {
  const { history } = versions.replica;
  for (const range of logs) {
    const first = Math.max(range.first, history.log(range.log)?.firstSeq ?? 0);
    const parts: CommitRef[] = [];
    for (const ref of commitsInRange({ ...range, first })) {
      const record = history.record(ref);
      if (record?.state === 'live') parts.push(ref);
      if (record?.part !== true || ref.seq === range.last)
        yield* stretchesOf(versions, parts.splice(0), null);
    }
  }
  for (const index of strong) {
    const commit = versions.replica.strong.history.commit(index);
    for (const node of new Set(commit.writes.map((write) => write.node)))
      yield { node, first: commit, last: commit };
  }
}

function addsWhatIsGone({ before, after }: DiffWithVersions, now: ComparedFile | null): boolean {
  if (after === null) return false;
  if (before === null && now === null) return true;
  const known = new Set([...piecesOf(before), ...piecesOf(now)]);
  if (piecesOf(after).some((piece) => !known.has(piece))) return true;
  return [...after.fields].some(
    ([name, field]) =>
      field !== 'unset' &&
      [before, now].every(
        (other) => !equalFieldsOrUnset(field, other?.fields.get(name) ?? 'unset'),
      ),
  );
}

/** The lines of a text, or the hash of other content. */
function piecesOf(side: ComparedFile | null): readonly string[] {
  const file = side?.file ?? null;
  if (file === null) return [];
  if (file.text === null) return [file.hash];
  return file.text.split('\n').flatMap((line) => line.trim() || []);
}
