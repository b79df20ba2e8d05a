/** Files in a bucket of Amazon S3, or of another service with the same interface. */
import { createHash } from 'node:crypto';
import { STATUS_CODES } from 'node:http';
import { utf8 } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { STORED_FILE_BYTES_MAX } from '../../core/limits.js';
import type { FileStorage, StoredFile } from '../../core/ports.js';
import { WebClient, type WebResponse } from '../net/webClient.js';
import { LOGIN_REFUSED_REASON } from '../ssh/remoteCommand.js';
import type { AwsConfig, AwsCredentials } from './awsConfig.js';
import { checkStoredName } from './names.js';
import { encodePath, encodeQuery, signAws } from './signAws.js';
import { mapConcurrent } from '../../core/pool.js';

/** Most files that a request may delete ("DeleteObjects"). */
const S3_DELETED_FILES_MAX = 1_000;
/** Requests that delete a file each, where a service can't delete several together. */
const S3_DELETES_AT_ONCE_MAX = 8;

export interface S3Location {
  readonly bucket: string;
  /** The folder in the bucket, without slashes at its ends; '' for the whole bucket. */
  readonly folder: string;
}

/** Errors about credentials, by their codes ("Error responses", Amazon S3 API reference). */
const LOGIN_FAULTS =
  /^(AccessDenied|AllAccessDisabled|ExpiredToken|InvalidAccessKeyId|InvalidToken|SignatureDoesNotMatch|Unauthorized|Forbidden)/;

export class S3Storage implements FileStorage {
  private readonly web = new WebClient();
  private readonly root: string;
  private region: string;
  /** True once a response has corrected the region. This is followed only once, to avoid a loop. */
  private isMoved = false;
  private credentials: AwsCredentials | null = null;

  constructor(
    private readonly place: S3Location,
    private readonly config: AwsConfig,
  ) {
    this.root = place.folder === '' ? '' : `${place.folder}/`;
    this.region = config.region ?? 'us-east-1';
  }

  /** A request lists at most 1,000 files. */
  async list(prefix: string): Promise<readonly StoredFile[]> {
    if (prefix !== '') checkStoredName(prefix);
    const below = this.root + (prefix === '' ? '' : `${prefix}/`);
    const files: StoredFile[] = [];
    for (let token: string | undefined; ;) {
      const next = token === undefined ? {} : { 'continuation-token': token };
      const query = { 'list-type': '2', prefix: below, ...next };
      const answer = await this.send('GET', '', { query });
      if (answer.status !== 200) throw this.refused(answer);
      const xml = answer.body.toString('utf8');
      for (const [, entry = ''] of xml.matchAll(/<Contents>(.*?)<\/Contents>/gs)) {
        const name = element(entry, 'Key')?.slice(this.root.length) ?? '';
        const size = Number(element(entry, 'Size'));
        files.push({ name, size, tag: element(entry, 'ETag') ?? '' });
      }
      token = element(xml, 'NextContinuationToken');
      if (element(xml, 'IsTruncated') !== 'true' || token === undefined) break;
    }
    return files.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async get(name: string): Promise<Uint8Array | null> {
    checkStoredName(name);
    const answer = await this.send('GET', name);
    if (answer.status === 200) return answer.body;
    if (answer.status === 404 && codeOf(answer) !== 'NoSuchBucket') return null;
    throw this.refused(answer);
  }

  async put(files: readonly (readonly [name: string, bytes: Uint8Array])[]): Promise<void> {
    for (const [name] of files) checkStoredName(name);
    for (const [name, body] of files) {
      const answer = await this.send('PUT', name, { body });
      if (answer.status !== 200) throw this.refused(answer);
    }
  }

  async delete(names: readonly string[]): Promise<void> {
    names.forEach(checkStoredName);
    for (let from = 0; from < names.length; from += S3_DELETED_FILES_MAX) {
      const some = names.slice(from, from + S3_DELETED_FILES_MAX);
      if (some.length > 1 && (await this.deleteTogether(some))) continue;
      await mapConcurrent(S3_DELETES_AT_ONCE_MAX, some, async (name) => {
        const answer = await this.send('DELETE', name);
        const isGone = answer.status < 300 || answer.status === 404;
        if (!isGone || codeOf(answer) === 'NoSuchBucket') throw this.refused(answer);
      });
    }
  }

  /** "DeleteObjects", Amazon S3 API reference. False if the service lacks it, as Google's does. */
  private async deleteTogether(names: readonly string[]): Promise<boolean> {
    const keys = names.map((name) => `<Object><Key>${this.root}${name}</Key></Object>`);
    const body = utf8(`<Delete><Quiet>true</Quiet>${keys.join('')}</Delete>`);
    const headers = { 'Content-MD5': createHash('md5').update(body).digest('base64') };
    const answer = await this.send('POST', '', { query: { delete: '' }, body, headers });
    if ([400, 405, 501].includes(answer.status)) return false;
    if (answer.status !== 200 || codeOf(answer) !== undefined) throw this.refused(answer);
    return true;
  }

  close(): Promise<void> {
    this.web.close();
    return Promise.resolve();
  }

  /** `name`: '' for the bucket itself. */
  private async send(
    method: string,
    name: string,
    more: {
      readonly query?: Readonly<Record<string, string>>;
      readonly body?: Uint8Array;
      readonly headers?: Readonly<Record<string, string>>;
    } = {},
  ): Promise<WebResponse> {
    this.credentials ??= await this.config.credentials();
    const { query = {}, body } = more;
    const { protocol, host, path } = this.locate(name === '' ? '' : this.root + name);
    const request = { method, host, path, query, body: body ?? new Uint8Array() };
    const answer = await this.web.send({
      method,
      url: new URL(`${protocol}//${host}${path}?${encodeQuery(query)}`),
      headers: { ...more.headers, ...signAws(request, this.credentials, this.region, new Date()) },
      ...(body !== undefined && { body }),
      answerBytesMax: STORED_FILE_BYTES_MAX,
    });
    // Amazon tells the bucket's region to callers that looked for it in another one.
    const { 'x-amz-bucket-region': region } = answer.headers;
    if (answer.status < 300 || typeof region !== 'string' || this.isMoved) return answer;
    this.isMoved = true;
    this.region = region;
    return this.send(method, name, more);
  }

  /**
   * Returns the URL parts for an object. Amazon prefers the bucket in the host name, but its
   * certificate doesn't cover bucket names with a dot, so those go in the path.
   */
  private locate(key: string): Pick<URL, 'host' | 'protocol'> & { readonly path: string } {
    const { bucket } = this.place;
    const { endpoint, isVirtualHosted } = this.config;
    const suffix = this.region.startsWith('cn-') ? '.cn' : '';
    const base = new URL(endpoint ?? `https://s3.${this.region}.amazonaws.com${suffix}`);
    const inHost = isVirtualHosted ?? (endpoint === null && !bucket.includes('.'));
    const { host, protocol, pathname } = base;
    const folder = pathname.replace(/\/+$/, '');
    return inHost
      ? { protocol, host: `${bucket}.${host}`, path: encodePath(`${folder}/${key}`) }
      : { protocol, host, path: encodePath(`${folder}/${bucket}/${key}`.replace(/\/$/, '')) };
  }

  private refused(answer: WebResponse): WnError {
    const { bucket } = this.place;
    const { host } = this.locate('');
    const code = codeOf(answer) ?? `${answer.status} ${STATUS_CODES[answer.status] ?? ''}`.trim();
    if (code === 'NoSuchBucket') {
      return new WnError('not_found', `${host} has no bucket ${bucket}`, {
        hint: `nothing was exchanged; correct the address, or make it: aws s3 mb s3://${bucket}`,
      });
    }
    if (code === 'RequestTimeTooSkewed') {
      return new WnError('clock', `${host} finds the clock of this machine wrong`, {
        hint: 'nothing was exchanged; set the clock, then run the same command again',
      });
    }
    if (LOGIN_FAULTS.test(code)) {
      return new WnError('denied', `${host} refuses the AWS credentials for ${bucket}: ${code}`, {
        hint: 'nothing is lost; they need s3:ListBucket, GetObject, PutObject and DeleteObject there',
        details: { host, reason: LOGIN_REFUSED_REASON },
      });
    }
    return new WnError('unreachable', `${host} refuses a request for ${bucket}: ${code}`, {
      hint: 'nothing is lost; run the same command again, and check the endpoint if it goes on',
      details: { host },
    });
  }
}

/** The text of an XML element; undefined if there is none. */
function element(xml: string, name: string): string | undefined {
  const text = new RegExp(`<${name}>(.*?)</${name}>`, 's').exec(xml)?.[1];
  return text?.replace(/&(quot|#34|amp);/g, (_all, entity) => (entity === 'amp' ? '&' : '"'));
}

function codeOf({ body }: WebResponse): string | undefined {
  return element(body.toString('utf8', 0, 4_096), 'Code');
}
