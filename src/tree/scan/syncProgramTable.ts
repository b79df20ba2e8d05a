/**
 * What `wn` knows of other sync programs: the files that they write for themselves, and how to
 * recognise a folder that they carry to other machines.
 */

export interface SyncProgram {
  readonly name: string;
  /** The names of its own files, which no commit takes. */
  readonly files?: readonly RegExp[];
  /** The names of its own folders. */
  readonly folders?: readonly RegExp[];
  /** Entries in the top folder that it carries. A text that ends in a slash names a folder. */
  readonly marks?: readonly (string | RegExp)[];
  /** Matches the path of a top folder that has no mark. The path has forward slashes. */
  readonly place?: RegExp;
  /** A folder in the user's home. Its symlinks lead to other folders of the home that are carried. */
  readonly linksIn?: string;
  /** Set if the program obeys `.stignore`, so that `wn` can tell what it leaves out. */
  readonly readsStignore?: true;
  /** How to make it leave out a path below its top folder. Absent if users can't do that. */
  readonly howToExclude?: (path: string) => string;
}

export const SYNC_PROGRAMS: readonly SyncProgram[] = [
  {
    name: 'Syncthing',
    files: [/^\.syncthing\..*\.tmp$/, /^\.stignore$/],
    folders: [/^\.st(?:folder|versions)$/],
    marks: ['.stfolder/', '.stfolder'],
    readsStignore: true,
  },
  {
    name: 'Dropbox',
    files: [/^\.dropbox(?:\.attr|\.device)?$/],
    folders: [/^\.dropbox\.cache$/],
    // A folder named `.dropbox` is no mark: it has Dropbox's settings, in the user's home.
    marks: ['.dropbox', '.dropbox.cache/'],
    place: /\/Library\/CloudStorage\/Dropbox[^/]*$/,
    howToExclude: (path) =>
      `mark ${path} as ignored (com.dropbox.ignored, see https://help.dropbox.com/sync/ignored-files)`,
  },
  {
    name: 'OneDrive',
    files: [/^\.849C9593-D756-4E56-8D6E-42412F2A707B$/i],
    marks: ['.849C9593-D756-4E56-8D6E-42412F2A707B'],
    place: /\/Library\/CloudStorage\/OneDrive[^/]*$/,
  },
  {
    name: 'iCloud Drive',
    place: /\/Library\/Mobile Documents$|^[A-Z]:\/Users\/[^/]+\/iCloudDrive$/i,
    // With the setting "Desktop & Documents Folders".
    linksIn: 'Library/Mobile Documents/com~apple~CloudDocs',
  },
  {
    name: 'Nextcloud or ownCloud',
    files: [
      /^\.(?:sync_(?:[0-9a-f]+|journal)|csync_journal)\.db(?:[-.]\w+)?$/,
      /^\.(?:own|next)cloud(?:sync|permissions)\.log(?:\.\d+)?$/,
      // A file that is arriving.
      /^\..+\.~[0-9a-f]{1,8}$/,
    ],
    marks: [/^\.(?:_?sync_(?:[0-9a-f]+|journal)|csync_journal)\.db$/],
    place: /\/Library\/CloudStorage\/Nextcloud[^/]*$/,
    howToExclude: (path) => `add ${path} to the ignored files in that program’s settings`,
  },
  {
    name: 'Google Drive',
    folders: [/^\.tmp\.drive(?:up|down)load$/],
    marks: ['.tmp.driveupload/', '.tmp.drivedownload/', '.shortcut-targets-by-id/'],
    place: /\/Library\/CloudStorage\/GoogleDrive-[^/]*$/,
  },
  { name: 'Resilio Sync', files: [/\.!sync$/i], folders: [/^\.(?:sync|SyncArchive)$/] },
  { name: 'Synology Drive', folders: [/^\.SynologyWorkingDirectory$/] },
  { name: 'Tresorit', folders: [/^\.tresorit$/] },
  { name: 'Unison', files: [/^\.unison\..*\.unison\.tmp$/] },
  { name: 'FreeFileSync', files: [/\.ffs_(?:db|lock|tmp)$/] },
];

/** Whether a sync program writes a file or folder of this name for itself. */
export function isSyncProgramName(name: string, isFolder: boolean): boolean {
  return SYNC_PROGRAMS.some(({ files, folders }) =>
    (isFolder ? folders : files)?.some((pattern) => pattern.test(name)),
  );
}
