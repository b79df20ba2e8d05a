/**
 * HTTP requests of a script. Redirects of reading requests are followed. Secrets come from this
 * machine's `secrets.yaml`, go only to the addresses listed there, and are masked in the response.
 */
import { isDeepStrictEqual } from 'node:util';
import { tryOr } from '../../core/errors.js';
import { onAbort } from '../../core/listeners.js';
import type { WebClient, WebRequest, WebResponse } from '../../node/net/webClient.js';
import { JOB_HTTP_RESPONSE_BYTES_MAX, JOB_REDIRECTS_MAX } from '../model/limits.js';
import { maskValues } from '../model/output.js';
import { resolveSecretHeaders } from './secrets.js';
import {
  badArgumentError,
  MaskedData,
  StepFailure,
  expectDurationMs,
  expectObject,
  expectText,
} from './stepArguments.js';
import type { WorkerContext } from './workerContext.js';
import { GOOGLE_KEY, maskedValue } from '../../core/text/secretPatterns.js';

interface Request extends Pick<WebRequest, 'method' | 'url' | 'headers' | 'body' | 'signal'> {
  /** The names of secrets, by header. */
  readonly secret: Readonly<Record<string, unknown>>;
}

/** Sends a script's HTTP request. `key` is its idempotency key. Throws `StepFailure`. */
export async function runHttpStep(
  [method, url, given]: readonly unknown[],
  key: string,
  worker: WorkerContext,
  signal: AbortSignal,
): Promise<unknown> {
  const { network, clock } = worker.context;
  const { check = true, timeout, ...options } = expectObject(given, 'the options of job.http');
  const timeoutMs = timeout === undefined ? null : expectDurationMs(timeout);
  const request = buildRequest(
    expectText(method, 'a method').toUpperCase(),
    expectUrl(url),
    options,
    key,
  );
  const client = await network.webClient();
  const stopped = new AbortController();
  // Without a reason, Node would make an error with a stack for each request.
  const stop = (): void => stopped.abort('ended');
  const forgetSignal = onAbort(signal, stop);
  let cancelTimeout = (): void => undefined;
  // An aborted request fails only once it has a connection, which can take longer than `timeout`.
  const timedOut = new Promise<never>((_, reject) => {
    if (timeoutMs === null) return;
    const message = `${request.method} ${request.url.host} took too long`;
    cancelTimeout = clock.after(timeoutMs, () =>
      reject(new StepFailure({ name: 'HttpError', message })),
    );
  });
  try {
    signal.throwIfAborted();
    const sent = sendWithRedirects(client, { ...request, signal: stopped.signal }, worker);
    const response = await Promise.race([sent, timedOut]);
    const { status } = response;
    if (check === false || (status >= 200 && status < 300)) return response;
    const message = `${request.method} ${request.url.host} was answered with ${status}`;
    throw new StepFailure({ name: 'HttpError', message, ...response });
  } finally {
    forgetSignal();
    cancelTimeout();
    stop();
    client.close();
  }
}

function expectUrl(url: unknown): URL {
  const text = expectText(url, 'an address');
  if (URL.canParse(text) && /^https?:/i.test(text)) return new URL(text);
  throw badArgumentError(`not an address of the web: ${text}`);
}

function buildRequest(
  method: string,
  url: URL,
  { headers = {}, body, query, secret }: Readonly<Record<string, unknown>>,
  key: string,
): Request {
  for (const [name, value] of Object.entries(expectObject(query, 'query'))) {
    url.searchParams.set(name, String(value));
  }
  const allHeaders: Record<string, string> = {};
  if (method !== 'GET' && method !== 'HEAD') allHeaders['idempotency-key'] = key;
  const isText = typeof body === 'string';
  if (body !== undefined) allHeaders['content-type'] = isText ? 'text/plain' : 'application/json';
  for (const [name, value] of Object.entries(expectObject(headers, 'headers'))) {
    allHeaders[name.toLowerCase()] = String(value);
  }
  return {
    ...{ method, url, headers: allHeaders, secret: expectObject(secret, 'secret') },
    ...(body !== undefined && { body: Buffer.from(isText ? body : JSON.stringify(body)) }),
  };
}

interface Response {
  readonly status: number;
  readonly headers: unknown;
  readonly body: unknown;
}

async function sendWithRedirects(
  client: WebClient,
  first: Request,
  { context, secretValues }: WorkerContext,
): Promise<Response> {
  let { url } = first;
  for (let left = JOB_REDIRECTS_MAX; ; left--) {
    const secrets = resolveSecretHeaders(first.secret, url, context.env);
    const secretHeaders = Object.fromEntries(secrets.map(({ header, value }) => [header, value]));
    const response = await client.sendOnce({
      ...first,
      ...{ url, headers: { ...first.headers, ...secretHeaders } },
      answerBytesMax: JOB_HTTP_RESPONSE_BYTES_MAX,
    });
    const { location } = response.headers;
    const mayFollow = first.method === 'GET' || first.method === 'HEAD';
    const isRedirect = response.status >= 300 && response.status < 400 && location !== undefined;
    if (!mayFollow || !isRedirect || left === 0)
      return readResponse(response, [...secrets.map(({ value }) => value), ...secretValues]);
    url = expectUrl(new URL(location, url).href);
  }
}

function readResponse({ status, headers, body }: WebResponse, values: readonly string[]): Response {
  const read = (text: string, isJson: boolean): unknown => {
    const parse = (each: string): unknown =>
      isJson ? tryOr(each, (): unknown => JSON.parse(each)) : each;
    // The response is recorded. Many public pages have a key of Google's, and a script may save the page.
    const shown = maskedValue(parse(maskValues(text, values)), GOOGLE_KEY);
    return isDeepStrictEqual(shown, parse(text)) ? shown : new MaskedData(shown);
  };
  return {
    status,
    headers: read(JSON.stringify(headers), true),
    body: read(body.toString(), /[/+]json\b/i.test(headers['content-type'] ?? '')),
  };
}
