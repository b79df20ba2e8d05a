/**
 * Finds what looks like a secret in one version of a file, by its name and its content. Few false
 * alarms matter more than finding all.
 */
import { bufferOf } from '../../core/bytes.js';
import { SECRET_SCAN_BYTES } from '../../core/limits.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import {
  SECRET_CHARS_MAX,
  secretsInText,
  type SecretInText,
} from '../../core/text/secretPatterns.js';
import { baseName } from '../paths/names.js';
import { CLASSIFY_HEAD_BYTES } from '../text/content.js';

/** With `content`, the name counts only if the file's start matches, since harmless files have it too. */
type SecretPattern = readonly [pattern: RegExp, what: string, content?: RegExp];

const NAMES: readonly SecretPattern[] = [
  [/^\.env(?:\.(?!(?:example|sample|template|dist)$).+)?$/i, 'an environment file with secrets'],
  [
    /^(?!.*\b(?:example|sample|template|dist)\b).+\.env$/i,
    'an environment file with secrets',
    /^(?:export )?\w{0,60}(?:PASS(?:WORD|WD|PHRASE)?|SECRET|TOKEN|KEY)(?:_\w{1,30})?(?<!_FILE|_PATH|_ID) ?= ?["']?(?![$<{/])[^\s"']{6}|:\/\/[^\s:/@]{0,60}:(?![$<{])[^\s/@]{6,200}@/im,
  ],
  [
    /^(?:g?shadow|opasswd|master\.passwd)(?:[-~]|\.(?:bak|old|org|orig))?$/,
    'a file of passwords',
    /^[\w.$-]{1,64}:[^:\n]{0,200}:[^:\n]{0,200}:/m,
  ],
  [/^id_(?:rsa|dsa|ecdsa|ed25519)(?:_sk)?$/i, 'a private SSH key'],
  [/^(?:[._]netrc|\.pgpass|\.git-credentials)$/i, 'a file of passwords'],
  [/^sasl_passwd(?:\.(?:db|cdb|lmdb))?$/, 'a file of passwords'],
  // Kerberos's files are binary. Konsole's files of this name are texts with key bindings.
  [/\.keytab$/i, 'a key store', /\0/],
  [/\.(?:pfx|p12|keystore|jks|kdbx)$/i, 'a key store'],
];

/** KeePass encrypts these, and people keep them in a synced folder on purpose. */
export function isPasswordDatabase(path: string): boolean {
  return /\.kdbx$/i.test(path);
}

/** By its ending, or by having none, as `credentials` and `.pypirc`. */
const SETTINGS_NAME =
  /^\.?[^.]+$|\.(?:cnf|conf|cfg|config|ini|nmconnection|properties|toml|ya?ml|json|secrets?|cred(?:ential)?s)(?:\.(?:bak|old|orig|local))?$/i;

/** A value that begins like a variable, a template or a path isn't literal, and neither is a keyword. A password may have spaces. */
const PASSWORD_LINE =
  /^[ \t]{0,40}(?:export )?["']?[\w.-]{0,60}(?:passw(?:or)?d|passphrase|psk|secret|secret[_-]?(?:access[_-]?)?key|token|api[_-]?key)["']?[ \t]{0,40}[=:][ \t]{0,40}["']?(?![$<{%/~!&*[(]|(?:true|false|none|null|files|compat|required|optional)\b)[^\s"',;]{4,}["']?[,;]?[ \t]*(?:#.*)?$|^[ \t]{0,40}(?:password|passphrase|psk)[ \t]{0,40}=[ \t]{0,40}["']?[^\s$<{%"'#][^"'\r\n]{7,}/gim;

const PRIVATE_SETTINGS = 'a private settings file with a password';

export interface CheckedFile {
  readonly path: string;
  /** Each piece must be valid until the next. */
  readonly pieces: () => Iterable<Uint8Array>;
  /** True if other accounts can't read it. Only then does a line such as `password=` count. */
  readonly isPrivate?: boolean | undefined;
}

export interface LikelySecret {
  /** Completes "looks like …", such as `a private key`. */
  readonly kind: string;
  /** The secret itself. Absent if the file's name makes it a secret. */
  readonly text?: string;
}

/** A smaller file is read at once, which is faster than in pieces. */
const SMALL_BYTES_MAX = 256 * 1024;

export function versionOnDisk(
  dir: WorkDir,
  path: string,
  { size, isPrivate }: Pick<FileStat, 'size' | 'isPrivate'>,
): CheckedFile {
  const pieces = (): Iterable<Uint8Array> =>
    size > SMALL_BYTES_MAX ? headAndRest(dir, path) : [dir.read(path) ?? new Uint8Array()];
  return { path, pieces, isPrivate };
}

/** The search of a binary file ends after its head, so that it needs no reading of the whole file. */
function* headAndRest(dir: WorkDir, path: string): Generator<Uint8Array> {
  const head = dir.read(path, SECRET_SCAN_BYTES) ?? new Uint8Array();
  yield head;
  let skipped = head.byteLength;
  for (const piece of dir.readPieces(path)) {
    yield piece.subarray(skipped);
    skipped = Math.max(0, skipped - piece.byteLength);
  }
}

/** True also for a name that only some contents make a secret. */
export function hasSecretName(path: string): boolean {
  const name = baseName(path);
  return NAMES.some(([pattern]) => pattern.test(name)) || secretsInText(name).length > 0;
}

/**
 * Each secret once, and those by the name first. Searches all of a text. Of a binary file it searches
 * only the start, unless `binary` says otherwise: videos are large, and programs have sample keys.
 */
export function secretsIn(
  file: CheckedFile,
  binary: 'start' | 'all' = 'start',
): readonly LikelySecret[] {
  const name = baseName(file.path);
  const isSettings = file.isPrivate === true && SETTINGS_NAME.test(name);
  const found = new Map<string, LikelySecret>();
  for (const { kind } of secretsInText(name)) found.set(kind, { kind });
  for (const { head, text, from, to } of windowsOf(file.pieces(), binary)) {
    for (const [pattern, kind, content] of head === null ? [] : NAMES)
      if (pattern.test(name) && (content?.test(head!) ?? true)) found.set(kind, { kind });
    const passwords = isSettings ? passwordsIn(text) : [];
    for (const { kind, start, end } of [...secretsInText(text), ...passwords]) {
      // A copy, because a slice would keep the whole window in memory.
      const secret = Buffer.from(text.slice(start, end), 'latin1').toString('latin1');
      if (start >= from && start < to && !found.has(secret))
        found.set(secret, { kind, text: secret });
    }
  }
  return [...found.values()];
}

/** The first line that has this secret. */
export function lineOfSecret(file: CheckedFile, secret: string): number {
  let line = 1;
  for (const { text, from, to } of windowsOf(file.pieces(), 'start')) {
    const at = text.indexOf(secret, from);
    const isHere = at >= 0 && at < to;
    line += text.slice(from, isHere ? at : to).split('\n').length - 1;
    if (isHere) break;
  }
  return line;
}

/** False if these parts of a large text, with what surrounds them, have no secret. The rest isn't read. */
export function mayHaveSecretAt(
  dir: WorkDir,
  file: CheckedFile,
  parts: readonly { readonly start: number; readonly length: number }[],
): boolean {
  const read = (start: number, length: number): Buffer =>
    bufferOf(dir.read(file.path, length, start) ?? new Uint8Array());
  // The whole search of a binary file is quick.
  if (looksBinary(read(0, CLASSIFY_HEAD_BYTES))) return true;
  // UTF-16 has two bytes for each character.
  const margin = 2 * SECRET_CHARS_MAX;
  return parts.some(({ start, length }) => {
    const pieces = () => [read(Math.max(0, start - margin), length + 2 * margin)];
    return secretsIn({ ...file, pieces }, 'all').length > 0;
  });
}

function passwordsIn(text: string): readonly SecretInText[] {
  return Array.from(text.matchAll(PASSWORD_LINE), ({ 0: line, index: start }) => ({
    kind: PRIVATE_SETTINGS,
    start,
    end: start + line.length,
  }));
}

interface TextWindow {
  /** The start of the file, in the first window. */
  readonly head: string | null;
  readonly text: string;
  /** A match counts if it begins in this range, so that a cut never passes for the edge of a word. */
  readonly from: number;
  readonly to: number;
}

/** Enough to show whether a word begins. */
const CONTEXT_CHARS = 16;

/** Yields at least one window. Each byte is one character, since all secrets are ASCII. */
function* windowsOf(pieces: Iterable<Uint8Array>, binary: 'start' | 'all'): Generator<TextWindow> {
  let [text, from] = ['', 0];
  let isBinary: boolean | undefined;
  const windowUpTo = (to: number): TextWindow => {
    const head = from === 0 ? text.slice(0, SECRET_SCAN_BYTES) : null;
    return { head, text, from, to };
  };
  for (const bytes of shortPieces(pieces)) {
    if (text.length > SECRET_SCAN_BYTES) {
      const window = windowUpTo(text.length - SECRET_CHARS_MAX);
      yield window;
      [text, from] = [text.slice(window.to - CONTEXT_CHARS), CONTEXT_CHARS];
    }
    isBinary ??= looksBinary(bytes.subarray(0, CLASSIFY_HEAD_BYTES));
    if (isBinary && binary === 'start') {
      text += bytes.toString('latin1', 0, SECRET_SCAN_BYTES - text.length);
      if (text.length === SECRET_SCAN_BYTES) break;
    } else {
      const read = bytes.toString('latin1');
      text += isBinary ? read : asciiOfText(read, text === '');
    }
  }
  yield windowUpTo(text.length);
}

/** V8 gives each longer string pages of its own, which cost more than the search. */
const SHORT_PIECE_BYTES = 96 * 1024;

function* shortPieces(pieces: Iterable<Uint8Array>): Generator<Buffer> {
  for (const piece of pieces)
    for (let at = 0; at < piece.byteLength; at += SHORT_PIECE_BYTES)
      yield bufferOf(piece).subarray(at, at + SHORT_PIECE_BYTES);
}

/** UTF-16 has NULs, too. PowerShell's `>>` appends it without a byte order mark. */
function looksBinary(head: Buffer): boolean {
  if (!head.includes(0)) return false;
  // eslint-disable-next-line no-control-regex -- control characters are what it looks for
  return /^(?!\xff\xfe|\xfe\xff)[^]*?(?:[\x01-\x08\x0e-\x19]|\0\0\0)/.test(head.toString('latin1'));
}

/** Makes the ASCII of UTF-16 readable, and lets the first line begin after a byte order mark. */
function asciiOfText(read: string, isFirst: boolean): string {
  const narrow = read.includes('\0') ? read.replaceAll('\0', '') : read;
  return isFirst ? narrow.replace(/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/, '') : narrow;
}
