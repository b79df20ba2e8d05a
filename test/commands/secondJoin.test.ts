/** `wn join` in a folder that is a copy already. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne } from './machine.js';

describe('a second wn join', () => {
  let desk: Machine;
  let lap: Machine;
  let ticket: string;
  let dispose = (): void => undefined;

  const urls = async (): Promise<string[]> =>
    (await lap.ok('remote', 'list')).items.map(({ url }) => url);

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'One.\n\nTwo.\n' }));
    ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--via', desk.folder, '--out', ticket);
    lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder);
    await desk.ok('tag', 'live');
    desk.write('a.md', 'One, from the desk.\n\nTwo.\n');
    await desk.ok('commit');
  });
  afterEach(() => dispose());

  it('brings the current files, and keeps edits and unsent commits here', async () => {
    lap.write('unsent.md', 'Unsent.\n');
    await lap.ok('commit');
    lap.write('a.md', 'One.\n\nTwo, from the lap.\n');
    assert.ok((await lap.ok('join', ticket, '.')).commits > 0);
    assert.equal(lap.read('a.md'), 'One, from the desk.\n\nTwo, from the lap.\n');
    assert.ok(!desk.has('unsent.md'));
    await lap.ok('sync');
    assert.deepEqual([desk.has('unsent.md'), desk.read('a.md').includes('lap')], [true, false]);
  });

  it('names the files that the next commit would delete', async () => {
    lap.remove('a.md');
    const { exit, notices } = await lap.run('join', ticket, '.');
    assert.equal(exit, 0);
    assert.match(notices, /next commit deletes .*: a\.md; to keep a file: wn restore PATH/);
  });

  it('exits with 3 if no address answers', async () => {
    renameSync(desk.folder, `${desk.folder}-away`);
    const { renewed, gaps } = await lap.partly('join', ticket, '.');
    assert.equal(typeof renewed, 'boolean');
    assert.match(gaps[0].message, /may be out of date, because nothing was fetched/);
  });

  it('fetches from a new address, which becomes a remote', async () => {
    const moved = `${desk.folder}-moved`;
    renameSync(desk.folder, moved);
    await lap.ok('join', ticket, '.', '--via', moved);
    assert.match(lap.read('a.md'), /from the desk/);
    assert.deepEqual(await urls(), [desk.folder, moved]);
  });

  it('uses the copy’s remotes if the ticket’s address is away, and doesn’t add that one', async () => {
    const other = join(desk.root, 'other');
    await desk.ok('clone', '.', other);
    await desk.ok('invite', '--via', other, '--out', `${ticket}2`);
    renameSync(other, `${other}-away`);
    await lap.ok('join', `${ticket}2`, '.');
    assert.match(lap.read('a.md'), /from the desk/);
    assert.deepEqual(await urls(), [desk.folder]);
  });

  it('fetches from a storage that the copy didn’t know, and syncs there', async () => {
    const drive = join(desk.root, 'drive');
    mkdirSync(drive);
    await desk.ok('remote', 'add', 'drive', `file:${drive}`);
    await desk.ok('sync');
    await desk.ok('invite', '--via', `file:${drive}`, '--out', `${ticket}2`);
    await lap.ok('remote', 'remove', 'origin');
    await lap.ok('join', `${ticket}2`, '.');
    assert.match(lap.read('a.md'), /from the desk/);
    lap.write('b.md', 'B.\n');
    await lap.ok('sync', '--commit');
    await desk.ok('sync');
    assert.equal(desk.read('b.md'), 'B.\n');
  });

  it('with a tag never writes the newer version', async () => {
    await lap.ok('pull');
    await desk.ok('tag', '--force', 'live');
    desk.write('a.md', 'Not released.\n');
    await desk.ok('commit');
    const before = statSync(join(lap.folder, 'a.md')).ctimeMs;
    await lap.ok('join', ticket, '.', '--config', 'receive.tag=live');
    assert.match(lap.read('a.md'), /from the desk/);
    assert.equal(statSync(join(lap.folder, 'a.md')).ctimeMs, before);
  });

  it('is refused after a revocation', async () => {
    const { device } = (await desk.ok('device', 'list')).items.find(({ name }) => name === 'lap');
    await desk.ok('device', 'revoke', device);
    assert.equal((await lap.run('join', ticket, '.')).exit, 12);
  });
});
