/** Copies the index's file, and puts a copy back. `repo/indexCopy.ts` decides when. */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { crc32 } from 'node:zlib';
import { fsyncData, FsyncError } from '../disk/durable.js';
import { errnoOf, freeDiskBytes, ignoringSystemErrors, withFileErrors } from '../disk/faults.js';
import { retryWhileHeldSync } from '../disk/heldFiles.js';
import { MAP_FILE_NAME, wipeKeyValue } from './keyValue.js';
import { withLockedFile } from '../disk/lock.js';
import { replacementOf } from './mapFile.js';
import { resetTreeOrigin } from './treeHeader.js';
import { withOpenFile } from '../disk/readFile.js';

/** A cache must not fill the disk, so a copy needs this many times its size in free space. */
const FREE_SPACE_FACTOR = 4;
const PIECE_BYTES = 1024 * 1024;

/** See `IndexFiles.save`. `dir` is the folder of the index. */
export async function saveIndexFile(dir: string, file: string): Promise<number | null> {
  try {
    return await copyDurably(join(dir, MAP_FILE_NAME), file);
  } catch (error) {
    if (error instanceof FsyncError || errnoOf(error) !== undefined) return null;
    throw error;
  }
}

/** See `IndexFiles.restore`. LMDB trusts its pages, so a damaged copy must never be opened. */
export function restoreIndexFile(dir: string, file: string, checksum: number): boolean {
  if (ignoringSystemErrors(() => withOpenFile(file, 'r', checksumOf)) !== checksum) return false;
  wipeKeyValue(dir);
  const index = join(dir, MAP_FILE_NAME);
  const replacement = replacementOf(index);
  withFileErrors('index', () => {
    copy(file, replacement);
    resetTreeOrigin(replacement);
    retryWhileHeldSync(() => fs.renameSync(replacement, index));
  });
  return true;
}

async function copyDurably(index: string, file: string): Promise<number | null> {
  if (freeDiskBytes(dirname(index)) < FREE_SPACE_FACTOR * fs.statSync(index).size) return null;
  // Workers write marks to the index without the repository's lock.
  withLockedFile(index, () => copy(index, file));
  const fd = fs.openSync(file, 'r+');
  try {
    await fsyncData(fd);
    return checksumOf(fd);
  } finally {
    fs.closeSync(fd);
  }
}

function copy(from: string, to: string): void {
  fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE);
}

/** Includes the kind of machine, because LMDB's files aren't portable. */
function checksumOf(fd: number): number {
  const piece = Buffer.allocUnsafe(PIECE_BYTES);
  let checksum = crc32(process.arch);
  for (let bytes; (bytes = fs.readSync(fd, piece)) > 0;)
    checksum = crc32(piece.subarray(0, bytes), checksum);
  return checksum;
}
