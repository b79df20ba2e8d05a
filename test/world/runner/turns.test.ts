/** Jobs that count at the same time take turns at an anchor, so that the strong log gets no rejections. */
import assert from 'node:assert/strict';
import { decodeCall } from '../../../src/app/runnerHost/calls.js';
import { TURN_SILENCE_MS, TURN_WAIT_MS_MAX } from '../../../src/app/runnerHost/turns.js';
import { overrideChannel } from '../../../src/core/channels.js';
import { decodeCanonical } from '../../../src/core/encoding/canonical.js';
import { orNull } from '../../../src/core/errors.js';
import { inWorld } from '../load.js';
import type { SimWorld } from '../world.js';
import { setUp } from './places.js';

const DRAW = ['set', 'counters.md', 'build++', '--strong', '--get', 'values.build'];
const upTo = (count: number, first = 1) => Array.from({ length: count }, (_, at) => first + at);

/** `pace.signMs` is the time that a job started from now on takes between its plan and its request. */
async function setUpRace(world: SimWorld, decider: number | 'serve' = 1) {
  const pace = { signMs: 0, calls: [] as string[], dialMs: (_host: string, _job: number) => 0 };
  let jobs = 0;
  const of = world.network.of.bind(world.network);
  world.network.of = (process) => {
    const [network, { signMs }] = [of(process), pace];
    if (process.machine !== 'job') return network;
    const job = jobs++;
    const dial: typeof network.dial = async (...args) => {
      await process.sleep(pace.dialMs(args[0].host, job));
      const connection = await network.dial(...args);
      const send = async (frame: Uint8Array): Promise<void> => {
        const call = orNull(() => decodeCall(decodeCanonical(frame.subarray(1))))?.call;
        if (call === 'submit' && signMs > 0) await process.sleep(signMs);
        if (call) pace.calls.push(call);
        return connection.channel.send(frame);
      };
      return { ...connection, channel: overrideChannel(connection.channel, { send }) };
    };
    return { ...network, dial };
  };
  const place = await setUp(world, decider);
  await place.draw();
  pace.calls = [];
  type Job = ReturnType<typeof place.start>;
  const startAll = (count: number, signMs: number, argv = (_: number) => DRAW): Job[] => {
    pace.signMs = signMs;
    // The delay is in the connection here, so it would count against the job's own time-out.
    const patience = signMs > 2_000 ? ['--timeout', '3h'] : [];
    return upTo(count).map((number) => place.start(...argv(number), ...patience));
  };
  const numbersOf = async (jobs: Job[]): Promise<number[]> => {
    const numbers = [];
    for (const job of jobs) {
      const { exit, text } = await job.wait();
      assert.equal(exit, 0, job.output);
      numbers.push(Number(text));
    }
    return numbers.sort((a, b) => a - b);
  };
  const requests = (): number => pace.calls.filter((call) => call === 'submit').length;
  const nowMs = (): number => place.job.clock.monotonicMs();
  return { ...place, pace, startAll, numbersOf, requests, nowMs };
}

describe('jobs that count at the same time', () => {
  for (const decider of [1, 3, 'serve'] as const) {
    it(`take one entry for each number (decider: ${decider})`, () =>
      inWorld(async (world) => {
        const { ok, startAll, numbersOf } = await setUpRace(world, decider);
        const index = async () => Number((await ok(...DRAW.with(-1, 'index'))).text);
        const before = await index();
        assert.deepEqual(await numbersOf(startAll(12, 0)), upTo(12, 3));
        assert.equal((await index()) - before, 13);
      }));
  }

  it('meet at the first anchor although another greets a little earlier, unless the first is gone', () =>
    inWorld(async (world) => {
      const { pace, startAll, numbersOf, requests, nowMs } = await setUpRace(world, 3);
      pace.dialMs = (host, job) => (host !== 'a1' ? 1_000 : job % 2 === 0 ? 1_500 : 2_000);
      assert.deepEqual(await numbersOf(startAll(6, 500)), upTo(6, 2));
      assert.equal(requests(), 6);
      pace.dialMs = () => 0;
      world.network.cut('job', 'a1');
      const sinceMs = nowMs();
      assert.deepEqual(await numbersOf(startAll(1, 0)), [8]);
      assert(nowMs() - sinceMs < 1_000, `${nowMs() - sinceMs} ms`);
    }));

  it('cost a job that is alone no further call', () =>
    inWorld(async (world) => {
      const { draw, pace } = await setUpRace(world);
      await draw();
      assert.deepEqual(pace.calls, ['planFields', 'submit']);
    }));

  it('keep their turns if they are slow, and wait for longer than their time-out', () =>
    inWorld(async (world) => {
      const { startAll, numbersOf, requests } = await setUpRace(world, 3);
      assert.deepEqual(await numbersOf(startAll(12, 2_000)), upTo(12, 2));
      assert.equal(requests(), 12);
    }));

  it('take turns to reserve the names of tasks', () =>
    inWorld(async (world) => {
      const { startAll, numbersOf, requests } = await setUpRace(world);
      await numbersOf(startAll(6, 100, () => ['new', '--task', 'fix it']));
      assert.equal(requests(), 6);
    }));

  it('still have one winner if they assign a value', () =>
    inWorld(async (world) => {
      const { startAll } = await setUpRace(world);
      const book = (number: number) => ['set', 'deploy.md', `owner=job${number}`, '--strong'];
      const exits = [];
      for (const job of startAll(3, 500, book)) exits.push((await job.wait()).exit);
      assert.deepEqual(exits.sort(), [0, 14, 14]);
    }));

  it('wait neither for another file, nor for jobs that were killed or stopped', () =>
    inWorld(async (world) => {
      const { ok, startAll, numbersOf, nowMs } = await setUpRace(world);
      const [holder] = startAll(1, 3_600_000);
      await world.advance(100);
      const [killed, stopped] = startAll(2, 3_600_000);
      await world.advance(100);
      const [others, sinceMs] = [startAll(2, 0), nowMs()];
      await ok('set', 'deploy.md', 'runs++', '--strong');
      await killed!.kill();
      assert.equal((await stopped!.stop()).exit, 130);
      assert(others.every((job) => job.isRunning));
      await holder!.kill();
      assert.deepEqual(await numbersOf(others), [2, 3]);
      assert(nowMs() - sinceMs < 1_000, `${nowMs() - sinceMs} ms`);
    }));

  for (const [silent, limitMs] of [
    [1, TURN_SILENCE_MS],
    [8, 2 * TURN_SILENCE_MS],
  ] as const) {
    it(`wait at most ${limitMs} ms for ${silent} that fell silent, which count once when they wake`, () =>
      inWorld(async (world) => {
        const { startAll, numbersOf, nowMs } = await setUpRace(world);
        const frozen = startAll(silent, 20_000);
        await world.advance(500);
        const sinceMs = nowMs();
        assert.deepEqual(await numbersOf(startAll(2, 0)), [2, 3]);
        assert(nowMs() - sinceMs < limitMs + 500, `${nowMs() - sinceMs} ms`);
        assert.deepEqual(await numbersOf(frozen), upTo(silent, 4));
      }));
  }

  for (const timeout of ['400ms', '5s']) {
    it(`go out of turn if the queue is too long (time-out: ${timeout})`, () =>
      inWorld(async (world) => {
        const { startAll, numbersOf, nowMs } = await setUpRace(world);
        const slow = startAll(20, 4_000);
        await world.advance(500);
        const sinceMs = nowMs();
        await numbersOf(startAll(1, 0, () => [...DRAW, '--timeout', timeout]));
        assert(nowMs() - sinceMs < TURN_WAIT_MS_MAX + 2_000, `${nowMs() - sinceMs} ms`);
        assert(slow.some((job) => job.isRunning));
      }));
  }

  for (const end of ['kill', 'stop'] as const) {
    it(`go on at another anchor after a long wait (${end})`, () =>
      inWorld(async (world) => {
        const { anchors, startAll, numbersOf } = await setUpRace(world, 3);
        const jobs = startAll(6, 2_000);
        await world.advance(7_000);
        await anchors[0]!.command[end]();
        assert.deepEqual(await numbersOf(jobs), upTo(6, 2));
      }));
  }

  it('all fail in time without a majority', () =>
    inWorld(async (world) => {
      const { anchors, startAll, nowMs } = await setUpRace(world, 3);
      for (const { command } of anchors.slice(1)) await command.kill();
      const sinceMs = nowMs();
      for (const job of startAll(6, 0)) assert.equal((await job.wait()).exit, 13);
      assert(nowMs() - sinceMs < 6_000, `${nowMs() - sinceMs} ms`);
    }));
});
