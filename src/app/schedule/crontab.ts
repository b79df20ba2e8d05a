/**
 * Manages a line in the user's crontab, with a mark to find it again. Keeps all other lines byte
 * for byte: reads the table as Latin-1, in which every byte is one character. See crontab(1) and
 * crontab(5).
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { WnError, orNull } from '../../core/errors.js';
import { CRON_LINE_BYTES_MAX } from '../../core/limits.js';
import { splitWords } from '../../core/text/shellWords.js';
import {
  jobOfPlan,
  launchOf,
  showDuration,
  variablesIn,
  type ScheduledLaunch,
  type ScheduleObstacle,
  type SchedulePlan,
  type ScheduleEntry,
  type SchedulerProgram,
} from './plan.js';
import { findProgram, userVariables, type Env } from './systemJob.js';
import { spawnSync } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';

const CRONTAB_BYTES_MAX = 4 * 1024 * 1024;

const COMMAND_TIMEOUT_MS = 10_000;
const MARK = /# wn-schedule:([0-9a-f]{16}) every=(\S+) jitter=(\S+)$/;
const DAEMONS = ['cron', 'crond'];
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

export const CRON_SCHEDULER: SchedulerProgram = {
  isHere: hasCrontab,
  entry: cronEntry,
  ids: cronIds,
  install: installCron,
  remove: removeCron,
  launch: cronLaunch,
  obstacle: stoppedDaemon,
};

function hasCrontab(env: Env): boolean {
  return findProgram('crontab', env) !== null;
}

function cronEntry(env: Env, id: string): ScheduleEntry | null {
  for (const line of readCrontabLines(env)) {
    const [, of, every, jitter] = MARK.exec(line) ?? [];
    if (of !== id || every === undefined || jitter === undefined) continue;
    const text = Buffer.from(line, 'latin1').toString('utf8');
    // A line with an unclosed quote runs nothing, so it counts as having no words.
    const words = orNull(() => splitWords(text)) ?? [];
    return { at: text, every, jitter, active: !/^\s*#/.test(text), log: null, words };
  }
  return null;
}

/** Cron sets a few variables itself. A line `NAME = value` sets one for the lines below it. */
function cronLaunch(env: Env, id: string): ScheduledLaunch | null {
  const lines = readCrontabLines(env).map((line) => Buffer.from(line, 'latin1').toString('utf8'));
  const at = lines.findIndex((line) => MARK.exec(line)?.[1] === id);
  const settings = lines
    .slice(0, at)
    .map((line) => line.replace(/^\s*(\w+)\s*=\s*(["']?)(.*?)\2\s*$/, '$1=$3'));
  const line = lines[at]?.replace(/^\s*(@\w+|(\S+\s+){5})/, '') ?? '';
  const words = orNull(() => splitWords(line)) ?? [];
  const start = words.findIndex((word) => !/^\w+=/.test(word));
  return launchOf(words.slice(start), {
    ...userVariables(env),
    SHELL: '/bin/sh',
    ...variablesIn([...settings, ...words.slice(0, start)]),
  });
}

/**
 * `crontab` accepts a table even if no daemon runs, as is usual in containers and WSL. Looks only
 * for a daemon that was installed with that `crontab`, because systemd-cron works without any.
 */
function stoppedDaemon(env: Env): ScheduleObstacle | null {
  const crontab = findProgram('crontab', env);
  if (crontab === null) return null;
  const pathOf = (name: string): string => join(crontab, '../../sbin', name);
  const name = DAEMONS.find((each) => existsSync(pathOf(each)));
  if (name === undefined || DAEMONS.some((each) => SYSTEM.programs.isRunning(each) !== false))
    return null;
  const hasSystemd = existsSync('/run/systemd/system');
  return {
    message: 'the cron daemon isn’t running, so the schedule doesn’t sync',
    repair: `sudo ${hasSystemd ? `systemctl enable --now ${name}` : pathOf(name)}`,
  };
}

function cronIds(env: Env, folder: string | null): readonly string[] {
  const command = folder === null ? '' : ` -C ${quoted(folder)} schedule run `;
  const there = Buffer.from(command, 'utf8').toString('latin1');
  const lines = readCrontabLines(env).filter((line) => line.includes(there));
  return lines.flatMap((line) => MARK.exec(line)?.[1] ?? []);
}

/** Throws `usage` if cron can't express the interval or accept a path. */
function installCron(env: Env, plan: SchedulePlan): void {
  const line = cronLine(plan);
  const before = readTable(env);
  const others = withoutLine(before, plan.id);
  const ended = others === '' || others.endsWith('\n') ? others : `${others}\n`;
  writeTable(env, `${ended}${Buffer.from(line, 'utf8').toString('latin1')}\n`);
}

function removeCron(env: Env, id: string): boolean {
  if (cronEntry(env, id) === null) return false;
  writeTable(env, withoutLine(readTable(env), id));
  return true;
}

/** The line as cron passes it to /bin/sh. */
export function cronLine(plan: SchedulePlan): string {
  const env = Object.entries(plan.env).map(([name, value]) => `${name}=${quoted(value)}`);
  const command = [...env, ...jobOfPlan(plan).words.map(quoted)].join(' ');
  const span = `every=${showDuration(plan.everyMs)} jitter=${showDuration(plan.jitterMs)}`;
  const line = `${fieldsOf(plan)} ${command} # wn-schedule:${plan.id} ${span}`;
  if (command.includes('%')) {
    throw new WnError('usage', 'cron takes % for the end of the line, and one is in a path', {
      safe: 'nothing was scheduled',
      hint: 'rename the folder, or take a timer: --using systemd',
    });
  }
  if (Buffer.byteLength(line) > CRON_LINE_BYTES_MAX) {
    throw new WnError('usage', 'the line is too long for cron', {
      safe: 'nothing was scheduled',
      hint: 'take a timer: --using systemd',
    });
  }
  return line;
}

/**
 * The five time fields of the crontab line. Each workspace has an offset of its own, so that they
 * don't all start on the full hour.
 */
function fieldsOf({ id, everyMs }: SchedulePlan): string {
  const offset = parseInt(id.slice(0, 8), 16);
  const minute = offset % 60;
  if (everyMs === MINUTE_MS) return '* * * * *';
  if (everyMs < HOUR_MS && HOUR_MS % everyMs === 0 && everyMs % MINUTE_MS === 0) {
    const step = everyMs / MINUTE_MS;
    return `${offset % step}-59/${step} * * * *`;
  }
  if (everyMs === HOUR_MS) return `${minute} * * * *`;
  if (everyMs < DAY_MS && DAY_MS % everyMs === 0 && everyMs % HOUR_MS === 0) {
    const step = everyMs / HOUR_MS;
    return `${minute} ${offset % step}-23/${step} * * *`;
  }
  if (everyMs === DAY_MS) return `${minute} ${offset % 24} * * *`;
  throw new WnError('usage', `cron can’t start something every ${showDuration(everyMs)}`, {
    safe: 'nothing was changed',
    hint: 'a part of an hour or a day that is even (15m, 6h), or: --using systemd',
  });
}

/** When cron next starts a line of `fieldsOf`, by the local clock. Null if its times were edited. */
export function nextCronStartMs(line: string, nowMs: number): number | null {
  const [, minutes, hours] = /^(\S+) (\S+) \* \* \* /.exec(line) ?? [];
  const matches = (field: string | undefined, value: number): boolean => {
    const [, first, step] = /^(\d+)(?:-(?:23|59)\/(\d+))?$/.exec(field ?? '') ?? [];
    const after = value - Number(first);
    return field === '*' || after === 0 || (after > 0 && after % Number(step) === 0);
  };
  for (let ms = nowMs - (nowMs % MINUTE_MS) + MINUTE_MS; ms <= nowMs + DAY_MS; ms += MINUTE_MS) {
    const time = new Date(ms);
    if (matches(minutes, time.getMinutes()) && matches(hours, time.getHours())) return ms;
  }
  return null;
}

const quoted = (word: string): string =>
  /^[\w./:=@+-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

/**
 * Empty without cron, and for a user who may not use it. Such a user can still schedule with
 * systemd.
 */
function readCrontabLines(env: Env): readonly string[] {
  return (hasCrontab(env) && orNull(() => readTable(env).split('\n'))) || [];
}

function withoutLine(table: string, id: string): string {
  return table
    .split('\n')
    .filter((line) => MARK.exec(line)?.[1] !== id)
    .join('\n');
}

function readTable(env: Env): string {
  const { status, stdout, stderr } = crontab(env, ['-l'], '');
  if (status === 0) return stdout;
  // `crontab -l` fails if the user has no table. These are the messages of Vixie cron, cronie and
  // BusyBox for that case.
  if (/no crontab for|no such file|can't open/i.test(stderr)) return '';
  throw refused(stderr);
}

/**
 * Writes the crontab and reads it back. If cron had silently dropped the line, no sync would run.
 */
function writeTable(env: Env, table: string): void {
  const { status, stderr } = crontab(env, ['-'], table);
  if (status !== 0) throw refused(stderr);
  if (readTable(env) === table) return;
  throw new WnError('failed', 'crontab did not keep what was written', {
    hint: 'see what is there (crontab -l), or take a timer: --using systemd',
  });
}

function refused(stderr: string): WnError {
  const why = stderr.trim().split('\n', 1)[0] ?? '';
  return new WnError('failed', `crontab refused: ${why === '' ? 'it said nothing' : why}`, {
    safe: 'nothing was changed',
    hint: 'ask who looks after this machine, or: --using systemd',
  });
}

function crontab(env: Env, args: readonly string[], input: string) {
  const { status, stdout, stderr, error } = spawnSync('crontab', args, {
    env: { ...env, LC_ALL: 'C' },
    encoding: 'latin1',
    input,
    timeout: COMMAND_TIMEOUT_MS,
    maxBuffer: CRONTAB_BYTES_MAX,
  });
  if (error === undefined) return { status, stdout, stderr };
  throw new WnError('failed', `crontab can’t be run (${error.message})`, {
    safe: 'nothing was changed',
    hint: 'install cron, or: --using systemd',
    cause: error,
  });
}
