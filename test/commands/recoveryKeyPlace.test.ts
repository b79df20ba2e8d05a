/** At a terminal, `wn init` finds a place for the recovery key by itself. */
import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import { join, resolve } from 'node:path';
import { mock } from 'node:test';
import fs from 'node:fs';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { Machine } from './machine.js';

describe('the place of a new recovery key', () => {
  let desk: Machine;

  beforeEach(() => {
    desk = new Machine(tempFolder(), 'desk');
    desk.interactive = true;
    desk.write('a.md', 'One.\n');
  });
  afterEach(() => {
    mock.restoreAll();
    syncBuiltinESMExports();
    removeFolder(desk.root);
  });

  const init = async (...flags: string[]): Promise<string> =>
    resolve(desk.folder, (await desk.ok('init', ...flags)).recoveryKey);

  it('is the device’s home if the folder above is read-only', async () => {
    // A mode doesn't stop root.
    const { accessSync } = fs;
    mock.method(fs, 'accessSync', (path: string, mode?: number) => {
      if (path === desk.root) throw Object.assign(new Error('denied'), { code: 'EACCES' });
      accessSync(path, mode);
    });
    syncBuiltinESMExports();
    const key = await init();
    assert.equal(key, join(desk.home, 'desk.recovery'));
    await desk.ok('commit');
    await desk.ok('recover', '--key', key);
  });

  it('is not that of an earlier key', async () => {
    const first = await init();
    const text = fs.readFileSync(first, 'utf8');
    assert.equal(await init('--fresh'), join(desk.root, 'desk-2.recovery'));
    assert.equal(fs.readFileSync(first, 'utf8'), text);
  });
});
