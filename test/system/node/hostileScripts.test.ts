import assert from 'node:assert/strict';

import { createScriptEngine } from '../../../src/jobs/engineServer/serveScripts.js';
import type { Engine } from '../../../src/jobs/engine/engine.js';
import { answer, endOf, startOf, stepsOf } from '../../engine/scripts.js';

describe('a hostile script', function () {
  let engine: Engine;

  before(async () => {
    engine = await createScriptEngine();
  });

  after(() => engine.close());

  const scripts = {
    'an endless loop': ['for (;;);', 'ScriptTimeout'],
    'an endless loop that catches everything': [
      'for (;;) try { for (;;); } catch {}',
      'ScriptTimeout',
    ],
    'an endless loop inside each new promise': [
      'for (;;) new Promise(() => { for (;;); })',
      'ScriptTimeout',
    ],
    'an endless chain of promises': [
      'const again = () => Promise.resolve().then(again); await again()',
      /^Script/,
    ],
    'a regular expression that never ends': [
      `/^(a+)+$/.test('a'.repeat(40) + 'b')`,
      'ScriptTimeout',
    ],
    'a memory bomb of bytes': [
      'const all = []; for (;;) all.push(new Uint8Array(1e5))',
      'ScriptMemory',
    ],
    'a memory bomb of text': [
      `let all = 'x'; for (;;) all += all + 'y'`,
      /ScriptMemory|RangeError|InternalError/,
    ],
    'a million steps': [`for (let i = 0; i < 1e6; i++) job.run([String(i)])`, 'TooManySteps'],
    'endless recursion': ['const again = () => again() + 1; again()', 'RangeError'],
    'a changed Promise and JSON': [
      `Promise.prototype.then = JSON.stringify = Map.prototype.get = () => { throw new Error('mine') }; await 1`,
      /./,
    ],
  } as const;

  for (const [what, [source, name]] of Object.entries(scripts)) {
    it(`${what} ends alone`, async () => {
      const other = await engine.start(startOf(`return job.run(['a'])`));
      const turn = await endOf(engine, source);
      assert.equal(turn.state, 'failed', JSON.stringify(turn));
      if (typeof name === 'string') assert.equal(turn.error.name, name);
      else assert.match(turn.error.name, name);
      const [run] = stepsOf(other.first);
      assert.deepEqual(await other.next([answer(run!, 1)]), { state: 'done', result: 1 });
    });
  }

  it('reaches nothing of the machine', async () => {
    const turn = await endOf(
      engine,
      `const made = (() => {}).constructor('return this')()
       return [made === globalThis, ...['process', 'require', 'WebAssembly', 'Deno', 'tell', 'os', 'std']
         .map((name) => typeof made[name])]`,
    );
    const none = 'undefined';
    assert.deepEqual(turn, {
      state: 'done',
      result: [true, none, 'function', none, none, none, none, none],
    });
  });
});
