/**
 * Confines the commands of jobs with bubblewrap (`bwrap`, Linux). A command can change only the
 * workspace's files, or those in its own folder, and not the repository's data. It sees only those, the
 * system's folders, and the folders that the worker names. It gets neither the device's key nor wn's
 * logins, and has no network unless the worker allows it.
 *
 * Landlock keeps the command from the host's Unix sockets. Where the kernel is too old for that, the
 * sandbox covers the sockets in the folders that it shows.
 */
import { existsSync, readFileSync, readlinkSync, statSync, type Stats } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { delimiter, join, relative, resolve } from 'node:path';
import { tryOr, WnError } from '../../core/errors.js';
import type { Environment } from '../../core/ports.js';
import { realPathOf, resolveTyped } from '../../node/disk/nativePaths.js';
import { deviceHomeFolder, userHomeFolder } from '../../node/home.js';
import { findProgram } from '../../app/schedule/systemJob.js';
import type { Context } from '../../app/workspace/context.js';
import { ownDeviceFolder, type RepositoryLocation } from '../../app/workspace/location.js';
import { execFile } from '../../node/system/childProcess.js';
import { JOB_MODULE_BYTES_MAX } from '../model/limits.js';
import { filesOfOwnLogins, withoutOwnLogins } from './logins.js';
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
  /** The worker's variables that a command gets. Unsetting others later would leave them in `/proc`. */
  readonly inheritedEnv: (env: Environment) => Environment;
  /** Changes a job's own variables into those with which the wrapped command must start. */
  readonly wrapEnv: (env: Readonly<Record<string, string>>) => Readonly<Record<string, string>>;
  /** Reads a file as a command would. Otherwise a job's link could lead the worker to its own secrets. */
  readonly readFile: (file: string) => Promise<Buffer>;
}

export const NO_SANDBOX: Sandbox = {
  wrap: (command) => command,
  inheritedEnv: (env) => env,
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
  /** Further folders that commands may read. */
  readonly readable?: readonly string[];
  /** Lets a test confine commands as an older kernel would. */
  readonly landlockVersion?: number;
}

/** Arguments of bubblewrap. The last one is the place in the sandbox. */
type Mount = readonly string[];

/** Throws `failed` if this machine can't confine commands, and `not_found` for a missing folder. */
export async function createSandbox(
  context: Context,
  location: RepositoryLocation,
  { network, readable = [], ...options }: SandboxOptions,
): Promise<Sandbox> {
  const { env, cwd } = context;
  const { root, data } = location;
  const named = foldersToShow(
    readable.map((typed) => existingFolder(cwd, typed)),
    root,
  );
  const shown = [...SYSTEM_FOLDERS, ...named, root, data];
  // In a container, a user without a home has `/` instead.
  const hide = (folder: string): readonly Mount[] =>
    folder !== '/' && existsSync(folder)
      ? [...new Set([folder, ...placesOf([folder], shown)])].map((place) => ['--tmpfs', place])
      : [];
  const cover = (files: readonly string[]): readonly Mount[] =>
    placesOf(files, shown).map((place) => ['--ro-bind', '/dev/null', place]);
  // An agent's copy has its key in the repository, and so has that of a user without a home.
  const ownKey = ownDeviceFolder(location);
  const path = (process.env['PATH'] ?? '').split(delimiter);
  const bwrap = findOutsideWorkspace('bwrap', path, root);
  // The sandbox would hide a Perl that the user has installed.
  const perl = findOutsideWorkspace('perl', ['/usr/bin', ...path], root);
  const landlockVersion = options.landlockVersion ?? readLandlockVersion(perl);
  const mountsFor = (folder: string): readonly Mount[] => [
    ...systemPaths()
      // A named folder shows these already, and bubblewrap can't mount on a link such as `/bin`.
      .filter((path) => !named.some((outer) => isInside(path, outer)))
      .map((path) => ['--ro-bind-try', path, path]),
    ['--dev', '/dev'],
    ['--proc', '/proc'],
    ['--tmpfs', '/tmp'],
    ...hide(userHomeFolder(env)),
    ...named.map((path) => ['--ro-bind', path, path]),
    ...hide(deviceHomeFolder(env)),
    ...(folder === root ? [] : [['--ro-bind', root, root]]),
    ['--bind', folder, folder],
    ['--ro-bind', data, data],
    ...hide(ownKey),
    ...cover(filesOfOwnLogins(context).filter((file) => statOf(file)?.isFile())),
    ...(landlockVersion >= LANDLOCK_FOR_SOCKET_FILES ? [] : cover(openSockets())),
  ];
  const wrap: Sandbox['wrap'] = (command, folder = root) => [
    bwrap,
    // Outer folders come first, or they would undo what is hidden or shown inside them.
    ...mountsFor(folder)
      .toSorted((a, b) => a.at(-1)!.length - b.at(-1)!.length)
      .flat(),
    // With its capabilities, a command of root could undo these mounts.
    ...['--remount-ro', '/', '--cap-drop', 'ALL'],
    ...['--unshare-all', ...(network ? ['--share-net'] : [])],
    ...QUIET_PERL,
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
  return {
    wrap,
    inheritedEnv: withoutOwnLogins,
    wrapEnv: renameForLauncher,
    readFile: (file) => readConfined(wrap, file),
  };
}

function existingFolder(cwd: string, typed: string): string {
  const folder = resolveTyped(cwd, typed);
  if (statOf(folder)?.isDirectory()) return folder;
  throw new WnError('not_found', `there is no folder ${folder}`, {
    safe: 'no job was taken',
    hint: 'give --sandbox-read a folder that exists',
  });
}

/** A link needs its own mount, unless the sandbox shows the folder that holds the link. */
function foldersToShow(named: readonly string[], root: string): readonly string[] {
  // In the workspace, a job could replace the folder with a link to any other.
  const outside = named.filter((path) => !isInside(realPathOf(path), realPathOf(root)));
  const real = outside.map(realPathOf);
  const shown = [...SYSTEM_FOLDERS, ...real, root];
  return [...real, ...outside.filter((path) => !shown.some((folder) => isInside(path, folder)))];
}

function statOf(path: string): Stats | null {
  return tryOr(null, () => statSync(path));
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
  return `${path}/`.startsWith(join(folder, '/'));
}

/** systemd-resolved and NetworkManager make the resolver's settings a link to a file in `/run`. */
function systemPaths(): readonly string[] {
  const linked = tryOr([], () => [
    resolve('/etc', readlinkSync(RESOLVER_SETTINGS)),
    realPathOf(RESOLVER_SETTINGS),
  ]).filter((file) => !SYSTEM_FOLDERS.some((folder) => isInside(file, folder)));
  return [...new Set([...SYSTEM_FOLDERS, ...linked])];
}

/** The kernel lists each by the name that its program has used, and only for the worker's network namespace. */
function openSockets(): readonly string[] {
  const names = readFileSync('/proc/net/unix', 'utf8').match(/(?<= )\/.*/g) ?? [];
  return [...new Set(names)].filter((name) => statOf(name)?.isSocket());
}

/** Where these folders show the paths. Through links such as `/lib`, a path may have several places. */
function placesOf(paths: readonly string[], folders: readonly string[]): readonly string[] {
  const realPaths = paths.map(realPathOf);
  const places = folders.flatMap((folder) => {
    const real = realPathOf(folder);
    return realPaths
      .filter((path) => isInside(path, real))
      .map((path) => join(folder, relative(real, path)));
  });
  return [...new Set(places)];
}

function readConfined(wrap: Sandbox['wrap'], file: string): Promise<Buffer> {
  const [program = '', ...args] = wrap(['sh', '-c', READ_SCRIPT, 'sh', file]);
  // A job's link to `/proc/self/environ` would read any other variable.
  const env = { PATH: process.env['PATH'] };
  const options = { env, encoding: 'buffer', maxBuffer: READ_BYTES_MAX } as const;
  return new Promise((resolve, reject) => {
    execFile(program, args, options, (cause, stdout) => {
      const message = `${file} can’t be read in the sandbox`;
      if (cause === null) resolve(stdout);
      else if (cause.code !== EXIT_IF_MISSING) reject(new WnError('failed', message, { cause }));
      else reject(Object.assign(new Error(message), { code: 'ENOENT' }));
    });
  });
}
