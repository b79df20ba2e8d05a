/**
 * Git may track the tasks, too, and its versions are nearly always out of date. `git stash`, `reset`
 * and `checkout` put such a version back. A commit of it would reopen tasks and delete notes for
 * everybody, so it needs `--force`. Other worktrees have such versions as well, which `wn` doesn't
 * read, so a commit names the edits there.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { orNull } from '../../core/errors.js';
import { hlcMs, stampTime } from '../../core/model/hlc.js';
import { decodeSettingsFile } from '../../core/text/encodings.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { pathInside, relativeWithSlashes } from '../../node/disk/nativePaths.js';
import { readText } from '../../node/disk/readFile.js';
import { foldersAbove } from '../../node/disk/paths.js';
import {
  gitIndexTimesMs,
  gitOutputOrNull,
  isGitWriting,
  listedByGit,
} from '../../node/workDir/gitCheckout.js';
import type { WorkCopy } from '../../tree/commit/workCopy.js';
import { SCHEMA_PATH } from '../../tree/fields/committedSchema.js';
import { readWithHandles } from '../../tree/fields/handles.js';
import { isAmong, STATUS } from '../../tree/fields/taskRules.js';
import type { DetectedMoves } from '../../tree/scan/moves.js';
import type { ScanResult } from '../../tree/scan/scan.js';
import type { TreeEntry } from '../../tree/snapshot/entry.js';
import type { TreeState } from '../../tree/snapshot/state.js';
import { notesIn } from '../../tree/tasks/notes.js';
import { readField } from '../../tree/text/readFields.js';
import type { CleanedTasks } from './cleanedTasks.js';
import type { RepositoryLocation } from './location.js';
import { heldPath, type HeldPath } from '../../tree/paths/holds.js';
import { withoutHeld } from '../../tree/scan/leftOut.js';

interface Checkout {
  readonly location: RepositoryLocation;
  readonly work: WorkCopy;
  readonly state: TreeState;
}

/** Something that a task has, and that a version of its file lacks. */
interface Loss {
  readonly what: string;
  /** The time from which the task has had it. */
  readonly sinceMs: number;
}

/** `cleaned` is absent if the workspace's data would go with its files. */
export function withoutChangesByGit(
  checkout: Checkout,
  found: ScanResult,
  { moved }: DetectedMoves,
  cleaned?: CleanedTasks,
): ScanResult {
  const { state, work } = checkout;
  const isTask = ({ node, path }: TreeEntry): boolean =>
    readField(work.replica, node, path, STATUS) !== undefined;
  const sources = new Set([...moved.values()].map(({ path }) => path));
  const edited = found.modified.flatMap(({ path }) => state.entries.get(path) ?? []);
  const deleted = found.vanished.filter((entry) => !sources.has(entry.path) && isTask(entry));
  const left = [
    ...revertedTasks(checkout, edited.filter(isTask)),
    ...removedTasks(checkout, deleted, cleaned),
  ];
  // A task's folder has to stay with it.
  const kept = new Set(left.flatMap(({ path }) => [...foldersAbove(path), path]));
  const vanished = found.vanished.filter(({ path }) => !kept.has(path));
  const held = [...left, ...editsInGitsCopy(checkout)];
  return withoutHeld({ ...found, vanished }, held, ({ path }) => kept.has(path));
}

function leftOut(path: string, what: string): HeldPath {
  const restoring = wn('restore', [workspacePath(path)], { at: '@' });
  const repair = say`to undo that: ${restoring}; to commit it: ${wn('commit', [workspacePath(path)], { force: true })}`;
  return heldPath('changed_by_git', path, { message: `Git ${what}`, repair });
}

/**
 * A user who reopens a task in an editor may write the very bytes that Git has. The difference is
 * that Git's index then knows the file only from before the task was finished.
 */
function revertedTasks(checkout: Checkout, tasks: readonly TreeEntry[]): readonly HeldPath[] {
  const { work, location } = checkout;
  let times: ReadonlyMap<string, number> | undefined;
  return tasks.flatMap((task) => {
    const { path } = task;
    const bytes = orNull(() => work.dir.read(path));
    const loss = bytes === null ? null : lossIn(work, task, decodeSettingsFile(bytes));
    if (loss === null) return [];
    const reverted = leftOut(path, `has put back a version that ${loss.what}`);
    // Git writes its index last, and `wn up` may be quicker.
    if (isGitWriting(location.root)) return [reverted];
    times ??= gitIndexTimesMs(location.root);
    const sinceMs = Math.min(loss.sinceMs, task.stamp?.ctimeMs ?? Infinity);
    if ((times.get(path) ?? 0) <= sinceMs) return [];
    const gits = gitOutputOrNull(location.root, ['cat-file', 'blob', `:0:./${path}`]);
    // There is no such version while Git has a conflict in the file.
    return gits === null || lossIn(work, task, gits) !== null ? [reverted] : [];
  });
}

function lossIn(work: WorkCopy, { node, path }: TreeEntry, text: string): Loss | null {
  const { replica } = work;
  const { done } = work.schemaInForce().taskRulesOf(path);
  const { matter } = readWithHandles(text.replace(/^\ufeff/, '').replaceAll('\r\n', '\n'));
  const status = matter.ok ? matter.entries.find(({ key }) => key === STATUS)?.value : undefined;
  if (isAmong(readField(replica, node, path, STATUS), done) && !isAmong(status, done)) {
    const at = replica.view.fields(node).get(STATUS)?.at;
    return { what: 'isn’t finished', sinceMs: at === undefined ? Infinity : hlcMs(stampTime(at)) };
  }
  const kept = notesIn(text);
  const [lost] = [...notesIn(replica.view.text(node))].filter(([line]) => !kept.has(line));
  return lost === undefined ? null : { what: 'lacks notes', sinceMs: lost[1] };
}

/** Where Git keeps the files that `git stash`, `git stash -u`, `reset` and `rebase` removed. */
const PUT_AWAY = ['refs/stash', 'refs/stash^3', 'ORIG_HEAD'];

/** A missing file that Git's index or newest commit still has was deleted by the user. */
function removedTasks(
  { location, work, state }: Checkout,
  tasks: readonly TreeEntry[],
  cleaned: CleanedTasks | undefined,
): readonly HeldPath[] {
  if (tasks.length === 0) return [];
  const filesOf = (commit: string): readonly string[] =>
    listedByGit(location.root, 'ls-tree', '-r', '-z', '--name-only', commit);
  const putAway = new Set(PUT_AWAY.flatMap(filesOf));
  const tracked = new Set([...listedByGit(location.root, 'ls-files', '-z'), ...filesOf('HEAD')]);
  // `wn rm` may have committed the delete already.
  const untracked = tasks.filter(
    ({ node, path }) => !tracked.has(path) && work.replica.view.pathOf(node) !== null,
  );
  const { removed = [], others = [] } = Object.groupBy(untracked, ({ path }) =>
    putAway.has(path) ? 'removed' : 'others',
  );
  return [
    ...removed.map(({ path }) => leftOut(path, 'has removed this task')),
    ...(cleaned?.among(state, others) ?? []).map(({ path }) =>
      leftOut(path, 'seems to have removed this task, with all untracked files of its folder'),
    ),
  ];
}

/** Edits that Git has committed reach the workspace when their branch is merged. */
function editsInGitsCopy({ location: { root, seenFrom } }: Checkout): readonly HeldPath[] {
  if (seenFrom === undefined || pathInside(root, seenFrom.folder) === '') return [];
  const { top, folder } = seenFrom;
  const options = ['--porcelain', '-z', '--no-renames', '--untracked-files=all', '--ignored'];
  const listed = existsSync(folder) ? listedByGit(folder, 'status', ...options, '.') : [];
  return listed.flatMap((line) => {
    const copy = join(top, line.slice('XY '.length));
    const path = relativeWithSlashes(folder, copy);
    if (!path.endsWith('.md') && path !== SCHEMA_PATH) return [];
    if (readText(copy) === readText(join(root, path))) return [];
    const message = `changed in this worktree, but wn reads only ${join(root, path)}`;
    return [
      heldPath('other_worktree', path, {
        message,
        repair: 'make the change there, and undo it here',
      }),
    ];
  });
}
