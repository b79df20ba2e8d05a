/**
 * The temporary folder of a job's copy and key. A job that is killed can't remove it, so the next job
 * does. The job holds a lock in it, which the system frees however the process ends.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { errnoOf, ignoringSystemErrors, toFileError } from '../../node/disk/faults.js';
import { tryLock } from '../../node/disk/lock.js';
import { gitWorkTreeRoot } from '../../node/workDir/gitCheckout.js';

const PREFIX = 'wn-runner-';
const LOCK = 'job.lock';
const [HOME, COPY] = ['home', 'copy'];

export interface JobFolder {
  readonly home: string;
  readonly root: string;
  readonly remove: () => void;
}

export async function makeJobFolder(): Promise<JobFolder> {
  let folder: string | undefined;
  try {
    const made = (folder = fs.mkdtempSync(join(tmpdir(), PREFIX)));
    const unlock = await tryLock(join(made, LOCK));
    if (unlock === null) throw new WnError('busy', `another program has locked ${made}`);
    // Within a Git checkout, the copy's data would otherwise go into that checkout's Git folder.
    if (gitWorkTreeRoot(made) !== null) fs.mkdirSync(join(made, '.git'));
    return { home: join(made, HOME), root: join(made, COPY), remove: () => remove(made, unlock) };
  } catch (error) {
    if (folder !== undefined) removeTree(folder);
    throw toFileError(error, tmpdir());
  }
}

/** Never fails the job that cleans up. */
export async function removeFoldersOfKilledJobs(): Promise<void> {
  const names = ignoringSystemErrors(() => fs.readdirSync(tmpdir())) ?? [];
  for (const name of names.filter((each) => each.startsWith(PREFIX))) {
    const folder = join(tmpdir(), name);
    try {
      const unlock = isOwnAndUsed(folder) ? await tryLock(join(folder, LOCK)) : null;
      if (unlock !== null) remove(folder, unlock);
    } catch (error) {
      if (errnoOf(error) === undefined) rethrowIfBug(error);
    }
  }
}

/** A job takes the lock before it stores anything. Earlier versions of wn take none. */
function isOwnAndUsed(folder: string): boolean {
  const stat = fs.lstatSync(folder);
  if (!stat.isDirectory() || stat.uid !== (process.geteuid?.() ?? stat.uid)) return false;
  const names = fs.readdirSync(folder);
  return names.includes(LOCK) && names.length > 1;
}

/** The lock file goes last, so that the next job finishes a removal that was cut short. */
function remove(folder: string, unlock: () => void): void {
  try {
    for (const name of [HOME, COPY, '.git']) removeTree(join(folder, name));
  } finally {
    unlock();
  }
  removeTree(folder);
}

function removeTree(path: string): void {
  fs.rmSync(path, { recursive: true, force: true, maxRetries: 2 });
}
