/**
 * The recovery key's file: text that people can keep, print and type in again. It holds the seed of
 * the key that genesis names. `rootCaps` has that key's capability.
 */
import { concat, fromBase32, fromHex, toBase32, toHex, utf8 } from '../core/bytes.js';
import { parseJson } from '../core/encoding/json.js';
import { orNull, WnError } from '../core/errors.js';
import { crc32c } from '../core/encoding/crc32c.js';
import { wn } from '../core/hints/commandLine.js';
import { showId, type WorkspaceId } from '../core/model/ids.js';
import { say } from '../core/phrase.js';

export interface RecoveryKey {
  readonly ws: WorkspaceId;
  readonly name: string;
  /** 32 bytes. */
  readonly seed: Uint8Array;
}

const FIRST_LINE = 'wn-recovery-key-1';
const BEGINNING = /(?:^|\s)wn-recovery-key-\d+$/im;
const SAFE = 'nothing was changed';
const RETYPE = 'compare it with the original, letter by letter';

export function encodeRecoveryKey({ ws, name, seed }: RecoveryKey): string {
  const key = toBase32(concat([seed, checksum(ws, seed)]));
  return [
    FIRST_LINE,
    'This key controls the workspace below. Keep it offline and outside the workspace, and show it to',
    'nobody. If all devices of the workspace are lost, run wn recover --key FILE in any copy, for',
    'example in a restored backup. If nobody can decide claims any more, then run wn anchors recover',
    '--key FILE. Lost and stolen devices keep their rights until you run wn device revoke.',
    '',
    `name: ${JSON.stringify(name)}`,
    `workspace: ${showId(ws)}`,
    `key: ${key.match(/.{1,6}/g)?.join('-') ?? ''}`,
    '',
  ].join('\n');
}

/** Also true for a key that is damaged. */
export function isRecoveryKey(text: string): boolean {
  return BEGINNING.test(text);
}

/**
 * Parses the file's text, or a copy from a mail or from paper. In ids and key it ignores case,
 * spaces, line ends, dashes and letters that look like digits. Throws `invalid` and
 * `unknown_format`.
 */
export function parseRecoveryKey(text: string): RecoveryKey {
  const copied = text.split(/\r\n?|\n/).map((line) => line.replace(/^[\s>]+/, '').trimEnd());
  const begin = copied.findIndex((line) => BEGINNING.test(line));
  if (begin < 0) throw notAKey();
  const lines = copied.slice(begin);
  if (lines[0]?.toLowerCase().endsWith(FIRST_LINE) !== true) {
    throw new WnError('unknown_format', `the recovery key was written by a newer wn; ${SAFE}`, {
      hint: say`update wn, then try again (see ${wn('help', ['update'])})`,
    });
  }
  const ws = base32Field(lines, 'workspace', 32);
  const secret = base32Field(lines, 'key', 36);
  const seed = secret.subarray(0, 32);
  const workspace = toHex(ws);
  if (Buffer.compare(checksum(workspace, seed), secret.subarray(32)) !== 0) {
    throw new WnError('invalid', `the recovery key or its workspace id is mistyped; ${SAFE}`, {
      hint: RETYPE,
    });
  }
  return { ws: workspace, name: nameField(lines), seed };
}

function notAKey(): WnError {
  return new WnError('invalid', `this is not a recovery key; ${SAFE}`, {
    hint: `it begins with the line ${FIRST_LINE}`,
  });
}

/** Covers the workspace's id, too. So a key under another workspace's id is detected. */
function checksum(ws: WorkspaceId, seed: Uint8Array): Uint8Array {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(crc32c(concat([utf8(FIRST_LINE), fromHex(ws), seed])));
  return bytes;
}

/** The value of a line `NAME: VALUE`, and the lines that it may have been wrapped into. */
function field(lines: readonly string[], name: string): readonly string[] {
  const at = lines.findIndex((line) => line.toLowerCase().startsWith(`${name}:`));
  if (at >= 0) {
    const [line = '', ...below] = lines.slice(at);
    const end = below.findIndex((other) => other === '' || other.includes(':'));
    return [line.slice(name.length + 1), ...below.slice(0, end < 0 ? undefined : end)];
  }
  throw new WnError('invalid', `the recovery key has no line "${name}: …"; ${SAFE}`, {
    hint: 'copy the whole file',
  });
}

function base32Field(lines: readonly string[], name: string, length: number): Uint8Array {
  const chars = Math.ceil((length * 8) / 5);
  let typed = '';
  // A mail's signature may follow without an empty line.
  for (const line of field(lines, name))
    if (typed.length < chars) typed += line.toLowerCase().replace(/[\s-]/g, '');
  const text = typed.replaceAll('o', '0').replace(/[il]/g, '1');
  const bytes = orNull(() => fromBase32(text));
  if (bytes?.byteLength === length) return bytes;
  throw new WnError(
    'invalid',
    text.length < chars
      ? `the line "${name}:" of the recovery key is cut short; ${SAFE}`
      : `the line "${name}:" of the recovery key is mistyped; ${SAFE}`,
    { hint: RETYPE },
  );
}

/** The name is only shown to people, so edited text is accepted unchanged. */
function nameField(lines: readonly string[]): string {
  const text = field(lines, 'name').join(' ').trim();
  const name = parseJson(text);
  return typeof name === 'string' ? name : text;
}
