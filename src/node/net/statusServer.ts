/**
 * A small HTTP server for monitoring a daemon, with a few fixed paths for GET and HEAD. Of a
 * request, it reads only the path.
 */
import { createServer, type RequestListener } from 'node:http';
import { HTTP_HEAD_BYTES_MAX, HTTP_REQUEST_MS } from '../../core/limits.js';
import { LISTEN_FAILED_HINT, listenAt } from './listen.js';
import type { HostPort } from './tcp.js';

const HTTP_CONNECTIONS_MAX = 32;

export interface StatusResponse {
  readonly status: number;
  readonly type: string;
  readonly body: string;
}

export type StatusRoutes = Readonly<Record<string, () => StatusResponse | Promise<StatusResponse>>>;

export interface StatusServer {
  readonly place: HostPort;
  close(): Promise<void>;
}

/** Throws `usage` if it can't listen there. */
export async function serveStatus(place: HostPort, answers: StatusRoutes): Promise<StatusServer> {
  const server = createServer(
    {
      maxHeaderSize: HTTP_HEAD_BYTES_MAX,
      requestTimeout: HTTP_REQUEST_MS,
      headersTimeout: HTTP_REQUEST_MS,
      keepAliveTimeout: HTTP_REQUEST_MS,
    },
    answerBy(answers),
  );
  server.maxConnections = HTTP_CONNECTIONS_MAX;
  return {
    place: await listenAt(server, place, `${LISTEN_FAILED_HINT}: --http HOST:PORT`),
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
      }),
  };
}

function answerBy(answers: StatusRoutes): RequestListener {
  return (request, response) => {
    const path = (request.url ?? '').split('?', 1)[0] ?? '';
    const answer = Object.hasOwn(answers, path) ? answers[path] : undefined;
    const send = ({ status, type, body }: StatusResponse): void => {
      response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' });
      response.end(request.method === 'HEAD' ? undefined : body);
    };
    const say = (status: number, body: string): void =>
      send({ status, type: 'text/plain; charset=utf-8', body: `${body}\n` });
    if (request.method !== 'GET' && request.method !== 'HEAD') say(405, 'GET and HEAD only');
    else if (answer === undefined) say(404, 'not here');
    else Promise.resolve(answer()).then(send, () => say(500, 'failed'));
  };
}
