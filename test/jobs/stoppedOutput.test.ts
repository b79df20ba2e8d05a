/**
 * What a job has printed stays when it is stopped. These tests use real processes and threads, which
 * the simulated world lacks. They set off each time-out by hand, once the program has printed.
 */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { MODULE_COMPUTE_MS_MAX } from '../../src/jobs/engine/limits.js';
import { ModuleRun } from '../../src/jobs/engine/module/moduleRun.js';
import { UnflushedText } from '../../src/jobs/engine/module/unflushedText.js';
import { lastPrints } from '../../src/jobs/engine/lastPrints.js';
import { createScratch } from '../../src/jobs/node/scratchFile.js';
import { sharedClock } from '../commands/clock.js';
import { workspaceOfOne, type Machine, type Server } from '../commands/machine.js';
import { moduleOf } from '../engine/modules.js';
import { SimClock } from '../sim/clock.js';

const HOUR_MS = 3_600_000;
/** A program that computes can't say that it has printed. It gets this long after its last step. */
const PRINT_MS = 500;
const HANGS = [
  process.execPath,
  '-e',
  `process.stdout.write('one\\ntwo', () => fs.writeFileSync('ready', '')); setInterval(() => {}, 1e3)`,
];
const READY = '["write","ready",""]';
const LONG_LINE = `${'x'.repeat(19_999)}\n`;

interface Kind {
  readonly words: readonly string[];
  readonly output: string;
}

const COMMAND: Kind = { words: ['--', ...HANGS], output: 'one\ntwo' };
const IN_ENGINE: Readonly<Record<string, Kind>> = {
  'a script’s command': { words: ['runs.js'], output: 'zero\none\ntwo' },
  'a script that computes': { words: ['computes.js'], output: 'zero\none 2\n' },
  'a module that computes': { words: ['computes.wasm'], output: `[\n${LONG_LINE}["write"\n` },
};

describe('a job that is stopped keeps its output', () => {
  let desk: Machine;
  let dispose: () => void;
  let engine: Server;
  let expire: (() => void) | undefined;

  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({
      'runs.js': `export default (job) => (console.log('zero'), job.run(${JSON.stringify(HANGS)}));`,
      'computes.js': `export default async (job) => {
        console.log('zero'); await job.write('ready', ''); console.log('one', 2); for (;;); };`,
    }));
    const module = `(call $print (i32.const 1024) (i32.const 1))
      (drop (call $call (i32.const 1024) (i32.const ${READY.length}) (i32.const 4096) (i32.const 99)))
      (memory.fill (i32.const 8192) (i32.const 120) (i32.const 19999))
      (i32.store8 (i32.const 28191) (i32.const 10))
      (call $print (i32.const 8192) (i32.const 20000))
      (call $print (i32.const 1024) (i32.const 8))
      (loop $ever (br $ever))`;
    desk.write('computes.wasm', await moduleOf(module, READY));
    const clock = sharedClock(desk);
    const { after } = clock;
    Object.assign(clock, {
      after: (ms: number, call: () => void) => {
        if (ms > 9 * HOUR_MS && ms <= 10 * HOUR_MS) expire = call;
        return after(ms, call);
      },
    });
    engine = await desk.serve('engine', '--listen', join(desk.root, 'engine.sock'));
  });
  after(async () => {
    await engine.stop();
    dispose();
  });

  function check(title: string, { words, output }: Kind, isShared = false): void {
    for (const stop of ['time-out', 'cancellation']) {
      it(`${title}, at a ${stop}`, async () => {
        fs.rmSync(join(desk.folder, 'ready'), { force: true });
        await desk.ok('commit');
        const { job } = await desk.ok('job', 'submit', '--timeout', '10h', ...words);
        const flags = isShared ? ['--engine', engine.address] : [];
        const working = desk.ok('worker', '--once', ...flags);
        while (!desk.has('ready')) await pause(10);
        await pause(PRINT_MS);
        if (stop === 'time-out') expire!();
        else await desk.ok('job', 'cancel', job);
        await working;
        const { reason } = await desk.ok('job', 'show', job);
        assert.equal(reason, stop === 'time-out' ? 'it took too long' : 'it was cancelled');
        assert.equal((await desk.ok('job', 'logs', job)).text, output);
      });
    }
  }

  check('a command', COMMAND);
  for (const [title, kind] of Object.entries(IN_ENGINE)) {
    check(title, kind);
    check(`${title} with a shared engine`, kind, true);
  }

  it('a script that the engine ends', async () => {
    desk.write('floods.js', `export default () => { for (let n = 1; ; n++) console.log(n); };`);
    const { job } = await desk.ok('job', 'submit', 'floods.js');
    await desk.ok('worker', '--once');
    assert.match((await desk.ok('job', 'logs', job)).text, /^1\n2\n[^]*\n10000\n$/);
    assert.doesNotMatch(JSON.stringify((await desk.run('job', 'replay', job)).result), /prints/);
  });

  it('a module that computes for longer than the engine allows', async () => {
    const clock = new SimClock();
    const program = { entry: 'a.wasm', files: {}, input: null };
    const scratch = createScratch();
    const start = { program, seed: '', startMs: 0, records: [] };
    const run = new ModuleRun(start, clock, (prepare, send) => {
      new UnflushedText(prepare(scratch).unflushed[1]).append('größe\n');
      const end = (): void => send({ error: { name: 'Error', message: 'ended' } });
      return { scratch, answer: () => undefined, end };
    });
    const turn = run.run([]);
    await clock.advance(MODULE_COMPUTE_MS_MAX);
    const error = {
      name: 'ModuleTimeout',
      message: 'the module computed for 60 minutes without a step',
    };
    assert.deepEqual(await turn, { state: 'failed', error, prints: [['größe']] });
    scratch.close();
  });

  it('but only both ends of a flood', () => {
    const line = 'x'.repeat(1_000_000);
    const steps = Array.from({ length: 100 }, (_, at) => ({ call: 'log', args: [at, line] }));
    const kept = lastPrints(steps).map(([at]) => at);
    assert.deepEqual(kept, [0, 1, 2, 3, 96, 97, 98, 99]);
  });
});
