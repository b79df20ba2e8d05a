/**
 * The device's home for a user without a home folder, as in a container with any user id. The system
 * may empty that place at any time, so each new copy also gets the key (`recordDeviceHome`).
 */
import * as fs from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import type { Environment } from '../core/ports.js';
import { ignoringSystemErrors } from './disk/faults.js';
import { makeFolder } from './disk/durable.js';

const OTHERS_WRITE = 0o002;

/** Whether this user can make or write the folder, and no stranger has prepared the place. */
export function canBeHome(folder: string): boolean {
  const stat = ignoringSystemErrors(() => fs.statSync(folder));
  if (stat === undefined) return dirname(folder) !== folder && canBeHome(dirname(folder));
  const isWritable = ignoringSystemErrors(() => (fs.accessSync(folder, fs.constants.W_OK), true));
  const isStrangers = !isOursOrRoots(stat) && (stat.mode & OTHERS_WRITE) !== 0;
  return stat.isDirectory() && isWritable === true && !isStrangers;
}

/** Where the temporary home is or would be. Null on Windows, where each user has a profile. */
export function temporaryHomePath({ TMPDIR: given }: Environment): string | null {
  const user = process.geteuid?.();
  const top = given !== undefined && isAbsolute(given) ? given : '/tmp';
  return user === undefined ? null : join(top, `wn-home-${user}`);
}

/** Makes the folder at first use. Null if that fails, or if another user could reach or replace it. */
export function openTemporaryHome(env: Environment): string | null {
  const home = temporaryHomePath(env);
  if (home === null) return null;
  const isPrivate = ignoringSystemErrors(() => {
    const above = fs.statSync(dirname(home));
    // The owner of a folder can replace all that is in it.
    if (!isOursOrRoots(above)) return false;
    makeFolder(home);
    const stat = fs.lstatSync(home);
    return stat.isDirectory() && stat.uid === process.geteuid?.() && (stat.mode & 0o077) === 0;
  });
  return isPrivate === true ? home : null;
}

function isOursOrRoots({ uid }: fs.Stats): boolean {
  return uid === 0 || uid === process.geteuid?.();
}
