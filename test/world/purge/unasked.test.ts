/** A purge sends and moves nothing that the user hasn't asked for. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { assertCopiesAgree, BUCKET, invite, secretsIn } from './secrets.js';

async function startPair(world: SimWorld, hasBucket = true): Promise<[SimMachine, SimMachine]> {
  const ann = world.machine('ann');
  for (const path of ['own/old.md', 'own/sub/old.md', 'note.md']) ann.write(path, `${path}\n`);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  if (hasBucket) {
    await ann.ok('remote', 'add', 'bucket', BUCKET);
    await ann.ok('sync');
  }
  const ben = await invite(ann, 'ben', ...(hasBucket ? [] : ['--via', ann.folder]));
  await ben.ok('sync');
  return [ann, ben];
}

describe('a colleague’s unsent files in a folder that is purged with --ignore', () => {
  const LATE = ['own/diary.md', 'own/new/diary.md', 'own/sub/diary.md'];

  for (const [route, first] of [
    ['a path', 'sync'],
    ['a path', 'push'],
    ['a bucket', 'sync'],
    ['a bucket', 'push'],
    ['a bucket', 'pull'],
  ] as const) {
    it(`stay at their paths, on that device alone, after a ${first} over ${route}`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await startPair(world, route === 'a bucket');
        for (const path of LATE) ben.write(path, `Dear diary, ${path}\n`);
        await ben.ok('commit', '-m', 'diary');
        await ann.ok('purge', 'own', '--ignore', '--yes');
        const [ofAnn, ofBen] = [ann.files(), ['.wnignore', ...ben.files()].sort()];
        for (const verb of [first, 'sync']) {
          await ben.ok(verb);
          await ann.ok(route === 'a bucket' ? 'sync' : 'status');
          assert.deepEqual([ann.files(), ann.has('purged')], [ofAnn, false], `after wn ${verb}`);
        }
        assert.deepEqual([ben.files(), ben.has('purged')], [ofBen, false]);
        for (const path of LATE) assert.equal(ben.read(path), `Dear diary, ${path}\n`);
        const cat = await invite(ann, 'cat', '--via', ann.folder);
        assert.deepEqual(cat.files(), ['.wnignore', 'note.md']);
        assert.doesNotMatch(await ann.text('list'), /diary/);
        await ben.ok('status', '--check');
        await ben.ok('sync');
        await assertCopiesAgree(ann, cat);
      }));
  }

  it('are named to their author, who can erase them from the history, too', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      ben.write('own/diary.md', 'Dear diary\n');
      await ben.ok('commit', '-m', 'diary');
      await ann.ok('purge', 'own', '--ignore', '--yes');
      const { purged } = await ben.ok('sync');
      assert.match(purged.join('\n'), /every member can read.*: wn purge purged\/diary.md$/m);
      await ben.ok('sync');
      await ann.ok('sync');
      assert.match(await ann.text('log', '-p'), /Dear diary/);
      await ann.ok('purge', 'purged/diary.md', '--yes');
      await ben.ok('sync');
      assert.doesNotMatch(await ann.text('log', '-p'), /Dear diary/);
      assert.equal(ben.read('own/diary.md'), 'Dear diary\n');
    }));

  it('stay, too, beside a shared file that the colleague has moved there', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      ben.write('own/diary.md', 'Dear diary\n');
      await ben.ok('commit', '-m', 'diary');
      await ben.ok('mv', 'note.md', 'own/note.md');
      await ann.ok('purge', 'own', '--ignore', '--yes');
      await ben.ok('sync', '--commit');
      await ann.ok('sync');
      ann.write('purged/later.md', 'Later.\n');
      for (const each of [ann, ben]) await each.ok('sync', '--commit');
      const shared = ['purged/later.md', 'purged/note.md'];
      for (const each of [ann, ben])
        assert.deepEqual(
          each.files().filter((path) => path.startsWith('purged/')),
          shared,
        );
      assert.deepEqual([ben.has('own/diary.md'), ann.has('own/diary.md')], [true, false]);
    }));
});

describe('a purge beside other unsent files that were deleted since', () => {
  async function start(world: SimWorld, commitsDelete = true): Promise<SimMachine> {
    const [ann] = await startPair(world);
    ann.write('a.txt', 'SECRET-first\n');
    ann.write('b.txt', 'SECRET-second\n');
    ann.write('stays.txt', 'Harmless.\n');
    await ann.ok('commit', '-m', 'oops');
    for (const path of ['a.txt', 'b.txt']) ann.remove(path);
    if (commitsDelete) await ann.ok('commit', '-m', 'remove');
    return ann;
  }
  const sent = (world: SimWorld): string[] =>
    secretsIn(world).filter((place) => !place.startsWith('ann/'));

  for (const commitsDelete of [true, false]) {
    it(`names them and refuses, if the deletion is${commitsDelete ? '' : 'n’t'} committed`, () =>
      inWorld(async (world) => {
        const ann = await start(world, commitsDelete);
        const { failure } = await ann.run('purge', 'a.txt', '--yes');
        assert.equal(failure.code, 'conflict');
        assert.match(failure.message, /would also send b\.txt, which/);
        assert.deepEqual(sent(world), []);
        const [, words] = /too: wn (purge [^;]*)/.exec(failure.hint) ?? assert.fail(failure.hint);
        await ann.ok(...words!.split(' '));
        assert.deepEqual(secretsIn(world), []);
      }));
  }

  it('refuses the purge of a message, too', () =>
    inWorld(async (world) => {
      const ann = await start(world);
      ann.write('note.md', 'More.\n');
      const { commit } = await ann.ok('commit', '-m', 'rude');
      const { failure } = await ann.run('purge', '--message', commit, '--yes');
      assert.match(failure.message, /would also send a\.txt(,| and) b\.txt/);
    }));

  for (const consent of ['--send-deleted', 'y', 'n']) {
    it(`sends them ${consent === 'n' ? 'not ' : ''}after ${consent}`, () =>
      inWorld(async (world) => {
        const ann = await start(world);
        const isFlag = consent === '--send-deleted';
        const terminal = isFlag ? undefined : { hasStdout: true, answers: [consent] };
        const line = ['purge', 'a.txt', '--yes', ...(isFlag ? [consent] : [])];
        const { exit } = await ann.startWith({ cwd: ann.folder, env: {}, terminal }, line).wait();
        assert.deepEqual([exit, sent(world).length > 0], consent === 'n' ? [14, false] : [0, true]);
      }));
  }

  it('goes on if they were only renamed, or were sent before', () =>
    inWorld(async (world) => {
      const [ann] = await startPair(world);
      for (const path of ['a.txt', 'b.txt']) ann.write(path, `${path}\n`);
      ann.remove('note.md');
      await ann.ok('commit', '-m', 'more');
      ann.remove('b.txt');
      ann.write('c.txt', 'b.txt\n');
      await ann.ok('purge', 'a.txt', '--yes');
    }));
});
