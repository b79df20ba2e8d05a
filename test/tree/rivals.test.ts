/** Names that a Mac takes for one. Ann, on Linux, has both files; Bea has one until a rename. */
import assert from 'node:assert/strict';
import { printText } from '../../src/core/phrase.js';
import { listConflicts } from '../../src/tree/conflicts/conflicts.js';
import { moveWorknode } from '../../src/tree/commit/edit.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

async function begin(anns: string, beas: string): Promise<readonly [World, Device, Device]> {
  const world = await World.begin(1, 2);
  const [ann, bea] = [world.device(0), world.device(1)];
  Object.assign(bea.files, { traits: { caseInsensitive: true, normalises: true } });
  ann.files.save(anns, 'of ann\n');
  bea.files.save(beas, 'of bea\n');
  await exchange(world);
  return [world, ann, bea];
}

async function exchange(world: World): Promise<void> {
  const [ann, bea] = [world.device(0), world.device(1)];
  for (const { work } of [ann, bea]) {
    world.passTime();
    await work.commit({ message: null });
  }
  await world.sync(ann, bea);
}

describe('names that one file system takes for the same', () => {
  for (const [anns, beas, rival] of [
    ['readme', 'README', 'README'],
    ['u\u0308', '\u00fc', '\u00fc'],
    ['docs/a', 'docs/A', 'docs/A'],
    ['docs/a', 'Docs/a', 'Docs'],
  ] as const) {
    it(`keep ${anns} from being written where ${beas} is, and say what to do`, async () => {
      const [world, ann, bea] = await begin(anns, beas);
      for (let round = 0; round < 2; round++) {
        const { unwritten, waiting } = await bea.work.updateFiles();
        const [{ path, why } = { path: '', why: '' }] = unwritten;
        assert.deepEqual([path, waiting], [anns, []]);
        assert.ok(printText(why).includes(`from ${rival};`), printText(why));
        assert.deepEqual((await bea.work.status()).changes, []);
        assert.deepEqual(listConflicts(ann.replica), []);
        assert.deepEqual(ann.files.all(), { [anns]: 'of ann\n', [beas]: 'of bea\n' });
        await exchange(world);
      }
      await moveWorknode(bea.work, { from: anns, to: 'other', message: null }, bea.work);
      await exchange(world);
      for (const { files } of [ann, bea])
        assert.deepEqual(files.all(), { [beas]: 'of bea\n', other: 'of ann\n' });
    });
  }

  it('are one folder for both, where only folders have them', async () => {
    const [world, ann, bea] = await begin('docs/a', 'Docs/b');
    await exchange(world);
    for (const { files } of [ann, bea])
      assert.deepEqual(files.all(), { 'Docs/a': 'of ann\n', 'Docs/b': 'of bea\n' });
  });
});
