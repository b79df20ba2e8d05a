/**
 * Confines the commands of jobs with bubblewrap (`bwrap`, Linux). A command can change only the
 * workspace's files, or those in its own folder, and not the repository's data. It can't see the user's home folder or the device's
 * key, and has no network unless the worker allows it.
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { WnError } from '../../core/errors.js';
import { errnoOf } from '../../node/disk/faults.js';
import { deviceHomeFolder, userHomeFolder } from '../../node/home.js';
import type { Context } from '../../app/workspace/context.js';
import { ownDeviceFolder, type RepositoryLocation } from '../../app/workspace/location.js';
import { execFile } from '../../node/system/childProcess.js';
import { JOB_MODULE_BYTES_MAX } from '../model/limits.js';

export interface Sandbox {
  /** Changes a job's command into one that runs it with fewer rights, in `folder` or else the workspace. */
  readonly wrap: (command: readonly string[], folder?: string) => readonly string[];
  /** Reads a file as a command would. Otherwise a job's link could lead the worker to its own secrets. */
  readonly readFile: (file: string) => Promise<Buffer>;
}

export const NO_SANDBOX: Sandbox = {
  wrap: (command) => command,
  readFile: (file) => readFile(file),
};

const EXIT_IF_MISSING = 44;
/** Reads only regular files, because a named pipe might never end. */
const READ_SCRIPT = `[ -e "$1" ] || exit ${EXIT_IF_MISSING}; [ -f "$1" ] && exec cat -- "$1"`;
const READ_BYTES_MAX = 2 * JOB_MODULE_BYTES_MAX;

const INSTALL = 'install bubblewrap (Debian: apt-get install bubblewrap)';
/** `RestrictSUIDSGID` also forbids `openat2`, with which bubblewrap opens what it mounts. */
const ALLOW_NAMESPACES =
  'bubblewrap needs user namespaces; in a systemd unit, set RestrictNamespaces=no RestrictSUIDSGID=no SystemCallFilter=@mount, each on a line of its own';

export interface SandboxOptions {
  readonly network: boolean;
}

/** Throws `failed` if this machine can't confine commands. */
export async function createSandbox(
  { env }: Context,
  location: RepositoryLocation,
  { network }: SandboxOptions,
): Promise<Sandbox> {
  const { root, data } = location;
  // The sandbox mounts an empty folder over each of these, to hide the user's files and the key.
  const hidden = [userHomeFolder(env), deviceHomeFolder(env)].filter(
    (folder) =>
      // In a container, a user without a home has `/` instead.
      folder !== '/' && existsSync(folder),
  );
  // An agent's copy has its key in the repository, and so has that of a user without a home.
  const ownKey = ownDeviceFolder(location);
  const wrap: Sandbox['wrap'] = (command, folder = root) => [
    'bwrap',
    ...['--ro-bind', '/', '/', '--dev', '/dev', '--proc', '/proc', '--tmpfs', '/tmp'],
    ...hidden.flatMap((folder) => ['--tmpfs', folder]),
    ...(folder === root ? [] : ['--ro-bind', root, root]),
    ...['--bind', folder, folder, '--ro-bind', data, data],
    ...(existsSync(ownKey) ? ['--tmpfs', ownKey] : []),
    ...['--unshare-all', ...(network ? ['--share-net'] : [])],
    ...['--die-with-parent', '--new-session', '--chdir', folder, '--'],
    ...command,
  ];
  const [program = '', ...args] = wrap(['true']);
  try {
    await promisify(execFile)(program, args, {});
  } catch (cause) {
    const isMissing = errnoOf(cause) === 'ENOENT';
    const why = cause instanceof Error ? (cause.message.split('\n')[1] ?? cause.message) : '';
    throw new WnError('failed', `commands can't be confined here: ${why}`, {
      safe: 'no job was taken',
      hint: `${isMissing ? INSTALL : ALLOW_NAMESPACES}; or leave out --sandbox`,
      cause,
    });
  }
  return { wrap, readFile: (file) => readConfined(wrap, file) };
}

function readConfined(wrap: Sandbox['wrap'], file: string): Promise<Buffer> {
  const [program = '', ...args] = wrap(['sh', '-c', READ_SCRIPT, 'sh', file]);
  const options = { encoding: 'buffer', maxBuffer: READ_BYTES_MAX } as const;
  return new Promise((resolve, reject) => {
    execFile(program, args, options, (cause, stdout) => {
      const message = `${file} can’t be read in the sandbox`;
      if (cause === null) resolve(stdout);
      else if (cause.code !== EXIT_IF_MISSING) reject(new WnError('failed', message, { cause }));
      else reject(Object.assign(new Error(message), { code: 'ENOENT' }));
    });
  });
}
