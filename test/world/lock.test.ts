/** A claim as a lock, with three anchors. `npm run soak -- lock` runs the like with real processes. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { rounds } from '../support/seed.js';
import { inWorld } from './load.js';
import type { SimCommand, SimMachine, SimWorld } from './world.js';

const ANCHORS = ['a1', 'a2', 'a3'];

/** The runners have no remotes, so only requests to the group can move their commits. */
async function setUp(world: SimWorld, count: number) {
  const desk = world.machine('desk');
  desk.write('lock.md', 'Held while a number is drawn.\n');
  desk.write('number.txt', '0');
  await desk.ok('init', '--no-recovery-key');
  await desk.ok('commit', '-m', 'start');
  const anchors = new Map<string, SimCommand>();
  const startAnchor = async (name: string): Promise<string> => {
    const { address, command } = await world.machine(name).serveAnchor();
    anchors.set(name, command);
    return address;
  };
  for (const name of ANCHORS) await desk.ok('anchors', 'add', await startAnchor(name));
  const runners: SimMachine[] = [];
  for (let n = 1; n <= count; n++) {
    const runner = world.machine(`r${n}`);
    const ticket = join(world.root, `ticket-${n}`);
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    await runner.ok('join', ticket, '.');
    await runner.ok('remote', 'remove', 'origin');
    runners.push(runner);
  }
  return { desk, anchors, startAnchor, runners };
}

async function leaderOf(machine: SimMachine): Promise<string> {
  const { members } = await machine.ok('anchors', 'status');
  const { address } = members.find(({ state }: { state: string }) => state === 'leader');
  return /@(\w+):/.exec(address)![1]!;
}

async function raise(runner: SimMachine, ...flags: string[]): Promise<number> {
  const number = Number(runner.read('number.txt')) + 1;
  runner.write('number.txt', String(number));
  await runner.ok('commit', ...flags);
  return number;
}

describe('a claim as a lock', function () {
  it('gives each waiter its turn and its own number, while leaders are killed', () =>
    inWorld(async (world) => {
      const { desk, anchors, startAnchor, runners } = await setUp(world, rounds(10, 5));
      const waiters = new Set(runners.map((one) => one.start('claim', 'lock.md', '--wait', '10m')));
      for (let turn = 1; waiters.size > 0; turn++) {
        const ended = (): SimCommand[] => [...waiters].filter(({ isRunning }) => !isRunning);
        await world.until(() => ended().length > 0, 5_000);
        const [holder, ...others] = ended();
        assert.deepEqual([holder!.answer?.exit, others], [0, []], holder!.output);
        waiters.delete(holder!);
        const leader = turn % 4 === 0 ? await leaderOf(desk) : null;
        assert.equal(await raise(holder!.machine), turn);
        await holder!.machine.ok('release', 'lock.md');
        if (leader === null) continue;
        await anchors.get(leader)!.kill();
        await world.until(() => ended().length > 0, 15_000);
        await startAnchor(leader);
      }
    }));

  it('keeps the work of a holder that reached only one anchor, which dies at once', () =>
    inWorld(async (world) => {
      const { desk, anchors, runners } = await setUp(world, 2);
      const [first, second] = runners as [SimMachine, SimMachine];
      const leader = await leaderOf(desk);
      for (const name of ANCHORS) if (name !== leader) world.network.cut(first.name, name);
      const { token } = await first.ok('claim', 'lock.md', '--for', '5s');
      await raise(first, '--token', String(token));
      await anchors.get(leader)!.kill();
      await second.ok('claim', 'lock.md', '--wait', '1m');
      assert.equal(second.read('number.txt'), '1');
    }));

  it('says that a commit under a token is made, if the network fails before it is sent', () =>
    inWorld(async (world) => {
      const [holder] = (await setUp(world, 1)).runners as [SimMachine];
      const token = String((await holder.ok('claim', 'lock.md')).token);
      holder.write('number.txt', '1');
      holder.env['WN_LOG'] = 'debug';
      const commit = holder.start('commit', '--token', token);
      await world.until(() => commit.stderr.includes('decision'));
      for (const name of ANCHORS) world.network.cut(holder.name, name);
      const { exit, failure } = await commit.wait();
      assert.equal(exit, 3);
      assert.match(failure?.hint ?? '', /don’t repeat .* wn renew --token/);
      world.network.heal();
      await holder.ok('renew', '--token', token);
      const desk = world.machine('desk');
      await desk.ok('show', 'lock.md', '--strong');
      assert.equal(desk.read('number.txt'), '1');
    }));

  it('lets a waiter sleep, and wakes it at once', () =>
    inWorld(async (world) => {
      const { runners } = await setUp(world, 2);
      const [holder, other] = runners as [SimMachine, SimMachine];
      await holder.ok('claim', 'lock.md');
      other.env['WN_LOG'] = 'debug';
      const waiter = other.start('claim', 'lock.md', '--wait', '10m');
      await world.advance(25_000);
      assert.doesNotMatch(waiter.stderr, /decision/);
      assert.ok(waiter.stderr.match(/dialing/g)!.length < 8, waiter.stderr);
      await holder.ok('release', 'lock.md');
      assert.equal((await waiter.wait(1_000)).exit, 0);
    }));

  it('isn’t kept if the content of an earlier holder’s file is nowhere to be had', () =>
    inWorld(async (world) => {
      const { desk, runners } = await setUp(world, 2);
      const [first, second] = runners as [SimMachine, SimMachine];
      const { token } = await first.ok('claim', 'lock.md');
      first.write('result.bin', world.random.bytes(400_000));
      await first.ok('commit');
      rmSync(join(first.folder, '.wn/blobs'), { recursive: true });
      // Otherwise wn would store the content again from this file.
      first.remove('result.bin');
      await first.ok('release', '--token', String(token));
      const { exit, failure } = await second.run('claim', 'lock.md', '--', 'true');
      assert.equal(exit, 15);
      assert.match(`${failure?.message}; ${failure?.hint}`, /result\.bin.*the claim is released/);
      assert.deepEqual(world.kernel.children, []);
      assert.equal((await desk.ok('show', 'lock.md', '--strong')).claim, undefined);
    }));
});
