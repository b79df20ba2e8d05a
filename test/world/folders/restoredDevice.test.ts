/** A device whose folder and home come from an image, and that commits before it meets anybody. */
import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { assertAlike, joinAt, shareFolder, WAYS, type Way } from './devices.js';
import { DeviceImage } from './images.js';

const SCHEMA = 'types:\n  note:\n    match: "*.md"\n    fields: { count: { type: counter } }\n';
const note = (count: number, ...words: string[]): string =>
  `---\ncount: ${count}\n---\n${words.map((word) => `${word}.\n`).join('\n')}`;

function edit(machine: SimMachine, from: string, to: string): void {
  machine.write('a.md', machine.read('a.md').replace(from, to));
}

/** Changes a sentence and adds 1 to the counter, which shows a commit that counts twice. */
async function work(machine: SimMachine, from: string, to: string, commits = 1): Promise<void> {
  await machine.world.advance(10);
  edit(machine, from, to);
  await machine.ok('commit', '-m', to);
  for (let made = 0; made < commits; made++) await machine.ok('set', 'a.md', 'count+=1');
}

async function start(world: SimWorld, way: Way, others: readonly SimMachine[] = []) {
  const [desk, lap] = [world.machine('desk'), world.machine('lap')];
  desk.write('wn.yaml', SCHEMA);
  desk.write('a.md', note(0, 'Zero', 'Two', 'Three', 'Four'));
  const address = await shareFolder(world, way, [lap, ...others]);
  edit(lap, 'Zero', 'One');
  await lap.ok('sync', '-m', 'before the image');
  for (const other of others) await other.ok('sync');
  return { desk, lap, address, image: new DeviceImage(lap) };
}

/** The desk has one branch of the laptop's log and has built on it. The laptop has the other. */
async function forked(world: SimWorld, way: Way, commitsSince = 2, others: SimMachine[] = []) {
  const started = await start(world, way, others);
  const { desk, lap, image } = started;
  await work(lap, 'One', 'Last week', 2);
  await lap.ok('sync');
  await desk.run('sync');
  await work(desk, 'Two', 'At the desk');
  await desk.run('sync');
  image.restoreOn(lap);
  await work(lap, 'Three', 'Today', commitsSince);
  return started;
}

const BOTH = ['Last week', 'At the desk', 'Today'];

describe('a device that was rolled back', function () {
  // Which side notices the fork depends on which branch is longer.
  for (const [index, way] of WAYS.entries()) {
    const commits = [3, 1, 2][index % 3]!;
    it(`gets and gives both lines of work in one sync, by ${way}`, () =>
      inWorld(async (world) => {
        const { desk, lap, address } = await forked(world, way, commits);
        edit(lap, 'Four', 'Not committed');
        const { exit, text, notices } = await lap.run('sync');
        assert.equal(exit, 0, text + notices);
        assert.match(text + notices, /kept both lines of work/);
        assert.equal(lap.read('a.md'), note(3 + commits, ...BOTH, 'Not committed'));
        await lap.ok('sync', '-m', 'later');
        await joinAt(address, world.machine('new'));
        await assertAlike([lap, desk, world.machine('new')]);
      }));
  }

  for (const way of ['serve', 'bucket'] as const) {
    it(`delivers its work if it only pushes, by ${way}`, () =>
      inWorld(async (world) => {
        const { desk, lap } = await forked(world, way, 1);
        await lap.ok('push');
        await desk.run('sync');
        assert.equal(desk.read('a.md'), note(4, ...BOTH, 'Four'));
      }));
  }

  it('is repaired when another device calls it', () =>
    inWorld(async (world) => {
      const { desk, lap } = await forked(world, 'folder');
      await desk.ok('remote', 'add', 'lap', lap.folder);
      await desk.ok('sync');
      assert.equal(desk.read('a.md'), note(5, ...BOTH, 'Four'));
      assert.doesNotMatch(await desk.text('log'), /[0-9a-f]{40}/);
    }));

  it('is repaired by bundles', () =>
    inWorld(async (world) => {
      const { desk, lap } = await forked(world, 'folder');
      for (const [from, to] of [
        [desk, lap],
        [lap, desk],
      ] as const) {
        await from.ok('bundle', `../${from.name}.bundle`);
        await to.ok('unbundle', `../${from.name}.bundle`);
        assert.equal(to.read('a.md'), note(5, ...BOTH, 'Four'));
      }
    }));

  it('goes on under wn up', () =>
    inWorld(async (world) => {
      const { desk, lap } = await forked(world, 'serve', 3);
      lap.start('up', '--foreground', '--listen', '127.0.0.1:5000');
      await world.until(() => desk.read('a.md') === note(6, ...BOTH, 'Four'), 20_000);
      edit(lap, 'Four', 'Later');
      await world.until(() => desk.read('a.md') === note(6, ...BOTH, 'Later'), 20_000);
      await world.advance(10_000);
      assert.match(await lap.text('status'), /up to date/);
    }));

  it('takes along a third device under wn up', () =>
    inWorld(async (world) => {
      const phone = world.machine('phone');
      const { desk, lap } = await forked(world, 'anchor', 1, [phone]);
      await lap.ok('bundle', '../bundle');
      await phone.ok('unbundle', '../bundle');
      await work(phone, 'Four', 'On the phone');
      const all = [phone, lap, desk];
      for (const machine of all) machine.start('up', '--foreground', '--listen', '127.0.0.1:5000');
      const expected = note(5, ...BOTH, 'On the phone');
      await world.until(() => all.every((machine) => machine.read('a.md') === expected), 30_000);
    }));

  it('takes along a device that has built on its new work', () =>
    inWorld(async (world) => {
      const phone = world.machine('phone');
      const { desk, lap, address } = await forked(world, 'serve', 1, [phone]);
      await lap.ok('remote', 'add', 'phone', phone.folder);
      await lap.ok('sync', 'phone');
      await work(phone, 'Four', 'On the phone');
      await lap.ok('sync', 'phone');
      await work(lap, 'On the phone', 'On both');
      const up = phone.start('up', '--foreground', '--listen', '127.0.0.1:5000');
      await world.advance(5_000);
      assert.doesNotMatch(await phone.text('status'), /up to date|origin: synced/);
      await up.stop();
      assert.equal((await lap.run('sync', 'origin')).exit, 3);
      assert.equal(lap.read('a.md'), note(3, 'One', 'Two', 'Today', 'On both'));
      assert.match(await lap.text('status'), /run wn sync on phone, then here/);
      await lap.ok('reindex');
      // The moved commits wait for the other branch, which only origin has.
      assert.equal((await lap.run('sync', 'phone')).exit, 3);
      for (const machine of [lap, phone]) await machine.ok('sync', 'origin');
      assert.equal(desk.read('a.md'), note(6, ...BOTH, 'On both'));
      await joinAt(address, world.machine('new'));
      await assertAlike([lap, desk, phone, world.machine('new')]);
    }));
});

describe('a cloned device', function () {
  it('joins again with --fresh if the device that has built on its new work is gone', () =>
    inWorld(async (world) => {
      const phone = world.machine('phone');
      const { desk, lap, address } = await forked(world, 'serve', 1, [phone]);
      await lap.ok('remote', 'add', 'phone', phone.folder);
      await lap.ok('sync', 'phone');
      await work(phone, 'Four', 'On the phone');
      await lap.ok('sync', 'phone');
      assert.equal((await lap.run('sync', 'origin')).exit, 3);
      const { ticket } = await desk.ok('invite', '--via', address);
      await lap.ok('join', ticket, '.', '--fresh');
      await lap.ok('sync', '--commit');
      const texts = readdirSync(desk.folder).filter((name) => name.endsWith('.md'));
      assert.match(texts.map((name) => desk.read(name)).join(''), /On the phone/);
      // The desk keeps the phone's own commits pending, in case the phone comes back.
      assert.equal((await lap.ok('fsck')).viewHash, (await desk.ok('fsck')).viewHash);
      const { findings } = await desk.ok('status');
      assert.match(JSON.stringify(findings), /if phone is gone for good: wn device revoke phone/);
      await desk.ok('device', 'revoke', 'phone');
      await lap.ok('sync');
      for (const one of [desk, lap]) assert.doesNotMatch(await one.text('status'), /waiting/);
      assert.match(texts.map((name) => desk.read(name)).join(''), /On the phone/);
    }));

  it('works beside its original, without more and more logs', () =>
    inWorld(async (world) => {
      const { lap, image } = await start(world, 'bucket');
      const twin = world.machine('twin');
      image.restoreOn(twin);
      const logs = new Set<number>();
      for (let round = 0; round < 4; round++) {
        for (const machine of [twin, lap]) await machine.ok('set', 'a.md', 'count+=1');
        for (const machine of [lap, twin, lap]) await machine.ok('sync');
        if (round > 0)
          logs.add(readdirSync(join(lap.folder, '.wn/logs'), { recursive: true }).length);
      }
      assert.match(lap.read('a.md'), /count: 8/);
      assert.equal(logs.size, 1);
      await assertAlike([lap, twin]);
    }));
});

describe('a new installation without the key', function () {
  for (const way of ['anchor', 'bucket'] as const) {
    it(`takes the old folder in with one wn join, by ${way}`, () =>
      inWorld(async (world) => {
        const { desk, lap, address } = await start(world, way);
        lap.write('old.md', 'No longer needed.\n');
        await lap.ok('sync', '-m', 'old');
        await work(lap, 'One', 'Never sent');
        edit(lap, 'Four', 'Not committed');
        rmSync(lap.home, { recursive: true });
        await desk.ok('sync');
        desk.remove('old.md');
        await work(desk, 'Two', 'At the desk');
        await joinAt(address, lap);
        assert.equal(
          lap.read('a.md'),
          note(2, 'Never sent', 'At the desk', 'Three', 'Not committed'),
        );
        await lap.ok('sync', '-m', 'later');
        await desk.ok('sync');
        assert.ok(!desk.has('old.md'));
        await assertAlike([lap, desk]);
      }));
  }
});
