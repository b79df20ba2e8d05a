/**
 * 0.9.0 has committed the exports of days 0 to 2. The first version with forms has repacked them, and
 * has committed day 3.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { discard, scratch } from '../support/device.js';
import { InProcessDevice } from '../support/inProcessDevice.js';
import { unpackFiles } from './recordedFiles.js';

const rowOf = (id: number, day: number): string =>
  `${id % 997},item,${id % 401 === day ? day : 'same'}\n`;
const exported = (day: number): string =>
  `\0${Array.from({ length: 30_000 }, (_, id) => rowOf(id, day)).join('')}`;

describe('a repacked copy', () => {
  it('gives back each version', async () => {
    const top = scratch();
    try {
      const desk = new InProcessDevice(join(top, 'desk'), 'desk');
      unpackFiles('repacked.json', top, desk.home);
      await desk.json(['fsck', '--full']);
      for (let day = 0; day <= 3; day++) {
        const { stdout } = await desk.run(['show', `HEAD~${3 - day}:export.csv`]);
        assert.ok(stdout === exported(day), `day ${day}`);
      }
    } finally {
      discard(top);
    }
  });
});
