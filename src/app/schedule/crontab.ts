/**
 * Manages a schedule's line in the user's crontab. Keeps all other lines byte for byte: reads the
 * table as Latin-1, in which every byte is one character. See crontab(1) and crontab(5).
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { WnError, orNull } from '../../core/errors.js';
import { shell } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { shellQuoteIfNeeded } from '../../core/text/shellQuote.js';
import { splitWords } from '../../core/text/shellWords.js';
import { userHomeFolder } from '../../node/home.js';
import { userAccount } from '../../node/userAccount.js';
import { cronLine, parseCronLine, rewriteCronLine, type CronLine } from './cronLine.js';
import { cronStartsMs, DAY_MS } from './cronTimes.js';
import {
  launchOf,
  variablesIn,
  wordAfter,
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
const DAEMONS = ['cron', 'crond'];
/** The shell reads variables from a file or a program, as keychain has it, so `wn` can't know them. */
const LOADS_VARIABLES = /(^|[\s;&('"])(\.|source|eval)\s|\$\(|`/;

export const CRON_SCHEDULER: SchedulerProgram = {
  isHere: hasCrontab,
  entry: cronEntry,
  ids: cronIds,
  install: installCron,
  remove: removeCron,
  launch: cronLaunch,
  obstacle: (env) => stoppedDaemon(env) ?? missingHome(env),
};

function hasCrontab(env: Env): boolean {
  return findProgram('crontab', env) !== null;
}

interface NumberedLine extends CronLine {
  readonly index: number;
}

function parseTable(env: Env, table: readonly string[]): readonly NumberedLine[] {
  const withHome = (word: string): string =>
    word.replace(/^(~|\$HOME|\$\{HOME\})(?=\/)/, () => userHomeFolder(env));
  return table.flatMap((bytes, index) => {
    const line = parseCronLine(decoded(bytes));
    return line === null ? [] : { ...line, words: line.words.map(withHome), index };
  });
}

/**
 * A schedule's line, and after it the copies that the user has made. A copy that syncs another
 * folder is the user's own.
 */
function linesOf(env: Env, table: readonly string[], id: string): readonly NumberedLine[] {
  const lines = parseTable(env, table).filter((line) => line.id === id);
  lines.sort((a, b) => Number(b.isActive) - Number(a.isActive));
  const folder = wordAfter('-C', lines[0]?.words ?? []);
  return lines.filter(({ words }) => [folder, null].includes(wordAfter('-C', words)));
}

function cronEntry(env: Env, id: string): ScheduleEntry | null {
  const lines = linesOf(env, readCrontabLines(env), id);
  const [line] = lines;
  if (line === undefined) return null;
  const { text: at, every, jitter, isActive: active, words, usersTimes } = line;
  const edited = lines.flatMap((each) => (each.isEdited ? each.text : []));
  const times = usersTimes === null ? {} : { times: usersTimes };
  return { at, every, jitter, active, log: null, words, edited, ...times };
}

/** Cron sets a few variables itself. A line `NAME = value` sets one for the lines below it. */
function cronLaunch(env: Env, id: string): ScheduledLaunch | null {
  const table = readCrontabLines(env);
  const [line] = linesOf(env, table, id);
  if (!line?.parts || LOADS_VARIABLES.test(line.parts.before)) return null;
  const settings = table
    .slice(0, line.index)
    .map((each) => decoded(each).replace(/^\s*(\w+)\s*=\s*(["']?)(.*?)\2\s*$/, '$1=$3'));
  const { before, variables } = line.parts;
  const inLine = [before, variables].flatMap((text) => orNull(() => splitWords(text)) ?? []);
  return launchOf(line.words, {
    ...userVariables(env),
    SHELL: '/bin/sh',
    ...variablesIn([...settings, ...inLine]),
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
    repair: shell`sudo ${hasSystemd ? `systemctl enable --now ${name}` : pathOf(name)}`,
  };
}

/**
 * cronie starts no command if it can't change to the user's home folder, and sends no mail about that.
 * Debian's cron and BusyBox go on. A system account often has no home folder.
 */
function missingHome(env: Env): ScheduleObstacle | null {
  const account = userAccount();
  if (account === null || existsSync(account.homedir)) return null;
  if (readCrontabLines(env).some((line) => /^\s*HOME\s*=/.test(line))) return null;
  if (!crontab(env, ['-V'], '').stdout.startsWith('cronie')) return null;
  return {
    message: `cron starts nothing for you, because your home folder ${account.homedir} is missing`,
    repair: shell`sudo install -d -m 700 -o ${account.uid} ${shellQuoteIfNeeded(account.homedir)}`,
  };
}

function cronIds(env: Env, folder: string | null): readonly string[] {
  const lines = parseTable(env, readCrontabLines(env));
  const there = lines.filter(({ words }) => folder === null || wordAfter('-C', words) === folder);
  return [...new Set(there.map(({ id }) => id))];
}

/**
 * A new line takes the place of the old one, since settings such as MAILTO apply to the lines below
 * them. Throws `usage` if cron can't express the interval, or the line is too long.
 */
function installCron(env: Env, plan: SchedulePlan): readonly UserText[] {
  const table = readTable(env).split('\n');
  if (table.at(-1) !== '') table.push('');
  const [old, ...copies] = linesOf(env, table, plan.id);
  const rewritten = old ? rewriteCronLine(old, plan) : null;
  const text = rewritten ?? cronLine(plan);
  table.splice(old?.index ?? -1, old ? 1 : 0, Buffer.from(text, 'utf8').toString('latin1'));
  writeTable(env, withoutLines(table, copies));
  return [
    ...(old?.isEdited ? notesOnEdits(old, rewritten) : []),
    ...copies.map((copy) => `removed a second line of this schedule: ${copy.text}`),
  ];
}

function notesOnEdits(old: CronLine, rewritten: string | null): readonly UserText[] {
  if (rewritten === null)
    return [`couldn’t keep your changes to the crontab’s line, which was: ${old.text}`];
  const { usersTimes, afterMark } = old;
  const hasNewTimes = usersTimes !== null && !rewritten.startsWith(`${usersTimes} `);
  return [
    hasNewTimes
      ? `the new interval replaces your times ${usersTimes}; the rest of your changes to the crontab’s line stays`
      : 'kept your changes to the crontab’s line',
    ...(/^(\d?>|[&|;])/.test(afterMark)
      ? [say`${afterMark} has no effect after the # in that line; to move it: ${shell`crontab -e`}`]
      : []),
  ];
}

function removeCron(env: Env, id: string): boolean {
  if (cronEntry(env, id) === null) return false;
  const table = readTable(env).split('\n');
  writeTable(env, withoutLines(table, linesOf(env, table, id)));
  return true;
}

/** When cron next starts a line, by the local clock. Null unless that is within a day. */
export function nextCronStartMs(line: string, nowMs: number): number | null {
  const [times = ''] = /^(@\w+|(\S+\s+){4}\S+)/.exec(line.trimStart()) ?? [];
  const [nextMs = Infinity] = cronStartsMs(times, nowMs);
  return nextMs <= nowMs + DAY_MS ? nextMs : null;
}

function decoded(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('utf8');
}

/**
 * Empty without cron, and for a user who may not use it. Such a user can still schedule with
 * systemd.
 */
function readCrontabLines(env: Env): readonly string[] {
  return (hasCrontab(env) && orNull(() => readTable(env).split('\n'))) || [];
}

function withoutLines(table: readonly string[], lines: readonly NumberedLine[]): string {
  return table.filter((_, index) => !lines.some((line) => line.index === index)).join('\n');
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
    hint: say`see what is there (${shell`crontab -l`}), or take a timer: --using systemd`,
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
