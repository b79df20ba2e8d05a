/** Jobs that work through a storage from a summary, without a temporary copy. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { SimBucket } from '../../sim/filestorage.js';
import { inWorld } from '../load.js';
import type { SimWorld } from '../world.js';
import { setUp } from './places.js';

const DRAW = ['set', 'counters.md', 'build++', '--strong'];

async function withSummary(world: SimWorld) {
  const place = await setUp(world, 'bucket');
  const { ok, draw } = place;
  const bucket = world.network.buckets[0]!;
  const build = async (): Promise<number> => {
    const number = await draw();
    await ok('claim', 'deploy.md', '--', 'true');
    await ok('new', `builds/${number}.txt`, '--body', `commit ${number}`, '-m', `build ${number}`);
    return number;
  };
  await build();
  /** Only a copy reads the workspace's first segment. */
  const first = [...bucket.files.keys()].find((name) => /\/[0-9a-f]{32}\/0+-0+$/.test(name))!;
  const copiesIn = async (work: () => Promise<unknown>): Promise<number> => {
    bucket.gotten.length = 0;
    await work();
    return bucket.gotten.filter((name) => name === first).length;
  };
  return { ...place, bucket, build, copiesIn };
}

describe('a job with a summary', () => {
  it('builds without a copy beside other work, and leaves what every copy accepts', () =>
    inWorld(async (world) => {
      const { desk, ok, bucket, build, copiesIn } = await withSummary(world);
      await desk.ok('sync');
      desk.write('notes.md', 'Nothing that a job uses.\n');
      await desk.ok('sync', '-m', 'notes');
      await desk.ok(...DRAW);
      const copies = await copiesIn(async () => {
        for (let number = 3; number <= 11; number++) assert.equal(await build(), number);
      });
      assert.equal(copies, 0);
      assert([...bucket.files.keys()].filter((name) => name.includes('/log-')).length < 20);
      const { receipt } = (await ok(...DRAW)).result;
      const { token } = (await ok('claim', 'deploy.md')).result;
      await desk.ok('sync');
      desk.write('receipt.txt', receipt);
      await desk.ok('verify', 'receipt.txt');
      assert.equal((await desk.ok('show', 'deploy.md')).claim.token, token);
      assert.equal(desk.read('builds/11.txt'), 'commit 11\n');
      assert.match(await desk.text('log'), / ci .*build 11/);
      assert((await desk.ok('stats')).logs <= 4);
      await desk.ok('fsck', '--full');
      await desk.ok('clone', 's3://bucket/state', join(world.root, 'clone'));
    }));

  it('sees changes of the files that it uses', () =>
    inWorld(async (world) => {
      const { desk, ok, run, draw, copiesIn } = await withSummary(world);
      await ok('new', 'builds/2.txt', '--body', 'Begins the log that jobs continue.');
      await desk.ok('sync');
      desk.write('builds/taken.txt', 'mine\n');
      await desk.ok('sync', '-m', 'taken');
      assert.equal((await run('new', 'builds/taken.txt', '--body', 'x')).failure?.code, 'exists');
      await desk.ok('mv', 'counters.md', 'old.md');
      desk.write('counters.md', '---\nbuild: 100\n---\n');
      await desk.ok('sync', '-m', 'another counter');
      assert.equal(await draw(), 101);
      assert.equal(await copiesIn(async () => assert.equal(await draw(), 102)), 0);
      for (const name of ['a', 'b']) await ok('new', `builds/${name}.txt`, '--body', name);
      await desk.ok('sync');
      assert.equal(desk.read('builds/b.txt'), 'b\n');
    }));

  it('follows a wn.yaml that isn’t in UTF-8', () =>
    inWorld(async (world) => {
      const { desk, ok } = await withSummary(world);
      const schema = 'types: {build: {match: builds/*.md, fields: {stage: {default: new}}}}\n';
      await desk.ok('sync');
      desk.write('wn.yaml', Buffer.from(`\ufeff${schema}`, 'utf16le'));
      await desk.ok('sync', '-m', 'schema');
      for (const name of ['a', 'b']) await ok('new', `builds/${name}.md`, '--body', name);
      await desk.ok('sync');
      for (const name of ['a', 'b']) assert.match(desk.read(`builds/${name}.md`), /stage: new/);
    }));

  it('draws each number once although jobs race and answers get lost', () =>
    inWorld(async (world) => {
      const { desk, start } = await withSummary(world);
      world.network.lossRate = 0.1;
      const jobs = Array.from({ length: 12 }, () => start(...DRAW, '--timeout', '60s'));
      const numbers = [];
      for (const job of jobs) {
        const { exit, text, failure } = await job.wait();
        assert.notEqual(failure?.code, 'unknown_outcome');
        if (exit === 0) numbers.push(/build: (\d+)/.exec(text)![1]);
      }
      world.network.lossRate = 0;
      await desk.ok('sync');
      assert(numbers.length >= 6 && new Set(numbers).size === numbers.length, String(numbers));
      assert.equal((await desk.ok('show', 'counters.md')).fields.build, 1 + numbers.length);
    }));

  it('waits for a lock without a copy, and takes over that of a dead job', () =>
    inWorld(async (world) => {
      const { start, ok, copiesIn } = await withSummary(world);
      const claim = ['claim', 'deploy.md', '--for', '30s', '--wait', '10m'];
      const copies = await copiesIn(async () => {
        const both = [1, 2].map(() => start(...claim, '--', 'sleep', '70'));
        for (const each of both) assert.equal((await each.wait()).exit, 0, each.output);
      });
      const [first, second] = world.kernel.children.slice(-2);
      assert(copies === 0 && first!.endMs! <= second!.startMs);
      const dead = (await ok(...claim)).result.token;
      assert((await ok(...claim)).result.token > dead);
    }));

  it('gets nothing after its ticket was revoked, even if the summary is put back', () =>
    inWorld(async (world) => {
      const { desk, cap, run, bucket } = await withSummary(world);
      const before = bucket.files;
      await desk.ok('sync');
      await desk.ok('cap', 'revoke', cap, '--with-invited');
      await desk.ok('sync');
      const summaries = [...before.keys()].filter((name) => /\/0{20}/.test(name));
      assert(summaries.length === 1 && !bucket.files.has(summaries[0]!));
      bucket.files = new Map([...before, ...bucket.files]);
      assert.equal((await run(...DRAW)).failure?.code, 'denied');
      assert.equal((await run('new', 'builds/x.txt', '--body', 'x')).failure?.code, 'denied');
    }));

  it('loses its summary in a purge, and goes on', () =>
    inWorld(async (world) => {
      const { desk, bucket, build } = await withSummary(world);
      await build();
      await desk.ok('sync');
      await desk.ok('purge', 'builds/2.txt', '--yes');
      await desk.ok('sync');
      assert(![...bucket.files.keys()].some((name) => /\/0{20}/.test(name)));
      assert.deepEqual([await build(), await build()], [3, 4]);
      await desk.ok('sync');
      assert.equal(desk.read('builds/4.txt'), 'commit 4\n');
    }));

  it('stops deciding in a storage that has come back after a recovery', () =>
    inWorld(async (world) => {
      const { desk, run, draw } = await withSummary(world);
      await desk.ok('sync');
      await draw();
      await desk.ok('sync');
      world.network.barred.add('desk bucket');
      await desk.ok('anchors', 'recover', '--skip', '0');
      await desk.ok(...DRAW);
      world.network.barred.clear();
      await desk.ok('sync');
      assert.equal((await run(...DRAW)).exit, 13);
      assert.equal((await run('claim', 'deploy.md')).exit, 13);
      await desk.ok('anchors', 'add', 'origin');
      assert.deepEqual([await draw(), await draw()], [4, 5]);
    }));

  it('decides nothing in a mirror', () =>
    inWorld(async (world) => {
      const { bucket, invite, run, draw } = await withSummary(world);
      const mirror = new SimBucket();
      world.network.aliases.set('mirror', mirror);
      await invite('--act', 'write,strong', '--via', 's3://mirror/state', '--via', 'origin');
      await draw();
      const copied = (mirror.files = bucket.files);
      assert.equal(await draw(), 3);
      world.network.barred.add('job bucket');
      assert.notEqual((await run(...DRAW)).exit, 0);
      const slots = (files: typeof copied) => [...files.keys()].filter((n) => n.includes('/log-'));
      assert.deepEqual(slots(mirror.files), slots(copied));
    }));
});
