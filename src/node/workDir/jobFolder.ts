/**
 * The temporary folder of a job: a CI job's copy and key, or the files for an attempt of a worker's job.
 * A job that is killed can't remove it, so another process does. The job holds a lock in it, which the
 * system frees however the process ends.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { gitWorkTreeRoot } from './gitCheckout.js';
import { errnoOf, ignoringSystemErrors, toFileError } from '../disk/faults.js';
import { tryLock } from '../disk/lock.js';

const PREFIX = 'wn-runner-';
const LOCK = 'job.lock';
const [HOME, COPY, FILES] = ['home', 'copy', 'files'];
const FILES_PATH = new RegExp(`[\\\\/]${PREFIX}\\w{6}[\\\\/]${FILES}(?:[\\\\/]|$)`);
const REMOVALS_PER_PAUSE = 2_000;

/** In a copy's data folder. It names the folder in which that copy's worker makes job folders. */
export const JOB_FOLDERS_NOTE = 'job-folders';

export interface JobFolder {
  readonly home: string;
  readonly root: string;
  /** For files without a copy. */
  readonly files: string;
  /** A build may leave very many files, so this calls `pause` now and then. */
  readonly remove: (pause?: () => Promise<unknown>) => Promise<void>;
}

export async function makeJobFolder(): Promise<JobFolder> {
  let folder: string | undefined;
  try {
    const made = (folder = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), PREFIX))));
    const unlock = await tryLock(join(made, LOCK));
    if (unlock === null) throw new WnError('busy', `another program has locked ${made}`);
    // Within a Git checkout, the copy's data would otherwise go into that checkout's Git folder.
    if (gitWorkTreeRoot(made) !== null) fs.mkdirSync(join(made, '.git'));
    return {
      home: join(made, HOME),
      root: join(made, COPY),
      files: join(made, FILES),
      remove: (pause) => remove(made, unlock, pause),
    };
  } catch (error) {
    if (folder !== undefined) fs.rmSync(folder, { recursive: true, force: true });
    throw toFileError(error, tmpdir());
  }
}

export function isInFilesOfJob(folder: string): boolean {
  return FILES_PATH.test(folder);
}

/** Never fails the process that cleans up. */
export async function removeFoldersOfKilledJobs(parent = tmpdir()): Promise<void> {
  const names = ignoringSystemErrors(() => fs.readdirSync(parent)) ?? [];
  for (const name of names.filter((each) => each.startsWith(PREFIX))) {
    const folder = join(parent, name);
    try {
      const unlock = isOwnAndUsed(folder) ? await tryLock(join(folder, LOCK)) : null;
      if (unlock !== null) await remove(folder, unlock);
    } catch (error) {
      if (errnoOf(error) === undefined) rethrowIfBug(error);
    }
  }
}

/** For the copy with this data folder. Its worker may have had another TMPDIR than this process. */
export async function removeFoldersOfKilledWorkers(data: string): Promise<void> {
  const parent = ignoringSystemErrors(() => fs.readFileSync(join(data, JOB_FOLDERS_NOTE), 'utf8'));
  if (parent) await removeFoldersOfKilledJobs(parent);
}

export function noteWhereJobFoldersAre(data: string): void {
  ignoringSystemErrors(() =>
    fs.writeFileSync(join(data, JOB_FOLDERS_NOTE), tmpdir(), { mode: 0o600 }),
  );
}

/** A job takes the lock before it stores anything. Earlier versions of wn take none. */
function isOwnAndUsed(folder: string): boolean {
  const stat = fs.lstatSync(folder);
  if (!stat.isDirectory() || stat.uid !== (process.geteuid?.() ?? stat.uid)) return false;
  const names = fs.readdirSync(folder);
  return names.includes(LOCK) && names.length > 1;
}

/** The lock file goes last, so that the next process finishes a removal that was cut short. */
async function remove(
  folder: string,
  unlock: () => void,
  pause?: () => Promise<unknown>,
): Promise<void> {
  let count = 0;
  try {
    const steps = fs.existsSync(folder) ? removeEntries(Buffer.from(folder), LOCK) : [];
    for (const _ of steps) if (++count % REMOVALS_PER_PAUSE === 0 && pause) await pause();
  } finally {
    unlock();
  }
  fs.rmSync(folder, { recursive: true, force: true, maxRetries: 2 });
}

const SLASH = Buffer.from('/');

/**
 * Yields after each entry. Unlike `fs.rmSync`, it also removes read-only folders, such as those of Go's
 * modules. Paths are bytes, because a name needn't be UTF-8.
 */
function* removeEntries(folder: Buffer, except?: string): Generator<void> {
  ignoringSystemErrors(() => fs.chmodSync(folder, 0o700));
  for (const entry of fs.readdirSync(folder, { withFileTypes: true, encoding: 'buffer' })) {
    if (except !== undefined && String(entry.name) === except) continue;
    const path = Buffer.concat([folder, SLASH, Buffer.from(entry.name)]);
    if (entry.isDirectory()) {
      yield* removeEntries(path);
      fs.rmdirSync(path);
    } else fs.unlinkSync(path);
    yield;
  }
}
