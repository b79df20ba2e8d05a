import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { QuickJsPool } from '../../src/jobs/engine/script/machine.js';
import { createScriptEngine } from '../../src/jobs/engineServer/serveScripts.js';
import { builtFile } from '../../src/node/builtFile.js';
import { play, startOf } from './scripts.js';

declare const WebAssembly: { compile(bytes: Uint8Array): Promise<WebAssembly.Module> };

/** More than the pool holds for good, so that some are spare. */
const MACHINES = 70;

describe('the VM of an ended script', () => {
  it('has stopped at once, also inside a new promise', async () => {
    const pool = new QuickJsPool(
      await WebAssembly.compile(await readFile(builtFile('quickjs.wasm'))),
    );
    const machine = await pool.take();
    let questions = 0;
    machine.script = { ...machine.script, isLate: () => ++questions > 0 };
    const source = 'for (let i = 0; i < 9; i++) new Promise(() => { for (;;); })';
    assert.throws(() => machine.vm.evalCode(source));
    assert.equal(questions, 1);
  });

  it('is used again with the memory of a new one, also if it was spare', async () => {
    const pool = new QuickJsPool(
      await WebAssembly.compile(await readFile(builtFile('quickjs.wasm'))),
    );
    const used = new Set(await Promise.all(Array.from({ length: MACHINES }, () => pool.take())));
    const fresh = [...used][0]!.bytes.slice();
    for (const machine of used) {
      machine.vm.evalCode('globalThis.left = "a secret".repeat(100)');
      assert.notEqual(Buffer.compare(machine.bytes, fresh), 0);
      pool.release(machine);
    }
    for (let count = 0; count < MACHINES; count++) {
      const machine = await pool.take();
      assert.ok(used.delete(machine), 'a VM is new, or was taken twice');
      assert.equal(Buffer.compare(machine.bytes, fresh), 0);
    }
  });

  it('shows the next script nothing of it', async () => {
    const engine = await createScriptEngine();
    const files = (secret: string) => ({
      'secret.js': `export const secret = '${secret}'`,
      'job.js': `import { secret } from './secret.js'
        export default async function (job) {
          const seen = [secret, globalThis.left ?? null, [].left ?? null, Math.random(), Date.now()]
          globalThis.left = Array.prototype.left = secret
          job.sleep('1h')
          await job.read('a.md')
          return seen
        }`,
    });
    const run = async (secret: string): Promise<string> => {
      const { turn } = await play(await engine.start(startOf(files(secret))));
      return JSON.stringify(turn);
    };
    const first = await run('first');
    assert.match(first, /"done".*\["first",null,null,/);
    assert.equal(await run('second'), first.replace('first', 'second'));
    await engine.close();
  });
});
