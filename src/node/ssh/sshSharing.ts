/**
 * Chooses the socket through which sessions share one login (ssh_config(5), ControlMaster). A login
 * takes longer than most exchanges, and may need a passphrase or the touch of a hardware key.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { sha256Hex } from '../../core/model/crypto.js';
import { socketFolder } from '../disk/socketFolder.js';
import { SYSTEM } from '../system/current.js';
import type { HostSettings } from './hostSettings.js';
import { sshOptions, type SshTarget, type SystemSshSettings } from './sshArguments.js';

/** The limit for a socket's path on the strictest system, less the suffix that `ssh` adds. */
const PATH_CHARS_MAX = 103 - 17;
const NAME_CHARS = 32;
/** How long a login of one process stays if that process is killed. */
const PRIVATE_SECONDS = 10;

export interface SharedLogin {
  /** `user`: set up by the user's settings. `wn`: for later commands, too. `process`: for this one. */
  readonly owner: 'user' | 'wn' | 'process';
  readonly socket: string;
  /** The options with which `ssh` uses the login, or opens it if there is none. */
  readonly options: readonly string[];
  /** False if the login ends with the `ssh` that has opened it. */
  readonly persists: boolean;
}

/**
 * Null unless the user's settings name a socket for this host. Null, too, with a key of wn's: the user's
 * own `ssh` would find that login there, and get no shell.
 */
export function usersSharedLogin(
  host: HostSettings,
  keyFiles: readonly string[] = [],
): SharedLogin | null {
  if (keyFiles.length > 0) return null;
  const socket = host.get('controlpath');
  if (socket === undefined || !SYSTEM.programs.sharesSshLogins) return null;
  const persists = host.get('controlmaster') === 'auto' && host.get('controlpersist') !== 'no';
  return { owner: 'user', socket, options: [], persists };
}

/**
 * A login that stays open for `keepSeconds` after its last use. With 0, only this process knows it.
 * Null if the user's own words rule that out, or if there is no folder that is ours alone.
 */
export function ownSharedLogin(
  {
    words,
    env,
    keepSeconds,
    keyFiles = [],
  }: Pick<SystemSshSettings, 'words' | 'env' | 'keepSeconds' | 'keyFiles'>,
  target: SshTarget,
  host: HostSettings,
): SharedLogin | null {
  const given = words.join(' ');
  const isSettled = / -[SM]/.test(given) || /Control(Path|Master|Persist)/i.test(given);
  const folder = SYSTEM.programs.sharesSshLogins && !isSettled ? socketFolder(env) : null;
  if (folder === null || folder.length + 1 + NAME_CHARS > PATH_CHARS_MAX) return null;
  // Two names in ssh_config often mean two keys for one user and host, so the name counts, too.
  const route = host.printed;
  const madeWith = JSON.stringify([words, env['SSH_AUTH_SOCK'], target.host, route, ...keyFiles]);
  const name = sha256Hex(keepSeconds > 0 ? utf8(madeWith) : randomBytes(NAME_CHARS));
  const socket = join(folder, name.slice(0, NAME_CHARS));
  const options = sshOptions({
    ControlMaster: 'auto',
    ControlPath: socket.replaceAll('%', '%%'),
    ControlPersist: keepSeconds || PRIVATE_SECONDS,
  });
  return { owner: keepSeconds > 0 ? 'wn' : 'process', socket, options, persists: true };
}
