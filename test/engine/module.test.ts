import assert from 'node:assert/strict';

import { childProcessEngine } from '../../src/jobs/engineServer/chooseEngine.js';
import type { Engine, Program, ExecutionState } from '../../src/jobs/engine/engine.js';
import { MODULE_WRITTEN_BYTES_MAX } from '../../src/jobs/engine/limits.js';
import { JOB_RESULT_CHARS_MAX, JOB_STEP_CHARS_MAX } from '../../src/jobs/model/limits.js';
import { nodeClock } from '../../src/node/clock.js';
import { nodeRng } from '../../src/node/rng.js';
import { moduleOf } from './modules.js';
import { answer, fault, play, stepsOf } from './scripts.js';

function programOf(
  module: Uint8Array,
  input: readonly string[] = [],
  files: Program['files'] = {},
): Program {
  return { entry: 'tool.wasm', files: { 'tool.wasm': module, ...files }, input };
}

function errorOf(turn: ExecutionState): { readonly name: string; readonly message: string } {
  assert.equal(turn.state, 'failed', JSON.stringify(turn));
  return turn.error;
}

describe('a compiled module', function () {
  let engine: Engine;

  const start = (program: Program, more: object = {}) =>
    engine.start({ program, seed: 'a seed', startMs: 1_000, records: [], ...more });

  before(() => {
    engine = childProcessEngine({ clock: nodeClock, rng: nodeRng });
  });

  after(() => engine.close());

  it('gets its arguments and files, and prints', async () => {
    const module = await moduleOf(
      `(drop (call $args_sizes (i32.const 16) (i32.const 20)))
       (drop (call $args (i32.const 32) (i32.const 8192)))
       (call $print (i32.const 8192) (i32.load (i32.const 20)))
       (if (call $open (i32.const 3) (i32.const 0) (i32.const 1024) (i32.const 6) (i32.const 0)
             (i64.const 2) (i64.const 0) (i32.const 0) (i32.const 24)) (then (call $exit (i32.const 9))))
       (i32.store (i32.const 0) (i32.const 8192))
       (i32.store (i32.const 4) (i32.const 100))
       (drop (call $read (i32.load (i32.const 24)) (i32.const 0) (i32.const 1) (i32.const 28)))
       (call $print (i32.const 8192) (i32.load (i32.const 28)))`,
      'in/a.b',
    );
    const program = programOf(module, ['größe'], { 'in/a.b': Buffer.from('content\n') });
    const execution = await start(program);
    const output = 'tool.wasm\0größe\0content\n';
    assert.deepEqual(
      stepsOf(execution.first).map(({ call, args }) => [call, ...args]),
      [['log', output.trimEnd()]],
    );
    const { turn } = await play(execution);
    assert.deepEqual(turn, { state: 'done', result: { exit: 0, output } });
  });

  it('makes recorded steps, and a replay goes on after them', async () => {
    const request = '["run",["make"]]';
    const module = await moduleOf(
      `(call $print (i32.const 4096)
         (call $call (i32.const 1024) (i32.const ${request.length}) (i32.const 4096) (i32.const 4096)))
       (call $print (i32.const 4096)
         (call $call (i32.const 1024) (i32.const ${request.length}) (i32.const 4096) (i32.const 4096)))`,
      request,
    );
    const execution = await start(programOf(module));
    const [run] = stepsOf(execution.first);
    assert.deepEqual(run, { step: 1, call: 'run', args: [['make']] });
    const records = [answer(run, { exit: 0 })];
    const [print, second] = stepsOf(await execution.next(records));
    assert.deepEqual(print!.args, ['{"result":{"exit":0}}']);
    const again = await start(programOf(module), { records });
    assert.deepEqual(stepsOf(again.first), [print, second]);
    const turn = await again.next([answer(print!), fault(second!, 'no')]);
    assert.deepEqual(
      stepsOf(turn).map(({ args }) => args),
      [['{"error":{"name":"CommandFailed","message":"no"}}']],
    );
    const forged = await start(programOf(module), { records: [{ ...records[0], call: 'read' }] });
    assert.equal(forged.first.state, 'diverged');
  });

  it('gets no property in which the worker has masked a secret', async () => {
    const request = '["run",["make"]]';
    const call = `(call $call (i32.const 1024) (i32.const ${request.length}) (i32.const 4096) (i32.const 4096))`;
    const module = await moduleOf(`(call $print (i32.const 4096) ${call})`, request);
    const execution = await start(programOf(module));
    const [run] = stepsOf(execution.first);
    const record = { ...answer(run, { exit: 0, output: '[masked],4' }), masked: ['output'] };
    const [print] = stepsOf(await execution.next([record]));
    assert.deepEqual(print!.args, ['{"result":{"exit":0},"masked":["output"]}']);
  });

  it('sees the same time and random numbers in each run', async () => {
    const module = await moduleOf(
      `(drop (call $random (i32.const 8192) (i32.const 40)))
       (drop (call $time (i32.const 0) (i64.const 0) (i32.const 8232)))
       ;; As letters, because output is text.
       (loop $each
         (i32.store8 offset=8192 (local.get $n) (i32.add (i32.const 65)
           (i32.and (i32.const 15) (i32.load8_u offset=8192 (local.get $n)))))
         (local.set $n (i32.add (local.get $n) (i32.const 1)))
         (br_if $each (i32.lt_u (local.get $n) (i32.const 48))))
       (call $print (i32.const 8192) (i32.const 48))`,
    );
    const ends = await Promise.all(
      ['one', 'one', 'two'].map(async (seed) => {
        const { turn } = await play(await start(programOf(module), { seed }));
        assert.equal(turn.state, 'done');
        return (turn.result as { readonly output: string }).output;
      }),
    );
    assert.equal(ends[0], ends[1]);
    assert.notEqual(ends[0], ends[2]);
    assert.equal(ends[0]!.slice(40), ends[2]!.slice(40));
  });

  it('fails with its exit code, or with the reason of a crash', async () => {
    const exits = await start(programOf(await moduleOf('(call $exit (i32.const 3))')));
    assert.match(errorOf(exits.first).message, /tool\.wasm ended with exit code 3/);
    const crashes = await start(programOf(await moduleOf('unreachable')));
    assert.match(errorOf(crashes.first).message, /unreachable/);
    const broken = await start(programOf(Buffer.from('text')));
    assert.match(errorOf(broken.first).message, /magic/);
  });

  it('ends when its worker ends it, while others go on', async () => {
    const ending = new AbortController();
    const endless = programOf(await moduleOf('(loop $again (br $again))'));
    const hanging = engine.start(
      { program: endless, seed: 'a seed', startMs: 1_000, records: [] },
      ending.signal,
    );
    const other = await start(programOf(await moduleOf('')));
    assert.equal(other.first.state, 'done');
    ending.abort();
    errorOf((await hanging).first);
  });

  it('gets an error number when its files outgrow their space', async () => {
    const module = await moduleOf(
      `(call $exit (call $resize (call $open_argument (i32.const 1) (i32.const 1))
         (i64.const ${MODULE_WRITTEN_BYTES_MAX + 1})))`,
    );
    const { turn } = await play(await start(programOf(module, ['big'])));
    assert.match(errorOf(turn).message, /exit code 51/);
  });

  it('sleeps until an absolute time', async () => {
    const module = await moduleOf(
      `(i64.store (i32.const 8216) (i64.const 3000000000))
       (i32.store16 (i32.const 8232) (i32.const 1))
       (drop (call $poll (i32.const 8192) (i32.const 4096) (i32.const 1) (i32.const 0)))`,
    );
    const { first } = await start(programOf(module));
    assert.deepEqual(stepsOf(first), [{ step: 1, call: 'sleep', args: ['2000ms'] }]);
  });

  it('prints much binary output in steps and a result that can be recorded', async () => {
    const module = await moduleOf('(call $print (i32.const 8192) (i32.const 120000)) ');
    const execution = await start(programOf(module));
    const texts = stepsOf(execution.first).map(({ args }) => String(args[0]));
    assert.equal(texts.join('').length, 120_000);
    assert.ok(texts.every((text) => JSON.stringify(text).length < JOB_STEP_CHARS_MAX / 2));
    const { turn } = await play(execution);
    assert.equal(turn.state, 'done');
    assert.ok(JSON.stringify(turn.result).length <= JOB_RESULT_CHARS_MAX);
  });

  it('has bounds on its memory', async () => {
    const module = await moduleOf(
      `(if (i32.eq (i32.const -1) (memory.grow (i32.const 10000))) (then (call $exit (i32.const 7))))`,
    );
    assert.match(errorOf((await start(programOf(module))).first).message, /exit code 7/);
    const small = await moduleOf(
      `(if (i32.eq (i32.const -1) (memory.grow (i32.const 1000))) (then (call $exit (i32.const 7))))`,
    );
    assert.equal((await start(programOf(small))).first.state, 'done');
  });
});
