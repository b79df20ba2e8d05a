/**
 * Data as one line of text that survives mails and chats, such as a ticket:
 *
 *   "wn-KIND-VERSION." base64url(length crc32c(u32 BE) payload)
 *
 * Length and checksum are big-endian. The checksum tells accidental damage apart from forgery.
 */
import { crc32c } from './crc32c.js';

export interface MailedLineFormat {
  readonly kind: 'ticket' | 'request' | 'receipt';
  /** Size of the length prefix in bytes; 0 for a format without one. */
  readonly lengthBytes: 0 | 2 | 4;
  /** Versions besides 1 that have the same bytes. They only make earlier programs ask for an update. */
  readonly laterVersions?: readonly number[];
}

const CRC_BYTES = 4;
/**
 * What mail programs, chats and editors put into a line: line ends, quote marks, and the zeros of
 * UTF-16 read as UTF-8.
 */
const GAP = '[^\\w.-]*';
/** Without a length, each word may be the line's last. These bounds keep that search short. */
const CHARS_WITHOUT_LENGTH_MAX = 1024;
const LINES_MAX = 100;

export function encodeLine(
  { kind, lengthBytes }: MailedLineFormat,
  payload: Uint8Array,
  version = 1,
): string {
  const head = Buffer.alloc(lengthBytes + CRC_BYTES);
  if (lengthBytes > 0) head.writeUIntBE(payload.byteLength, 0, lengthBytes);
  head.writeUInt32BE(crc32c(payload), lengthBytes);
  return `wn-${kind}-${version}.${Buffer.concat([head, payload]).toString('base64url')}`;
}

/**
 * `other`: the text has no such line. `newer`: a later version made it. `cut`: its end is missing.
 * `several`: the text has different lines, and only the user knows which one is meant.
 */
export type MailedLineFault = 'other' | 'newer' | 'cut' | 'damaged' | 'several';

function beginningOf(kind: MailedLineFormat['kind']): string {
  return `(?<![\\w-])${[...`wn-${kind}-`].join(GAP)}`;
}

/** Whether a line of this kind begins anywhere in the text. It may be damaged. */
export function hasMailedLine(kind: MailedLineFormat['kind'], text: string): boolean {
  return new RegExp(beginningOf(kind)).test(text);
}

/**
 * Finds the line in a text such as a whole mail, where it may be quoted and wrapped. Returns the
 * payload, or the reason why there is none.
 */
export function decodeLine(format: MailedLineFormat, text: string): Uint8Array | MailedLineFault {
  const versions = [1, ...(format.laterVersions ?? [])].map(String);
  const heads = new RegExp(`${beginningOf(format.kind)}${GAP}(\\d+)${GAP}\\.`, 'g');
  const found: (Uint8Array | MailedLineFault)[] = [];
  for (const { 0: head, 1: version = '', index } of text.matchAll(heads)) {
    const rest = text.slice(index + head.length);
    found.push(versions.includes(version) ? decodeWords(format, rest) : 'newer');
    if (found.length === LINES_MAX) break;
  }
  const [payload, ...others] = found.filter((each) => typeof each !== 'string');
  if (payload === undefined) return found[0] ?? 'other';
  return others.every((other) => Buffer.compare(other, payload) === 0) ? payload : 'several';
}

/** Joins words up to the line's length, or until the checksum fits. A signature may follow them. */
function decodeWords(
  { lengthBytes }: MailedLineFormat,
  text: string,
): Uint8Array | 'cut' | 'damaged' {
  const headBytes = lengthBytes + CRC_BYTES;
  const charsOf = (bytes: number): number => Math.ceil((bytes * 4) / 3);
  let encoded = '';
  let chars: number | undefined;
  for (const [word] of text.matchAll(/[\w-]+|\./g)) {
    if (word === '.') break;
    encoded += word;
    if (encoded.length < charsOf(headBytes)) continue;
    if (lengthBytes === 0) {
      if (encoded.length > CHARS_WITHOUT_LENGTH_MAX) return 'damaged';
      const payload = checkedPayload(encoded, lengthBytes);
      if (payload !== null) return payload;
      continue;
    }
    chars ??= charsOf(headBytes + Buffer.from(encoded, 'base64url').readUIntBE(0, lengthBytes));
    if (encoded.length > chars) return 'damaged';
    if (encoded.length === chars) return checkedPayload(encoded, lengthBytes) ?? 'damaged';
  }
  return 'cut';
}

function checkedPayload(encoded: string, lengthBytes: number): Uint8Array | null {
  const bytes = Buffer.from(encoded, 'base64url');
  const payload = bytes.subarray(lengthBytes + CRC_BYTES);
  // Encoding again detects changes in unused bits of the last character.
  const isWhole = bytes.toString('base64url') === encoded;
  return isWhole && crc32c(payload) === bytes.readUInt32BE(lengthBytes) ? payload : null;
}
