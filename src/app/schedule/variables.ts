/**
 * Keeps the variables that a login needs for scheduled runs and for `wn up`, since the system reads
 * no shell's settings. They may hold secrets, and cron writes its commands into the system's log. So
 * they go into a file beside the device's key, which only the user can read. Each workspace has its
 * own file, which also holds the umask.
 */
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { delimiter, dirname, isAbsolute, join, resolve } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { parseJson } from '../../core/encoding/json.js';
import { tryOr } from '../../core/errors.js';
import { ensureFolder, replaceFileAtomically } from '../../node/disk/durable.js';
import { toFileError } from '../../node/disk/faults.js';
import { readConfigFile, readRegularFile, readText } from '../../node/disk/readFile.js';
import { deviceHomeFolder } from '../../node/home.js';
import type { OwnKeys } from '../../node/ssh/ownKeys.js';
import type { Context } from '../workspace/context.js';
import type { Env } from './systemJob.js';
import { resolveTyped } from '../../node/disk/nativePaths.js';

type Variables = Readonly<Record<string, string>>;

const anyOf = (...patterns: readonly string[]): RegExp => new RegExp(`^(${patterns.join('|')})$`);

/** These name a file or a folder. A scheduled run starts elsewhere, so it needs the whole path. */
const PATHS = anyOf(
  'WN_PASSPHRASE_FILE|SSL_CERT_(FILE|DIR)|GNUPGHOME|PASSWORD_STORE_DIR|GH_CONFIG_DIR',
  'AWS_\\w+_FILE|AWS_CA_BUNDLE',
  'GIT_SSL_(CAINFO|CAPATH|CERT|KEY)|GIT_CONFIG_(GLOBAL|SYSTEM)',
);
/** These name a program, by its path or for a search in `PATH`. */
const PROGRAMS = anyOf('GIT_SSH|GIT_ASKPASS|SSH_ASKPASS');
const OTHERS = anyOf(
  'HOME|XDG_(CONFIG_HOME|DATA_HOME|RUNTIME_DIR)|DBUS_SESSION_BUS_ADDRESS',
  '(HTTPS?|ALL|NO)_PROXY|(https?|all|no)_proxy',
  'WN_DHT|WN_ONLY_WRITER|WN_(SSH|PASSPHRASE)_COMMAND|SSH_AUTH_SOCK|SSH_ASKPASS_REQUIRE|KRB5CCNAME',
  'AWS_\\w+',
  'GIT_(SSH|SSL|HTTP|CONFIG)_\\w+|GIT_ALLOW_PROTOCOL',
  // What Git's usual credential helpers read.
  'GCM_\\w+|(GH|GITHUB)_(ENTERPRISE_)?TOKEN|GITLAB_TOKEN',
);
const AWS_KEYS = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'];

/** The names of temporary AWS keys. Once expired, they would still hide the keys of a profile. */
export function expiringVariables(env: Env): readonly string[] {
  return env['AWS_SESSION_TOKEN'] ? AWS_KEYS.filter((name) => env[name]) : [];
}

const isForLogins = (name: string): boolean =>
  [PATHS, PROGRAMS, OTHERS].some((names) => names.test(name));

export function withoutLoginVariables(env: Env): Env {
  return Object.fromEntries(Object.entries(env).filter(([name]) => !isForLogins(name)));
}

export function loginVariables(env: Env): Variables {
  const expiring = expiringVariables(env);
  const kept = Object.entries(env).flatMap(([name, value]) => {
    if (value === undefined || expiring.includes(name) || !isForLogins(name)) return [];
    const isPath = PATHS.test(name) || (PROGRAMS.test(name) && /[\\/]/.test(value));
    // The programs that read `~` replace it themselves.
    return [[name, isPath && /^[^~]/.test(value) ? resolve(value) : value] as const];
  });
  // Without relative folders, in which other members could put a program.
  const folders = (env['PATH'] ?? '').split(delimiter).filter(isAbsolute);
  const PATH = [...new Set([...folders, dirname(process.execPath)])].join(delimiter);
  return { ...Object.fromEntries(kept), PATH };
}

export function variablesFile(env: Env, id: string): string {
  return join(deviceHomeFolder(env), 'schedules', `${id}.json`);
}

/** Spares other users the loading of the schedulers, and the start of their programs. */
export function hasEverScheduled(env: Env): boolean {
  return existsSync(dirname(variablesFile(env, '')));
}

/** `general` is the SSH key that the user may add at a Git or SFTP host, so that runs need no agent. */
export function ownKeysOf(variablesPath: string): OwnKeys {
  const general = `${variablesPath.replace(/\.json$/, '')}.key`;
  return { general, folder: `${general}s` };
}

/** Also deletes the general SSH key. */
export function removeVariables(file: string): void {
  const { general } = ownKeysOf(file);
  for (const each of [file, general, `${general}.pub`]) rmSync(each, { force: true });
}

/** Deletes the restricted keys of each schedule and service whose variables were removed. */
export function removeUnusedKeys(env: Env): void {
  const folder = dirname(variablesFile(env, ''));
  for (const name of tryOr([], () => readdirSync(folder))) {
    const id = /^(.+)\.keys$/.exec(name)?.[1];
    if (id !== undefined && !existsSync(variablesFile(env, id)))
      rmSync(join(folder, name), { recursive: true, force: true });
  }
}

export async function storeVariables(env: Env, file: string): Promise<void> {
  // As text, because earlier versions take a file with a number for damaged.
  const stored = { ...loginVariables(env), umask: process.umask().toString(8).padStart(3, '0') };
  await writePrivateFile(file, utf8(`${JSON.stringify(stored, null, 2)}\n`));
}

/** Stores the variables and calls `install`. If that fails, the earlier schedule keeps its own. */
export async function storeVariablesFor<Result>(
  env: Env,
  id: string,
  install: () => Result | Promise<Result>,
): Promise<Result> {
  const file = variablesFile(env, id);
  const before = readRegularFile(file, Infinity);
  await storeVariables(env, file);
  try {
    return await install();
  } catch (error) {
    if (before === null) rmSync(file, { force: true });
    else await writePrivateFile(file, before);
    throw error;
  }
}

/** Also creates the file's folder. Only the user can read either. */
export async function writePrivateFile(file: string, bytes: Uint8Array): Promise<void> {
  try {
    ensureFolder(dirname(file));
    await replaceFileAtomically(file, bytes);
  } catch (error) {
    throw toFileError(error, file);
  }
}

/** Returns false if the file has this text already. */
export async function writeIfChanged(file: string, text: string): Promise<boolean> {
  if (readText(file) === text) return false;
  await writePrivateFile(file, utf8(text));
  return true;
}

/** Null if the file is missing or damaged. */
export function readVariables(file: string): Variables | null {
  const stored = readStored(file);
  if (stored === null) return null;
  const { umask: _umask, ...variables } = stored;
  return variables;
}

function readStored(file: string): Variables | null {
  const stored = parseJson(readConfigFile(file));
  if (typeof stored !== 'object' || stored === null || Array.isArray(stored)) return null;
  const areTexts = Object.values(stored).every((value) => typeof value === 'string');
  const { umask = '000' } = stored as Variables;
  return areTexts && /^0?[0-7]{3}$/.test(umask) ? (stored as Variables) : null;
}

/** True if the device's home has lost all schedules. `wn schedule --remove` leaves their folder. */
export function areVariablesLost({ cwd }: Context, file: string): boolean {
  return !existsSync(dirname(resolveTyped(cwd, file)));
}

/**
 * The context in which a schedule or the service of `wn up` works for one workspace: with the
 * variables, umask and SSH keys that belong to `file`. Files of earlier versions may have no umask,
 * and the process's own then applies.
 */
export function withStoredEnvironment(context: Context, file: string): Context {
  const { umask, ...variables } = readStored(file) ?? {};
  const env = { ...context.env, ...withoutEndedAgent(variables) };
  // Helper programs such as `flock` are started without a context. Every file has its own PATH, so
  // this changes no other workspace's variables.
  if (variables['PATH'] !== undefined) process.env['PATH'] = variables['PATH'];
  return {
    ...context,
    env,
    umask: umask === undefined ? undefined : parseInt(umask, 8),
    network: withProxyVariables(context.network, env),
    sshLogin: { ownKeys: ownKeysOf(file) },
  };
}

/** Reaches devices and relays through the proxies that `env` names. Storages get `env` themselves. */
function withProxyVariables(network: Context['network'], env: Env): Context['network'] {
  return {
    ...network,
    dial: (address, seed, options) => network.dial(address, seed, { ...options, env }),
    dialRelay: (place, options) => network.dialRelay(place, { ...options, env }),
  };
}

export function withoutEndedAgent(stored: Variables): Variables {
  const { SSH_AUTH_SOCK: agent, ...others } = stored;
  return agent !== undefined && isOwnAgent(agent) ? stored : others;
}

/** Many agents end with the login. Another user could then make a socket at the same path. */
function isOwnAgent(socket: string): boolean {
  const user = process.getuid?.();
  return user === undefined || (existsSync(socket) && statSync(socket).uid === user);
}
