/** A conflict stays open after an edit elsewhere, also if it takes several ops to settle the merge. */
import assert from 'node:assert/strict';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { setThresholds } from '../support/assignable.mjs';
import type { Device } from './device.js';
import { World } from './world.js';

const SMALL_OPS = ['tree/text/textOps.ts TEXT_OP_BYTES_TARGET', 200] as const;
/** How many lines a conflict has, and the thresholds that make that many too much for one op. */
const SIZES = {
  'with the real limits': [2_500, []],
  'in one commit': [10, [SMALL_OPS]],
  'in several commits': [10, [SMALL_OPS, ['core/limits.ts OP_GROUP_OPS_TARGET', 1]]],
} as const;

describe('a large conflict', () => {
  afterEach(() => setThresholds(new Map()));

  for (const [how, [count, thresholds]] of Object.entries(SIZES)) {
    for (const path of ['a.md', 'a.py']) {
      it(`stays open in ${path} after an edit elsewhere, settled ${how}`, async () => {
        setThresholds(new Map(thresholds));
        const world = await World.begin(1, 2);
        const [ann, bea] = world.devices as [Device, Device];
        const old = Array.from(
          { length: count },
          (_, at) => `value_${at} = "of the first version"\n`,
        );
        const save = async (device: Device, top: string, lines: readonly string[]) => {
          for (const { clock } of world.devices) clock.jump(600_000);
          device.files.save(path, `${top}\n\nmiddle = 1\n\n${lines.join('')}`);
          await device.work.commit({ message: null });
        };
        await save(ann, 'top = 1', old);
        await world.sync(bea, ann);
        await save(ann, 'top = 1', ['all = "new"\n']);
        const edited = old.map((line) => line.replace('version', 'edition'));
        await save(bea, 'top = 1', edited);
        await world.sync(bea, ann);
        const lostTexts = (device: Device) => device.clashes().map(({ lost }) => lost);
        const before = lostTexts(bea);
        assert.match(before.join(), /all = "new"/);

        await save(bea, 'top = 2', edited);
        await world.sync(bea, ann);
        for (const device of [ann, bea]) {
          for (const step of [() => device.reopen(), () => device.reindex()]) {
            await step();
            assert.deepEqual(lostTexts(device), before);
            assert.equal(listConflicts(device.replica).length, before.length);
          }
        }
      });
    }
  }
});
