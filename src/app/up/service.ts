/**
 * Has the system keep `wn up --service` running: one service for each `WN_HOME`. The system starts
 * the process again unless it exits with 0, so after a crash and after an upgrade.
 */
import { hash } from 'node:crypto';
import { closeSync, openSync, readFileSync, realpathSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { sleep } from '../../core/retry.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { ensureFolder } from '../../node/disk/durable.js';
import { deviceHomeFolder, upLogFile } from '../../node/home.js';
import { isStandalone } from '../../node/standalone.js';
import { spawnInBackground } from '../../node/system/childProcess.js';
import { SYSTEM } from '../../node/system/current.js';
import { LAUNCHD_SERVICES } from '../schedule/launchAgent.js';
import { SYSTEMD_SERVICES } from '../schedule/systemd.js';
import {
  checkNoControlCharacters,
  startVariables,
  userVariables,
  wnProgram,
  type Env,
  type SystemJob,
} from '../schedule/systemJob.js';
import {
  expiringVariables,
  removeUnusedKeys,
  removeVariables,
  storeVariables,
  variablesFile,
  withoutLoginVariables,
  withStoredEnvironment,
} from '../schedule/variables.js';
import type { UnattendedUse } from '../schedule/unattendedLogins.js';
import { WINDOWS_SERVICES } from '../schedule/windowsTask.js';
import type { Context } from '../workspace/context.js';

const MANAGERS = {
  systemd: SYSTEMD_SERVICES,
  launchd: LAUNCHD_SERVICES,
  windows: WINDOWS_SERVICES,
};
type ManagerName = keyof typeof MANAGERS;

const UPGRADE_CHECK_MS = 5_000;
const LOG_BYTES_MAX = 1024 * 1024;
const DETACHED_NOTE = say`no service could be started here, so syncing ends when this machine restarts; then run ${wn('up')} again`;

export interface InstalledService {
  readonly kind: ManagerName | 'detached';
  /** What the user should know about the time for which the service runs. */
  readonly note?: UserText;
}

/** Starts the service unless it runs already, and doesn't wait for it. Throws `usage` or `failed`. */
export async function installService({ env, clock }: Context): Promise<InstalledService> {
  const job: SystemJob = {
    name: serviceName(env),
    description: `${commandName('up')}: syncs workspaces in the background`,
    words: [...wnProgram(env), 'up', '--service'],
    env: startVariables(env),
    log: upLogFile(env),
  };
  checkNoControlCharacters(job);
  ensureFolder(dirname(job.log));
  const kind = managerName(env);
  const started = kind && (await MANAGERS[kind].start(env, job, clock));
  if (kind && started) return { kind, ...started };
  startDetached(env, job);
  return { kind: 'detached', note: DETACHED_NOTE };
}

/** A detached process needs no removal: it ends by itself once it has no workspace. */
export async function removeService({ env }: Context): Promise<void> {
  const kind = managerName(env);
  if (kind) MANAGERS[kind].remove(env, serviceName(env));
}

/** Says where the output of a service is, for a hint. */
export function serviceLogText({ env }: Context, kind: InstalledService['kind'] | null): string {
  return kind === 'systemd' ? `journalctl --user -u ${serviceName(env)}` : upLogFile(env);
}

/** Drops the older half of a long log. The file must stay the same one, since it is open. */
export function limitServiceLog({ env }: Pick<Context, 'env'>): void {
  const file = upLogFile(env);
  try {
    if (statSync(file).size <= LOG_BYTES_MAX) return;
    const newer = readFileSync(file).subarray(-LOG_BYTES_MAX / 2);
    writeFileSync(file, newer.subarray(newer.indexOf('\n') + 1));
  } catch {
    // Under systemd there is no such file. And syncing must go on without a log.
  }
}

/** `WN_SERVICE` names another manager than the system's. Any other value means none. */
function managerName(env: Env): ManagerName | null {
  const name = env['WN_SERVICE'] || SYSTEM.programs.serviceManager;
  return Object.hasOwn(MANAGERS, name) ? (name as ManagerName) : null;
}

function serviceName(env: Env): string {
  const home = deviceHomeFolder(env);
  return home === deviceHomeFolder({ ...env, WN_HOME: '' }) ? 'wn-up' : `wn-up-${shortHash(home)}`;
}

function shortHash(path: string): string {
  return hash('sha256', path, 'hex').slice(0, 16);
}

/** Runs in the device's folder, so that it doesn't keep a workspace's disk from being ejected. */
function startDetached(env: Env, job: SystemJob): void {
  const [program = '', ...args] = [...SYSTEM.programs.restartCommand, ...job.words];
  const log = openSync(job.log, 'a', 0o600);
  // The caller notices if the process doesn't come up.
  spawnInBackground(program, args, {
    cwd: deviceHomeFolder(env),
    // The login variables of this shell must not reach the workspaces that come up later.
    env: { ...withoutLoginVariables(env), HOME: env['HOME'], WN_DIR: undefined, ...job.env },
    output: log,
  });
  closeSync(log);
}

export function loginVariablesFile(env: Env, root: string): string {
  return variablesFile(env, `up-${shortHash(root)}`);
}

/**
 * Stores the shell's umask and login variables for the workspace in `root`. Each workspace has its
 * own. Returns a warning if some can't be kept.
 */
export async function storeLoginVariables(
  { env }: Context,
  root: string,
): Promise<UserText | null> {
  await storeVariables(env, loginVariablesFile(env, root));
  const names = expiringVariables(env).join(', ');
  return names === ''
    ? null
    : say`wn doesn’t keep ${names}, because these keys expire; for a bucket, set AWS_PROFILE and run ${wn('up')} again`;
}

export function forgetLoginVariables({ env }: Context, root: string): void {
  removeVariables(loginVariablesFile(env, root));
  removeUnusedKeys(env);
}

/** How the service logs in for the workspace in `root`. */
export function serviceLogins({ env }: Context, root: string): UnattendedUse {
  const manager = managerName(env);
  return {
    launch: { program: wnProgram(env), env: { ...userVariables(env), ...startVariables(env) } },
    folder: root,
    variablesFile: loginVariablesFile(env, root),
    outlivesLogin: manager === null || manager === 'systemd',
    again: wn('up'),
    wording: {
      owner: 'the service',
      runs: 'background syncs',
      failsAt: 'the service can’t sync with',
    },
  };
}

/** The context in which the service syncs the workspace in `root`. */
export function withLoginVariables(context: Context, root: string): Context {
  return withStoredEnvironment(context, loginVariablesFile(context.env, root));
}

/**
 * Resolves to true once another version of the program is installed, and to false on an
 * interruption. An installer removes the old files first, so the new ones must be there twice.
 */
export async function untilUpgrade(
  { clock, interruption: { signal } }: Context,
  version: () => string | null = installedVersion,
): Promise<boolean> {
  const running = version();
  for (let last = running; !signal.aborted;) {
    await sleep(clock, UPGRADE_CHECK_MS, signal);
    const now = version();
    if (now !== null && now !== running && now === last) return !signal.aborted;
    last = now;
  }
  return false;
}

/** Changes when the program is replaced. npm gives all files one modification time. */
function installedVersion(): string | null {
  return tryOr(null, () => {
    const program = realpathSync(process.argv[1] ?? '');
    const file = isStandalone() ? program : join(program, '../../dist/wn.cjs');
    const { ino, size, ctimeMs } = statSync(file);
    return `${ino} ${size} ${ctimeMs}`;
  });
}
