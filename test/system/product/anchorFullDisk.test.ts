/** An anchor on a real disk that fills up. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess } from '../../support/anchor.js';
import { discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { skip } from '../../support/skip.js';
import { SmallDisk } from '../support/smalldisk.js';

describe('an anchor with a full disk', function () {
  this.timeout(PRODUCT_TEST_MS);

  it('says so at /readyz, in its log and to members, and goes on once there is room', async function () {
    if (process.getuid?.() !== 0) skip(this, 'mounting a small disk needs root');
    const folder = scratch();
    const disk = new SmallDisk(join(folder, 'anchor'), 32);
    const anchor = await AnchorProcess.start(disk.path);
    const readiness = async (): Promise<string> => {
      const response = await fetch(`${anchor.http}/readyz`);
      return `${response.status} ${await response.text()}`;
    };
    try {
      const desk = new InProcessDevice(join(folder, 'desk'), 'desk');
      fs.mkdirSync(desk.root);
      await desk.json(['init']);
      await desk.json(['anchors', 'add', anchor.address, '--timeout', '60s']);
      await desk.json(['sync']);
      disk.fill();
      desk.write('a.md', Array.from({ length: 9_000 }, (_, line) => `${line ** 3}\n`).join(''));
      await desk.json(['commit']);
      await desk.refuses(['sync'], 15, 'unreachable');
      assert.equal((await anchor.logged('disk_full'))['level'], 'error');
      assert.equal(await readiness(), '503 the disk is full\n');
      assert.match(JSON.stringify(await desk.json(['status'])), /its disk is full/);
      assert.match(JSON.stringify(await desk.json(['doctor'], 4)), /the disk of anchor is full/);
      disk.empty();
      assert.equal(await readiness(), '200 ready\n');
      await desk.json(['sync']);
      await desk.json(['set', 'a.md', 'status=done', '--strong', '--timeout', '60s']);
      await desk.json(['doctor']);
    } finally {
      await anchor.stop('SIGKILL');
      disk.close();
      discard(folder);
    }
  });
});
