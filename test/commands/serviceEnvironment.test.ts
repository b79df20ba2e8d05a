/** The one process of `wn up` works for each workspace with the umask and proxy of that workspace. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import {
  loginVariablesFile,
  storeLoginVariables,
  withLoginVariables,
} from '../../src/app/up/service.js';
import { httpProxy } from '../support/httpproxy.js';
import { needs } from '../support/needs.js';
import { type Machine, workspaceOfTwo } from './machine.js';

describe('a workspace in the service of wn up', () => {
  let desk: Machine;
  let lap: Machine;
  let cleanUp: () => void;
  beforeEach(async function () {
    cleanUp = () => undefined;
    needs(this, 'file modes');
    const [umask, path] = [process.umask(0o022), process.env['PATH']];
    const made = await workspaceOfTwo({ 'a.md': 'a\n' });
    ({ desk, lap } = made);
    cleanUp = () => {
      process.umask(umask);
      process.env['PATH'] = path;
      made.dispose();
    };
  });
  afterEach(() => cleanUp());

  /** From now on, the machine's commands get the context that the service would make. */
  async function bringUp(machine: Machine, umask: number, variables = {}): Promise<void> {
    const shell = machine.context.bind(machine);
    const env = { ...shell().env, PATH: process.env['PATH'], ...variables };
    process.umask(umask);
    await storeLoginVariables(shell({ env }), machine.folder).finally(() => process.umask(0o022));
    machine.context = (more) => withLoginVariables(shell(more), machine.folder);
  }
  const modeOf = (...path: string[]) => (fs.statSync(join(...path)).mode & 0o777).toString(8);

  for (const [umask, file, folder] of [
    [0o027, '640', '750'],
    [0o002, '664', '775'],
  ] as const) {
    it(`makes files, folders, a storage and a hook’s output with ${file}`, async () => {
      const storage = join(lap.root, 'drive');
      fs.mkdirSync(storage);
      await lap.ok('remote', 'add', 'drive', `file:${storage}`);
      await lap.ok('config', 'hooks.arrived', 'echo > ../built');
      await bringUp(lap, umask);
      for (const name of ['one', 'two']) desk.write(`new/${name}.md`, name);
      await desk.ok('commit');
      await lap.ok('sync');
      const made = ['new', 'new/one.md', 'new/two.md', '../built'];
      assert.deepEqual(
        made.map((path) => modeOf(lap.folder, path)),
        [folder, file, file, file],
      );
      const stored = fs.readdirSync(storage, { recursive: true, encoding: 'utf8' });
      assert.deepEqual(
        new Set(stored.map((path) => modeOf(storage, path))),
        new Set([folder, file]),
      );
      assert.equal(process.umask(), 0o022);
    });
  }

  it('keeps the umask of the process if an earlier version has stored none', async () => {
    await bringUp(lap, 0o077);
    fs.writeFileSync(loginVariablesFile(lap.context().env, lap.folder), '{}');
    desk.write('b.md', 'b');
    await desk.ok('commit');
    await lap.ok('sync');
    assert.equal(modeOf(lap.folder, 'b.md'), '644');
  });

  it('doesn’t use the proxy of another workspace', async () => {
    const proxy = await httpProxy({ status: 403 });
    try {
      await bringUp(desk, 0o022, { http_proxy: `http://127.0.0.1:${proxy.port}` });
      await bringUp(lap, 0o022);
      const relay = { host: '127.0.0.1', port: proxy.port, tls: false, webSocket: false };
      await assert.rejects(desk.context().network.dialRelay(relay), /through the proxy/);
      (await lap.context().network.dialRelay(relay)).close();
      assert.equal(proxy.asked.length, 1);
    } finally {
      proxy.close();
    }
  });
});
