/**
 * Finds out which files programs have open on Linux. `/proc` shows only the processes of this user
 * and of this container. File leases and `F_GETLK` cover all processes.
 */
import * as fs from 'node:fs';
import { basename } from 'node:path';
import { FileProbe, SQLITE_LOCK_END, type KernelAnswer } from './linuxFileProbe.js';
import { readSystemFile } from './posix.js';

let probe: FileProbe | undefined;

function askKernel(paths: readonly string[], hasLeases: boolean): readonly KernelAnswer[] {
  const answers = (probe ??= new FileProbe()).ask(paths);
  return hasLeases ? answers : answers.map((each) => ({ ...each, hasWriter: 'unknown' }));
}

/** See `FileRules.openForWriting`. `hasLeases` is false for network drives, which refuse them all. */
export function openForWriting(paths: readonly string[], hasLeases: boolean): readonly string[] {
  const answers = askKernel(paths, hasLeases);
  const answered = (hasWriter: string): readonly string[] =>
    paths.filter((_, at) => answers[at]?.hasWriter === hasWriter);
  return [...answered('yes'), ...withDescriptor(answered('unknown'), 'writing')];
}

export function isOpen(path: string, stat: fs.Stats, hasLeases: boolean): boolean {
  if (sqliteLocksOf(stat).length > 0 || withDescriptor([path], 'any').length > 0) return true;
  const [answer] = askKernel([path], hasLeases);
  return answer?.hasWriter === 'yes' || answer?.sqliteLock !== 'none';
}

export function isWritingDatabase(path: string, stat: fs.Stats): boolean {
  if (sqliteLocksOf(stat).includes('WRITE')) return true;
  return !seesAllProcesses() && askKernel([path], false)[0]?.sqliteLock === 'WRITE';
}

/** The first PID namespace has a fixed number, `PROC_PID_INIT_INO`. */
function seesAllProcesses(): boolean {
  return fs.statSync('/proc/self/ns/pid', { throwIfNoEntry: false })?.ino === 0xefff_fffc;
}

/**
 * Reads proc_locks(5), which covers all users, but only this PID namespace. Trying to take a lock
 * could make the program's own attempt fail. Ignores the device, for which Btrfs gives another number
 * there than in `stat`.
 */
function sqliteLocksOf({ ino }: fs.Stats): readonly string[] {
  const line = new RegExp(`(READ|WRITE) +\\S+ +\\w+:\\w+:${ino} \\d+ ${SQLITE_LOCK_END}$`, 'gm');
  return [...readSystemFile('/proc/locks').matchAll(line)].map(([, kind = '']) => kind);
}

/**
 * The paths that a visible process has open. Compares the names first, because a `stat` of a file on
 * a lost network drive would hang.
 */
function withDescriptor(paths: readonly string[], mode: 'writing' | 'any'): readonly string[] {
  if (paths.length === 0) return [];
  const names = new Set(paths.map((path) => basename(path)));
  const open = new Set<string>();
  const note = (link: string): void => {
    if (!names.has(basename(fs.readlinkSync(link)))) return;
    // The link's own mode says how the file was opened.
    if (mode === 'any' || (fs.lstatSync(link).mode & fs.constants.S_IWUSR) !== 0)
      open.add(identityOf(link));
  };
  forEachIn('/proc', (folder) => {
    if (/\/\d+$/.test(folder)) forEachIn(`${folder}/fd`, note);
  });
  return open.size === 0 ? [] : paths.filter((path) => open.has(identityOf(path)));
}

export function usedPathsBelow(folder: string): readonly string[] {
  const used: string[] = [];
  const note = (link: string): void => {
    const path = fs.readlinkSync(link);
    if (path.startsWith(`${folder}/`)) used.push(path);
  };
  forEachIn('/proc', (process) => {
    if (!/\/\d+$/.test(process)) return;
    forEachIn(`${process}/fd`, note);
    note(`${process}/cwd`);
  });
  return used;
}

function identityOf(path: string): string {
  const stat = fs.statSync(path, { throwIfNoEntry: false });
  return stat === undefined ? path : `${stat.dev} ${stat.ino}`;
}

function forEachIn(folder: string, visit: (path: string) => void): void {
  for (const name of fs.existsSync(folder) ? fs.readdirSync(folder) : []) {
    try {
      visit(`${folder}/${name}`);
    } catch {
      // The process has ended meanwhile, or belongs to another user.
    }
  }
}
