/** Says in words what a trigger does, for `wn status`, the lists of jobs and the board. */
import { authorText, deviceAndMember } from '../../app/results/authorship.js';
import { countWithNoun } from '../../app/results/counted.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { showWallTime } from '../../core/model/hlc.js';
import { say, type UserText } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { Replica } from '../../repo/replica.js';
import { listTriggers } from '../../tree/history/triggerRuns.js';
import { workerCommandFor } from '../client/explainWaits.js';
import { shownJob } from '../client/findByName.js';
import { entryAuthorHadExecuteRight, submitterOf, type LoadedJob } from '../client/load.js';
import { isFinished, type JobState } from '../model/job.js';
import { triggerWaitText } from '../model/scheduling.js';
import { diffSinceApproval, headsAmong, shortIdOf } from './revisions.js';
import { isUnderWay, judgeTrigger, lastRunOf, type TriggerVerdict } from './verdict.js';
import { capsInForce } from '../../app/rights/chains.js';
import { CapHolderLookup, holderText } from '../../app/rights/holders.js';
import { showId } from '../../core/model/ids.js';
import { capAllowsFileChanges } from '../../repo/author.js';
import { isTrigger, type LoadedTrigger } from '../client/triggerFile.js';

export interface TriggerStatus {
  readonly trigger: string;
  readonly state: TriggerVerdict['is'] | 'stopped';
  readonly lastRun: { readonly job: string; readonly state: JobState } | null;
  /** The commits that wait for an approval. */
  readonly unapproved?: readonly string[];
  /** What happens next, or what the trigger waits for. */
  readonly next: UserText;
}

export interface TriggerStatusOptions {
  /** The time of the last exchange with any remote. */
  readonly syncedMs?: number;
  readonly showTime?: (iso: string) => string;
}

/** A worker starts a run within a second. One that hasn't done so in this time is missing. */
const OVERDUE_MS = 60_000;

/** Leaves out the cancelled ones. */
export async function triggerStatuses(
  replica: Replica,
  options?: TriggerStatusOptions,
): Promise<readonly TriggerStatus[]> {
  const statuses: TriggerStatus[] = [];
  for (const { node } of listTriggers(replica)) {
    const found = shownJob(replica, node);
    if (isTrigger(found) && !isFinished(found.job))
      statuses.push(await triggerStatus(replica, found, options));
  }
  return statuses.sort((a, b) => (a.trigger < b.trigger ? -1 : 1));
}

export async function triggerStatus(
  replica: Replica,
  found: LoadedTrigger,
  { syncedMs = 0, showTime = (iso) => iso }: TriggerStatusOptions = {},
): Promise<TriggerStatus> {
  const { name, trigger, submittedMs } = found.job;
  const last = lastRunOf(replica, found);
  const known = { trigger: name, lastRun: last && { job: last.job.name, state: last.job.state } };
  if (isFinished(found.job) || found.refusal !== null)
    return { ...known, state: 'stopped', next: whyStopped(replica, found) };
  const verdict = await judgeTrigger(replica, found);
  const saying = (next: UserText): TriggerStatus => ({ ...known, state: verdict.is, next });
  const noWorker = say`no worker had started it at the last sync; it needs a worker and anchors that are newer than wn 0.10; to start a worker: ${workerCommandFor(found.job)}`;
  if (
    last?.job.state === 'queued' &&
    last.job.attempt === 0 &&
    last.job.submittedMs + OVERDUE_MS < syncedMs
  )
    return saying(noWorker);
  switch (verdict.is) {
    case 'idle': {
      const gone = trigger.paths.filter((path) => path !== '' && replica.view.entry(path) === null);
      const waits = `the next run waits ${triggerWaitText(trigger)}`;
      if (gone.length === 0) return saying(waits);
      return saying(
        say`${waits}, but nothing is at ${firstFew(gone)} any more; to watch other paths, submit it again after: ${wn('job cancel', [name])}`,
      );
    }
    case 'unknown':
      return saying(say`${verdict.why}; to fetch what is missing: ${wn('sync')}`);
    case 'conflict': {
      const { paths } = verdict;
      const choose = wn('conflicts', paths.length === 1 ? [workspacePath(paths[0]!)] : []);
      return saying(
        say`a conflict in ${firstFew(paths)} blocks the next run; to choose: ${choose}`,
      );
    }
    case 'unapproved': {
      const unapproved = [...new Set(verdict.waiting.map(({ ref }) => shortIdOf(replica, ref)))];
      const authors = new Set(
        verdict.waiting.map(({ author }) => authorText(deviceAndMember(replica, author))),
      );
      const what = `${countWithNoun(unapproved.length, 'commit')} by ${firstFew([...authors])}`;
      const [head, ...more] = headsAmong(replica, verdict.commits);
      const approve = wn('job approve', [name, head!, ...more]);
      const how = say`to read the changes: ${diffSinceApproval(replica, found, verdict.commits)}; to approve, with the right execute: ${approve}`;
      return { ...saying(say`the next run waits for an approval of ${what}; ${how}`), unapproved };
    }
    case 'due': {
      const { atMs, commits } = verdict;
      if (atMs > found.readMs)
        return saying(`the next run is due at ${showTime(showWallTime(atMs))}`);
      if (isUnderWay(replica, last)) return saying('another run follows');
      const sinceMs = Math.max(
        atMs,
        submittedMs,
        commits.at(-1)?.timeMs ?? 0,
        endedMs(replica, last),
      );
      return saying(
        sinceMs + OVERDUE_MS < syncedMs
          ? say`a run is due, but ${noWorker}`
          : say`a run is due; for its result: ${wn('sync')}`,
      );
    }
  }
}

function endedMs({ strong }: Replica, run: LoadedJob | null): number {
  return run?.decidedAt == null ? 0 : strong.history.commit(run.decidedAt).timeMs;
}

function whyStopped(replica: Replica, { node, job, refusal, readMs }: LoadedTrigger): UserText {
  const again = say`to start it again: ${wn('job retry', [job.name])}`;
  if (isFinished(job)) return say`it was cancelled; ${again}`;
  const author = submitterOf(replica, node);
  if (author === null || entryAuthorHadExecuteRight(replica, node, { author, timeMs: readMs }))
    return say`it has stopped, because ${refusal!}; ${again}`;
  const owner = authorText(deviceAndMember(replica, author));
  return say`it has stopped, because its owner ${owner} no longer has the right execute; to take it over, submit it again after: ${wn('job cancel', [job.name])}`;
}

/** The members and tickets whose commits would wait for an approval. */
export function writersWithoutExecute(
  replica: Replica,
  { node, readMs }: LoadedJob,
): readonly string[] {
  const holders = new CapHolderLookup(replica);
  const names = capsInForce(replica)
    .filter((signed) => capAllowsFileChanges(signed))
    // It only lets devices in, and never commits.
    .filter(({ cap }) => holders.kindOf(cap.aud) !== 'recovery')
    .filter(
      ({ cap }) => !entryAuthorHadExecuteRight(replica, node, { author: cap.aud, timeMs: readMs }),
    )
    .map(
      ({ cap, id }) =>
        deviceAndMember(replica, cap.aud).member ??
        holderText({ ...holders.show(cap.aud), cap: showId(id) }),
    );
  return [...new Set(names)].sort();
}

/** The trigger's line in `wn status`. */
export function triggerLine(status: TriggerStatus): UserText {
  return say`trigger ${status.trigger}: ${triggerText(status)}`;
}

export function triggerText({ lastRun, next }: TriggerStatus): UserText {
  if (lastRun === null) return next;
  const { job, state } = lastRun;
  const how =
    state === 'failed' || state === 'succeeded'
      ? `has ${state}`
      : `${isFinished(lastRun) ? 'was' : 'is'} ${state}`;
  const logs = state === 'failed' ? say` (${wn('job logs', [job])})` : '';
  return say`${job} ${how}${logs}; ${next}`;
}
