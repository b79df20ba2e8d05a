/** Symlinks that arrive at the path of another one. An untouched link is replaced like a file. */
import assert from 'node:assert/strict';
import { toWorkFileError } from '../../src/node/workDir/workFaults.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

async function commit(world: World, { work }: Device): Promise<void> {
  world.passTime();
  await work.commit({ message: null });
  world.passTime();
}

/** Exchanges until both have the same, with nothing left to do. */
async function settled(world: World): Promise<Readonly<Record<string, string>>> {
  const [ann, bea] = [world.device(0), world.device(1)];
  await world.sync(bea, ann);
  for (const { files, work, replica } of [ann, bea]) {
    assert.deepEqual(files.all(), ann.files.all());
    assert.deepEqual((await work.status()).changes, []);
    assert.deepEqual(replica.dirtyNodes(), []);
  }
  return ann.files.all();
}

describe('tree, symlinks that arrive', () => {
  let world: World;
  let ann: Device;
  let bea: Device;

  beforeEach(async () => {
    world = await World.begin(1, 2);
    [ann, bea] = [world.device(0), world.device(1)];
  });

  /** Bea has the first link, which the second has replaced since. */
  async function rotate(): Promise<void> {
    ann.files.symlink('current', 'v1');
    await commit(world, ann);
    await world.sync(bea, ann);
    ann.files.move('current', 'previous');
    await commit(world, ann);
    ann.files.symlink('current', 'v2');
    await commit(world, ann);
  }

  it('replace one that was renamed', async () => {
    await rotate();
    assert.deepEqual(await settled(world), { current: '→ v2', previous: '→ v1' });
    ann.files.rm('current');
    ann.files.symlink('current', 'v3');
    await commit(world, ann);
    assert.deepEqual(await settled(world), { current: '→ v3', previous: '→ v1' });
  });

  it('leave the old link if this file system refuses the new target', async () => {
    ann.files.symlink('current', 'v1');
    await commit(world, ann);
    await world.sync(bea, ann);
    ann.files.rm('current');
    ann.files.symlink('current', 'long');
    await commit(world, ann);
    const { dir } = bea.work;
    const symlink = dir.symlink.bind(dir);
    dir.symlink = (path, target) => {
      if (target !== 'long') return symlink(path, target);
      throw toWorkFileError(Object.assign(new Error(), { code: 'ENAMETOOLONG' }), path);
    };
    await world.sync(bea, ann);
    await commit(world, bea);
    assert.deepEqual(bea.files.all(), { current: '→ v1' });
    dir.symlink = symlink;
    await commit(world, bea);
    assert.deepEqual(await settled(world), { current: '→ long' });
  });

  it('stand beside one that was made at the same time under the same name', async () => {
    for (const [device, target] of [
      [ann, 'v1'],
      [bea, 'v2'],
    ] as const) {
      device.files.symlink('current', target);
      await commit(world, device);
    }
    const targets = Object.values(await settled(world));
    assert.deepEqual(targets.sort(), ['→ v1', '→ v2']);
  });

  it('wait where the user has made one of his own meanwhile', async () => {
    await rotate();
    bea.files.rm('current');
    bea.files.symlink('current', 'mine');
    await world.sync(bea, ann);
    assert.equal(bea.files.all().current, '→ mine');
    await commit(world, bea);
    assert.ok(Object.values(await settled(world)).includes('→ mine'));
  });
});
