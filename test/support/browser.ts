/** A board in a separate process, and browsers that use it over real HTTP. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { request as requestTls } from 'node:https';
import { createInterface } from 'node:readline';
import type { Card, BoardEvent } from '../../src/board/api.js';
import { startWn } from './program.js';
import type { Device } from './device.js';

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export interface Upload {
  readonly name: string;
  readonly key: string;
  readonly bytes: Uint8Array;
  /** The size to announce. Default: the true one. */
  readonly size?: number;
}

type Headers = Readonly<Record<string, string>>;

export class BoardProcess {
  private constructor(
    private readonly child: ReturnType<typeof startWn>,
    /** With the key that signs in one browser. */
    readonly address: string,
    /** The same for a phone; '' without `--phone`. */
    readonly phone: string,
    private readonly written: readonly Buffer[],
  ) {}

  static async start(device: Device, flags: readonly string[] = []): Promise<BoardProcess> {
    const line = ['-C', device.root, '--json', 'board', ...flags];
    const child = startWn(line, { env: { WN_HOME: device.home } });
    const written: Buffer[] = [];
    child.stderr.on('data', (bytes: Buffer) => written.push(bytes));
    const first = once(createInterface({ input: child.stdout }), 'line');
    const said = await Promise.race([first, once(child, 'exit').then(() => null)]);
    assert.ok(said !== null, `the board ended: ${Buffer.concat(written).toString()}`);
    const ready = JSON.parse(String(said[0])) as {
      readonly address: string;
      readonly phone?: string;
    };
    return new BoardProcess(child, ready.address, ready.phone ?? '', written);
  }

  get pid(): number | undefined {
    return this.child.pid;
  }

  /** Everything on standard error. */
  get text(): string {
    return Buffer.concat(this.written).toString();
  }

  /** Waits for its exit status. */
  async ended(): Promise<number | null> {
    return this.child.exitCode ?? ((await once(this.child, 'exit')) as [number | null])[0];
  }

  /** Ends it as Ctrl-C does. Returns its exit status. */
  async stop(): Promise<number | null> {
    if (this.child.exitCode !== null) return this.child.exitCode;
    const ended = once(this.child, 'exit');
    this.child.kill('SIGINT');
    const [status] = (await ended) as [number | null];
    return status;
  }
}

export class Browser {
  private cookie = '';

  /** `base` is the page's address. `ca` is the authority that this browser trusts. */
  constructor(
    readonly base: URL,
    private readonly ca = '',
  ) {}

  /** Opens an address with a key. */
  static async signedIn(address: string, ca?: string): Promise<Browser> {
    const browser = new Browser(new URL(address), ca);
    const { status, headers } = await browser.ask('GET', browser.base.search);
    assert.equal(status, 200);
    const cookie = String(headers['set-cookie']);
    assert.equal(cookie.endsWith('; Secure'), browser.base.protocol === 'https:');
    [browser.cookie = ''] = cookie.split(';');
    browser.base.search = '';
    return browser;
  }

  /** Headers that this browser sends. Change them to be somebody else. */
  headers(method: string): Headers {
    return {
      host: this.base.host,
      ...(this.cookie !== '' && { cookie: this.cookie }),
      ...(method === 'POST' && { origin: this.base.origin, 'content-type': 'application/json' }),
    };
  }

  async ask(
    method: string,
    path: string,
    body?: unknown,
    headers: Headers = this.headers(method),
  ): Promise<Answer> {
    const sent = body instanceof Uint8Array ? body : JSON.stringify(body);
    const response = await this.begin(method, path, headers, sent);
    const parts: Buffer[] = [];
    for await (const part of response as AsyncIterable<Buffer>) parts.push(part);
    const { statusCode: status = 0 } = response;
    return { status, headers: response.headers, text: Buffer.concat(parts).toString() };
  }

  /** Adds a file to a note, as the page does. */
  upload(
    card: string,
    { name, key, bytes, size = bytes.byteLength }: Upload,
    headers: Headers = {},
  ): Promise<Answer> {
    const query = new URLSearchParams({ name, key, size: String(size) });
    return this.ask('POST', `api/cards/${card}/files?${query.toString()}`, bytes, {
      ...this.headers('POST'),
      'content-type': 'application/octet-stream',
      ...headers,
    });
  }

  /** Fails the test unless the request succeeds. */
  async get<Result>(path: string): Promise<Result> {
    return this.json<Result>(await this.ask('GET', path));
  }

  async post<Result = Card>(path: string, body: unknown): Promise<Result> {
    return this.json<Result>(await this.ask('POST', path, body));
  }

  private json<Result>({ status, text }: Answer): Result {
    assert.equal(status, 200, text);
    return JSON.parse(text) as Result;
  }

  /** Follows the news until `stop` is called. `seen` returns the first that `isMeant` accepts. */
  async follow(): Promise<{
    readonly seen: (isMeant: (news: BoardEvent) => boolean) => Promise<BoardEvent>;
    readonly closed: Promise<unknown>;
    readonly stop: () => void;
  }> {
    const response = await this.begin('GET', 'api/events', this.headers('GET'));
    const all: BoardEvent[] = [];
    let wake = (): void => undefined;
    createInterface({ input: response }).on('line', (line) => {
      if (line.startsWith('data: ')) all.push(JSON.parse(line.slice(6)) as BoardEvent);
      wake();
    });
    const seen = async (isMeant: (news: BoardEvent) => boolean): Promise<BoardEvent> => {
      for (;;) {
        const found = all.find(isMeant);
        if (found !== undefined) return found;
        await new Promise<void>((resolve) => (wake = resolve));
      }
    };
    const closed = new Promise((resolve) => response.once('close', resolve));
    return { seen, closed, stop: () => response.destroy() };
  }

  private begin(
    method: string,
    path: string,
    headers: Headers,
    body?: string | Uint8Array,
  ): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const options = { method, headers, agent: false } as const;
      const url = new URL(path, this.base);
      const asked =
        url.protocol === 'https:'
          ? requestTls(url, { ...options, ca: this.ca }, resolve)
          : request(url, options, resolve);
      asked.on('error', reject);
      asked.end(body);
    });
  }
}
