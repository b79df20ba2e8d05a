/** Messages that a purge erases: those that the user names or that name a purged file, and their quotes. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { FILE_MESSAGES, pathsInFileMessage } from '../../../src/tree/paths/fileMessages.js';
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
      await ann.ok('sync');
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

describe('the messages in which wn names a file', () => {
  it('are all recognised', () => {
    for (const [form, message] of Object.entries(FILE_MESSAGES)) {
      const [given, path] = form === 'jobOutputs' ? ['x', 'jobs/x.md'] : ['a: b/c.md', 'a: b/c.md'];
      assert.deepEqual(pathsInFileMessage(message(given, 'mine')), [path]);
    }
  });

  it('go with the file, by each of its paths, also from a device that was offline', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      await commit(ann, 'SECRET-folder/SECRET-old.md', 'add');
      await commit(ann, 'SECRET-folder/stays.md', 'work on the layout');
      await ann.ok('note', 'SECRET-folder/stays.md', 'Harmless.');
      await ann.ok('mv', 'SECRET-folder/stays.md', 'stays.md');
      await ann.ok('note', 'stays.md', 'Harmless.');
      await ann.ok('note', 'SECRET-folder/SECRET-old.md', 'One.');
      await ann.ok('mv', 'SECRET-folder/SECRET-old.md', 'SECRET-folder/SECRET-new.md');
      await ann.ok('note', 'SECRET-folder/SECRET-new.md', 'Two.');
      const noted = (await ann.ok('log')).items[0].commit;
      await commit(ann, 'c.md', `undo ${noted.slice(0, 10)}: note on SECRET-folder/SECRET-new.md`);
      for (const each of [ann, ben]) await each.ok('sync');
      await ben.ok('note', 'SECRET-folder/SECRET-new.md', 'Late.');
      await ben.ok('note', 'a.md', 'Late.');

      assert.deepEqual((await ann.ok('purge', 'SECRET-folder', '--yes')).copies.messages, []);
      assert.deepEqual(secretsIn(world, undefined, ann.folder), []);
      for (const each of [ben, ann, ben, ann]) await each.ok('sync');
      assert.deepEqual(secretsIn(world), []);
      const left = await messages(ben);
      for (const message of ['work on the layout', 'note on stays.md', 'note on a.md', 'add'])
        assert.ok(left.includes(message), message);
      await assertCopiesAgree(ann, ben);
    }));

  it('stay for a name that is kept, and a message of the user’s is only pointed to', () =>
    inWorld(async (world) => {
      const [ann] = await startPair(world);
      const typed = await commit(ann, 'old.md', 'begin old.md');
      await ann.ok('note', 'old.md', 'One.');
      await ann.ok('mv', 'old.md', 'new.md');
      await ann.ok('note', 'new.md', 'Two.');
      const { copies } = await ann.ok('purge', 'new.md', '--keep', '--yes');
      assert.deepEqual(copies.messages, [typed]);
      const named = (await messages(ann)).filter((message) => message?.includes('.md'));
      assert.deepEqual(named, ['note on new.md', 'begin old.md']);
    }));
});
