/** Large files travel once, and hold up neither notes nor claims. The rate limit makes links slow. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Json } from '../commands/machine.js';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

const SIZE = 2_000_000;
const content = (name: string, outputLength = SIZE): Buffer =>
  createHash('shake256', { outputLength }).update(name).digest();
const has = ({ folder }: SimMachine, name: string): boolean => existsSync(join(folder, name));
const up = (one: SimMachine) => one.serve('up', '--foreground', '--listen', '127.0.0.1:5000');

function assertHasVideo({ folder }: SimMachine): void {
  assert.ok(readFileSync(join(folder, 'video.mp4')).equals(content('video')));
}

/** Without anchors, a bucket decides. */
async function setUp(world: SimWorld, anchorCount: number) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  ann.write('lock.md', 'A lock.\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'start');
  for (let n = 1; n <= anchorCount; n++)
    await ann.ok('anchors', 'add', (await world.machine(`anchor-${n}`).serveAnchor()).address);
  if (anchorCount === 0) {
    await ann.ok('remote', 'add', 'origin', 's3://notes/wn?endpoint=https://storage');
    await ann.ok('anchors', 'add', 'origin');
  }
  const ticket = join(world.root, 'ticket');
  await ann.ok('invite', '--act', 'write,strong', '--out', ticket);
  await ann.ok('sync');
  await ben.ok('join', ticket, '.');
  return { ann, ben };
}

async function assertSyncMovesOneVideo(one: SimMachine): Promise<void> {
  const { remotes } = await one.ok('sync');
  const total: number = remotes.reduce((sum: number, { bytes }: Json) => sum + Number(bytes), 0);
  assert.ok(total > SIZE && total < 1.1 * SIZE, JSON.stringify(remotes));
}

async function commitVideo(one: SimMachine): Promise<void> {
  one.write('video.mp4', content('video'));
  await one.ok('commit', '-m', 'video');
}

/** The lease lasts 12 seconds, and the upload 40. */
async function claimDuringUpload(world: SimWorld) {
  const { ann, ben } = await setUp(world, 1);
  await ann.ok('config', 'up.bytesPerSecondMax', '50KB');
  await ann.ok('claim', 'lock.md', '--for', '12s');
  await commitVideo(ann);
  await up(ann);
  await world.advance(3_000);
  ann.write('note.md', 'Call me.\n');
  await ann.ok('commit', '-m', 'note');
  return { ann, ben };
}

describe('a large file', function () {
  it('goes up once and down once with three anchors, and reaches them all', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 3);
      await commitVideo(ann);
      await assertSyncMovesOneVideo(ann);
      await world.advance(3_000);
      for (const { lacks } of (await ann.ok('anchors', 'status')).members)
        assert.equal(lacks, undefined);
      await assertSyncMovesOneVideo(ben);
      assertHasVideo(ben);
    }));

  it('goes to another anchor if its own is cut off midway', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 2);
      await commitVideo(ann);
      world.network.latencyMs = 100;
      // The second anchor answers a second later, so the first one gets the file.
      world.network.cut('ann', 'anchor-2');
      const sync = ann.start('sync');
      await world.advance(900);
      world.network.heal();
      for (const other of ['ann', 'ben', 'anchor-2']) world.network.cut('anchor-1', other);
      await sync.wait(120_000);
      await ben.ok('sync');
      assertHasVideo(ben);
    }));

  it('comes from only one of two storages', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 0);
      for (const one of [ann, ben])
        await one.ok('remote', 'add', 'mirror', 's3://mirror/wn?endpoint=https://storage');
      await ann.ok('sync');
      await commitVideo(ann);
      await ann.ok('sync');
      await assertSyncMovesOneVideo(ben);
      assertHasVideo(ben);
    }));

  it('lets a note and a photo pass under wn up, and goes once at the set rate', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 2);
      await ann.ok('config', 'up.bytesPerSecondMax', '100KB');
      await commitVideo(ann);
      await up(ben);
      await up(ann);
      await world.advance(3_000);
      ann.write('note.md', 'Call me.\n');
      ann.write('photo.jpg', content('photo', 100_000));
      await ann.ok('commit', '-m', 'note');
      await world.advance(8_000);
      assert.deepEqual(
        ['note.md', 'photo.jpg', 'video.mp4'].map((name) => has(ben, name)),
        [true, true, false],
      );
      await world.until(() => has(ben, 'video.mp4'), 18_000);
      assertHasVideo(ben);
    }));

  it('lets a note, a claim and its renewal pass on the way to a storage', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 0);
      await ann.ok('config', 'up.bytesPerSecondMax', '50KB');
      await commitVideo(ann);
      await up(ann);
      await world.advance(3_000);
      ann.write('note.md', 'Call me.\n');
      ann.write('photo.jpg', content('photo', 100_000));
      await ann.ok('commit', '-m', 'note');
      await world.advance(6_000);
      await ben.run('sync');
      assert.deepEqual([has(ben, 'note.md'), has(ben, 'video.mp4')], [true, false]);
      await ann.ok('claim', 'lock.md', '--for', '10s');
      await ann.ok('renew', 'lock.md', '--for', '5m');
      await world.advance(60_000);
      await ben.ok('sync');
      assertHasVideo(ben);
      assert.ok(has(ben, 'photo.jpg'));
      await ann.ok('release', 'lock.md');
    }));

  for (const command of ['renew', 'release'])
    it(`doesn’t let the claim expire while wn ${command} waits for it`, () =>
      inWorld(async (world) => {
        const { ann, ben } = await claimDuringUpload(world);
        const flags = command === 'renew' ? ['--for', '12s'] : [];
        const { until } = await ann.ok(command, 'lock.md', ...flags);
        if (command === 'renew') assert.ok(Date.parse(until) > world.clock.wallMs(), until);
        await ben.ok('sync');
        assertHasVideo(ben);
      }));

  it('leaves the claim until the end of its last renewal, if the release breaks off', () =>
    inWorld(async (world) => {
      const { ann } = await claimDuringUpload(world);
      const cutAtMs = world.clock.wallMs() + 15_000;
      world.clock.after(15_000, () => world.network.cut('ann', 'anchor-1'));
      const { failure } = await ann.run('release', 'lock.md');
      const leftMs = Date.parse(String(failure?.details['until'])) - cutAtMs;
      assert.ok(leftMs > 0 && leftMs <= 12_000, JSON.stringify(failure));
    }));
});

describe('the status while a large file is on its way', () => {
  it('names the file until the anchor has confirmed it, also after wn up has ended', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world, 2);
      await ann.ok('config', 'up.bytesPerSecondMax', '50KB');
      await commitVideo(ann);
      const check = async (...flags: string[]) =>
        (await ann.run('status', '--check', ...flags)).exit;
      const first = await up(ann);
      await world.advance(15_000);
      const { remotes } = await ann.ok('status');
      const [{ path, percent }] = remotes.flatMap(({ sending = [] }: Json) => sending);
      assert.ok(path === 'video.mp4' && percent > 0 && percent < 100, `${path} ${percent}`);
      assert.equal(remotes.find(({ sending }: Json) => sending).ahead, 0);
      assert.deepEqual([await check(), await check('--max-lag', '1h')], [4, 0]);
      await first.command.kill();
      await ann.ok('pull');
      assert.equal(await check(), 4);
      assert.match(await ann.text('status'), /video\.mp4 \(\d+% sent\)/);
      await up(ann);
      await world.advance(90_000);
      assert.equal(await check(), 0);
    }));

  it('is in order once a sync has sent the rest', () =>
    inWorld(async (world) => {
      const { ann, ben } = await setUp(world, 2);
      await ann.ok('config', 'up.bytesPerSecondMax', '50KB');
      await commitVideo(ann);
      const { command } = await up(ann);
      await world.advance(10_000);
      await command.kill();
      await ben.run('sync');
      assert.ok(!has(ben, 'video.mp4'));
      assert.equal(
        (await ann.run('status', '--check')).result.remotes.some(({ sending }: Json) => sending),
        true,
      );
      await ann.ok('sync');
      assert.ok((await ann.ok('status')).remotes.every(({ sending }: Json) => !sending));
    }));
});
