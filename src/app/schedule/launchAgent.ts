/**
 * Manages a launch agent of macOS. Unlike cron, it runs in the user's login, so it reaches the
 * keychain and the SSH agent. See launchd.plist(5) and launchctl(1).
 */
import { existsSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { WnError } from '../../core/errors.js';
import type { Clock } from '../../core/ports.js';
import { sleep } from '../../core/retry.js';
import { readText } from '../../node/disk/readFile.js';
import { userHomeFolder } from '../../node/home.js';
import {
  idsOfFiles,
  jobOfPlan,
  launchOf,
  scheduleName,
  type ScheduledLaunch,
  showDuration,
  wordAfter,
  type SchedulePlan,
  type ScheduleEntry,
  type SchedulerProgram,
} from './plan.js';
import {
  escapeXml,
  findProgram,
  RESTART_SECONDS,
  runTool,
  unescapeXml,
  userVariables,
  type Env,
  type ServiceManager,
  type SystemJob,
} from './systemJob.js';
import { writeIfChanged } from './variables.js';

/** `bootout` may return before the old agent has ended. Until then, `bootstrap` fails. */
const RELOAD_ATTEMPTS = 10;
const RELOAD_PAUSE_MS = 500;

export const LAUNCHD_SCHEDULER: SchedulerProgram = {
  isHere: (env) => findProgram('launchctl', env) !== null,
  entry: agentEntry,
  ids: (env, folder) =>
    idsOfFiles(dirname(plistFile(env, '')), (id) => agentWords(env, scheduleName(id)), folder),
  install: installSchedule,
  remove: (env, id) => removeAgent(env, scheduleName(id)),
  launch: agentLaunch,
};

export const LAUNCHD_SERVICES: ServiceManager = { start: startService, remove: removeAgent };

const domain = (): string => `gui/${process.getuid?.()}`;
const serviceOf = (name: string): string => `${domain()}/${name}`;

function plistFile(env: Env, name: string): string {
  return join(userHomeFolder(env), 'Library/LaunchAgents', `${name}.plist`);
}

/** The XML of a key's value, without the outermost tags. Empty if the key is missing. */
function valueIn(plist: string, key: string): string {
  return new RegExp(`<key>${key}</key>\\s*<(\\w+)>([^]*?)</\\1>`).exec(plist)?.[2] ?? '';
}

function agentWords(env: Env, name: string): readonly string[] {
  const array = valueIn(readText(plistFile(env, name)) ?? '', 'ProgramArguments');
  return [...array.matchAll(/<string>([^<]*)</g)].map(([, word = '']) => unescapeXml(word));
}

function agentEntry(env: Env, id: string): ScheduleEntry | null {
  const name = scheduleName(id);
  const at = plistFile(env, name);
  const plist = readText(at);
  if (plist === null) return null;
  const words = agentWords(env, name);
  const seconds = Number(valueIn(plist, 'StartInterval'));
  return {
    at,
    every: seconds > 0 ? showDuration(seconds * 1_000) : '?',
    jitter: wordAfter('--jitter', words) ?? '0s',
    active: launchctl(env, 'print', serviceOf(name)),
    log: unescapeXml(valueIn(plist, 'StandardErrorPath')) || null,
    words,
  };
}

/** launchd gives each job the SSH agent of the current login, as it does to a terminal. */
function agentLaunch(env: Env, id: string): ScheduledLaunch | null {
  const name = scheduleName(id);
  const dict = valueIn(readText(plistFile(env, name)) ?? '', 'EnvironmentVariables');
  const own = [...dict.matchAll(/<key>(\w+)<\/key>\s*<string>([^<]*)</g)].map(
    ([, key = '', value = '']) => [key, unescapeXml(value)] as const,
  );
  const { SSH_AUTH_SOCK } = env;
  return launchOf(agentWords(env, name), {
    ...userVariables(env),
    ...(SSH_AUTH_SOCK?.includes('com.apple.launchd') && { SSH_AUTH_SOCK }),
    ...Object.fromEntries(own),
  });
}

async function installSchedule(env: Env, plan: SchedulePlan, clock: Clock): Promise<void> {
  if (!LAUNCHD_SCHEDULER.isHere(env)) {
    throw new WnError('failed', 'launchctl is not on this machine; it is part of macOS', {
      safe: 'nothing was changed',
      hint: 'leave out --using',
    });
  }
  const job = jobOfPlan(plan);
  const interval = `<key>StartInterval</key><integer>${plan.everyMs / 1_000}</integer>`;
  await writeIfChanged(plistFile(env, job.name), agentPlist(job, [interval]));
  await loadAgent(env, job.name, clock);
}

/** Unless a job is `Interactive`, launchd throttles its use of the processor and the disk. */
async function startService(
  env: Env,
  job: SystemJob,
  clock: Clock,
): ReturnType<ServiceManager['start']> {
  if (!LAUNCHD_SCHEDULER.isHere(env)) return null;
  const plist = agentPlist(job, [
    '<key>KeepAlive</key><dict><key>SuccessfulExit</key><false/></dict>',
    `<key>ThrottleInterval</key><integer>${RESTART_SECONDS}</integer>`,
    '<key>ProcessType</key><string>Interactive</string>',
  ]);
  const isNew = await writeIfChanged(plistFile(env, job.name), plist);
  if (!isNew && launchctl(env, 'kickstart', serviceOf(job.name))) return {};
  return (await loadAgent(env, job.name, clock)) ? {} : null;
}

/** Without a login at the screen, nothing can be loaded. The next such login loads the file. */
async function loadAgent(env: Env, name: string, clock: Clock): Promise<boolean> {
  const wasLoaded = launchctl(env, 'bootout', serviceOf(name));
  launchctl(env, 'enable', serviceOf(name));
  for (let attempt = 1; !launchctl(env, 'bootstrap', domain(), plistFile(env, name)); attempt++) {
    if (!wasLoaded || attempt === RELOAD_ATTEMPTS) return false;
    await sleep(clock, RELOAD_PAUSE_MS);
  }
  return true;
}

function removeAgent(env: Env, name: string): boolean {
  const file = plistFile(env, name);
  if (!existsSync(file)) return false;
  launchctl(env, 'bootout', serviceOf(name));
  rmSync(file, { force: true });
  return true;
}

/** An interval starts again at each login. Without `RunAtLoad`, a long one might never end. */
function agentPlist(job: SystemJob, keys: readonly string[]): string {
  const text = (value: string): string => `<string>${escapeXml(value)}</string>`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    '<!DOCTYPE plist PUBLIC "-//Apple//DTD PLIST 1.0//EN" "http://www.apple.com/DTDs/PropertyList-1.0.dtd">',
    '<plist version="1.0">',
    '<dict>',
    `  <key>Label</key>${text(job.name)}`,
    '  <key>ProgramArguments</key>',
    '  <array>',
    ...job.words.map((word) => `    ${text(word)}`),
    '  </array>',
    '  <key>EnvironmentVariables</key>',
    '  <dict>',
    ...Object.entries(job.env).map(([name, value]) => `    <key>${name}</key>${text(value)}`),
    '  </dict>',
    ...keys.map((key) => `  ${key}`),
    // Without this key, the job can't read files that are only in iCloud or Dropbox.
    '  <key>MaterializeDatalessFiles</key><true/>',
    '  <key>RunAtLoad</key><true/>',
    `  <key>StandardOutPath</key>${text(job.log)}`,
    `  <key>StandardErrorPath</key>${text(job.log)}`,
    '</dict>',
    '</plist>',
    '',
  ].join('\n');
}

/** Returns false if the command failed. */
function launchctl(env: Env, ...args: readonly string[]): boolean {
  return runTool(env, 'launchctl', args).status === 0;
}
