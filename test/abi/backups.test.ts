/**
 * 0.10.0 has written `raw.backup`, and the first version with packed backups `packed.backup`, of one copy.
 * In `long.backup`, two copies of 0.10.0 have edited a script of 210,000 lines, and have merged it.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { discard, scratch } from '../support/device.js';
import { InProcessDevice } from '../support/inProcessDevice.js';
import { unpackFiles } from './recordedFiles.js';

const rowOf = (id: number, day: number): string =>
  `${id % 997},item,${id % 401 === day ? day : 'same'}\n`;
const exported = (day: number): string =>
  `\0${Array.from({ length: 30_000 }, (_, id) => rowOf(id, day)).join('')}`;

describe('a stored backup', function () {
  this.timeout(120_000);
  let top: string;
  beforeEach(() => void (top = scratch()));
  afterEach(() => discard(top));

  async function restored(name: string): Promise<InProcessDevice> {
    const desk = new InProcessDevice(join(top, 'desk'), 'desk');
    unpackFiles('backups.json', top, desk.home);
    await desk.in(top).json(['restore-backup', `${name}.backup`, 'desk']);
    await desk.json(['fsck', '--full']);
    return desk;
  }

  for (const name of ['raw', 'packed']) {
    it(`gives back each version: ${name}`, async () => {
      const desk = await restored(name);
      for (let day = 0; day <= 2; day++) {
        const { stdout } = await desk.run(['show', `HEAD~${2 - day}:export.csv`]);
        assert.ok(stdout === exported(day), `day ${day}`);
      }
    });
  }

  it('shows the long file and the conflict that 0.10.0 has shown', async () => {
    const desk = await restored('long');
    const lines = readFileSync(join(desk.root, 'seed.sql'), 'utf8').split('\n');
    const changed = lines.flatMap((line, at) => (line.startsWith('put') ? at + 1 : []));
    assert.deepEqual([lines.length - 1, changed], [210_000, [1, 210_000]]);
    assert.equal((await desk.json(['conflicts'])).result.total, 1);
  });
});
