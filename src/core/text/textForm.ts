/**
 * Converts between a text file's bytes and its text. Decoding removes the byte order mark and
 * uniform CRLF or CR and remembers both, so that devices with different editors merge the same
 * characters. `encodeText(decodeText(bytes))` gives the same bytes. `content.ts` decides which
 * files are text.
 */
import { tryOr } from '../errors.js';
import { bufferOf } from '../bytes.js';
import { TEXT_BYTES_MAX } from '../limits.js';

/**
 * `lf`: the text holds no CR. `crlf`, `cr`: every line ended in CR LF, or in CR as on old Macs, and
 * ends in LF in the text. `raw`: line ends are mixed; the text is exactly as in the file.
 */
export type Eol = (typeof EOLS)[number];
export const EOLS = ['lf', 'crlf', 'cr', 'raw'] as const;

export interface EolAndBom {
  readonly eol: Eol;
  readonly bom: boolean;
}

export type DecodedText =
  | ({ readonly ok: true; readonly text: string } & EolAndBom)
  | { readonly ok: false; readonly why: 'invalid-utf8' | 'binary' | 'too-large' };

const BOM = '\ufeff';
const LONE_CR = /\r(?!\n)/;
const BARE_LF = /(?<!\r)\n/;
const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

export function decodeText(bytes: Uint8Array): DecodedText {
  if (bytes.byteLength > TEXT_BYTES_MAX) return { ok: false, why: 'too-large' };
  if (bufferOf(bytes).includes(0)) return { ok: false, why: 'binary' };
  let text = tryOr(null, () => UTF8.decode(bytes));
  if (text === null) return { ok: false, why: 'invalid-utf8' };
  const bom = text.startsWith(BOM);
  if (bom) text = text.slice(BOM.length);
  if (!text.includes('\r')) return { ok: true, text, eol: 'lf', bom };
  if (!text.includes('\n')) return { ok: true, text: text.replaceAll('\r', '\n'), eol: 'cr', bom };
  if (LONE_CR.test(text) || BARE_LF.test(text)) return { ok: true, text, eol: 'raw', bom };
  return { ok: true, text: text.replaceAll('\r\n', '\n'), eol: 'crlf', bom };
}

/**
 * Encodes a file's text. With `crlf`, a CR LF that is already in the text gets no second CR. A
 * merge with a file of mixed line ends can leave one there.
 */
export function encodeText(text: string, form: EolAndBom): Uint8Array {
  const lines = withLineEnds(text, form.eol);
  return Buffer.from(form.bom ? BOM + lines : lines, 'utf8');
}

function withLineEnds(text: string, eol: Eol): string {
  if (eol === 'crlf') return text.replace(/\r?\n/g, '\r\n');
  return eol === 'cr' ? text.replace(/\r?\n/g, '\r') : text;
}

/**
 * Merges line ends and byte order mark three ways: for each, `mine` wins if it differs from `base`,
 * else `theirs`.
 */
export function mergeEolAndBom(base: EolAndBom, mine: EolAndBom, theirs: EolAndBom): EolAndBom {
  return {
    eol: mine.eol === base.eol ? theirs.eol : mine.eol,
    bom: mine.bom === base.bom ? theirs.bom : mine.bom,
  };
}
