/** Real storages decide. `test/world/storageDecides.test.ts` has the cases that need no server. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Bucket } from '../../support/bucket.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { gitServer, whyNoGitServer } from '../../support/gitserver.js';
import { SEED } from '../../support/seed.js';
import { skip } from '../../support/skip.js';
import { runStorageLock } from '../soak/storageLock.js';

describe('a storage that decides', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  beforeEach(() => (folder = scratch()));
  afterEach(() => discard(folder));

  async function begin(address: string, env: Record<string, string> = {}): Promise<Device> {
    const desk = new Device(join(folder, 'desk'), 'desk').with({ HOME: folder, ...env });
    desk.write('task.md', 'To do.\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['remote', 'add', 'origin', address]);
    await desk.json(['commit', '-m', 'start']);
    return desk;
  }

  it(`has one holder at a time while traffic is dropped and holders die (seed ${SEED})`, async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    // Its runners and their Git server take minutes on a busy machine.
    this.timeout(3 * PRODUCT_TEST_MS);
    // On a busy machine, a shorter lease ends before its holder has drawn a number.
    const terms = { runners: 3, turns: 4, killEvery: 3, leaseS: 24, lateMsMax: 500 };
    await runStorageLock({ server: 'Git', seed: SEED, ...terms });
  });

  it('refuses a bucket that ignores If-None-Match', async () => {
    const bucket = await Bucket.open();
    try {
      const keys = { AWS_ACCESS_KEY_ID: 'a', AWS_SECRET_ACCESS_KEY: 'b' };
      const desk = await begin(bucket.address, { ...keys, AWS_EC2_METADATA_DISABLED: 'true' });
      assert.match(await desk.refuses(['anchors', 'add', 'origin'], 2, 'usage'), /overwrites/);
      await desk.json(['claim', 'task.md']);
    } finally {
      bucket.close();
    }
  });

  it('finishes a task in one push', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    const server = await gitServer(join(folder, 'server'));
    try {
      const desk = await begin(server.create('tasks.git'));
      await desk.json(['anchors', 'add', 'origin']);
      await desk.json(['claim', 'task.md']);
      desk.write('result.md', 'The work.\n');
      server.requests.length = 0;
      await desk.json(['close', '-m', 'Finished.']);
      const pushes = server.requests.filter(
        (request) => request.startsWith('POST') && request.endsWith('git-receive-pack'),
      );
      assert.equal(pushes.length, 1, server.requests.join('\n'));
      await desk.json(['close', 'task.md', '-m', 'Finished.']);
      const copy = desk.in(join(folder, 'copy'));
      await desk.json(['clone', `${server.url}/tasks.git`, copy.root]);
      assert.match(
        readFileSync(join(copy.root, 'task.md'), 'utf8'),
        /status: done\n---\nTo do\.\n\n- .*: Finished\.\n$/,
      );
      assert.equal(readFileSync(join(copy.root, 'result.md'), 'utf8'), 'The work.\n');
    } finally {
      await server.close();
    }
  });

  it('takes work and release in one push, and notices a forced push', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    const server = await gitServer(join(folder, 'server'));
    const git = (...words: string[]): string =>
      execFileSync('git', ['-C', join(folder, 'server/tasks.git'), ...words], { encoding: 'utf8' });
    try {
      const desk = await begin(server.create('tasks.git'));
      await desk.json(['anchors', 'add', 'origin']);
      await desk.json(['claim', 'task.md']);
      desk.write('task.md', 'Done.\n');
      await desk.json(['commit', '-m', 'work']);
      server.requests.length = 0;
      await desk.json(['release', 'task.md']);
      assert.deepEqual(server.requests, [
        'GET /tasks.git/info/refs?service=git-upload-pack',
        'POST /tasks.git/git-receive-pack',
      ]);

      const ref = git('for-each-ref', '--format=%(refname)', 'refs/heads/wn/*/log-*').trim();
      git('update-ref', ref, `${ref}~1`);
      const said = await desk.refuses(['claim', 'task.md'], 13, 'no_quorum');
      assert.match(said, /a push was forced[^]*wn anchors recover, then wn anchors add origin/);
      await desk.json(['anchors', 'recover']);
      await desk.json(['anchors', 'add', 'origin']);
      const copy = desk.in(join(folder, 'copy'));
      await desk.json(['clone', `${server.url}/tasks.git`, copy.root]);
      await copy.json(['claim', 'task.md']);
      assert.match((await copy.run(['show', 'task.md'])).stdout, /Done\./);
    } finally {
      await server.close();
    }
  });
});
