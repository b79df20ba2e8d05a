/**
 * Makes the synced copy of the index, and puts it back. `repo/indexCopySchedule.ts` decides when.
 *
 * The copy is a hard link to the index's file, so it takes no space. Later writes only append to that
 * file and replace its header. So the caller keeps the copy's own header, as the receipt.
 */
import { randomUUID } from 'node:crypto';
import * as fs from 'node:fs';
import { orNull } from '../../core/errors.js';
import { fsyncData, FsyncError } from '../disk/durable.js';
import { errnoOf, ignoringSystemErrors, withFileErrors } from '../disk/faults.js';
import { freeDiskBytes } from '../disk/room.js';
import { loadNativeCalls } from '../disk/nativeCalls.js';
import { withOpenFile } from '../disk/readFile.js';
import type { KeyTest } from './appendOnlyTree.js';
import { isAsNewAs, withIndexFolder, type IndexFolder } from './indexFolder.js';
import { TreeFile } from './treeFile.js';
import {
  decodeTreeHeader,
  encodeTreeHeader,
  writeTreeHeader,
  type TreeHeader,
} from './treeHeader.js';

/** A cache must not fill the disk, so a copy needs this many times its size in free space. */
const FREE_SPACE_FACTOR = 4;

/** See `IndexFiles.save`. `dir` is the folder of the index. */
export async function saveIndexFile(
  dir: string,
  file: string,
  holdsText: KeyTest,
): Promise<Uint8Array | null> {
  try {
    // Workers write marks to the index without the repository's lock.
    const header = withIndexFolder(dir, (folder) => {
      const compacted = compact(folder, holdsText);
      if (compacted !== null) linkOrCopy(folder.file, file);
      return compacted;
    });
    if (header === null) return null;
    const fd = fs.openSync(file, 'r+');
    await fsyncData(fd).finally(() => fs.closeSync(fd));
    return encodeTreeHeader(header);
  } catch (error) {
    if (error instanceof FsyncError || errnoOf(error) !== undefined) return null;
    throw error;
  }
}

/** See `IndexFiles.restore`. */
export async function restoreIndexFile(
  dir: string,
  file: string,
  receipt: Uint8Array,
): Promise<boolean> {
  const header = decodeTreeHeader(Buffer.from(receipt));
  if (header === null || ignoringSystemErrors(() => isWhole(file, header)) !== true) return false;
  await loadNativeCalls();
  withFileErrors('index', () =>
    withIndexFolder(dir, (folder) => {
      folder.removeTree();
      copy(file, folder.replacement);
      fs.truncateSync(folder.replacement, header.end);
      // The copy lacks the newest writes, so no running process may take it for a compaction.
      const renamed = { ...header, id: randomUUID() };
      withOpenFile(folder.replacement, 'r+', (fd) => writeTreeHeader(fd, renamed));
      folder.replaceTree();
    }),
  );
  return true;
}

/** Returns the header of the new file. Null without enough space. Throws `damage`. */
function compact(folder: IndexFolder, holdsText: KeyTest): TreeHeader | null {
  const old = new TreeFile(folder.file, false);
  let compacted: TreeHeader;
  try {
    const header = old.readHeader();
    if (!isAsNewAs(header, folder.readWriteCount())) throw old.noteDamage();
    if (freeDiskBytes(folder.path) < FREE_SPACE_FACTOR * header.liveBytes) return null;
    compacted = old.copyTo(folder.replacement, header, holdsText);
  } finally {
    old.close();
  }
  folder.replaceTree();
  return compacted;
}

/** FAT and some other file systems have no hard links. */
function linkOrCopy(from: string, to: string): void {
  fs.rmSync(to, { force: true });
  if (ignoringSystemErrors(() => (fs.linkSync(from, to), true)) !== true) copy(from, to);
}

function copy(from: string, to: string): void {
  fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE);
}

function isWhole(path: string, header: TreeHeader): boolean {
  const file = new TreeFile(path, true);
  try {
    return orNull(() => (file.verify(header), true)) === true;
  } finally {
    file.close();
  }
}
