/** Devices that may only read are known from the day they join, and can be shut out. */
import assert from 'node:assert/strict';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expectFollowed } from './followHints.js';
import { Machine, workspaceOfOne, type Json } from './machine.js';
import { copyFolder } from '../conform/tempdir.js';

describe('a device that may only read', function () {
  let desk: Machine;
  let reader: Machine;
  let ticket: string;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n', 'b.md': 'b\n' }));
    ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'read', '--via', desk.folder, '--out', ticket);
    reader = new Machine(desk.root, 'reader');
  });
  afterEach(() => dispose());

  async function listed(): Promise<readonly string[]> {
    const { items } = await desk.ok('device', 'list');
    return items.map(({ name, right }: Json) => `${name}: ${right.act.join()}`).slice(1);
  }

  async function ticketCap(): Promise<string> {
    const { items } = await desk.ok('cap', 'list');
    return items.find(({ kind }: Json) => kind === 'ticket').cap;
  }

  it('is told to move its own file away where another one has arrived', async () => {
    await reader.ok('join', ticket, reader.folder);
    for (const path of ['new.md', 'dir', 'file/in.md']) reader.write(path, 'mine\n');
    for (const path of ['new.md', 'dir/in.md', 'file']) desk.write(path, 'theirs\n');
    await desk.ok('commit');
    const { text, exit } = await reader.run('sync');
    assert.equal(exit, 3);
    assert.doesNotMatch(text, /wn commit/);
    for (const path of ['new.md', 'dir', 'file']) {
      assert.ok(text.includes(`move ${path} away, then run wn pull`), text);
      renameSync(join(reader.folder, path), join(desk.root, path));
    }
    assert.deepEqual((await reader.ok('pull')).waiting, []);
    assert.equal(reader.read('new.md'), 'theirs\n');
  });

  it('is told to drop an edit that doesn’t merge with what has arrived', async () => {
    desk.write('raw.bin', '\0first');
    await desk.ok('commit');
    await reader.ok('join', ticket, reader.folder);
    reader.write('raw.bin', '\0mine');
    desk.write('raw.bin', '\0theirs');
    await desk.ok('commit');
    await expectFollowed(reader, [['sync', 'restore raw.bin --at @']]);
    assert.equal(reader.read('raw.bin'), '\0theirs');
  });

  it('is told how to get the right to invite others', async () => {
    await reader.ok('join', ticket, reader.folder);
    const line = 'invite --act read --out ../next';
    assert.doesNotMatch((await reader.run(...line.split(' '))).failure?.hint ?? '', /ask for less/);
    const invited = async (): Promise<void> => {
      await desk.ok('invite', '--act', 'read,delegate', '--via', desk.folder, '--out', '../more');
      await reader.ok('join', '../more');
    };
    await expectFollowed(reader, [
      [line, /wn invite --act read,delegate.*wn join TICKET/, invited],
    ]);
    const more = 'invite --act write --out ../wider';
    await expectFollowed(reader, [[more, /ask for less/, 'invite --act read --out ../less']]);
  });

  it('is in the list as soon as it has joined, and can be revoked', async () => {
    await reader.ok('join', ticket, reader.folder);
    assert.deepEqual(await listed(), ['reader: read']);
    await desk.ok('device', 'revoke', 'reader');
    await desk.ok('new', 'secret.md');
    assert.equal((await reader.run('sync')).failure?.code, 'denied');
    assert.equal(reader.has('secret.md'), false);
  });

  it('stays when the ticket ends that it joined with; nobody else joins with it', async () => {
    await reader.ok('join', ticket, reader.folder);
    await desk.ok('cap', 'revoke', await ticketCap());
    await desk.ok('new', 'news.md');
    await reader.ok('sync');
    assert.equal(reader.has('news.md'), true);
    const late = new Machine(desk.root, 'late');
    assert.equal((await late.run('join', ticket, late.folder)).failure?.code, 'denied');
  });

  /** Joins like a changed program, or one from before devices announced that they had joined. */
  async function joinUnseen(): Promise<void> {
    const before = join(desk.root, 'before');
    copyFolder(desk.folder, before);
    await reader.ok('join', ticket, reader.folder);
    rmSync(desk.folder, { recursive: true });
    copyFolder(before, desk.folder);
    const { device } = JSON.parse(reader.read('.wn/config'));
    for (const own of [`logs/${device}`, 'place', 'index', 'remotes']) reader.remove(`.wn/${own}`);
    assert.deepEqual(await listed(), []);
  }

  it('is known after its next sync where an earlier version had it join unseen', async () => {
    await joinUnseen();
    await reader.ok('sync');
    assert.deepEqual(await listed(), ['reader: read']);
  });

  it('ends with its ticket where it has hidden', async () => {
    await joinUnseen();
    await desk.ok('cap', 'revoke', await ticketCap());
    assert.equal((await reader.run('pull')).failure?.code, 'denied');
  });
});
