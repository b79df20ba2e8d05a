/** A device sends a request, which is no secret. The answer lets it in, or gives it more rights. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne, workspaceOfTwo, type Json } from './machine.js';
import { sharedClock } from './clock.js';
import { shellQuoteIfNeeded } from '../../src/core/text/shellQuote.js';

const DAY_MS = 86_400_000;

describe('wn request and wn cap grant', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n', 'tasks/1.md': '1\n' }));
    lap = new Machine(desk.root, 'lap');
  });
  afterEach(() => dispose());

  async function grants(to: Machine, ...wish: readonly string[]): Promise<Json> {
    const { request } = await to.ok('request');
    return desk.ok('cap', 'grant', request, ...wish);
  }

  it('lets the device that asked in, and nobody else', async () => {
    assert.equal((await lap.run('clone', desk.folder, lap.folder)).failure?.code, 'denied');
    const { deviceName, device, next, valid } = await grants(lap);
    assert.deepEqual(
      [deviceName, valid, next],
      ['lap', true, `wn clone ${shellQuoteIfNeeded(desk.folder)}`],
    );
    assert.equal(device, (await lap.ok('id')).device);
    assert.match((await desk.ok('log')).items[0].msg, /lap/);

    await lap.ok('clone', desk.folder, lap.folder);
    lap.write('b.md', 'b\n');
    await lap.ok('sync', '--commit');
    assert.equal(desk.read('b.md'), 'b\n');
    const { items } = await desk.ok('device', 'list');
    assert.deepEqual([items[1].name, items[1].byName], ['lap', 'desk']);

    const third = new Machine(desk.root, 'third');
    const { failure } = await third.run('clone', desk.folder, third.folder);
    assert.deepEqual([failure?.code, third.has('a.md')], ['denied', false]);
  });

  it('names a place from which it can be cloned, also by the address of a whole anchor', async () => {
    const { request } = await lap.ok('request');
    const { device } = await desk.ok('id');
    const anchor = `wn://${String(device).replace('did:key:', '')}@127.0.0.1:7000`;
    const { next } = await desk.ok('cap', 'grant', request, '--via', anchor);
    const [whole] = (await desk.ok('invite', '--via', anchor)).addresses;
    assert.equal(next, `wn clone ${whole}`);
    assert.match(whole.slice(anchor.length), /^\/\w{52}$/);
    const wrong = await desk.run('cap', 'grant', request, '--via', 'wn://127.0.0.1:7000');
    assert.equal(wrong.failure?.code, 'usage');
    const folder = await desk.run('cap', 'grant', request, '--via', '127.0.0.1');
    assert.equal(
      folder.result.next,
      `wn clone ${shellQuoteIfNeeded(join(desk.folder, '127.0.0.1'))}`,
    );
    assert.match(folder.notices, /every address is a path/);
  });

  it('takes the line from a file, limits it to a folder, and says what is wrong', async () => {
    const file = join(desk.root, 'line');
    writeFileSync(file, `${(await lap.run('request')).text}\n`);
    const told = await desk.run('cap', 'grant', file, '--path', 'tasks', '--expires', '0');
    assert.match(told.text, /^lap may write below tasks \(did:key:.*\nthere, run: wn clone /);
    assert.match(told.notices, /only on this machine.*\n.*can read the whole workspace/);
    await lap.ok('clone', desk.folder, lap.folder);
    await lap.ok('set', 'tasks/1.md', 'k=1');
    assert.equal((await lap.run('set', 'a.md', 'k=1')).exit, 12);

    const { total } = await desk.ok('log');
    const own = (await desk.ok('request')).request;
    assert.equal((await desk.run('cap', 'grant', own)).failure?.code, 'usage');
    assert.equal((await desk.run('cap', 'grant', 'wn-request-1.AAAA')).failure?.code, 'invalid');
    assert.equal((await desk.run('cap', 'grant', 'nowhere')).failure?.code, 'not_found');
    assert.equal((await desk.ok('log')).total, total);
    // This device may not delegate.
    const third = new Machine(desk.root, 'third');
    const { request } = await third.ok('request');
    const { failure } = await lap.run('cap', 'grant', request);
    assert.deepEqual([failure?.code, /delegate/.test(failure?.message ?? '')], ['denied', true]);
  });

  it('goes on from device to device, also before the first commit', async () => {
    await grants(lap, '--act', 'write,delegate');
    await lap.ok('clone', desk.folder, lap.folder);
    const third = new Machine(desk.root, 'third');
    const { request } = await third.ok('request');
    await lap.ok('cap', 'grant', request);
    await third.ok('clone', lap.folder, third.folder);
    await third.ok('set', 'a.md', 'k=1');
    await third.ok('sync');
    await lap.ok('sync');
    assert.match(desk.read('a.md'), /k: 1/);
  });
});

describe('wn cap grant to a member', function () {
  it('gives more, or again what has ended, in the copy that it has', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'a\n' });
    try {
      await lap.ok('set', 'a.md', 'k=1');
      await lap.ok('sync');
      assert.equal((await lap.run('claim', 'a.md')).exit, 12);
      const { request } = await lap.ok('request');
      const { next } = await desk.ok('cap', 'grant', request, '--act', 'write,strong');
      assert.equal(next, 'wn sync');
      await lap.ok('sync');
      await lap.ok('claim', 'a.md');

      sharedClock(desk).aheadMs = 8 * DAY_MS;
      assert.equal((await lap.run('sync')).exit, 12);
      await desk.ok('cap', 'grant', request);
      await lap.ok('sync');
      await lap.ok('set', 'a.md', 'k=2');
      await lap.ok('sync');
      assert.match(desk.read('a.md'), /k: 2/);
    } finally {
      dispose();
    }
  });
});

describe('a device that has just joined with the right to pass rights on', () => {
  it('invites others before its first commit', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    try {
      const [first, second] = [join(desk.root, 'first'), join(desk.root, 'second')];
      await desk.ok('invite', '--act', 'write,delegate', '--out', first);
      const lap = new Machine(desk.root, 'lap');
      await lap.ok('join', first, lap.folder);
      await lap.ok('invite', '--out', second);
      const third = new Machine(desk.root, 'third');
      await third.ok('join', second, third.folder);
      assert.equal(third.read('a.md'), 'a\n');
    } finally {
      dispose();
    }
  });
});
