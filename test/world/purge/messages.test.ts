/** A purged message is also gone from the undos and adoptions that quote it. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { assertCopiesAgree, BUCKET, invite, secretsIn } from './secrets.js';

async function startPair(world: SimWorld): Promise<[SimMachine, SimMachine]> {
  const ann = world.machine('ann');
  ann.write('a.md', 'a\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  await ann.ok('remote', 'add', 'bucket', BUCKET);
  await ann.ok('sync');
  const ben = await invite(ann, 'ben');
  await ben.ok('sync');
  return [ann, ben];
}

/** Returns the printed id. */
async function commit(machine: SimMachine, path: string, message: string): Promise<string> {
  machine.write(path, 'text\n');
  return (await machine.ok('commit', '-m', message)).commit.slice(0, 10);
}

async function messages(machine: SimMachine): Promise<string[]> {
  return (await machine.ok('log')).items.map(({ msg }: { msg: string }) => msg);
}

async function revokeAfterCommit(ann: SimMachine, ben: SimMachine): Promise<string> {
  await ann.ok('sync');
  const id = await commit(ben, 'b.md', 'pw SECRET-word');
  await ann.ok('device', 'revoke', 'ben');
  const bundle = join(ann.world.root, 'bundle');
  await ben.ok('bundle', bundle);
  await ann.ok('unbundle', bundle);
  return id;
}

describe('the purge of a message', () => {
  it('leaves undos and redos at work, also one that was made offline', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      const id = await commit(ann, 'b.md', 'pw SECRET-word\n\nMore.');
      const undo = (await ann.ok('undo')).commit.slice(0, 10);
      await ann.ok('redo');
      const shown = [`undo ${undo}: pw SECRET-word`, `undo ${id}: pw SECRET-word`];
      assert.deepEqual((await messages(ann)).slice(0, 2), shown);
      for (const each of [ann, ben]) await each.ok('sync');
      await ben.ok('undo', id);
      assert.equal((await ann.ok('purge', '--message', id, '--yes')).commits, 1);
      for (const each of [ben, ann]) await each.ok('sync');
      assert.deepEqual(secretsIn(world), []);
      assert.ok((await messages(ann)).includes(`undo ${id}: (purged)`));
      await ben.ok('redo');
      assert.equal(ben.read('b.md'), 'text\n');
    }));

  it('names the original if the user has chosen the undo', () =>
    inWorld(async (world) => {
      const [ann] = await startPair(world);
      const id = await commit(ann, 'b.md', 'pw 1234');
      const undo = (await ann.ok('undo')).commit;
      assert.deepEqual((await ann.ok('purge', '--message', undo, '--yes')).copies.messages, [id]);
    }));

  it('erases the quotes that earlier versions have stored, and no equal message', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      const id = await commit(ann, 'b.md', 'pw SECRET-word');
      const undo = await commit(ann, 'c.md', `undo ${id}: pw SECRET-word`);
      await commit(ann, 'd.md', `undo ${undo}: pw SECRET-word`);
      const other = await commit(ann, 'e.md', 'other');
      await commit(ann, 'f.md', `undo ${other}: other`);
      for (const each of [ann, ben]) await each.ok('sync');
      await commit(ben, 'g.md', `undo ${id}: pw SECRET-word`);
      assert.equal((await ann.ok('purge', '--message', id, '--yes')).commits, 3);
      assert.ok((await messages(ann)).includes(`undo ${other}: other`));

      for (const each of [ben, ann]) await each.ok('sync');
      const { left } = await ann.ok('purge', '--status');
      assert.match(left.join(), new RegExp(`quotes; run: wn purge --message ${id}$`));
      assert.equal((await ann.ok('purge', '--message', id, '--yes')).commits, 1);
      await ben.ok('sync');
      assert.deepEqual(secretsIn(world), []);
      assert.equal((await ann.run('purge', '--message', id, '--yes')).failure?.code, 'not_found');
      await ann.ok('sync');
      await assertCopiesAgree(ann, ben);
    }));

  for (const isStored of [false, true]) {
    it(`leaves a change adopted, ${isStored ? 'with' : 'without'} a stored quote`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await startPair(world);
        const id = await revokeAfterCommit(ann, ben);
        if (isStored) await commit(ann, 'b.md', `adopt ${id}: pw SECRET-word`);
        else await ann.ok('quarantine', 'adopt', id);
        assert.equal((await messages(ann))[0], `adopt ${id}: pw SECRET-word`);
        await ann.ok('purge', '--message', id, '--yes');
        assert.deepEqual(secretsIn(world, undefined, ann.folder), []);
        assert.deepEqual((await ann.ok('quarantine', 'list')).items, []);
      }));
  }
});
