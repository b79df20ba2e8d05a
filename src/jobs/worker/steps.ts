/**
 * Carries out the steps of a script that have an effect or read something. `waits.ts` has those that
 * only wait. A step's result is JSON; a step that fails throws `StepFailure`.
 */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { WnError } from '../../core/errors.js';
import { splitWords } from '../../core/text/shellWords.js';
import { STRONG_STOP_MS } from '../../consensus/limits.js';
import type { Asked, StepError } from '../model/record.js';
import { JOB_TOLD_CHARS_MAX } from '../model/limits.js';
import { errnoOf } from '../../node/disk/faults.js';
import { createWorknode } from '../../tree/commit/edit.js';
import { setFields } from '../../tree/commit/setFields.js';
import { parseDuration } from '../../tree/fields/dates.js';
import { toJson, type FieldValue } from '../../tree/fields/field.js';
import { parseFields } from '../../tree/fields/frontMatter.js';
import { badPath } from '../../tree/paths/names.js';
import { bodyText } from '../../tree/text/readFile.js';
import { supportsFields } from '../../tree/text/renderFields.js';
import { findItems } from '../../app/results/finding.js';
import { listItem } from '../../app/results/listing.js';
import { GuardedCommand } from '../../app/claims/guardedCommand.js';
import { rethrowIfBug } from '../../app/workspace/failure.js';
import type { WorkerContext } from './workerContext.js';
import { sendRequest } from './httpStep.js';
import { badArgument, shown, StepFailure, tableOf, textOf } from './stepArguments.js';

/** Where steps are carried out. */
export interface StepContext {
  readonly worker: WorkerContext;
  /** Environment variables of the job, for its commands. */
  readonly env: Readonly<Record<string, string>>;
  /** The same for each try of a step. */
  readonly stepKey: (step: number) => string;
  readonly print: (bytes: Uint8Array) => void;
  /** Aborted when the job has to stop at once. */
  readonly signal: AbortSignal;
}

type Step = (at: StepContext, args: readonly unknown[], step: number) => Promise<unknown>;

const STEPS: Readonly<Record<string, Step>> = {
  run: runCommand,
  http: (at, args, step) => sendRequest(args, at.stepKey(step), at.worker.context, at.signal),
  read: (at, [path]) => Promise.resolve(readSaved(at.worker, pathOf(path))),
  list: (at, [query]) =>
    at.worker.live.read(() => listFiles(at.worker, textOf(query ?? '', 'a query'))),
  set: setFile,
  write: writeFile,
  log: (at, words) => {
    at.print(Buffer.from(`${words.map(shown).join(' ')}\n`));
    return Promise.resolve(null);
  },
};

/** Null for a step that waits. */
export function stepNamed(call: string): Step | null {
  return Object.hasOwn(STEPS, call) ? (STEPS[call] ?? null) : null;
}

/** False for a step that may have an effect outside, unless the script allows to repeat it. */
export function mayRepeat({ call, args }: Pick<Asked, 'call' | 'args'>): boolean {
  if (call === 'run') return optionOf(args[1], 'repeat') !== false;
  if (call !== 'http') return true;
  return ['GET', 'HEAD'].includes(String(args[0])) || optionOf(args[2], 'repeat') === true;
}

function optionOf(options: unknown, name: string): unknown {
  return typeof options === 'object' && options !== null
    ? (options as Readonly<Record<string, unknown>>)[name]
    : undefined;
}

/** The error as the script sees it. */
export function failureOf(error: unknown): StepError {
  if (error instanceof StepFailure) return error.error;
  const { code, message, hint } = rethrowIfBug(error);
  return { name: 'StepError', message, code, ...(hint !== undefined && { hint }) };
}

/** `make dist` is split into words as a shell would, without any other work of a shell. */
function wordsOf(command: unknown): readonly string[] {
  const words = typeof command === 'string' ? splitWords(command) : command;
  const isCommand = Array.isArray(words) && words.every((word) => typeof word === 'string');
  if (isCommand && words.length > 0) return words;
  throw badArgument(`job.run needs a command such as ['make', 'dist'], not ${shown(command)}`);
}

async function runCommand(at: StepContext, [command, given]: readonly unknown[]): Promise<unknown> {
  const words = wordsOf(command);
  const { env = {}, timeout, check = true } = tableOf(given, 'the options of job.run');
  const told: Record<string, string> = {};
  for (const [name, value] of Object.entries(tableOf(env, 'env'))) told[name] = shown(value);
  const { context, repository } = at.worker;
  const decoder = new TextDecoder();
  let output = '';
  const hear = (bytes: Uint8Array): void => {
    at.print(bytes);
    output = (output + decoder.decode(bytes, { stream: true })).slice(-JOB_TOLD_CHARS_MAX);
  };
  const running = new GuardedCommand(
    { ...context, cwd: repository.location.root },
    at.worker.confine(words),
    { ...at.env, ...told },
    hear,
  );
  let isLate = false;
  const stop = (): void => running.stop('SIGTERM', STRONG_STOP_MS);
  const expire = (): void => {
    isLate = true;
    stop();
  };
  const cancel =
    timeout === undefined
      ? () => undefined
      : context.clock.after(parseDuration(textOf(timeout, 'the timeout')), expire);
  at.signal.addEventListener('abort', stop);
  if (at.signal.aborted) stop();
  try {
    const exit = await running.ended();
    if (exit === 0 || (check === false && !isLate)) return { exit, output };
    const how = isLate ? 'took too long' : `ended with exit code ${exit}`;
    const message = `${words.join(' ')} ${how}`;
    throw new StepFailure({ name: 'CommandFailed', message, exit, output });
  } finally {
    cancel();
    at.signal.removeEventListener('abort', stop);
  }
}

function pathOf(path: unknown): string {
  const text = textOf(path, 'a path');
  const why = badPath(text);
  if (why === null) return text;
  throw badArgument(`${text} is no path in the workspace: ${why}`);
}

/** A file as it is on disk, so that a script sees what its commands have written. */
function readSaved({ repository }: WorkerContext, path: string): unknown {
  try {
    const text = fs.readFileSync(join(repository.location.root, path), 'utf8');
    const matter = supportsFields(path) ? parseFields(text) : null;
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

/**
 * Committed files. A path in the query counts from the workspace's folder. If nothing is there, there
 * are no files yet.
 */
export function listFiles(
  { context, repository }: WorkerContext,
  query: string,
): readonly unknown[] {
  const words = query.split(' ').filter((word) => word !== '');
  const [first = '', ...rest] = words;
  const path = first.replace(/\/$/, '');
  const isThere = path !== '' && repository.replica.view.entry(path) !== null;
  if (!isThere && /^[^=<>!~"()]*\//.test(first)) return [];
  const asked = isThere ? [join(repository.location.root, first), ...rest] : words;
  return findItems(repository, asked, context.clock.wallMs()).map((item) =>
    listItem(item, undefined),
  );
}

async function setFile(at: StepContext, [path, given]: readonly unknown[]): Promise<unknown> {
  const name = pathOf(path);
  const fields = Object.entries(tableOf(given, 'the fields'));
  const { own, replica } = at.worker.repository;
  const texts = fields.map(([key, value]) => [key, valueText(value)] as const);
  await at.worker.live.commit(async () => {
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

/** Spells a value so that it is read as exactly that: JSON is YAML, and text keeps its type. */
function valueText(value: unknown): string {
  return value === null || value === undefined ? '' : JSON.stringify(value);
}

async function writeFile(at: StepContext, [path, content]: readonly unknown[]): Promise<unknown> {
  const name = pathOf(path);
  const bytes = contentOf(content);
  const { own, location } = at.worker.repository;
  const file = join(location.root, name);
  const fresh = join(dirname(file), `.wn-tmp-${at.stepKey(0).slice(0, 16)}`);
  fs.mkdirSync(dirname(file), { recursive: true });
  fs.writeFileSync(fresh, bytes);
  fs.renameSync(fresh, file);
  const { refused } = await at.worker.live.commit(() =>
    own.commit({ message: null, under: [name] }),
  );
  const [first] = refused;
  if (first !== undefined) throw new WnError('invalid', `${first.path}: ${first.why}`);
  return null;
}

function contentOf(content: unknown): Uint8Array {
  if (typeof content === 'string') return Buffer.from(content);
  const { base64 } = tableOf(content, 'the content');
  return Buffer.from(textOf(base64, 'the content'), 'base64');
}
