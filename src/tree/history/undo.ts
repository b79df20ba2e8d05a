/**
 * Undoes changes by compensating commits. By default, this is the newest change of this device that
 * is still in effect. The log itself records undos: the message of an undo names the undone commit
 * (`undoMessage.ts`), and an undo that is itself undone doesn't count. `inverse.ts` undoes single
 * operations. Strong commits aren't undone here.
 */
import { changesWorknodes, stampedOps } from '../../core/model/commit.js';
import { WnError } from '../../core/errors.js';
import type { CommitId } from '../../core/model/ids.js';
import { autosaveRunOf, isInRun, type CommitRange } from './autosaveRuns.js';
import {
  commitKey,
  commitsInRange,
  commitsNewestFirst,
  commitsOfChange,
  frontierNow,
  type CommitRef,
  type CommitRefWithRecord,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { isTagCommit, moveInCommit } from '../../repo/tags/api.js';
import { restampFutureCommits } from '../commit/clockAhead.js';
import { onlyRecordsJobs } from './jobRecords.js';
import { keepingFiles } from './keepFiles.js';
import type { Op } from '../../core/model/op.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { isKeepingCommit } from '../commit/keepEdited.js';
import { inverseOf, type ChooseFreePath, type NotUndonePart } from './inverse.js';
import { storeHiddenVersions, withReopenedVersions } from './reopenedVersions.js';
import { commitsUndoneBy, isUndo, shortCommitId, undoMessage } from './undoMessage.js';
import type { CommitOutcome, WorkCopy } from '../commit/workCopy.js';

export interface UndoOutcome extends CommitOutcome {
  readonly undone: CommitId;
  /** The position of that commit. */
  readonly ref: CommitRef;
  /** Parts that were changed again since; those stay as they are. */
  readonly notUndone: readonly NotUndonePart[];
}

export interface UndoOptions {
  /** Leaves the files on disk as they are. */
  readonly keepsFiles?: boolean;
  readonly freePath?: ChooseFreePath;
  /** Sees what the undo is about to do, outside of the lock. If it throws, nothing changes. */
  readonly confirm?: (undone: CommitRef, ops: readonly Op[]) => Promise<void>;
}

/**
 * Undoes `chosen`, or the newest change of this device if that is null. Throws `not_found` if there
 * is none, `invalid` for a commit that is undone or never counted.
 */
export function undo(
  work: WorkCopy,
  chosen: CommitRef | null,
  options: UndoOptions = {},
): Promise<UndoOutcome> {
  const { replica } = work;
  const whole =
    chosen === null ? null : (commitsOfChange(replica.history, chosen).at(-1) ?? chosen);
  return undoTarget(work, options, () => targetOf(replica, whole, 'change'));
}

/** Like `undo`, for the whole run of autosaves. Throws `invalid` if the commit isn't an autosave. */
export function undoRun(
  work: WorkCopy,
  chosen: CommitRef | null,
  options: UndoOptions = {},
): Promise<UndoOutcome> {
  const { replica } = work;
  return undoTarget(work, options, () =>
    runTargetOf(replica, chosen ?? targetOf(replica, null, 'change').ref),
  );
}

/** Undoes the newest undo of this device. Throws `not_found`. */
export function redo(work: WorkCopy, options: UndoOptions = {}): Promise<UndoOutcome> {
  return undoTarget(work, options, () => targetOf(work.replica, null, 'undo'));
}

/**
 * The change that `wn undo` takes back by default: this device's newest one that isn't undone. Without
 * `countsJobs`, it passes over the commits that only record jobs.
 */
export function newestUndoableChange(
  replica: Replica,
  countsJobs = false,
): CommitRefWithRecord | null {
  for (const commit of ownCommits(replica))
    if (commit.stands === 'change' && (countsJobs || !onlyRecordsJobs(replica, commit)))
      return commit;
  return null;
}

interface Target {
  readonly ref: CommitRef;
  /** For a run: the commits to undo, oldest first. `ref` is the last of them. */
  readonly run?: readonly CommitRef[];
}

async function undoTarget(
  work: WorkCopy,
  { keepsFiles = false, confirm, freePath }: UndoOptions,
  find: () => Target,
): Promise<UndoOutcome> {
  const { replica } = work;
  await restampFutureCommits(work);
  const target = find();
  const commit = (): Promise<UndoOutcome> => commitInverse(work, target, find, freePath);
  if (!keepsFiles && confirm === undefined) return commit();
  const { ops } = inverseOf(replica, target.run ?? commitsOfChange(replica.history, target.ref));
  await confirm?.(target.ref, ops);
  return keepsFiles ? keepingFiles(work, ops, commit) : commit();
}

async function commitInverse(
  work: WorkCopy,
  { ref, run }: Target,
  find: () => Target,
  freePath: ChooseFreePath | undefined,
): Promise<UndoOutcome> {
  const { replica } = work;
  const id = replica.history.record(ref)?.id ?? '';
  let notUndone: readonly NotUndonePart[] = [];
  const commits = run ?? commitsOfChange(replica.history, ref);
  const hidden = await storeHiddenVersions(replica, commits);
  const committed = await work.change(undoMessage(replica, ref, run), (draft) => {
    // Found again under the lock: another process may have committed meanwhile.
    const target = find();
    if (target.ref.log !== ref.log || target.ref.seq !== ref.seq) {
      throw new WnError('busy', 'another wn process has just committed here', {
        safe: 'nothing was changed',
        hint: say`look at ${wn('log')}, and run the command again`,
      });
    }
    draft.takesSecrets = true;
    const inverse = inverseOf(replica, target.run ?? commits, { freePath });
    for (const op of withReopenedVersions(replica, inverse.ops, hidden)) draft.add(op);
    notUndone = inverse.notUndone;
  });
  return { ...committed, undone: id, ref, notUndone };
}

function targetOf(replica: Replica, wished: CommitRef | null, kind: 'change' | 'undo'): Target {
  const hlc = wished === null ? null : (replica.history.record(wished)?.hlc ?? null);
  for (const commit of ownCommits(replica)) {
    const here = commit.log === wished?.log && commit.seq === wished.seq;
    if (here && commit.stands === 'void') throw alreadyUndone(commit);
    const isNewest = wished === null && commit.stands === kind;
    if (isNewest && !onlyRecordsJobs(replica, commit)) return { ref: commit };
    if (hlc !== null && commit.record.hlc <= hlc) break;
  }
  if (wished !== null) return { ref: checkedTarget(replica, wished) };
  const [what, hint] =
    kind === 'change'
      ? [
          'undo',
          say`to take back another commit, name it: ${wn('undo', ['COMMIT'])}; see ${wn('log')}`,
        ]
      : ['redo', say`a redo takes back the newest undo; see ${wn('log')}`];
  const message = `nothing to ${what}: this device has no ${kind} to take back`;
  throw new WnError('not_found', message, { hint });
}

function runTargetOf(replica: Replica, within: CommitRef): Target {
  const { history } = replica;
  const whole = autosaveRunOf(replica, checkedTarget(replica, within));
  const record = history.record(within)!;
  if (whole === null) {
    const name = shortCommitId(record.id);
    throw new WnError('invalid', `${name} isn’t an autosave, so it belongs to no run`, {
      safe: 'nothing was changed',
      hint: say`to take back this commit alone: ${wn('undo', [name])}`,
    });
  }
  const start = history.record({ log: whole.log, seq: whole.first })!.hlc;
  const undone = new Set<string>();
  for (const commit of ownCommits(replica)) {
    if (commit.record.hlc < start) break;
    if (commit.stands !== 'void') continue;
    for (const part of commitsOfChange(history, commit)) undone.add(commitKey(part));
  }
  const run = commitsInRange(whole).filter((ref) => !undone.has(commitKey(ref)));
  const ref = run.at(-1);
  if (ref === undefined) throw alreadyUndone({ ...within, record });
  return { ref, run };
}

function alreadyUndone({ record }: CommitRefWithRecord): WnError {
  return new WnError('invalid', `${shortCommitId(record.id)} is undone already`, {
    safe: 'nothing was changed',
    hint: say`to have it back: ${wn('redo')}, or ${wn('undo')} the commit that undid it`,
  });
}

function checkedTarget(replica: Replica, ref: CommitRef): CommitRef {
  const { name } = moveInCommit(replica, ref) ?? {};
  if (name !== undefined) {
    throw new WnError('invalid', `that commit moves the tag ${name}, and changes no file`, {
      safe: 'nothing was changed',
      hint: say`to see the places to which you can move it back: ${wn('tag', { show: true }, [name])}`,
    });
  }
  if (isTagCommit(replica, ref)) {
    throw new WnError('invalid', 'that commit is part of a purge, which can’t be undone', {
      safe: 'nothing was changed',
    });
  }
  if (replica.history.record(ref)?.state === 'live') return ref;
  throw new WnError('invalid', 'that commit is void, so there is nothing to undo', {
    safe: 'nothing was changed',
  });
}

interface OwnCommit extends CommitRefWithRecord {
  /** `void`: undone, or an undo that is undone. */
  readonly stands: 'change' | 'undo' | 'void';
}

/** Changes of this device that affect worknodes, and undos of them, newest first. */
function* ownCommits(replica: Replica): Iterable<OwnCommit> {
  const { history, device } = replica;
  const own = [...frontierNow(history)].filter(([log]) => history.log(log)?.dev === device);
  const undone: CommitRange[] = [];
  for (const commit of commitsNewestFirst(history, new Map(own))) {
    if (
      commit.record.part ||
      commit.record.state !== 'live' ||
      !changesWorknodes(history.commit(commit))
    )
      continue;
    if (isTagCommit(replica, commit)) continue;
    if (isDeduplication(replica, commit) || isKeepingCommit(replica, commit)) continue;
    const isVoid = undone.some((range) => isInRun(range, commit));
    if (!isVoid) undone.push(...commitsUndoneBy(replica, commit));
    const stands = isVoid ? 'void' : isUndo(replica, commit) ? 'undo' : 'change';
    yield { ...commit, stands };
  }
}

/**
 * Whether a commit only removes text that equal concurrent edits had duplicated. Early versions of
 * wn made such commits automatically, so `wn undo` skips them. All their ops are text ops with
 * `instead`.
 */
function isDeduplication({ history, fold }: Replica, ref: CommitRef): boolean {
  const commit = history.commit(ref);
  const ops = stampedOps(commit, fold.groups.of(commit)).map(({ op }) => op);
  return ops.length > 0 && ops.every((op) => op.op === 'text' && (op.instead?.length ?? 0) > 0);
}
