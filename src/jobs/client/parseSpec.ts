/** Reads a job's field `run`, which says what the job runs and with which settings. */
import { RUN_KEY, TRIGGER_KEY } from '../../core/model/jobFiles.js';
import { parseRelativeTimeMs } from '../../tree/fields/dates.js';
import { isList, isMap, toJson, type FieldValue } from '../../tree/fields/field.js';
import type { JobScriptSpec, JobSpec, JobStateSpec, TriggerSpec } from '../model/job.js';

export const DEFAULT_QUEUE = 'default';
export const TIME_OF_DAY = /^(?:[01]?\d|2[0-3]):[0-5]\d$/;

export const NO_SPEC: JobSpec = {
  command: [],
  script: null,
  at: null,
  trigger: null,
  runNumber: null,
  env: {},
  queue: DEFAULT_QUEUE,
  priority: 0,
  after: {},
  parent: null,
  timeoutMs: null,
  retries: 0,
};

export type FieldReader = (key: string) => FieldValue;

/**
 * Parses the field `run`. Returns null for anything that `wn job submit` wouldn't write, since a
 * guess could run the wrong command.
 */
export function parseSpec(run: ReadonlyMap<string, FieldValue>): JobSpec | null {
  const value: FieldReader = (key) => run.get(key) ?? null;
  const work = parseWork(value);
  const [env, after] = [value('env') ?? new Map(), value('after') ?? new Map()];
  const [queue, priority] = [value('queue') ?? DEFAULT_QUEUE, value('priority') ?? 0];
  const [timeout, retries] = [value('timeout'), value('retries') ?? 0];
  const timeoutMs = typeof timeout === 'string' ? parseRelativeTimeMs(timeout) : null;
  if (work === null || typeof queue !== 'string') return null;
  if (!isStringMap(env) || !isStringMap(after)) return null;
  if (typeof priority !== 'number' || !isCount(retries)) return null;
  if (timeout !== null && timeoutMs === null) return null;
  const tables = { env: Object.fromEntries(env), after: Object.fromEntries(after) };
  return {
    ...work,
    ...tables,
    parent: parseParent(value('parent')),
    queue,
    priority,
    timeoutMs,
    retries,
  };
}

type Work = Pick<JobSpec, 'command' | 'script' | 'at' | 'trigger' | 'runNumber'>;

/** Each kind of job has its command under a key of its own, so that no worker takes it for another kind. */
function parseWork(value: FieldReader): Work | null {
  const [script, at] = [parseScript(value), parseStateSpec(value)];
  const withCommand = (command: FieldValue, more: Partial<Work>): Work | null =>
    isStringList(command) && command.length > 0
      ? { command, script: null, at: null, trigger: null, runNumber: null, ...more }
      : null;
  const [paths, runNumber, exec] = [
    value('on'),
    value('number'),
    value('exec') ?? value('execAfter'),
  ];
  if (value(TRIGGER_KEY) !== null) {
    const trigger = parseTrigger(value);
    return trigger && withCommand(value(TRIGGER_KEY), { trigger });
  }
  if (value(RUN_KEY) !== null) {
    const isWhole = at !== null && isStringList(paths) && isCount(runNumber);
    return isWhole ? withCommand(value(RUN_KEY), { at: { ...at, paths }, runNumber }) : null;
  }
  if (at !== null) return script === null ? withCommand(exec, { at }) : null;
  return exec === null ? withCommand(script ? [script.name] : value('command'), { script }) : null;
}

function parseTrigger(value: FieldReader): TriggerSpec | null {
  const [paths, state, output] = [value('on'), value('state'), value('output') ?? []];
  const [time, zone] = [value('daily'), value('zone')];
  if (!isStringList(paths) || !isStringList(output) || typeof state !== 'string') return null;
  const isDaily = typeof time === 'string' && TIME_OF_DAY.test(time) && typeof zone === 'string';
  if (time !== null && !isDaily) return null;
  const trustsWriters = value('trust') === 'writers';
  return { paths, daily: isDaily ? { time, zone } : null, trustsWriters, output, state };
}

function parseParent(value: FieldValue): JobSpec['parent'] {
  const [first] = isStringMap(value) ? value : [];
  return first === undefined ? null : { name: first[0], id: first[1] };
}

function parseScript(value: FieldReader): JobScriptSpec | null {
  const [name, program] = [value('script'), value('program')];
  if (typeof name !== 'string' || typeof program !== 'string') return null;
  return { name, program, input: toJson(value('input')) };
}

function parseStateSpec(value: FieldReader): JobStateSpec | null {
  const [revision, state, output] = [value('at'), value('state'), value('output') ?? []];
  if (typeof revision !== 'string' || typeof state !== 'string') return null;
  return isStringList(output) ? { revision, state, output } : null;
}

export function isStringList(value: FieldValue): value is readonly string[] {
  return isList(value) && value.every((word) => typeof word === 'string');
}

export function isStringMap(value: FieldValue): value is ReadonlyMap<string, string> {
  return isMap(value) && isStringList([...value.values()]);
}

export function isCount(value: FieldValue): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
