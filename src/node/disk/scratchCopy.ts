/** Copies a repository's data for a dry run, which then changes only the copy. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { FOLDER_MODE, TEMP_PREFIX } from './durable.js';
import { ignoringSystemErrors, unlessMissing, withFileErrors } from './faults.js';

/** These serve the files on disk and the hooks, which a dry run must not touch. */
const LEFT_OUT = new Set(['tree', 'hooks', 'aside', 'guests', 'lock']);
/** The folder whose files never change, so that the copy can share them. */
const UNCHANGING = 'blobs';
const SCRATCH = 'dry-run';

/**
 * Returns the copy's folder. It is within `data`, where it is as private as the original. Call this
 * under the writer lock, and let only one process use the copy.
 */
export function makeScratchCopy(data: string): string {
  const scratch = join(data, SCRATCH);
  removeScratchCopy(data);
  const isWanted = (name: string): boolean => !LEFT_OUT.has(name) && !name.startsWith(SCRATCH);
  withFileErrors(SCRATCH, () => {
    fs.mkdirSync(scratch, { mode: FOLDER_MODE });
    for (const entry of fs.readdirSync(data, { withFileTypes: true }))
      if (isWanted(entry.name)) copyEntry(entry, data, scratch, entry.name === UNCHANGING);
  });
  return scratch;
}

export function removeScratchCopy(data: string): void {
  withFileErrors(SCRATCH, () => fs.rmSync(join(data, SCRATCH), { recursive: true, force: true }));
}

function copyEntry(entry: fs.Dirent, folder: string, into: string, mayLink: boolean): void {
  if (entry.name.startsWith(TEMP_PREFIX)) return;
  const [from, to] = [join(folder, entry.name), join(into, entry.name)];
  if (entry.isDirectory()) {
    fs.mkdirSync(to, { mode: FOLDER_MODE });
    for (const child of unlessMissing(() => fs.readdirSync(from, { withFileTypes: true })) ?? [])
      copyEntry(child, from, to, mayLink);
  } else if (entry.isFile()) {
    // FAT has no hard links. Closing a lock file would release this process's lock on some systems.
    if (entry.name.endsWith('lock')) return;
    if (mayLink && ignoringSystemErrors(() => (fs.linkSync(from, to), true)) === true) return;
    unlessMissing(() => fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE));
  }
}
