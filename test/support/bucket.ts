/** An S3 bucket in memory, on a free loopback port. It accepts any credentials. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

type Answer = (response: ServerResponse) => unknown;

export class Bucket {
  readonly files = new Map<string, Buffer>();
  /** Answers every request instead, while it is set. */
  refuse: Answer | null = null;
  private readonly server = createServer(
    (request, response) => void this.answer(request, response),
  );

  static async open(): Promise<Bucket> {
    const bucket = new Bucket();
    bucket.server.listen(0, '127.0.0.1');
    await once(bucket.server, 'listening');
    return bucket;
  }

  get address(): string {
    const { port } = this.server.address() as AddressInfo;
    return `s3://notes?endpoint=http://127.0.0.1:${port}`;
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const pieces: Buffer[] = [];
    for await (const piece of request) pieces.push(piece as Buffer);
    if (this.refuse !== null) return void this.refuse(response);
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://localhost');
    const name = pathname.replace(/^\/notes\/?/, '');
    const content = this.files.get(name);
    if (searchParams.has('list-type')) response.end(this.listed(searchParams.get('prefix') ?? ''));
    else if (request.method === 'PUT') {
      const body = Buffer.concat(pieces);
      this.files.set(name, body);
      response.writeHead(200, { etag: `${body.length}` }).end();
    } else if (request.method === 'DELETE')
      response.writeHead(204).end(String(this.files.delete(name)));
    else if (content === undefined) response.writeHead(request.method === 'POST' ? 501 : 404).end();
    else response.end(content);
  }

  private listed(prefix: string): string {
    const found = [...this.files].filter(([name]) => name.startsWith(prefix));
    const entries = found.map(
      ([name, { length }]) =>
        `<Contents><Key>${name}</Key><Size>${length}</Size><ETag>${length}</ETag></Contents>`,
    );
    return `<ListBucketResult>${entries.join('')}</ListBucketResult>`;
  }
}
