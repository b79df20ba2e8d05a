/**
 * Manages units of the user's systemd. A schedule is a service that syncs once, with a timer that
 * starts it. See systemd.service(5), systemd.timer(5), and systemd.syntax(7) for the quoting.
 */
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { shell } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { readText } from '../../node/disk/readFile.js';
import { userConfigDir } from '../../node/home.js';
import {
  idsOfFiles,
  jobOfPlan,
  launchOf,
  scheduleName,
  showDuration,
  variablesIn,
  type ScheduledLaunch,
  type ScheduleObstacle,
  type SchedulePlan,
  type ScheduleEntry,
  type SchedulerProgram,
} from './plan.js';
import {
  findProgram,
  RESTART_SECONDS,
  runTool,
  userVariables,
  type Env,
  type ServiceManager,
  type SystemJob,
} from './systemJob.js';
import { writeIfChanged } from './variables.js';
import { say, type UserText } from '../../core/phrase.js';

const SPAN = /^# wn-schedule every=(\S+) jitter=(\S+)$/m;

/** systemd refuses a program whose path has a quote or a backslash, and doesn't unescape a `$` there. */
const NEEDS_ENV = /["'\\$]/;
const ENV = '/usr/bin/env';

export const SYSTEMD_SCHEDULER: SchedulerProgram = {
  isHere: (env) => findProgram('systemctl', env) !== null,
  entry: timerEntry,
  ids: (env, folder) =>
    idsOfFiles(dirname(unitFile(env, 'any')), (id) => serviceWords(env, id), folder),
  install: installTimer,
  remove: (env, id) => removeUnits(env, `${scheduleName(id)}.timer`, `${scheduleName(id)}.service`),
  launch: timerLaunch,
  obstacle: endsAtLogout,
};

export const SYSTEMD_SERVICES: ServiceManager = {
  start: startService,
  remove: (env, name) => removeUnits(env, `${name}.service`),
};

function timerEntry(env: Env, id: string): ScheduleEntry | null {
  const unit = `${scheduleName(id)}.timer`;
  const at = unitFile(env, unit);
  const text = readText(at);
  if (text === null) return null;
  const [, every = '?', jitter = '?'] = SPAN.exec(text) ?? [];
  // Also false if systemd isn't running.
  const active = systemctl(env, 'is-active', unit);
  return { at, every, jitter, active, log: null, words: serviceWords(env, id) };
}

function serviceWords(env: Env, id: string): readonly string[] {
  return wordsIn(readText(unitFile(env, `${scheduleName(id)}.service`)) ?? '');
}

/** A service inherits the variables of the user's systemd, to which a desktop adds its agent. */
function timerLaunch(env: Env, id: string): ScheduledLaunch | null {
  const lines = readText(unitFile(env, `${scheduleName(id)}.service`))?.split('\n') ?? [];
  const setting = (name: string): readonly string[] =>
    lines.filter((line) => line.startsWith(`${name}=`)).flatMap(wordsIn);
  const { stdout } = runTool(env, 'systemctl', ['--user', 'show-environment']);
  // A value with special characters is shown as `$'…'`.
  const inherited = (stdout ?? '')
    .split('\n')
    .map((line) =>
      line.replace(/=\$'(.*)'$/, (_, text: string) => `=${text.replace(/\\(['\\])/g, '$1')}`),
    );
  const variables = variablesIn([...inherited, ...setting('Environment')]);
  const words = setting('ExecStart');
  return launchOf(words.slice(words[0] === ENV ? 1 : 0), { ...userVariables(env), ...variables });
}

/** Writes the units. Starts the timer if systemd is running. */
async function installTimer(env: Env, plan: SchedulePlan): Promise<UserText | undefined> {
  const name = scheduleName(plan.id);
  await writeIfChanged(unitFile(env, `${name}.service`), serviceUnit(plan));
  await writeIfChanged(unitFile(env, `${name}.timer`), timerUnit(plan));
  return enableUnit(env, `${name}.timer`, 'restart') ? lingerIfHeadless(env) : undefined;
}

/** Containers and WSL often have `systemctl`, but no systemd that runs for the user. */
async function startService(env: Env, job: SystemJob): ReturnType<ServiceManager['start']> {
  if (!systemctl(env, 'show-environment')) return null;
  const unit = `${job.name}.service`;
  const isNew = await writeIfChanged(unitFile(env, unit), lastingServiceUnit(job));
  if (!enableUnit(env, unit, isNew ? 'restart' : 'start')) {
    removeUnits(env, unit);
    return null;
  }
  const lingers = lingerIfHeadless(env);
  const obstacle = lingers === undefined ? endsAtLogout(env) : null;
  const note = obstacle ? say`${obstacle.message}; to change that: ${obstacle.repair}` : lingers;
  return note === undefined ? {} : { note };
}

/**
 * A user's systemd runs only while the user is logged in, unless the user "lingers" (loginctl(1)).
 * That suits a desktop, whose login also unlocks the keys. On a server, syncing would end with SSH.
 */
function endsAtLogout(env: Env): ScheduleObstacle | null {
  if ((env['DISPLAY'] || env['WAYLAND_DISPLAY']) && !env['SSH_CONNECTION']) return null;
  const { stdout } = runTool(env, 'loginctl', ['show-user', userId(), '--property=Linger']);
  if (/^Linger=yes$/m.test(stdout ?? '')) return null;
  return {
    message: 'it syncs only while you are logged in',
    repair: shell`sudo loginctl enable-linger ${userId()}`,
    isAfterLogout: true,
  };
}

/** Returns a note if it has turned lingering on. Some systems allow that only to root. */
function lingerIfHeadless(env: Env): UserText | undefined {
  if (endsAtLogout(env) === null) return undefined;
  const { status } = runTool(env, 'loginctl', ['--no-ask-password', 'enable-linger', userId()]);
  return status === 0
    ? say`your services now also run while you are logged out; to undo that: ${shell`loginctl disable-linger`}`
    : undefined;
}

const userId = (): string => String(process.getuid?.());

function enableUnit(env: Env, unit: string, verb: 'start' | 'restart'): boolean {
  if (!systemctl(env, 'daemon-reload')) return false;
  const isEnabled = systemctl(env, 'enable', unit);
  return systemctl(env, verb, unit) && isEnabled;
}

/** `enabled` is the unit that starts by itself. */
function removeUnits(env: Env, enabled: string, ...others: readonly string[]): boolean {
  const files = [enabled, ...others].map((unit) => unitFile(env, unit));
  if (!files.some(existsSync)) return false;
  systemctl(env, 'disable', '--now', enabled);
  for (const file of files) rmSync(file, { force: true });
  systemctl(env, 'daemon-reload');
  return true;
}

export function serviceUnit(plan: SchedulePlan): string {
  const job = { ...jobOfPlan(plan), words: plan.words };
  return unitText(job, ['Documentation=man:wn-schedule(1)'], ['Type=oneshot']);
}

/** By default, systemd gives up after five starts in ten seconds, as on a full disk. */
function lastingServiceUnit(job: SystemJob): string {
  return unitText(
    job,
    ['Documentation=man:wn-up(1)', 'StartLimitIntervalSec=0'],
    [
      'Restart=on-failure',
      `RestartSec=${RESTART_SECONDS}`,
      '',
      '[Install]',
      'WantedBy=default.target',
    ],
  );
}

function unitText(
  { description, words, env }: SystemJob,
  unit: readonly string[],
  service: readonly string[],
): string {
  const environment = Object.entries(env).map(([name, value]) => quoted(`${name}=${value}`));
  const command = NEEDS_ENV.test(words[0] ?? '') ? [ENV, ...words] : words;
  return [
    '[Unit]',
    `Description=${escaped(description)}`,
    ...unit,
    '',
    '[Service]',
    `Environment=${environment.join(' ')}`,
    `ExecStart=${command.map(started).join(' ')}`,
    ...service,
    '',
  ].join('\n');
}

export function timerUnit({ folder, everyMs, jitterMs }: SchedulePlan): string {
  return [
    `# wn-schedule every=${showDuration(everyMs)} jitter=${showDuration(jitterMs)}`,
    '[Unit]',
    `Description=${commandName('sync')} of ${escaped(folder)}, every ${showDuration(everyMs)}`,
    'Documentation=man:wn-schedule(1)',
    '',
    '[Timer]',
    'OnActiveSec=1min',
    `OnUnitActiveSec=${everyMs / 1_000}s`,
    `RandomizedDelaySec=${jitterMs / 1_000}s`,
    'AccuracySec=10s',
    '',
    '[Install]',
    'WantedBy=timers.target',
    '',
  ].join('\n');
}

function unitFile(env: Env, unit: string): string {
  return join(userConfigDir(env), 'systemd/user', unit);
}

/** Escapes text for a unit file, where `%` starts a specifier. */
const escaped = (text: string): string => text.replaceAll('%', '%%').replaceAll('\\', '\\\\');

/** Quotes one word of `ExecStart`. Also escapes `$`, which starts a variable there. */
const started = (word: string): string => quoted(word.replaceAll('$', '$$$$'));

const quoted = (word: string): string => `"${escaped(word).replaceAll('"', '\\"')}"`;

/** Extracts the quoted words from a unit file, and undoes the escaping of `started`. */
const wordsIn = (unit: string): readonly string[] =>
  [...unit.matchAll(/"((?:[^"\\]|\\.)*)"/g)].map(([, word = '']) =>
    word.replace(/%%|\$\$|\\./g, (pair) => pair.slice(1)),
  );

/** Returns false if the command failed or the user has no systemd. */
function systemctl(env: Env, ...args: readonly string[]): boolean {
  return runTool(env, 'systemctl', ['--user', '--quiet', ...args]).status === 0;
}
