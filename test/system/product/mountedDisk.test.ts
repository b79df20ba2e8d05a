/** Real mounts inside a workspace. `test/world/folders/mountedDisks.test.ts` has the other cases. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { SYSTEM } from '../../../src/node/system/current.js';
import { discard, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { skip } from '../../support/skip.js';
import { SmallDisk } from '../support/smalldisk.js';

describe('a real mount inside a workspace', () => {
  let folder: string;
  let desk: InProcessDevice;

  beforeEach(async function () {
    folder = scratch();
    if (process.getuid?.() !== 0) skip(this, 'mounting needs root');
    desk = new InProcessDevice(join(folder, 'desk'), 'desk');
    fs.mkdirSync(desk.root);
    await desk.json(['init']);
  });

  afterEach(() => {
    mock.restoreAll();
    discard(folder);
  });

  async function commit(exit: number) {
    return (await desk.json(['commit'], exit))['result'] as Record<string, unknown>;
  }

  async function assertHeldWhileAway(source: string, path: string): Promise<void> {
    const point = join(desk.root, path);
    for (const isFirst of [true, false]) {
      execFileSync('mount', ['--bind', source, point]);
      const here = await commit(0).finally(() => execFileSync('umount', [point]));
      assert.equal(here['commit'] !== null, isFirst);
      const away = await commit(3);
      assert.equal(away['commit'], null);
      assert.match(JSON.stringify(away['refused']), new RegExp(`"${path}".*its disk is away`));
    }
  }

  it('is held: a folder of the same disk, with a space in its name', async () => {
    for (const each of [join(folder, 'source'), join(desk.root, 'my scans')]) fs.mkdirSync(each);
    fs.writeFileSync(join(folder, 'source/a.md'), 'a\n');
    await assertHeldWhileAway(join(folder, 'source'), 'my scans');
  });

  it('is held: a single file', async () => {
    fs.writeFileSync(join(folder, 'source'), 'a\n');
    desk.write('app.ini', '');
    await assertHeldWhileAway(join(folder, 'source'), 'app.ini');
  });

  it('is found by its device number, as on macOS and Windows', async () => {
    mock.method(SYSTEM.files, 'mountPointsBelow', () => null);
    const disk = new SmallDisk(join(folder, 'disk'), 1);
    fs.writeFileSync(join(disk.path, 'a.md'), 'a\n');
    fs.mkdirSync(join(desk.root, 'scans'));
    await assertHeldWhileAway(disk.path, 'scans').finally(() => disk.close());
  });
});
