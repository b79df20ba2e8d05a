/**
 * Detects that a repository was copied (by its place mark), or that the machine has restarted (by
 * the boot id). The mark differs for a copied folder, a restored backup and a cloned machine. Two
 * copies with one mark would sign the same seq twice, while a needless change of the mark only
 * begins a new epoch. So in doubt, the mark changes.
 */
import * as fs from 'node:fs';
import { hostname } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { estimateBootId } from './sharedBootId.js';
import { FILE_MODE } from './durable.js';
import { ignoringSystemErrors, withFileErrors } from './faults.js';
import { SYSTEM } from '../system/current.js';
import { utf8 } from '../../core/bytes.js';
import { sha256Hex } from '../../core/model/crypto.js';

const MARK_HEX_CHARS = 32;

/**
 * 32 hex digits over machine id, inode and birth time of `root`, or the first two if the file
 * system keeps no birth time. The machine id itself isn't shown, as machine-id(5) asks. Linux
 * renumbers the files of a FAT disk at each mount. So there, the name of the folder above
 * replaces the inode.
 */
export function placeMark(root: string): string {
  const stat = identityOf(withFileErrors(root, () => fs.lstatSync(root, { bigint: true })));
  const folder =
    inodeSubstitute(root) ?? (hasUnstableInode(stat) ? basename(dirname(resolve(root))) : stat.ino);
  return hashMark(`wn/place/1\0${machineId()}\0${folder}\0${stat.birthtimeNs}`);
}

/**
 * Null if the disk keeps its inode numbers. Otherwise a data folder is known by the ctime of its
 * lock file, which nothing writes and no copy keeps. Network drives may report the mtime in its
 * place, so there the path counts, too. A file is known by its name alone.
 */
function inodeSubstitute(path: string): string | null {
  if (ignoringSystemErrors(() => SYSTEM.files.inventsInodes(path)) !== true) return null;
  return withFileErrors(path, () => {
    const stat = fs.lstatSync(path, { bigint: true });
    if (!stat.isDirectory()) return basename(path);
    const real = fs.realpathSync.native(path);
    const place = SYSTEM.files.networkFileSystem(real) === null ? '' : real;
    // A birth time also survives chmod and chown, so it is better than the ctime.
    if (identityOf(stat).birthtimeNs > 0n) return place;
    const lock = join(path, 'lock');
    // A new repository gets its mark before its first lock.
    if (!fs.existsSync(lock))
      ignoringSystemErrors(() => fs.writeFileSync(lock, '', { flag: 'wx', mode: FILE_MODE }));
    return `${place}\0${fs.lstatSync(lock, { bigint: true, throwIfNoEntry: false })?.ctimeNs}`;
  });
}

/** The birth time is 0 if the system doesn't know it. */
function identityOf({
  ino,
  birthtimeNs,
  ctimeNs,
}: fs.BigIntStats): Pick<fs.BigIntStats, 'ino' | 'birthtimeNs'> {
  const isUnknown = birthtimeNs === ctimeNs && SYSTEM.files.givesCtimeAsBirthTime();
  return { ino, birthtimeNs: isUnknown ? 0n : birthtimeNs };
}

export function hashMark(text: string): string {
  return sha256Hex(utf8(text)).slice(0, MARK_HEX_CHARS);
}

/**
 * 32 hex digits over inode and birth time of a file or folder; null if it doesn't exist. Stays the
 * same when another container or machine mounts the disk, and differs for a copy.
 */
export function inodeMark(path: string): string | null {
  const found = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
  if (found === undefined) return null;
  const stat = identityOf(found);
  const inode = inodeSubstitute(path) ?? (hasUnstableInode(stat) ? basename(path) : stat.ino);
  return hashMark(`wn/inode/1\0${inode}\0${stat.birthtimeNs}`);
}

/** Like `inodeMark`, but null on a disk where the mark depends on the name, and so on renames. */
export function renameProofInodeMark(path: string): string | null {
  const found = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
  if (found === undefined || inodeSubstitute(path) !== null) return null;
  return hasUnstableInode(identityOf(found)) ? null : inodeMark(path);
}

/** Changes when another file or folder takes the path. For use within one process. */
export function inodeIdentity(path: string): string | null {
  const found = fs.lstatSync(path, { bigint: true, throwIfNoEntry: false });
  return found === undefined ? null : `${found.ino} ${identityOf(found).birthtimeNs}`;
}

/** FAT and exFAT round birth times to 10 ms, which is how `hasUnstableInode` recognises them. */
const FAT_TICK_NS = 10_000_000n;

export function hasUnstableInode({ birthtimeNs }: Pick<fs.BigIntStats, 'birthtimeNs'>): boolean {
  return SYSTEM.files.renumbersFatFiles && birthtimeNs > 0n && birthtimeNs % FAT_TICK_NS === 0n;
}

/**
 * Differs after every boot. For a folder on a removable disk, it also differs each time that the
 * disk is plugged in, if the system tells: pulling the disk out cuts its power.
 */
export function bootId(folder?: string): string {
  const plugged = folder === undefined ? null : SYSTEM.machine.plugId(folder);
  const id = SYSTEM.machine.bootId() ?? estimateBootId();
  return plugged === null ? id : `${id} ${plugged}`;
}

/**
 * Tells apart the machines that share a home folder. It includes the host name, because cloned
 * machines and the containers of one image can have the same id.
 */
export function machineMark(): string {
  return hashMark(`wn/machine/1\0${machineId()}\0${hostname()}`);
}

/** The id of this installation, or the host name if there is nothing better. */
function machineId(): string {
  return SYSTEM.machine.id() ?? `host:${hostname()}`;
}
