/** Git's protocol by HTTP and HTTPS (gitprotocol-http(5)), one request for each exchange. */
import { WnError } from '../../core/errors.js';
import { WebClient, type WebResponse, type WebRequest } from '../net/webClient.js';
import { LOGIN_REFUSED_REASON } from '../ssh/remoteCommand.js';
import type { GitCredentialHelper, GitLogin } from './gitCredentials.js';
import type { GitTransport } from './gitStorage.js';

/** Largest answer to a fetch. A first clone gets all files in one, through a temporary file. */
const GIT_FETCH_BYTES_MAX = 2_048 * 1024 * 1024;

export interface GitHttpsOptions {
  readonly credentials: GitCredentialHelper;
  /** Whether the user can be asked for name and password. */
  readonly interactive: boolean;
}

type Service = 'git-upload-pack' | 'git-receive-pack';

/** GitHub, Bitbucket and others answer only clients that say they are Git. */
const AGENT = 'git/2.0 (wn)';

const REFS = '/info/refs?service=git-upload-pack';

export class GitHttpsTransport implements GitTransport {
  private readonly web = new WebClient();
  /** Without name, password and final slash. */
  private base: string;
  private login: GitLogin | null = null;

  constructor(
    url: URL,
    private readonly options: GitHttpsOptions,
  ) {
    this.base = `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
  }

  async advertisement(isKnown: boolean): Promise<Buffer> {
    // Sends stored credentials with the first request, which saves the round trip of a 401.
    if (isKnown) this.login ??= await this.options.credentials.find('nobody');
    let answer = await this.send('GET', REFS, {});
    // Hosts redirect from a repository's former name.
    const moved = movedTo(answer, this.base);
    if (moved !== null) {
      this.base = moved;
      answer = await this.send('GET', REFS, {});
    }
    return this.accepted(answer);
  }

  async fetch(request: Buffer, take: (piece: Buffer) => void): Promise<void> {
    await this.post('git-upload-pack', request, take);
  }

  push(request: Buffer): Promise<Buffer> {
    return this.post('git-receive-pack', request);
  }

  close(): Promise<void> {
    this.web.close();
    return Promise.resolve();
  }

  private async post(
    service: Service,
    body: Buffer,
    take?: (piece: Buffer) => void,
  ): Promise<Buffer> {
    const headers = {
      'Content-Type': `application/x-${service}-request`,
      Accept: `application/x-${service}-result`,
    };
    return this.accepted(
      await this.send('POST', `/${service}`, headers, { body, ...(take && { take }) }),
    );
  }

  /** Logs in if the server wants it. Throws `denied`. */
  private async send(
    method: string,
    path: string,
    headers: Readonly<Record<string, string>>,
    { body, take }: Pick<WebRequest, 'body' | 'take'> = {},
  ): Promise<WebResponse> {
    const { credentials, interactive } = this.options;
    const ask = (login: GitLogin | null): Promise<WebResponse> =>
      this.web.send({
        method,
        url: new URL(`${this.base}${path}`),
        headers: {
          'User-Agent': AGENT,
          ...headers,
          ...(login !== null && { Authorization: basic(login) }),
        },
        ...(body !== undefined && { body }),
        ...(take !== undefined && { take }),
        answerBytesMax: GIT_FETCH_BYTES_MAX,
      });
    const answer = await ask(this.login);
    if (answer.status !== 401) return answer;
    if (this.login !== null) await credentials.judge(this.login, false);
    this.login = await credentials.find(interactive ? 'user' : 'program');
    if (this.login === null) throw noLogin(this.base, 'wants a name and a password');
    const again = await ask(this.login);
    await credentials.judge(this.login, again.status !== 401);
    if (again.status === 401) throw noLogin(this.base, 'refuses the name and the password');
    return again;
  }

  /** Returns the body of a 200 response. Throws a matching error for any other status. */
  private accepted({ status, body }: WebResponse): Buffer {
    if (status === 200) return body;
    const { host } = new URL(this.base);
    if (status === 403) {
      throw new WnError('denied', `${host} doesn’t let this login use ${this.base}`, {
        hint: 'nothing was changed; give its access token the right to read and write contents',
        details: { host, reason: LOGIN_REFUSED_REASON },
      });
    }
    if (status === 404) {
      throw new WnError('not_found', `${host} shows no repository ${this.base}`, {
        hint: 'make an empty one there, or give the access token the right to see it',
      });
    }
    if (status === 413) {
      throw new WnError('too_large', `${host} takes no push of this size`, {
        hint: 'nothing is lost; let its web server accept larger requests (nginx: client_max_body_size)',
      });
    }
    throw new WnError('unreachable', `${host} answers ${status} where a Git server should`, {
      hint: 'nothing was exchanged; copy the repository’s address from the web page of its host',
      details: { host },
    });
  }
}

function basic({ username, password }: GitLogin): string {
  return `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
}

/** The repository's new address on the same host; null if it hasn't moved. */
function movedTo({ status, headers }: WebResponse, base: string): string | null {
  const { location = '' } = headers;
  if (status < 300 || status > 399 || !URL.canParse(location, base)) return null;
  const { hostname, protocol, href } = new URL(location, base);
  const from = new URL(base);
  // The login is for this host, and must not travel in the clear.
  const isSafe =
    hostname === from.hostname && (protocol === 'https:' || protocol === from.protocol);
  if (isSafe && href.endsWith(REFS)) return href.slice(0, -REFS.length);
  throw new WnError('unreachable', `${base} has moved to ${href.replace(REFS, '')}`, {
    hint: 'nothing was exchanged; if you trust that address, add it as the remote instead',
  });
}

function noLogin(base: string, what: string): WnError {
  const { host } = new URL(base);
  return new WnError('denied', `${host} ${what} for ${base}`, {
    hint: `nothing was exchanged; log in once with git ls-remote ${base}, which remembers it if Git has a credential helper`,
    details: { host, reason: LOGIN_REFUSED_REASON },
  });
}
