/**
 * Copies what a file or folder has on this device only to the one that takes its place: owner, group,
 * and extended attributes, which hold tags and, on Linux, access lists.
 */
import * as fs from 'node:fs';
import { ignoringSystemErrors } from '../disk/faults.js';
import { loadedNativeCalls } from '../disk/nativeCalls.js';
import { withOpenFile } from '../disk/readFile.js';
import { SYSTEM } from '../system/current.js';

const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = fs.constants;
const READ_FLAGS = O_RDONLY | O_NOFOLLOW | O_NONBLOCK;

/** These give privileges to the old content, sign it, or are a part of it. */
const OF_CONTENT =
  /^(?:security\.(?:capability|ima|evm)|com\.apple\.(?:decmpfs|ResourceFork|cs\..*))$/;

/** Copies as much as the disk and this user's rights allow. Leaves the mode to the caller. */
export function copyLocalAttributes(from: string, { uid, gid }: fs.Stats, fd: number): void {
  if (!SYSTEM.files.hasModes) return;
  const own = fs.fstatSync(fd);
  if (own.gid !== gid) ignoringSystemErrors(() => fs.fchownSync(fd, -1, gid));
  if (own.uid !== uid) ignoringSystemErrors(() => fs.fchownSync(fd, uid, -1));
  ignoringSystemErrors(() => withOpenFile(from, READ_FLAGS, (old) => copyExtended(old, fd)));
}

/** Copies the mode, too. */
export function copyFolderAttributes(from: string, to: string): void {
  ignoringSystemErrors(() => {
    const old = fs.lstatSync(from);
    if (!SYSTEM.files.hasModes || !old.isDirectory()) return;
    withOpenFile(to, READ_FLAGS, (fd) => {
      copyLocalAttributes(from, old, fd);
      // The folder's files are still to be written.
      fs.fchmodSync(fd, old.mode | fs.constants.S_IRWXU);
    });
  });
}

function copyExtended(from: number, to: number): void {
  const native = loadedNativeCalls();
  if (native === undefined) return;
  for (const name of native.listAttrsSync(from).filter((each) => !OF_CONTENT.test(each))) {
    ignoringSystemErrors(() => {
      const value = native.getAttrSync(from, name);
      if (value !== null) native.setAttrSync(to, name, value);
    });
  }
}
