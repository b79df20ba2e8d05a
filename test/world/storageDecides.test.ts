/** A storage that decides, under faults. `npm run soak -- storage-lock` uses real servers. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SimBucket } from '../sim/filestorage.js';
import { rounds } from '../support/seed.js';
import { inWorld } from './load.js';
import type { SimCommand, SimMachine, SimWorld } from './world.js';

const BUCKET = 's3://tasks/team?endpoint=https://storage';
/** The only kind of storage that tells no time. */
const GIT_BY_SSH = 'git@storage:team/tasks.git';
const DAY_MS = 86_400_000;

async function begin(world: SimWorld, url = BUCKET) {
  const ann = world.machine('ann');
  ann.write('lock.md', 'Held while a number is drawn.\n');
  ann.write('number.txt', '0');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('remote', 'add', 'origin', url);
  await ann.ok('sync', '-m', 'start');
  return { ann, bucket: world.network.buckets[0]! };
}

async function setUp(world: SimWorld, names: readonly string[], url = BUCKET) {
  const { ann, bucket } = await begin(world, url);
  await ann.ok('anchors', 'add', 'origin');
  const others: SimMachine[] = [];
  for (const name of names) others.push(await invite(world, ann, name));
  return { ann, bucket, others: others as [SimMachine, SimMachine, ...SimMachine[]] };
}

async function invite(world: SimWorld, ann: SimMachine, name: string, ...more: string[]) {
  const [machine, ticket] = [world.machine(name), join(world.root, `for-${name}`)];
  await ann.ok('invite', '--act', 'write,strong', '--out', ticket, ...more);
  await machine.ok('join', ticket, '.');
  return machine;
}

const slotsIn = (bucket: SimBucket): string[] =>
  [...bucket.files.keys()].filter((name) => name.includes('/log-')).sort();

async function count(machine: SimMachine, times = 1): Promise<number> {
  for (let n = 0; n < times; n++) await machine.ok('set', 'lock.md', 'build++', '--strong');
  return Number(/build: (\d+)/.exec(machine.read('lock.md'))?.[1]);
}

async function refusal(machine: SimMachine, exit: number, ...line: string[]): Promise<string> {
  const answer = await machine.run(...line);
  assert.equal(answer.exit, exit, answer.failure?.message);
  return `${answer.failure?.message}; ${answer.failure?.hint}`;
}

/** After `quietMinutes`, each command's machine may make 1,500 requests a day. */
async function checkIdleRequests(
  world: SimWorld,
  quietMinutes: number,
  commands: readonly SimCommand[],
): Promise<void> {
  const { requesters } = world.network.buckets[0]!;
  await world.advance(quietMinutes * 60_000);
  const [before, spanMs] = [requesters.length, rounds(24) * 60_000];
  await world.advance(spanMs);
  for (const { machine, isRunning, output } of commands) {
    const { length } = requesters.slice(before).filter((name) => name === machine.name);
    const daily = (length * DAY_MS) / spanMs;
    assert.ok(isRunning, output);
    assert.ok(daily > 0 && daily <= 1_500, `${machine.name}: ${daily} requests a day`);
  }
}

describe('a storage that decides', function () {
  it('gives each waiter its turn and its number, while requests get lost and holders die', () =>
    inWorld(async (world) => {
      const { others } = await setUp(world, ['r1', 'r2', 'r3', 'r4']);
      world.network.lossRate = 0.05;
      const wait = (one: SimMachine) =>
        one.start('claim', 'lock.md', '--for', '1m', '--wait', '1h');
      const waiters = new Set(others.map(wait));
      let lastToken = 0;
      for (let turn = 1; turn <= Math.max(4, rounds(6)); turn++) {
        const ended = () => [...waiters].filter(({ isRunning }) => !isRunning);
        await world.until(() => ended().length > 0, 120_000);
        const [holder, ...more] = ended();
        assert.deepEqual([holder!.answer?.exit, more], [0, []], holder!.output);
        const { machine, output } = holder!;
        const token = Number(/token (\d+)/.exec(output)?.[1]);
        assert.ok(token > lastToken);
        lastToken = token;
        assert.equal(machine.read('number.txt'), String(turn - 1));
        machine.write('number.txt', String(turn));
        await machine.ok('commit', '--token', String(token));
        waiters.delete(holder!);
        // Writes that were thought lost arrive now.
        world.network.heal();
        if (turn % 3 === 0) continue;
        await machine.ok('release', 'lock.md');
        waiters.add(wait(machine));
      }
    }));

  it('takes a release and its commits in one file', () =>
    inWorld(async (world) => {
      const { ann, bucket } = await setUp(world, []);
      await ann.ok('claim', 'lock.md');
      ann.write('lock.md', 'Done.\n');
      await ann.ok('commit');
      const before = new Set(bucket.files.keys());
      await ann.ok('release', 'lock.md');
      const added = [...bucket.files.keys()].filter((name) => !before.has(name));
      assert.deepEqual(added, slotsIn(bucket).slice(-1));
      assert.equal((await invite(world, ann, 'ben')).read('lock.md'), 'Done.\n');
    }));

  it('packs its slots, and a slot that a late device makes again doesn’t count', () =>
    inWorld(async (world) => {
      const { ann, bucket, others } = await setUp(world, ['ben']);
      const [ben] = others;
      await count(ben);
      const stall = bucket.stallNextCreate();
      const late = ben.start('claim', 'lock.md', '--timeout', '60s');
      await world.until(() => stall.isWaiting);
      await ann.ok('claim', 'lock.md');
      await count(ann, 16);
      assert.ok(slotsIn(bucket).length < 8, slotsIn(bucket).join());
      stall.end();
      assert.equal((await late.wait()).exit, 14);
      assert.ok(stall.hasCreated);
      assert.equal(await count(await invite(world, ann, 'cat')), 18);
    }));

  it('keeps a token in its address out of the log', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world, [], 'https://secret@storage/team/tasks.git');
      await ann.ok('claim', 'lock.md');
      const folder = join(ann.folder, '.wn/strong');
      const stored = readdirSync(folder, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map(({ parentPath, name }) => readFileSync(join(parentPath, name), 'latin1'))
        .join();
      assert.ok(stored.includes('https://storage/team/tasks.git') && !stored.includes('secret'));
    }));

  it('is refused at set-up if it ignores the condition', () =>
    inWorld(async (world) => {
      const { ann, bucket } = await begin(world);
      bucket.ignoresConditions = true;
      assert.match(await refusal(ann, 2, 'anchors', 'add', 'origin'), /it overwrites a file/);
      assert.deepEqual(slotsIn(bucket), []);
      await ann.ok('claim', 'lock.md');
    }));

  it('stops after an older state was restored, and goes on as the hint says', () =>
    inWorld(async (world) => {
      const { ann, bucket, others } = await setUp(world, ['ben', 'cat']);
      const [ben, cat] = others;
      await count(cat);
      const older = bucket.files;
      ann.write('number.txt', '1');
      await ann.ok('commit');
      const { token } = await ann.ok('claim', 'lock.md');
      await ben.ok('sync');
      bucket.files = older;
      const lost = /has lost decisions.*wn anchors recover, then wn anchors add origin/;
      assert.match(await refusal(ben, 13, 'claim', 'lock.md'), lost);
      // Cat never saw the claim, and fills its slot with another entry.
      await count(cat);
      assert.match(await refusal(ann, 13, 'renew', '--token', String(token)), lost);
      await ann.ok('anchors', 'recover', '--skip', '0');
      await ann.ok('anchors', 'add', 'origin');
      await ann.ok('renew', '--token', String(token));
      for (const one of [ben, cat]) await one.ok('sync');
      assert.equal((await cat.ok('anchors', 'status')).lost.length, 1);
      for (const one of [ben, cat, await invite(world, ann, 'dan')]) {
        assert.match(await refusal(one, 14, 'claim', 'lock.md'), /claimed it: ann/);
        assert.equal(one.read('number.txt'), '1');
      }
    }));

  it('lets a copy drop the decisions that it has lost', () =>
    inWorld(async (world) => {
      const { ann, bucket, others } = await setUp(world, ['ben']);
      const [ben] = others;
      await count(ann);
      const older = bucket.files;
      await ben.ok('claim', 'lock.md');
      bucket.files = older;
      assert.match(
        await refusal(ben, 13, 'release', 'lock.md'),
        /wn anchors recover --follow-storage/,
      );
      await refusal(ann, 14, 'anchors', 'recover', '--follow-storage');
      await ben.ok('anchors', 'recover', '--follow-storage');
      await ben.ok('sync');
      await ben.ok('claim', 'lock.md');
      assert.equal(await count(ben), 2);
    }));

  it('waits at a damaged slot, until a recovery skips it', () =>
    inWorld(async (world) => {
      const { ann, bucket, others } = await setUp(world, ['ben']);
      await count(others[0]);
      const name = slotsIn(bucket).at(-1)!;
      bucket.write(name, bucket.files.get(name)!.bytes.subarray(0, -1));
      assert.match(await refusal(ann, 13, 'claim', 'lock.md'), /is damaged.*wn anchors recover/);
      await ann.ok('anchors', 'recover', '--skip', '0');
      await ann.ok('anchors', 'add', 'origin');
      await ann.ok('claim', 'lock.md');
    }));

  it('lets no member hand out entries that it never had', () =>
    inWorld(async (world) => {
      const { ann, bucket, others } = await setUp(world, ['ben']);
      const [ben] = others;
      await count(ann);
      const real = bucket.files;
      await ben.ok('set', 'lock.md', 'owner=ben', '--strong');
      bucket.files = real;
      await ben.ok('bundle', join(world.root, 'fork'));
      await ann.ok('unbundle', join(world.root, 'fork'));
      await ann.ok('remote', 'add', 'ben', ben.folder);
      await ann.ok('pull', 'ben');
      assert.equal(await count(ann), 2);
      assert.doesNotMatch(ann.read('lock.md'), /owner/);
    }));

  it('leaves its entries to an anchor, also if they need several batches', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world, []);
      for (let n = 0; n < 8; n++) {
        ann.write('long.txt', `${n} ${'long '.repeat(36_000)}\n`);
        await ann.ok('commit', '--strong');
      }
      const { address } = await world.machine('a1').serveAnchor();
      await ann.ok('anchors', 'add', address);
      world.network.cut('cat', world.network.storageHost);
      const cat = await invite(world, ann, 'cat', '--via', address);
      assert.equal(cat.read('long.txt'), ann.read('long.txt'));
    }));

  for (const url of [BUCKET, GIT_BY_SSH]) {
    it(`lets a clock that is a year ahead end no claim and no right: ${url}`, () =>
      inWorld(async (world) => {
        const { ann, others } = await setUp(world, ['ben'], url);
        const [ben] = others;
        const { token } = await ben.ok('claim', 'lock.md');
        ann.clock.jump(365 * DAY_MS);
        assert.equal((await ann.run('claim', 'lock.md')).failure?.code, 'clock');
        await ann.ok('show', 'lock.md', '--strong');
        ann.write('other.md', 'From the future.\n');
        await ann.run('sync', '-m', 'ahead');
        await ben.ok('renew', '--token', String(token));
      }));

    it(`lets a new runner take the lock of a dead one, but not early: ${url}`, () =>
      inWorld(async (world) => {
        const { ann, others } = await setUp(world, ['ben'], url);
        const { token } = await others[0].ok('claim', 'lock.md', '--for', '1m');
        await world.advance(50_000);
        await others[0].ok('renew', '--token', String(token), '--for', '1m');
        await world.advance(55_000);
        await refusal(await invite(world, ann, 'cat'), 14, 'claim', 'lock.md');
        await world.advance(url === BUCKET ? 8_000 : 126_000);
        await (await invite(world, ann, 'dan')).ok('claim', 'lock.md');
      }));
  }

  it('takes entries after one from a clock that was two days ahead', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world, [], GIT_BY_SSH);
      const ben = await invite(world, ann, 'ben', '--expires', '3d');
      ann.clock.jump(2 * DAY_MS);
      await ann.ok('claim', 'lock.md');
      assert.equal(await count(ben), 1);
    }));

  it('is rarely asked by a waiter', () =>
    inWorld(async (world) => {
      const { ann, others } = await setUp(world, ['ben', 'cat']);
      await ann.ok('claim', 'lock.md', '--for', '24h');
      await checkIdleRequests(world, 11, [
        others[0].start('claim', 'lock.md', '--wait', '24h'),
        others[1].start('claim', '--next', 'status=never', '--wait', '24h'),
      ]);
    }));

  it('runs a job once, and is rarely asked by an idle worker or by wn up', () =>
    inWorld(async (world) => {
      const { ann, others } = await setUp(world, ['ben']);
      await ann.ok('job', 'submit', '--', 'true');
      const starts = [
        () => ann.start('worker'),
        // This one is for the soak: here it polls its folder, which is slow.
        () => others[0].start('up', '--foreground', '--listen', '127.0.0.1:5000'),
      ];
      const idle = starts.slice(0, rounds(starts.length)).map((start) => start());
      await checkIdleRequests(world, 5, idle);
      assert.deepEqual(
        (await ann.ok('job', 'list')).items.map(({ state }: { state: string }) => state),
        ['succeeded'],
      );
    }));
});
