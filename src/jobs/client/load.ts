/**
 * Reads jobs from the workspace's files. A job runs only if the device that committed it has the
 * `execute` right. The whole submission is the value of a single field, `run`, so that nobody can
 * change one part and have the job run with the submitter's right.
 */
import { basename } from 'node:path';
import { capPermits } from '../../caps/verdict.js';
import { hlcMs, stampLog, stampTime } from '../../core/model/hlc.js';
import { showId, type DeviceId, type NodeId, parseId } from '../../core/model/ids.js';
import { JOB_SPEC_FIELD } from '../../core/model/jobFiles.js';
import { isJobsFolder } from '../../tree/history/jobRecords.js';
import { pathKey, shownFieldAt, type ShownField } from '../../crdt/registry.js';
import {
  childJobName,
  isFinished,
  JOBS_FOLDER,
  JOB_STATES,
  type JobRunState,
  type Job,
  type JobSpec,
  type JobState,
  type WakeCondition,
  type FailedPredecessor,
} from '../model/job.js';
import { commitOfStamp } from '../../repo/history/api.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { STRONG_LOG_ID, type StrongField } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import type { ViewEntry } from '../../repo/view.js';
import { parseDate } from '../../tree/fields/dates.js';
import { toFieldValue, isList, isMap, toJson, type FieldValue } from '../../tree/fields/field.js';
import { deviceNameOrShortKey, deviceIdAndName } from '../../app/results/authorship.js';
import { claimOn } from '../../app/group/requests/claimsHere.js';
import {
  isCount,
  isStringList,
  isStringMap,
  NO_SPEC,
  parseSpec,
  type FieldReader,
} from './parseSpec.js';
import { orNull } from '../../core/errors.js';

/** Limits the search for output files: a member could write any number of attempts into a job. */
const JOB_ATTEMPTS_MAX = 100_000;
export const JOB_EXTENSION = '.md';

/** Anchors send this sentence to their workers, which compare it. */
export const NOT_UNDERSTOOD = 'it can’t be understood';

export const PROGRESS_FIELDS = [
  'state',
  'attempt',
  'failures',
  'lost',
  'due',
  'question',
  'until',
] as const;

export interface LoadedJob {
  readonly node: NodeId;
  readonly path: string;
  readonly job: Job;
  /**
   * The index of the last entry of the strong log that wrote the job's `state`. Null if the
   * consensus group doesn't own that field.
   */
  readonly decidedAt: number | null;
  /** The time at which the job was read, by the wall clock. */
  readonly readMs: number;
  /** The reason why no worker runs this job. Null if workers may run it. */
  readonly refusal: string | null;
}

export function jobPath(name: string): string {
  return `${JOBS_FOLDER}/${name}${JOB_EXTENSION}`;
}

export function* loadJobs(replica: Replica, which: 'all' | 'open' = 'all'): Generator<LoadedJob> {
  for (const entry of replica.view.children(JOBS_FOLDER) ?? []) {
    if (which === 'open' && hasJobEnded(replica, entry.node)) continue;
    const found = jobAt(replica, entry);
    if (found !== null) yield found;
  }
}

/** The name of the job whose file this is. Null for another file. */
export function jobNameOfNode({ view }: Replica, node: NodeId): string | null {
  const path = view.pathOf(node) ?? '';
  const name = basename(path, JOB_EXTENSION);
  return path === jobPath(name) ? name : null;
}

export function findJob(replica: Replica, name: string): LoadedJob | null {
  const entry = replica.view.entry(jobPath(name));
  return entry === null ? null : jobAt(replica, entry);
}

/** Also finds a job that was cleared away. */
export function jobOfNode(replica: Replica, node: NodeId): LoadedJob | null {
  const name = replica.view.record(node).created?.name;
  if (name === undefined) return null;
  return jobAt(replica, { node, name, path: `${JOBS_FOLDER}/${name}`, type: 'file' });
}

/** Null if there is no job, or if workers may not run it. */
export function runnableJob(found: LoadedJob | null): Job | null {
  return found?.refusal === null ? found.job : null;
}

/**
 * True if the worknode has the state of a job that has ended. Much quicker than reading the job.
 */
export function hasJobEnded(replica: Replica, node: NodeId): boolean {
  return isFinished({ state: parseState(readJobField(replica, node, 'state')) });
}

/** True from the cancellation on, also while a worker still runs the job. */
export function isJobCancelled(replica: Replica, node: NodeId): boolean {
  const state = readJobField(replica, node, 'state');
  return state === 'cancelled' || state === 'cancelling';
}

/** Null if the file isn't a job. */
export function jobAt(
  replica: Replica,
  { node, name, path, type }: Omit<ViewEntry, 'united'>,
): LoadedJob | null {
  if (type !== 'file' || !name.endsWith(JOB_EXTENSION)) return null;
  const { created } = replica.view.record(node);
  const readField: FieldReader = (key) => readJobField(replica, node, key);
  const run = readField(JOB_SPEC_FIELD);
  if (!isMap(run)) return null;
  const spec = parseSpec(run);
  const course = parseProgress(readField);
  const jobName = name.slice(0, -JOB_EXTENSION.length);
  const hasBegun = course.state !== 'queued' && !isFinished(course);
  const wake =
    hasBegun && spec?.script != null
      ? parseWakeCondition(readField, { name: jobName, attempt: course.attempt })
      : null;
  // Built in one literal to save memory: V8 gives each extended copy its own hidden class of 0.6
  // KB.
  const job = {
    id: showId(node),
    name: jobName,
    ...(spec ?? NO_SPEC),
    ...course,
    submittedMs: created === null ? 0 : hlcMs(stampTime(created.at)),
    claimed: claimOn(replica, node) !== null,
    wake,
    woken: wake !== null && isWoken(replica, node, course, wake),
    isOrphaned: isOrphaned(replica, node, spec?.parent ?? null, course),
    failedBefore: course.state === 'queued' ? failedPredecessor(replica, spec?.after ?? {}) : null,
  };
  const refusal = spec === null ? NOT_UNDERSTOOD : whyNotRunnable(replica, node, job);
  return {
    node,
    path,
    job,
    refusal,
    readMs: replica.ports.clock.wallMs(),
    decidedAt: decidedAt(replica, node),
  };
}

/**
 * Reads an unclaimed job from its fields alone, for a copy that lacks its file. Doesn't know whether
 * an answer or another job has woken it. Null if the fields aren't those of a job.
 */
export function jobFromFields(
  node: NodeId,
  name: string,
  submittedMs: number,
  readField: FieldReader,
): Job | null {
  const run = readField(JOB_SPEC_FIELD);
  const spec = isMap(run) ? parseSpec(run) : null;
  if (spec === null) return null;
  const course = parseProgress(readField);
  const wake =
    course.state === 'waiting'
      ? parseWakeCondition(readField, { name, attempt: course.attempt })
      : null;
  return {
    id: showId(node),
    name,
    ...spec,
    ...course,
    submittedMs,
    claimed: false,
    wake,
    woken: false,
    isOrphaned: false,
    failedBefore: null,
  };
}

function isOrphaned(
  replica: Replica,
  node: NodeId,
  parent: JobSpec['parent'],
  { state, attempt }: JobRunState,
): boolean {
  if (parent === null || state !== 'queued' || attempt > 0) return false;
  const above = replica.view.entry(jobPath(parent.name))?.node;
  if (above === undefined || showId(above) !== parent.id) return false;
  if (!isJobCancelled(replica, above)) return false;
  // A job that has ended before was retried by a user, who wants it to run.
  return readJobField(replica, node, 'finished') === null;
}

/** Only the group's word counts, because any writer can edit the file of a job that hasn't started. */
export function failedPredecessor(replica: Replica, after: Job['after']): FailedPredecessor | null {
  for (const [name, id] of Object.entries(after)) {
    const node = replica.view.entry(jobPath(name))?.node;
    const at = node === undefined || showId(node) !== id ? null : decidedAt(replica, node);
    if (at === null) continue;
    const state = parseState(readJobField(replica, node!, 'state'));
    if (isFinished({ state }) && state !== 'succeeded') return { name, state, decidedAt: at };
  }
  return null;
}

function decidedAt(replica: Replica, node: NodeId): number | null {
  const state = decidedField(replica, node, 'state');
  return state?.released === null ? state.index : null;
}

/** True if the group has changed the job's state since it was read. */
export function hasJobStateChanged(replica: Replica, found: LoadedJob): boolean {
  return decidedAt(replica, found.node) !== found.decidedAt;
}

export function decidedField(
  { view }: Replica,
  node: NodeId,
  key: string,
): StrongField | undefined {
  return view.record(node).strong?.fields.get(pathKey([key]));
}

/** A field of the job's file. Null if it is missing. */
export function readJobField({ view }: Replica, node: NodeId, key: string): FieldValue {
  const value = shownFieldAt(view.record(node).fields, [key])?.value;
  return value === undefined ? null : toFieldValue(value);
}

/** The device that wrote the job's command. For a run, that is the owner of its trigger. */
export function submitterOf(replica: Replica, job: NodeId): DeviceId | null {
  const spec = readJobField(replica, job, JOB_SPEC_FIELD);
  const node = triggerOfRun((isMap(spec) && parseSpec(spec)) || NO_SPEC) ?? job;
  const run = shownFieldAt(replica.view.record(node).fields, [JOB_SPEC_FIELD]);
  return run === undefined ? null : writerOf(replica, node, run);
}

function triggerOfRun({ runNumber, parent }: JobSpec): NodeId | null {
  return runNumber === null ? null : orNull(() => parseId(parent?.id ?? ''));
}

/** A field that the group has from a device which could execute then, and wasn't revoked since. */
export function trustedField(replica: Replica, node: NodeId, key: string): FieldValue {
  const field = decidedField(replica, node, key);
  if (field?.released !== null) return null;
  const written = { author: field.author, timeMs: hlcMs(stampTime(field.at)) };
  return entryAuthorHadExecuteRight(replica, node, written)
    ? readJobField(replica, node, key)
    : null;
}

function parseWakeCondition(value: FieldReader, job: Pick<Job, 'name' | 'attempt'>): WakeCondition {
  const question = value('question');
  const until = value('until');
  const [files = [], jobs = null, steps = []] = isMap(until)
    ? [until.get('files'), until.get('jobs'), until.get('steps')]
    : [];
  const numbered = isList(steps) ? steps.filter(isCount) : [];
  return {
    question: typeof question === 'string' ? question : null,
    files: isStringList(files) ? files : [],
    jobs: Object.fromEntries([
      ...(isStringMap(jobs) ? jobs : []),
      ...numbered.map((step) => [childJobName(job, step), ''] as const),
    ]),
  };
}

/**
 * True if a waiting script can resume. Skips waits for files: their queries are costly, so only a
 * worker runs them.
 */
function isWoken(
  replica: Replica,
  node: NodeId,
  { dueMs, state }: JobRunState,
  { question, files, jobs }: WakeCondition,
): boolean {
  if (question !== null && answerToCurrentQuestion(replica, node) !== null) return true;
  if (state !== 'waiting') return false;
  const names = Object.keys(jobs);
  if (question === null && files.length === 0 && names.length === 0) return dueMs === null;
  return names.some((name) => {
    const child = replica.view.entry(jobPath(name))?.node;
    const isGone = child === undefined || (jobs[name] !== '' && jobs[name] !== showId(child));
    return isGone || hasJobEnded(replica, child);
  });
}

/**
 * The field in which `wn job answer` notes the question that its user saw. The job may ask another
 * one by the time the answer arrives.
 */
export const ANSWERED_QUESTION_FIELD = 'answer_to';

/** The answer to the question that a job asks now. Null as long as there is none. */
export function answerToCurrentQuestion(replica: Replica, node: NodeId): unknown {
  const { fields } = replica.view.record(node);
  const [question, answer] = ['question', 'answer'].map((key) => shownFieldAt(fields, [key]));
  if (question === undefined || answer === undefined || answer.at <= question.at) return null;
  const seen = shownFieldAt(fields, [ANSWERED_QUESTION_FIELD]);
  // An answer that is newer than this note was written into the file by hand.
  if (seen?.value !== undefined && seen.at > answer.at && seen.value !== question.value)
    return null;
  const value = answer.value === undefined ? null : toJson(toFieldValue(answer.value));
  return value === '' ? null : value;
}

function parseProgress(value: FieldReader): JobRunState {
  const count = (key: string): number => {
    const stored = value(key);
    return isCount(stored) ? Math.min(stored, JOB_ATTEMPTS_MAX) : 0;
  };
  const due = value('due');
  return {
    state: parseState(value('state')),
    attempt: count('attempt'),
    failures: count('failures'),
    lost: count('lost'),
    dueMs: typeof due === 'string' ? parseDate(due) : null,
  };
}

function parseState(value: FieldValue): JobState {
  return JOB_STATES.find((state) => state === value) ?? 'queued';
}

/**
 * Returns the reason why no worker may run the job, or null. The submitter must have the `execute`
 * right now. A worker that wrote the job's progress needed it only at that time, so its right may
 * have expired since, but must not have been revoked. The same holds for the worker that has created
 * a run. A trigger goes on without such a worker's fields (`triggers/progress.ts`).
 */
function whyNotRunnable(
  replica: Replica,
  node: NodeId,
  spec: JobSpec,
  progressFields: readonly string[] = spec.trigger === null ? PROGRESS_FIELDS : ['state'],
): string | null {
  const misplaced = whyMisplaced(replica, node);
  if (misplaced !== null) return misplaced;
  const chain = replica.authority.creationChainOf(node)!;
  const { fields } = replica.view.record(node);
  const check = (key: string, nowMs?: number): string | null => {
    const shown = shownFieldAt(fields, [key]);
    const decided = decidedField(replica, node, key);
    // Refuses a released field, since an ordinary commit could have replaced what the group
    // decided.
    if (decided !== undefined && decided.released !== null) return `its ${key} was released`;
    if (shown === undefined) return null;
    const writer = writerOf(replica, node, shown);
    const atMs = nowMs ?? hlcMs(stampTime(shown.at));
    if (writer !== null && mayExecute(replica, writer, chain, atMs)) return null;
    const { device, deviceName } = deviceIdAndName(replica, writer ?? '');
    const who = writer === null ? 'somebody unknown' : deviceNameOrShortKey(device, deviceName);
    return `its ${key} was written by ${who}, who has no right to execute there`;
  };
  const trigger = triggerOfRun(spec);
  const ofTrigger = trigger && whyNotRunnable(replica, trigger, NO_SPEC, []);
  if (ofTrigger !== null) return `workers refuse its trigger: ${ofTrigger}`;
  const refusal =
    check(JOB_SPEC_FIELD, trigger === null ? replica.ports.clock.wallMs() : undefined) ??
    (isRunFieldOriginal(replica, node) ? null : 'its run field was changed after it was submitted');
  return progressFields.reduce((found, key) => found ?? check(key), refusal);
}

/** The part of a job's refusal that no later right removes. */
export function whyMisplaced(replica: Replica, node: NodeId): string | null {
  const chain = replica.authority.creationChainOf(node);
  if (chain?.length !== 3 || !isJobsFolder(replica, chain[1])) {
    return 'it was made elsewhere and moved here';
  }
  const { created, placed } = replica.view.record(node);
  // Refuses a renamed job, because other jobs may depend on it by its original name.
  return created?.name === placed?.name ? null : `it was made as ${created?.name}`;
}

/** The part of a job's refusal that no retry removes, because it concerns the submission. */
export function whySubmissionIsRefused(replica: Replica, found: LoadedJob): string | null {
  return found.job.command.length === 0
    ? found.refusal
    : whyNotRunnable(replica, found.node, found.job, []);
}

/**
 * Checks that `run` is from the commit that created the job. Otherwise an undo, an adoption or a
 * resolved conflict could run a command with the right of a user who has never seen it.
 */
function isRunFieldOriginal({ view, history }: Replica, node: NodeId): boolean {
  const { created, fields } = view.record(node);
  const run = shownFieldAt(fields, [JOB_SPEC_FIELD]);
  if (created === null || run === undefined) return false;
  if (created.at === run.at) return true;
  const made = commitOfStamp(history, created.at);
  if (made === null || made.log !== stampLog(run.at) || run.at < created.at) return false;
  const next = history.record({ log: made.log, seq: made.seq + 1 });
  return next === null || stampTime(run.at) < next.hlc;
}

/**
 * The device that wrote a field's value. For a strong write, the stamp can't tell that, since two
 * entries can have the same stamp, so this uses the author stored with the field.
 */
function writerOf({ view, history }: Replica, node: NodeId, shown: ShownField): DeviceId | null {
  const log = stampLog(shown.at);
  if (log !== STRONG_LOG_ID) return history.log(log)?.dev ?? null;
  return view.record(node).strong?.fields.get(pathKey(shown.path))?.author ?? null;
}

/** True if the author of an entry could execute jobs in this folder when the entry was made. */
export function entryAuthorHadExecuteRight(
  replica: Replica,
  node: NodeId,
  { author, timeMs }: Pick<SettledEntry, 'author' | 'timeMs'>,
): boolean {
  const chain = replica.authority.creationChainOf(node);
  return author !== null && chain != null && mayExecute(replica, author, chain, timeMs);
}

function mayExecute(
  { authority }: Replica,
  device: DeviceId,
  chain: readonly NodeId[],
  atMs: number,
): boolean {
  for (const { cap } of authority.actingCaps(device, atMs)) {
    if (capPermits(cap, 'execute', chain)) return true;
  }
  return false;
}
