/** `--without` and `wn config receive.without`: applies the setting, and says what it did. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { say, type UserText } from '../../core/phrase.js';
import { folderListText, normaliseFolder, type Config } from '../../repo/config/api.js';
import { OmittedFolders, WITHOUT } from '../../repo/omittedFolders.js';
import { omittedContents } from '../../repo/upkeep/api.js';
import { statOf } from '../../tree/write/onDisk.js';
import { missingContentNotes } from '../results/refusedCommits.js';
import type { Context } from '../workspace/context.js';
import { findRepository } from '../workspace/location.js';
import { withRepositoryAt, type Repository } from '../workspace/repository.js';

/** The settings of a new copy for the values of `--without`. Throws `usage`. */
export function settingsWithout(given: readonly string[] = []): Config['settings'] {
  const folders = given.map((text) => {
    const folder = normaliseFolder(text);
    if (folder !== null) return folder;
    throw new WnError('usage', `--without takes a folder inside the workspace, not “${text}”`, {
      safe: 'nothing was changed',
      hint: 'give its path from the top of the workspace, such as photos/raw',
    });
  });
  return folders.length === 0 ? {} : { [WITHOUT]: folderListText(folders) };
}

/** Ends a join or clone, which may have renewed a copy that lacks the setting. Returns notices. */
export async function omitInCopy(
  context: Context,
  root: string,
  given: readonly string[] = [],
): Promise<readonly UserText[]> {
  if (given.length === 0) return [];
  return withRepositoryAt(context, findRepository(root, {}), async (repository) => {
    const { replica } = repository;
    const more = settingsWithout([...new OmittedFolders(replica).paths, ...given]);
    await replica.transact(() =>
      replica.configure((config) => ({ ...config, settings: { ...config.settings, ...more } })),
    );
    return updateOmittedFiles(repository);
  });
}

/** Removes and writes files after the setting has changed. Returns notices about what is left to do. */
export async function updateOmittedFiles({ replica, work }: Repository): Promise<UserText[]> {
  const { incomplete, unwritten, waiting } = await work.updateFiles();
  const { view } = replica;
  const notices: UserText[] = new OmittedFolders(replica).paths.flatMap((path) => {
    if (view.entry(path)?.type !== 'folder')
      return `the workspace has no folder ${path} yet; paths begin at its top, as ${commandName('list')} shows them`;
    if (statOf(work.dir, path) === null) return [];
    return `${path} stays for now, with the files that are uncommitted, ignored or in use`;
  });
  if (waiting.length + unwritten.length > 0)
    notices.push(say`some files wait; see: ${wn('status')}`);
  if ((await omittedContents(replica)).some((ref) => view.holdsBlob(ref)))
    notices.push(
      say`the history here still has their large files; to free that space: ${wn('gc', { 'old-versions': '0' })}`,
    );
  return [...notices, ...missingContentNotes(replica, incomplete)];
}
