/** An anchor on a real disk that fills up. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess, eventually } from '../../support/anchor.js';
import { discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { skip } from '../../support/skip.js';
import { MB, noise } from '../../world/room/support.js';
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

  it('goes on deciding for one workspace while another fills it, and gets its space back', async function () {
    if (process.getuid?.() !== 0) skip(this, 'mounting a small disk needs root');
    const folder = scratch();
    const disk = new SmallDisk(join(folder, 'anchor'), 24);
    let anchor = await AnchorProcess.start(disk.path);
    const freeBytes = (): number => fs.statfsSync(disk.path).bavail * 4096;
    const [desk, other] = ['desk', 'other'].map(
      (name) => new InProcessDevice(join(folder, name), name),
    ) as [InProcessDevice, InProcessDevice];
    const patient = ['--timeout', '60s'];
    let drawn = 0;
    const draw = async (): Promise<void> => {
      await other.json(['set', 't.md', 'n++', '--strong', ...patient]);
      drawn += 1;
    };
    const whileDrawing = async <T>(work: Promise<T>): Promise<T> => {
      const state = { isDone: false };
      const drawing = async (): Promise<void> => {
        do await draw();
        while (!state.isDone);
      };
      return (await Promise.all([work.finally(() => (state.isDone = true)), drawing()]))[0];
    };
    try {
      for (const device of [desk, other]) {
        fs.mkdirSync(device.root);
        device.write('t.md', '---\nn: 0\n---\n');
        await device.json(['init']);
        await device.json(['commit']);
        const key = String((await device.json(['id'])).result?.['device']);
        await device.json(['anchor', 'owner', key, '--root', disk.path]);
        await device.json(['anchors', 'add', anchor.address, ...patient]);
      }
      const videos = [1, 2, 3, 4].map((n) => `videos/${n}.mp4`);
      for (const path of videos) desk.write(path, noise(path, 7 * MB));
      const said = JSON.stringify(await whileDrawing(desk.json(['sync', '-m', 'videos'], 3)));
      assert.ok(freeBytes() > 6 * MB && freeBytes() < 12 * MB, `${freeBytes()} bytes are free`);
      const metrics = await (await fetch(`${anchor.http}/metrics`)).text();
      assert.match(metrics, /^wn_anchor_workspace_bytes\{workspace="\w+"\} 14\d{6}$/m);

      const [, hint = ''] =
        /wn (purge videos\S* videos\S* --ignore)/.exec(said) ?? assert.fail(said);
      await whileDrawing(desk.json([...hint.split(' '), '--yes', ...patient]));
      await whileDrawing(desk.json(['sync', '-m', 'after']));

      disk.fill();
      await draw();
      await anchor.stop('SIGKILL');
      anchor = await anchor.again();
      await whileDrawing(desk.json(['purge', 'videos', '--ignore', '--yes', ...patient]));
      await eventually('the space is back', () => freeBytes() > 12 * MB);
      for (const path of videos)
        assert.ok(fs.readFileSync(join(desk.root, path)).equals(noise(path, 7 * MB)), path);

      await whileDrawing(desk.json(['anchor', 'remove', 'desk', '--root', disk.path, '--yes']));
      assert.match(fs.readFileSync(join(other.root, 't.md'), 'utf8'), new RegExp(`n: ${drawn}\n`));
    } finally {
      await anchor.stop('SIGKILL');
      disk.close();
      discard(folder);
    }
  });
});
