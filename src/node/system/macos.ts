/**
 * macOS. Node.js already syncs with F_FULLFSYNC there, which also empties the drive's own cache.
 * Whether names ignore case and Unicode form depends on the disk, and is probed.
 */
import { spawnSync } from 'node:child_process';
import { lstatSync, statfsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { slicesOf } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { askProgram, lastingId, oncePerBoot } from './oncePerBoot.js';
import type { OperatingSystem } from './operatingSystem.js';
import { mountAt, POSIX } from './posix.js';

const NOTIFICATION_SCRIPT = `on run argv
display notification (item 2 of argv) with title (item 1 of argv)
end run`;

export const MACOS: OperatingSystem = {
  files: {
    ...POSIX.files,
    networkFileSystem,
    watchesTrees: true,
    isOpen,
    openForWriting: (_, paths) => openForWritingByLsof(paths),
    findsWriters: true,
    inheritsGroup: true,
  },
  machine: {
    ...POSIX.machine,
    id: () => lastingId(cacheFile('machine.json'), askMachineId),
    bootId: () => oncePerBoot(cacheFile('boot.json'), askBootId),
  },
  programs: {
    ...POSIX.programs,
    needsConsent: true,
    browserCommand: ['open'],
    schedulers: ['launchd', 'cron'],
    serviceManager: 'launchd',
    notification: (title, text) => ({
      words: ['osascript', '-e', NOTIFICATION_SCRIPT, '--', title, text],
    }),
  },
};

/** Without an answer in time, the file may be open. */
function isOpen(path: string): boolean {
  return orNull(() => askProgram('/usr/sbin/lsof', ['-t', '--', path])) !== '';
}

/** Keeps the arguments of one call below the system's limit. */
const PATHS_PER_LSOF = 512;
const LSOF_TIMEOUT_MS = 20_000;

/** `lsof` escapes names, so this reads the access mode and the inode of each descriptor. */
export function openForWritingByLsof(
  paths: readonly string[],
  lsof = '/usr/sbin/lsof',
): readonly string[] {
  const inodes = new Set<string>();
  for (const some of slicesOf(paths, PATHS_PER_LSOF)) {
    const args = ['-n', '-w', '-F', 'ai', '--', ...some];
    // It exits with 1 unless all files are open.
    const { stdout } = spawnSync(lsof, args, { encoding: 'latin1', timeout: LSOF_TIMEOUT_MS });
    for (const [, inode = ''] of String(stdout).matchAll(/^a[wu]\ni(\d+)$/gm)) inodes.add(inode);
  }
  const inodeOf = (path: string): string =>
    String(lstatSync(path, { bigint: true, throwIfNoEntry: false })?.ino);
  return inodes.size === 0 ? [] : paths.filter((path) => inodes.has(inodeOf(path)));
}

function cacheFile(name: string): string {
  return join(homedir(), 'Library/Caches/wn', name);
}

function askMachineId(): string | null {
  const text = askProgram('/usr/sbin/ioreg', ['-rd1', '-c', 'IOPlatformExpertDevice']);
  return /"IOPlatformUUID" = "([^"]+)"/.exec(text)?.[1] ?? null;
}

function askBootId(): string | null {
  return askProgram('/usr/sbin/sysctl', ['-n', 'kern.bootsessionuuid']).trim() || null;
}

/** By the `type` of statfs. A driver gets that number when it is loaded, so no table can have it. */
const networkFileSystems = new Map<number, string | null>();

function networkFileSystem(path: string): string | null {
  const { type } = statfsSync(path);
  if (type === statfsSync('/').type) return null;
  return networkFileSystems.getOrInsertComputed(type, () =>
    networkMountType(path, askProgram('/sbin/mount', [])),
  );
}

/** Folders such as `/Users` also appear below this one, and `mount` may name either. */
const DATA_VOLUME = /^\/System\/Volumes\/Data(\/|$)/;

/** Reads lines such as `//ann@nas/notes on /Volumes/notes (smbfs, nodev, mounted by ann)`. */
export function networkMountType(path: string, listing: string): string | null {
  const mounts = [...listing.matchAll(/^.*? on (\/.*) \(([^()]*)\)$/gm)].map(
    ([, point = '', flags = '']) => ({
      point: point.replace(DATA_VOLUME, '/').normalize('NFC'),
      flags: flags.split(', '),
    }),
  );
  const flags = mountAt(path.replace(DATA_VOLUME, '/').normalize('NFC'), mounts)?.flags ?? [];
  return flags.includes('local') ? null : (flags[0] ?? null);
}
