/** Copies the index's file, and puts a copy back. `repo/indexCopy.ts` decides when. */
import * as fs from 'node:fs';
import { orNull } from '../../core/errors.js';
import { fsyncData, FsyncError } from '../disk/durable.js';
import { errnoOf, freeDiskBytes, ignoringSystemErrors, withFileErrors } from '../disk/faults.js';
import { loadNativeCalls } from '../disk/nativeCalls.js';
import { withOpenFile } from '../disk/readFile.js';
import { newTreeId, withIndexFolder } from './indexFolder.js';
import { TreeFile } from './treeFile.js';
import { writeTreeHeader, type TreeHeader } from './treeHeader.js';

/** A cache must not fill the disk, so a copy needs this many times its size in free space. */
const FREE_SPACE_FACTOR = 4;

/** See `IndexFiles.save`. `dir` is the folder of the index. */
export async function saveIndexFile(dir: string, file: string): Promise<number | null> {
  try {
    return await copyDurably(dir, file);
  } catch (error) {
    if (error instanceof FsyncError || errnoOf(error) !== undefined) return null;
    throw error;
  }
}

/** See `IndexFiles.restore`. */
export async function restoreIndexFile(
  dir: string,
  file: string,
  checksum: number,
): Promise<boolean> {
  const header = ignoringSystemErrors(() => headerIfWhole(file));
  if (header?.checksum !== checksum) return false;
  await loadNativeCalls();
  withFileErrors('index', () =>
    withIndexFolder(dir, (folder) => {
      folder.removeTree();
      copy(file, folder.replacement);
      // The copy lacks the newest writes, so no running process may take it for a compaction.
      const renamed = { ...header, id: newTreeId() };
      withOpenFile(folder.replacement, 'r+', (fd) => writeTreeHeader(fd, renamed));
      folder.replaceTree();
    }),
  );
  return true;
}

async function copyDurably(dir: string, file: string): Promise<number | null> {
  // Workers write marks to the index without the repository's lock.
  const isCopied = withIndexFolder(dir, ({ file: index }) => {
    const hasRoom = freeDiskBytes(dir) >= FREE_SPACE_FACTOR * fs.statSync(index).size;
    if (hasRoom) copy(index, file);
    return hasRoom;
  });
  if (!isCopied) return null;
  const fd = fs.openSync(file, 'r+');
  await fsyncData(fd).finally(() => fs.closeSync(fd));
  return headerIfWhole(file)?.checksum ?? null;
}

function copy(from: string, to: string): void {
  fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE);
}

function headerIfWhole(path: string): TreeHeader | null {
  const file = new TreeFile(path, true);
  try {
    return orNull(() => {
      const header = file.readHeader();
      file.verify(header);
      return header;
    });
  } finally {
    file.close();
  }
}
