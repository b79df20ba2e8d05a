/** Scripts as jobs: recorded step by step, and continued by another worker when theirs is gone. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import wabt from 'wabt';
import { finished, startWn } from '../../support/program.js';
import { eventually } from '../../support/anchor.js';
import { skip } from '../../support/skip.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { suspendBetweenWrites } from './suspend.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

/** Prints its arguments. */
const ECHO = `(module
  (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "args_sizes_get" (func $sizes (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "args_get" (func $args (param i32 i32) (result i32)))
  (memory (export "memory") 1)
  (func (export "_start")
    (drop (call $sizes (i32.const 16) (i32.const 4)))
    (drop (call $args (i32.const 32) (i32.const 1024)))
    (i32.store (i32.const 0) (i32.const 1024))
    (drop (call $write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 8)))))`;

interface Seen {
  readonly line: string;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

describe('a script as a job', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let agent: Device;
  let server: Server;
  let url: string;
  const seen: Seen[] = [];
  /** Answers as long as nobody else does. */
  let answer: (line: string) => number = () => 200;

  before(async () => {
    folder = scratch();
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    mkdirSync(desk.root);
    await desk.json(['init']);
    agent = desk.in(join(folder, 'agent'));
    await desk.json(['clone', '.', agent.root, '--as', 'agent', '--act', 'write,strong,execute']);
    server = createServer((request, response) => {
      let body = '';
      request.on('data', (bytes: Buffer) => (body += bytes.toString()));
      request.on('end', () => {
        const line = `${request.method} ${request.url}`;
        seen.push({ line, headers: request.headers, body });
        const status = answer(line);
        if (status === 0) return;
        const token = request.headers['authorization'] ?? '';
        response.writeHead(status, { 'content-type': 'application/json', location: '/there' });
        response.end(JSON.stringify({ line, token }));
      });
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => {
    server.closeAllConnections();
    server.close();
    discard(folder);
  });
  /** A worker that a failed test leaves would take the jobs of later tests. */
  const workers: ReturnType<typeof startWn>[] = [];
  afterEach(() => {
    for (const worker of workers.splice(0)) worker.kill('SIGKILL');
    seen.length = 0;
    answer = () => 200;
  });

  const traces = (name: string): readonly string[] => {
    const file = join(folder, name);
    return existsSync(file) ? readFileSync(file, 'utf8').trimEnd().split('\n') : [];
  };

  /** `body` is the script's function, with `job` and `input`. */
  async function submit(name: string, body: string, ...flags: readonly string[]): Promise<void> {
    desk.write(`${name}.js`, `export default async function (job, input) {\n${body}\n}\n`);
    const input = ['--input', `trace=${join(folder, name)}`, '--input', `url=${url}`];
    await desk.json(['job', 'submit', `${name}.js`, '--name', name, ...input, ...flags]);
  }

  function work(device: Device, ...flags: readonly string[]) {
    const env = { WN_HOME: device.home };
    const child = startWn(['-C', device.root, 'worker', ...flags], { env });
    workers.push(child);
    return { child, end: finished(child) };
  }

  const show = async (name: string): Promise<Readonly<Record<string, unknown>>> =>
    (await desk.json(['job', 'show', name])).result ?? {};

  const state = async (name: string): Promise<unknown> => (await show(name))['state'];

  const untilEnded = (name: string): Promise<unknown> =>
    eventually(`the end of ${name}`, async () =>
      ['succeeded', 'failed', 'cancelled'].includes(String(await state(name))),
    );

  /**
   * Makes a job's claim expire soon. A worker that began with so short a lease could lose the claim
   * too early on a busy machine. If the renewal fails, the claim only expires later.
   */
  const shortenLease = (holder: Device, name: string): Promise<unknown> =>
    holder.runJson(['renew', `jobs/${name}.md`, '--for', '2s']);

  /** Runs workers until the job has ended. */
  async function toEnd(name: string, by = desk): Promise<Readonly<Record<string, unknown>>> {
    const { child, end } = work(by);
    try {
      await untilEnded(name);
    } finally {
      child.kill('SIGTERM');
      await end;
    }
    return show(name);
  }

  it('runs commands, reads and writes files, and returns a result', async () => {
    desk.write('parts/double.js', 'export default (n) => 2 * n;\n');
    await submit(
      'basic',
      `const { default: double } = await import('./parts/double.js');
       const { exit, output } = await job.run('echo "a b" c', { env: { X: 1 } });
       await job.set('made/one.md', { status: 'done', zip: '01234', tags: ['x'], n: 3 });
       await job.set('made/one.md', { status: 'checked', n: null });
       await job.write('made/two.txt', 'two\\n');
       const found = await job.list('made/ status=checked');
       const { fields } = await job.read('made/one.md');
       const error = await job.run(['sh', '-c', 'echo oh; exit 3']).catch((error) => error);
       console.log('told', { by: 'log' });
       return [exit, output, double(21), found.map(({ path }) => path), fields, await job.read('no'),
         error.name, error.exit, error.output];`,
    );
    const { state: ended, result, steps } = await toEnd('basic');
    const fields = { status: 'checked', tags: ['x'], zip: '01234' };
    const expected = [0, 'a b c\n', 42, ['made/one.md'], fields, null, 'CommandFailed', 3, 'oh\n'];
    assert.deepEqual([ended, result], ['succeeded', expected]);
    assert.equal((steps as readonly unknown[]).length, 9);
    assert.equal(readFileSync(join(desk.root, 'made/two.txt'), 'utf8'), 'two\n');
    const logs = (await desk.run(['job', 'logs', 'basic'])).stdout;
    assert.equal(logs, 'a b c\noh\ntold {"by":"log"}\n');
  });

  it('goes on behind its last step where its worker is killed', async () => {
    await submit(
      'killed',
      `for (const n of [1, 2, 3]) await job.run(['sh', '-c', \`echo \${n} >> \${input.trace}\`]);
       await job.run(['sh', '-c', \`echo cut >> \${input.trace}; [ -e \${input.trace}.go ] || sleep 60\`]);
       await job.run(['sh', '-c', \`echo end >> \${input.trace}\`]);
       return Math.random() === Math.random();`,
    );
    const { child, end } = work(desk);
    await eventually('its fourth step', () => Promise.resolve(traces('killed').length === 4));
    child.kill('SIGKILL');
    await end;
    await shortenLease(desk, 'killed');
    writeFileSync(join(folder, 'killed.go'), '');
    await toEnd('killed', agent);
    assert.equal(traces('killed').join(' '), '1 2 3 cut cut end');
    const { attempt, result } = await show('killed');
    assert.deepEqual([attempt, result], [1, false]);
  });

  it('waits without a worker, for a time, an answer in the file, a file and another job', async () => {
    await submit(
      'patient',
      `const since = Date.now();
       await job.sleep('2s');
       const slept = Date.now() - since;
       const ships = await job.ask('Ship it?');
       const [word, more] = await Promise.all([job.ask('Ship it?'), job.ask('Ship it?')]);
       const [file] = await job.waitFor('sign/ status=go');
       const { exit } = await job.submit(['sh', '-c', 'exit 0']);
       const failed = await job.submit(['false']).catch(({ name }) => name);
       return [slept >= 2000, ships, word, more, file.path, exit, failed];`,
    );
    const { child, end } = work(desk);
    try {
      const asks = async (): Promise<boolean> =>
        (await state('patient')) === 'waiting' &&
        (await show('patient'))['question'] === 'Ship it?';
      await eventually('its question', asks);
      const file = join(desk.root, 'jobs/patient.md');
      await eventually('its file', () =>
        Promise.resolve(readFileSync(file, 'utf8').includes('question:')),
      );
      writeFileSync(file, readFileSync(file, 'utf8').replace('---\n', '---\nanswer: Yes\n'));
      await desk.json(['commit']);
      await eventually('the second question', async () => {
        const steps = (await show('patient'))['steps'] as readonly { readonly call: string }[];
        return steps.filter(({ call }) => call === 'ask').length === 3 && (await asks());
      });
      await desk.json(['job', 'answer', 'patient', 'later']);
      await eventually('the third question', async () => {
        const steps = (await show('patient'))['steps'] as readonly { readonly result?: unknown }[];
        return steps.some(({ result }) => result === 'later') && (await asks());
      });
      await desk.json(['job', 'answer', 'patient', 'never']);
      await eventually('its wait for a file', async () => {
        const { waits } = await show('patient');
        return waits === 'for a file: sign/ status=go';
      });
      await desk.refuses(['job', 'answer', 'patient', 'yes'], 14, 'conflict');
      desk.write('sign/go.md', '---\nstatus: go\n---\n');
      await desk.json(['commit']);
      await eventually('its end', async () => (await state('patient')) === 'succeeded');
    } finally {
      child.kill('SIGTERM');
      await end;
    }
    const { result } = await show('patient');
    assert.deepEqual(result, [true, true, 'later', 'never', 'sign/go.md', 0, 'JobFailed']);
  });

  it('sends a request once, and a secret only where it belongs', async () => {
    const home = join(desk.home, 'secrets.yaml');
    const yaml = `TOKEN: {value: Bearer abc, for: ['${url}/hooks/']}\n`;
    writeFileSync(home, yaml, { mode: 0o600 });
    await submit(
      'hooks',
      `const secret = { authorization: 'TOKEN' };
       const hook = await job.http.post(input.url + '/hooks/a', { body: { a: 1 }, secret });
       const moved = await job.http.get(input.url + '/moved', { query: { q: 'a b' } });
       const failures = [];
       for (const [path, options] of [['/other', { secret }], ['/hooks/bad', {}]]) {
         await job.http.post(input.url + path, options).catch((error) => failures.push(error.message));
       }
       return [hook, moved.body.line, ...failures];`,
    );
    answer = (line) => (line.includes('moved') ? 302 : line.includes('bad') ? 500 : 200);
    const [hook, ...result] = (await toEnd('hooks'))['result'] as readonly { body?: unknown }[];
    const host = url.slice('http://'.length);
    assert.deepEqual(hook?.body, { line: 'POST /hooks/a', token: '[masked]' });
    assert.deepEqual(result, [
      'GET /there',
      `the secret TOKEN isn't for ${url}`,
      `POST ${host} was answered with 500`,
    ]);
    const [first, second] = seen;
    assert.deepEqual(
      [first?.headers['authorization'], first?.body, second?.line],
      ['Bearer abc', '{"a":1}', 'GET /moved?q=a+b'],
    );
    assert.match(String(first?.headers['idempotency-key']), /-1-1$/);
    for (const path of ['jobs/hooks.md', 'jobs/hooks.1.txt']) {
      const text = existsSync(join(desk.root, path)) ? readFileSync(join(desk.root, path)) : '';
      assert.ok(!text.includes('abc'), path);
    }
  });

  it('gives up on a request after its timeout', async () => {
    await submit(
      'silent',
      `return await job.http.get(input.url, { timeout: 200 }).catch(({ message }) => message);`,
    );
    answer = () => 0;
    const { result } = await toEnd('silent');
    answer = () => 200;
    assert.equal(result, `GET ${new URL(url).host} took too long`);
  });

  it('learns that a request was cut off, and doesn’t send it again', async () => {
    await submit(
      'cut',
      `return await job.http.post(input.url + '/pay').catch(({ name }) => name);`,
    );
    answer = () => 0;
    const { child, end } = work(desk);
    await eventually('the request', () => Promise.resolve(seen.length === 1));
    child.kill('SIGKILL');
    await end;
    answer = () => 200;
    const { result } = await toEnd('cut');
    assert.deepEqual([result, seen.length], ['Interrupted', 1]);
  });

  it('records nothing for a worker that lost its claim', async () => {
    await submit(
      'late',
      `await job.run(['sh', '-c', \`echo a >> \${input.trace}; until [ -e \${input.trace}.go ]; do sleep 0.05; done\`]);
       await job.run(['sh', '-c', \`echo b >> \${input.trace}\`]);`,
    );
    const { child, end } = work(agent, '--once');
    await eventually('its step', () => Promise.resolve(traces('late').length === 1));
    await shortenLease(agent, 'late');
    await suspendBetweenWrites(child, desk);
    writeFileSync(join(folder, 'late.go'), '');
    try {
      assert.equal((await toEnd('late'))['state'], 'succeeded');
    } finally {
      child.kill('SIGCONT');
    }
    assert.match((await end).stdout, /late \(1\): lost/);
    assert.deepEqual(traces('late'), ['a', 'a', 'b']);
  });

  it('fails with a reason that helps, is tried again as asked, and can be cancelled', async () => {
    await submit('bad', `console.log('try'); throw new RangeError('too far');`, '--retries', '1');
    const { state: ended, reason, attempt } = await toEnd('bad');
    assert.deepEqual([ended, reason, attempt], ['failed', 'RangeError: too far', 2]);
    await submit('idle', `await job.sleep('1d');`);
    const { child, end } = work(desk);
    await eventually('its sleep', async () => (await state('idle')) === 'waiting');
    assert.equal((await desk.json(['job', 'cancel', 'idle'])).result?.['state'], 'cancelled');
    child.kill('SIGTERM');
    await end;
    await submit('slow', `await job.ask('Who?');`, '--timeout', '1500ms');
    assert.equal((await toEnd('slow'))['reason'], 'it took too long');
  });

  it('that is hostile ends with a clear error, and its worker goes on', async () => {
    const hostile = {
      loop: [`for (;;);`, /^ScriptTimeout: .*job\.run/],
      bomb: [`const all = []; for (;;) all.push(new Uint8Array(1e5));`, /^ScriptMemory/],
      // These steps cost least. With others, a slow machine reaches the limit on CPU time first.
      promises: [
        `await Promise.all(Array.from({ length: 1e6 }, () => job.log('a')));`,
        /^TooManySteps/,
      ],
    } as const;
    for (const [name, [body]] of Object.entries(hostile)) await submit(name, body);
    await submit('harmless', `return 'fine';`);
    // The worker must renew so short a lease while a script computes. On a busy machine it may lose
    // a claim all the same, and then finishes that job after the later ones.
    const { child, end } = work(desk, '--for', '3s');
    for (const name of [...Object.keys(hostile), 'harmless']) await untilEnded(name);
    child.kill('SIGTERM');
    await end;
    assert.equal((await show('harmless'))['result'], 'fine');
    for (const [name, [, reason]] of Object.entries(hostile)) {
      assert.match(String((await show(name))['reason']), reason);
    }
  });

  it('stays as it was submitted, and can be replayed with an edited file', async () => {
    await submit('fixed', `await job.run('true'); return 'first';`);
    desk.write(
      'fixed.js',
      `export default async (job) => { await job.run('true'); return 'new'; };`,
    );
    assert.equal((await toEnd('fixed'))['result'], 'first');
    const replay = async (...words: readonly string[]): Promise<unknown> =>
      (await desk.json(['job', 'replay', 'fixed', ...words])).result?.['turn'];
    assert.deepEqual(await replay(), { state: 'done', result: 'first' });
    assert.deepEqual(await replay('fixed.js'), { state: 'done', result: 'new' });
    desk.write('fixed.js', `export default (job) => job.run('false');`);
    const { state: turn, asked } = (await replay('fixed.js')) as Readonly<Record<string, unknown>>;
    assert.deepEqual([turn, asked], ['diverged', 'run("false")']);
  });

  it('can be a compiled module, which gets the files that it is given', async () => {
    const parsed = (await wabt()).parseWat('echo.wat', ECHO);
    desk.write('tools/echo.wasm', parsed.toBinary({}).buffer);
    desk.write('in.txt', 'content');
    await desk.json(['job', 'submit', 'tools/echo.wasm', 'in.txt', '--name', 'module']);
    desk.write('tools/echo.wasm', 'edited');
    await toEnd('module');
    assert.match((await desk.run(['job', 'logs', 'module'])).stdout, /in\.txt/);
    assert.deepEqual(await state('module'), 'succeeded');
  });

  it('can be cancelled while a module computes', async () => {
    const computing =
      '(module (memory (export "memory") 1) (func (export "_start") (loop (br 0))))';
    desk.write(
      'computing.wasm',
      (await wabt()).parseWat('computing.wat', computing).toBinary({}).buffer,
    );
    await desk.json(['job', 'submit', 'computing.wasm', '--name', 'computing']);
    const { child, end } = work(desk, '--once');
    try {
      await eventually('its start', async () => (await state('computing')) === 'running');
      await desk.json(['job', 'cancel', 'computing']);
      await eventually('its end', async () => (await state('computing')) === 'cancelled');
    } finally {
      child.kill('SIGKILL');
      await end;
    }
  });

  it('can write only the workspace’s files where its worker confines it', async function () {
    const probe = ['--ro-bind', '/', '/', '--unshare-all', 'true'];
    if (spawnSync('bwrap', probe).status !== 0) skip(this, 'bubblewrap does not work here');
    await submit(
      'confined',
      `const words = 'exec 2>&1; touch made; touch .wn/x; touch ../out; ls -A ~; echo $WN_JOB';
       return (await job.run(['sh', '-c', words])).output.split('\\n').at(-2);`,
    );
    const { child, end } = work(desk, '--sandbox');
    await eventually('its end', async () => (await state('confined')) === 'succeeded');
    child.kill('SIGTERM');
    await end;
    assert.equal((await show('confined'))['result'], 'confined');
    const there = ['made', '.wn/x', '../out'].map((path) => existsSync(join(desk.root, path)));
    assert.deepEqual(there, [true, false, false]);
  });

  it('reads no file through a link that its confined commands couldn’t follow', async function () {
    const probe = ['--ro-bind', '/', '/', '--unshare-all', 'true'];
    if (spawnSync('bwrap', probe).status !== 0) skip(this, 'bubblewrap does not work here');
    const secret = join(desk.home, 'private.js');
    writeFileSync(secret, 'export default () => "tulip";\n');
    desk.write('open.txt', 'rose');
    await submit(
      'curious',
      `await job.run(['ln', '-s', ${JSON.stringify(secret)}, 'outside.js']);
       await job.run(['ln', '-s', 'open.txt', 'inside.txt']);
       const child = await job.submit('outside.js').then(() => 'submitted', (error) => error.code);
       return [await job.read('outside.js'), child, (await job.read('inside.txt')).text];`,
    );
    const { child, end } = work(desk, '--sandbox');
    await eventually('its end', async () => (await state('curious')) === 'succeeded');
    child.kill('SIGTERM');
    await end;
    assert.deepEqual((await show('curious'))['result'], [null, 'not_found', 'rose']);
  });

  it('is refused before it is submitted where it can’t run', async () => {
    desk.write('package.js', `import x from 'left-pad';\nexport default x;\n`);
    desk.write('broken.js', `export default {\n`);
    const submitted = (name: string): readonly string[] => ['job', 'submit', name];
    assert.match(await desk.refuses(submitted('package.js'), 1, 'invalid'), /imports left-pad/);
    assert.match(await desk.refuses(submitted('broken.js'), 1, 'invalid'), /broken\.js/);
    await desk.refuses(submitted('none.js'), 1, 'not_found');
    assert.match(await desk.refuses(submitted('make'), 2, 'usage'), /-- make/);
    await desk.refuses(['job', 'submit', '--input', 'a=b', '--', 'true'], 2, 'usage');
  });
});
