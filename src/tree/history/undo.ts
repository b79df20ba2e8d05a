/**
 * Undoes changes by compensating commits. By default, this is the newest change of this device that
 * is still in effect. The log itself records undos: the message of an undo names the undone commit,
 * and an undo that is itself undone doesn't count. `inverse.ts` undoes single operations. Strong
 * commits aren't undone here.
 */
import { changesWorknodes, stampedOps } from '../../core/model/commit.js';
import { WnError } from '../../core/errors.js';
import { showId, type CommitId } from '../../core/model/ids.js';
import {
  autosaveRunOf,
  commitsOfRun,
  isAutosave,
  isInRun,
  type AutosaveRun,
} from './autosaveRuns.js';
import { commitsOfChange } from '../../repo/history/change.js';
import {
  frontierNow,
  commitsNewestFirst,
  type CommitRefWithRecord,
} from '../../repo/history/frontier.js';
import { commitKey, type CommitRef } from '../../repo/history/history.js';
import { commitByPrefix } from '../../repo/idPrefix.js';
import type { Replica } from '../../repo/replica.js';
import { moveInCommit } from '../../repo/tags/moves.js';
import { restampFutureCommits } from '../commit/clockAhead.js';
import { isKeepingCommit } from '../commit/keepEdited.js';
import { inverseOf, type NotUndonePart } from './inverse.js';
import type { CommitOutcome, WorkCopy } from '../commit/workCopy.js';

export interface UndoOutcome extends CommitOutcome {
  readonly undone: CommitId;
  /** Parts that were changed again since; those stay as they are. */
  readonly notUndone: readonly NotUndonePart[];
}

/**
 * Undoes `chosen`, or the newest change of this device if that is null. Throws `not_found` if there
 * is none, `invalid` for a commit that is undone or never counted.
 */
export function undo(work: WorkCopy, chosen: CommitRef | null): Promise<UndoOutcome> {
  const { replica } = work;
  const whole =
    chosen === null ? null : (commitsOfChange(replica.history, chosen).at(-1) ?? chosen);
  return undoTarget(work, () => targetOf(replica, whole, 'change'));
}

/** Like `undo`, for the whole run of autosaves. Throws `invalid` if the commit isn't an autosave. */
export function undoRun(work: WorkCopy, chosen: CommitRef | null): Promise<UndoOutcome> {
  const { replica } = work;
  return undoTarget(work, () =>
    runTargetOf(replica, chosen ?? targetOf(replica, null, 'change').ref),
  );
}

/** Undoes the newest undo of this device. Throws `not_found`. */
export function redo(work: WorkCopy): Promise<UndoOutcome> {
  return undoTarget(work, () => targetOf(work.replica, null, 'undo'));
}

/** The change that `wn undo` takes back by default: this device's newest one that isn't undone. */
export function newestUndoableChange(replica: Replica): CommitRefWithRecord | null {
  for (const commit of ownCommits(replica)) if (commit.stands === 'change') return commit;
  return null;
}

interface Target {
  readonly ref: CommitRef;
  /** For a run: the commits to undo, oldest first. `ref` is the last of them. */
  readonly run?: readonly CommitRef[];
  /** This device's later commits that cancel each other out, by `commitKey`. */
  readonly neutral: ReadonlySet<string>;
}

async function undoTarget(work: WorkCopy, find: () => Target): Promise<UndoOutcome> {
  const { replica } = work;
  await restampFutureCommits(work);
  const { ref, run } = find();
  const id = replica.history.record(ref)?.id ?? '';
  let notUndone: readonly NotUndonePart[] = [];
  const committed = await work.change(undoMessage(replica, ref, id, run), (draft) => {
    // Found again under the lock: another process may have committed meanwhile.
    const target = find();
    if (target.ref.log !== ref.log || target.ref.seq !== ref.seq) {
      throw new WnError('busy', 'another wn process has just committed here', {
        hint: 'nothing was changed; look at wn log, and run the command again',
      });
    }
    const commits = target.run ?? commitsOfChange(replica.history, ref);
    const inverse = inverseOf(replica, commits, target.neutral);
    for (const op of inverse.ops) draft.add(op);
    notUndone = inverse.notUndone;
  });
  return { ...committed, undone: id, notUndone };
}

function targetOf(replica: Replica, wished: CommitRef | null, kind: 'change' | 'undo'): Target {
  const hlc = wished === null ? null : (replica.history.record(wished)?.hlc ?? null);
  const since: OwnCommit[] = [];
  for (const commit of ownCommits(replica)) {
    const here = commit.log === wished?.log && commit.seq === wished.seq;
    if (here && commit.stands === 'void') throw alreadyUndone(commit);
    if (wished === null && commit.stands === kind)
      return { ref: commit, neutral: cancellingCommits(replica, since) };
    if (hlc !== null && commit.record.hlc <= hlc) break;
    since.push(commit);
  }
  if (wished !== null)
    return { ref: checkedTarget(replica, wished), neutral: cancellingCommits(replica, since) };
  const what = kind === 'change' ? 'undo' : 'redo';
  throw new WnError(
    'not_found',
    `nothing to ${what}: this device has no ${kind === 'change' ? 'change' : 'undo'} to take back`,
    {
      hint:
        kind === 'change'
          ? 'to take back another commit, name it: wn undo COMMIT; see wn log'
          : 'a redo takes back the newest undo; see wn log',
    },
  );
}

function runTargetOf(replica: Replica, within: CommitRef): Target {
  const { history } = replica;
  const whole = autosaveRunOf(replica, checkedTarget(replica, within));
  const record = history.record(within)!;
  if (whole === null) {
    const name = shortCommitId(record.id);
    throw new WnError('invalid', `${name} isn’t an autosave, so it belongs to no run`, {
      hint: `nothing was changed; to take back this commit alone: wn undo ${name}`,
    });
  }
  const start = history.record({ log: whole.log, seq: whole.first })!.hlc;
  const since: OwnCommit[] = [];
  for (const commit of ownCommits(replica)) {
    if (commit.record.hlc < start) break;
    since.push(commit);
  }
  const neutral = cancellingCommits(replica, since);
  const run = commitsOfRun(whole).filter((ref) => !neutral.has(commitKey(ref)));
  const ref = run.at(-1);
  if (ref === undefined) throw alreadyUndone({ ...within, record });
  return { ref, run, neutral };
}

/** Commits that cancel each other out: each undone one, and the one that undid it. */
function cancellingCommits(replica: Replica, since: readonly OwnCommit[]): ReadonlySet<string> {
  const names = new Set(since.map((commit) => commit.name));
  const neutral = since.filter(
    ({ stands, undoes }) => stands === 'void' || (undoes !== null && names.has(undoes)),
  );
  const commits = neutral.flatMap((commit) => commitsOfChange(replica.history, commit));
  return new Set(commits.map(commitKey));
}

function alreadyUndone({ record }: CommitRefWithRecord): WnError {
  return new WnError('invalid', `${shortCommitId(record.id)} is undone already`, {
    hint: 'nothing was changed; to have it back: wn redo, or wn undo the commit that undid it',
  });
}

function checkedTarget(replica: Replica, ref: CommitRef): CommitRef {
  const { name } = moveInCommit(replica, ref) ?? {};
  if (name !== undefined) {
    throw new WnError('invalid', `that commit moves the tag ${name}, and changes no file`, {
      hint: `nothing was changed; to see the places to which you can move it back: wn tag --show ${name}`,
    });
  }
  if (replica.history.record(ref)?.state === 'live') return ref;
  throw new WnError('invalid', 'that commit is void, so there is nothing to undo', {
    hint: 'nothing was changed',
  });
}

interface OwnCommit extends CommitRefWithRecord {
  /** The first characters of its id. */
  readonly name: string;
  /** The name of the commit that this one undoes; null if it isn't an undo. */
  readonly undoes: string | null;
  /** `void`: undone, or an undo that is undone. */
  readonly stands: 'change' | 'undo' | 'void';
}

/** Changes of this device that affect worknodes, and undos of them, newest first. */
function* ownCommits(replica: Replica): Iterable<OwnCommit> {
  const { history, device } = replica;
  const own = [...frontierNow(history)].filter(([log]) => history.log(log)?.dev === device);
  const undone = new Set<string>();
  const undoneRuns: AutosaveRun[] = [];
  for (const commit of commitsNewestFirst(history, new Map(own))) {
    if (
      commit.record.part ||
      commit.record.state !== 'live' ||
      !changesWorknodes(history.commit(commit))
    )
      continue;
    if (moveInCommit(replica, commit) !== null) continue;
    if (isDeduplication(replica, commit) || isKeepingCommit(replica, commit)) continue;
    const name = shortCommitId(commit.record.id);
    const undoes = undoTargetPrefix(replica, commit);
    const isVoid = undone.has(name) || undoneRuns.some((run) => isInRun(run, commit));
    if (undoes !== null && !isVoid) {
      undone.add(undoes);
      const run = undoneRunOf(replica, commit);
      if (run !== null) undoneRuns.push(run);
    }
    const stands = isVoid ? 'void' : isUndo(replica, commit) ? 'undo' : 'change';
    yield { ...commit, name, undoes, stands };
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

/** Whether a commit is an undo. An undo of an undo is a redo, and counts as a change. */
function isUndo(replica: Replica, ref: CommitRef): boolean {
  let undos = 0;
  for (let at: CommitRef | null = ref; at !== null; undos += 1) {
    const target = undoTargetPrefix(replica, at);
    if (target === null) break;
    at = commitByPrefix(replica.history, target);
  }
  return undos % 2 === 1;
}

const NAME_CHARS = 10;

export function shortCommitId(id: CommitId): string {
  return showId(id).slice(0, NAME_CHARS);
}

const MESSAGE = /^undo ([0-9a-hjkmnp-tv-z]{10})(?:: |$)/;
const PREFIXES = /^(?:undo [0-9a-hjkmnp-tv-z]{10}(?:: |$))+/;

const RUN_MESSAGE = /^undo (\w{10}): \d+ autosaves from (\w{10})$/;

function undoMessage(
  replica: Replica,
  ref: CommitRef,
  id: CommitId,
  run: readonly CommitRef[] = [],
): string {
  const name = `undo ${shortCommitId(id)}`;
  const saves = run.flatMap((one) => replica.history.record(one) ?? []).filter(({ part }) => !part);
  if (saves.length > 1) {
    return `${name}: ${saves.length} autosaves from ${shortCommitId(saves[0]!.id)}`;
  }
  const [first = ''] = commitMessageOf(replica, ref).split('\n');
  const about = withoutUndoPrefixes(first);
  return about === '' ? name : `${name}: ${about}`;
}

/** The autosaves that a commit takes back together. Null for any other undo. */
function undoneRunOf(replica: Replica, undoing: CommitRef): AutosaveRun | null {
  const names = RUN_MESSAGE.exec(commitMessageOf(replica, undoing))?.slice(1) ?? [];
  const [last, first] = names.map((name) => commitByPrefix(replica.history, name));
  // A redo repeats the end of the message, but names the undo.
  if (last == null || first?.log !== last.log || !isAutosave(replica, last)) return null;
  return { log: last.log, first: first.seq, last: last.seq };
}

/** A message without its `undo` prefixes. */
export function withoutUndoPrefixes(message: string): string {
  return message.replace(PREFIXES, '');
}

/** The beginning of the id of the commit that this one undoes; null if it isn't an undo. */
export function undoTargetPrefix(replica: Replica, ref: CommitRef): string | null {
  return MESSAGE.exec(commitMessageOf(replica, ref))?.[1] ?? null;
}

export function commitMessageOf({ history, fold }: Replica, ref: CommitRef): string {
  const groups = fold.groups.of(history.commit(ref));
  return groups.find((group) => typeof group?.msg === 'string')?.msg ?? '';
}
