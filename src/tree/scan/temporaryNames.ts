/**
 * Recognises files that programs write for themselves: swap files, locks, half-written copies,
 * downloads, and the notes of desktops and other sync programs. The names come from the programs'
 * documentation or source. No commit takes such files unless the user names them. A commit names
 * those once that may be the user's own.
 */
import { orNull } from '../../core/errors.js';
import type { WorkDir } from '../../core/ports.js';
import { isSqliteSideFile, SQLITE_HEAD_BYTES, type HeadReader } from '../../core/sqliteFiles.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { isSyncProgramName } from './syncProgramTable.js';
import { heldPath, type HeldPath } from '../paths/holds.js';

const MACOS_SAVE = /\.sb-[0-9a-f]{8}-[A-Za-z0-9]{6}$/;

const FILES: readonly (readonly [program: string, pattern: RegExp])[] = [
  ['Vim: swap file', /^\.(?:.*\.)?sw[m-px]$/],
  ['Emacs: lock, unsaved text', /^(?:\.#.*|#.*#)$/],
  ['Vim, Emacs, Kate, gedit: the version before', /~$/],
  ['Kate: swap file', /^\..*\.kate-swp$/],
  ['GNOME programs: a file that is being saved', /^\.goutputstream-/],
  ['LibreOffice: lock', /^\.~lock\..*#$/],
  ['Microsoft Office: owner file, temporary files', /^(?:~\$.*|~.*\.tmp)$/],
  ['Sublime Text: atomic save', /^\.subl[0-9a-f]+\.tmp$/],
  ['Kakoune: a file that is being saved', /\.kak\.[A-Za-z0-9]{6}$/],
  ['Jupyter: the version before, during a save', /^\.~./],
  ['JetBrains: safe write', /___jb_(?:tmp|old)___$/],
  ['Visual Studio Code: atomic write', /\.vsctmp$/],
  [
    'Claude Code: atomic write, working directory',
    /\.tmp\.\d+\.[0-9a-f]{12,13}$|^tmpclaude-.*-cwd$/,
  ],
  ['macOS: safe save', MACOS_SAVE],
  ['Chrome: a file that a page is saving', /\.crswap$/],
  ['Chrome, Opera: downloads', /\.(?:crdownload|opdownload)$/],
  ['macOS: Finder, and what other disks have no room for', /^(?:\.DS_Store|\.localized|\._.*)$/],
  ['Windows: Explorer', /^(?:ehthumbs|Thumbs)\.db$|^desktop\.ini$/i],
  ['KDE: how a folder is shown', /^\.directory$/],
  ['NFS, FUSE: a deleted file that is still open', /^\.(?:nfs[0-9a-f]{16,}|fuse_hidden[0-9a-f]+)$/],
  ['SMB, AFS: the same', /^\.(?:smbdelete[0-9A-Fa-f.]+|__afs[0-9A-F]+)$/],
  ['WinSCP: a file that is arriving', /\.filepart$/],
];

/** A person might choose such a name, too, as for `.zshrc.CentOS` or `10-main.part`. */
const DOUBTFUL_FILES: readonly (readonly [program: string, pattern: RegExp])[] = [
  ['Firefox, Edge: downloads', /\.(?:part|partial)$/],
  ['Vim: further swap files, after .swp to .swm', /^\.(?:.*\.)?sw[a-l]$/],
  ['LibreOffice: a file that is being saved', /^lu[0-9a-z]{6,}\.tmp$/],
  ['PowerPoint, Excel: a file that is being saved', /^(?:ppt[0-9A-F]{1,4}|[0-9A-F]{6,8})\.tmp$/],
  // Six random characters follow the name. A word, as in `.env.sample`, or a date is a person's.
  ['rsync: a file that is arriving', /^\..+\.(?![A-Z]?[a-z]+\d*$|\d+$)[A-Za-z0-9]{6}$/],
  ['rsync: the same for a name with an ending', /^\..+\.\w{1,4}\.(?![a-z]+$|\d+$)[A-Za-z0-9]{6}$/],
];

/** Resilio Sync's folder, and two of a NAS. */
const DOUBTFUL_FOLDER = /^\.(?:sync|recycle|snapshot)$/;

const FOLDERS: readonly (readonly [program: string, pattern: RegExp])[] = [
  ['macOS: safe save', MACOS_SAVE],
  ['macOS', /^\.(?:Spotlight-V100|Trashes|fseventsd|TemporaryItems|DocumentRevisions-V100)$/],
  ['Windows', /^(?:\$RECYCLE\.BIN|System Volume Information)$/i],
  ['Linux', /^(?:\.Trash-\d+|lost\+found)$/],
  ['Jupyter: copies of saved files', /^\.ipynb_checkpoints$/],
  ['rsync: files that are arriving', /^\.(?:~tmp~|rsync-partial)$/],
];

/** Where a NAS moves the files that are deleted through its shares. */
const RECYCLE_BIN = /^(?:[#@][Rr]ecycle|\.recycle|\.Recycle\.Bin|Network Trash Folder)$/;

/** The folders that a NAS adds to its shares. */
const NAS_FOLDERS: readonly (readonly [program: string, pattern: RegExp])[] = [
  ['Synology, QNAP, Asustor, Samba, Unraid, Netatalk: deleted files', RECYCLE_BIN],
  ['Synology, QNAP, NetApp, ZFS: snapshots', /^(?:[#.~]snapshot|@Recently-Snapshot|\.zfs)$/],
  ['Synology: thumbnails, attributes', /^@(?:eaDir|sharebin)$/],
  [
    'QNAP: thumbnails, videos, uploads',
    /^(?:\.?@__(?:thumb|desc|qini)|@Transcode|\.@upload_cache)$/,
  ],
  ['Western Digital: thumbnails', /^\.wdmc$/],
  ['Netatalk: attributes of Macs', /^\.Apple(?:Double|DB|Desktop)$/],
];

export function isNasFolder(name: string): boolean {
  return NAS_FOLDERS.some(([, pattern]) => pattern.test(name));
}

export function isInRecycleBin(path: string): boolean {
  return path.split('/').some((name) => RECYCLE_BIN.test(name));
}

/** Whether a new file or folder of this name belongs to a program. */
export function isTemporaryName(name: string, isFolder: boolean): boolean {
  if (isSyncProgramName(name, isFolder)) return true;
  if (isFolder) return isNasFolder(name) || matchesAny(FOLDERS, name);
  return matchesAny(FILES, name) || matchesAny(DOUBTFUL_FILES, name);
}

/** Whether `isTemporaryName` may have taken one of the user's names for a program's. */
export function isLookalike(name: string, isFolder: boolean): boolean {
  if (isFolder) return DOUBTFUL_FOLDER.test(name);
  return (
    matchesAny(DOUBTFUL_FILES, name) && !matchesAny(FILES, name) && !isSyncProgramName(name, false)
  );
}

export function explainLookalike(path: string): HeldPath {
  return heldPath('temporary_name', path, {
    message: 'has a name that programs use for their own files, so it doesn’t sync',
    repair: say`if it is yours: ${wn('commit', [workspacePath(path)])}`,
  });
}

function matchesAny(table: readonly (readonly [string, RegExp])[], name: string): boolean {
  return table.some(([, pattern]) => pattern.test(name));
}

/**
 * Whether SQLite keeps this file beside a database. Such a file never syncs, even if the user names
 * it, or an earlier wn has committed it. `readMissing` supplies the files that aren't on disk.
 */
export function isSideFile(dir: WorkDir, path: string, readMissing?: HeadReader): boolean {
  return isSqliteSideFile(path, (file) =>
    orNull(() => dir.read(file, SQLITE_HEAD_BYTES) ?? readMissing?.(file) ?? null),
  );
}

/** Vim tries 4913 first, and adds 123 while the name is taken. */
const VIM_PROBES: ReadonlySet<string> = new Set(['4913', '5036', '5159', '5282']);

/**
 * Whether this is the empty file with which Vim tests that it can write to a folder. The name alone
 * isn't enough: a stored e-mail can have it, too.
 */
export function isVimProbe(dir: WorkDir, path: string, name: string): boolean {
  if (!VIM_PROBES.has(name)) return false;
  const stat = dir.stat(path);
  return stat === null || (stat.kind === 'file' && stat.size === 0);
}
