/** Tells which files have another owner, group or mode than a new one would get, and gives those back. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import type { Ownership } from '../../core/modePorts.js';
import { GROUP_AND_OTHERS } from '../disk/entries.js';
import { ignoringSystemErrors } from '../disk/faults.js';
import { withOpenFile } from '../disk/readFile.js';
import { SYSTEM } from '../system/current.js';
import { readAccessLists, setModeWithLists } from './accessLists.js';

const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY, S_IRWXO, S_IRWXU, S_IXUSR } = fs.constants;
const SET_GROUP = 0o2000;
/** Setuid and setgid would give privileges to whatever content another member has written. */
const FILE_BITS = 0o777;
/** On a folder, setgid only chooses the group of new files. */
const FOLDER_BITS = 0o3777;

/** Returns a function that is undefined for what is as `wn` would create it below `root`. */
export function unusualOwnershipTest(
  root: string,
  umask = process.umask(),
): (stat: fs.Stats) => Ownership | undefined {
  const uid = process.geteuid?.();
  const top = ignoringSystemErrors(() => fs.statSync(root));
  if (uid === undefined || top === undefined || !SYSTEM.files.hasModes) return () => undefined;
  const inherited = top.mode & SET_GROUP;
  const usualGid = groupOfNewFilesIn(top);
  return (stat) => {
    const isFolder = stat.isDirectory();
    const mode = keptBits(stat);
    const usual = ((mode & S_IXUSR) !== 0 ? 0o777 : 0o666) & ~umask;
    const plain = isFolder ? mode ^ inherited : mode;
    const isUsualMode = stat.isSymbolicLink() || plain === usual || plain === (usual & S_IRWXU);
    if (isUsualMode && stat.uid === uid && stat.gid === usualGid) return undefined;
    return { uid: stat.uid, gid: stat.gid, mode, ...(stat.uid !== uid && { isOthers: true }) };
  };
}

function groupOfNewFilesIn(folder: fs.Stats): number | undefined {
  const isInherited = (folder.mode & SET_GROUP) !== 0 || SYSTEM.files.inheritsGroup;
  return isInherited ? folder.gid : process.getegid?.();
}

/** False also if the path is gone. */
export function hasGroupOfNewFile(path: string): boolean {
  const isSame = (): boolean =>
    fs.lstatSync(path).gid === groupOfNewFilesIn(fs.statSync(dirname(path)));
  return ignoringSystemErrors(isSame) === true;
}

export function readOwnership(path: string): Ownership | undefined {
  const stat = ignoringSystemErrors(() => fs.lstatSync(path));
  if (stat === undefined || !SYSTEM.files.hasModes) return undefined;
  const lists = stat.isFile() || stat.isDirectory() ? readAccessLists(path) : undefined;
  return { uid: stat.uid, gid: stat.gid, mode: keptBits(stat), lists };
}

function keptBits(stat: fs.Stats): number {
  return stat.mode & (stat.isDirectory() ? FOLDER_BITS : FILE_BITS);
}

/** What is private now stays closed, unless only a group had been let in, or its list had made it private. */
export function modeToGiveBack({ mode, isPrivateByList }: Ownership, isPrivate: boolean): number {
  const wasOpen = (mode & S_IRWXO) !== 0 && !isPrivateByList;
  return isPrivate && wasOpen ? mode & ~GROUP_AND_OTHERS : mode;
}

/** Does as much as this account may. A group's rights never go to another group. */
export function giveBack(fd: number, { uid, gid, lists }: Ownership, mode: number): void {
  ignoringSystemErrors(() => fs.fchownSync(fd, -1, gid));
  ignoringSystemErrors(() => fs.fchownSync(fd, uid, -1));
  const hasGroup = fs.fstatSync(fd).gid === gid;
  const likeOthers = (mode & ~0o070 & ~SET_GROUP) | (mode & ((mode & S_IRWXO) << 3));
  ignoringSystemErrors(() => setModeWithLists(fd, hasGroup ? mode : likeOthers, lists));
}

export function giveBackFolder(path: string, former: Ownership, isPrivate: boolean): void {
  // The folder's files are still to be written.
  const writable = process.geteuid?.() === 0 ? 0 : S_IRWXU;
  withOpenFile(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK, (fd) =>
    giveBack(fd, former, (modeToGiveBack(former, isPrivate) & FOLDER_BITS) | writable),
  );
}

export function giveBackLink(path: string, { uid, gid }: Ownership): void {
  ignoringSystemErrors(() => fs.lchownSync(path, uid, gid));
}
