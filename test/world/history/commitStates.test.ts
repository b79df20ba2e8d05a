/** A commit's id names what its author had: on every copy, and whatever arrives later. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const CONF = 'listen 443\ntimeout 30\nworkers 4\nlog info\n';
const TASK = '---\nstatus: todo\nsize: 1\n---\nBake.\n';

/** Ann decides alone, and the others reach her folder. */
async function team(world: SimWorld): Promise<readonly [SimMachine, SimMachine, SimMachine]> {
  const [ann, ben, cem] = [world.machine('ann'), world.machine('ben'), world.machine('cem')];
  ann.write('app.conf', CONF);
  ann.write('t.md', TASK);
  ann.write('old.txt', 'old\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'start');
  for (const [at, other] of [ben, cem].entries()) {
    const ticket = join(world.root, `ticket${at}`);
    await ann.ok('invite', '--act', 'write,strong,execute', '--via', ann.folder, '--out', ticket);
    await other.ok('join', ticket, '.');
  }
  return [ann, ben, cem];
}

function edit(machine: SimMachine, path: string, from: string, to: string): void {
  machine.write(path, machine.read(path).replace(from, to));
}

async function filesAt(machine: SimMachine, rev: string): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const { path } of (await machine.ok('list', '--at', rev)).items)
    files[path] = await machine.text('show', `${rev}:${path}`);
  return files;
}

describe('the state of a commit', function () {
  it('is what its author had, with concurrent strong and ordinary commits', () =>
    inWorld(async (world) => {
      const [ann, ben, cem] = await team(world);
      const had = new Map<string, Record<string, string>>();
      const commit = async (author: SimMachine, ...argv: string[]): Promise<string> => {
        await world.advance(1_000);
        const { commit: id } = await author.ok(...argv);
        const paths = ['app.conf', 't.md', 'old.txt', 'new.txt'].filter((path) => author.has(path));
        had.set(id, Object.fromEntries(paths.map((path) => [path, author.read(path)])));
        return id;
      };
      await commit(cem, 'mv', 'old.txt', 'new.txt');
      edit(ann, 'app.conf', '443', '8443');
      const port = await commit(ann, 'commit', '--strong', '-m', 'port');
      edit(ben, 'app.conf', 'info', 'debug');
      const debug = await commit(ben, 'commit', '-m', 'debug');
      await ben.run('sync');
      await commit(ann, 'set', 't.md', 'status=doing', '--strong');
      // Ben has the first entry, but not the second.
      await commit(ben, 'set', 't.md', 'size=2');
      await ann.ok('claim', 'old.txt');
      await commit(cem, 'set', 't.md', 'status=done');
      await commit(ann, 'set', 't.md', 'owner=ann', '--strong');
      for (const machine of [ben, cem, ben]) await machine.run('sync');
      await cem.ok('reindex');

      for (const machine of [ann, cem]) {
        for (const [id, files] of had) assert.deepEqual(await filesAt(machine, id), files, id);
      }
      const { files } = await cem.ok('diff', `${debug}~1`, debug);
      assert.equal(files.length, 1);
      assert.match(JSON.stringify(files), /"-log info","\+log debug"/);
      const { lines } = await cem.ok('blame', 'app.conf', '--at', debug);
      assert.deepEqual([lines[0].subject, lines[3].subject], ['start', 'debug']);
      for (const id of [debug, port]) {
        await cem.ok('tag', '--force', 'v', id);
        await cem.run('sync');
        assert.deepEqual(await filesAt(ann, 'v'), had.get(id));
      }
    }));

  it('lacks older work that arrives after a decision about the members', () =>
    inWorld(async (world) => {
      const [ann, ben] = await team(world);
      await ben.ok('rm', 'old.txt');
      await world.advance(1_000);
      await ann.ok('set', 't.md', 'size=3');
      await ann.ok('member', 'init', '--yes');
      const { items } = await ann.ok('log');
      const { commit } = items.find(({ decision }: { decision?: unknown }) => decision);
      const before = await filesAt(ann, commit);
      assert.deepEqual([before['old.txt'], before['t.md']], ['old\n', ann.read('t.md')]);
      await ben.ok('sync');
      assert.deepEqual([ann.has('old.txt'), await filesAt(ann, commit)], [false, before]);
    }));

  it('gets no entry that took the index of one which a recovery has dropped', () =>
    inWorld(async (world) => {
      const [ann, ben] = await team(world);
      const anchor = await world.machine('a1').serveAnchor();
      await ann.ok('anchors', 'add', anchor.address);
      await ben.ok('sync');
      await ben.ok('remote', 'remove', 'origin');
      for (const round of [1, 2, 3, 4]) await ben.ok('set', 't.md', `round=${round}`, '--strong');
      const { commit } = await ben.ok('rm', 'old.txt');
      await anchor.command.kill();
      await ann.ok('anchors', 'recover');
      await ann.ok('set', 't.md', 'status=later', '--strong');
      await ben.ok('remote', 'add', 'ann', ann.folder);
      await ben.ok('sync', 'ann');
      assert.deepEqual(await filesAt(ann, commit), { 'app.conf': CONF, 't.md': TASK });
    }));
});
