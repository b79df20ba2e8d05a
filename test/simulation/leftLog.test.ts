/** A crash leaves a copy's log without its last signature, and then the copy has to leave that log. */
import assert from 'node:assert/strict';
import { setThresholds } from '../support/assignable.mjs';
import { runCrashes } from './crash.js';
import type { Device } from './device.js';
import { Dead } from './fuse.js';
import { World } from './world.js';

/** With these, a device's first change is several commits, and crosses the end of a segment. */
const SMALL = new Map([
  ['core/limits.ts OP_GROUP_BYTES_TARGET', 316],
  ['core/limits.ts SEGMENT_BYTES_MAX', 529],
  ['repo/indexCopySchedule.ts SEALED_BYTES_MIN', 182],
]);

function endsUnsigned({ replica: { history, device } }: Device): boolean {
  return history
    .logsOfDevice(device)
    .some((log) => !history.record({ log: history.logIdOf(log), seq: log.stored.seq })!.signed);
}

/** Returns false if the commit has fewer steps. */
async function killCommit(device: Device, step: number): Promise<boolean> {
  const killed = new Promise<true>((resolve) =>
    device.fuse.arm(step, () => (device.kill(), resolve(true))),
  );
  const commit = device.work.commit({ message: 'first' }).then(
    () => false,
    (error) => error instanceof Dead || assert.fail(error),
  );
  return Promise.race([killed, commit]);
}

describe('a log that ends without a signature', () => {
  beforeEach(() => setThresholds(SMALL));
  afterEach(() => setThresholds(new Map()));

  it('still reaches others after its folder has moved to another disk', async () => {
    let unsignedEnds = 0;
    for (let step = 1; ; step++) {
      const world = await World.begin(1, 2);
      const [ann, bea] = world.devices as [Device, Device];
      bea.files.save('a.md', 'A line of the first note.\n'.repeat(20));
      if (!(await killCommit(bea, step))) break;
      bea.placeMark = 'moved';
      bea.restart();
      // Earlier programs wrote no such note, so their first parts stay.
      await bea.ports.storage.remove('split-changes');
      await bea.open();
      await bea.work.updateFiles();
      if (endsUnsigned(bea)) unsignedEnds += 1;
      for (const name of ['b.md', 'c.md']) {
        bea.files.save(name, 'Later.\n');
        await bea.work.commit({ message: name });
      }
      await world.sync(bea, ann);
      assert.deepEqual(ann.files.text('c.md'), 'Later.\n', `killed at step ${step}`);
      assert.equal(ann.files.text('a.md'), bea.files.text('a.md'));
    }
    assert.ok(unsignedEnds > 0, 'no kill has left a log without its signature');
  });

  it('is not left because a power cut takes the file that names it', () => runCrashes(8, 27, []));
});
