/** Linux, which tells about its disks and processes through statfs(2), `/proc` and `/sys`. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import { isOpen, isWritingDatabase, openForWriting, usedPathsBelow } from './linuxOpenFiles.js';
import type { FileRules, OperatingSystem } from './operatingSystem.js';
import { mountAt, POSIX, readFirstLine, readSystemFile, whyTooLongForSocket } from './posix.js';

export const LINUX: OperatingSystem = {
  files: {
    ...POSIX.files,
    renumbersFatFiles: true,
    givesCtimeAsBirthTime: lacksStatx,
    networkFileSystem: (path) => networkFileSystemName(path, fs.statfsSync(path).type),
    keepsModes,
    isOpen: (path, stat) => isOpen(path, stat, isLocalDisk(dirname(path))),
    openForWriting: (folder, paths) => openForWriting(paths, isLocalDisk(folder)),
    usedPathsBelow,
    isWritingDatabase,
    whyNoSocket: (path) => whyTooLongForSocket(path, 107),
  },
  machine: { ...POSIX.machine, plugId: removableDiskSequence },
  programs: { ...POSIX.programs, hasLiveProcess, isRunning },
};

/**
 * Kernels before 4.11, as on many NAS, and some containers have no statx(2). libuv then copies the
 * ctime. With statx, the birth time of `/proc` is 0, since that file system keeps none.
 */
function lacksStatx(): boolean {
  try {
    const { birthtimeNs, ctimeNs } = fs.statSync('/proc/self', { bigint: true });
    return birthtimeNs === ctimeNs;
  } catch {
    return false;
  }
}

/** `f_type` of statfs(2), from `linux/magic.h`. */
const NETWORK_FILE_SYSTEMS: ReadonlyMap<number, string> = new Map([
  [0x6969, 'NFS'],
  [0x517b, 'SMB'],
  [0xff53_4d42, 'CIFS'],
  [0xfe53_4d42, 'SMB 2'],
  [0x0102_1997, '9p'],
  [0x6573_5546, 'FUSE'],
  [0x00c3_6400, 'Ceph'],
  [0x5346_414f, 'AFS'],
  [0x6b41_4653, 'AFS'],
  [0x7375_7245, 'Coda'],
  [0x0bd0_0bd0, 'Lustre'],
  [0x0116_1970, 'GFS2'],
  [0x7461_636f, 'OCFS2'],
  [0x786f_4256, 'VirtualBox share'],
]);

/** The kind of network file system, by the `type` that statfs gives; null if it is local. */
export function networkFileSystemName(path: string, type: number): string | null {
  const kind = NETWORK_FILE_SYSTEMS.get(type >>> 0) ?? null;
  if (kind !== 'FUSE') return kind;
  return isLocalFuse(path, readSystemFile('/proc/self/mountinfo')) ? null : kind;
}

function isLocalDisk(folder: string): boolean {
  return LINUX.files.networkFileSystem(folder) === null;
}

/** Local file systems by FUSE: NTFS, exFAT, encrypted folders. The kernel keeps their locks. */
const LOCAL_FUSE = /^fuse(?:blk|\.(?:ntfs-3g|exfat|gocryptfs|cryfs|encfs))$/;

/** Whether FUSE mounts a disk of this machine at `path`, by proc_pid_mountinfo(5). */
export function isLocalFuse(path: string, mountinfo: string): boolean {
  const mounts = mountinfo.split('\n').map((line) => ({
    point: (line.split(' ')[4] ?? '').replace(/\\([0-7]{3})/g, (_, code: string) =>
      String.fromCharCode(parseInt(code, 8)),
    ),
    type: line.split(' - ')[1]?.split(' ')[0] ?? '',
  }));
  return LOCAL_FUSE.test(mountAt(path, mounts)?.type ?? '');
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
  return fs.readdirSync('/proc').some((pid) => {
    if (!/^\d+$/.test(pid)) return false;
    const [, command, state] = /\((.*)\) (\S)/.exec(readSystemFile(`/proc/${pid}/stat`)) ?? [];
    return command === name && state !== 'Z';
  });
}

/** Containers often have no init process that removes zombies. */
function hasLiveProcess(group: number): boolean {
  return fs.readdirSync('/proc').some((name) => {
    if (!/^\d+$/.test(name)) return false;
    try {
      const stat = fs.readFileSync(`/proc/${name}/stat`, 'latin1');
      const [state, , itsGroup] = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
      return Number(itsGroup) === group && state !== 'Z';
    } catch {
      return false; // ended meanwhile
    }
  });
}
