/** `wn engine --listen`, as workers use it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import { chooseEngine } from '../../../src/jobs/engineServer/chooseEngine.js';
import type { Engine } from '../../../src/jobs/engine/engine.js';
import { nodeClock } from '../../../src/node/clock.js';
import { startWn } from '../../support/program.js';
import { discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { answer, play, startOf, stepsOf } from '../../engine/scripts.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { memoryContext } from '../../cli/memory.js';

type Server = ReturnType<typeof startWn>;

const source = `let sum = 0; for (let i = 0; i < 5; i++) sum += await job.run([i]); return sum`;

describe('a shared engine', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let servers: Server[];
  let engine: Engine | undefined;

  /** Returns the address that the engine prints. */
  async function serve(cwd: string, listen: string, home = folder): Promise<string> {
    const line = ['-C', cwd, '--json', 'engine', '--listen', listen];
    const server = startWn(line, { env: { WN_HOME: home } });
    servers.push(server);
    const [text] = (await once(createInterface({ input: server.stdout }), 'line')) as [string];
    return (JSON.parse(text) as { readonly address: string }).address;
  }

  function use(addresses: string, home = folder): Engine {
    const context = memoryContext({ cwd: folder, env: { WN_HOME: home }, clock: nodeClock });
    engine = chooseEngine(context, addresses);
    return engine;
  }

  beforeEach(() => {
    folder = scratch();
    servers = [];
  });

  afterEach(async () => {
    await engine?.close();
    for (const server of servers) server.kill('SIGKILL');
    discard(folder);
  });

  it('at a path: scripts move on when one of a pool dies', async () => {
    await Promise.all([serve(folder, './a.sock'), serve(folder, './b.sock')]);
    assert.equal(fs.statSync(join(folder, 'a.sock')).mode & 0o022, 0);
    const pool = use('./a.sock,./b.sock');
    const executions = await Promise.all(
      Array.from({ length: 6 }, () => pool.start(startOf(source))),
    );
    servers[0]!.kill('SIGKILL');
    const ends = executions.map(async (one) => play(one, () => 2));
    for (const { turn } of await Promise.all(ends))
      assert.deepEqual(turn, { state: 'done', result: 10 });
    // The socket of the dead one doesn't keep it from starting again.
    await serve(folder, './a.sock');
  });

  it('tells Prometheus what it does', async () => {
    const line = [
      '-C',
      folder,
      '--json',
      'engine',
      '--listen',
      './m.sock',
      '--http',
      '127.0.0.1:0',
    ];
    const server = startWn(line, { env: { WN_HOME: folder } });
    servers.push(server);
    const [text] = (await once(createInterface({ input: server.stdout }), 'line')) as [string];
    const { http } = JSON.parse(text) as { readonly http: string };
    const execution = await use('./m.sock').start(startOf(source));
    const figures = await (await fetch(`http://${http}/metrics`)).text();
    assert.match(figures, /^wn_engine_workers 1$/m);
    assert.match(figures, /^wn_engine_scripts 1$/m);
    assert.match(figures, /^wn_engine_turn_seconds_count 1$/m);
    assert.equal((await play(execution, () => 2)).turn.state, 'done');
    assert.equal(await (await fetch(`http://${http}/healthz`)).text(), 'ok\n');
  });

  it('serves members of its workspace with the right execute', async () => {
    const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    fs.mkdirSync(desk.root);
    await desk.json(['init']);
    const address = await serve(desk.root, '127.0.0.1:0', desk.home);
    assert.match(address, /^wn:\/\/z.*@127\.0\.0\.1:\d+\//);
    const { turn } = await play(await use(address, desk.home).start(startOf(source)), () => 2);
    assert.deepEqual(turn, { state: 'done', result: 10 });
    await engine?.close();
    const stranger = use(address, join(folder, 'home-stranger'));
    await assert.rejects(stranger.start(startOf(source)), /only devices with the right execute/);
  });

  it('waits for an engine that starts again', async () => {
    await serve(folder, './a.sock');
    const alone = use('./a.sock');
    const execution = await alone.start(startOf(`return job.run(['a'])`));
    const [run] = stepsOf(execution.first);
    servers[0]!.kill('SIGKILL');
    const later = execution.next([answer(run!, 1)]);
    await serve(folder, './a.sock');
    assert.deepEqual(await later, { state: 'done', result: 1 });
  });

  it('says which address it needs', async () => {
    assert.throws(() => use('ssh://host/path'), /not the address of an engine/);
  });
});
