/** A merge is synchronous work, in which Node.js notices no signal by itself. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Seeded } from '../../sim/random.js';
import { eventually, textOf } from '../../support/anchor.js';
import {
  type Device,
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
} from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { startWn } from '../../support/program.js';
import { cpuMsOf } from '../../support/usage.js';

/** A table of 3 MB, in which each seed but 0 has changed a twentieth of the rows. */
function table(seed: number): string {
  const random = new Seeded(seed);
  const rows = Array.from({ length: 60_000 }, (_, id) => {
    const stock = seed > 0 && random.chance(0.05) ? random.int(1, 1e6) : 0;
    return `${id},item ${id * 7},shelf ${id % 97},${stock},2026-01-${10 + (id % 19)}T08:00\n`;
  });
  return `id,name,place,stock,updated\n${rows.join('')}`;
}

describe('a long merge', function () {
  this.timeout(PRODUCT_TEST_MS);
  let top: string;
  before(() => void (top = scratch()));
  after(() => discard(top));

  it('ends at each signal, and the next pull finishes it', async () => {
    const [ann, ben] = await twoDevices(top, InProcessDevice);
    const commit = async (device: Device, seed: number): Promise<void> => {
      device.write('a.csv', table(seed));
      await device.json(['commit', 'a.csv', '-m', 'data']);
    };
    await commit(ann, 0);
    await ben.json(['pull']);
    await commit(ann, 1);
    await commit(ben, 2);
    const isOwn = () => textOf(join(ben.root, 'a.csv')) === table(2);
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
      const child = startWn(['-C', ben.root, 'pull'], { env: { WN_HOME: ben.home } });
      const ended = once(child, 'exit');
      await eventually('the merge', () => cpuMsOf(child.pid!) > 1_000);
      const before = cpuMsOf(child.pid!);
      child.kill(signal);
      // CPU time, since a busy machine may keep the process waiting.
      while ((await Promise.race([ended, sleep(20, 'running')])) === 'running')
        assert.ok(
          child.signalCode ?? child.exitCode ?? cpuMsOf(child.pid!) - before < 2_000,
          signal,
        );
      assert.notEqual(child.exitCode, 0);
      assert.ok(isOwn());
    }
    await ben.json(['pull']);
    assert.ok(!isOwn());
    assert.ok(Number((await ben.json(['conflicts'])).result!['total']) > 0);
  });
});
