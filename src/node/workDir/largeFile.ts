/**
 * Writes a large file piece by piece. On a disk that can share blocks, such as Btrfs or XFS, the new
 * file starts as a clone of the one that it replaces, and only the pieces that differ are written.
 * Elsewhere a copy by the kernel would take as long as writing the pieces, which are in memory anyway
 * for the check of their hash.
 */
import * as fs from 'node:fs';
import type { FileWrite } from '../../core/ports.js';
import { awaitedLater } from '../disk/durable.js';
import { ignoringSystemErrors } from '../disk/faults.js';
import { readBytes } from '../disk/readFile.js';
import { SYSTEM } from '../system/current.js';
import { noteAppended, withRegularFile, type OpenTempFile } from './workFile.js';

/** Fills the empty `temp`. `former` is the path of the earlier version, if there is one. */
export async function writeLargeContent(
  temp: OpenTempFile,
  { content, afterPiece }: Pick<FileWrite, 'content' | 'afterPiece'>,
  former: string,
): Promise<void> {
  const isClone = cloneInto(temp, former);
  let buffer = new ArrayBuffer(0);
  const reuse = (length: number): ArrayBuffer =>
    length <= buffer.byteLength ? buffer : (buffer = new ArrayBuffer(2 * length));
  // Reads the clone itself, since the earlier version may differ from all that was recorded of it.
  const isThere = (piece: Uint8Array): boolean =>
    Buffer.compare(piece, readBytes(temp.fd, temp.bytes, piece.byteLength, reuse)) === 0;
  // The thread pool writes one piece while this thread reads and hashes the next.
  let writing = Promise.resolve();
  try {
    for (const piece of content()) {
      await writing;
      const end = temp.bytes + piece.byteLength;
      if (isClone && isThere(piece)) temp.bytes = end;
      else {
        const copy = new Uint8Array(reuse(piece.byteLength), 0, piece.byteLength);
        copy.set(piece);
        writing = awaitedLater(appendInBackground(temp, copy));
      }
      await afterPiece?.(end);
    }
  } finally {
    // After a failure too, since the caller closes the file, and the next one may get its descriptor.
    await writing;
  }
  // A clone that has failed halfway may have left bytes, too.
  fs.ftruncateSync(temp.fd, temp.bytes);
}

async function appendInBackground(temp: OpenTempFile, bytes: Uint8Array): Promise<void> {
  for (let done = 0; done < bytes.byteLength;) {
    done += await new Promise<number>((resolve, reject) => {
      fs.write(temp.fd, bytes, done, bytes.byteLength - done, temp.bytes + done, (error, count) =>
        error === null ? resolve(count) : reject(error),
      );
    });
  }
  noteAppended(temp, bytes.byteLength);
}

function cloneInto(temp: OpenTempFile, former: string): boolean {
  let isClone = false;
  ignoringSystemErrors(() =>
    withRegularFile(former, (fd) => {
      // The clone gets the mode of its source, which would open a file that has become private.
      const hasSameMode = fs.fstatSync(fd).mode === fs.fstatSync(temp.fd).mode;
      isClone = hasSameMode && SYSTEM.files.shareBlocks(fd, temp.fd);
    }),
  );
  return isClone;
}
