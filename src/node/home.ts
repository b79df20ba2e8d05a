/**
 * The device's home: the folder with its key and name, apart from every repository. Two homes on
 * one machine are two devices.
 */
import * as fs from 'node:fs';
import { hostname } from 'node:os';
import { dirname, join, isAbsolute, resolve } from 'node:path';
import { equalBytes, toHex, utf8 } from '../core/bytes.js';
import { parseJson } from '../core/encoding/json.js';
import { assert, hasCode, tryOr, WnError, safeAndNext } from '../core/errors.js';
import { shell } from '../core/hints/commandLine.js';
import { HOME_FILE_BYTES_MAX, NAME_BYTES_MAX } from '../core/limits.js';
import { say } from '../core/phrase.js';
import {
  createFileIfAbsent,
  ensureFolderDurably,
  replaceFileAtomically,
  TEMP_PREFIX,
} from './disk/durable.js';
import { errnoOf, toFileError, withFileErrors } from './disk/faults.js';
import {
  encryptionWith,
  formatOpenSshKey,
  isEncryptedOpenSshKey,
  parseOpenSshKey,
  publicKeyOfOpenSshKey,
  keyPairFromSeed,
  type DeviceKeyPair,
  type KeyUnlocker,
} from './opensshKey.js';
import type { Environment, Rng } from '../core/ports.js';
import { nodeRng } from './rng.js';
import { canBeHome, openTemporaryHome, temporaryHomePath } from './temporaryHome.js';
import { userAccount } from './userAccount.js';
import { checkPrivateMode, refuseDiskWithoutPermissions } from './disk/trustedRoot.js';
import { decodeStrictly } from '../core/text/encodings.js';

export interface NamedDeviceKey extends DeviceKeyPair {
  /** The device's name from `device.json`. By default it is the host name. */
  readonly name: string;
}

const KEY_FILE = 'device_ed25519';
const SETTINGS_FILE = 'device.json';
const NOT_WRITABLE: ReadonlySet<unknown> = new Set(['EACCES', 'EROFS', 'ENOTDIR']);

/**
 * The absolute path of the home: `WN_HOME`, else `wn` among the user's settings. If the user can't
 * keep a key there, it is a private folder among the temporary files.
 */
export function deviceHomeFolder(env: Environment): string {
  const { WN_HOME: own } = env;
  if (own !== undefined && own !== '') return resolve(own);
  const usual = join(userConfigDir(env), 'wn');
  return mayHoldKey(usual) || canBeHome(usual) ? usual : (openTemporaryHome(env) ?? usual);
}

/** Also true for a folder that can't be searched, as after `sudo`: a second key would be a surprise. */
function mayHoldKey(home: string): boolean {
  try {
    return fs.lstatSync(join(home, KEY_FILE), { throwIfNoEntry: false }) !== undefined;
  } catch (error) {
    return errnoOf(error) === 'EACCES' && fs.existsSync(home);
  }
}

/** Whether the user has no lasting home, and has named none. */
export function isHomeTemporary(env: Environment): boolean {
  return !env['WN_HOME'] && deviceHomeFolder(env) === temporaryHomePath(env);
}

/** The home for a service, which needs its files after a restart. Throws `unreadable` without one. */
export function lastingHomeFolder(env: Environment): string {
  if (!isHomeTemporary(env)) return deviceHomeFolder(env);
  throw new WnError('unreadable', 'this user has no home folder that wn can write', {
    hint: 'set WN_HOME to a lasting folder that only this user can write',
  });
}

/** The files that make up a device, by their names in its home. The key comes last. */
export function deviceKeyFiles(home: string): readonly (readonly [string, Uint8Array])[] {
  return [SETTINGS_FILE, KEY_FILE].map((name) => {
    const file = join(home, name);
    return [name, withFileErrors(file, () => fs.readFileSync(file))];
  });
}

/**
 * The folder with the user's settings: `XDG_CONFIG_HOME`, which counts only if absolute (XDG Base
 * Directory Specification), else `~/.config`.
 */
export function userConfigDir(env: Environment): string {
  const { XDG_CONFIG_HOME: xdg } = env;
  return xdg !== undefined && isAbsolute(xdg) ? xdg : join(userHomeFolder(env), '.config');
}

/**
 * Returns the user's home directory: `HOME` if it is absolute, else the one from the user database,
 * else `/` as in a container. `homedir()` would throw in that case, and accept a relative `HOME`.
 */
export function userHomeFolder({ HOME: user }: Environment): string {
  return user !== undefined && isAbsolute(user) ? user : userAccount()?.homedir || '/';
}

/** Whether there is a key that this user may read. */
export function hasDeviceKey(home: string): boolean {
  return tryOr(false, () => fs.accessSync(join(home, KEY_FILE), fs.constants.R_OK)) !== false;
}

/** False if there is no key, or none that can be read. */
export function isDeviceKeyProtected(home: string): boolean {
  return tryOr(false, () => isEncryptedOpenSshKey(readHomeFile(join(home, KEY_FILE)) ?? ''));
}

/** The public key in hex. Makes no key, and asks for no passphrase. Null if no key can be read. */
export function readDeviceId(home: string): string | null {
  return tryOr(null, () => toHex(publicKeyOfOpenSshKey(readHomeFile(join(home, KEY_FILE)) ?? '')));
}

const WITHOUT_PASSPHRASE: KeyUnlocker = () =>
  Promise.reject(new WnError('denied', 'the device key is encrypted and there is no passphrase'));

interface DeviceKeyOptions {
  readonly unlock?: KeyUnlocker;
  readonly name?: string;
  readonly rng?: Rng;
}

/**
 * Returns the device's key and name, and makes them at first use. Two processes that race there end
 * up with one key. `name` is for a new device. `unlock` is called only for an encrypted key.
 * Throws `unsafe_mode` if others could read the key, `denied` if it can't be decrypted, `invalid`
 * for files that aren't ours.
 */
export async function loadOrCreateDeviceKey(
  home: string,
  options: DeviceKeyOptions = {},
): Promise<NamedDeviceKey> {
  try {
    ensureFolderDurably(home);
    const name = await loadOrCreateName(join(home, SETTINGS_FILE), options.name);
    const secret = await loadOrCreateKey(join(home, KEY_FILE), name, options);
    return { ...secret, name };
  } catch (error) {
    if (!NOT_WRITABLE.has(errnoOf(error))) throw toFileError(error, home);
    const { code, message } = toFileError(error, home) as WnError;
    throw new WnError(code, message, {
      hint: say`wn keeps the device’s key there; see its owner and mode with \`${shell`ls -ld`}\`, or set WN_HOME to a folder that only this user can write`,
      cause: error,
    });
  }
}

/**
 * Makes the OpenSSH private key in `file` this device's key. An encrypted key stays encrypted. Throws
 * `exists` if the device has another key, and `invalid` or `denied` if it couldn't use this one.
 */
export async function importDeviceKey(
  home: string,
  file: string,
  unlock: KeyUnlocker,
): Promise<void> {
  const hint = safeAndNext(
    'nothing was changed',
    'name the private key, such as ~/.ssh/id_ed25519',
  );
  const text = readHomeFile(file)?.trim();
  if (text === undefined) throw new WnError('not_found', `no such file: ${file}`, { hint });
  const key = await parseOpenSshKey(text, unlock).catch((cause: unknown) => {
    if (!hasCode(cause, 'invalid')) throw cause;
    throw new WnError('invalid', `${file} is no private Ed25519 key of OpenSSH`, { hint, cause });
  });
  const target = join(home, KEY_FILE);
  withFileErrors(home, () => ensureFolderDurably(home));
  refuseDiskWithoutPermissions(target);
  if (await createFileIfAbsent(target, utf8(`${text}\n`))) return;
  const present = await parseOpenSshKey(readSecret(target) ?? '', unlock);
  if (equalBytes(present.publicKey, key.publicKey)) return;
  throw new WnError('exists', 'this device has another key already', {
    safe: 'nothing was changed',
    hint: `its copies need that key, so set WN_HOME to a new folder; if it has no copy yet, remove ${target}`,
  });
}

/**
 * Writes the device's key with this passphrase, or with null unencrypted. One rename replaces the
 * file, so after a kill either the old or the new passphrase opens the key.
 */
export async function setDevicePassphrase(
  home: string,
  key: NamedDeviceKey,
  passphrase: string | null,
  rng: Rng,
): Promise<void> {
  const check = Buffer.from(rng.bytes(4)).readUInt32BE();
  const encryption = passphrase === null ? undefined : await encryptionWith(passphrase, rng);
  const text = formatOpenSshKey(key, key.name, check, encryption);
  const { seed } = await parseOpenSshKey(text, async (locked) => {
    const opened = await locked.open(passphrase ?? '');
    assert(opened !== null, 'the new passphrase must open the new key file');
    return opened;
  });
  assert(equalBytes(seed, key.seed), 'the new key file must hold the same key');
  try {
    // Replacing a link would leave the old file behind.
    const file = fs.realpathSync(join(home, KEY_FILE));
    removeLeftOverKeys(dirname(file));
    await replaceFileAtomically(file, utf8(text));
  } catch (error) {
    throw toFileError(error, join(home, KEY_FILE));
  }
}

/** A killed process may have left the key in a temporary file, with another passphrase or none. */
function removeLeftOverKeys(folder: string): void {
  for (const name of fs.readdirSync(folder).filter((one) => one.startsWith(TEMP_PREFIX))) {
    const text = tryOr(null, () => readHomeFile(join(folder, name)));
    if (text?.includes('OPENSSH PRIVATE KEY')) fs.rmSync(join(folder, name), { force: true });
  }
}

async function loadOrCreateKey(
  file: string,
  name: string,
  { unlock = WITHOUT_PASSPHRASE, rng = nodeRng }: DeviceKeyOptions,
): Promise<DeviceKeyPair> {
  let text = readSecret(file);
  if (text === null) {
    refuseDiskWithoutPermissions(file);
    const secret = keyPairFromSeed(rng.bytes(32));
    const check = Buffer.from(rng.bytes(4)).readUInt32BE();
    if (await createFileIfAbsent(file, utf8(formatOpenSshKey(secret, name, check)))) return secret;
    text = readSecret(file) ?? '';
  }
  return parseOpenSshKey(text, unlock);
}

/** Reads a file that only its owner may read; null if there is none. */
function readSecret(file: string): string | null {
  return readHomeFile(file, (stat) => checkPrivateMode(file, stat));
}

async function loadOrCreateName(file: string, wanted?: string): Promise<string> {
  const bytes = readHomeBytes(file);
  if (bytes !== null) return parseName(bytes, file);
  const name = cleanDeviceName(wanted ?? hostname());
  try {
    await createFileIfAbsent(file, utf8(`${JSON.stringify({ name })}\n`));
  } catch (error) {
    // A home that is mounted from a secret is read-only, and may have nothing but the key.
    if (hasDeviceKey(dirname(file)) && ['EROFS', 'EACCES'].includes(errnoOf(error) ?? ''))
      return name;
    throw error;
  }
  return parseName(readHomeBytes(file) ?? new Uint8Array(), file);
}

function parseName(bytes: Uint8Array, file: string): string {
  const { name } = (parseJson(decodeStrictly(bytes, file)) ?? {}) as { name?: unknown };
  if (typeof name === 'string' && name !== '' && cleanDeviceName(name) === name) return name;
  throw new WnError('invalid', `'${file}' doesn’t hold a device’s name`, {
    hint: `write {"name": "…"} into it, or remove it and have it named after the machine`,
  });
}

/** Removes control characters and cuts the name to the limit for a commit; never empty. */
export function cleanDeviceName(name: string): string {
  let clean = name.replace(/\p{C}/gu, '').trim();
  while (utf8(clean).byteLength > NAME_BYTES_MAX) clean = [...clean].slice(0, -1).join('');
  return clean === '' ? 'device' : clean;
}

/** Reads a bounded text file if `check` accepts its stat; null if there is none. */
function readHomeFile(file: string, check?: (stat: fs.Stats) => void): string | null {
  return readHomeBytes(file, check)?.toString('utf8') ?? null;
}

export function readHomeBytes(file: string, check?: (stat: fs.Stats) => void): Buffer | null {
  let fd: number;
  try {
    fd = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
  } catch (error) {
    if (errnoOf(error) === 'ENOENT') return null;
    throw toFileError(error, file);
  }
  try {
    const stat = fs.fstatSync(fd);
    check?.(stat);
    if (stat.isFile() && stat.size <= HOME_FILE_BYTES_MAX) return fs.readFileSync(fd);
    throw new WnError('invalid', `'${file}' is not a file of at most ${HOME_FILE_BYTES_MAX} bytes`);
  } finally {
    fs.closeSync(fd);
  }
}

/** The log of `wn up`, unless the system's service manager keeps it. */
export function upLogFile(env: Parameters<typeof deviceHomeFolder>[0]): string {
  return join(deviceHomeFolder(env), 'up', 'log');
}
