/** A path that can't be used in any way waits, and everything else works as usual. */
import assert from 'node:assert/strict';
import { toWorkFileError } from '../../src/node/workDir/workFaults.js';
import type { SimWorkDir, Step } from '../sim/workdir.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const CHANGES: Readonly<Record<string, (ann: Device) => void>> = {
  'is edited': ({ files }) => files.overwrite('ro/f', 'one\ntwo\n'),
  'is deleted': ({ files }) => files.rm('ro/f'),
  'moves away': ({ files }) => files.move('ro/f', 'f'),
  'becomes a link': ({ files }) => (files.rm('ro/f'), files.symlink('ro/f', '../a')),
  'goes with its folder': ({ files }) => files.rm('ro'),
  'gets company': ({ files }) => files.save('ro/g/h', 'new\n'),
};
const WRITES: readonly Step[] = ['write', 'replace', 'remove', 'rename', 'folder'];
const ALL: readonly Step[] = [...WRITES, 'list', 'stat', 'read'];

/** Behaves like a folder whose mode forbids these steps. */
function lock({ work }: Device, steps: readonly Step[], errno: string): () => void {
  const dir = work.dir as SimWorkDir;
  const { before } = dir;
  dir.before = (step, path) => {
    before(step, path);
    const isLocked = path.startsWith('ro/') || (step === 'list' && path === 'ro');
    const error = Object.assign(new Error(errno), { code: errno });
    if (isLocked && steps.includes(step)) throw toWorkFileError(error, path);
  };
  return () => (dir.before = before);
}

async function commit(world: World, { work }: Device): Promise<readonly string[]> {
  world.passTime();
  const { materialised } = await work.commit({ message: null });
  world.passTime();
  return (materialised?.unwritten ?? []).map(({ path }) => path);
}

async function twoDevices(): Promise<readonly [World, Device, Device]> {
  const world = await World.begin(1, 2);
  const [ann, bea] = [world.device(0), world.device(1)];
  for (const path of ['a', 'ro/f']) ann.files.save(path, 'one\n');
  await commit(world, ann);
  await world.sync(bea, ann);
  world.passTime();
  return [world, ann, bea];
}

describe('tree, where one folder can’t be written to', () => {
  for (const [what, change] of Object.entries(CHANGES)) {
    for (const [how, steps] of Object.entries({ 'read-only': WRITES, closed: ALL })) {
      it(`does the rest while what ${what} in a ${how} one waits`, async () => {
        const [world, ann, bea] = await twoDevices();
        change(ann);
        ann.files.save('out', 'from ann\n');
        await commit(world, ann);
        const unlock = lock(bea, steps, 'EACCES');
        await world.sync(bea, ann);
        assert.equal(bea.files.text('out'), 'from ann\n');
        bea.files.save('mine', 'from bea\n');
        const waiting = await commit(world, bea);
        assert.ok(waiting.length > 0 && waiting.every((path) => path.startsWith('ro')));
        await world.sync(bea, ann);
        assert.equal(ann.files.text('mine'), 'from bea\n');
        unlock();
        assert.deepEqual(await commit(world, bea), []);
        await world.sync(bea, ann);
        assert.deepEqual(bea.files.all(), ann.files.all());
        assert.deepEqual((await bea.work.status()).changes, []);
      });
    }
  }

  it('stops for a disk that fails', async () => {
    const [world, ann, bea] = await twoDevices();
    ann.files.overwrite('ro/f', 'one\ntwo\n');
    await commit(world, ann);
    lock(bea, WRITES, 'EIO');
    await assert.rejects(world.sync(bea, ann), /the disk failed/);
  });
});
