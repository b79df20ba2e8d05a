/**
 * Copies what a file or folder has on this device only to the one that takes its place: owner, group,
 * mode, access lists, and other extended attributes, such as tags.
 */
import * as fs from 'node:fs';
import { ignoringSystemErrors } from '../disk/faults.js';
import { loadedNativeCalls } from '../disk/nativeCalls.js';
import { withOpenFile } from '../disk/readFile.js';
import { SYSTEM } from '../system/current.js';
import { isAccessList, readAccessLists, setModeWithLists } from './accessLists.js';

const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = fs.constants;
const READ_FLAGS = O_RDONLY | O_NOFOLLOW | O_NONBLOCK;

/** These give privileges to the old content, sign it, or are a part of it. */
const OF_CONTENT =
  /^(?:security\.(?:capability|ima|evm)|com\.apple\.(?:decmpfs|ResourceFork|cs\..*))$/;

/** Copies as much as the disk and this user's rights allow, and sets `mode`. */
export function copyLocalAttributes(from: string, old: fs.Stats, fd: number, mode: number): void {
  if (SYSTEM.files.hasModes) copyOwnersAndTags(from, old, fd);
  setModeWithLists(fd, mode, readAccessLists(from));
}

function copyOwnersAndTags(from: string, { uid, gid }: fs.Stats, fd: number): void {
  const own = fs.fstatSync(fd);
  if (own.gid !== gid) ignoringSystemErrors(() => fs.fchownSync(fd, -1, gid));
  if (own.uid !== uid) ignoringSystemErrors(() => fs.fchownSync(fd, uid, -1));
  ignoringSystemErrors(() => withOpenFile(from, READ_FLAGS, (old) => copyExtended(old, fd)));
}

export function copyFolderAttributes(from: string, to: string): void {
  ignoringSystemErrors(() => {
    const old = fs.lstatSync(from);
    if (!SYSTEM.files.hasModes || !old.isDirectory()) return;
    // The folder's files are still to be written.
    const mode = old.mode | fs.constants.S_IRWXU;
    withOpenFile(to, READ_FLAGS, (fd) => copyLocalAttributes(from, old, fd, mode));
  });
}

function copyExtended(from: number, to: number): void {
  const native = loadedNativeCalls();
  if (native === undefined) return;
  for (const name of native.listAttrsSync(from)) {
    if (OF_CONTENT.test(name) || isAccessList(name)) continue;
    ignoringSystemErrors(() => {
      const value = native.getAttrSync(from, name);
      if (value !== null) native.setAttrSync(to, name, value);
    });
  }
}
