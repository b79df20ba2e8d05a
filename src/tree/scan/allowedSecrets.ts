/**
 * `commit.allowSecrets`: the folders whose keys this copy commits. Another member can move any folder
 * there, with this device's uncommitted files in it. The setting doesn't hold for those files.
 */
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { orNull } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Storage, WorkDir } from '../../core/ports.js';
import { folderListText, parseFolderList, settingOf, type Config } from '../../repo/config/api.js';
import { joinPath, matchesPathFilter, overlapsPathFilter, parentPath } from '../paths/names.js';

const SETTING = 'commit.allowSecrets';
const MOVED_IN = 'tree/moved-in.json';

export interface CopySettings {
  readonly config: Pick<Config, 'settings' | 'takesLargeFiles'>;
  readonly ports?: { readonly storage: Storage };
}

function allowedFolders({ config }: CopySettings): readonly string[] {
  return foldersOf(settingOf(config, SETTING));
}

function foldersOf(value: string): readonly string[] {
  return value === '.' ? [''] : (parseFolderList(value) ?? []);
}

function movedIn({ ports }: CopySettings): readonly string[] {
  return ports === undefined ? [] : readJsonList<string>(ports.storage, MOVED_IN);
}

/** Null outside of those folders. */
export function secretAllowance(copy: CopySettings, path: string): 'allowed' | 'moved in' | null {
  if (!matchesPathFilter(path, allowedFolders(copy))) return null;
  return movedIn(copy).includes(path) ? 'moved in' : 'allowed';
}

/** The command that adds a file's folder to the setting. At the top, it adds only the file. */
export function allowSecretsCommand(copy: CopySettings, path: string): UserText {
  return wn('config', [
    SETTING,
    folderListText([...allowedFolders(copy), parentPath(path) || path]),
  ]);
}

/** Each hint has the list as it was then, so the second of two hints would undo the first without a word. */
export function droppedFoldersText(copy: CopySettings, value: string): UserText | null {
  const next = foldersOf(value);
  const dropped = allowedFolders(copy).filter((folder) => !matchesPathFilter(folder, next));
  if (dropped.length === 0 || next.length === 0 || dropped.includes('')) return null;
  const both = wn('config', [SETTING, folderListText([...dropped, ...next])]);
  return say`the list no longer has ${dropped.join(', ')}; to have that, too: ${both}`;
}

/** Call it before a received move takes uncommitted files and folders to new paths. */
export async function noteFilesMovingIn(
  copy: Required<CopySettings>,
  dir: WorkDir,
  moves: readonly { readonly from: string; readonly to: string }[],
): Promise<void> {
  const folders = moves.length === 0 ? [] : allowedFolders(copy);
  if (folders.length === 0) return;
  const known = new Set(movedIn(copy));
  const arriving: string[] = [];
  const visit = (from: string, to: string): void => {
    if (!overlapsPathFilter(to, folders)) return;
    const entries = orNull(() => dir.list(from));
    for (const { name } of entries ?? []) visit(joinPath(from, name), joinPath(to, name));
    if (entries === null && (known.has(from) || !matchesPathFilter(from, folders)))
      arriving.push(to);
  };
  for (const { from, to } of moves) visit(from, to);
  const present = [...known].filter((path) => orNull(() => dir.stat(path)) !== null);
  await writeJsonList(copy.ports.storage, MOVED_IN, [...new Set([...present, ...arriving])]);
}
