/** A change under a claim that has fields for the group, and other work for an ordinary commit. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

const SCHEMA = `types:
  task: { match: "*.md", fields: { hours: { type: counter }, by: { strong: true } } }
`;
const TASK = '---\nstatus: todo\nold: 1\n---\nBuild.\n';
const DONE = '---\nby: "ben" # me\nstatus: done\nhours: 2\n---\nBuild.\nBuilt.\n';

async function setUp(world: SimWorld) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  ann.write('wn.yaml', SCHEMA);
  ann.write('t.md', TASK);
  ann.write('u.md', TASK);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'start');
  await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
  const ticket = join(world.root, 'ticket');
  await ann.ok('invite', '--act', 'write,strong', '--via', ann.folder, '--out', ticket);
  await ben.ok('join', ticket, '.');
  await ben.ok('remote', 'remove', 'origin');
  const token = ['--token', String((await ben.ok('claim', 't.md')).token)];
  return { ann, ben, token };
}

/** Starts a command, and returns once the group has answered its first request. */
async function afterFirstAnswer(world: SimWorld, machine: SimMachine, ...line: string[]) {
  machine.env['WN_LOG'] = 'debug';
  const command = machine.start(...line);
  await world.until(() => command.stderr.includes('decision'));
  return command;
}

describe('a mixed change under a claim', function () {
  it('reaches the group whole, and leaves nothing uncommitted', () =>
    inWorld(async (world) => {
      const { ann, ben, token } = await setUp(world);
      ben.write('t.md', DONE);
      ben.write('result.txt', 'built');
      await ben.ok('commit', '-m', 'done', ...token);
      assert.deepEqual([ben.read('t.md'), (await ben.ok('status')).changes], [DONE, []]);
      await ann.ok('show', 't.md', '--strong');
      assert.deepEqual([ann.read('t.md'), ann.read('result.txt')], [DONE, 'built']);
      assert.match(await ann.text('conflicts'), /no conflicts/);
    }));

  describe('never shows its fields without its work, if the network fails', () => {
    async function failedCommit(world: SimWorld, files: Record<string, string>) {
      const { ann, ben, token } = await setUp(world);
      for (const [path, text] of Object.entries(files)) ben.write(path, text);
      const commit = await afterFirstAnswer(world, ben, 'commit', ...token);
      world.network.cut('ben', 'a1');
      const ended = await commit.wait();
      await ann.ok('show', 't.md', '--strong');
      assert.deepEqual([ann.read('t.md'), ben.read('t.md')], [TASK, DONE]);
      world.network.heal();
      return { ...ended, ann, ben, token };
    }

    it('before the request, which waits for the chunks of a binary file', () =>
      inWorld(async (world) => {
        const files = { 't.md': DONE, 'build.bin': '\0'.repeat(100_000) };
        const { exit, failure, ann, ben, token } = await failedCommit(world, files);
        assert.equal(exit, 3);
        assert.deepEqual(failure?.details['notWritten'], ['by', 'status', 'old']);
        await ben.ok('commit', ...token);
        await ann.ok('show', 't.md', '--strong');
        assert.equal(ann.read('t.md'), DONE);
      }));

    it('after the request has left together with the work', () =>
      inWorld(async (world) => {
        const { exit, failure, ann, ben } = await failedCommit(world, { 't.md': DONE });
        assert.deepEqual([exit, failure?.code], [13, 'unknown_outcome']);
        await ben.ok('commit', '--resume');
        await ann.ok('show', 't.md', '--strong');
        assert.match(ann.read('t.md'), /^status: done$[^]*^Built\.$/m);
        assert.equal(ben.read('t.md'), DONE);
      }));
  });

  it('exits with 3, not 14, if the claim ends after the ordinary commit', () =>
    inWorld(async (world) => {
      const { ann, ben, token } = await setUp(world);
      const line = ['set', 't.md', 'hours++', 'status=done', ...token];
      const set = await afterFirstAnswer(world, ben, ...line);
      set.process.suspend();
      await ann.ok('release', ...token);
      set.process.resume();
      const { exit, failure } = await set.wait();
      assert.equal(exit, 3);
      assert.match(failure?.message ?? '', /^committed all but status/);
      assert.match(ben.read('t.md'), /status: todo\n[^]*hours: 1\n/);
      assert.equal((await ben.run(...line)).exit, 14);
      assert.match(ben.read('t.md'), /hours: 1\n/);
    }));

  it('counts each step once, if it loses a race after the ordinary commit', () =>
    inWorld(async (world) => {
      const { ann, ben, token } = await setUp(world);
      const other = ['--token', String((await ann.ok('claim', 'u.md')).token)];
      const set = await afterFirstAnswer(world, ben, 'set', 't.md', 'hours++', 'old++', ...token);
      set.process.suspend();
      await ann.ok('set', 't.md', 'old++', ...other);
      set.process.resume();
      assert.deepEqual((await set.wait()).result.values, { old: 3 });
      assert.match(ben.read('t.md'), /hours: 1\n/);
    }));
});
