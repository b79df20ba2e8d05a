/**
 * Notices that Syncthing or Dropbox would carry a copy's data to other machines. The data belongs to
 * one device: if a second one joins in the carried folder, the first can no longer commit.
 */
import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { tryOr } from '../../core/errors.js';
import { say } from '../../core/phrase.js';
import { lineage, relativeWithSlashes } from '../../node/disk/nativePaths.js';
import { readSettingsFile } from '../../node/disk/readFile.js';
import { compileStignore, readStignore, ST_IGNORE } from '../../tree/scan/stignore.js';
import { warnEvenIfQuiet, type Context } from './context.js';
import type { RepositoryLocation } from './location.js';

interface SyncProgram {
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
export function syncProgramsAround(location: RepositoryLocation): readonly SyncProgram[] {
  const data = tryOr(location.data, () => realpathSync(location.data));
  const found: SyncProgram[] = [];
  for (const top of lineage(dirname(data)).reverse()) {
    const path = relativeWithSlashes(top, data);
    if (existsSync(join(top, '.stfolder')) && !isInStignore(top, path)) {
      const rule = basename(data) === '.wn' ? '.wn' : `/${path}`;
      found.push({
        message: `Syncthing carries ${data} to other machines`,
        repair: `on each machine, add the line ${rule} at the top of ${join(top, ST_IGNORE)}`,
      });
    }
    // Node.js can't read the attribute, so this also reports data that has it.
    if (isTopOfDropbox(top))
      found.push({
        message: `Dropbox may carry ${data} to other machines`,
        repair: `move the workspace out of Dropbox, or on each machine, mark ${path} as ignored (com.dropbox.ignored, see https://help.dropbox.com/sync/ignored-files)`,
      });
  }
  return found;
}

function isInStignore(top: string, data: string): boolean {
  const rules = readStignore((file) => readSettingsFile(join(top, file)) ?? undefined);
  // A rule such as `.wn/` matches only what is in the folder.
  return compileStignore(rules, {}, () => undefined).match(`${data}/format`, false) === true;
}

/** A folder named `.dropbox` is no sign: it has Dropbox's settings, in the user's home. */
function isTopOfDropbox(folder: string): boolean {
  const hasMark = tryOr(false, () => statSync(join(folder, '.dropbox')).isFile());
  return hasMark || existsSync(join(folder, '.dropbox.cache'));
}
