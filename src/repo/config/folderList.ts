/** A list of folders as the value of one setting: `videos,photos/raw`. `\,` is a comma in a name. */

/** Accepts `./videos/` for `videos`. Null unless the text names a folder below the workspace's top. */
export function normaliseFolder(text: string): string | null {
  const names = text
    .trim()
    .split(/[/\\]/)
    .filter((name) => name !== '' && name !== '.');
  return names.length === 0 || names.includes('..') ? null : names.join('/');
}

export function splitFolderList(text: string): readonly string[] {
  return text.split(/(?<!\\),/).filter((item) => item.trim() !== '');
}

/** Null if an item is no such folder. */
export function parseFolderList(text: string): readonly string[] | null {
  const folders = splitFolderList(text).map((item) => normaliseFolder(item.replaceAll('\\,', ',')));
  return folders.every((folder) => folder !== null) ? folders : null;
}

export function folderListText(folders: readonly string[]): string {
  return [...new Set(folders)].map((folder) => folder.replaceAll(',', '\\,')).join(',');
}
