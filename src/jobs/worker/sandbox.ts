/**
 * Confines the commands of jobs with bubblewrap (`bwrap`, Linux). A command can change only the
 * workspace's files, or those in its own folder, and not the repository's data. It can't see the
 * user's home folder or the device's key, and has no network unless the worker allows it.
 *
 * Landlock keeps the command from the host's Unix sockets. Where the kernel is too old for that, the
 * command sees only the system's folders and the workspace, with the sockets in them covered.
 */
import { existsSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { delimiter, join, relative, resolve } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';
import { realPathOf } from '../../node/disk/nativePaths.js';
import { deviceHomeFolder, userHomeFolder } from '../../node/home.js';
import { findProgram } from '../../app/schedule/systemJob.js';
import type { Context } from '../../app/workspace/context.js';
import { ownDeviceFolder, type RepositoryLocation } from '../../app/workspace/location.js';
import { execFile } from '../../node/system/childProcess.js';
import { JOB_MODULE_BYTES_MAX } from '../model/limits.js';
import {
  LANDLOCK_FOR_SOCKET_FILES,
  launcherWords,
  QUIET_PERL,
  readLandlockVersion,
  renameForLauncher,
} from './sandboxLauncher.js';

export interface Sandbox {
  /** Changes a job's command into one that runs it with fewer rights, in `folder` or else the workspace. */
  readonly wrap: (command: readonly string[], folder?: string) => readonly string[];
  /** Changes a job's own variables into those with which the wrapped command must start. */
  readonly wrapEnv: (env: Readonly<Record<string, string>>) => Readonly<Record<string, string>>;
  /** Reads a file as a command would. Otherwise a job's link could lead the worker to its own secrets. */
  readonly readFile: (file: string) => Promise<Buffer>;
}

export const NO_SANDBOX: Sandbox = {
  wrap: (command) => command,
  wrapEnv: (env) => env,
  readFile: (file) => readFile(file),
};

const EXIT_IF_MISSING = 44;
/** Reads only regular files, because a named pipe might never end. */
const READ_SCRIPT = `[ -e "$1" ] || exit ${EXIT_IF_MISSING}; [ -f "$1" ] && exec cat -- "$1"`;
const READ_BYTES_MAX = 2 * JOB_MODULE_BYTES_MAX;

const INSTALL = 'install bubblewrap and Perl (Debian: apt-get install bubblewrap perl-base)';
const ALLOW_NAMESPACES =
  'allow user namespaces, which bubblewrap needs; under systemd, use the unit deploy/systemd/wn-sandbox-worker@.service';

/** Where systems keep programs, their settings and certificates. Services put sockets elsewhere. */
const SYSTEM_FOLDERS = [
  ...['/usr', '/bin', '/sbin', '/lib', '/lib32', '/lib64', '/etc', '/opt', '/sys'],
  ...['/nix/store', '/run/current-system', '/gnu/store', '/var/lib/ca-certificates'],
];
const RESOLVER_SETTINGS = '/etc/resolv.conf';

export interface SandboxOptions {
  readonly network: boolean;
  /** Lets a test confine commands as an older kernel would. */
  readonly landlockVersion?: number;
}

/** Throws `failed` if this machine can't confine commands. */
export async function createSandbox(
  { env }: Context,
  location: RepositoryLocation,
  { network, ...options }: SandboxOptions,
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
  const path = (process.env['PATH'] ?? '').split(delimiter);
  const bwrap = findOutsideWorkspace('bwrap', path, root);
  // The sandbox would hide a Perl that the user has installed.
  const perl = findOutsideWorkspace('perl', ['/usr/bin', ...path], root);
  const landlockVersion = options.landlockVersion ?? readLandlockVersion(perl);
  const showsAll = landlockVersion >= LANDLOCK_FOR_SOCKET_FILES;
  const wrap: Sandbox['wrap'] = (command, folder = root) => [
    bwrap,
    ...(showsAll ? ['--ro-bind', '/', '/'] : showSystemFolders()),
    ...['--dev', '/dev', '--proc', '/proc', '--tmpfs', '/tmp'],
    ...hidden.flatMap((folder) => ['--tmpfs', folder]),
    ...(folder === root ? [] : ['--ro-bind', root, root]),
    ...['--bind', folder, folder, '--ro-bind', data, data],
    ...(showsAll ? [] : coverSockets([...SYSTEM_FOLDERS, root, data])),
    ...(existsSync(ownKey) ? ['--tmpfs', ownKey] : []),
    // With its capabilities, a command of root could undo these mounts.
    ...['--remount-ro', '/', '--cap-drop', 'ALL'],
    ...['--unshare-all', ...(network ? ['--share-net'] : [])],
    ...['--unsetenv', 'SSH_AUTH_SOCK', ...QUIET_PERL],
    ...['--die-with-parent', '--new-session', '--chdir', folder, '--'],
    ...launcherWords(perl, landlockVersion),
    ...command,
  ];
  await new Promise<void>((resolve, reject) => {
    execFile(bwrap, wrap(['true']).slice(1), { encoding: 'utf8' }, (cause, _stdout, stderr) => {
      if (cause === null) resolve();
      else reject(cannotConfine(stderr.split('\n')[0] || `${bwrap} failed`, ALLOW_NAMESPACES));
    });
  });
  return { wrap, wrapEnv: renameForLauncher, readFile: (file) => readConfined(wrap, file) };
}

function cannotConfine(why: string, repair: string): WnError {
  return new WnError('failed', `commands can't be confined here: ${why}`, {
    safe: 'no job was taken',
    hint: `${repair}; or leave out --sandbox`,
  });
}

/** `npx` puts a folder of the workspace into `PATH`, where a job could leave a `bwrap` of its own. */
function findOutsideWorkspace(name: string, folders: readonly string[], root: string): string {
  for (const PATH of folders) {
    const found = tryOr(null, () => findProgram(name, { PATH }));
    if (found !== null && !isInside(realPathOf(PATH), realPathOf(root))) return realPathOf(found);
  }
  throw cannotConfine(`${name} isn’t installed`, INSTALL);
}

function isInside(path: string, folder: string): boolean {
  return `${path}/`.startsWith(`${folder}/`);
}

/** systemd-resolved and NetworkManager make the resolver's settings a link to a file in `/run`. */
function showSystemFolders(): readonly string[] {
  const linked = tryOr([], () => [
    resolve('/etc', readlinkSync(RESOLVER_SETTINGS)),
    realPathOf(RESOLVER_SETTINGS),
  ]).filter((file) => !SYSTEM_FOLDERS.some((folder) => isInside(file, folder)));
  return [...new Set([...SYSTEM_FOLDERS, ...linked])].flatMap((path) => [
    '--ro-bind-try',
    path,
    path,
  ]);
}

/**
 * Covers the sockets that are open in `folders` now. The kernel lists each by the name that its
 * program has used, and only for the worker's network namespace.
 */
function coverSockets(folders: readonly string[]): readonly string[] {
  const names = readFileSync('/proc/net/unix', 'utf8').match(/(?<= )\/.*/g) ?? [];
  const sockets = [...new Set(names)]
    .filter((name) => tryOr(false, () => statSync(name).isSocket()))
    .map(realPathOf);
  // Through links such as `/lib`, the sandbox may show one socket at several paths.
  const shownAt = folders.flatMap((folder) => {
    const real = realPathOf(folder);
    return sockets
      .filter((socket) => isInside(socket, real))
      .map((socket) => join(folder, relative(real, socket)));
  });
  return [...new Set(shownAt)].flatMap((path) => ['--ro-bind', '/dev/null', path]);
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
