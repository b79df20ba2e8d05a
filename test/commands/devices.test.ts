/** Which devices a workspace knows, and what this one is called there. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Machine, workspaceOfTwo, type Json } from './machine.js';
import { sharedClock } from './clock.js';

const DAY_MS = 86_400_000;

describe('wn device', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'a\n', 'tasks/1.md': '1\n' }));
  });
  afterEach(() => dispose());

  async function named(machine: Machine, name: string): Promise<Json> {
    const { items } = await machine.ok('device', 'list');
    return items.find((item: Json) => item.name === name);
  }

  it('lists who is there, what each may do, who let it in and when it wrote', async () => {
    const { items, total, next } = await desk.ok('device', 'list');
    assert.deepEqual([total, next], [2, null]);
    const [own, other] = items;
    const { device } = await desk.ok('id');
    assert.deepEqual([own.name, own.device, own.self, own.by], ['desk', device, true, null]);
    assert.deepEqual([own.right.expires, own.right.path, own.right.valid], [null, '', true]);
    assert.deepEqual(
      [other.name, other.self, other.by, other.byName],
      ['lap', false, device, 'desk'],
    );
    assert.deepEqual(other.right.act, ['create', 'delete', 'read', 'write']);
    assert.ok(Date.parse(other.lastWriteAt) <= Date.parse(other.right.expires));
    assert.match(await desk.text('device', 'list'), /lap +write until .*let in by desk/);
  });

  it('knows its own right before it has committed, and pages', async () => {
    const first = await lap.ok('device', 'list', '--limit', '1');
    assert.deepEqual([first.items[0].name, first.items[0].right.valid], ['lap', true]);
    const rest = await lap.ok('device', 'list', '--after', first.next);
    assert.deepEqual([rest.items[0].name, rest.next], ['desk', null]);
  });

  it('says so where a right has ended', async () => {
    await lap.ok('set', 'a.md', 'k=1');
    await lap.ok('sync');
    sharedClock(desk).aheadMs = 8 * DAY_MS;
    const { right } = await named(desk, 'lap');
    assert.deepEqual([right.valid, right.why], [false, 'The capability has expired.']);
    assert.match(await desk.text('device', 'list'), /lap .*\(expired\)/);
  });

  it('shows the folder of a right where it is now', async () => {
    const ticket = join(desk.root, 'narrow');
    await desk.ok('invite', '--path', 'tasks', '--via', desk.folder, '--out', ticket);
    const third = new Machine(desk.root, 'third');
    await third.ok('join', ticket, third.folder);
    await third.ok('set', 'tasks/1.md', 'k=1');
    await third.ok('sync');
    await desk.ok('mv', 'tasks', 'work');
    assert.equal((await named(desk, 'third')).right.path, 'work');
  });

  it('renames this device for all, also before its first commit, and a new ticket leaves that', async () => {
    assert.equal((await lap.ok('device', 'rename', 'road')).before, 'lap');
    await lap.ok('sync');
    assert.ok(await named(desk, 'road'));
    const ticket = join(desk.root, 'again');
    await desk.ok('invite', '--expires', '0', '--out', ticket);
    await lap.ok('join', ticket, lap.folder);
    await lap.ok('sync');
    assert.equal((await named(desk, 'road')).right.expires, null);
    assert.equal((await lap.ok('log', '--author', 'road')).total > 0, true);
  });

  it('refuses what is no name, and changes nothing for the same', async () => {
    for (const name of ['', ' ', 'a\nb', 'x'.repeat(256), 'did:key:z6Mk']) {
      assert.equal((await desk.run('device', 'rename', name)).failure?.code, 'invalid', name);
    }
    const { total } = await desk.ok('log');
    assert.match(await desk.text('device', 'rename', 'desk'), /already/);
    assert.equal((await desk.ok('log')).total, total);
  });
});
