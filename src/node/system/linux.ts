/** Linux, which tells about its disks and processes through statfs(2), `/proc` and `/sys`. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { orNull, tryOr } from '../../core/errors.js';
import { guardCommand, STATE_BY_PROC } from './guardScript.js';
import { isBackgroundJob, isUnderNohup, terminalSessionOf, watchCallers } from './linuxCallers.js';
import { canSyncDisk, shareBlocks, syncDisk } from './linuxDisks.js';
import { usersOfGroup } from './linuxGroups.js';
import { groupMembersWith } from './linuxJob.js';
import { inventsInodes, mountPointsBelow, networkFileSystemName } from './linuxMounts.js';
import { isOpen, isWritingDatabase, openForWriting, usedPathsBelow } from './linuxOpenFiles.js';
import { askProgram } from './oncePerBoot.js';
import type { FileRules, OperatingSystem } from './operatingSystem.js';
import { POSIX, readFirstLine, readSystemFile, whyTooLongForSocket } from './posix.js';

export const LINUX: OperatingSystem = {
  files: {
    ...POSIX.files,
    hasAccessLists: true,
    usersOfGroup,
    canSyncDisk,
    syncDisk,
    shareBlocks,
    renumbersFatFiles: true,
    inventsInodes,
    givesCtimeAsBirthTime: lacksStatx,
    networkFileSystem: (path) => networkFileSystemName(path, fs.statfsSync(path).type),
    keepsModes,
    reportsChanges,
    mountPointsBelow,
    blockBytes,
    errorNames: { 116: 'ESTALE', 117: 'EUCLEAN', 122: 'EDQUOT', 123: 'ENOMEDIUM', 126: 'ENOKEY' },
    isOpen: (path, stat) => isOpen(path, stat, isLocalDisk(dirname(path))),
    openForWriting: (folder, paths) => openForWriting(paths, isLocalDisk(folder)),
    findsWriters: true,
    usedPathsBelow,
    isWritingDatabase,
    whyNoSocket: (path) => whyTooLongForSocket(path, 107),
  },
  machine: { ...POSIX.machine, plugId: removableDiskSequence },
  programs: {
    ...POSIX.programs,
    showsRights: true,
    groupMembersWith,
    isBackgroundJob,
    terminalSessionOf,
    guardCommand: (pid, file) => guardCommand(STATE_BY_PROC, pid, file),
    hasLiveProcess,
    isRunning,
    isUnderNohup,
    watchCallers,
  },
};

/**
 * Kernels before 4.11, as on many NAS, and some containers have no statx(2). libuv then copies the
 * ctime. With statx, the birth time of `/proc` is 0, since that file system keeps none.
 */
function lacksStatx(): boolean {
  const stat = tryOr(null, () => fs.statSync('/proc/self', { bigint: true }));
  return stat !== null && stat.birthtimeNs === stat.ctimeNs;
}

function isLocalDisk(folder: string): boolean {
  return LINUX.files.networkFileSystem(folder) === null;
}

/** `f_type` of msdos and vfat, and of exfat. */
const WITHOUT_MODES: ReadonlySet<number> = new Set([0x4d44, 0x2011_bab0]);
/** Some mount options make these keep modes: NTFS by two drivers, and FUSE. */
const DEPENDS_ON_MOUNT: ReadonlySet<number> = new Set([0x5346_544e, 0x7366_746e, 0x6573_5546]);

function keepsModes(folder: string): ReturnType<FileRules['keepsModes']> {
  const type = fs.statfsSync(folder).type >>> 0;
  if (WITHOUT_MODES.has(type)) return 'never';
  return DEPENDS_ON_MOUNT.has(type) ? 'maybe' : 'likely';
}

/**
 * `f_type` of ext2 to ext4, XFS, Btrfs, F2FS, ZFS, bcachefs, tmpfs and overlayfs. Behind FUSE or a
 * network, files change without a call to this kernel.
 */
const WITH_NOTIFICATIONS: ReadonlySet<number> = new Set([
  0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010, 0x2fc1_2fc1, 0xca45_1a4e, 0x0102_1994, 0x794c_7630,
]);
/** The default length of inotify's queue. `folderWatch.ts` wouldn't notice that a shorter one overflows. */
const QUEUED_EVENTS = 16_384;

function reportsChanges(folder: string): boolean {
  const queued = Number(readFirstLine('/proc/sys/fs/inotify/max_queued_events'));
  return queued >= QUEUED_EVENTS && WITH_NOTIFICATIONS.has(fs.statfsSync(folder).type >>> 0);
}

const USUAL_BLOCK_BYTES = 4096;
const blockBytesOfDisks = new Map<string, number>();

/**
 * Linux counts blocks in `f_frsize`, which older versions of Node.js don't pass on. Their `bsize` is
 * the best size for a write. Most disks give the same number for both, but a folder of Docker Desktop
 * or Lima gives 4 KiB and 1 MiB. So this asks stat(1) once about each disk with an unusual `bsize`.
 */
function blockBytes(folder: string, stats: fs.StatsFs & { readonly frsize?: number }): number {
  const { frsize, bsize } = stats;
  if (frsize || bsize === USUAL_BLOCK_BYTES) return frsize || bsize;
  return blockBytesOfDisks.getOrInsertComputed(`${fs.statSync(folder).dev} ${bsize}`, () => {
    const program = ['/usr/bin/stat', '/bin/stat'].find((path) => fs.existsSync(path)) ?? 'stat';
    return Number(orNull(() => askProgram(program, ['-f', '-c', '%S', '--', folder]))) || bsize;
  });
}

/**
 * Returns the `diskseq` of the USB drive or SD card that holds `folder`. The number changes
 * each time the disk is plugged in. Null for other disks.
 */
export function removableDiskSequence(folder: string, devices = '/sys/dev/block'): string | null {
  try {
    const { dev } = fs.lstatSync(folder, { bigint: true });
    const major = ((dev >> 8n) & 0xfffn) | ((dev >> 32n) & ~0xfffn);
    const minor = (dev & 0xffn) | ((dev >> 12n) & 0xffff_ff00n);
    const disk = `${devices}/${major}:${minor}`;
    if (!/\/(?:usb|mmc)\d/.test(fs.readlinkSync(disk))) return null;
    // For a partition, the file is in the folder of the whole disk, one level up.
    return readFirstLine(`${disk}/diskseq`) ?? readFirstLine(`${disk}/../diskseq`);
  } catch {
    return null; // the folder is on no block device, as with tmpfs or overlayfs
  }
}

/** With the mount option `hidepid`, a user sees no processes of others, not even the first one. */
function isRunning(name: string): boolean | null {
  if (readSystemFile('/proc/1/stat') === '') return null;
  return hasProcess((command) => command === name);
}

/** Containers often have no init process that removes zombies. */
function hasLiveProcess(group: number): boolean {
  return hasProcess((_, itsGroup) => itsGroup === group);
}

/** Leaves out zombies, and processes that end meanwhile. */
function hasProcess(matches: (command: string, group: number) => boolean): boolean {
  return fs.readdirSync('/proc').some((pid) => {
    const stat = /^\d+$/.test(pid) ? readSystemFile(`/proc/${pid}/stat`) : '';
    const [, command = '', state = 'Z', group] = /\((.*)\) (\S) \S+ (\S+)/s.exec(stat) ?? [];
    return state !== 'Z' && matches(command, Number(group));
  });
}
