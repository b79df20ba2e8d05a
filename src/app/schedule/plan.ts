/** Builds the scheduled command of a workspace, with its interval and environment. */
import { existsSync, readdirSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { SCHEDULE_EVERY_MS_MAX, SCHEDULE_EVERY_MS_MIN } from '../../core/limits.js';
import type { Clock } from '../../core/ports.js';
import type { UserText } from '../../core/phrase.js';
import { hashMark, placeMark } from '../../node/disk/copyIdentity.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import {
  checkNoControlCharacters,
  startVariables,
  wnProgram,
  type Env,
  type SystemJob,
} from './systemJob.js';
import { variablesFile } from './variables.js';

/** `words` are without `--jitter`, which systemd doesn't need. */
export interface SchedulePlan extends Pick<SystemJob, 'words' | 'env' | 'log'> {
  /** Identifies the workspace's folder, even after it was renamed. 16 hex digits. */
  readonly id: string;
  readonly folder: string;
  readonly everyMs: number;
  /** Each run first waits for a random time up to this, so that machines don't all sync at once. */
  readonly jitterMs: number;
}

/** An adapter for a scheduler of the system, such as cron. */
export interface SchedulerProgram {
  isHere(env: Env): boolean;
  /** A workspace's schedule. Null if there is none. */
  entry(env: Env, id: string): ScheduleEntry | null;
  /**
   * The ids of schedules that sync a folder. Includes those that were made for another workspace at
   * the same path. Null stands for any folder.
   */
  ids(env: Env, folder: string | null): readonly string[];
  /** Returns notes if it has changed something else that the user should know of. */
  install(env: Env, plan: SchedulePlan, clock: Clock): InstallNote | Promise<InstallNote>;
  /** Returns false if there was none. */
  remove(env: Env, id: string): boolean;
  /** How the scheduler starts a schedule. Null if the user has rewritten its command. */
  launch(env: Env, id: string): ScheduledLaunch | null;
  /** What keeps the scheduler from running any schedule, now or after a logout. */
  obstacle?(env: Env): ScheduleObstacle | null;
}

type InstallNote = UserText | readonly UserText[] | void;

export interface ScheduledLaunch {
  /** Node.js and the script of `wn`. */
  readonly program: readonly string[];
  /** All variables at the program's start: the scheduler's and the entry's. */
  readonly env: Env;
}

/** A reason why scheduled runs don't sync. */
export interface ScheduleObstacle {
  readonly message: string;
  readonly repair: UserText;
  /** True if runs work until the user logs out. */
  readonly isAfterLogout?: boolean;
  /** For a screen: a repair that isn't one command, step by step. */
  readonly steps?: readonly RepairStep[];
}

export interface RepairStep {
  readonly purpose: string;
  /** Absent for what is done elsewhere, as on a web page. */
  readonly command?: UserText;
}

export interface ScheduleEntry {
  /** The crontab's line, the file of the timer or launch agent, or the task's name. */
  readonly at: string;
  readonly every: string;
  readonly jitter: string;
  /** True if the scheduler will run this entry. */
  readonly active: boolean;
  /** The file that gets the failures. Null for cron, which mails them, and systemd's journal. */
  readonly log: string | null;
  /**
   * The scheduled command line as words, mixed with other words of the entry, such as variables.
   */
  readonly words: readonly string[];
  /** The time fields of a crontab's line, if the user has changed them. `every` follows from them. */
  readonly times?: string;
  /** The crontab's lines that the user has changed. */
  readonly edited?: readonly string[];
}

export interface SchedulePlanOptions {
  readonly everyMs: number;
  /** Null for a tenth of the interval. */
  readonly jitterMs: number | null;
  readonly tolerateMs: number;
  readonly commit: boolean;
}

/** Throws `usage`. */
export function buildSchedulePlan(
  context: Context,
  location: RepositoryLocation,
  options: SchedulePlanOptions,
): SchedulePlan {
  const [everyMs, jitterMs] = [options.everyMs, checkedJitterMs(options)];
  const id = scheduleId(location);
  const words = [
    ...wnProgram(context.env),
    ...['-C', location.root, 'schedule', 'run', '--quiet'],
    ...(options.tolerateMs === 0 ? [] : ['--tolerate', showDuration(options.tolerateMs)]),
    ...(options.commit ? ['--commit'] : []),
    ...['--variables', variablesFile(context.env, id)],
  ];
  const env = {
    ...startVariables(context.env),
    ...(context.env['WN_DIR'] && { WN_DIR: location.data }),
  };
  checkNoControlCharacters({ words, env });
  return {
    id,
    folder: location.root,
    everyMs,
    jitterMs,
    words,
    env,
    log: logFile(context.env, id),
  };
}

export function logFile(env: Env, id: string): string {
  return variablesFile(env, id).replace(/json$/, 'log');
}

export function scheduleName(id: string): string {
  return `wn-sync-${id}`;
}

/** The job for a scheduler that can't add a random delay itself. */
export function jobOfPlan({ id, folder, words, jitterMs, env, log }: SchedulePlan): SystemJob {
  const jitter = jitterMs === 0 ? [] : ['--jitter', showDuration(jitterMs)];
  const description = `${commandName('sync')} of ${folder}`;
  return { name: scheduleName(id), description, words: [...words, ...jitter], env, log };
}

export function wordAfter(flag: string, words: readonly string[]): string | null {
  return (words.includes(flag) ? words[words.indexOf(flag) + 1] : null) ?? null;
}

/** Null unless the command begins as `buildSchedulePlan` has made it. */
export function launchOf(command: readonly string[], env: Env): ScheduledLaunch | null {
  const program = command.slice(0, 2);
  return command[2] === '-C' && program.every(isAbsolute) ? { program, env } : null;
}

/** Reads the words of the form `NAME=value`. */
export function variablesIn(words: readonly string[]): Env {
  const pairs = words.map((word) => /^(\w+)=([^]*)$/.exec(word)).filter((pair) => pair !== null);
  return Object.fromEntries(pairs.map(([, name = '', value]) => [name, value]));
}

/** The ids of the files `wn-sync-ID.*` in `place` whose command syncs `folder`. */
export function idsOfFiles(
  place: string,
  wordsOf: (id: string) => readonly string[],
  folder: string | null,
): readonly string[] {
  const names = existsSync(place) ? readdirSync(place) : [];
  const ids = new Set(names.flatMap((name) => /^wn-sync-([0-9a-f]{16})\./.exec(name)?.[1] ?? []));
  return [...ids].filter((id) => folder === null || wordAfter('-C', wordsOf(id)) === folder);
}

export function scheduleId({ data }: RepositoryLocation): string {
  return hashMark(`wn/schedule/2\0${placeMark(data)}`).slice(0, 16);
}

/** Also checks the interval. Throws `usage`. */
function checkedJitterMs({ everyMs, jitterMs }: SchedulePlanOptions): number {
  const wholeSeconds = everyMs % 1_000 === 0;
  if (everyMs < SCHEDULE_EVERY_MS_MIN || everyMs > SCHEDULE_EVERY_MS_MAX || !wholeSeconds) {
    throw new WnError('usage', 'that is no interval for a schedule', {
      safe: 'nothing was changed',
      hint: 'from 1m to 7d, as in --every 15m',
    });
  }
  const jitter = jitterMs ?? everyMs / 10;
  if (jitter >= everyMs) {
    throw new WnError('usage', 'the jitter is not shorter than the interval', {
      safe: 'nothing was changed',
      hint: 'without --jitter it is a tenth of it',
    });
  }
  return Math.floor(jitter / 1_000) * 1_000;
}

/** `90s`, `15m`, `6h`, `1d`. Uses the largest unit that gives a whole number. */
export function showDuration(ms: number): string {
  const units = [
    ['d', 86_400_000],
    ['h', 3_600_000],
    ['m', 60_000],
  ] as const;
  const [unit, unitMs] = units.find(([, each]) => ms >= each && ms % each === 0) ?? ['s', 1_000];
  return `${ms / unitMs}${unit}`;
}
