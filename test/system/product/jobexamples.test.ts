/** The scripts of `examples/jobs`, each run by a worker on a small workspace. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { finished, startWn } from '../../support/program.js';
import { eventually } from '../../support/anchor.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const EXAMPLES = join(import.meta.dirname, '../../../examples/jobs');

describe('the examples of jobs', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  let worker: ReturnType<typeof startWn>;
  let server: Server;
  let url: string;
  const tries: unknown[] = [];

  before(async () => {
    folder = scratch();
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    mkdirSync(desk.root);
    for (const name of readdirSync(EXAMPLES)) {
      copyFileSync(join(EXAMPLES, name), join(desk.root, name));
    }
    desk.write('tasks/a.md', '---\nstatus: todo\ntitle: Write it\n---\n');
    desk.write('tasks/b.md', '---\nstatus: done\n---\n');
    desk.write('people.csv', 'name,note\r\nAda,"first, ""one"""\r\nBob,\r\n');
    await desk.json(['init']);
    await desk.json(['commit']);
    server = createServer((request, response) => {
      tries.push(request.headers['idempotency-key']);
      response.writeHead(tries.length === 1 ? 503 : 200).end();
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const line = ['-C', desk.root, 'worker', '--slots', '4'];
    worker = startWn(line, { env: { WN_HOME: desk.home } });
  });
  after(async () => {
    worker.kill('SIGTERM');
    await finished(worker);
    server.close();
    discard(folder);
  });

  async function submit(script: string, inputs: Readonly<Record<string, string>>): Promise<void> {
    const input = Object.entries(inputs).flatMap(([key, value]) => ['--input', `${key}=${value}`]);
    await desk.json(['job', 'submit', `${script}.js`, '--name', script, ...input]);
  }

  async function resultOf(script: string): Promise<unknown> {
    const shown = await eventually(`the end of ${script}`, async () => {
      const { result } = await desk.json(['job', 'show', script]);
      return result?.['finished'] === undefined ? null : result;
    });
    assert.equal(shown['state'], 'succeeded', JSON.stringify(shown));
    return shown['result'];
  }

  async function answer(script: string, word: string): Promise<void> {
    await eventually(`the question of ${script}`, async () => {
      return (await desk.run(['job', 'answer', script, word])).status === 0;
    });
  }

  it('release.js waits for its approval', async () => {
    await submit('release', { version: '1.4', build: 'true' });
    await answer('release', 'yes');
    assert.equal(await resultOf('release'), 'shipped 1.4');
  });

  it('nightly-report.js writes the page of the day', async () => {
    await submit('nightly-report', {});
    assert.equal(await resultOf('nightly-report'), 2);
    const [page = ''] = readdirSync(join(desk.root, 'reports'));
    const text = readFileSync(join(desk.root, 'reports', page), 'utf8');
    assert.match(text, /## todo: 1\n\n- Write it\n\n## done: 1\n\n- tasks\/b\.md\n$/);
  });

  it('webhook.js tries again with the same key', async () => {
    const script = readFileSync(join(desk.root, 'webhook.js'), 'utf8');
    desk.write('webhook.js', script.replace("'10s'", "'10ms'"));
    await submit('webhook', { url, text: 'hello' });
    assert.equal(await resultOf('webhook'), 200);
    assert.equal(tries.length, 2);
    assert.equal(new Set(tries).size, 1);
  });

  it('import.js makes a file of each row', async () => {
    await submit('import', { file: 'people.csv', folder: 'people' });
    assert.equal(await resultOf('import'), 2);
    const { result } = await desk.json(['list', 'people/', 'name=Ada']);
    assert.match(JSON.stringify(result), /first, \\"one\\"/);
  });

  it('fan-out.js shares its files between workers', async () => {
    await submit('fan-out', { query: 'tasks/', command: 'test -e' });
    assert.equal(await resultOf('fan-out'), 2);
  });

  it('agent.js works through tasks, and asks for each', async () => {
    await submit('agent', { command: 'echo I did', most: '1' });
    await answer('agent', 'yes');
    assert.equal(await resultOf('agent'), 1);
    const { result } = await desk.json(['list', 'tasks/', 'status=done']);
    assert.equal(result?.['total'], 2);
  });
});
