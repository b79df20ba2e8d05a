/**
 * The steps of a script that only wait: for a time, an answer, a file or another job. Each has a
 * check that tells whether the wait is over. A script in which all open steps wait needs no worker.
 */
import { posix } from 'node:path';
import { resolveRevisionUpTo } from '../../app/results/revision.js';
import { whyUnsafePath } from '../../tree/paths/names.js';
import { presentPath } from '../../tree/paths/typedPath.js';
import { checkStateOptions, stateSpecOf } from '../client/storedState.js';
import { nullOn, WnError } from '../../core/errors.js';
import type { NodeId } from '../../core/model/ids.js';
import { shownFieldAt } from '../../crdt/registry.js';
import { isWasmPath, moduleArguments } from '../engine/engine.js';
import { childJobName, isFinished, type JobStateSpec } from '../model/job.js';
import { MASK } from '../../core/text/secretPatterns.js';
import type { StepRequest, BegunStep } from '../model/record.js';
import { parseDate, withUtcZone } from '../../tree/fields/dates.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { registerWriteOp } from '../../tree/fields/fieldOps.js';
import { toJson } from '../../tree/fields/field.js';
import {
  ANSWERED_QUESTION_FIELD,
  answerToCurrentQuestion,
  readJobField,
  findJob,
  type LoadedJob,
} from '../client/load.js';
import {
  commandJobSpec,
  dependenciesOf,
  scriptJobSpec,
  submitJobFile,
  waitsForOtherJobs,
  type JobSubmitFlags,
} from '../client/submit.js';
import type { WorkerContext } from './workerContext.js';
import { isScriptOrWasmPath, packProgram } from '../client/program.js';
import {
  badArgumentError,
  MaskedData,
  StepFailure,
  expectDurationMs,
  expectObject,
  expectText,
  toShownText,
  toTextOrJson,
} from './stepArguments.js';
import { expectCommand, queryCommittedFiles } from './steps.js';
import { buildToRunOn } from '../builds/stateOfBuilds.js';

/** The result that a wait returns to the script when it is over. */
export interface WaitOutcome {
  readonly result: unknown;
}

export interface WaitingStep {
  readonly request: StepRequest;
  readonly for:
    | { readonly kind: 'time'; readonly dueMs: number }
    | { readonly kind: 'answer'; readonly question: string }
    | { readonly kind: 'files'; readonly query: string }
    | { readonly kind: 'job'; readonly name: string; readonly id: string };
}

/**
 * Starts a step that waits, or resumes it if an earlier worker recorded it as `begun`. Returns null
 * for any other kind of step.
 */
export async function beginWait(
  worker: WorkerContext,
  found: LoadedJob,
  request: StepRequest,
  begun: BegunStep | undefined,
): Promise<WaitingStep | null> {
  const { call, args, fromMs } = request;
  const [first] = args;
  switch (call) {
    case 'sleep': {
      const ms = expectDurationMs(first);
      return { request, for: { kind: 'time', dueMs: begun?.dueMs ?? fromMs + ms } };
    }
    case 'until': {
      const dueMs = typeof first === 'number' ? first : parseDate(expectText(first, 'a time'));
      if (dueMs === null) throw badArgumentError(`not a time: ${String(first)}`);
      return { request, for: { kind: 'time', dueMs } };
    }
    case 'ask': {
      const question = toShownText(expectText(first, 'a question'));
      return { request, for: { kind: 'answer', question } };
    }
    case 'waitFor':
      return { request, for: { kind: 'files', query: expectText(first, 'a query') } };
    case 'submit':
      return { request, for: { kind: 'job', ...(await submitChildJob(worker, found, request)) } };
    default:
      return null;
  }
}

/** Null while the step still waits. Throws `StepFailure` if another job has failed. */
export function waitOutcomeIfOver(
  worker: WorkerContext,
  { node }: LoadedJob,
  { for: wait }: WaitingStep,
  /** The question that is shown now. */
  question: string | null,
): WaitOutcome | null {
  const { replica } = worker.repository;
  switch (wait.kind) {
    case 'time':
      return wait.dueMs <= worker.context.clock.wallMs() ? { result: null } : null;
    case 'answer': {
      const answer = wait.question === question ? answerToCurrentQuestion(replica, node) : null;
      return answer === null ? null : { result: parseAnswer(answer) };
    }
    case 'files': {
      const found = queryCommittedFiles(replica, wait.query);
      return found.length === 0 ? null : { result: found };
    }
    case 'job':
      return childJobResult(worker, wait);
  }
}

/** `yes` and `no` count as true and false, in any case. Everything else is the answer itself. */
function parseAnswer(answer: unknown): unknown {
  const word = typeof answer === 'string' ? answer.trim().toLowerCase() : null;
  if (word === 'yes' || word === 'y') return true;
  if (word === 'no' || word === 'n') return false;
  return answer;
}

function childJobResult(
  { repository: { replica } }: WorkerContext,
  { name, id }: { readonly name: string; readonly id: string },
): WaitOutcome | null {
  const found = findJob(replica, name);
  if (found?.job.id !== id) {
    throw new StepFailure({ name: 'JobFailed', message: `the job ${name} was deleted`, job: name });
  }
  if (!isFinished(found.job)) return null;
  const [exit, reason, result] = ['exit', 'reason', 'result'].map((key) =>
    toJson(readJobField(replica, found.node, key)),
  );
  if (found.job.state === 'succeeded') {
    return { result: found.job.script === null ? { job: name, exit } : markMasks(name, result) };
  }
  const how = typeof reason === 'string' ? `, ${reason}` : '';
  const message = `the job ${name} ended as ${found.job.state}${how}`;
  throw new StepFailure({ name: 'JobFailed', message, job: name, exit });
}

/** The job's file has only the masked result. A text has no property that could throw later. */
function markMasks(job: string, result: unknown): unknown {
  const hasMask = (value: unknown): boolean => JSON.stringify(value).includes(MASK);
  if (!hasMask(result)) return result;
  if (typeof result === 'string' || Object.keys(result as object).some(hasMask)) {
    const message = `the job ${job} has succeeded, but its worker has masked a secret in its result; leave the secret out of the result`;
    throw new StepFailure({ name: 'Masked', message, job });
  }
  const mark = (value: unknown): unknown => (hasMask(value) ? new MaskedData(value) : value);
  if (Array.isArray(result)) return result.map(mark);
  return Object.fromEntries(Object.entries(result as object).map(([key, one]) => [key, mark(one)]));
}

/**
 * Submits a job in the script's name. The job's name depends only on the step, so a repeated step
 * finds the job that it made before.
 */
async function submitChildJob(
  worker: WorkerContext,
  { job }: LoadedJob,
  { step, args: [what, options] }: StepRequest,
): Promise<{ readonly name: string; readonly id: string }> {
  const { context, repository } = worker;
  const { replica } = repository;
  const name = childJobName(job, step);
  const {
    input: givenInput = {},
    at,
    output,
    ...given
  } = expectObject(options, 'the options of job.submit');
  const flags = expectSubmitFlags(given);
  // This copy may lack the jobs in `after`, or still have a job of this name that was deleted.
  if (flags.after !== undefined || at != null || findJob(replica, name) !== null)
    await worker.catchUp();
  if (findJob(replica, name) === null) {
    const words = expectCommand(typeof what === 'string' ? [what] : what);
    const [path = '', ...args] = words;
    const isFile = args.length === 0 ? isScriptOrWasmPath(path) : isWasmPath(path);
    if (isFile && args.length > 0 && Object.keys(givenInput as object).length > 0)
      throw new WnError('invalid', 'job.submit takes a module’s arguments or an input, not both');
    const asked = { hasState: at != null, hasOutput: output != null, isScript: isFile };
    checkStateOptions(asked, ['the option at', 'the option output']);
    const state = at == null ? null : await expectState(worker, at, output ?? [], flags);
    const input = args.length === 0 ? givenInput : args;
    const call = { args: moduleArguments(input), isAfterOthers: waitsForOtherJobs(replica, flags) };
    const program = isFile ? await packProgram(repository, path, call, worker.readFile) : null;
    const run =
      program === null
        ? commandJobSpec(replica, words, flags, state)
        : scriptJobSpec(replica, path, program, input, flags);
    const submission = {
      name,
      isKey: false,
      run,
      program,
      timeoutMs: STRONG_TIMEOUT_MS,
      parent: job,
    };
    await worker.live
      .commit(() => submitJobFile(context, repository, submission))
      .catch(nullOn('exists'));
  }
  const child = findJob(replica, name)?.job;
  // A deleted job of the script's name may have left this one. Its result isn't this step's.
  if (child === undefined || (child.parent?.id ?? job.id) !== job.id) {
    const message = `another file has the name ${name}; delete it, and retry this job`;
    throw new StepFailure({ name: 'JobFailed', message });
  }
  return { name, id: child.id };
}

function expectState(
  { context, repository, live }: WorkerContext,
  at: unknown,
  output: unknown,
  flags: JobSubmitFlags,
): Promise<JobStateSpec> {
  const { replica, own } = repository;
  const typed = expectText(at, 'a revision');
  const paths = [output].flat().map((one) => {
    const path = posix.normalize(expectText(one, 'a path')).replace(/\/$/, '');
    const why = path === '.' ? null : whyUnsafePath(path);
    if (why === null) return path === '.' ? '' : presentPath(own, path);
    throw badArgumentError(`${path} is no path in the workspace: ${why}`);
  });
  return live.write(async () => {
    // A script's date must mean the same on each worker.
    const revision = await resolveRevisionUpTo(replica, withUtcZone(typed), context.clock.wallMs());
    const spec = stateSpecOf(repository, typed, revision, paths);
    const build = typed === 'HEAD' ? buildToRunOn(replica, dependenciesOf(replica, flags)) : null;
    return build === null ? spec : { ...build.job.at!, output: paths };
  });
}

/** Refuses options with which no worker would run the job, since the script would wait for ever. */
function expectSubmitFlags(options: Readonly<Record<string, unknown>>): JobSubmitFlags {
  const { env, queue, priority, after, timeout, retries } = options;
  const texts = (list: unknown, what: string): readonly string[] =>
    [list].flat().map((one) => expectText(one, what));
  const assignments = (): readonly string[] =>
    Array.isArray(env)
      ? texts(env, 'a variable')
      : Object.entries(expectObject(env, 'env')).map(
          ([name, value]) => `${name}=${toTextOrJson(value)}`,
        );
  if (priority != null && typeof priority !== 'number')
    throw badArgumentError(`expected priority as a number, not ${toTextOrJson(priority)}`);
  if (retries != null && !(Number.isSafeInteger(retries) && Number(retries) >= 0))
    throw badArgumentError(
      `expected retries as a whole number from 0, not ${toTextOrJson(retries)}`,
    );
  const duration = typeof timeout === 'number' ? `${Math.ceil(timeout)}ms` : timeout;
  return {
    env: env == null ? undefined : assignments(),
    queue: queue == null ? undefined : expectText(queue, 'the queue'),
    priority: priority ?? undefined,
    after: after == null ? undefined : texts(after, 'the name of a job'),
    timeout: duration == null ? undefined : expectText(duration, 'the timeout'),
    retries: retries == null ? undefined : Number(retries),
  };
}

/**
 * Clears the job's field `answer`, so that the same answer to the next question counts as a change.
 */
export async function clearAnswer(worker: WorkerContext, node: NodeId): Promise<void> {
  const { own, replica } = worker.repository;
  const fields = ['answer', ANSWERED_QUESTION_FIELD]
    .flatMap((key) => shownFieldAt(replica.view.record(node).fields, [key]) ?? [])
    .filter(({ value }) => value !== undefined);
  if (fields.length === 0) return;
  await worker.live.commit(async () => {
    await own.change(
      null,
      (draft) => {
        for (const { path, value } of fields)
          draft.add(registerWriteOp(replica, node, path, undefined, value));
      },
      { skipsCheck: true },
    );
  });
}
