/** Git's protocol by HTTP and HTTPS (gitprotocol-http(5)), one request for each exchange. */
import { rethrowIfBug, withHint, WnError, joinHints } from '../../../core/errors.js';
import { shell } from '../../../core/hints/commandLine.js';
import { say, type UserText } from '../../../core/phrase.js';
import { WebClient, type WebResponse, type WebRequest } from '../../net/webClient.js';
import { LOGIN_REFUSED_REASON } from '../../../core/retry.js';
import { isTrue, type GitConfig } from './gitConfig.js';
import { GitCredentials, type GitLogin, type GitUser } from './gitCredentials.js';
import { GitHttpSettings } from './gitHttpSettings.js';
import { parseAdvertisement, type GitService, type GitTransport } from './gitProtocol.js';
import type { RequestPause } from '../../net/requestPause.js';
import { serverWords } from '../../net/serverWords.js';

/** Largest answer to a fetch. A first clone gets all files in one, through a temporary file. */
const GIT_FETCH_BYTES_MAX = 2_048 * 1024 * 1024;
/** A larger push logs in first. A server that answers 401 may hang up before it has read the rest. */
const UNANNOUNCED_PUSH_BYTES_MAX = 64 * 1024;
/** The list of refs of an empty repository is this short if it lacks the server's capabilities. */
const BARE_ADVERTISEMENT_BYTES_MAX = 40;
const REDIRECTS_MAX = 10;

/** GitHub, Bitbucket and others answer only clients that say they are Git. */
const AGENT = 'git/2.0 (wn)';

interface HttpAccess {
  readonly config: GitConfig;
  readonly user: GitUser;
  readonly pause: RequestPause | undefined;
}

export class GitHttpsTransport implements GitTransport {
  private repository: HttpRepository;
  /** Whether a list of refs has shown the repository's present address and its format. */
  private isListed = false;

  constructor(
    private readonly url: URL,
    private readonly access: HttpAccess,
  ) {
    this.repository = new HttpRepository(url, access, false);
  }

  async advertisement(isKnown: boolean): Promise<Buffer> {
    if (isKnown) await this.repository.useStoredLogin();
    const refs = await this.listRefs('git-upload-pack');
    this.isListed = refs.byteLength > BARE_ADVERTISEMENT_BYTES_MAX;
    return refs;
  }

  async fetch(request: Buffer, take: (piece: Buffer) => void): Promise<void> {
    await this.post('git-upload-pack', request, take);
  }

  async push(request: Buffer): Promise<Buffer> {
    const mayNeedLogin =
      !this.repository.hasLogin && request.byteLength > UNANNOUNCED_PUSH_BYTES_MAX;
    if (!this.isListed || mayNeedLogin) {
      // Throws for a SHA-256 repository. If it is empty, older servers report its format only here.
      parseAdvertisement(await this.listRefs('git-receive-pack'));
      this.isListed = true;
    }
    return this.post('git-receive-pack', request);
  }

  timeMs(): number | null {
    return this.repository.timeMs;
  }

  async close(): Promise<void> {
    this.repository.close();
  }

  /** Follows redirects, by which hosts lead from a repository's former name. */
  private async listRefs(service: GitService): Promise<Buffer> {
    const path = `/info/refs?service=${service}`;
    for (let left = REDIRECTS_MAX; ; left--) {
      const { repository, url } = this;
      const answer = await repository.send(path, { method: 'GET', headers: {} });
      const moved = left === 0 ? null : repository.movedTo(answer, path);
      if (moved === null) return repository.accepted(answer);
      // Another port may be another service. Only the default ports of HTTP and HTTPS count as one.
      const isRedirected = moved.host !== url.host;
      if (!isRedirected) Object.assign(moved, { username: url.username, password: url.password });
      this.repository = new HttpRepository(moved, this.access, isRedirected);
      this.repository.inheritLogin(repository);
      repository.close();
    }
  }

  private async post(
    service: GitService,
    body: Buffer,
    take?: (piece: Buffer) => void,
  ): Promise<Buffer> {
    const headers = {
      'content-type': `application/x-${service}-request`,
      accept: `application/x-${service}-result`,
    };
    const request = { method: 'POST', headers, body, ...(take && { take }) };
    return this.repository.accepted(await this.repository.send(`/${service}`, request));
  }
}

type GitRequest = Pick<WebRequest, 'method' | 'headers' | 'body' | 'take'>;

/** One address of a repository, with the settings and the login that are meant for it. */
class HttpRepository {
  /** Without name, password and final slash. */
  private readonly base: string;
  private readonly settings: GitHttpSettings;
  private readonly credentials: GitCredentials;
  private client: WebClient | null = null;
  private login: GitLogin | null = null;
  /** Whether the helpers are to store the login once the repository has answered to it. */
  private isLoginNew = false;

  constructor(
    private readonly url: URL,
    private readonly access: HttpAccess,
    private readonly isRedirected: boolean,
  ) {
    this.base = `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
    this.settings = new GitHttpSettings(access.config, url);
    this.credentials = new GitCredentials(url, access.config, access.user);
  }

  get timeMs(): number | null {
    return this.client?.serverTimeMs() ?? null;
  }

  get hasLogin(): boolean {
    return this.login !== null || this.hasLoginHeader;
  }

  /** As in Git, such a header takes the place of any other login. */
  private get hasLoginHeader(): boolean {
    return 'authorization' in this.settings.headers(this.isRedirected);
  }

  /** Sends a stored login with the first request, which saves the round trip of a 401. */
  async useStoredLogin(): Promise<void> {
    if (this.hasLogin) return;
    this.login = this.credentials.given() ?? (await this.credentials.known());
  }

  /** Takes over the login of the address that redirected here, if the same server has both. */
  inheritLogin({ url, login, isLoginNew }: HttpRepository): void {
    if (url.origin === this.url.origin) Object.assign(this, { login, isLoginNew });
  }

  /** Logs in if the server wants it. Throws `denied`. */
  async send(path: string, request: GitRequest): Promise<WebResponse> {
    let answer = await this.sendOnce(path, request);
    if (answer.status === 401)
      answer = await this.logIn(answer, () => this.sendOnce(path, request));
    // A 404 or 403 proves nothing: hosts give them to tokens that may not see the repository.
    if (answer.status === 200 && this.login !== null && this.isLoginNew) {
      this.isLoginNew = false;
      await this.credentials.judge(this.login, true);
    }
    return answer;
  }

  /** Repeats a request with each login that Git would try, until the answer is no 401. */
  private async logIn(first: WebResponse, ask: () => Promise<WebResponse>): Promise<WebResponse> {
    if (this.hasLoginHeader) {
      const remedy = 'renew its token, or remove the setting';
      throw this.denied('refuses the login in Git’s http.extraHeader', remedy);
    }
    const { credentials, login: stale } = this;
    const challenge = first.headers['www-authenticate'];
    if (stale !== null) await credentials.judge(stale, false);
    const sources = [
      () => credentials.given() ?? credentials.userAlone(),
      () => credentials.ask(challenge),
    ];
    let isRefused = stale !== null;
    for (const source of sources) {
      this.login = await source();
      if (this.login === null || this.login.authorization === stale?.authorization) continue;
      this.isLoginNew = true;
      const answer = await ask();
      if (answer.status !== 401) return answer;
      await credentials.judge(this.login, false);
      isRefused = true;
    }
    this.login = null;
    if (challenge !== undefined && /^(negotiate|ntlm|digest)(?!.*\bbasic\b)/i.test(challenge)) {
      const scheme = challenge.split(/[ ,]/)[0]!;
      throw this.denied(`wants a login by ${scheme}, which wn lacks,`, USE_SSH);
    }
    throw this.denied(
      isRefused ? 'refuses the name and the password' : 'wants a name and a password',
      say`log in once with ${shell`git ls-remote ${this.base}`}, which remembers it if Git has a credential helper`,
    );
  }

  private async sendOnce(path: string, request: GitRequest): Promise<WebResponse> {
    const { settings, login } = this;
    const headers = {
      'User-Agent': settings.get('userAgent') || AGENT,
      ...(login !== null && { authorization: login.authorization }),
      ...settings.headers(this.isRedirected),
      ...request.headers,
    };
    this.client ??= new WebClient(settings.route(), this.access.pause);
    const url = new URL(`${this.base}${path}`);
    const sent = this.client.send({
      ...request,
      url,
      headers,
      answerBytesMax: GIT_FETCH_BYTES_MAX,
    });
    return sent.catch((error: unknown) => {
      throw this.withUnsupportedSettings(rethrowIfBug(error));
    });
  }

  /** The repository's new address; null if it hasn't moved. Throws `unreachable` for another host. */
  movedTo({ status, headers: { location } }: WebResponse, path: string): URL | null {
    const asked = `${this.base}${path}`;
    if (status < 300 || status > 399 || !location || !URL.canParse(location, asked)) return null;
    const { hostname, protocol, origin, pathname, search } = new URL(location, asked);
    if (!(pathname + search).endsWith(path)) {
      // The query of a login page can hold a secret, so the message leaves it out.
      const remedy = 'if that is a page for logging in, give Git an access token for the host';
      throw this.denied(`sends wn to ${origin}${pathname}`, remedy);
    }
    const moved = origin + (pathname + search).slice(0, -path.length);
    // Nothing may travel in the clear that the user meant to encrypt.
    const isSafe =
      hostname === this.url.hostname && (protocol === 'https:' || protocol === this.url.protocol);
    if (isSafe && isTrue(this.settings.get('followRedirects') ?? 'initial')) return new URL(moved);
    throw new WnError('unreachable', `${this.base} has moved to ${moved}`, {
      safe: 'nothing was exchanged',
      hint: 'if you trust that address, add it as the remote instead',
    });
  }

  /** Returns the body of a 200 response. Throws a matching error for any other status. */
  accepted({ status, headers, body }: WebResponse): Buffer {
    if (status === 200) return body;
    const { host } = this.url;
    // As Git does, shows a plain text, but no web page.
    const isText = /^text\/plain/i.test(headers['content-type'] ?? '');
    const said = isText ? serverWords(body.toString('utf8', 0, 4_096)) : '';
    const why = said && `: ${said}`;
    if (status === 403) {
      const remedy = `${said && 'do what the host says, or '}give its access token the right to read and write contents`;
      throw this.withUnsupportedSettings(
        new WnError('denied', `${host} doesn’t let this login use ${this.base}${why}`, {
          safe: 'nothing was changed',
          hint: remedy,
          details: { host, reason: LOGIN_REFUSED_REASON },
        }),
      );
    }
    if (status === 404) {
      throw new WnError('not_found', `${host} shows no repository ${this.base}`, {
        hint: 'make an empty one there, or give the access token the right to see it',
      });
    }
    if (status === 413) {
      throw new WnError('too_large', `${host} takes no push of this size`, {
        safe: 'nothing is lost',
        hint: 'let its web server accept larger requests (nginx: client_max_body_size)',
      });
    }
    throw new WnError('unreachable', `${host} answers ${status} where a Git server should${why}`, {
      safe: 'nothing was exchanged',
      hint: 'copy the repository’s address from the web page of its host',
      details: { host, reason: 'request_refused' },
    });
  }

  close(): void {
    this.client?.close();
  }

  private denied(what: string, remedy: UserText): WnError {
    const { host } = this.url;
    return this.withUnsupportedSettings(
      new WnError('denied', `${host} ${what} for ${this.base}`, {
        safe: 'nothing was exchanged',
        hint: remedy,
        details: { host, reason: LOGIN_REFUSED_REASON },
      }),
    );
  }

  /** Names the settings that may explain why Git gets through, and `wn` doesn't. */
  private withUnsupportedSettings(error: WnError): WnError {
    const keys = this.settings.unsupported();
    if (keys.length === 0) return error;
    const more = `wn ignores Git’s ${keys.join(' and ')}: if Git gets through that way, ${USE_SSH}`;
    return withHint(error, joinHints(error.wording.hint, more));
  }
}

const USE_SSH = 'use an access token or the repository’s SSH address';
