/**
 * Confines the commands of jobs with bubblewrap (`bwrap`, Linux). A command can change only the
 * workspace's files, or those in its own folder, and not the repository's data. It can't see the user's home folder or the device's
 * key, and has no network unless the worker allows it.
 */
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { WnError } from '../../core/errors.js';
import { deviceHomeFolder, userHomeFolder } from '../../node/home.js';
import type { Context } from '../../app/workspace/context.js';
import { ownDeviceFolder, type RepositoryLocation } from '../../app/workspace/location.js';
import { execFile } from '../../node/system/childProcess.js';

/** Changes a job's command into one that runs it with fewer rights, in `folder` or else the workspace. */
export type SandboxWrapper = (command: readonly string[], folder?: string) => readonly string[];

export interface SandboxOptions {
  readonly network: boolean;
}

/** Throws `failed` if this machine can't confine commands. */
export async function createSandboxWrapper(
  { env }: Context,
  location: RepositoryLocation,
  { network }: SandboxOptions,
): Promise<SandboxWrapper> {
  const { root, data } = location;
  // The sandbox mounts an empty folder over each of these, to hide the user's files and the key.
  const hidden = [userHomeFolder(env), deviceHomeFolder(env)].filter(
    (folder) =>
      // In a container, a user without a home has `/` instead.
      folder !== '/' && existsSync(folder),
  );
  // An agent's copy has its key in the repository, and so has that of a user without a home.
  const ownKey = ownDeviceFolder(location);
  const wrap: SandboxWrapper = (command, folder = root) => [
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
    const why = cause instanceof Error ? (cause.message.split('\n')[1] ?? cause.message) : '';
    throw new WnError('failed', `commands can't be confined here: ${why}`, {
      hint: 'no job was taken; install bubblewrap (Debian: apt-get install bubblewrap), or leave out --sandbox',
      cause,
    });
  }
  return wrap;
}
