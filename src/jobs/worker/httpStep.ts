/**
 * HTTP requests of a script. Redirects of reading requests are followed. Secrets come from this
 * machine's `secrets.yaml`, go only to the addresses listed there, and are struck out of the answer.
 */
import type { Context } from '../../app/workspace/context.js';
import type { WebAnswer, WebClient } from '../../node/net/webClient.js';
import { JOB_ANSWER_BYTES_MAX, JOB_REDIRECTS_MAX } from '../model/limits.js';
import { secretsFor, type Secret } from './secrets.js';
import { badArgument, StepFailure, tableOf, textOf } from './stepArguments.js';

type Environment = Readonly<Record<string, string | undefined>>;

interface Request {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** The names of secrets, by header. */
  readonly secret: Readonly<Record<string, unknown>>;
}

/** `key` stays the same when the step is repeated. Throws `StepFailure`. */
export async function sendRequest(
  [method, url, given]: readonly unknown[],
  key: string,
  { env, network }: Context,
  signal: AbortSignal,
): Promise<unknown> {
  const { check = true, ...options } = tableOf(given, 'the options of job.http');
  const request = requestOf(textOf(method, 'a method').toUpperCase(), urlOf(url), options, key);
  const client = await network.webClient();
  const close = (): void => client.close();
  signal.addEventListener('abort', close);
  try {
    const { status, headers, body } = await follow(client, request, env);
    const answer = { status, headers, body };
    if (check === false || (status >= 200 && status < 300)) return answer;
    const message = `${request.method} ${request.url.host} was answered with ${status}`;
    throw new StepFailure({ name: 'HttpError', message, ...answer });
  } finally {
    signal.removeEventListener('abort', close);
    client.close();
  }
}

function urlOf(url: unknown): URL {
  const text = textOf(url, 'an address');
  if (URL.canParse(text) && /^https?:/i.test(text)) return new URL(text);
  throw badArgument(`not an address of the web: ${text}`);
}

function requestOf(
  method: string,
  url: URL,
  { headers = {}, body, query, secret }: Readonly<Record<string, unknown>>,
  key: string,
): Request {
  for (const [name, value] of Object.entries(tableOf(query, 'query'))) {
    url.searchParams.set(name, String(value));
  }
  const own: Record<string, string> = {};
  if (method !== 'GET' && method !== 'HEAD') own['idempotency-key'] = key;
  const isText = typeof body === 'string';
  if (body !== undefined) own['content-type'] = isText ? 'text/plain' : 'application/json';
  for (const [name, value] of Object.entries(tableOf(headers, 'headers'))) {
    own[name.toLowerCase()] = String(value);
  }
  return {
    ...{ method, url, headers: own, secret: tableOf(secret, 'secret') },
    ...(body !== undefined && { body: Buffer.from(isText ? body : JSON.stringify(body)) }),
  };
}

interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly body: unknown;
}

async function follow(client: WebClient, first: Request, env: Environment): Promise<Answer> {
  let { url } = first;
  for (let left = JOB_REDIRECTS_MAX; ; left--) {
    const secrets = secretsFor(first.secret, url, env);
    const secretHeaders = Object.fromEntries(secrets.map(({ header, value }) => [header, value]));
    const answer = await client.sendOnce({
      ...first,
      ...{ url, headers: { ...first.headers, ...secretHeaders } },
      answerBytesMax: JOB_ANSWER_BYTES_MAX,
    });
    const { location } = answer.headers;
    const mayFollow = first.method === 'GET' || first.method === 'HEAD';
    const isElsewhere = answer.status >= 300 && answer.status < 400 && location !== undefined;
    if (!mayFollow || !isElsewhere || left === 0) return readAnswer(answer, secrets);
    url = urlOf(new URL(location, url).href);
  }
}

function readAnswer({ status, headers, body }: WebAnswer, secrets: readonly Secret[]): Answer {
  const strike = (text: string): string =>
    secrets.reduce((left, { value }) => left.replaceAll(value, '•••'), text);
  const text = strike(body.toString());
  const type = headers['content-type'] ?? '';
  return {
    status,
    headers: JSON.parse(strike(JSON.stringify(headers))) as Answer['headers'],
    body: /[/+]json\b/i.test(type) ? jsonOf(text) : text,
  };
}

function jsonOf(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
