/** A working copy on a disk that is too small, or that another program has filled. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimWorld } from '../world.js';
import { followPurgeHint, found, hasNoise, MB, noise, outputOf } from './support.js';

async function smallLaptop(world: SimWorld) {
  const ann = world.machine('ann');
  const disk = ann.useSmallDisk(24 * MB);
  return { ann: await found(ann), disk };
}

const READING = [['status'], ['log'], ['diff'], ['show', 't.md'], ['list'], ['stats'], ['fsck']];

describe('a copy with too little room', () => {
  it('leaves out a file that doesn’t fit, stores nothing of it, and commits the rest', () =>
    inWorld(async (world) => {
      const { ann, disk } = await smallLaptop(world);
      ann.write('a.mp4', noise('a.mp4', 10 * MB));
      ann.write('note.md', 'a note\n');
      const before = disk.freeBytes;
      assert.match(await outputOf(ann, 3, 'commit', '-m', 'more'), /a\.mp4.*the disk is full/);
      assert.ok(before - disk.freeBytes < 100_000);
      assert.match(await ann.text('show', 'note.md'), /a note/);
    }));

  it('commits a second name for a large file, which takes no room', () =>
    inWorld(async (world) => {
      const { ann, disk } = await smallLaptop(world);
      ann.write('a.mp4', noise('a.mp4', 6 * MB));
      await ann.ok('commit', '-m', 'first');
      ann.write('b.mp4', noise('a.mp4', 6 * MB));
      const before = disk.freeBytes;
      await ann.ok('commit', '-m', 'second');
      assert.ok(before - disk.freeBytes < 100_000);
    }));

  it('neither fetches nor takes a file that doesn’t fit, and both sides say so', () =>
    inWorld(async (world) => {
      const ben = world.machine('ben');
      const disk = ben.useSmallDisk(24 * MB);
      const ann = await found(world.machine('ann'));
      ben.env['WN_HOME'] = ann.home;
      await ben.ok('clone', ann.folder, '.');
      await ann.ok('remote', 'add', 'ben', ben.folder);
      ann.write('long.mp4', noise('long.mp4', 10 * MB));
      ann.write('short.mp4', noise('short.mp4', 2 * MB));
      await ann.ok('commit', '-m', 'videos');
      assert.match(await outputOf(ben, 3, 'sync'), /this disk is too full for long\.mp4/);
      assert.match(await ben.text('status'), /long\.mp4.*this disk is too full/);
      assert.equal((await ben.run('sync', '--tolerate', '1d')).exit, 3);
      assert.ok(hasNoise(ben, 'short.mp4', 2 * MB) && disk.freeBytes > 17 * MB);
      await followPurgeHint(ann, await outputOf(ann, 3, 'push'));
      await ben.ok('sync');
      assert.ok(hasNoise(ann, 'long.mp4', 10 * MB));
    }));

  it('says how much to free once the spare file is used up, and that is enough', () =>
    inWorld(async (world) => {
      const { ann, disk } = await smallLaptop(world);
      ann.write('a.mp4', noise('a.mp4', 6 * MB));
      await ann.ok('commit', '-m', 'video');
      assert.doesNotMatch((await ann.run('doctor')).text, /--old-versions/, 'it has no remote');
      rmSync(join(ann.folder, '.wn/spare.bin'));
      disk.fill();
      const purge = ['purge', 'a.mp4', '--ignore', '--yes'];
      const said = await outputOf(ann, 1, ...purge);
      const [, enough] = /([\d.]+) MB is enough/.exec(said) ?? assert.fail(said);
      disk.empty();
      disk.fill(Number(enough) * MB);
      await ann.ok(...purge);
    }));

  for (const who of ['orders', 'receives']) {
    it(`says that the content is still on disk if it ${who} a purge that runs out of room`, () =>
      inWorld(async (world) => {
        const ben = world.machine('ben');
        const disk = ben.useSmallDisk(24 * MB);
        const ann = await found(world.machine('ann'));
        ann.write('key.txt', noise('key', 30_000).toString('hex'));
        await ann.ok('commit', '-m', 'key');
        await ann.ok('invite', '--act', 'write,strong,purge', '--via', ann.folder, '--out', '../t');
        await ben.ok('join', '../t', '.');
        if (who === 'receives') await ann.ok('purge', 'key.txt', '--yes');
        rmSync(join(ben.folder, '.wn/spare.bin'), { force: true });
        const line = who === 'orders' ? ['purge', 'key.txt', '--yes'] : ['sync'];
        let said = '';
        // At first, there is no room even for the order.
        for (let freeBytes = 0; !said.includes('the purge is decided'); freeBytes += 10_000) {
          disk.empty();
          disk.fill(freeBytes);
          const command = ben.start(...line);
          assert.notEqual((await command.wait()).exit, 0);
          said = command.output;
          if (who === 'orders') assert.match(said, /the content is still on this disk/);
        }
        assert.match(said, /the content is still on this disk.*then run: wn sync/s);
        assert.match(await ben.text('status'), /purge hasn’t finished.*still on this disk/);
        assert.notDeepEqual((await ben.ok('purge', '--status')).left, []);
        disk.empty();
        await ben.ok('sync');
        assert.doesNotMatch(await ben.text('status'), /purge/);
        assert.equal(ben.has('key.txt'), false);
      }));
  }

  for (const rebooted of [false, true]) {
    it(`can be left after another program has filled its disk${rebooted ? ', and a reboot' : ''}`, () =>
      inWorld(async (world) => {
        const { ann, disk } = await smallLaptop(world);
        ann.write('a.mp4', noise('a.mp4', 6 * MB));
        await ann.ok('commit', '-m', 'video');
        if (rebooted) await ann.reboot();
        disk.fill();
        await ann.ok('set', 't.md', 'n++', '--strong');
        await ann.ok('invite', '--act', 'write', '--out', '../ticket');
        await ann.ok('gc');
        await ann.ok('purge', 'a.mp4', '--ignore', '--yes');
        assert.ok(disk.freeBytes > 5 * MB && hasNoise(ann, 'a.mp4', 6 * MB));
      }));

    it(`reads and makes a backup without a free byte${rebooted ? ', after a reboot' : ''}`, () =>
      inWorld(async (world) => {
        const { ann, disk } = await smallLaptop(world);
        ann.write('a.mp4', noise('a.mp4', 2 * MB));
        await ann.ok('commit', '-m', 'video');
        ann.write('t.md', '---\nn: 1\n---\n');
        ann.remove('.wn/spare.bin');
        if (rebooted) await ann.reboot();
        for (const argv of [
          ...READING,
          ...(rebooted ? [] : [['gc']]),
          ['backup', join(world.root, 'backup')],
        ]) {
          disk.fill();
          await ann.ok(...argv);
        }
        const ben = world.machine('ben');
        await ben.ok('restore-backup', join(world.root, 'backup'), '.');
        assert.ok(hasNoise(ben, 'a.mp4', 2 * MB));
      }));
  }
});
