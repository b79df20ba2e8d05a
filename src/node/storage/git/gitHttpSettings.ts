/** What Git's `http.*` settings and their variables say about one address (git-config(1)). */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { WnError } from '../../../core/errors.js';
import { shell } from '../../../core/hints/commandLine.js';
import { say } from '../../../core/phrase.js';
import { readText } from '../../disk/readFile.js';
import { userHomeFolder } from '../../home.js';
import { type TlsClientOptions, trustedCertificates } from '../../net/tls.js';
import type { WebRoute } from '../../net/webClient.js';
import { isTrue, type GitConfig, type GitSetting } from './gitConfig.js';

/** The variables that override a setting. */
const VARIABLES: Readonly<Record<string, string>> = {
  sslCAInfo: 'GIT_SSL_CAINFO',
  sslCAPath: 'GIT_SSL_CAPATH',
  sslCert: 'GIT_SSL_CERT',
  sslKey: 'GIT_SSL_KEY',
  userAgent: 'GIT_HTTP_USER_AGENT',
};

/** Settings that a connection or a login may depend on, and that `wn` can't apply. */
const UNSUPPORTED = [
  ...['cookieFile', 'emptyAuth', 'curloptResolve', 'sslCertPasswordProtected'],
  ...['proxyAuthMethod', 'proxySSLCert', 'proxySSLCAInfo'],
];

/** A header's name and value, of the characters that HTTP allows (RFC 9110, 5.1 and 5.5). */
const HEADER = /^([\w!#$%&'*+.^`|~-]+):[ \t]*([\t -~\u0080-\uffff]*?)\s*$/;

export class GitHttpSettings {
  /** The settings that apply, by name. The last one of a name wins. */
  private readonly matching = new Map<string, GitSetting[]>();

  constructor(
    private readonly config: GitConfig,
    private readonly url: URL,
  ) {
    const best = new Map<string, number>();
    for (const setting of config.settings) {
      const { section, subsection, name } = setting;
      if (section !== 'http') continue;
      const score = subsection === null ? 0 : matchScore(subsection, url);
      if (score === null || score < (best.get(name) ?? 0)) continue;
      best.set(name, score);
      this.matching.set(name, [...(this.matching.get(name) ?? []), setting]);
    }
  }

  get(name: string): string | undefined {
    const variable = this.config.place.env[VARIABLES[name] ?? ''];
    return variable ?? this.matching.get(name.toLowerCase())?.at(-1)?.value;
  }

  /** The keys of the settings that are set, but have no effect on `wn`. */
  unsupported(): readonly string[] {
    return UNSUPPORTED.filter((name) => isTrue(this.get(name) ?? '')).map((name) => `http.${name}`);
  }

  /**
   * The values of `http.extraHeader`, by their names in lower case. With `isRedirected`, only those
   * whose key names this address. Throws `invalid`, without the value, which is often a token.
   */
  headers(isRedirected: boolean): Readonly<Record<string, string>> {
    const all = this.matching.get('extraheader') ?? [];
    const headers = new Map<string, string>();
    // An empty value drops the values before it.
    for (const { subsection, value } of all.slice(all.findLastIndex(isEmpty) + 1)) {
      if (isRedirected && subsection === null) continue;
      const [, name, text] = HEADER.exec(value) ?? [];
      if (name === undefined || text === undefined) {
        throw badSetting('extraHeader', 'is no header of the form Name: value');
      }
      const key = name.toLowerCase();
      const before = headers.has(key) ? `${headers.get(key)}${key === 'cookie' ? ';' : ','} ` : '';
      // Node.js sends each character as one byte.
      if (text !== '') headers.set(key, before + Buffer.from(text).toString('latin1'));
    }
    return Object.fromEntries(headers);
  }

  /** Throws `invalid` for a file that can't be read. */
  route(): WebRoute {
    const proxy = this.get('proxy');
    return {
      env: this.config.place.env,
      ...(proxy !== undefined && { proxy: { url: proxy, setting: 'Git’s http.proxy' } }),
      ...(this.url.protocol === 'https:' && { tls: this.tls() }),
    };
  }

  private tls(): TlsClientOptions {
    const isVerified =
      this.config.place.env['GIT_SSL_NO_VERIFY'] === undefined &&
      isTrue(this.get('sslVerify') ?? 'true');
    const [cert] = this.files('sslCert');
    // The certificate's file may also hold the key.
    const [key = cert] = this.files('sslKey');
    const pins = this.get('pinnedPubkey') ?? '';
    return {
      isVerified,
      authorities: isVerified ? this.authorities() : undefined,
      identity: cert === undefined || key === undefined ? undefined : { cert, key },
      pins: pins.startsWith('sha256//') ? pins.split(';') : this.files('pinnedPubkey'),
      authorityHint: shell`git config --global http.sslCAInfo FILE`,
    };
  }

  /** Undefined for those that Node.js trusts by itself. */
  private authorities(): readonly (string | Buffer)[] | undefined {
    const usesWindowsStore =
      this.get('sslBackend') === 'schannel' && !isTrue(this.get('schannelUseSSLCAInfo') ?? '');
    const bundle = usesWindowsStore ? [] : this.files('sslCAInfo');
    const folder = this.files('sslCAPath');
    if (bundle.length + folder.length === 0) return undefined;
    // Git for Windows always sets a bundle, which must not turn off the user's own addition.
    const extraFile = this.config.place.env['NODE_EXTRA_CA_CERTS'];
    const extra = extraFile ? readText(extraFile) : null;
    return [
      ...(bundle.length > 0 ? bundle : trustedCertificates()),
      ...folder,
      ...(extra ? [extra] : []),
    ];
  }

  /** The content of the file that a setting names, or of each file in that folder. */
  private files(name: string): readonly Buffer[] {
    const value = this.get(name) ?? '';
    if (value === '') return [];
    const { cwd, env } = this.config.place;
    const path = resolve(
      cwd,
      value.replace(/^~(?=\/)/, () => userHomeFolder(env)),
    );
    try {
      if (!statSync(path).isDirectory()) return [readFileSync(path)];
      return readdirSync(path)
        .map((each) => join(path, each))
        .filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile() === true)
        .map((file) => readFileSync(file));
    } catch (error) {
      const { code = 'failed' } = error as NodeJS.ErrnoException;
      throw badSetting(name, `names ${path}, which can’t be read (${code})`);
    }
  }
}

function isEmpty({ value }: GitSetting): boolean {
  return value === '';
}

/**
 * How closely the address in a key matches `url`: by the length of its host, then of its path, then
 * by its user. Null if it doesn't match.
 */
function matchScore(text: string, url: URL): number | null {
  if (!URL.canParse(text)) return null;
  const { protocol, hostname, port, pathname, username } = new URL(text);
  const [labels, given] = [hostname.split('.'), url.hostname.split('.')];
  const path = plainPath(pathname);
  const matches =
    protocol === url.protocol &&
    port === url.port &&
    labels.length === given.length &&
    labels.every((label, index) => label === '*' || label === given[index]) &&
    `${plainPath(url.pathname)}/`.startsWith(`${path}/`) &&
    (username === '' || username === url.username);
  return matches ? hostname.length * 2 ** 32 + path.length * 2 + (username === '' ? 0 : 1) : null;
}

/** One spelling for each path: without a final slash, and with only the slash escaped. */
function plainPath(path: string): string {
  return path
    .replace(/\/$/, '')
    .replace(/%(?!2f)([0-9a-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
}

function badSetting(name: string, what: string): WnError {
  const variable = name in VARIABLES ? ` or ${VARIABLES[name]}` : '';
  return new WnError('invalid', `Git’s http.${name}${variable} ${what}`, {
    safe: 'nothing was exchanged',
    hint: say`correct it; ${shell`git config --list --show-origin`} shows where settings are`,
  });
}
