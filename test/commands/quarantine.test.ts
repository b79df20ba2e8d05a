/** Changes that a revocation voided: the list, and adoption by a device with the right. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, readlinkSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryLocationAt } from '../../src/app/workspace/location.js';
import { openRepositoryAt } from '../../src/app/workspace/repository.js';
import { nodeClock } from '../../src/node/clock.js';
import { ingestRuns } from '../../src/repo/runs.js';
import { Member } from '../support/hostileMember.js';
import { memoryContext } from '../cli/memory.js';
import { Device } from '../support/device.js';
import { Machine, workspaceOfTwo, type Json } from './machine.js';
import { needs } from '../support/needs.js';

const FILES = {
  'task.md': '---\nstatus: todo\n---\nOne.\nTwo.\nThree.\n',
  'old.txt': 'old\n',
  'docs/a.txt': 'a\n',
};

describe('wn quarantine', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo(FILES));
    await lap.ok('set', 'task.md', 'seen=1');
    await lap.ok('sync');
  });
  afterEach(() => dispose());

  /** Changes that the laptop made before it heard of its revocation arrive too late. */
  async function revokeLap(): Promise<void> {
    await desk.ok('device', 'revoke', 'lap');
    await lap.ok('bundle', join(desk.root, 'bundle'));
    await desk.ok('unbundle', join(desk.root, 'bundle'));
  }

  async function joinAgain(): Promise<void> {
    const ticket = join(desk.root, 'again');
    await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
    await lap.ok('join', ticket, lap.folder);
    const { exit, failure } = await lap.run('sync');
    assert.equal(exit, 3);
    assert.match(failure?.message ?? '', /no copy accepts .* wn quarantine list/);
  }

  async function waiting(on = desk): Promise<readonly Json[]> {
    return (await on.ok('quarantine', 'list')).items;
  }

  const edit = async (machine: Machine, from: string, to: string): Promise<string> => {
    machine.write('task.md', machine.read('task.md').replace(from, to));
    return (await machine.ok('commit')).commit;
  };

  it('gives back files that the group can decide on', async () => {
    lap.write('new/file.md', 'new\n');
    await lap.ok('commit');
    await revokeLap();
    await desk.ok('quarantine', 'adopt', '--all');
    await desk.ok('set', 'new/file.md', 'status=done', '--strong');
    assert.equal((await desk.ok('show', 'new/file.md')).fields.status, 'done');
  });

  it('lists what was lost, and adopts all kinds of work', async () => {
    assert.deepEqual(await waiting(), []);
    lap.write('new/deep/file.md', '---\nk: 1\n---\nnew\n');
    lap.write('new/raw.bin', new Uint8Array([0, 1, 2]));
    lap.remove('old.txt');
    await lap.ok('commit', '-m', 'files');
    await lap.ok('mv', 'docs/a.txt', 'new/b.txt');
    await edit(lap, 'Two.', 'Zwei.');
    await lap.ok('set', 'task.md', 'status=doing', 'labels+=ci', 'votes++');
    const wanted = await lap.ok('list', '--fields', 'body');
    await revokeLap();
    const items = await waiting();
    assert.equal(items.length, 4);
    assert.deepEqual([items[3].msg, items[3].byName], ['files', 'lap']);
    assert.deepEqual(items[3].paths, [
      'new',
      'new/deep',
      'new/deep/file.md',
      'new/raw.bin',
      'old.txt',
    ]);
    const { adopted, notAdopted } = await desk.ok('quarantine', 'adopt', '--all');
    assert.deepEqual([adopted.length, notAdopted], [4, []]);
    assert.deepEqual(await desk.ok('list', '--fields', 'body'), wanted);
    assert.equal(desk.read('task.md'), lap.read('task.md'));
    assert.equal(desk.read('new/b.txt'), 'a\n');
    assert.equal((await desk.ok('status')).clean, true);
    assert.deepEqual(await waiting(), []);
  });

  it('merges with what was done since; what others wrote in its place stays, and is told', async () => {
    await edit(lap, 'Two.', 'Zwei.');
    await lap.ok('set', 'task.md', 'status=doing', 'owner=lap');
    await lap.ok('rm', 'old.txt');
    await lap.ok('mv', 'docs/a.txt', 'docs/b.txt');
    await edit(desk, 'Three.', 'Drei.');
    await desk.ok('set', 'task.md', 'status=done');
    desk.write('old.txt', 'old, not done with\n');
    await desk.ok('commit');
    await revokeLap();
    await desk.ok('mv', 'docs/a.txt', 'docs/c.txt');
    const partly = await desk.run('quarantine', 'adopt', '--device', 'lap');
    assert.equal(partly.exit, 3);
    assert.deepEqual(
      partly.result.notAdopted.map(({ path, field, why }: Json) => [path, field, why]).sort(),
      [
        ['docs/c.txt', undefined, 'moved again since'],
        ['old.txt', undefined, 'changed since'],
        ['task.md', 'status', 'written again since'],
      ],
    );
    assert.match(desk.read('task.md'), /One\.\nZwei\.\nDrei\.\n/);
    const { fields } = await desk.ok('show', 'task.md');
    assert.deepEqual([fields.status, fields.owner], ['done', 'lap']);
    assert.match(partly.text, /adopted: 4 changes/);
  });

  it('brings back what was deleted meanwhile, not what was deleted after it was seen', async () => {
    lap.write('old.txt', 'old and more\n');
    await lap.ok('commit');
    lap.write('docs/a.txt', 'a and more\n');
    const { commit } = await lap.ok('commit');
    await desk.ok('rm', 'old.txt');
    await revokeLap();
    await desk.ok('rm', 'docs/a.txt');
    const { result } = await desk.run('quarantine', 'adopt', '--all');
    assert.deepEqual(
      result.notAdopted.map(({ path, why }: Json) => [path, why]),
      [['docs/a.txt', 'deleted since']],
    );
    assert.equal(desk.read('old.txt'), 'old and more\n');
    assert.ok(!desk.has('docs/a.txt'));
    assert.equal((await desk.run('quarantine', 'adopt', commit)).failure?.code, 'invalid');
  });

  it('adopts one after the other, and what rests on another only with it', async () => {
    lap.write('new/plan.md', 'One.\nTwo.\n');
    const { commit: made } = await lap.ok('commit', '-m', 'plan');
    lap.write('new/plan.md', 'One.\nTwo and a half.\n');
    const { commit: changed } = await lap.ok('commit');
    await revokeLap();
    const alone = await desk.run('quarantine', 'adopt', changed);
    assert.equal(alone.failure?.code, 'invalid');
    const both = new RegExp(`adopt ${made.slice(0, 10)} ${changed.slice(0, 10)}`);
    assert.match(alone.failure?.hint ?? '', both);
    assert.ok(!desk.has('new'));
    await desk.ok('quarantine', 'adopt', made);
    assert.equal(desk.read('new/plan.md'), 'One.\nTwo.\n');
    assert.equal(
      (await desk.ok('log', '--limit', '1')).items[0].msg,
      `adopt ${made.slice(0, 10)}: plan`,
    );
    desk.write('new/plan.md', 'Desk.\nOne.\nTwo.\n');
    await desk.ok('commit');
    await desk.ok('quarantine', 'adopt', changed);
    assert.equal(desk.read('new/plan.md'), 'Desk.\nOne.\nTwo and a half.\n');
    assert.deepEqual(await waiting(), []);
  });

  it('puts text back where a colleague had seen it and typed on', async () => {
    const { commit: before } = await desk.ok('set', 'task.md', 'before=1');
    lap.write('old.txt', 'old\nPay the rent\n');
    lap.write('new.md', 'First.\n');
    await lap.ok('sync', '--commit');
    const texts = { 'old.txt': 'old\nPay the rent on Monday\n', 'new.md': 'First.\nSecond.\n' };
    for (const [path, text] of Object.entries(texts)) desk.write(path, text);
    await desk.ok('commit');
    await desk.ok('device', 'revoke', 'lap', '--since', before);
    assert.equal(desk.read('new.md'), 'Second.\n');
    await desk.ok('quarantine', 'adopt', '--all');
    assert.deepEqual(
      Object.keys(texts).map((path) => desk.read(path)),
      Object.values(texts),
    );
  });

  it('can be undone, done again, and adopted anew', async () => {
    await edit(lap, 'Two.', 'Zwei.');
    await lap.ok('set', 'task.md', 'status=doing');
    await revokeLap();
    const before = desk.read('task.md');
    await desk.ok('quarantine', 'adopt', '--all');
    const after = desk.read('task.md');
    assert.match(after, /status: doing[^]*Zwei/);
    await desk.ok('undo');
    assert.equal(desk.read('task.md'), before);
    assert.equal((await waiting()).length, 2);
    await desk.ok('redo');
    assert.deepEqual([desk.read('task.md'), await waiting()], [after, []]);
    await desk.ok('undo');
    await desk.ok('quarantine', 'adopt', '--all');
    assert.deepEqual([desk.read('task.md'), await waiting()], [after, []]);
  });

  it('removes new files, folders and links at an undo, and brings them back whole', async function () {
    needs(this, 'symlinks');
    lap.write('new/deep/file.md', 'new\n');
    lap.write('raw.bin', '\0\x01');
    symlinkSync('task.md', join(lap.folder, 'link'));
    await lap.ok('commit');
    await lap.ok('set', 'new/deep/file.md', 'votes++');
    await revokeLap();
    const before = [readdirSync(desk.folder), await desk.ok('list')];
    for (const line of ['quarantine adopt --all', 'redo', 'quarantine adopt --all']) {
      await desk.ok(...line.split(' '));
      for (const path of ['new/deep/file.md', 'raw.bin', 'link'])
        assert.equal(desk.read(path), lap.read(path));
      await desk.ok('undo');
      assert.deepEqual([readdirSync(desk.folder), await desk.ok('list')], before);
    }
  });

  it('keeps the target of an adopted link that was moved before the undo', async function () {
    needs(this, 'symlinks');
    symlinkSync('task.md', join(lap.folder, 'link'));
    await lap.ok('commit');
    await revokeLap();
    const { commit } = await desk.ok('quarantine', 'adopt', '--all');
    await desk.ok('mv', 'link', 'moved');
    const { result } = await desk.run('undo', commit);
    assert.deepEqual(result.notUndone, [{ path: 'moved', why: 'changed since' }]);
    assert.equal(readlinkSync(join(desk.folder, 'moved')), 'task.md');
    await desk.ok('commit');
  });

  it('adopts no change of a new file without that file, also after an undo', async () => {
    lap.write('new.md', 'One.\n');
    const { commit: made } = await lap.ok('commit');
    lap.write('new.md', 'One.\nTwo.\n');
    const { commit: changed } = await lap.ok('commit');
    await revokeLap();
    await desk.ok('quarantine', 'adopt', made);
    await desk.ok('undo');
    assert.equal((await desk.run('quarantine', 'adopt', changed)).failure?.code, 'invalid');
    await desk.ok('quarantine', 'adopt', made, changed);
    assert.equal(desk.read('new.md'), 'One.\nTwo.\n');
  });

  it('leaves uncommitted edits alone', async () => {
    await edit(lap, 'Two.', 'Zwei.');
    await revokeLap();
    desk.write('task.md', `${desk.read('task.md')}Typing.\n`);
    await desk.ok('quarantine', 'adopt', '--all');
    assert.match(desk.read('task.md'), /Zwei\.\nThree\.\nTyping\.\n/);
    assert.equal((await desk.ok('status')).clean, false);
  });

  it('shows what is in it before and after it is adopted', async () => {
    lap.write('new.md', '---\nk: 1\n---\nOne.\n');
    const { commit: made } = await lap.ok('commit');
    lap.write('new.md', '---\nk: 1\n---\nOne.\nTwo.\n');
    const changed = await edit(lap, 'Two.', 'Zwei.');
    await lap.ok('rm', 'old.txt');
    await revokeLap();
    await desk.ok('rm', 'docs/a.txt');
    const linesOf = async (commit: string): Promise<Json> => {
      const { files } = await desk.ok('show', commit);
      return files.map(({ path, hunks }: Json) => [
        path,
        hunks.flatMap(({ lines }: Json) => lines),
      ]);
    };
    const text = await desk.text('show', changed);
    assert.match(text, /\n-Two\.\n\+Zwei\.\n[^]*wn quarantine adopt/);
    for (const isAdopted of [false, true]) {
      if (isAdopted) await desk.ok('quarantine', 'adopt', '--all');
      assert.deepEqual(await linesOf(made), [['new.md', ['+---', '+k: 1', '+---', '+One.']]]);
      assert.equal((await desk.ok('show', made)).adopted, isAdopted);
      const [[file, lines], [other]] = await linesOf(changed);
      assert.deepEqual([file, lines.at(-1), other], ['new.md', '+Two.', 'task.md']);
    }
    const { commit } = await desk.ok('set', 'task.md', 'k=1');
    assert.equal((await desk.ok('show', commit)).files, undefined);
  });

  it('what two adopt at the same time stands there once, a new file too', async () => {
    await edit(lap, 'Two.', 'Zwei.');
    lap.write('new.md', 'One.\nTwo.\n');
    await lap.ok('commit');
    await revokeLap();
    await joinAgain();
    for (const each of [desk, lap]) await each.ok('quarantine', 'adopt', '--all');
    for (let round = 0; round < 2; round++) await lap.ok('sync');
    for (const each of [desk, lap]) {
      assert.match(each.read('task.md'), /\nOne\.\nZwei\.\nThree\.\n$/);
      assert.equal(each.read('new.md'), 'One.\nTwo.\n');
      assert.deepEqual(await waiting(each), []);
    }
    assert.deepEqual((await desk.ok('conflicts')).items, []);
  });

  for (const isCommitted of [false, true]) {
    const state = isCommitted ? 'committed again' : 'not committed';
    it(`doubles nothing that stands in an edited file still, ${state}`, async () => {
      lap.write('old.txt', 'old\nlost\n');
      await edit(lap, 'Two.', 'Zwei.');
      await desk.ok('device', 'revoke', 'lap');
      lap.write('old.txt', 'old\nlost\ntyping\n');
      lap.write('task.md', lap.read('task.md').replace('One.', 'Eins.'));
      await joinAgain();
      if (isCommitted) await lap.ok('commit');
      await lap.ok('quarantine', 'adopt', '--all');
      assert.equal(lap.read('old.txt'), 'old\nlost\ntyping\n');
      assert.match(lap.read('task.md'), /\nEins\.\nZwei\.\nThree\.\n$/);
      await lap.ok('commit');
      await lap.ok('sync');
      for (const file of ['old.txt', 'task.md']) assert.equal(desk.read(file), lap.read(file));
    });
  }

  it('refuses what isn’t in quarantine, and does nothing where nothing is', async () => {
    const { commit } = await desk.ok('set', 'task.md', 'k=1');
    const codes = [];
    for (const line of [[commit], ['zzzzzzzz'], [], [commit, '--all'], ['--device', 'nobody']]) {
      codes.push((await desk.run('quarantine', 'adopt', ...line)).failure?.code);
    }
    assert.deepEqual(codes, ['invalid', 'not_found', 'usage', 'usage', 'not_found']);
    const nothing = await desk.ok('quarantine', 'adopt', '--all');
    assert.deepEqual([nothing.commit, nothing.adopted], [null, []]);
  });

  it('whoever comes back takes up his own work, and the others get it', async () => {
    lap.write('new.md', 'new\n');
    await lap.ok('commit');
    await desk.ok('device', 'revoke', 'lap');
    await joinAgain();
    assert.equal((await waiting(lap)).length, 1);
    await lap.ok('quarantine', 'adopt', '--all');
    assert.equal(lap.read('new.md'), 'new\n');
    await lap.ok('sync');
    assert.equal(desk.read('new.md'), 'new\n');
    assert.deepEqual(await waiting(), []);
  });

  it('leaves what the device has no right to change', async () => {
    lap.write('docs/b.txt', 'b\n');
    await lap.ok('commit');
    await lap.ok('set', 'task.md', 'status=doing');
    await revokeLap();
    const ticket = join(desk.root, 'docs');
    const bob = new Machine(desk.root, 'bob');
    await desk.ok(
      'invite',
      '--path',
      'docs',
      '--act',
      'write',
      '--via',
      desk.folder,
      '--out',
      ticket,
    );
    await bob.ok('join', ticket, bob.folder);
    const partly = await bob.run('quarantine', 'adopt', '--all');
    assert.deepEqual(
      [partly.exit, partly.result.adopted.length, partly.result.left.length],
      [3, 1, 1],
    );
    assert.equal(bob.read('docs/b.txt'), 'b\n');
    assert.equal((await waiting(bob)).length, 1);
    assert.equal((await bob.run('quarantine', 'adopt', '--all')).failure?.code, 'denied');
  });

  it('is told of where something gets into it: revoking, a sync, a bundle', async () => {
    const bob = new Machine(desk.root, 'bob');
    const ticket = join(desk.root, 'for bob');
    await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
    await bob.ok('join', ticket, bob.folder);
    await bob.ok('set', 'task.md', 'bob=1');
    await bob.ok('sync');
    const { commit: since } = await desk.ok('set', 'task.md', 'k=1');
    await lap.ok('set', 'task.md', 'status=doing');
    await lap.ok('sync');
    await bob.ok('sync');
    const revoked = await desk.run('device', 'revoke', 'lap', '--since', since);
    assert.equal(revoked.result.quarantined, 1);
    assert.match(revoked.text, /1 change in quarantine.*wn quarantine list/);
    assert.match((await bob.ok('sync')).note, /1 change in quarantine/);
    assert.equal((await bob.ok('sync')).note, undefined);
    await lap.ok('set', 'task.md', 'status=done');
    await lap.ok('bundle', join(desk.root, 'bundle'));
    assert.equal((await desk.ok('unbundle', join(desk.root, 'bundle'))).quarantined, 2);
    assert.equal((await desk.ok('device', 'revoke', 'bob')).quarantined, undefined);
  });

  it('adopts no file of which only a part is here', async () => {
    lap.write('large.bin', randomBytes(3_000_000));
    await lap.ok('commit', '--force');
    await desk.ok('device', 'revoke', 'lap');
    const bundle = join(desk.root, 'bundle');
    await lap.ok('bundle', bundle);
    const whole = readFileSync(bundle);
    writeFileSync(bundle, whole.subarray(0, whole.length / 2));
    assert.equal((await desk.run('unbundle', bundle)).failure?.code, 'damage');
    assert.equal((await waiting()).length, 1);
    assert.equal((await desk.run('quarantine', 'adopt', '--all')).failure?.code, 'not_found');
    writeFileSync(bundle, whole);
    await desk.ok('unbundle', bundle);
    await desk.ok('quarantine', 'adopt', '--all');
    assert.equal(desk.read('large.bin'), lap.read('large.bin'));
  });

  it('what no honest program writes keeps nothing else from being adopted', async () => {
    await edit(lap, 'Two.', 'Zwei.');
    await revokeLap();
    const location = repositoryLocationAt(desk.folder);
    assert.ok(location !== null);
    const context = memoryContext({ clock: nodeClock, env: { WN_HOME: desk.home } });
    const { replica } = await openRepositoryAt(context, location);
    const node = replica.view.entry('task.md')?.node ?? '';
    const member = await Member.of(new Device(lap.folder, 'lap'));
    const op = { op: 'field', node, path: ['status'], type: 0, arg: 'no argument' } as const;
    await ingestRuns(replica, [member.log().run([{ ops: [op] }])]);
    await replica.close();
    const { exit, result } = await desk.run('quarantine', 'adopt', '--all');
    assert.deepEqual([exit, result.adopted.length, result.notAdopted[0].field], [3, 2, 'status']);
    assert.match(desk.read('task.md'), /status: todo[^]*Zwei/);
  });
});
