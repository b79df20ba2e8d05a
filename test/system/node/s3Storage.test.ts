import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { WnError } from '../../../src/core/errors.js';
import type { FileStorage } from '../../../src/core/ports.js';
import { readAwsConfig } from '../../../src/node/storage/awsConfig.js';
import { openFileStorage } from '../../../src/node/storage/openFileStorage.js';
import { signAws } from '../../../src/node/storage/signAws.js';
import { bytes, rejects } from '../../conform/expect.js';
import { describeFileStorage } from '../../conform/filestorage.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { s3Server, whyNoS3Server, type S3Server } from '../support/s3server.js';
import { skip } from '../../support/skip.js';
import { storageOptions } from '../support/storageoptions.js';

type Env = Readonly<Record<string, string>>;

function open(env: Env, folder: string): FileStorage {
  return openFileStorage(
    { kind: 's3', bucket: 'notes', folder, endpoint: null, region: null },
    storageOptions(env),
  );
}

describe('an S3 server', function () {
  let folder: string;
  let server: S3Server | undefined;
  let count = 0;

  before(async function () {
    const why = whyNoS3Server();
    if (why !== null) skip(this, why);
    folder = tempFolder();
    server = await s3Server(folder);
  });
  after(async () => {
    if (server === undefined) return;
    await server.stop();
    removeFolder(folder);
  });

  describeFileStorage('a bucket', async () => {
    const { env } = server!;
    const name = `copies/${++count}`;
    return {
      storage: open(env, name),
      open: async () => open(env, name),
      dispose: () => Promise.resolve(),
    };
  });

  it('lists and deletes more files than fit into one request', async () => {
    const storage = open(server!.env, 'many');
    const names = Array.from({ length: 1_050 }, (_, index) => `w/a/${10_000 + index}`);
    await storage.put(names.map((name) => [name, bytes('x')] as const));
    assert.deepEqual(
      (await storage.list('w')).map(({ name }) => name),
      names,
    );
    await storage.delete(names.slice(1));
    assert.deepEqual(
      (await storage.list('w')).map(({ name }) => name),
      names.slice(0, 1),
    );
  });
});

describe('S3', () => {
  let server: Server;
  let endpoint: string;
  let requests: string[];
  let answer: (request: IncomingMessage, response: ServerResponse) => unknown;
  const keys = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 's3cret', HOME: '/nowhere' };

  beforeEach(async () => {
    requests = [];
    server = createServer((request, response) => {
      const [, region] = /Credential=id\/\d+\/([^/]+)/.exec(request.headers.authorization!) ?? [];
      requests.push(`${request.method} ${region} ${request.headers.host} ${request.url}`);
      answer(request, response);
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
    endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  afterEach(async () => {
    server.closeAllConnections();
    server.close();
    await once(server, 'close');
  });

  const failure = async (status: number, code: string, headers = {}): Promise<WnError> => {
    answer = (_request, response) =>
      response.writeHead(status, headers).end(`<Error><Code>${code}</Code></Error>`);
    const storage = open({ ...keys, AWS_ENDPOINT_URL: endpoint }, '');
    const error: unknown = await storage.get('w/a/1').catch((error: unknown) => error);
    assert(error instanceof WnError, String(error));
    assert.doesNotMatch(`${error.message} ${error.hint} ${JSON.stringify(error)}`, /s3cret/);
    return error;
  };

  it('says what is wrong with a bucket, credentials or the clock', async () => {
    assert.match((await failure(404, 'NoSuchBucket')).hint ?? '', /aws s3 mb s3:\/\/notes/);
    assert.equal((await failure(403, 'SignatureDoesNotMatch')).code, 'denied');
    assert.equal((await failure(403, 'RequestTimeTooSkewed')).code, 'clock');
    assert.equal((await failure(503, 'SlowDown')).code, 'unreachable');
    assert.match((await failure(503, 'SlowDown', { 'Retry-After': 120 })).message, /wait 2 min/);
  });

  it('deletes files one by one where a service, such as Google’s, can’t delete several', async () => {
    answer = ({ method }, response) =>
      method === 'POST'
        ? response.writeHead(400).end('<Error><Code>NotImplemented</Code></Error>')
        : response.writeHead(204).end();
    await connect().delete(['w/a/1', 'w/a/2']);
    assert.deepEqual(requests.map((line) => line.replace(/ .* /, ' ')).sort(), [
      'DELETE /notes/team/w/a/1',
      'DELETE /notes/team/w/a/2',
      'POST /notes?delete=',
    ]);
    answer = (_request, response) =>
      response.end('<DeleteResult><Error><Code>AccessDenied</Code></Error></DeleteResult>');
    await rejects(connect().delete(['w/a/1', 'w/a/2']), 'denied');
  });

  const connect = (): FileStorage => open({ ...keys, AWS_ENDPOINT_URL: endpoint }, 'team');
  const fault = (code: string, more = ''): string => `<Error><Code>${code}</Code>${more}</Error>`;

  it('repeats a request after a temporary failure', async () => {
    for (const fail of [
      (response: ServerResponse) => response.writeHead(500).end(fault('InternalError')),
      (response: ServerResponse) => response.writeHead(503).end(fault('SlowDown')),
      (response: ServerResponse) => response.writeHead(400).end(fault('RequestTimeout')),
      (response: ServerResponse) => response.writeHead(400).end(fault('ExpiredToken')),
      (response: ServerResponse) => response.destroy(),
    ]) {
      requests = [];
      answer = (_request, response) => (requests.length === 1 ? fail(response) : response.end());
      await connect().put([['w/a/1', bytes('x')]]);
      assert.equal(requests.length, 2);
    }
  });

  it('takes the region from the body of an error, for requests that run together too', async () => {
    for (const named of [
      '<Region>garage</Region>',
      '<Message>expecting &#39;garage&#39;</Message>',
    ]) {
      answer = ({ headers }, response) =>
        headers.authorization?.includes('/garage/s3/') === true
          ? response.end('content')
          : response.writeHead(400).end(fault('AuthorizationHeaderMalformed', named));
      const storage = connect();
      const found = await Promise.all([storage.get('w/a/1'), storage.get('w/a/2')]);
      assert.deepEqual(found.map(String), ['content', 'content']);
    }
    const odd = await failure(301, 'PermanentRedirect', { 'x-amz-bucket-region': 'a.b/' });
    assert.match(odd.message, /refuses the region us-east-1/);
  });

  it('lists all files of a service without tokens, and takes no other page for a list', async () => {
    const page = (key: string, isTruncated: boolean): string =>
      `<ListBucketResult><IsTruncated>${isTruncated}</IsTruncated><Contents><Key>team/w/</Key></Contents>` +
      `<Contents><Key>team/${key}</Key><Size>1</Size></Contents></ListBucketResult>`;
    answer = ({ url }, response) =>
      response.end(url?.includes('marker=team%2Fw%2F1') ? page('w/2', false) : page('w/1', true));
    assert.deepEqual(
      (await connect().list('w')).map(({ name }) => name),
      ['w/1', 'w/2'],
    );
    for (const text of [page('w/1', true), '<html>Log in</html>']) {
      answer = (_request, response) => response.end(text);
      await assert.rejects(connect().list('w'), /sends no valid list/);
    }
  });

  it('refuses an endpoint that is no URL', () =>
    rejects(open({ ...keys, AWS_ENDPOINT_URL: '127.0.0.1:9' }, '').list(''), 'usage'));

  it("asks again in the bucket's own region", async () => {
    answer = ({ headers }, response) =>
      headers.authorization?.includes('/eu-west-1/s3/') === true
        ? response.end('content')
        : response.writeHead(301, { 'x-amz-bucket-region': 'eu-west-1' }).end();
    const storage = open({ ...keys, AWS_ENDPOINT_URL: endpoint }, 'team');
    assert.equal(Buffer.from((await storage.get('w/a/1')) ?? []).toString(), 'content');
    await storage.get('w/a/2');
    assert.deepEqual(
      requests.map((line) => line.replace(/ 127\S+/, '')),
      [
        'GET us-east-1 /notes/team/w/a/1',
        'GET eu-west-1 /notes/team/w/a/1',
        'GET eu-west-1 /notes/team/w/a/2',
      ],
    );
  });
});

describe('a signature for S3', () => {
  it("is that of Amazon's example", () => {
    // "GET Bucket (List Objects)" in "Signature Calculations for the Authorization Header".
    const { authorization } = signAws(
      {
        ...{ method: 'GET', host: 'examplebucket.s3.amazonaws.com', path: '/' },
        ...{ query: { prefix: 'J', 'max-keys': '2' }, body: Buffer.of() },
      },
      {
        accessKeyId: 'AKIAIOSFODNN7EXAMPLE',
        secretAccessKey: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
      },
      'us-east-1',
      new Date('2013-05-24T00:00:00Z'),
    );
    const expected = '34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7';
    assert.equal(authorization?.split('Signature=')[1], expected);
  });
});

describe('the AWS configuration', () => {
  let home: string;
  beforeEach(() => {
    home = tempFolder();
    mkdirSync(join(home, '.aws'));
  });
  afterEach(() => removeFolder(home));

  const write = (name: string, ...lines: string[]): void =>
    writeFileSync(join(home, '.aws', name), `${lines.join('\n')}\n`);

  it('comes from the profile, unless the environment says otherwise', async () => {
    write(
      'config',
      ...['[default]', 'region = eu-west-1', '[profile team]', 'region=eu-central-1'],
      ...['services = r2', 's3 =', '  addressing_style = virtual', '[services r2]'],
      ...['s3 =', '  endpoint_url = https://r2.example'],
    );
    write(
      'credentials',
      ...['# keys', '[default]', 'aws_access_key_id = A', 'aws_secret_access_key = B='],
      ...['[team]', 'aws_access_key_id=C', 'aws_secret_access_key=D', 'aws_session_token=E'],
    );
    const own = readAwsConfig({ HOME: home });
    assert.equal(own.region, 'eu-west-1');
    assert.equal(own.endpoint, null);
    assert.deepEqual(await own.credentials(), { accessKeyId: 'A', secretAccessKey: 'B=' });
    const team = readAwsConfig({ HOME: home, AWS_PROFILE: 'team', AWS_REGION: 'auto' });
    assert.equal(team.region, 'auto');
    assert.equal(team.endpoint, 'https://r2.example');
    assert.equal(team.isVirtualHosted, true);
    const keys = { accessKeyId: 'C', secretAccessKey: 'D', sessionToken: 'E' };
    assert.deepEqual(await team.credentials(), keys);
  });

  it('asks a program for the keys, and the AWS CLI for those of a login', async () => {
    const script = (name: string): void =>
      writeFileSync(
        join(home, name),
        `#!/bin/sh\necho '{"Version": 1, "AccessKeyId": "'"$1$3"'", "SecretAccessKey": "S"}'\n`,
        { mode: 0o755 },
      );
    script('keys');
    script('aws');
    write('config', '[default]', `credential_process = ${home}/keys "of me"`);
    const env = { HOME: home, PATH: home };
    assert.equal((await readAwsConfig(env).credentials()).accessKeyId, 'of me');
    write('config', '[profile work]', 'sso_session = work');
    const work = readAwsConfig({ ...env, AWS_PROFILE: 'work' });
    assert.equal((await work.credentials()).accessKeyId, 'configure--format');
    const withoutCli = readAwsConfig({ ...env, PATH: join(home, '.aws') });
    await assert.rejects(withoutCli.credentials(), { hint: /install the AWS CLI/ });
  });

  it('leaves roles to the AWS CLI, also where keys are beside them', async () => {
    const script = `#!/bin/sh\necho '{"AccessKeyId": "'"$*"'", "SecretAccessKey": "S"}'\n`;
    writeFileSync(join(home, 'aws'), script, { mode: 0o755 });
    const idWith = async (env = {}): Promise<string> =>
      (await readAwsConfig({ HOME: home, PATH: home, ...env }).credentials()).accessKeyId;
    const ofCli = 'configure export-credentials --format process';
    assert.equal(await idWith(), ofCli);
    write('credentials', '[default]', 'aws_access_key_id = A', 'aws_secret_access_key = B');
    assert.equal(await idWith(), 'A');
    assert.equal(await idWith({ AWS_WEB_IDENTITY_TOKEN_FILE: 'token' }), ofCli);
    await assert.rejects(idWith({ AWS_ACCESS_KEY_ID: 'half' }), /AWS_SECRET_ACCESS_KEY is not/);
    write('config', '[default]', 'role_arn = arn:aws:iam::1:role/r', 'source_profile = default');
    assert.equal(await idWith(), ofCli);
  });

  it('is read in every spelling that the AWS tools accept', async () => {
    write(
      'other',
      ...['\uFEFF[profile default] # see [team]\r', '  Region: eu-west-1 ; Ireland\r', '  s3 =\r'],
      ...['    addressing_style = virtual', '  endpoint_url =', '    https://s3.example'],
      'aws_session_token = of other keys',
    );
    write(
      'credentials',
      ...['[DEFAULT]', 'AWS_SECRET_ACCESS_KEY: B#=', '[default]', '\tAWS_ACCESS_KEY_ID=A'],
    );
    const env = { HOME: home, PATH: home, AWS_CONFIG_FILE: '~/.aws/other' };
    const config = readAwsConfig({ ...env, AWS_CA_BUNDLE: '~/.aws/other' });
    assert.deepEqual(
      [config.region, config.endpoint, config.isVirtualHosted, config.authorities()?.length],
      ['eu-west-1', 'https://s3.example', true, 1],
    );
    assert.deepEqual(await config.credentials(), { accessKeyId: 'A', secretAccessKey: 'B#=' });
    const ignoring = readAwsConfig({ ...env, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' });
    assert.equal(ignoring.endpoint, null);
  });
});
