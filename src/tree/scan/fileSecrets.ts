/**
 * Finds what looks like a secret in one version of a file, by its name and its content. Few false
 * alarms matter more than finding all.
 */
import { SECRET_SCAN_BYTES } from '../../core/limits.js';
import type { FileStat, WorkDir } from '../../core/ports.js';
import { PASSWORD_FILE, SECRET_CHARS_MAX, secretsInText } from '../../core/text/secretPatterns.js';
import { baseName } from '../paths/names.js';
import { CLASSIFY_HEAD_BYTES, isProse } from '../text/content.js';
import { ENVIRONMENT_FILE, lineSearchFor } from './passwordLines.js';
import { layoutOf, windowsOf, type Layout, type SearchedBytes } from './searchedText.js';

const KEY_STORE = 'a key store';

/** With `content`, the name counts only if the file's start matches, since harmless files have it too. */
type SecretPattern = readonly [pattern: RegExp, what: string, content?: RegExp];

const NAMES: readonly SecretPattern[] = [
  [/^\.env(?:\.local)?$/i, ENVIRONMENT_FILE],
  [
    /^(?:g?shadow|opasswd|master\.passwd)(?:[-~]|\.(?:bak|old|org|orig))?$/,
    PASSWORD_FILE,
    /^[\w.$-]{1,64}:[^:\n]{0,200}:[^:\n]{0,200}:/m,
  ],
  [/^id_(?:rsa|dsa|ecdsa|ed25519)(?:_sk)?$/i, 'a private SSH key'],
  [/^(?:[._]netrc|\.pgpass|\.git-credentials)$/i, PASSWORD_FILE],
  [/^sasl_passwd(?:\.(?:db|cdb|lmdb))?$/, PASSWORD_FILE],
  // Kerberos's files are binary. Konsole's files of this name are texts with key bindings.
  [/\.keytab$/i, KEY_STORE, /\0/],
  [/\.(?:pfx|p12|keystore|jks|kdbx)$/i, KEY_STORE],
];

/** KeePass encrypts these, and people keep them in a synced folder on purpose. */
export function isPasswordDatabase(path: string): boolean {
  return /\.kdbx$/i.test(path);
}

export interface CheckedFile extends SearchedBytes {
  readonly path: string;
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
  if (lineSearchFor(name, false) !== null) return true;
  return NAMES.some(([pattern]) => pattern.test(name)) || secretsInText(name).length > 0;
}

/**
 * Each secret once, and those by the name first. Searches all of a text, a tar archive and a database.
 * Of another binary file it searches only the start, unless `binary` says otherwise: videos are large,
 * and programs have sample keys.
 */
export function secretsIn(
  file: CheckedFile,
  binary: 'start' | 'all' = 'start',
): readonly LikelySecret[] {
  const name = baseName(file.path);
  const searchLines = lineSearchFor(name, file.isPrivate === true);
  const byName = new Set(secretsInText(name).map(({ kind }) => kind));
  const found = new Map<string, LikelySecret>();
  let isArticle = false;
  for (const { head, text, from, to } of windowsOf(file, binary)) {
    if (head !== null) {
      isArticle = (isProse(name) || /\.html?$|^README$/i.test(name)) && !ACCOUNT_LINE.test(head);
      for (const [pattern, kind, content] of NAMES)
        if (pattern.test(name) && (content?.test(head) ?? true)) byName.add(kind);
      // The keys in it can't be told apart, so the whole store is the secret.
      if (byName.has(KEY_STORE) && !isPasswordDatabase(name))
        found.set(head, { kind: KEY_STORE, text: head });
    }
    const places = [...secretsInText(text), ...(searchLines?.(text) ?? [])];
    for (const { kind, start, end } of places) {
      if (start < from || start >= to || (isArticle && kind === PASSWORD_FILE)) continue;
      // A copy, because a slice would keep the whole window in memory.
      const secret = Buffer.from(text.slice(start, end), 'latin1').toString('latin1');
      if (!found.has(secret)) found.set(secret, { kind, text: secret });
    }
  }
  return [...Array.from(byName, (kind) => ({ kind })), ...found.values()];
}

/** A file of passwords begins with one, whatever its name. */
const ACCOUNT_LINE = /^\s*[\w.@-]{1,64}:[!*$]/;

/** The first line that has this secret. Only a text has lines. */
export function placeOfSecret(file: CheckedFile, secret: string): number | Exclude<Layout, 'text'> {
  let line = 1;
  for (const { layout, text, from, to } of windowsOf(file, 'start')) {
    if (layout !== 'text') return layout;
    const at = text.indexOf(secret, from);
    const isHere = at >= 0 && at < to;
    line += text.slice(from, isHere ? at : to).split('\n').length - 1;
    if (isHere) break;
  }
  return line;
}

/** UTF-16 has two bytes for each character. */
const MARGIN_BYTES = 2 * SECRET_CHARS_MAX;
/** A multiple of each size of SQLite's pages. */
const BLOCK_BYTES = 64 * 1024;
const READ_BYTES_MAX = 16 * BLOCK_BYTES;

/** False if these parts of a large file, with what surrounds them, have no secret. The rest isn't read. */
export function mayHaveSecretAt(
  dir: WorkDir,
  file: CheckedFile,
  parts: readonly { readonly start: number; readonly length: number }[],
): boolean {
  const read = (start: number, length: number): Uint8Array =>
    dir.read(file.path, length, start) ?? new Uint8Array();
  const head = read(0, CLASSIFY_HEAD_BYTES);
  // The whole search of a binary file is quick.
  if (layoutOf(head) === 'binary') return true;
  const stretches: { from: number; to: number }[] = [];
  for (const { start, length } of parts) {
    const from = Math.max(0, Math.floor((start - MARGIN_BYTES) / BLOCK_BYTES) * BLOCK_BYTES);
    const to = Math.ceil((start + length + MARGIN_BYTES) / BLOCK_BYTES) * BLOCK_BYTES;
    const last = stretches.at(-1);
    if (last !== undefined && from <= last.to) last.to = to;
    else stretches.push({ from, to });
  }
  return stretches.some(({ from, to }) => {
    function* pieces(): Generator<Uint8Array> {
      for (let at = from; at < to; at += READ_BYTES_MAX)
        yield read(at, Math.min(READ_BYTES_MAX, to - at));
    }
    return secretsIn({ ...file, head, pieces }).length > 0;
  });
}
