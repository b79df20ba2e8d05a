import assert from 'node:assert/strict';

import { createScriptEngine } from '../../src/jobs/engineServer/serveScripts.js';
import type { Engine, ExecutionState } from '../../src/jobs/engine/engine.js';
import { answer, endOf, fault, play, startOf, stepsOf } from './scripts.js';

function errorOf(turn: ExecutionState): {
  readonly name: string;
  readonly message: string;
  readonly stack?: string;
} {
  assert.equal(turn.state, 'failed', JSON.stringify(turn));
  return turn.error;
}

describe('a script', () => {
  let engine: Engine;

  before(async () => {
    engine = await createScriptEngine();
  });

  after(() => engine.close());

  it('asks for its steps one after the other', async () => {
    const source = `
      const { exit } = await job.run(['make', input.version], { env: { A: '1' } })
      await job.set('a.md', { exit })
      return exit`;
    const execution = await engine.start(startOf(source, { input: { version: '1.4' } }));
    const [run] = stepsOf(execution.first);
    assert.deepEqual(run, { step: 1, call: 'run', args: [['make', '1.4'], { env: { A: '1' } }] });
    const [set] = stepsOf(await execution.next([answer(run, { exit: 7 })]));
    assert.deepEqual(set, { step: 2, call: 'set', args: ['a.md', { exit: 7 }] });
    assert.deepEqual(await execution.next([answer(set)]), { state: 'done', result: 7 });
  });

  it('has all calls of a job', async () => {
    const source = `
      const url = 'https://a.example'
      await Promise.all([
        job.http.get(url), job.http.post(url, { body: 1 }), job.http.request('PURGE', url),
        job.read('a'), job.list('status=open'), job.write('a', 'text'), job.sleep('1s'),
        job.until('2030-01-01'), job.ask('Ship?'), job.waitFor('a.md'), job.submit('b.js'), job.log('a', 1),
      ])`;
    const { first } = await engine.start(startOf(source));
    const asked = stepsOf(first).map(({ call, args }) => [call, ...args]);
    assert.deepEqual(asked.slice(0, 3), [
      ['http', 'GET', 'https://a.example', null],
      ['http', 'POST', 'https://a.example', { body: 1 }],
      ['http', 'PURGE', 'https://a.example', null],
    ]);
    assert.deepEqual(
      asked.slice(3).map(([call]) => call),
      ['read', 'list', 'write', 'sleep', 'until', 'ask', 'waitFor', 'submit', 'log'],
    );
    assert.deepEqual(asked.at(-1), ['log', 'a', '1']);
  });

  it('gets outcomes in any order, and awaits them together', async () => {
    const source = `return Promise.all(['a', 'b', 'c'].map((name) => job.run([name])))`;
    const execution = await engine.start(startOf(source));
    const [a, b, c] = stepsOf(execution.first);
    assert.deepEqual(stepsOf(await execution.next([answer(c!, 3), answer(a!, 1)])), []);
    assert.deepEqual(await execution.next([answer(b!, 2)]), { state: 'done', result: [1, 2, 3] });
  });

  it('catches the error of a step with its fields and the line that asked', async () => {
    const source = `try { await job.run(['make']) } catch (error) {
      return [error instanceof Error, error.name, error.message, error.exit, error.stack.trim()]
    }`;
    const execution = await engine.start(startOf(source));
    const [run] = stepsOf(execution.first);
    const turn = await execution.next([fault(run!, 'make failed', { exit: 2 })]);
    assert.equal(turn.state, 'done');
    const [isError, name, message, exit, stack] = turn.result as readonly unknown[];
    assert.deepEqual([isError, name, message, exit], [true, 'CommandFailed', 'make failed', 2]);
    assert.match(String(stack), /job\.js:2:\d+/);
  });

  it('fails with its own error and line', async () => {
    const error = errorOf(await endOf(engine, `\nthrow new RangeError('too far')`));
    assert.deepEqual([error.name, error.message], ['RangeError', 'too far']);
    assert.match(error.stack ?? '', /job\.js:3:\d+/);
    assert.equal(errorOf(await endOf(engine, `throw 'text'`)).message, 'text');
  });

  it('imports other files and JSON', async () => {
    const files = {
      'job.js': `import { double } from './lib/double.js'
        import data from './data.json' 
        export default async () => [double(data.value), (await import('./lib/late.js')).default]`,
      'lib/double.js': `import { two } from '../two.js'; export const double = (value) => two * value`,
      'two.js': 'export const two = 2',
      'lib/late.js': `export default 'late'`,
      'data.json': '{ "value": 21 }',
    };
    assert.deepEqual(await endOf(engine, files), { state: 'done', result: [42, 'late'] });
  });

  it('says what is wrong with a module', async () => {
    const message = async (text: string) =>
      errorOf(await endOf(engine, { 'job.js': text })).message;
    assert.equal(await message('export default 1 1'), `job.js:1:18: expecting ';'`);
    assert.match(
      await message('export const a = 1'),
      /job\.js has no default function: write export/,
    );
    assert.match(
      await message(`import a from 'lodash'`),
      /imports lodash, but a job can import only files/,
    );
    assert.match(await message(`import a from './a.js'`), /a\.js wasn’t submitted/);
  });

  it('knows the time of the last outcome only, and its own random numbers', async () => {
    const source = `const first = [Date.now(), new Date().getTime(), Math.random()]
      await job.run(['a'])
      return [...first, Date.now(), Math.random()]`;
    const ends = await Promise.all(
      ['one', 'one', 'two'].map(async (seed) =>
        play(await engine.start(startOf(source, { seed }))),
      ),
    );
    const [one, again, two] = ends.map(({ turn }) => {
      assert.equal(turn.state, 'done');
      return turn.result as readonly number[];
    });
    assert.deepEqual(one, again);
    assert.deepEqual([one![0], one![1], one![3]], [1_000, 1_000, 2_001]);
    assert.notEqual(one![2], two![2]);
    assert.notEqual(one![2], one![4]);
  });

  it('names what to use instead of timers and fetch', async () => {
    assert.match(errorOf(await endOf(engine, 'setTimeout(() => {}, 5)')).message, /job\.sleep/);
    assert.match(
      errorOf(await endOf(engine, `await fetch('https://a.example')`)).message,
      /job\.http/,
    );
  });

  it('prints without waiting, and each print once', async () => {
    const source = `console.log('a', { b: 1 }); console.error(new Error('c')); await job.log('d'); return 1`;
    const execution = await engine.start(startOf(source));
    const prints = stepsOf(execution.first);
    assert.deepEqual(
      prints.map(({ call, args }) => [call, ...args]),
      [
        ['log', 'a', '{"b":1}'],
        ['log', 'Error: c'],
        ['log', 'd'],
      ],
    );
    const records = prints.map((step) => answer(step));
    assert.deepEqual(await execution.next(records), { state: 'done', result: 1 });
    assert.deepEqual((await engine.start(startOf(source, { records }))).first, {
      state: 'done',
      result: 1,
    });
  });

  it('passes bytes both ways', async () => {
    const source = `const bytes = await job.read('a'); return [bytes instanceof Uint8Array, bytes]`;
    const execution = await engine.start(startOf(source));
    const [read] = stepsOf(execution.first);
    const turn = await execution.next([answer(read!, { base64: 'AQID' })]);
    assert.deepEqual(turn, { state: 'done', result: [true, { base64: 'AQID' }] });
  });

  it('ends once its own steps are over, but abandons those that only wait', async () => {
    const source = `job.run(['late']); return Promise.race([job.ask('Now?'), job.sleep('1d')])`;
    const execution = await engine.start(startOf(source));
    const [late, ask] = stepsOf(execution.first);
    assert.deepEqual(stepsOf(await execution.next([answer(ask!, true)])), []);
    assert.deepEqual(await execution.next([answer(late!)]), { state: 'done', result: true });
  });

  it('fails if a step failed that it never awaited', async () => {
    const execution = await engine.start(startOf(`job.run(['late']); return 1`));
    const [late] = stepsOf(execution.first);
    assert.equal(
      errorOf(await execution.next([fault(late!, 'late failed')])).message,
      'late failed',
    );
    const handled = await engine.start(
      startOf(
        `const late = job.run(['late']); await job.run(['b']); try { await late } catch {} return 1`,
      ),
    );
    const [first, second] = stepsOf(handled.first);
    await handled.next([fault(first!, 'late failed')]);
    assert.deepEqual(await handled.next([answer(second!)]), { state: 'done', result: 1 });
  });

  it('fails if it waits for nothing that can come', async () => {
    const error = errorOf((await engine.start(startOf('await new Promise(() => {})'))).first);
    assert.match(error.message, /waits for a promise that no step/);
  });
});

describe('a record that differs from the script', () => {
  let engine: Engine;

  before(async () => {
    engine = await createScriptEngine();
  });

  after(() => engine.close());

  const source = `await job.run(['a'], { x: 1, y: 2 }); await job.run(['b']); return 1`;
  const run = { step: 1, call: 'run', args: [['a'], { y: 2, x: 1 }], timeMs: 2_000, result: null };

  it('is followed as far as it agrees', async () => {
    const { first } = await engine.start(startOf(source, { records: [run] }));
    assert.deepEqual(first, { state: 'waits', steps: [{ step: 2, call: 'run', args: [['b']] }] });
  });

  for (const [what, forged, asked] of [
    ['another call', { ...run, call: 'read' }, 'run(["a"], {"x":1,"y":2})'],
    ['other arguments', { ...run, args: [['b']] }, 'run(["a"], {"x":1,"y":2})'],
    ['a step that was never asked for', { ...run, step: 5 }, 'nothing'],
  ] as const) {
    it(`diverges at ${what}`, async () => {
      const { first } = await engine.start(startOf(source, { records: [forged] }));
      assert.equal(first.state, 'diverged');
      assert.deepEqual([first.step, first.asked], [forged.step, asked]);
      assert.match(first.recorded, new RegExp(`^${forged.call}\\(`));
    });
  }

  it('diverges at a second outcome of a step, and beyond the end', async () => {
    const twice = await engine.start(startOf(source, { records: [run, run] }));
    assert.equal(twice.first.state, 'diverged');
    const { records } = await play(await engine.start(startOf(source)));
    const beyond = { ...run, step: 3 };
    const { first } = await engine.start(startOf(source, { records: [...records, beyond] }));
    assert.equal(first.state, 'diverged');
  });
});
