/** A bucket that can’t be reached, or refuses. The hints lead to an exchange. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { once } from 'node:events';
import { connect } from 'node:net';
import { STORED_FILE_BYTES_MAX } from '../../../src/core/limits.js';
import { expectFollowed } from '../../commands/followHints.js';
import { Bucket } from '../../support/bucket.js';
import { httpProxy } from '../../support/httpproxy.js';
import { alone } from './alone.js';

describe('a hint on a bucket', () => {
  it('leads from an address where nothing answers to the right one', () =>
    alone(async (desk) => {
      const bucket = await Bucket.open();
      // Bound, but it doesn't listen: nobody else can get this port meanwhile.
      const holder = connect(Number(bucket.address.split(':').at(-1)), '127.0.0.1');
      await once(holder, 'connect');
      Object.assign(desk.env, { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' });
      try {
        await expectFollowed(desk, [
          [`remote add bucket ${bucket.address.replace(/\d+$/, String(holder.localPort))}`],
          [
            'sync',
            /is the address right/,
            () => desk.ok('remote', 'add', 'bucket', bucket.address),
          ],
        ]);
      } finally {
        holder.destroy();
        bucket.close();
      }
    }));

  it('leads into a bucket', async () => {
    const bucket = await Bucket.open();
    const refusal =
      (status: number, code: string, headers = {}) =>
      () => {
        bucket.refuse = (response) =>
          response.writeHead(status, headers).end(`<Error><Code>${code}</Code></Error>`);
      };
    const accept = (): void => void (bucket.refuse = null);
    const proxy = await httpProxy({ status: 403 });
    let env: Record<string, string> = {};
    const through = (url: string) => () => void (env['http_proxy'] = url);
    const exempt = (): void => void (env['no_proxy'] = '127.0.0.1');
    const proxied = (): void => void delete env['no_proxy'];
    try {
      await alone((desk) =>
        expectFollowed(desk, [
          () => void (env = desk.env),
          [`remote add bucket ${bucket.address}`],
          () => desk.write('../.aws/config', '[default]\ncredential_process = /bin/false\n'),
          [
            'sync',
            /correct ~\/\.aws\/config/,
            () => {
              const keys = 'aws_access_key_id = id\naws_secret_access_key = secret\n';
              desk.write('../.aws/config', `[default]\n${keys}`);
            },
          ],
          () => desk.remove('../.aws'),
          // An AWS CLI of this machine would ask a cloud's metadata service for a role.
          () =>
            void Object.assign(desk.env, { PATH: desk.root, AWS_EC2_METADATA_DISABLED: 'true' }),
          [
            'sync',
            /set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY/,
            () => {
              desk.env['AWS_ACCESS_KEY_ID'] = 'id';
              desk.env['AWS_SECRET_ACCESS_KEY'] = 'secret';
            },
          ],
          refusal(404, 'NoSuchBucket'),
          ['sync', /aws s3 mb s3:\/\/notes/, accept],
          refusal(403, 'RequestTimeTooSkewed'),
          ['sync', /set the clock/, accept],
          refusal(400, 'AuthorizationHeaderMalformed'),
          ['sync', /region in AWS_REGION/, accept],
          () => void (bucket.refuse = (response) => response.end('<html>')),
          ['sync', /that of the S3 API/, accept],
          refusal(403, 'InvalidAccessKeyId'),
          ['sync', /the keys are wrong/, accept],
          refusal(403, 'QuotaExceeded'),
          ['sync', /have the quota raised/, accept],
          refusal(400, 'Odd'),
          ['sync', /run the same command again/, accept],
          () => {
            const large = Buffer.alloc(STORED_FILE_BYTES_MAX + 1);
            bucket.refuse = (response) => response.end(large);
          },
          ['sync', /is the address that of a storage of wn\?/, accept],
          refusal(503, 'SlowDown'),
          ['sync', /again in a few minutes/, accept],
          refusal(503, 'SlowDown', { 'Retry-After': 90 }),
          [
            'sync',
            /again after that time/,
            async () => {
              accept();
              assert.notEqual((await desk.run('sync')).exit, 0, 'the pause holds for all commands');
              writeFileSync(join(desk.folder, '.wn/remotes/bucket.pause'), String(Date.now()));
            },
          ],
          () => void (bucket.refuse = (response) => response.destroy()),
          ['sync', /run the same command again/, accept],
          refusal(403, 'AccessDenied'),
          ['sync', /they need s3:ListBucket/, accept],
          refusal(403, 'AccessDenied'),
          () => desk.run('sync'),
          [
            'schedule run',
            /to try now: wn sync bucket/,
            () => {
              accept();
              return 'sync bucket';
            },
          ],
          proxied,
          through('http://[::'),
          ['sync', /as in HTTPS_PROXY=/, through('')],
          through(`socks5://127.0.0.1:${proxy.port}`),
          ['sync', /NO_PROXY=127\.0\.0\.1/, exempt],
          proxied,
          through(`http://127.0.0.1:${proxy.port}`),
          ['sync', /check HTTPS_PROXY and HTTP_PROXY; .*NO_PROXY=127\.0\.0\.1/, exempt],
        ]),
      );
    } finally {
      proxy.close();
      bucket.close();
    }
  });
});
