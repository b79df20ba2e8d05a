/**
 * Carries out the steps of a script that have an effect or read something. `waits.ts` has those
 * that only wait. A step's result is JSON; a step that fails throws `StepFailure`.
 */
import { join } from 'node:path';
import { WnError } from '../../core/errors.js';
import { whenAborted } from '../../core/listeners.js';
import { say } from '../../core/phrase.js';
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import type { StepRequest, StepError } from '../model/record.js';
import { JOB_STEP_OUTPUT_CHARS_MAX } from '../model/limits.js';
import { errnoOf } from '../../node/disk/faults.js';
import type { Replica } from '../../repo/replica.js';
import { createWorknode } from '../../tree/commit/edit.js';
import { setFields } from '../../tree/commit/setFields.js';
import { toJson, type FieldValue } from '../../tree/fields/field.js';
import { parseFrontMatterFields } from '../../tree/fields/frontMatter.js';
import { whyUnsafePath } from '../../tree/paths/names.js';
import { bodyText, fileContentOf } from '../../tree/text/readFile.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import type { NodeId } from '../../core/model/ids.js';
import { submissionRevision } from '../client/storedState.js';
import { prepareScriptQuery } from '../client/query.js';
import { listItemResult } from '../../app/results/listing.js';
import { toWnError } from '../../app/workspace/failure.js';
import type { WorkerContext } from './workerContext.js';
import { runHttpStep } from './httpStep.js';
import {
  badArgumentError,
  MaskedData,
  toTextOrJson,
  StepFailure,
  expectDurationMs,
  expectObject,
  expectText,
} from './stepArguments.js';
import { SYSTEM } from '../../node/system/current.js';
import { JOBS_FOLDER } from '../model/job.js';
import { presentPath } from '../../tree/paths/typedPath.js';
import { maskedValue, maskSecrets } from '../../core/text/secretPatterns.js';
import { maskValues, OutputMasker } from '../model/output.js';
import { refuseUncommittedSecret, SecretError } from '../../tree/scan/secretCheck.js';

/** The worker and the job for which a step runs. */
export interface StepContext {
  readonly worker: WorkerContext;
  /** The job's file. */
  readonly node: NodeId;
  /** Environment variables of the job, for its commands. */
  readonly env: Readonly<Record<string, string>>;
  /** The step's idempotency key, which stays the same if the step is repeated. */
  readonly stepKey: string;
  readonly print: (bytes: Uint8Array) => void;
  /** Aborted when the job has to stop. The reason is the milliseconds that its commands have left. */
  readonly signal: AbortSignal;
}

type StepAction = (scope: StepContext, args: readonly unknown[]) => Promise<unknown>;

const STEPS: Readonly<Record<string, StepAction>> = {
  run: runCommand,
  http: (scope, args) => runHttpStep(args, scope.stepKey, scope.worker, scope.signal),
  read: (scope, [path]) => readSaved(scope.worker, expectPath(scope, path)),
  list: ({ worker: { live, repository } }, [query]) =>
    live.read(() => queryCommittedFiles(repository.replica, expectText(query ?? '', 'a query'))),
  state: ({ worker: { live, repository }, node }) =>
    live.read(() => submissionRevision(repository.replica, node)),
  set: setFile,
  write: writeFile,
  log: (scope, words) => {
    scope.print(printedLine(words));
    return Promise.resolve(null);
  },
};

/** What the step `log` adds to the job's output. */
export function printedLine(words: readonly unknown[]): Uint8Array {
  return Buffer.from(`${words.map(toTextOrJson).join(' ')}\n`);
}

/**
 * The function that carries out this kind of step. Null for a step that only waits, or is unknown.
 */
export function findStepHandler(call: string): StepAction | null {
  return Object.hasOwn(STEPS, call) ? (STEPS[call] ?? null) : null;
}

/** True for a step that changes nothing. */
export function isReadingStep({ call, args }: Pick<StepRequest, 'call' | 'args'>): boolean {
  if (call === 'http') return ['GET', 'HEAD'].includes(String(args[0]));
  return call === 'read' || call === 'list' || call === 'state';
}

/**
 * Whether a step may run again after its worker was lost. By default only HTTP requests other than
 * GET and HEAD may not. A script overrides that for commands and requests with `repeat`.
 */
export function isStepSafeToRepeat({ call, args }: Pick<StepRequest, 'call' | 'args'>): boolean {
  if (call === 'run') return readOption(args[1], 'repeat') !== false;
  if (call !== 'http') return true;
  return isReadingStep({ call, args }) || readOption(args[2], 'repeat') === true;
}

type JobVariables = Readonly<Record<string, unknown>>;

/**
 * Any command may read the files of other jobs, so its worker first fetches the jobs that it has
 * skipped. That costs as much as following the log, so a job or a worker can opt out. The first of
 * `sources` that sets WN_JOB_FILES decides.
 */
export function needsOtherJobFiles(sources: readonly JobVariables[]): boolean {
  return sources.map((env) => env['WN_JOB_FILES']).find((value) => value !== undefined) !== 'own';
}

/** True if a step may read the files of jobs or claims, which the worker's copy may lack. */
export function needsCurrentCopy(
  { call, args: [first, options] }: StepRequest,
  inherited: readonly JobVariables[],
): boolean {
  if (call === 'list' || call === 'state') return true;
  if (call === 'run')
    return needsOtherJobFiles([(readOption(options, 'env') ?? {}) as JobVariables, ...inherited]);
  return (
    ['read', 'set', 'write'].includes(call) &&
    typeof first === 'string' &&
    first.split(/[\\/]/).includes(JOBS_FOLDER)
  );
}

function readOption(options: unknown, name: string): unknown {
  return typeof options === 'object' && options !== null
    ? (options as Readonly<Record<string, unknown>>)[name]
    : undefined;
}

/** The error as the script sees it. It never rethrows, because a script's mistake must not end the worker. */
export function toStepError(error: unknown): StepError {
  if (error instanceof StepFailure) return { ...error.error, message: maskSecrets(error.message) };
  const { code, message, hint } = toWnError(error);
  return maskedValue({ name: 'StepError', message, code, ...(hint !== undefined && { hint }) });
}

/** Accepts a list of words, or a string that it splits like a shell, but without any expansion. */
export function expectCommand(command: unknown): readonly string[] {
  const words = typeof command === 'string' ? SYSTEM.programs.splitCommand(command) : command;
  const isCommand = Array.isArray(words) && words.every((word) => typeof word === 'string');
  if (isCommand && words.length > 0) return words;
  throw badArgumentError(
    `expected a command such as ['make', 'dist'], not ${toTextOrJson(command)}`,
  );
}

async function runCommand(
  scope: StepContext,
  [command, argument]: readonly unknown[],
): Promise<unknown> {
  const words = expectCommand(command);
  const { env = {}, timeout, check = true } = expectObject(argument, 'the options of job.run');
  const timeoutMs = timeout === undefined ? null : expectDurationMs(timeout);
  const variables: Record<string, string> = {};
  for (const [name, value] of Object.entries(expectObject(env, 'env')))
    variables[name] = toTextOrJson(value);
  const { context, startCommand, secretValues } = scope.worker;
  const masker = new OutputMasker(secretValues);
  let text = '';
  const onOutput = (bytes: Uint8Array): void => {
    scope.print(bytes);
    text = (text + masker.add(bytes)).slice(-JOB_STEP_OUTPUT_CHARS_MAX);
  };
  const child = startCommand(words, { ...scope.env, ...variables }, onOutput);
  let hasTimedOut = false;
  const expire = (): void => {
    hasTimedOut = true;
    child.stop('SIGTERM', CLAIM_COMMAND_STOP_GRACE_MS);
  };
  const cancel = timeoutMs === null ? () => undefined : context.clock.after(timeoutMs, expire);
  const forgetSignal = whenAborted(scope.signal, () =>
    child.stop('SIGTERM', scope.signal.reason as number),
  );
  try {
    const exit = await child.ended();
    text = (text + masker.end()).slice(-JOB_STEP_OUTPUT_CHARS_MAX);
    const output = masker.unchangedChars < text.length ? new MaskedData(text) : text;
    if (!hasTimedOut && (exit === 0 || check === false)) return { exit, output };
    const how = hasTimedOut ? 'took too long' : `ended with exit code ${exit}`;
    const message = `${words.join(' ')} ${how}`;
    throw new StepFailure({ name: 'CommandFailed', message, exit, output });
  } finally {
    cancel();
    forgetSignal();
  }
}

function expectPath({ worker }: StepContext, path: unknown): string {
  const text = expectText(path, 'a path');
  const why = whyUnsafePath(text);
  if (why === null) return presentPath(worker.repository.own, text);
  throw badArgumentError(`${text} is no path in the workspace: ${why}`);
}

/**
 * A file as it is on disk, so that a script sees what its commands have written. Throws `secret`, since the
 * result is recorded. With a mask in it, the script might write a damaged file.
 */
async function readSaved(
  { repository, live, readFile, secretValues }: WorkerContext,
  path: string,
): Promise<unknown> {
  try {
    const bytes = await readFile(join(repository.location.root, path));
    const text = bytes.toString();
    await live.read(() => {
      refuseUncommittedSecret(repository.own, { path, pieces: () => [bytes] });
      refuseUncommittedValues(repository.replica, path, text, secretValues);
    });
    const matter = supportsFields(path) ? parseFrontMatterFields(text) : null;
    const fields = new Map<string, FieldValue>();
    for (const { key, value } of matter?.ok === true ? matter.entries : []) {
      if (value !== undefined) fields.set(key, value);
    }
    return { path, text, fields: toJson(fields), body: bodyText(path, text) };
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return null;
    throw error;
  }
}

/** Throws `secret`. Every member already knows a value that the file's committed version has. */
function refuseUncommittedValues(
  replica: Replica,
  path: string,
  text: string,
  values: readonly string[],
): void {
  const has = (content: string, value: string): boolean => maskValues(content, [value]) !== content;
  const found = values.filter((value) => has(text, value));
  if (found.length === 0) return;
  const entry = replica.view.entry(path);
  const committed = (entry && fileContentOf(replica, entry.node, path))?.text ?? '';
  if (found.some((value) => !has(committed, value)))
    throw new SecretError([{ path, looksLike: 'a file with a secret variable of the worker' }]);
}

/** The committed files that match a query. */
export function queryCommittedFiles(replica: Replica, query: string): readonly unknown[] {
  const { candidates, matching } = prepareScriptQuery(replica, query);
  return matching(candidates).map((item) => listItemResult(item, undefined));
}

async function setFile(scope: StepContext, [path, argument]: readonly unknown[]): Promise<unknown> {
  const name = expectPath(scope, path);
  const fields = Object.entries(expectObject(argument, 'the fields'));
  const { own, replica } = scope.worker.repository;
  const texts = fields.map(([key, value]) => [key, valueText(value)] as const);
  await scope.worker.live.commit(async () => {
    if (replica.view.entry(name) === null) {
      const assignments = texts.map(([key, text]) => `${key}=${text}`);
      const made = { path: name, folder: false, type: null, assignments, body: '', message: null };
      await createWorknode(own, made, own);
      return;
    }
    const assignments = texts.map(([key, text]) => ({ key, operator: '=' as const, text }));
    await setFields(own, { path: name, assignments, message: null }, own);
  });
  return null;
}

/** Encodes a value as JSON, which is valid YAML, so that a string such as `"7"` keeps its type. */
function valueText(value: unknown): string {
  return value === null || value === undefined ? '' : JSON.stringify(value);
}

async function writeFile(
  scope: StepContext,
  [path, content]: readonly unknown[],
): Promise<unknown> {
  const name = expectPath(scope, path);
  const bytes = expectContent(content);
  const { own } = scope.worker.repository;
  const { refused } = await scope.worker.live.commit(() => {
    // Durable before the commit. Otherwise the next scan could take a power cut's damage for an edit.
    own.dir.write(name, bytes);
    // The script means these bytes, even if they lack a received change.
    const staleSaveAnswers = new Map([[name, false]]);
    return own.commit({ message: null, under: [name], skipsCheck: true, staleSaveAnswers });
  });
  const [first] = refused;
  if (first !== undefined) throw new WnError('invalid', say`${first.path}: ${first.why}`);
  return null;
}

function expectContent(content: unknown): Uint8Array {
  if (typeof content === 'string') return Buffer.from(content);
  const { base64 } = expectObject(content, 'the content');
  return Buffer.from(expectText(base64, 'the content'), 'base64');
}
