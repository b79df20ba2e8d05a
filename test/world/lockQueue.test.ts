/** `wn claim --wait` gives the lock to its waiters in the order in which they asked. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from './load.js';
import { setUp, TICKET } from './runner/places.js';
import type { SimCommand, SimMachine, SimWorld } from './world.js';

const CLAIM = ['claim', 'deploy.md', '--wait'];
const ANCHORS = ['a1', 'a2', 'a3'];

/** The desk holds the lock. Each waiter's command is labelled with its number. */
async function lockedAt(world: SimWorld, decider: Parameters<typeof setUp>[1]) {
  const place = await setUp(world, decider);
  const { desk, job } = place;
  await desk.ok('claim', 'deploy.md', '--for', '1h');
  let count = 0;
  const ask = async (machine: SimMachine, wait = '1h'): Promise<SimCommand> => {
    const ticket = machine.env['WN_TICKET'] === undefined ? [] : TICKET;
    const waiter = machine.start(...CLAIM, wait, ...ticket, '--', 'sleep', '1', String(++count));
    await world.advance(1_500);
    return waiter;
  };
  const newJob = (name: string): SimMachine => {
    const machine = world.machine(name);
    machine.env['WN_TICKET'] = job.env['WN_TICKET']!;
    return machine;
  };
  const newCopy = async (name: string): Promise<SimMachine> => {
    const machine = world.machine(name);
    await machine.ok('join', join(world.root, 'ticket1'), '.');
    return machine;
  };
  const order = (): number[] => world.kernel.children.map(({ argv }) => Number(argv[2]));
  const finish = async (waiters: readonly SimCommand[]): Promise<void> => {
    for (const waiter of waiters) assert.equal((await waiter.wait()).exit, 0, waiter.output);
  };
  const reachOnly = ({ name }: SimMachine, anchor: string): void => {
    for (const other of ANCHORS) if (other !== anchor) world.network.cut(name, other);
  };
  return { ...place, ask, newJob, newCopy, order, finish, reachOnly };
}

const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);

describe('the queue for a lock', () => {
  it('keeps 20 waiters at three anchors in order, with and without a copy', () =>
    inWorld(async (world) => {
      const { desk, ask, newJob, newCopy, order, finish, reachOnly } = await lockedAt(world, 3);
      const machines = [];
      for (const n of upTo(20)) {
        machines.push(n % 5 === 0 ? await newCopy(`w${n}`) : newJob(`w${n}`));
        reachOnly(machines.at(-1)!, ANCHORS[n % 3]!);
      }
      const waiters = [];
      for (const machine of machines.slice(0, 16)) waiters.push(await ask(machine));
      await desk.ok('release', 'deploy.md');
      // These arrive while the lock changes hands.
      for (const machine of machines.slice(16)) waiters.push(await ask(machine));
      await finish(waiters);
      assert.deepEqual(order(), upTo(20));
    }));

  it('keeps its order when the leader is killed, and the lock is free at the next one', () =>
    inWorld(async (world) => {
      const { desk, anchors, ask, newJob, newCopy, order, finish } = await lockedAt(world, 3);
      const machines = [newJob('j1'), await newCopy('c1'), newJob('j2'), newJob('j3')];
      const waiters = [];
      for (const machine of [...machines, desk]) waiters.push(await ask(machine));
      const { members } = await desk.ok('anchors', 'status');
      const { address } = members.find(({ state }: { state: string }) => state === 'leader');
      await anchors.find((one) => address.startsWith(one.publicAddress))!.command.kill();
      await desk.ok('release', 'deploy.md', '--timeout', '30s');
      await finish(waiters);
      assert.deepEqual(order(), upTo(5));
    }));

  for (const decider of [3, 'serve'] as const) {
    it(`skips waiters that have gone, ${decider === 3 ? 'at anchors' : 'at an only voter'}`, () =>
      inWorld(async (world) => {
        const { desk, ask, newJob, newCopy, order, finish } = await lockedAt(world, decider);
        const [job, copy] = [newJob('j1'), await newCopy('c1')];
        const gone = [await ask(job), await ask(copy), await ask(job), await ask(desk)];
        const late = await ask(job, '5s');
        const waiters = [await ask(copy), await ask(desk), await ask(job), await ask(desk)];
        assert.equal((await late.wait()).exit, 14);
        for (const waiter of gone.slice(0, 2)) await waiter.kill();
        for (const waiter of gone.slice(2)) assert.equal((await waiter.stop()).exit, 130);
        await desk.ok('release', 'deploy.md');
        await world.until(() => order().length > 0, 11_000);
        await finish(waiters);
        assert.deepEqual(order(), [6, 7, 8, 9]);
      }));
  }

  it('skips a waiter whose machine has stopped answering', () =>
    inWorld(async (world) => {
      const { desk, ask, newJob, order, finish } = await lockedAt(world, 1);
      await ask(newJob('silent'));
      const next = await ask(newJob('next'));
      world.network.cut('silent', 'a1');
      await desk.ok('release', 'deploy.md');
      await world.until(() => order().length > 0, 12_000);
      await finish([next]);
      assert.deepEqual(order(), [2]);
    }));

  it('gives no place to a job that can’t claim', () =>
    inWorld(async (world) => {
      const { desk, job, invite, ask, newJob, order } = await lockedAt(world, 1);
      const next = newJob('next');
      await invite('--act', 'read');
      assert.equal((await (await ask(job)).wait(5_000)).failure?.code, 'denied');
      await ask(next);
      await desk.ok('release', 'deploy.md');
      await world.until(() => order().length > 0, 1_000);
    }));
});
