/** Tells the disks of this machine from network drives on Linux, also behind FUSE and 9p. */
import { realpathSync, statfsSync } from 'node:fs';
import { mountAt, readSystemFile } from './posix.js';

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
  if (kind !== 'FUSE' && kind !== '9p') return kind;
  return isLocalMount(path, readSystemFile('/proc/self/mountinfo')) ? null : kind;
}

/**
 * Mounts that pass on the inode numbers of the disk below. Marks that copies have stored depend on
 * this list, so a change makes those copies lose their right to decide.
 */
const KEEPS_INODES =
  /^(?:virtiofs|fuseblk.*|fuse\.(?:ntfs-3g|exfat|gocryptfs|cryfs|encfs|fuse-overlayfs))$/;

/** By default, libfuse and gVisor number the files in the order of their first use. */
export function inventsInodes(path: string): boolean {
  const kind = NETWORK_FILE_SYSTEMS.get(statfsSync(path).type >>> 0);
  if (kind !== 'FUSE' && kind !== '9p') return false;
  const mounts = readSystemFile('/proc/self/mountinfo').split('\n').map(parseMount);
  return !KEEPS_INODES.test(mountAt(realpathSync.native(path), mounts)?.type ?? '');
}

/**
 * Device numbers wouldn't show a bind mount from the same disk, and would count each subvolume of Btrfs.
 * An automounter's own entry is no disk. Null without `/proc`.
 */
export function mountPointsBelow(folder: string): readonly string[] | null {
  const table = readSystemFile('/proc/self/mountinfo');
  if (table === '') return null;
  const prefix = realpathSync.native(folder).replace(/\/?$/, '/');
  // Most tables have no such mount, and some have thousands of lines.
  if (!unescaped(table).includes(` ${prefix}`)) return [];
  return table
    .split('\n')
    .map(parseMount)
    .filter(({ point, type }) => point.startsWith(prefix) && point !== prefix && type !== 'autofs')
    .map(({ point }) => point.slice(prefix.length));
}

interface Mount {
  readonly point: string;
  readonly type: string;
  readonly source: string;
  /** The options of the file system, not those of the mount. */
  readonly options: string;
}

/**
 * The FUSE drivers that are known to serve disks of this machine. An unknown driver counts as a
 * network drive, because a wrong guess the other way would let two machines damage a repository.
 */
const LOCAL_FUSE_DRIVERS: ReadonlySet<string> = new Set([
  // Pools and overlays. `shfs` serves Unraid's user shares.
  ...['mergerfs', 'mhddfs', 'shfs', 'unionfs', 'unionfs-fuse', 'fuse-overlayfs'],
  // Formats of disks.
  ...['ntfs-3g', 'lowntfs-3g', 'exfat', 'ext4', 'fuse2fs', 'zfs', 'zfs-fuse'],
  // Encrypted folders.
  ...['gocryptfs', 'cryfs', 'encfs', 'securefs'],
  // The folders that Docker Desktop and Flatpak pass in.
  ...['grpcfuse', 'osxfs', 'portal'],
]);

/** Whether FUSE or 9p mounts a disk of this machine at `path`, by proc_pid_mountinfo(5). */
export function isLocalMount(path: string, mountinfo: string): boolean {
  const mounts = mountinfo.split('\n').map(parseMount);
  const mount = mountAt(path, mounts);
  return mount !== undefined && isLocal(mount, mounts);
}

function isLocal(mount: Mount, mounts: readonly Mount[]): boolean {
  const { type, source, options } = mount;
  // gVisor and virtual machines reach their host's disk by 9p. WSL does too, but a `wn` of Windows
  // may work in the same folder, and wouldn't see our locks.
  if (type === '9p') return /\btrans=(?:fd|virtio)\b/.test(options) && !/\bdrvfs\b/.test(options);
  if (type === 'virtiofs' || /^fuseblk(?:\.|$)/.test(type)) return true;
  if (type.startsWith('fuse.') && type !== 'fuse.bindfs')
    return LOCAL_FUSE_DRIVERS.has(type.slice('fuse.'.length));
  if (!type.startsWith('fuse')) return false;
  // Without a driver's name in the type, the source is that name, or the folder that bindfs shows.
  if (!source.startsWith('/')) return LOCAL_FUSE_DRIVERS.has(source);
  if (source === '/dev/fuse') return false;
  const others = mounts.filter((other) => other !== mount);
  const below = mountAt(source, others);
  return below === undefined || !MAY_BE_REMOTE.test(below.type) || isLocal(below, others);
}

/** The types in mountinfo that belong to `NETWORK_FILE_SYSTEMS`. */
const MAY_BE_REMOTE = /^(?:nfs|smb|cifs|9p|fuse|ceph|afs|coda|lustre|gfs2|ocfs2|vboxsf)/;

function parseMount(line: string): Mount {
  const [type = '', source = '', options = ''] = line.split(' - ')[1]?.split(' ') ?? [];
  return { point: unescaped(line.split(' ')[4] ?? ''), type, source: unescaped(source), options };
}

function unescaped(field: string): string {
  return field.replace(/\\([0-7]{3})/g, (_, code: string) =>
    String.fromCharCode(parseInt(code, 8)),
  );
}
