/** Files in a bucket of Amazon S3, or of another service with the same interface. */
import { hash } from 'node:crypto';
import { STATUS_CODES } from 'node:http';
import { utf8 } from '../../core/bytes.js';
import { slicesOf } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { STORED_FILE_BYTES_MAX } from '../../core/limits.js';
import type {
  Environment,
  ConditionalWrites,
  FileStorage,
  NamedBytes,
  StoredFile,
  StoredTags,
} from '../../core/ports.js';
import { WebClient, type WebResponse } from '../net/webClient.js';
import { LOGIN_REFUSED_REASON } from '../../core/retry.js';
import type { AwsConfig, AwsCredentials } from './awsConfig.js';
import { checkStoredName, foldersOf, nameTakenError } from './names.js';
import { encodePath, encodeQuery, signAws } from './signAws.js';
import { mapConcurrent } from '../../core/pool.js';
import type { RequestPause } from '../net/requestPause.js';
import { serverWords } from '../net/serverWords.js';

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
/** Errors that ask for the same request again, though their status doesn't say so. */
const TEMPORARY_FAULTS = /^(InternalError|OperationAborted|RequestTimeout|SlowDown)$/;
/** Errors of a request that was sent to the wrong region, or signed for it. */
const REGION_FAULTS =
  /^(AuthorizationHeaderMalformed|IllegalLocationConstraint|InvalidRegion|(Permanent|Temporary)Redirect)/;

interface S3Request {
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
  /** Makes a write fail if the file exists. */
  readonly isConditional?: boolean;
}

export class S3Storage implements FileStorage {
  readonly conditional: ConditionalWrites = {
    isAtomic: false,
    create: (files) => this.create(files),
    timeMs: async () => this.web.serverTimeMs(),
  };
  private readonly web: WebClient;
  private readonly root: string;
  private region: string;
  /** True once the service has refused a write for its condition. */
  private refusesConditions = false;
  private credentials: Promise<AwsCredentials> | null = null;

  constructor(
    private readonly place: S3Location,
    private readonly config: AwsConfig,
    pause?: RequestPause,
    env?: Environment,
  ) {
    this.root = place.folder === '' ? '' : `${place.folder}/`;
    this.region = config.region ?? 'us-east-1';
    const authorityHint = 'AWS_CA_BUNDLE=FILE';
    this.web = new WebClient(
      { env, tls: { authorities: config.authorities(), authorityHint } },
      pause,
    );
  }

  activity(): number {
    return this.web.arrivedBytes;
  }

  /** A request lists at most 1,000 files. */
  async list(prefix: string): Promise<readonly StoredFile[]> {
    if (prefix !== '') checkStoredName(prefix);
    const below = this.root + (prefix === '' ? '' : `${prefix}/`);
    const files: StoredFile[] = [];
    const asked = new Set<string>();
    for (let page: S3Request['query']; ;) {
      const query = { 'list-type': '2', prefix: below, ...page };
      const answer = await this.send('GET', '', { query });
      if (answer.status !== 200) throw this.refused(answer);
      const xml = answer.body.toString('utf8');
      // The login page of a network, or the service's web console, must not pass as an empty bucket.
      if (!xml.includes('<ListBucketResult')) throw this.badListing();
      let key = '';
      for (const [, entry = ''] of xml.matchAll(/<Contents>(.*?)<\/Contents>/gs)) {
        key = element(entry, 'Key') ?? '';
        // Web consoles store a folder as an empty object.
        if (key.endsWith('/')) continue;
        const size = Number(element(entry, 'Size'));
        files.push({ name: key.slice(this.root.length), size, tag: element(entry, 'ETag') ?? '' });
      }
      if (element(xml, 'IsTruncated') !== 'true') break;
      const token = element(xml, 'NextContinuationToken');
      if (asked.has(token ?? key)) throw this.badListing();
      asked.add(token ?? key);
      // A service that has only the first version of "ListObjects" gives no token.
      page = token === undefined ? { marker: key } : { 'continuation-token': token };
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

  async put(files: readonly NamedBytes[], only?: 'new'): Promise<StoredTags> {
    for (const [name] of files) checkStoredName(name);
    const tags = new Map<string, string>();
    for (const [name, body] of files) {
      const isConditional = only === 'new' && !this.refusesConditions;
      let answer = await this.send('PUT', name, { body, isConditional });
      if (isConditional && [409, 412].includes(answer.status)) throw nameTakenError(name);
      // A service without conditional writes must still be able to sync.
      if (isConditional && [400, 501].includes(answer.status)) {
        this.refusesConditions = true;
        answer = await this.send('PUT', name, { body });
      }
      if (answer.status !== 200) throw this.refused(answer);
      if (answer.headers.etag !== undefined) tags.set(name, answer.headers.etag);
    }
    return tags;
  }

  /**
   * "How to prevent object overwrites with conditional writes", Amazon S3 user guide. 412 says that
   * the file exists, and 409 that another request for it came between.
   */
  private async create(files: readonly NamedBytes[]): Promise<readonly StoredFile[] | null> {
    for (const [name] of files) checkStoredName(name);
    for (const [at, [name, body]] of files.entries()) {
      const answer = await this.send('PUT', name, { body, isConditional: true });
      if (answer.status === 501) {
        throw new WnError('unreachable', 'the service has no conditional writes', {
          details: { reason: 'no_conditions' },
        });
      }
      if (![200, 409, 412].includes(answer.status)) throw this.refused(answer);
      if (at === 0 && answer.status !== 200) return null;
    }
    return this.list(foldersOf(files.map(([name]) => name))[0]!);
  }

  async delete(names: readonly string[]): Promise<void> {
    names.forEach(checkStoredName);
    for (const some of slicesOf(names, S3_DELETED_FILES_MAX)) {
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
    const answer = await this.send('POST', '', { query: { delete: '' }, body });
    if ([400, 405, 501].includes(answer.status)) return false;
    if (answer.status !== 200 || codeOf(answer) !== undefined) throw this.refused(answer);
    return true;
  }

  async close(): Promise<void> {
    this.web.close();
  }

  /** `name`: '' for the bucket itself. Corrects the region and renews the credentials, once each. */
  private async send(method: string, name: string, request: S3Request = {}): Promise<WebResponse> {
    for (let [isMoved, isRenewed] = [false, false]; ;) {
      const loading = (this.credentials ??= this.config.credentials());
      const credentials = await loading.catch((error: unknown) => {
        this.credentials = null;
        throw error;
      });
      const { region } = this;
      const answer = await this.sendSigned(method, name, request, credentials);
      if (answer.status < 300) return answer;
      const named = regionNamedIn(answer) ?? region;
      if (named !== region && !isMoved) {
        isMoved = true;
        this.region = named;
      } else if (codeOf(answer) === 'ExpiredToken' && !isRenewed) {
        // The keys of a role may last only 15 minutes, and a first sync can take longer.
        isRenewed = true;
        if (this.credentials === loading) this.credentials = null;
      } else return answer;
    }
  }

  private sendSigned(
    method: string,
    name: string,
    { query = {}, body, isConditional = false }: S3Request,
    credentials: AwsCredentials,
  ): Promise<WebResponse> {
    const { protocol, host, path } = this.locate(name === '' ? '' : this.root + name);
    const request = { method, host, path, query, body: body ?? new Uint8Array() };
    return this.web.send({
      method,
      url: new URL(`${protocol}//${host}${path}?${encodeQuery(query)}`),
      headers: {
        // "DeleteObjects" demands this checksum, and so does each upload under Object Lock.
        ...(body && { 'Content-MD5': hash('md5', body, 'base64') }),
        ...(isConditional && { 'If-None-Match': '*' }),
        ...signAws(request, credentials, this.region, new Date()),
      },
      ...(body !== undefined && { body }),
      answerBytesMax: STORED_FILE_BYTES_MAX,
      // "DeleteObjects" reports errors with status 200.
      isBusy: (answer) =>
        (answer.status >= 400 || method === 'POST') && TEMPORARY_FAULTS.test(codeOf(answer) ?? ''),
    });
  }

  /**
   * Returns the URL parts for an object. Amazon prefers the bucket in the host name, but its
   * certificate doesn't cover bucket names with a dot, so those go in the path.
   */
  private locate(key: string): Pick<URL, 'host' | 'protocol'> & { readonly path: string } {
    const { bucket } = this.place;
    const { endpoint, isVirtualHosted } = this.config;
    const suffix = this.region.startsWith('cn-') ? '.cn' : '';
    const base = parseEndpoint(endpoint ?? `https://s3.${this.region}.amazonaws.com${suffix}`);
    const inHost = isVirtualHosted ?? (endpoint === null && !bucket.includes('.'));
    const { host, protocol, pathname } = base;
    const folder = pathname.replace(/\/+$/, '');
    return inHost
      ? { protocol, host: `${bucket}.${host}`, path: encodePath(`${folder}/${key}`) }
      : { protocol, host, path: encodePath(`${folder}/${bucket}/${key}`.replace(/\/$/, '')) };
  }

  private badListing(): WnError {
    const { host } = this.locate('');
    return new WnError('unreachable', `${host} sends no valid list of ${this.place.bucket}`, {
      safe: 'nothing is lost',
      hint: 'check that the endpoint is that of the S3 API, and that this network needs no login',
      details: { host },
    });
  }

  private refused(answer: WebResponse): WnError {
    const { bucket } = this.place;
    const { host } = this.locate('');
    const code = codeOf(answer) ?? `${answer.status} ${STATUS_CODES[answer.status] ?? ''}`.trim();
    if (code === 'NoSuchBucket') {
      return new WnError('not_found', `${host} has no bucket ${bucket}`, {
        safe: 'nothing was exchanged',
        hint: `correct the address, or make it: aws s3 mb s3://${bucket}`,
      });
    }
    if (code === 'RequestTimeTooSkewed') {
      return new WnError('clock', `${host} finds the clock of this machine wrong`, {
        safe: 'nothing was exchanged',
        hint: 'set the clock, then run the same command again',
      });
    }
    if (REGION_FAULTS.test(code)) {
      return new WnError('unreachable', `${host} refuses the region ${this.region}: ${code}`, {
        safe: 'nothing is lost',
        hint: 'name the bucket’s region in AWS_REGION, or in the address with region=NAME',
        details: { host },
      });
    }
    const said = serverWords(element(answer.body.toString('utf8', 0, 4_096), 'Message') ?? '');
    const why = said === '' ? code : `${code} (${said})`;
    if (LOGIN_FAULTS.test(code)) {
      return new WnError('denied', `${host} refuses the AWS credentials for ${bucket}: ${why}`, {
        safe: 'nothing is lost',
        hint: /Token|KeyId|Signature/.test(code)
          ? 'the keys are wrong or have expired: run aws configure, or log in again'
          : 'they need s3:ListBucket, GetObject, PutObject and DeleteObject there',
        details: { host, reason: LOGIN_REFUSED_REASON },
      });
    }
    // Ceph and MinIO have quotas for buckets. MinIO answers 507 if its disks are full.
    const full = code.endsWith('QuotaExceeded') ? 'quota' : answer.status === 507 && 'disk';
    return new WnError('unreachable', `${host} refuses a request for ${bucket}: ${why}`, {
      safe: 'nothing is lost',
      hint: 'run the same command again, and check the endpoint if it goes on',
      details: { host, reason: 'request_refused', ...(full && { full }) },
    });
  }
}

function parseEndpoint(text: string): URL {
  if (/^https?:\/\//i.test(text) && URL.canParse(text)) return new URL(text);
  throw new WnError('usage', `not the address of an S3 service: ${text}`, {
    safe: 'nothing was exchanged',
    hint: 'correct the endpoint or the region, as in AWS_ENDPOINT_URL=https://s3.example.com',
  });
}

/** Amazon names the bucket's region in a header. Garage and MinIO name it in the error's body. */
function regionNamedIn(answer: WebResponse): string | undefined {
  const xml = REGION_FAULTS.test(codeOf(answer) ?? '') ? answer.body.toString('utf8') : '';
  const region =
    answer.headers['x-amz-bucket-region'] ??
    element(xml, 'Region') ??
    /expecting '(.*?)'/.exec(element(xml, 'Message') ?? '')?.[1];
  // The region becomes part of Amazon's host name, so it must not be able to name another host.
  return typeof region === 'string' && /^[\w-]+$/.test(region) ? region : undefined;
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  apos: "'",
  gt: '>',
  lt: '<',
  quot: '"',
};

/** The text of an XML element; undefined if there is none. */
function element(xml: string, name: string): string | undefined {
  const text = new RegExp(`<${name}>(.*?)</${name}>`, 's').exec(xml)?.[1];
  return text?.replace(
    /&(amp|apos|gt|lt|quot|#\d+|#x[\da-fA-F]+);/g,
    (_all, entity: string) =>
      ENTITIES[entity] ?? String.fromCharCode(Number(`0${entity.slice(1)}`)),
  );
}

function codeOf({ body }: WebResponse): string | undefined {
  return element(body.toString('utf8', 0, 4_096), 'Code');
}
