/** `--without`, `--only` and their settings: applies them, and says what that did. */
import { WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { commandName } from '../../core/hints/commandName.js';
import { say, type UserText } from '../../core/phrase.js';
import { folderListText, normaliseFolder, type Config } from '../../repo/config/api.js';
import { OmittedFolders, ONLY, WITHOUT } from '../../repo/omittedFolders.js';
import { omittedContents } from '../../repo/upkeep/api.js';
import { statOf } from '../../tree/write/onDisk.js';
import { missingContentNotes } from '../results/refusedCommits.js';
import type { Context } from '../workspace/context.js';
import { findRepository } from '../workspace/location.js';
import { withRepositoryAt, type Repository } from '../workspace/repository.js';

/** The values of the two flags. */
export interface FolderFlags {
  readonly without?: readonly string[] | undefined;
  readonly only?: readonly string[] | undefined;
}

/** The settings of a new copy. Throws `usage`. */
export function folderSettings({ without = [], only = [] }: FolderFlags): Config['settings'] {
  return {
    ...(without.length > 0 && { [WITHOUT]: settingOfFlag('--without', without) }),
    ...(only.length > 0 && { [ONLY]: settingOfFlag('--only', only) }),
  };
}

function settingOfFlag(flag: string, given: readonly string[]): string {
  const folders = given.map((text) => {
    const folder = normaliseFolder(text);
    if (folder !== null) return folder;
    throw new WnError('usage', `${flag} takes a folder inside the workspace, not “${text}”`, {
      safe: 'nothing was changed',
      hint: 'give its path from the top of the workspace, such as photos/raw',
    });
  });
  return folderListText(folders);
}

/** Ends a join or clone, which may have renewed a copy that lacks the settings. Returns notices. */
export async function omitInCopy(
  context: Context,
  root: string,
  { without, only }: FolderFlags,
): Promise<readonly UserText[]> {
  if (without === undefined && only === undefined) return [];
  return withRepositoryAt(context, findRepository(root, {}), async (repository) => {
    const { replica } = repository;
    const { named, chosen } = new OmittedFolders(replica);
    const more = folderSettings({
      without: without && [...named, ...without],
      only: only && [...chosen, ...only],
    });
    await replica.transact(() =>
      replica.configure((config) => ({ ...config, settings: { ...config.settings, ...more } })),
    );
    return updateOmittedFiles(repository);
  });
}

/** Removes and writes files after the setting has changed. Returns notices about what is left to do. */
export async function updateOmittedFiles({ replica, work }: Repository): Promise<UserText[]> {
  const { incomplete, unwritten, waiting } = await work.updateFiles();
  const { view } = work.followed.shown() ?? replica;
  const omitted = new OmittedFolders({ config: replica.config, view });
  const notices: UserText[] = [...omitted.paths, ...omitted.missing].flatMap((path) => {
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
