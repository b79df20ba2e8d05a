/**
 * Reads and writes texts in UTF-16 and in the code pages of older programs. Files in these encodings
 * are stored as bytes, so only a merge, settings and a command's input need this.
 */
import { tryOr, WnError, type ErrorCode } from '../errors.js';
import { TEXT_BYTES_MAX } from '../limits.js';
import type { UserText } from '../phrase.js';

/** A code page is `legacy`, because a file doesn't say which one it uses. `ascii` fits them all. */
export type Encoding = 'ascii' | 'utf-8' | 'utf-16le' | 'utf-16be' | 'legacy';

/** Maps each byte to one character, so that it keeps the bytes of any code page. */
export const BYTES_AS_CHARACTERS = 'bytes';

// eslint-disable-next-line no-control-regex -- control characters are what it looks for
const CONTROL = /[\x00-\x08\x0e-\x19\x1c-\x1f]/;

/** Null if the bytes aren't text. UTF-16 needs its byte order mark. */
export function encodingOf(bytes: Uint8Array): Encoding | null {
  if (bytes.byteLength > TEXT_BYTES_MAX) return null;
  const wide = markedEncodingOf(bytes);
  const text = decodeWith(wide ?? BYTES_AS_CHARACTERS, bytes);
  if (text === null || text.includes('\0')) return null;
  if (wide !== null) return wide;
  if (isAscii(text)) return 'ascii';
  if (decodeWith('utf-8', bytes) !== null) return 'utf-8';
  return CONTROL.test(text) ? null : 'legacy';
}

function markedEncodingOf(bytes: Uint8Array): 'utf-16le' | 'utf-16be' | null {
  const mark = ((bytes[0] ?? 0) << 8) | (bytes[1] ?? 0);
  return mark === 0xfffe ? 'utf-16le' : mark === 0xfeff ? 'utf-16be' : null;
}

/** Checks for a text that isn't in UTF-8. */
export function isInOtherEncoding(bytes: Uint8Array): boolean {
  return ![null, 'ascii', 'utf-8'].includes(encodingOf(bytes));
}

export function isAscii(text: string): boolean {
  return !/[\x80-\uffff]/.test(text);
}

/** Keeps a byte order mark. Null if the bytes are invalid in the encoding or code page. */
export function decodeWith(label: string, bytes: Uint8Array): string | null {
  if (label === BYTES_AS_CHARACTERS || label === 'ascii')
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
  return tryOr(null, () => new TextDecoder(label, { fatal: true, ignoreBOM: true }).decode(bytes));
}

/**
 * Decodes wn's own configuration, a message, or text on standard input: UTF-8, or UTF-16 with a byte
 * order mark. Drops the mark. Throws for other bytes, since a guess would store a wrong text for good.
 */
export function decodeStrictly(
  bytes: Uint8Array,
  name: string,
  hint: UserText = 'save it as UTF-8, and run the command again',
  code: ErrorCode = 'usage',
): string {
  const encoding = markedEncodingOf(bytes) ?? 'utf-8';
  const text = decodeWith(encoding, bytes);
  // UTF-16 without a mark is valid UTF-8, with a NUL beside each letter.
  if (text !== null && !text.includes('\0')) return text.replace(/^\ufeff/, '');
  // A decoder doesn't say where it failed. The first byte that doesn't survive a round trip does.
  const lossy = new TextDecoder(encoding, { ignoreBOM: true });
  const again = encodeWith(encoding, lossy.decode(bytes));
  const at = bytes.findIndex((byte, index) => byte !== again[index]);
  const [valid = ''] = lossy.decode(at < 0 ? bytes : bytes.subarray(0, at)).split('\0', 1);
  const line = valid.split(/\r\n?|\n/).length;
  throw new WnError(code, `line ${line} of ${name} is not ${encoding.toUpperCase()} text`, {
    hint,
  });
}

/**
 * Decodes a file that wn must not refuse, such as ignore rules, a passphrase, a mail with a ticket, or
 * another program's settings. Drops a byte order mark, and turns a lone CR into LF. A misread rule
 * would let private files out. So a line that isn't UTF-8 is read as Windows-1252, and the NULs of
 * UTF-16 without a mark are dropped, as PowerShell's `>>` appends it. Several NULs in a row stay,
 * since they show a damaged file.
 */
export function decodeSettingsFile(bytes: Uint8Array): string {
  const wide = markedEncodingOf(bytes);
  const text = new TextDecoder(wide ?? 'utf-8').decode(bytes).replace(/\r(?!\n)/g, '\n');
  if (
    !/[\0\ufffd]/.test(text) ||
    (wide !== null && decodeWith(wide, bytes)?.includes('\0') === false)
  )
    return text;
  const narrow = decodeWith(BYTES_AS_CHARACTERS, bytes)!.replace(/(?<!\0)\0(?!\0)/g, '');
  const lines = narrow.split(/\n|\r(?!\n)/).map((line) => {
    const own = Buffer.from(line.replace(/^(?:\xef\xbb\xbf|\xff\xfe)/, ''), 'latin1');
    return decodeWith('utf-8', own) ?? decodeWith('windows-1252', own);
  });
  return lines.join('\n');
}

/** `label` is a Unicode encoding, or `BYTES_AS_CHARACTERS` for a text that was decoded that way. */
export function encodeWith(label: string, text: string): Uint8Array {
  if (label === 'utf-16le') return Buffer.from(text, 'utf16le');
  if (label === 'utf-16be') return Buffer.from(text, 'utf16le').swap16();
  return Buffer.from(text, label === BYTES_AS_CHARACTERS ? 'latin1' : 'utf8');
}
