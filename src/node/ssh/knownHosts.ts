/**
 * Reads and writes `known_hosts` as sshd(8) describes it: plain and hashed names, patterns, ports,
 * revoked keys. Certificate authorities aren't supported, since `ssh2` can't use them. Callers ask
 * the user about unknown hosts.
 */
import { hash, createHmac, timingSafeEqual } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { WnError } from '../../core/errors.js';
import { ensureFolder } from '../disk/durable.js';
import { unlessMissing, withFileErrors } from '../disk/faults.js';

const KNOWN_HOSTS_BYTES_MAX = 4 * 1024 * 1024;

/** `changed`: the host is known by another key. */
export type HostKeyVerdict = 'known' | 'unknown' | 'changed' | 'revoked';

export interface KnownHost {
  readonly marker: 'revoked' | null;
  readonly names: string;
  readonly type: string;
  /** The key as SSH writes it. */
  readonly key: Buffer;
}

/** Lines that can't be read are ignored, as in OpenSSH. */
export function parseKnownHosts(text: string): readonly KnownHost[] {
  return text.split('\n').flatMap((line): readonly KnownHost[] => {
    const words = line.trim().split(/[ \t]+/);
    const marked = words[0]?.startsWith('@') === true ? words.shift() : undefined;
    const [names, type, encoded] = words;
    if (names === undefined || names.startsWith('#')) return [];
    if (type === undefined || encoded === undefined) return [];
    if (marked !== undefined && marked !== '@revoked') return [];
    const key = Buffer.from(encoded, 'base64');
    if (typeOfKey(key) !== type) return [];
    return [{ marker: marked === undefined ? null : 'revoked', names, type, key }];
  });
}

/** Every file that OpenSSH reads by default; the user's own first. Throws `unreadable`. */
export function readKnownHosts(home: string): readonly KnownHost[] {
  const files = [
    join(home, '.ssh/known_hosts'),
    join(home, '.ssh/known_hosts2'),
    '/etc/ssh/ssh_known_hosts',
    '/etc/ssh/ssh_known_hosts2',
  ];
  return files.flatMap((file) => parseKnownHosts(readOrNothing(file)));
}

function readOrNothing(file: string): string {
  const text = withFileErrors(file, () => unlessMissing(() => readFileSync(file, 'utf8'))) ?? '';
  if (text.length <= KNOWN_HOSTS_BYTES_MAX) return text;
  throw new WnError('too_large', `'${file}' is over ${KNOWN_HOSTS_BYTES_MAX} bytes`);
}

export function checkHostKey(
  known: readonly KnownHost[],
  name: string,
  key: Buffer,
): HostKeyVerdict {
  const matching = known.filter((each) => namesMatch(each.names, name));
  const same = matching.filter((each) => each.key.equals(key));
  if (same.some(({ marker }) => marker === 'revoked')) return 'revoked';
  if (same.length > 0) return 'known';
  return matching.some(({ marker }) => marker === null) ? 'changed' : 'unknown';
}

/** The types of key known for a host, so that the client can ask for one of these. */
export function knownKeyTypes(known: readonly KnownHost[], name: string): readonly string[] {
  const types = known
    .filter(({ marker, names }) => marker === null && namesMatch(names, name))
    .map(({ type }) => type);
  return [...new Set(types)];
}

/** A host's name in the file: with its port, unless that is SSH's own. */
export function knownHostsName(host: string, port: number): string {
  const name = host.toLowerCase();
  return port === 22 ? name : `[${name}]:${port}`;
}

/** A name in a negated pattern makes the whole line not match. */
function namesMatch(names: string, name: string): boolean {
  if (names.startsWith('|')) return hashedMatch(names, name);
  let matched = false;
  for (const pattern of names.toLowerCase().split(',')) {
    const negated = pattern.startsWith('!');
    if (!globMatch(negated ? pattern.slice(1) : pattern, name)) continue;
    if (negated) return false;
    matched = true;
  }
  return matched;
}

/** `|1|salt|HMAC-SHA1(salt, name)`. */
function hashedMatch(names: string, name: string): boolean {
  const [, kind, salt = '', digest = ''] = names.split('|');
  if (kind !== '1') return false;
  const expected = Buffer.from(digest, 'base64');
  const actual = createHmac('sha1', Buffer.from(salt, 'base64')).update(name).digest();
  return actual.byteLength === expected.byteLength && timingSafeEqual(actual, expected);
}

/** Matches `*` and `?` only. Backtracks only to the last star, so it takes O(pattern × name). */
function globMatch(pattern: string, name: string): boolean {
  let [at, star, mark] = [0, -1, 0];
  for (let index = 0; index < name.length;) {
    if (pattern[at] === '*') {
      star = at++;
      mark = index;
    } else if (pattern[at] === '?' || pattern[at] === name[index]) {
      at++;
      index++;
    } else if (star >= 0) {
      at = star + 1;
      index = ++mark;
    } else {
      return false;
    }
  }
  while (pattern[at] === '*') at++;
  return at === pattern.length;
}

/** `SHA256:…`, as OpenSSH shows it. */
export function fingerprint(key: Buffer): string {
  return `SHA256:${hash('sha256', key, 'base64').replace(/=+$/, '')}`;
}

/** Returns the type at the start of an encoded key (RFC 4253 §6.6), or '' if it is too short. */
export function typeOfKey(key: Buffer): string {
  if (key.byteLength < 4) return '';
  return key.subarray(4, 4 + key.readUInt32BE()).toString('latin1');
}

export function knownHostLine(name: string, key: Buffer): string {
  return `${name} ${typeOfKey(key)} ${key.toString('base64')}`;
}

/** Adds a line to the user's own file. Throws `unreadable`, `read_only`, `disk_full`. */
export function addKnownHost(home: string, name: string, key: Buffer): void {
  const file = join(home, '.ssh/known_hosts');
  withFileErrors(file, () => {
    ensureFolder(dirname(file));
    const before = readOrNothing(file);
    const newline = before === '' || before.endsWith('\n') ? '' : '\n';
    appendFileSync(file, `${newline}${knownHostLine(name, key)}\n`, { mode: 0o600 });
  });
}
