/** Earlier programs could record an earlier version of a text than they had just committed. */
import assert from 'node:assert/strict';
import { withHeads, unpackBase } from '../../src/tree/snapshot/entry.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const lines = (from: number, to: number): string =>
  Array.from({ length: to - from }, (_, at) => `Line ${from + at} of the log.\n`).join('');
const [START, GROWN] = [lines(0, 10), lines(0, 40)];
const byBea = (text: string): string => text.replace('Line 35 ', 'Bea’s line ');
const byAnn = (text: string): string => text.replace(lines(20, 30), '');

async function begin(path: string, isFirst: boolean) {
  const world = await World.begin(1, 2);
  const [ann, bea] = [world.device(0), world.device(1)];
  const commit = async (device: Device, text?: string) => {
    if (text !== undefined) device.files.save(path, text);
    world.passTime();
    return device.work.commit({ message: null });
  };
  const entry = async () => (await ann.work.treeState()).entries.get(path)!;
  await commit(ann, START);
  const heads = isFirst ? [] : unpackBase((await entry()).base!).heads;
  await commit(ann, GROWN);
  await world.sync(bea, ann);
  const right = await entry();
  const wrong = { ...right, base: withHeads(right.base!, heads) };
  await ann.work.transact((state) => state.store(ann.replica, [wrong]));
  await ann.open();
  const arrive = async () => {
    await commit(bea, byBea(GROWN));
    await world.sync(ann, bea);
  };
  const expect = async (text: string | null, at = path) => {
    await commit(ann);
    await world.sync(bea, ann);
    for (const { replica, dir, work } of [ann, bea]) {
      const bytes = dir.stat(at) && dir.read(at);
      assert.equal(bytes && Buffer.from(bytes).toString(), text);
      assert.deepEqual(replica.fold.documents.clashes(right.node), []);
      assert.deepEqual((await work.status()).changes, []);
    }
    if (text !== null) assert.equal(ann.replica.view.entry(at)?.node, right.node);
  };
  return { ann, bea, world, commit, arrive, expect };
}

for (const [path, isFirst] of [
  ['log.txt', false],
  ['log.md', true],
] as const) {
  describe(`with ${isFirst ? 'an empty' : 'an earlier'} version as the base of ${path}`, () => {
    it('an unchanged file is no change, and gets what arrives', async () => {
      const { ann, commit, arrive, expect } = await begin(path, isFirst);
      assert.equal((await commit(ann)).commit, null);
      await arrive();
      await expect(byBea(GROWN));
    });

    for (const [name, text] of Object.entries({ cut: lines(38, 40), 'set back': START })) {
      it(`a file that was ${name} is committed as it is`, async () => {
        const { ann, commit, expect } = await begin(path, isFirst);
        await commit(ann, text);
        await expect(text);
      });
    }

    it('an uncommitted edit is merged with what arrives', async () => {
      const { ann, arrive, expect } = await begin(path, isFirst);
      ann.files.save(path, byAnn(GROWN));
      await arrive();
      assert.equal(Buffer.from(ann.dir.read(path)!).toString(), byAnn(byBea(GROWN)));
      await expect(byAnn(byBea(GROWN)));
    });

    it('an edit is committed beside a change that waits to be written', async () => {
      const { ann, arrive, expect } = await begin(path, isFirst);
      ann.work.commitsEachSave = true;
      ann.files.save(path, byAnn(GROWN));
      await arrive();
      assert.equal(Buffer.from(ann.dir.read(path)!).toString(), byAnn(GROWN));
      await expect(byAnn(byBea(GROWN)));
    });

    it('an edit after an arrival doesn’t pass for a save of that version', async () => {
      const { ann, arrive, commit, expect } = await begin(path, isFirst);
      await arrive();
      const text = `${START}Bea’s line of the log.\n`;
      assert.deepEqual((await commit(ann, text)).late, []);
      await expect(text);
    });

    it('a delete counts', async () => {
      const { ann, expect } = await begin(path, isFirst);
      ann.files.rm(path);
      await expect(null);
    });

    it('a file that was moved and edited keeps its worknode', async () => {
      const { ann, expect } = await begin(path, isFirst);
      ann.files.rm(path);
      ann.files.save(`old-${path}`, lines(8, 40));
      await expect(lines(8, 40), `old-${path}`);
    });
  });
}
