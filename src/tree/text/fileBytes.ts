/**
 * Reads files of the working directory with bounded memory. Only a file that is small enough to be
 * a text is read whole. A larger one is hashed and copied in pieces.
 */
import { orNull, WnError } from '../../core/errors.js';
import { TEXT_BYTES_MAX } from '../../core/limits.js';
import { hasher, hashHex, hashOfPieces } from '../../core/model/crypto.js';
import type { WorkDir } from '../../core/ports.js';
import { hasSqliteHeader, SQLITE_HEAD_BYTES } from '../../core/sqliteFiles.js';
import { decodeText, type DecodedText } from '../../core/text/textForm.js';
import type { Replica } from '../../repo/replica.js';

export interface FileBytes {
  readonly size: number;
  /** Tagged hash of the content. */
  readonly hash: string;
  /** Null if the content is too large for a text. */
  readonly bytes: Uint8Array | null;
  /** Each piece is valid until the next. Throws `busy` at the end if the file has changed. */
  pieces(): Iterable<Uint8Array>;
}

export function fileBytesOf(bytes: Uint8Array): FileBytes {
  const hash = hashHex('wn/file/1', bytes);
  return { size: bytes.byteLength, hash, bytes, pieces: () => [bytes] };
}

/** Null if there is no regular file. `size` is the file's size at a recent `stat`. */
export function readFileBytes(dir: WorkDir, path: string, size: number): FileBytes | null {
  if (size <= TEXT_BYTES_MAX) {
    const bytes = dir.read(path);
    return bytes && fileBytesOf(bytes);
  }
  const hash = hashOfFile(dir, path);
  if (hash === null) return null;
  return { size, hash, bytes: null, pieces: () => piecesWithHash(dir, path, hash) };
}

/** Of the first `bytesMax` bytes. Null if there is no regular file. */
export function hashOfFile(dir: WorkDir, path: string, bytesMax = Infinity): string | null {
  const pieces = function* (): Generator<Uint8Array> {
    let left = bytesMax;
    for (const piece of dir.readPieces(path)) {
      yield piece.length > left ? piece.subarray(0, left) : piece;
      if ((left -= piece.length) <= 0) return;
    }
  };
  return orNull(() => hashOfPieces('wn/file/1', pieces()), 'not_found');
}

/**
 * Reads a file for `decodeText`. Of a file that is too large for a text, it reads just enough for
 * `decodeText` to say so. Never write these bytes anywhere.
 */
export function readForDecoding(dir: WorkDir, path: string): Uint8Array | null {
  return dir.read(path, TEXT_BYTES_MAX + 1);
}

/** Null if there is no regular file, or if it isn't text. */
export function textOnDisk(dir: WorkDir, path: string): Extract<DecodedText, { ok: true }> | null {
  const bytes = readForDecoding(dir, path);
  const decoded = bytes && decodeText(bytes);
  return decoded?.ok === true ? decoded : null;
}

export function isDatabaseFile(dir: WorkDir, path: string): boolean {
  return hasSqliteHeader(orNull(() => dir.read(path, SQLITE_HEAD_BYTES)));
}

/** Runs `read`, which reads the file at `path`. If that file is large, Ctrl-C can stop it. */
export async function interruptiblyIfLarge<T>(
  { replica, dir }: { readonly replica: Pick<Replica, 'progress'>; readonly dir: WorkDir },
  path: string,
  read: () => T,
): Promise<T> {
  const isLarge = (orNull(() => dir.stat(path))?.size ?? 0) > TEXT_BYTES_MAX;
  return isLarge ? replica.progress.interruptible(read) : read();
}

function* piecesWithHash(dir: WorkDir, path: string, hash: string): Generator<Uint8Array> {
  const state = hasher('wn/file/1');
  for (const piece of dir.readPieces(path)) {
    state.update(piece);
    yield piece;
  }
  if (state.hex() === hash) return;
  throw new WnError('busy', `'${path}' was changed by another program just now; it is kept`, {
    hint: 'run the command again',
    ofPath: 'changed while it was read',
  });
}
