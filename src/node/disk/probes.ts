/** Finds out how a disk behaves by making and removing a file, because no system call reports it. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { WorkDir } from '../../core/ports.js';
import { TEMP_PREFIX } from './durable.js';
import { errnoOf, ignoringSystemErrors } from './faults.js';
import { SYSTEM } from '../system/current.js';

const resultsByFolder = new Map<string, boolean>();

/**
 * Whether the disk keeps the permissions of single files. On FAT and exFAT, all files have those of
 * the mount, and chmod(2) changes nothing. The same goes for Windows and some network drives.
 * `folder` must have been created with mode 0700.
 */
export function keepsPermissions(folder: string): boolean {
  return resultsByFolder.getOrInsertComputed(folder, () => probePermissions(folder));
}

function probePermissions(folder: string): boolean {
  const byKind = SYSTEM.files.keepsModes(folder);
  if (byKind === 'never') return false;
  const isPrivate = (fs.lstatSync(folder).mode & 0o777) === 0o700;
  if (isPrivate && byKind === 'likely') return true;
  const probe = `${folder}/${TEMP_PREFIX}rights-${process.pid}`;
  // If no file can be made, assumes permissions, so that the caller still checks them.
  return withProbe(probe, true, () => (fs.lstatSync(probe).mode & 0o777) === 0o600);
}

/** Makes a file that exists while `inspect` runs. Returns `otherwise` if it can't be made. */
function withProbe<T>(file: string, otherwise: T, inspect: () => T): T {
  try {
    fs.closeSync(fs.openSync(file, 'wx', 0o600));
  } catch {
    return otherwise;
  }
  try {
    return inspect();
  } finally {
    fs.unlinkSync(file);
  }
}

/** Whether the disk refuses a new file for lack of room. A missing right to write isn't that. */
export function refusesNewFile(folder: string): boolean {
  const probe = `${folder}/${TEMP_PREFIX}room-${process.pid}`;
  try {
    fs.closeSync(fs.openSync(probe, 'w', 0o600));
  } catch (error) {
    return ['ENOSPC', 'EDQUOT'].includes(errnoOf(error) ?? '');
  }
  ignoringSystemErrors(() => fs.unlinkSync(probe));
  return false;
}

export type Traits = WorkDir['traits'];

/**
 * How `folder` treats case and Unicode forms in names, which can differ between folders of one disk.
 * If nothing can be written there, returns the traits of a plain Linux disk.
 */
export function probeTraits(folder: string): Traits {
  const rest = `${Math.random().toString(36).slice(2)}-é`.normalize('NFC');
  const probe = `${folder}/${TEMP_PREFIX}${rest}`;
  return withProbe(probe, { caseInsensitive: false, normalises: false }, () => ({
    caseInsensitive: exists(`${folder}/${TEMP_PREFIX.toUpperCase()}${rest}`),
    normalises: exists(`${folder}/${TEMP_PREFIX}${rest.normalize('NFD')}`),
  }));
}

function exists(path: string): boolean {
  return fs.lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}

/**
 * Returns the current time by the disk's clock, since a network drive has its own. Reads it from
 * the mtime of a temporary file. Null if nothing can be written.
 */
export function diskTimeMs(folder: string): number | null {
  const file = join(folder, `clock-${process.pid}`);
  try {
    fs.writeFileSync(file, '');
    return fs.statSync(file).mtimeMs;
  } catch {
    return null; // the exchange reports what is wrong with the disk
  } finally {
    ignoringSystemErrors(() => fs.unlinkSync(file));
  }
}
