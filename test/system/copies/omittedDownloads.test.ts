/** What a copy that leaves a folder out downloads from real storages. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { Machine, workspaceOfOne } from '../../commands/machine.js';
import { Bucket } from '../../support/bucket.js';
import { gitServer, whyNoGitServer } from '../../support/gitserver.js';
import { noise } from '../../support/noise.js';
import { skip } from '../../support/skip.js';

const PHOTO_BYTES = 400_000;
const ENV = {
  AWS_ACCESS_KEY_ID: 'a',
  AWS_SECRET_ACCESS_KEY: 'b',
  AWS_EC2_METADATA_DISABLED: 'true',
};

describe('a copy that leaves a folder out', () => {
  const sockets: Socket[] = [];
  const note = (message: unknown) => sockets.push((message as { socket: Socket }).socket);
  before(() => subscribe('net.server.socket', note));
  after(() => unsubscribe('net.server.socket', note));

  async function downloadsNoPhoto(work: () => Promise<unknown>): Promise<void> {
    const sent = () => sockets.reduce((sum, { bytesWritten }) => sum + bytesWritten, 0);
    const before = sent();
    await work();
    assert(sent() > before && sent() - before < PHOTO_BYTES, `${sent() - before} bytes`);
  }

  /** The first round makes temporary copies, and the second uses their summary. */
  async function checkJobs(desk: Machine, job: Machine, ticket: string): Promise<void> {
    await desk.ok('anchors', 'add', 'origin');
    for (const n of [1, 2]) {
      await downloadsNoPhoto(async () => {
        const { values } = await job.ok('set', 'a.md', 'n++', '--strong', '--ticket', ticket);
        assert.equal(values.n, n);
        await job.ok('new', `site/${n}.txt`, '--body', 'built', '--ticket', ticket);
      });
    }
    await downloadsNoPhoto(() => job.ok('show', 'site/logo.png', '--raw', '--ticket', ticket));
    await desk.ok('sync');
    assert(fs.existsSync(join(desk.folder, 'site/2.txt')));
  }

  async function check(
    open: (root: string) => Promise<{ address: string; close(): void | Promise<void> }>,
    decides = false,
  ) {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    const server = await open(desk.root);
    try {
      const [lap, ticket] = [new Machine(desk.root, 'lap'), join(desk.root, 'ticket')];
      for (const { env } of [desk, lap]) Object.assign(env, ENV, { HOME: desk.root });
      for (const n of [1, 2, 3]) desk.write(`photos/${n}.jpg`, noise(PHOTO_BYTES, n));
      desk.write('site/logo.png', noise(150_000, 4));
      await desk.ok('remote', 'add', 'origin', server.address);
      await desk.ok('sync', '-m', 'start');
      await desk.ok('invite', '--act', 'write,strong', '--out', ticket);
      if (decides) await checkJobs(desk, lap, ticket);
      await downloadsNoPhoto(() => lap.ok('join', ticket, lap.folder, '--without', 'photos'));
      assert(fs.existsSync(join(lap.folder, 'site/logo.png')));

      desk.write('photos/4.jpg', noise(PHOTO_BYTES, 5));
      await desk.ok('sync', '-m', 'another');
      lap.write('b.md', 'b\n');
      await downloadsNoPhoto(() => lap.ok('sync', '-m', 'b'));
      const copy = join(desk.root, 'copy');
      await downloadsNoPhoto(() => lap.ok('clone', server.address, copy, '--without', 'photos'));
      await lap.ok('fsck', '--full');
      await lap.ok('status', '--check');

      await desk.ok('mv', 'photos/4.jpg', '4.jpg');
      await desk.ok('sync');
      await lap.ok('sync');
      assert(fs.readFileSync(join(lap.folder, '4.jpg')).equals(noise(PHOTO_BYTES, 5)));
      await lap.ok('config', 'receive.without', '--unset');
      await lap.ok('sync');
      assert(fs.readFileSync(join(lap.folder, 'photos/2.jpg')).equals(noise(PHOTO_BYTES, 2)));
      await lap.ok('fsck', '--full');
    } finally {
      await server.close();
      dispose();
    }
  }

  it('doesn’t download it from a bucket', () => check(() => Bucket.open()));

  it('doesn’t download it from a Git host, nor does a job with a ticket', function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    return check(async (root) => {
      const server = await gitServer(join(root, 'server'));
      return { address: server.create('notes.git'), close: () => server.close() };
    }, true);
  });
});
