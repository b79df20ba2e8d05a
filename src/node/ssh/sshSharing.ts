/**
 * Shares one login among exchanges that follow each other. OpenSSH keeps it open for a while, and
 * the next process goes through it (ssh_config(5), ControlMaster). A login takes longer than most
 * exchanges, and a hardware key needs a touch each time.
 */
import { isAbsolute, join } from 'node:path';
import { utf8 } from '../../core/bytes.js';
import { crc32c } from '../../core/encoding/crc32c.js';
import { WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { ensureFolder } from '../disk/durable.js';
import { keepsPermissions } from '../disk/probes.js';
import { checkOwner, checkPrivateFolder } from '../disk/trustedRoot.js';
import { SYSTEM } from '../system/current.js';
import { sshConfigMaySet } from './sshConfig.js';

/** The limit for a socket's path on the strictest system, less the suffix that `ssh` adds. */
const PATH_CHARS_MAX = 103 - 17;
/** The length of `%C`, a hash over the login's user and host. */
const HASH_CHARS = 40;
/**
 * The keep-alive interval. `ssh` ends a dead connection, as after a change of network, after three
 * missed answers.
 */
const ALIVE_SECONDS = 15;

/**
 * Options of `ssh` that share a login for so many seconds after its last use. Empty if the user has
 * configured sharing, or if there is no folder for the socket that is ours alone. `words`: the
 * program and the user's own options. Only the same words share a login, and only for the same
 * `alias`: two names in ssh_config often mean two keys for one user and host, which `%C` can't tell.
 */
export function controlMasterOptions(
  words: readonly string[],
  env: Environment,
  seconds: number,
  alias = '',
): readonly string[] {
  if (seconds === 0 || !SYSTEM.programs.sharesSshLogins || isSettled(words, env)) return [];
  const folder = ownFolder(env);
  const made = crc32c(utf8(JSON.stringify([words, env['SSH_AUTH_SOCK'], alias])));
  const name = made.toString(16).padStart(8, '0');
  if (folder === null || folder.length + name.length + HASH_CHARS + 2 > PATH_CHARS_MAX) return [];
  return [
    ['ControlMaster', 'auto'],
    ['ControlPath', `${folder.replaceAll('%', '%%')}/${name}-%C`],
    ['ControlPersist', seconds],
    ['ServerAliveInterval', ALIVE_SECONDS],
    ['ServerAliveCountMax', 3],
    // Turns port forwarding off, or the lingering login would block ports that the user's `ssh`
    // needs.
    ['ClearAllForwardings', 'yes'],
  ].flatMap(([option, value]) => ['-o', `${option}=${value}`]);
}

/** Whether sharing is set by the given words, or in the user's or the system's configuration. */
function isSettled(words: readonly string[], env: Environment): boolean {
  const given = words.join(' ');
  if (/ -[SM]| -F(?! *none\b)/.test(given) || /Control(Path|Master|Persist)/i.test(given))
    return true;
  return sshConfigMaySet('Control(Path|Master|Persist)', env);
}

/**
 * A folder for sockets, on a disk of this machine. Null if there is none that only this user can
 * write to: `ssh` would trust a socket that somebody else put there.
 */
function ownFolder({ XDG_RUNTIME_DIR: runtime }: Environment): string | null {
  const isGiven = runtime !== undefined && isAbsolute(runtime);
  const folder = isGiven ? join(runtime, 'wn') : `/tmp/wn-${process.geteuid?.() ?? 0}`;
  try {
    if (isGiven) checkOwner(runtime);
    ensureFolder(folder);
    checkPrivateFolder(folder);
    checkOwner(folder);
    return keepsPermissions(folder) ? folder : null;
  } catch (error) {
    if (error instanceof WnError || (error as NodeJS.ErrnoException).code !== undefined)
      return null;
    throw error;
  }
}
