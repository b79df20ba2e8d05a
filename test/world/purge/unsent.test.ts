/** A purge of what only this copy has sends none of it, not even for a moment. */
import assert from 'node:assert/strict';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { assertCopiesAgree, invite, SECRET, secretsIn } from './secrets.js';

const TOKEN = `ghp_${'a1B2c3'.repeat(6)}`;

/** Ben purges. `decider` gets his requests: Ann's own copy, or an anchor. */
async function start(world: SimWorld, hasAnchor: boolean) {
  const ann = world.machine('ann');
  ann.write('notes.md', 'One.\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'import');
  const host = world.machine('a1');
  if (hasAnchor) await ann.ok('anchors', 'add', (await host.serveAnchor()).address);
  const via = hasAnchor ? [] : ['--via', ann.folder];
  const ben = await invite(ann, 'ben', '--act', 'write,strong,purge', ...via);
  await ben.ok('sync');
  return { ann, ben, decider: hasAnchor ? host : ann };
}

/** Searches the decider's disk at each step of the virtual clock while the purge runs. */
async function seenDuringPurge(ben: SimMachine, decider: SimMachine, exit: number, args: string[]) {
  const { world } = ben;
  const seen = new Set<string>();
  const state = { isDone: false };
  const purging = ben.run('purge', ...args, '--yes').finally(() => (state.isDone = true));
  do {
    await Promise.race([world.advance(1), purging]);
    for (const place of secretsIn(world, SECRET, decider.folder)) seen.add(place);
  } while (!state.isDone);
  assert.equal((await purging).exit, exit);
  return [...seen];
}

describe('a purge of an unsent commit', () => {
  for (const [decides, hasAnchor] of [
    ['a copy with files', false],
    ['an anchor', true],
  ] as const) {
    for (const flag of ['--ignore', '--keep', null]) {
      it(`with ${flag ?? 'no flag'} shows nothing to ${decides} that decides`, () =>
        inWorld(async (world) => {
          const { ann, ben, decider } = await start(world, hasAnchor);
          const path = flag === '--keep' ? 'notes.md' : 'diary.md';
          ben.write(path, 'One.\nSECRET-line\n');
          ben.write('other.md', 'Harmless.\n');
          await ben.ok('commit', '-m', 'oops');
          if (flag === '--keep') {
            ben.write(path, 'One.\n');
            // Ann's copy would merge an arriving line into this edit, and then set it aside.
            ann.write(path, 'Zero.\nOne.\n');
          }
          const exit = flag === '--keep' && !hasAnchor ? 3 : 0;
          const args = [path, ...(flag === null ? [] : [flag])];
          assert.deepEqual(await seenDuringPurge(ben, decider, exit, args), []);
          await ann.run('sync');
          await ben.run('sync');
          assert.deepEqual(secretsIn(world, SECRET, ann.folder), []);
          assert.deepEqual([ann.read('other.md'), ben.has(path)], ['Harmless.\n', flag !== null]);
          await assertCopiesAgree(ann, ben);
        }));
    }
  }
});

describe('wn purge --keep', () => {
  it('refuses a file that still has its token, unless it is forced', () =>
    inWorld(async (world) => {
      const { ann, ben } = await start(world, false);
      for (const path of ['conf/ci.yml', '.env']) ben.write(path, `token=${TOKEN}\n`);
      await ben.ok('commit', '--force', 'conf/ci.yml', '.env', '-m', 'oops');
      await ben.ok('sync');
      for (const path of ['conf/ci.yml', 'conf', '.env']) {
        const { exit, failure } = await ben.run('purge', path, '--keep', '--yes');
        assert.deepEqual([exit, failure.code], [3, 'secret']);
        assert.match(failure.message, /^(conf\/ci\.yml|\.env) looks like .*token/);
      }
      assert.deepEqual((await ben.ok('purge', '--status')).purges, []);
      ben.write('.env', 'token=\n');
      await ben.ok('purge', '.env', '--keep', '--yes');
      await ben.ok('purge', 'conf/ci.yml', '--keep', '--force', '--yes');
      assert.deepEqual(
        [ann.read('.env'), ann.read('conf/ci.yml')],
        ['token=\n', `token=${TOKEN}\n`],
      );
    }));

  it('commits a new secret only with --force and the file’s name', () =>
    inWorld(async (world) => {
      const { ann, ben } = await start(world, false);
      ben.write('conf/ci.yml', 'run: make\n');
      await ben.ok('sync', '-m', 'ci');
      ben.write('conf/ci.yml', `token: ${TOKEN}\n`);
      for (const args of [['conf/ci.yml'], ['conf', '--force']]) {
        const { exit, failure } = await ben.run('purge', ...args, '--keep', '--yes');
        assert.deepEqual([exit, failure.code], [3, 'secret']);
      }
      assert.deepEqual((await ben.ok('purge', '--status')).purges, []);
      await ben.ok('purge', 'conf/ci.yml', '--keep', '--force', '--yes');
      assert.equal(ann.read('conf/ci.yml'), `token: ${TOKEN}\n`);
    }));
});
