/** Turns a file into the text in which secrets are searched. Each byte is one character, since all secrets are ASCII. */
import { bufferOf } from '../../core/bytes.js';
import { SECRET_SCAN_BYTES } from '../../core/limits.js';
import { hasSqliteHeader, pagesWithValuesApart } from '../../core/sqliteFiles.js';
import { SECRET_CHARS_MAX } from '../../core/text/secretPatterns.js';
import { CLASSIFY_HEAD_BYTES } from '../text/content.js';

export interface SearchedBytes {
  /** Each piece must be valid until the next. */
  readonly pieces: () => Iterable<Uint8Array>;
  /** The start of the file, if the pieces begin later. They then begin at a multiple of 64 KiB. */
  readonly head?: Uint8Array;
}

/** Tar archives and SQLite's databases hold texts as they are. */
export type Layout = 'text' | 'tar' | 'sqlite' | 'binary';

export function layoutOf(start: Uint8Array): Layout {
  const head = bufferOf(start.subarray(0, CLASSIFY_HEAD_BYTES));
  if (!head.includes(0)) return 'text';
  if (hasSqliteHeader(head)) return 'sqlite';
  if (head.toString('latin1', 257, 262) === 'ustar') return 'tar';
  // UTF-16 has NULs, too. PowerShell's `>>` appends it without a byte order mark.
  // eslint-disable-next-line no-control-regex -- control characters are what it looks for
  const control = /^(?!\xff\xfe|\xfe\xff)[^]*?(?:[\x01-\x08\x0e-\x19]|\0\0\0)/;
  return control.test(head.toString('latin1')) ? 'binary' : 'text';
}

export interface TextWindow {
  readonly layout: Layout;
  /** The start of the file, in the first window. */
  readonly head: string | null;
  readonly text: string;
  /** A match counts if it begins in this range, so that a cut never passes for the edge of a word. */
  readonly from: number;
  readonly to: number;
}

/** Enough to show whether a word begins, and whether it is part of a signed link. */
const CONTEXT_CHARS = 32;

/** Yields at least one window. `binary` says how much it reads of a file with that layout. */
export function* windowsOf(file: SearchedBytes, binary: 'start' | 'all'): Generator<TextWindow> {
  let [text, from] = ['', 0];
  let layout: Layout = 'text';
  let read: ((bytes: Buffer) => string) | undefined;
  const windowUpTo = (to: number): TextWindow => {
    const head = from === 0 ? text.slice(0, SECRET_SCAN_BYTES) : null;
    return { layout, head, text, from, to };
  };
  for (const bytes of shortPieces(file.pieces())) {
    if (text.length > SECRET_SCAN_BYTES) {
      const window = windowUpTo(text.length - SECRET_CHARS_MAX);
      yield window;
      [text, from] = [text.slice(window.to - CONTEXT_CHARS), CONTEXT_CHARS];
    }
    if (read === undefined) {
      layout = layoutOf(file.head ?? bytes);
      read = readerOf(layout, file.head ?? bytes);
    }
    if (layout === 'binary' && binary === 'start') {
      text += read(bytes.subarray(0, SECRET_SCAN_BYTES - text.length));
      if (text.length === SECRET_SCAN_BYTES) break;
    } else text += read(bytes);
  }
  yield windowUpTo(text.length);
}

/** Each file of an archive and each value of a database begins a line, as some secrets must. */
function readerOf(layout: Layout, head: Uint8Array): (bytes: Buffer) => string {
  if (layout === 'sqlite') return pagesWithValuesApart(head);
  if (layout === 'tar') return (bytes) => bytes.toString('latin1').replace(/\0+/g, '\n');
  if (layout === 'binary') return (bytes) => bytes.toString('latin1');
  let isFirst = true;
  return (bytes) => {
    const text = asciiOfText(bytes.toString('latin1'), isFirst);
    isFirst = false;
    return text;
  };
}

/** V8 gives each longer string pages of its own, which cost more than the search. */
const SHORT_PIECE_BYTES = 96 * 1024;

function* shortPieces(pieces: Iterable<Uint8Array>): Generator<Buffer> {
  for (const piece of pieces)
    for (let at = 0; at < piece.byteLength; at += SHORT_PIECE_BYTES)
      yield bufferOf(piece).subarray(at, at + SHORT_PIECE_BYTES);
}

/** Makes the ASCII of UTF-16 readable, and lets the first line begin after a byte order mark. */
function asciiOfText(read: string, isFirst: boolean): string {
  const narrow = read.includes('\0') ? read.replaceAll('\0', '') : read;
  return isFirst ? narrow.replace(/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/, '') : narrow;
}
