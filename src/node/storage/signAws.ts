/** Signs requests to S3 ("Authenticating Requests: AWS Signature Version 4", Amazon S3 API reference). */
import { hash, createHmac } from 'node:crypto';
import type { AwsCredentials } from './awsConfig.js';

export interface AwsRequest {
  readonly method: string;
  readonly host: string;
  /** As `encodePath` makes it. */
  readonly path: string;
  readonly query: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

/** Amazon encodes more characters than JavaScript does. */
function encode(text: string): string {
  const hex = (char: string): string => `%${char.charCodeAt(0).toString(16).toUpperCase()}`;
  return encodeURIComponent(text).replace(/[!'()*]/g, hex);
}

export function encodePath(path: string): string {
  return path.split('/').map(encode).join('/');
}

/** Encodes a query string with its parameters sorted, as the signature requires. */
export function encodeQuery(query: AwsRequest['query']): string {
  const pairs = Object.entries(query).map(([name, value]) => `${encode(name)}=${encode(value)}`);
  return pairs.sort().join('&');
}

/** Returns the headers to send. */
export function signAws(
  { method, host, path, query, body }: AwsRequest,
  { accessKeyId, secretAccessKey, sessionToken }: AwsCredentials,
  region: string,
  now: Date,
): Readonly<Record<string, string>> {
  const time = now.toISOString().replace(/[-:]|\.\d+/g, '');
  const headers: Record<string, string> = {
    host,
    'x-amz-content-sha256': sha256(body),
    'x-amz-date': time,
    ...(sessionToken !== undefined && { 'x-amz-security-token': sessionToken }),
  };
  const names = Object.keys(headers).join(';');
  const lines = Object.entries(headers).map(([name, value]) => `${name}:${value}\n`);
  const request = [method, path, encodeQuery(query), lines.join(''), names, sha256(body)];
  const day = time.slice(0, 8);
  const scope = [day, region, 's3', 'aws4_request'];
  const text = ['AWS4-HMAC-SHA256', time, scope.join('/'), sha256(request.join('\n'))].join('\n');
  let key: string | Buffer = `AWS4${secretAccessKey}`;
  for (const part of scope) key = hmac(key, part);
  const credential = `Credential=${accessKeyId}/${scope.join('/')}`;
  const signature = `Signature=${hmac(key, text).toString('hex')}`;
  const authorization = `AWS4-HMAC-SHA256 ${credential},SignedHeaders=${names},${signature}`;
  return { ...headers, authorization };
}

function sha256(of: string | Uint8Array): string {
  return hash('sha256', of, 'hex');
}

function hmac(key: string | Buffer, text: string): Buffer {
  return createHmac('sha256', key).update(text).digest();
}
