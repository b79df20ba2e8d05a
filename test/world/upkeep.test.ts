/** Who does upkeep, and how much of it: reading data again, and making starting points. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { filesBelow } from '../support/findSecrets.js';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

async function found(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write('note.md', 'One.\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'start');
  return ann;
}

describe('the slow reading', () => {
  it('finds a flipped bit that left the file’s time alone, with the next slice', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      await ann.ok('clone', '.', join(world.root, 'copy'));
      await ann.ok('remote', 'add', 'copy', join(world.root, 'copy'));
      ann.write('photo.bin', createHash('shake256', { outputLength: 99_000 }).digest());
      await ann.ok('sync', '-m', 'photo');
      await ann.ok('sync');
      const [name, bytes] = filesBelow(ann.folder).find(([path]) => /blobs.\w+.\w+$/.test(path))!;
      bytes[bytes.length >> 1]! ^= 1;
      ann.write(name, bytes);
      fs.utimesSync(join(ann.folder, name), 1e9, 1e9);
      assert.equal((await ann.ok('sync')).note, undefined);
      await world.advance(HOUR_MS);
      assert.match((await ann.ok('sync')).note, /^healed damage in this copy/);
    }));

  it('is too slow in rare commands, which the doctor says, until a full check or a schedule', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      for (const name of ['a', 'b', 'c', 'd']) {
        const film = createHash('shake256', { outputLength: 8_500_000 }).update(name).digest();
        ann.write(`${name}.bin`, film);
        await ann.ok('commit', '--force', '-m', name);
      }
      const isDue = async () => (await ann.run('doctor')).text.includes('check for damage is due');
      assert.equal(await isDue(), false);
      for (const remedy of [
        ['fsck', '--full'],
        ['schedule', 'run'],
      ]) {
        await world.advance(32 * DAY_MS);
        if (remedy[0] === 'fsck') assert.equal(await isDue(), true);
        await ann.run(...remedy);
        assert.equal(await isDue(), false, remedy[0]);
      }
    }));
});

describe('a starting point', () => {
  async function withTicket(world: SimWorld) {
    const ann = await found(world);
    const anchor = world.machine('anchor');
    await ann.ok('anchors', 'add', (await anchor.serveAnchor()).address);
    const ticket = join(world.root, 'ticket');
    await ann.ok('invite', '--act', 'write,strong', '--out', ticket);
    await ann.ok('sync');
    /** Whether a sync after some commits has left a new one. */
    const isMadeBy = async (...line: string[]): Promise<boolean> => {
      const kept = () => filesBelow(anchor.folder).find(([path]) => /starting-point$/.test(path));
      const before = kept();
      for (let at = 0; at < 12; at++) await ann.ok('set', 'note.md', `n=${world.random.float()}`);
      await ann.ok(...line);
      return Buffer.compare(before?.[1] ?? Buffer.of(), kept()?.[1] ?? Buffer.of()) !== 0;
    };
    return { ann, anchor, ticket, isMadeBy };
  }

  it('is not made for jobs that an anchor answers', () =>
    inWorld(async (world) => {
      const { ticket, isMadeBy } = await withTicket(world);
      for (const name of ['one', 'two'])
        await world.machine(name).ok('new', `${name}.txt`, '--body', 'done', '--ticket', ticket);
      assert.equal(await isMadeBy('schedule', 'run'), false);
    }));

  it('of a larger workspace comes from a schedule, and from other syncs once a day', () =>
    inWorld(async (world) => {
      const { ann, anchor, ticket, isMadeBy } = await withTicket(world);
      ann.write('long.txt', 'A line of a long text.\n'.repeat(30_000));
      await ann.ok('commit', '--force', '-m', 'long');
      for (const name of ['one', 'two']) {
        const job = world.machine(name);
        await job.ok('join', ticket, '.', '--as', 'ci');
        job.write(`${name}.txt`, 'done\n');
        await job.ok('sync', '-m', name);
      }
      assert.equal(await isMadeBy('schedule', 'run'), true);
      assert.equal(await isMadeBy('sync'), false);
      assert.equal(await isMadeBy('schedule', 'run'), true);
      for (const { clock } of [ann, anchor]) clock.jump(DAY_MS);
      assert.equal(await isMadeBy('sync'), true);
    }));
});

describe('the tally of open conflicts, which spares idle runs the listing', () => {
  it('hides no conflict that opens or closes later', () =>
    inWorld(async (world) => {
      const ann = await found(world);
      const copy = join(world.root, 'copy');
      const write = (port: number, name: string) => {
        ann.write(name, `port ${port}\n`);
        fs.writeFileSync(join(copy, name), `port ${port + 1}\n`);
      };
      const listed = async () => {
        for (let run = 0; run < 2; run++) await ann.run('schedule', 'run');
        return ann.has('WN-CONFLICTS.md') ? ann.read('WN-CONFLICTS.md').match(/^## \S+/gm) : null;
      };
      for (const name of ['a.conf', 'b.conf']) ann.write(name, 'port 1\n');
      await ann.ok('commit', '-m', 'ports');
      await ann.ok('clone', '.', copy);
      await ann.ok('remote', 'add', 'copy', copy);
      for (const [at, name] of ['a.conf', 'b.conf'].entries()) {
        write(2, name);
        await ann.ok('commit', '-m', 'here');
        await ann.ok('-C', copy, 'commit', '-m', 'there');
        assert.equal((await listed())?.length, at + 1);
        assert.ok(ann.has('.wn/conflict-tally'));
      }
      for (const name of ['a.conf', 'b.conf']) await ann.ok('conflicts', name, '--resolve', 'kept');
      assert.equal(await listed(), null);
      assert.equal(ann.has('.wn/conflict-tally'), false);
    }));
});
