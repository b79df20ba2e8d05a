/**
 * The hidden folder in which a new copy's files wait for one sync of the whole disk. Only the user can
 * enter it, and no scan lists it. So a file needs no temporary name, rename or fsync of its own.
 */
import * as fs from 'node:fs';
import { pathFaultOrThrow } from '../../core/errors.js';
import type {
  FileStat,
  FileWrite,
  StagingFolder,
  WorkDir,
  WriteAllResult,
} from '../../core/ports.js';
import type { UserText } from '../../core/phrase.js';
import { fsyncFolderSync, makeFolder, TEMP_PREFIX, writeFully } from '../disk/durable.js';
import { errnoOf, ignoringSystemErrors } from '../disk/faults.js';
import { checkLastPathPart, parentOf } from '../disk/paths.js';
import { SYSTEM } from '../system/current.js';
import { toWorkFileError } from './workFaults.js';
import {
  discardTemp,
  lstatIfExists,
  newFileMode,
  setModifiedTime,
  type OpenTempFile,
} from './workFile.js';

/** In the working directory itself, so that the files inherit its group and default access list. */
const NAME = `${TEMP_PREFIX}new-copy`;

/** See `WorkDir.openStaging`. `open` opens another folder with the options of `root`. */
export function openStagingFolder(
  root: string,
  open: (folder: string) => WorkDir,
): StagingFolder | null {
  const folder = `${root}/${NAME}`;
  try {
    if (!SYSTEM.files.canSyncDisk(root) || !makeFolder(folder)) return null;
  } catch (error) {
    throw toWorkFileError(error, '');
  }
  const dir = open(folder);
  dir.writeAll = (files) => writeAllInPlace(dir, folder, files);
  return { dir, sync: () => SYSTEM.files.syncDisk(folder), publish: () => publish(folder, root) };
}

/** What can't be removed stays hidden. */
export function removeStagingFolder(root: string): void {
  const folder = `${root}/${NAME}`;
  ignoringSystemErrors(() => {
    if (lstatIfExists(folder) !== undefined) fs.rmSync(folder, { recursive: true, force: true });
  });
}

function publish(folder: string, root: string): readonly string[] {
  const taken: string[] = [];
  try {
    for (const name of fs.readdirSync(folder)) {
      if (lstatIfExists(`${root}/${name}`) !== undefined) taken.push(name);
      else fs.renameSync(`${folder}/${name}`, `${root}/${name}`);
    }
    removeStagingFolder(root);
    fsyncFolderSync(root);
  } catch (error) {
    throw toWorkFileError(error, '');
  }
  return taken;
}

async function writeAllInPlace(
  dir: WorkDir,
  folder: string,
  files: readonly FileWrite[],
): Promise<WriteAllResult> {
  const made: (FileStat | UserText | null)[] = [];
  let checked = '';
  for (const file of files) {
    const { path } = file;
    const parent = parentOf(path);
    let opened: OpenTempFile | null = null;
    try {
      // This also refuses a path that leads through one of the copy's own symlinks.
      if (parent !== checked && dir.stat(parent)?.kind !== 'folder') dir.makeFolder(parent);
      checked = parent;
      checkLastPathPart(path, parent);
      opened = create(`${folder}/${path}`, file);
      if (opened !== null) {
        for (const piece of file.content()) {
          writeFully(opened.fd, piece);
          opened.bytes += piece.byteLength;
          // Only for a large file, since `stat` checks the folders above again after each `await`.
          if (file.afterPiece !== undefined) await file.afterPiece(opened.bytes);
        }
        if (file.modifiedMs !== undefined) setModifiedTime(opened, file.modifiedMs, null);
      }
    } catch (error) {
      if (opened !== null) discardTemp(opened);
      made.push(pathFaultOrThrow(toWorkFileError(error, path)));
      continue;
    }
    if (opened !== null) fs.closeSync(opened.fd);
    made.push(opened && dir.stat(path));
  }
  return { made, failure: null };
}

/** Null if the name is taken, as by another spelling on a disk that ignores case. */
function create(
  path: string,
  { executable = false, isPrivate = false }: FileWrite,
): OpenTempFile | null {
  try {
    return { path, fd: fs.openSync(path, 'wx', newFileMode(isPrivate, executable)), bytes: 0 };
  } catch (error) {
    if (errnoOf(error) === 'EEXIST') return null;
    throw error;
  }
}
