/**
 * Detects that a repository was copied (by its place mark), or that the machine has restarted (by
 * the boot id). The mark differs for a copied folder, a restored backup and a cloned machine. Two
 * copies with one mark would sign the same seq twice, while a needless change of the mark only
 * begins a new epoch. So in doubt, the mark changes.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { hostname, uptime } from 'node:os';
import { basename, dirname, resolve } from 'node:path';
import { withFileErrors } from './faults.js';
import { readText } from './readFile.js';

const MARK_HEX_CHARS = 32;
const COMMAND_TIMEOUT_MS = 2_000;

/**
 * 32 hex digits over machine id, inode and birth time of `root`, or the first two if the file
 * system keeps no birth time. The machine id itself isn't shown, as machine-id(5) asks. Linux
 * renumbers the files of a FAT disk at each mount. So there, the name of the folder above
 * replaces the inode.
 */
export function placeMark(root: string): string {
  const stat = withFileErrors(root, () => fs.lstatSync(root, { bigint: true }));
  const folder = hasUnstableInode(stat) ? basename(dirname(resolve(root))) : stat.ino;
  return hashMark(`wn/place/1\0${machineId()}\0${folder}\0${stat.birthtimeNs}`);
}

function hashMark(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, MARK_HEX_CHARS);
}

/** Null on systems without that file. */
function readFirstLine(file: string): string | null {
  const line = readText(file)?.split('\n', 1)[0]?.trim() ?? '';
  return line === '' || line === 'uninitialized' ? null : line;
}

/**
 * 32 hex digits over inode and birth time of a file or folder; null if it doesn't exist. Stays the
 * same when another container or machine mounts the disk, and differs for a copy.
 */
export function inodeMark(path: string): string | null {
  const stat = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
  if (stat === undefined) return null;
  const inode = hasUnstableInode(stat) ? basename(path) : stat.ino;
  return hashMark(`wn/inode/1\0${inode}\0${stat.birthtimeNs}`);
}

/** FAT and exFAT round birth times to 10 ms, which is how `hasUnstableInode` recognises them. */
const FAT_TICK_NS = 10_000_000n;

export function hasUnstableInode({ birthtimeNs }: Pick<fs.BigIntStats, 'birthtimeNs'>): boolean {
  return process.platform === 'linux' && birthtimeNs > 0n && birthtimeNs % FAT_TICK_NS === 0n;
}

/**
 * Differs after every boot; except on Linux, it is the minute of the boot. For a folder on a
 * removable disk, it also differs each time that the disk is plugged in: pulling it out cuts its
 * power.
 */
export function bootId(folder?: string): string {
  const plugged = folder === undefined ? null : removableDiskSequence(folder);
  const id =
    readFirstLine('/proc/sys/kernel/random/boot_id') ??
    new Date(Date.now() - uptime() * 1_000).toISOString().slice(0, 16);
  return plugged === null ? id : `${id} ${plugged}`;
}

/**
 * Returns Linux's `diskseq` of the USB drive or SD card that holds `folder`. The number changes
 * each time the disk is plugged in. Null for other disks and systems.
 */
export function removableDiskSequence(folder: string, devices = '/sys/dev/block'): string | null {
  if (process.platform !== 'linux') return null;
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

/** The id of this installation, or the host name if there is nothing better. */
function machineId(): string {
  const id =
    readFirstLine('/etc/machine-id') ??
    readFirstLine('/var/lib/dbus/machine-id') ??
    readFirstLine('/etc/hostid') ??
    machineIdByCommand();
  return id ?? `host:${hostname()}`;
}

/** macOS and Windows have no file with the id, so a system program must print it. */
function machineIdByCommand(): string | null {
  if (process.platform === 'darwin') {
    const text = runForOutput('/usr/sbin/ioreg', ['-rd1', '-c', 'IOPlatformExpertDevice']);
    return /"IOPlatformUUID" = "([^"]+)"/.exec(text)?.[1] ?? null;
  }
  if (process.platform === 'win32') {
    const key = 'HKLM\\SOFTWARE\\Microsoft\\Cryptography';
    const reg = `${process.env['SystemRoot'] ?? 'C:\\Windows'}\\System32\\reg.exe`;
    return /MachineGuid\s+REG_SZ\s+(\S+)/.exec(runForOutput(reg, ['query', key]))?.[1] ?? null;
  }
  return null;
}

function runForOutput(command: string, args: readonly string[]): string {
  try {
    return execFileSync(command, args, {
      encoding: 'utf8',
      timeout: COMMAND_TIMEOUT_MS,
      stdio: ['ignore', 'pipe', 'ignore'],
    });
  } catch {
    return ''; // the caller falls back to the host name
  }
}
