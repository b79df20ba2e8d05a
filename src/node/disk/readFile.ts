/** Helpers that read a file as text, in pieces, or a byte range of it into a new buffer. */
import * as fs from 'node:fs';
import { tryOr } from '../../core/errors.js';
import { decodeSettingsFile, decodeStrictly } from '../../core/text/encodings.js';

/** Opens a file, and closes it after `use`. */
export function withOpenFile<T>(path: string, flags: string | number, use: (fd: number) => T): T {
  const fd = fs.openSync(path, flags, 0o600);
  try {
    return use(fd);
  } finally {
    fs.closeSync(fd);
  }
}

/** Null if there is no such file, or it can't be read. */
export function readText(file: string): string | null {
  return tryOr(null, () => fs.readFileSync(file, 'utf8'));
}

/** Like `readText`, for wn's own configuration. Throws if a person saved it in an unknown encoding. */
export function readConfigFile(file: string): string | null {
  const bytes = tryOr(null, () => fs.readFileSync(file));
  return bytes && decodeStrictly(bytes, file);
}

/** Like `readText`, for another program's file, which may be in UTF-16 or Windows-1252. */
export function readSettingsFile(file: string): string | null {
  return tryOr(null, () => decodeSettingsFile(fs.readFileSync(file)));
}

/** Follows links. Null if the file can't be read, is larger, or is something like a pipe. */
export function readRegularFile(file: string, bytesMax: number): Uint8Array | null {
  return tryOr(null, () => {
    const stat = fs.statSync(file);
    return stat.isFile() && stat.size <= bytesMax ? fs.readFileSync(file) : null;
  });
}

export type Allocate = (length: number) => ArrayBufferLike;

/** The memory isn't filled with zeros first, which takes a third as long as the reading. */
const unfilled: Allocate = (length) => Buffer.allocUnsafeSlow(length).buffer;

/** Bytes `[from, to)` of a regular file, cut at its end; null for anything else. */
export function readRange(
  fd: number,
  from: number,
  to: number,
  allocate = unfilled,
): Uint8Array | null {
  const stat = fs.fstatSync(fd);
  if (!stat.isFile()) return null;
  return readBytes(fd, from, Math.max(0, Math.min(to, stat.size) - from), allocate);
}

/** Up to `length` bytes. `allocate` may return a larger buffer. */
export function readBytes(
  fd: number,
  from: number,
  length: number,
  allocate = unfilled,
): Uint8Array {
  const bytes = new Uint8Array(allocate(length), 0, length);
  let done = 0;
  while (done < bytes.byteLength) {
    const got = fs.readSync(fd, bytes, done, bytes.byteLength - done, from + done);
    if (got === 0) break; // cut by somebody meanwhile
    done += got;
  }
  return done === length ? bytes : bytes.subarray(0, done);
}

const PIECE_BYTES = 256 * 1024;

/** Null if there are more bytes. Also reads a pipe or a device, which has no size to check first. */
export function readAtMost(file: string, bytesMax: number): Uint8Array | null {
  return withOpenFile(file, 'r', (fd) => {
    const piece = Buffer.allocUnsafe(PIECE_BYTES);
    const pieces: Uint8Array[] = [];
    for (let size = 0; size <= bytesMax;) {
      const got = fs.readSync(fd, piece);
      if (got === 0) return Buffer.concat(pieces);
      pieces.push(Buffer.from(piece.subarray(0, got)));
      size += got;
    }
    return null;
  });
}

/** Yields the first `size` bytes of a file. All pieces share one buffer, so they leave no garbage. */
export function* readInPieces(fd: number, size: number): Generator<Uint8Array> {
  const buffer = Buffer.allocUnsafe(Math.min(size, PIECE_BYTES));
  for (let done = 0; done < size;) {
    const got = fs.readSync(fd, buffer, 0, Math.min(buffer.byteLength, size - done), done);
    if (got === 0) return; // cut by somebody meanwhile
    done += got;
    yield buffer.subarray(0, got);
  }
}
