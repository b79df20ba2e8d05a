/**
 * Finds new files that look like keys or tokens. A commit reports them and leaves them out, since a
 * synced file can't be called back. Few false alarms matter more than finding all; `--force`
 * commits them. Tracked files aren't checked.
 */
import { bufferOf } from '../../core/bytes.js';
import { groupBy } from '../../core/collections.js';
import { orNull } from '../../core/errors.js';
import { SECRET_SCAN_BYTES } from '../../core/limits.js';
import type { Storage, WorkDir } from '../../core/ports.js';
import type { CommittedSecret } from './accidents.js';
import { encryptionTest, readEncryptedFiles } from './encryptedFiles.js';
import { encryptingFilters } from './gitAttributes.js';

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

/**
 * `mark` matches a part of each text that `pattern` matches. It has no flags, and ends in a literal
 * character that is rare in texts, best one that another mark ends in.
 */
type MarkedPattern = readonly [pattern: RegExp, what: string, mark: RegExp];

/** Sites with Firebase or Maps must publish such a key. */
export const GOOGLE_KEY = 'a Google API key';

/** Each pattern requires enough of a real secret that a mention in prose doesn't match. */
export const SECRET_CONTENTS: readonly MarkedPattern[] = [
  [
    // Also indented, as in YAML, and in a string of code or JSON, where line breaks are escaped.
    /-----BEGIN (?:[A-Z0-9]+ ){0,4}PRIVATE KEY(?: BLOCK)?-----(?:\s|\\{1,2}[rn]){1,80}(?:[A-Za-z-]{1,40}: [^\n]{0,200}\n\s{0,80}){0,4}[A-Za-z0-9+/=]{32}/,
    'a private key',
    /(?:KEY|BLOCK)-/,
  ],
  [
    // In base64, as in a kubeconfig or a secret of Kubernetes: plain, RSA, EC and OpenSSH.
    /LS0tLS1CRUdJTiB(?:QUklWQVRFIEtFWS0t|SU0EgUFJJVkFURSBLRVkt|FQyBQUklWQVRFIEtFWS0t|PUEVOU1NIIFBSSVZBVEUgS0VZ)[A-Za-z0-9+/]{64}/,
    'a private key',
    /LS1CRUdJ/,
  ],
  [
    /-----BEGIN OpenVPN (?:Static key V1|tls-crypt-v2 (?:client|server) key)-----\s{1,80}[A-Za-z0-9+/]{32}/,
    'a key of OpenVPN',
    /(?:V1|[rt] key)-/,
  ],
  [/^\s{0,40}PrivateKey ?= ?[A-Za-z0-9+/]{43}=/m, 'a private key of WireGuard', /PrivateKey ?=/],
  [
    /^[\w.@-]{1,64}:!?\$(?:g?y|[1567]|2[abxy]|apr1)\$[\w./$=,]{28}/m,
    'a file of passwords',
    /:!?\$(?:g?y|[1567]|2.|apr1)\$/,
  ],
  [/^PuTTY-User-Key-File-\d/m, 'a private SSH key', /PuTTY-/],
  [/\bAGE-SECRET-KEY-1[A-Z0-9]{58}\b/, 'a private key of age', /KEY-/],
  [
    // Also as a mail quotes it, since `wn recover` takes that, too.
    /wn-recovery-key-\d+[\s<][^]{0,2000}\bkey: *[0-9a-z]{4,6}-/i,
    'a workspace’s recovery key',
    /[Yy]-[Kk][Ee][Yy]-/,
  ],
  [/\bwn-ticket-\d+\.[A-Za-z0-9_-]{40}/, 'a ticket to a workspace', /wn-ticket-/],
  [/\b(?:AKIA|ASIA)(?![A-Z0-9]{9}EXAMPLE)[A-Z0-9]{16}\b/, 'an AWS access key', /A[KS]IA/],
  [/\bgh[pousr]_[A-Za-z0-9]{36}\b/, 'a GitHub token', /gh._/],
  [/\bgithub_pat_[A-Za-z0-9]{22}_[A-Za-z0-9]{40}/, 'a GitHub token', /github_/],
  [/\bglpat-[A-Za-z0-9_-]{20}\b/, 'a GitLab token', /glpat-/],
  [/\bxox[abeprs]-[A-Za-z0-9-]{20}/, 'a Slack token', /xox.-/],
  [/\bAIza[A-Za-z0-9_-]{35}(?![A-Za-z0-9_-])/, GOOGLE_KEY, /AIz/],
  [/\bsk_live_[A-Za-z0-9]{24}/, 'a Stripe key', /sk_live_/],
  [/\bsk-ant-[a-z0-9]{4,8}-[A-Za-z0-9_-]{40}/, 'an Anthropic API key', /sk-ant-/],
  [/\bsk-[A-Za-z0-9_-]{20,90}T3BlbkFJ[A-Za-z0-9_-]{20}/, 'an OpenAI API key', /T3BlbkFJ/],
  [/\bdo[opr]_v1_[a-f0-9]{64}\b/, 'a DigitalOcean token', /do._v1_/],
  [/\bpypi-AgEIcHlwaS5vcmc[A-Za-z0-9_-]{50}/, 'a PyPI token', /pypi-/],
  [/\bnpm_[A-Za-z0-9]{36}\b/, 'an npm token', /npm_/],
  [/:_(?:authToken|password|auth)=(?!\$\{)[^\s]{8}/, 'an npm token', /:_/],
];

/**
 * Matches any mark. It stops only at their few last characters and looks back from there, so it rules
 * out an ordinary file three times as fast as the patterns do.
 */
const ANY_MARK = new RegExp(
  Array.from(
    groupBy(
      SECRET_CONTENTS.map(([, , mark]) => mark.source),
      (mark) => mark.slice(-1),
    ),
    ([last, marks]) => `[${last}](?<=${marks.join('|')})`,
  ).join('|'),
);

/**
 * Describes a suspicious file, to complete "looks like …"; null for an ordinary one. Checks the
 * name and the first `SECRET_SCAN_BYTES` of `content`.
 */
export function describeLikelySecret(path: string, content: Uint8Array): string | null {
  const name = path.slice(path.lastIndexOf('/') + 1);
  const text = bufferOf(content).toString('latin1', 0, SECRET_SCAN_BYTES);
  const [byName] = secretsByName(name, text);
  if (byName !== undefined) return byName;
  if (!ANY_MARK.test(text)) return null;
  for (const [pattern, what] of SECRET_CONTENTS) if (pattern.test(text)) return what;
  return null;
}

/** True also for a name that only some contents make a secret. */
export function hasSecretName(path: string): boolean {
  const name = path.slice(path.lastIndexOf('/') + 1);
  return NAMES.some(([pattern]) => pattern.test(name));
}

function secretsByName(name: string, head: string): readonly string[] {
  return NAMES.flatMap(([pattern, what, content]) =>
    pattern.test(name) && content?.test(head) !== false ? what : [],
  );
}

/** Longer than any secret that a pattern needs to see. */
const OVERLAP_CHARS = 4_096;

/** Each kind of secret that a file's name or its whole content has. */
export function allLikelySecrets(path: string, pieces: Iterable<Uint8Array>): readonly string[] {
  const name = path.slice(path.lastIndexOf('/') + 1);
  const kinds = new Set<string>();
  let text = '';
  let from = 0;
  /** A match counts only if it begins before `end`, so that the end of a piece never passes for that of a word. */
  const search = (end: number): void => {
    if (from === 0) for (const what of secretsByName(name, text)) kinds.add(what);
    if (!ANY_MARK.test(text)) return;
    for (const [pattern, what] of SECRET_CONTENTS) {
      const searching = new RegExp(pattern, `${pattern.flags}g`);
      searching.lastIndex = from;
      if ((searching.exec(text)?.index ?? end) < end) kinds.add(what);
    }
  };
  for (const piece of pieces) {
    if (text.length > 2 * OVERLAP_CHARS) {
      search(text.length - OVERLAP_CHARS);
      // One more character shows whether a word begins.
      text = text.slice(-OVERLAP_CHARS - 1);
      from = 1;
    }
    text += bufferOf(piece).toString('latin1');
  }
  search(text.length);
  return [...kinds];
}

/** Like `describeLikelySecret`. Without `content`, only Git's attributes count. */
export type SecretTest = (path: string, content: Uint8Array | null) => string | null;

/** For the files of a working directory; see `encryptionTest`. Make a new one for each commit. */
export function secretTest(
  dir: WorkDir,
  storage: Storage | undefined,
  newFiles?: () => readonly string[],
): SecretTest {
  let filterOf: ReturnType<typeof encryptionTest> | undefined;
  return (path, content) => {
    const byContent = content && describeLikelySecret(path, content);
    if (byContent !== null) return byContent;
    filterOf ??= encryptionTest(dir, storage ? readEncryptedFiles(storage) : [], newFiles?.());
    const filter = filterOf(path);
    return filter === null ? null : describeEncrypted(filter);
  };
}

/** A file that a command is to make. */
interface NewFile {
  readonly path: string;
  readonly folder: boolean;
  readonly body: string;
  readonly assignments: readonly string[];
}

/** The file, if it looks like a secret. Without a folder, only its name and content can count. */
export function secretsInNewFile(
  { path, folder, body, assignments }: NewFile,
  describe: (path: string, content: Uint8Array) => string | null = describeLikelySecret,
): readonly CommittedSecret[] {
  // A quoted value has its line breaks as escapes, which would hide a private key.
  const text = [body, ...assignments.map((each) => each.replace(/\\[nr]/g, '\n'))].join('\n');
  const looksLike = folder ? null : describe(path, Buffer.from(text));
  return looksLike === null ? [] : [{ path, looksLike }];
}

/** Call it before the move. A later commit wouldn't check the file, since it is tracked. */
export function secretByNewName(
  dir: WorkDir,
  { from, path }: { readonly from: string; readonly path: string },
): CommittedSecret | null {
  if (!hasSecretName(path)) return null;
  const head = orNull(() => dir.read(from, SECRET_SCAN_BYTES)) ?? new Uint8Array();
  const looksLike = describeLikelySecret(path, head);
  if (looksLike === null || describeLikelySecret(from, head) !== null) return null;
  return { path, looksLike };
}

/** Those of these committed files that Git encrypts, and that `wn` syncs as plain text. */
export function encryptedAmong(
  dir: WorkDir,
  files: readonly { readonly path: string }[],
): readonly CommittedSecret[] {
  if (files.length === 0) return [];
  const filterOf = encryptingFilters(
    dir,
    files.map(({ path }) => path),
  );
  return files.flatMap(({ path }) => {
    const filter = filterOf(path);
    return filter === null ? [] : { path, looksLike: describeEncrypted(filter) };
  });
}

function describeEncrypted(filter: string): string {
  return `a secret that Git encrypts (filter=${filter})`;
}
