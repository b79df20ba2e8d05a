/**
 * Notices that another sync program would carry a copy's data to other machines. The data belongs to
 * one device: if a second one joins in the carried folder, the first can no longer commit.
 */
import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, join, sep } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { lineage, realPathOrNull, relativeWithSlashes } from '../../node/disk/nativePaths.js';
import { readSettingsFile } from '../../node/disk/readFile.js';
import { compileStignore, readStignore, ST_IGNORE } from '../../tree/scan/stignore.js';
import { SYNC_PROGRAMS, type SyncProgram } from '../../tree/scan/syncProgramTable.js';
import { warnEvenIfQuiet, type Context } from './context.js';
import type { RepositoryLocation } from './location.js';

interface SyncProgramWarning {
  readonly message: string;
  /** How to exclude the data. */
  readonly repair: string;
}

export async function warnOfSyncPrograms(
  context: Context,
  location: RepositoryLocation,
): Promise<void> {
  for (const { message, repair } of syncProgramsAround(location))
    await warnEvenIfQuiet(
      context,
      say`warning: ${message}, which can lock this device out of its copy; ${repair}`,
    );
}

/** One entry for each program that carries the data. */
export function syncProgramsAround(location: RepositoryLocation): readonly SyncProgramWarning[] {
  const data = realPathOrNull(location.data) ?? location.data;
  return lineage(dirname(data))
    .reverse()
    .flatMap((top) =>
      SYNC_PROGRAMS.filter((program) => isTopFolderOf(program, top)).flatMap(
        (program) => warningFor(program, top, data) ?? [],
      ),
    );
}

function isTopFolderOf({ marks = [], place, linksIn }: SyncProgram, folder: string): boolean {
  if (place?.test(folder.replaceAll(sep, '/')) === true) return true;
  const link = linksIn && join(dirname(folder), linksIn, basename(folder));
  if (link && realPathOrNull(link) === folder) return true;
  return marks.some((mark) => tryOr(false, () => hasMark(folder, mark)));
}

function hasMark(folder: string, mark: string | RegExp): boolean {
  if (typeof mark !== 'string') return readdirSync(folder).some((name) => mark.test(name));
  const stat = statSync(join(folder, mark), { throwIfNoEntry: false });
  return stat?.isDirectory() === mark.endsWith('/');
}

/** Null if the program is known to leave the data out. */
function warningFor(
  { name, readsStignore, howToExclude }: SyncProgram,
  top: string,
  data: string,
): SyncProgramWarning | null {
  const path = relativeWithSlashes(top, data);
  if (readsStignore) {
    if (isInStignore(top, path)) return null;
    const rule = basename(data) === '.wn' ? '.wn' : `/${path}`;
    return {
      message: `${name} carries ${data} to other machines`,
      repair: `on each machine, add the line ${rule} at the top of ${join(top, ST_IGNORE)}`,
    };
  }
  // wn can't read the settings of the other programs, so this also reports data that is excluded.
  return {
    message: `${name} may carry ${data} to other machines`,
    repair: howToExclude
      ? `move the workspace out of ${name}, or on each machine, ${howToExclude(path)}`
      : 'move the workspace to a folder that no other sync program carries',
  };
}

function isInStignore(top: string, data: string): boolean {
  const rules = readStignore((file) => readSettingsFile(join(top, file)) ?? undefined);
  // A rule such as `.wn/` matches only what is in the folder.
  return compileStignore(rules, {}, () => undefined).match(`${data}/format`, false) === true;
}
