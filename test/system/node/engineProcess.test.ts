import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';

import { createScriptEngine } from '../../../src/jobs/engineServer/serveScripts.js';
import { RemoteEngine } from '../../../src/jobs/engine/remote/remoteEngine.js';
import { serveEngine } from '../../../src/jobs/engine/remote/serveEngine.js';
import { nodeClock } from '../../../src/node/clock.js';
import { nodeRng } from '../../../src/node/rng.js';
import { startEngineProcess, type EngineProcess } from '../../../src/jobs/node/engineProcess.js';
import { createScratch } from '../../../src/jobs/node/scratchFile.js';
import { FramedChannel } from '../../../src/node/net/framing.js';
import { skip } from '../../support/skip.js';
import { answer, play, startOf, stepsOf } from '../../engine/scripts.js';

describe('an engine process', function () {
  let processes: EngineProcess[];
  let engine: RemoteEngine;

  const engineWith = (silentMsMax?: number): RemoteEngine => {
    const dial = () => {
      const started = startEngineProcess();
      processes.push(started);
      return Promise.resolve(started);
    };
    return new RemoteEngine([dial], {
      clock: nodeClock,
      rng: nodeRng,
      createScratch,
      ...(silentMsMax && { silentMsMax }),
    });
  };

  beforeEach(() => {
    processes = [];
    engine = engineWith();
  });

  afterEach(() => engine.close());

  it('runs many scripts', async () => {
    const source = `let sum = 0; for (let i = 0; i < 10; i++) sum += await job.run([i]); return sum`;
    const starts = Array.from({ length: 20 }, async () =>
      play(await engine.start(startOf(source)), () => 2),
    );
    for (const { turn } of await Promise.all(starts))
      assert.deepEqual(turn, { state: 'done', result: 20 });
    assert.equal(processes.length, 1);
  });

  it('has no variables but the temporary folder', async function () {
    if (process.platform !== 'linux') skip(this, 'only Linux shows environments');
    await engine.start(startOf(`await job.run(['a'])`));
    assert.equal(
      readFileSync(`/proc/${processes[0]!.pid}/environ`, 'utf8'),
      `TMPDIR=${tmpdir()}\0TEMP=${tmpdir()}\0`,
    );
  });

  it('is replaced when it dies, and its scripts go on', async () => {
    const source = `const a = await job.run(['a']); const b = await job.run(['b']); return [a, b, Math.random()]`;
    const executions = await Promise.all([1, 2, 3].map(() => engine.start(startOf(source))));
    const first = executions.map((execution) => stepsOf(execution.first)[0]!);
    // Once between two turns, and once while it works.
    processes[0]!.end();
    const turns = await Promise.all(
      executions.map((one, at) => one.next([answer(first[at]!, at)])),
    );
    const second = turns.map((turn) => stepsOf(turn));
    assert.deepEqual(
      second.map((steps) => steps.map(({ step }) => step)),
      [[2], [2], [2]],
    );
    const last = executions.map((one, at) => one.next([answer(second[at]![0]!, 'b')]));
    processes[1]!.end();
    const results = (await Promise.all(last)).map((turn) => {
      assert.equal(turn.state, 'done');
      return turn.result as readonly unknown[];
    });
    assert.deepEqual(
      results.map(([a, b]) => [a, b]),
      [
        [0, 'b'],
        [1, 'b'],
        [2, 'b'],
      ],
    );
    assert.equal(new Set(results.map(([, , random]) => random)).size, 1);
  });

  it('is given up when a script hangs it, and the script fails', async () => {
    await engine.close();
    engine = engineWith(6_000);
    const other = await engine.start(startOf(`return job.run(['a'])`));
    // A single call that takes long, so that QuickJS doesn't look at its limits.
    const hanging = `const text = 'a'.repeat(1e7) + 'b'; for (;;) text.indexOf('b')`;
    const { first } = await engine.start(startOf(hanging));
    assert.equal(first.state, 'failed');
    assert.match(first.error.name, /EngineEnded|ScriptTimeout/);
    const [run] = stepsOf(other.first);
    assert.deepEqual(await other.next([answer(run!, 1)]), { state: 'done', result: 1 });
  });
});

describe('an engine with little memory', () => {
  it('removes scripts that wait, and starts them again from their records', async () => {
    const { PassThrough } = await import('node:stream');
    const [there, back] = [new PassThrough(), new PassThrough()];
    const small = await createScriptEngine(1);
    const served = serveEngine(
      new FramedChannel({ readable: there, writable: back }, { peer: null }),
      small,
      { clock: nodeClock, createScratch },
    );
    const channel = new FramedChannel({ readable: back, writable: there }, { peer: null });
    const engine = new RemoteEngine([() => Promise.resolve({ channel, end: () => undefined })], {
      clock: nodeClock,
      rng: nodeRng,
      createScratch,
    });
    const source = `const all = []; for (let i = 0; i < 3; i++) all.push(await job.run([i])); return all`;
    const executions = await Promise.all([1, 2, 3].map(() => engine.start(startOf(source))));
    const ends = await Promise.all(executions.map((one) => play(one, ({ step }) => step)));
    for (const { turn } of ends) assert.deepEqual(turn, { state: 'done', result: [1, 2, 3] });
    await engine.close();
    await served;
  });
});
