/**
 * A command of `wn` that the system starts: at intervals for `wn schedule`, or as the service of
 * `wn up`. The system reads no shell's settings, and may not even set HOME. So all paths are absolute.
 */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { delimiter, isAbsolute, join, resolve, sep } from 'node:path';
import { WnError } from '../../core/errors.js';
import type { Clock } from '../../core/ports.js';
import type { UserText } from '../../core/phrase.js';
import { lastingHomeFolder, userHomeFolder } from '../../node/home.js';
import { spawnSync } from '../../node/system/childProcess.js';
import type { Context } from '../workspace/context.js';

export type Env = Context['env'];

export interface SystemJob {
  /** The name of the unit, agent or task. */
  readonly name: string;
  readonly description: string;
  /** Program and arguments. */
  readonly words: readonly string[];
  /** The variables that must be set before the program starts. No secret is among them. */
  readonly env: Readonly<Record<string, string>>;
  /** The file for the output, if the system has no place for it. */
  readonly log: string;
}

/** A program of the system that starts a job at each login, and again unless it exits with 0. */
export interface ServiceManager {
  /**
   * Installs and starts the job. A running job is restarted only if it has changed. Returns null if
   * this manager can't start it now.
   */
  start(env: Env, job: SystemJob, clock: Clock): Promise<{ readonly note?: UserText } | null>;
  /** Stops the job too. Returns false if there was none. */
  remove(env: Env, name: string): boolean;
}

/** The pause before a service starts again. */
export const RESTART_SECONDS = 2;
const TOOL_TIMEOUT_MS = 30_000;

/** Runs a tool of the system, such as `systemctl`. `error` is set if it can't be run. */
export function runTool(env: Env, program: string, args: readonly string[]) {
  return spawnSync(program, args, { env: { ...env }, encoding: 'utf8', timeout: TOOL_TIMEOUT_MS });
}

/** The path of a program, as a shell finds it by PATH. Null if there is none. */
export function findProgram(name: string, env: Env): string | null {
  const folders = (env['PATH'] ?? '').split(delimiter).filter(isAbsolute);
  const found = folders.find((folder) => {
    const stat = statSync(join(folder, name), { throwIfNoEntry: false });
    return stat?.isFile() === true && (stat.mode & 0o111) !== 0;
  });
  return found === undefined ? null : join(found, name);
}

/** The words that start this program. */
export function wnProgram(env: Env): readonly string[] {
  return [process.execPath, resolve(process.argv[1] ?? '')].map((path) =>
    lastingPath(isGoneAfterLogout(path, env) && existsSync(path) ? realpathSync(path) : path),
  );
}

/** The system empties the user's runtime folder at the last logout, or else at a restart. */
export function isGoneAfterLogout(path: string, { XDG_RUNTIME_DIR: folder }: Env): boolean {
  return folder !== undefined && isAbsolute(folder) && path.startsWith(join(folder, sep));
}

/**
 * Another path of the same file, if this one would vanish. Homebrew, Snap and pnpm have a folder for
 * each version, and fnm makes a link for each shell.
 */
export function lastingPath(path: string): string {
  if (!existsSync(path)) return path;
  const real = realpathSync(path);
  if (path.includes('fnm_multishells')) return real;
  const linked = path
    .replace(/\/Cellar\/([^/]+)\/[^/]+\//, '/opt/$1/')
    .replace(/(?:node_modules[\\/])?\.pnpm[\\/][^\\/]+[\\/](?=node_modules)/, '')
    .replace(/\/snap\/([^/]+)\/\d+\//, '/snap/$1/current/');
  return existsSync(linked) && realpathSync(linked) === real ? linked : path;
}

/** The least that cron, systemd and launchd set for a job of this user. */
export function userVariables(env: Env): Env {
  const user = env['LOGNAME'] ?? env['USER'];
  return { HOME: userHomeFolder(env), PATH: '/usr/bin:/bin', LOGNAME: user, USER: user };
}

/** Node.js and the standalone file read these before `wn` runs, so they can't come from a file. */
export function startVariables(env: Env): Record<string, string> {
  const { NODE_EXTRA_CA_CERTS: certificates, NODE_USE_SYSTEM_CA, WN_UNPACK_DIR: unpackDir } = env;
  return {
    WN_HOME: lastingHomeFolder(env),
    ...(certificates && { NODE_EXTRA_CA_CERTS: resolve(certificates) }),
    ...(NODE_USE_SYSTEM_CA && { NODE_USE_SYSTEM_CA }),
    ...(unpackDir && { WN_UNPACK_DIR: resolve(unpackDir) }),
  };
}

/** Throws `usage`. A line break would end an entry of the system, and start another. */
export function checkNoControlCharacters({ words, env }: Pick<SystemJob, 'words' | 'env'>): void {
  // eslint-disable-next-line no-control-regex -- that is what is looked for
  const text = [...words, ...Object.values(env)].find((each) => /[\u0000-\u001f\u007f]/.test(each));
  if (text === undefined) return;
  throw new WnError('usage', `a control character is in ${JSON.stringify(text)}`, {
    safe: 'nothing was scheduled',
    hint: 'no scheduler takes such a path, so rename the folder',
  });
}

/** For text within the XML files of launchd and of Windows' Task Scheduler. */
export function escapeXml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}

export function unescapeXml(xml: string): string {
  return xml.replaceAll('&lt;', '<').replaceAll('&gt;', '>').replaceAll('&amp;', '&');
}
