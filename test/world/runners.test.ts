/** Runners that join through a bucket and vanish. `npm run soak -- runners` uses real Git. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync } from 'node:zlib';
import { rounds } from '../support/seed.js';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

async function setUp(world: SimWorld, act = 'write') {
  const desk = world.machine('desk');
  desk.write('runs/desk.txt', 'desk\n');
  await desk.ok('init', '--no-recovery-key');
  await desk.ok('remote', 'add', 'origin', 's3://bucket/state');
  await desk.ok('sync', '-m', 'start');
  const ticket = join(world.root, 'ticket');
  const { cap } = await desk.ok('invite', '--act', act, '--out', ticket);
  const bucket = world.network.buckets[0]!;
  const joined = async (name: string, ...flags: string[]): Promise<SimMachine> => {
    const machine = world.machine(name);
    await machine.ok('join', ticket, '.', ...flags);
    return machine;
  };
  const run = async (name: string): Promise<void> => {
    await write(await joined(name, '--as', 'ci'), name);
  };
  const [home] = [...bucket.files.keys()][0]!.split('/');
  /** The files that every sync reads, or else those of starting points. */
  const filesOf = (part: 'history' | 'starting points' = 'history') =>
    [...bucket.files].filter(([name]) => name.startsWith(home!) === (part === 'history'));
  const folders = (part?: 'starting points'): number =>
    new Set(filesOf(part).map(([name]) => name.split('/')[1])).size;
  return { desk, bucket, cap, joined, run, folders, filesOf };
}

function write(machine: SimMachine, name: string): Promise<{ note?: string }> {
  machine.write(`runs/${name}.txt`, `${name}\n`);
  return machine.ok('sync', '-m', name);
}

const runsAt = ({ folder }: SimMachine): number => readdirSync(join(folder, 'runs')).length;

describe('runners', function () {
  for (const [act, ...flags] of [['read'], ['write', '--as', 'ci']] as const) {
    it(`write nothing while they only read, with the right ${[act, ...flags].join(' ')}`, () =>
      inWorld(async (world) => {
        const { desk, bucket, joined } = await setUp(world, act);
        const before = bucket.files;
        const runner = await joined('runner', ...flags);
        await runner.ok('sync');
        await runner.ok('push');
        assert.equal(bucket.files, before);
        await write(desk, 'later');
        await runner.ok('sync');
        assert.equal(runsAt(runner), 2);
      }));
  }

  it('leave few folders, a small download and one line, and cause no warning', () =>
    inWorld(async (world) => {
      const { desk, cap, joined, run, folders, filesOf } = await setUp(world);
      const count = rounds(30);
      for (let number = 1; number <= count; number++) {
        await run(`r${number}`);
        assert(folders() <= 6, `${folders()} folders after runner ${number}`);
        if (number % 6 === 0) assert.equal((await write(desk, `desk${number}`)).note, undefined);
      }
      assert.equal(runsAt(await joined('last', '--as', 'ci')), 1 + count + Math.floor(count / 6));
      await desk.ok('pull');
      await desk.ok('bundle', join(world.root, 'bundle'));
      assert.equal(folders('starting points'), 1);
      const stored = filesOf().reduce((sum, [, { bytes }]) => sum + bytes.length, 0);
      const packed = deflateRawSync(readFileSync(join(world.root, 'bundle'))).byteLength;
      assert(stored <= 2 * packed, `${stored} bytes for a history of ${packed}`);
      const atTerminal = { cwd: desk.folder, env: {}, terminal: { hasStdout: true, answers: [] } };
      const screen = desk.startWith(atTerminal, ['device', 'list', '--verbose']);
      await screen.wait();
      assert.match(
        screen.output,
        new RegExp(`^.*\\n.*ci and ${count - 1} more .* ticket ${cap}\\n`),
      );
      assert.equal((await desk.text('device', 'list')).trimEnd().split('\n').length, count + 1);
    }));

  it('lose nothing if several merge at once, and requests fail or arrive late', () =>
    inWorld(async (world) => {
      const { joined, folders, bucket } = await setUp(world);
      const runners: SimMachine[] = [];
      for (let number = 0; number < 8; number++) runners.push(await joined(`r${number}`));
      world.network.lossRate = 0.04;
      for (let round = 0; round < 3; round++) {
        await world.advance(3_600_000 * 4 ** round);
        for (const runner of runners) runner.write(`runs/${runner.name}-${round}.txt`, `${round}`);
        let left = runners;
        while (left.length > 0) {
          const syncs = left.map((runner) => runner.start('sync', '-m', 'run'));
          await world.until(() => syncs.every(({ isRunning }) => !isRunning));
          left = left.filter((_, at) => syncs[at]!.answer?.exit !== 0);
        }
        bucket.arrive();
      }
      world.network.lossRate = 0;
      await world.advance(86_400_000);
      assert.equal(runsAt(await joined('last')), 25);
      assert(folders() <= 6, `${folders()} folders`);
    }));

  it('keep the strong log and large files, also of a writer that has lost its memory', () =>
    inWorld(async (world) => {
      const { desk, joined, run, bucket } = await setUp(world);
      const own = [...bucket.files.keys()].filter((name) => !name.endsWith('keys'));
      desk.write('large.bin', 'no power of two'.repeat(50_000));
      desk.write('number.md', '---\nbuild: 1\n---\n');
      await desk.ok('sync', '-m', 'large');
      await desk.ok('set', 'number.md', 'build=2', '--strong');
      await desk.ok('sync');
      await world.advance(86_400_000);
      for (const name of ['a', 'b', 'c', 'd']) await run(name);
      assert(!own.some((name) => bucket.files.has(name)), 'the first folder was merged');
      await desk.ok('remote', 'remove', 'origin');
      await desk.ok('remote', 'add', 'origin', 's3://bucket/state');
      await write(desk, 'again');
      await run('e');
      const last = await joined('last');
      assert.equal(runsAt(last), 7);
      for (const file of ['large.bin', 'number.md']) assert.equal(last.read(file), desk.read(file));
    }));

  it('have all earlier runners in their past, for old versions and for revocations', () =>
    inWorld(async (world) => {
      const { desk, cap, joined, run } = await setUp(world);
      for (const name of ['a', 'b', 'c']) await run(name);
      const runner = await joined('d', '--as', 'ci');
      const { commit } = await runner.ok('rm', 'runs/b.txt');
      await runner.ok('sync');
      await run('e');
      await desk.ok('sync');
      assert.match(await desk.text('show', 'runs/a.txt', '--at', commit), /^a$/m);
      await desk.ok('cap', 'revoke', cap, '--since', commit, '--with-invited');
      assert.deepEqual(readdirSync(join(desk.folder, 'runs')), ['a.txt', 'c.txt', 'desk.txt']);
    }));

  it('void nothing that they had seen if one of them leaves', () =>
    inWorld(async (world) => {
      const { desk, joined, run } = await setUp(world);
      const runner = await joined('a', '--as', 'ci');
      await write(runner, 'a');
      // A second log of the same device, which other runners then name.
      const second = join(world.root, 'second');
      await runner.ok('clone', '.', second);
      await runner.ok('-C', second, 'new', 'runs/second.md');
      await runner.ok('-C', second, 'sync');
      await runner.ok('sync');
      await run('b');
      await runner.ok('sync');
      const { items } = await runner.ok('device', 'list', '--all');
      const own = (items as { self: boolean; device: string }[]).find(({ self }) => self)!;
      await runner.ok('device', 'revoke', own.device, '--force');
      await desk.ok('sync');
      assert.deepEqual([runsAt(runner), runsAt(desk)], [4, 4]);
    }));

  it('get a new key after a revocation, and the revoked device doesn’t', () =>
    inWorld(async (world) => {
      const { desk, joined, run } = await setUp(world);
      const [reader, away] = [await joined('reader', '--as', 'ci'), await joined('away')];
      const [thief, other] = [world.machine('thief'), join(world.root, 'other')];
      await desk.ok('invite', '--out', other);
      await thief.ok('join', other, '.');
      await desk.ok('sync');
      await desk.ok('device', 'revoke', 'thief');
      await write(desk, 'secret');
      for (const name of ['a', 'b', 'c', 'd', 'e']) await run(name);
      await write(away, 'back');
      await thief.run('pull');
      assert.equal(runsAt(thief), 1);
      // The reader learns that it lacks a key, introduces itself, and gets the key from a member.
      for (let round = 0; round < 2; round++) assert.equal((await reader.run('sync')).exit, 3);
      for (const machine of [desk, reader]) await machine.ok('sync');
      assert.equal(runsAt(reader), 8);
    }));
});
