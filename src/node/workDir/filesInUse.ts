/**
 * Finds out whether a program is using a database or an office document. Such a program doesn't
 * notice that its file was replaced: it writes on into the old one, or saves over the new one. Text
 * editors reload their files, so they don't count. Paths are absolute.
 */
import type { Stats } from 'node:fs';
import { basename, dirname, normalize } from 'node:path';
import type { Advice } from '../../core/errors.js';
import { IN_USE } from '../../core/fileStat.js';
import { pathForShell } from '../../core/hints/commandLine.js';
import type { Path } from '../../core/ports.js';
import { SYSTEM } from '../system/current.js';
import {
  isDatabase,
  logsOf,
  neededSideFile,
  removeStaleSideFiles,
  statOfCompanion,
} from './databaseState.js';
import { fileInUseError } from './workFaults.js';
import { lstatIfExists } from './workFile.js';

/**
 * A lock file counts for this long if no visible process has the document open. Its program may have
 * crashed, but it may also run as another user, or on another machine.
 */
const LOCK_FILE_MS = 3_600_000;

const OPEN: Advice = { message: `${IN_USE}: a program has it open`, isInUse: true };

/** See `WorkDir.whyInUse`. */
export function whyInUse(path: string): Advice | null {
  const stat = lstatIfExists(path);
  if (stat?.isDirectory() === true) return null;
  if (stat?.isFile() !== true || !isDatabase(path, stat))
    return whyLogIsLeft(path) ?? whyLocked(path, stat);
  if (SYSTEM.files.isOpen(path, stat)) return OPEN;
  const side = neededSideFile(path);
  return side === null ? null : whyAbandoned(path, side);
}

/** Throws `busy` if a program is using the file, or the name of a file that is missing. */
export function prepareToReplace(absolute: string, path: Path): void {
  const why =
    whyInUse(absolute) ??
    (removeStaleSideFiles(absolute) ? null : { message: IN_USE, isInUse: true });
  if (why !== null) throw fileInUseError(path, why);
}

/** See `WorkDir.whyInconsistent`. */
export function whyInconsistent(path: string): Advice | null {
  const stat = lstatIfExists(path);
  if (stat?.isFile() !== true || !isDatabase(path, stat)) return null;
  const writing: Advice = {
    isInUse: true,
    message: `${IN_USE}: a program is changing this database`,
    repair: 'it can be committed once the program closes it',
  };
  const side = neededSideFile(path);
  // A writer that keeps its journal in memory shows only by its lock.
  if (side === null) return SYSTEM.files.isWritingDatabase(path, stat) ? writing : null;
  const mayBeOpen = !SYSTEM.files.replacesOpenFiles || SYSTEM.files.isOpen(path, stat);
  return mayBeOpen ? writing : whyAbandoned(path, side);
}

/** For a file that has just lost its name, and that a program may have opened a moment before. */
export function isOpenDatabase(path: string): boolean {
  const stat = lstatIfExists(path);
  return stat?.isFile() === true && isDatabase(path, stat) && SYSTEM.files.isOpen(path, stat);
}

/** Such a side file is data, not a lock, so it never expires. */
function whyAbandoned(path: string, side: string): Advice {
  const command = `sqlite3 ${pathForShell(normalize(path))} "pragma quick_check"`;
  const message = `${IN_USE}, or its program crashed: a part of it is in ${basename(side)}`;
  return {
    message,
    repair: `open and close it with that program, or run: ${command}`,
    isInUse: true,
  };
}

/**
 * For a path whose database was deleted or overwritten. SQLite would apply that database's log to the
 * next database at this path, and so damage it.
 */
function whyLogIsLeft(path: string): Advice | null {
  for (const { file, stat, hasPages } of logsOf(path)) {
    // A program that has the deleted database open may still write to an empty log.
    if (SYSTEM.files.isOpen(file, stat))
      return { message: `${IN_USE}: a program still has ${basename(file)} open`, isInUse: true };
    if (hasPages)
      return {
        message: `${basename(file)} is left from the database that was there, and may hold its newest rows`,
        repair: 'move that file away, and keep it',
      };
  }
  return null;
}

function whyLocked(path: string, stat: Stats | undefined): Advice | null {
  for (const name of lockFileNames(basename(path))) {
    const lock = statOfCompanion(`${dirname(path)}/${name}`);
    if (lock === null) continue;
    if (stat !== undefined && SYSTEM.files.isOpen(path, stat)) return OPEN;
    if (Math.abs(Date.now() - lock.mtimeMs) < LOCK_FILE_MS)
      return {
        message: `${IN_USE}: an office program has locked it`,
        repair: `if it isn’t open, delete ${name}`,
        isInUse: true,
      };
  }
  return null;
}

/** LibreOffice's and Microsoft Office's. Word drops up to two characters of a long name. */
function lockFileNames(name: string): readonly string[] {
  const stem = /^(.*)\.(?:do[ct][xm]?|rtf|odt)$/i.exec(name)?.[1] ?? '';
  const shortened = stem.length > 6 ? [`~$${name.slice(stem.length === 7 ? 1 : 2)}`] : [];
  return [`.~lock.${name}#`, `~$${name}`, ...shortened];
}
