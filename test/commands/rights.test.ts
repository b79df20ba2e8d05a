/** A device with several tickets: every check counts each right where it reaches. */
import assert from 'node:assert/strict';
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryLocationAt } from '../../src/app/workspace/location.js';
import { openRepositoryAt } from '../../src/app/workspace/repository.js';
import { OP_GROUP_OPS_TARGET } from '../../src/core/limits.js';
import { mayConnectAsMember } from '../../src/app/group/membership.js';
import { nodeClock } from '../../src/node/clock.js';
import { nodeAt } from '../../src/tree/commit/workCopy.js';
import { memoryContext } from '../cli/memory.js';
import { Machine, workspaceOfOne, type Json } from './machine.js';
import { sharedClock } from './clock.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';

describe('a device with several rights', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    const files = { 'tasks/1.md': TASK, 'docs/1.md': TASK, 'other/1.md': TASK };
    ({ desk, dispose } = await workspaceOfOne(files));
    lap = new Machine(desk.root, 'lap');
  });
  afterEach(() => dispose());

  let tickets = 0;
  async function takes(...wish: readonly string[]): Promise<string> {
    const file = join(desk.root, `ticket-${tickets++}`);
    await desk.ok('invite', '--via', desk.folder, '--out', file, ...wish);
    return lap.text('join', file, lap.folder);
  }

  async function refused(...line: readonly string[]): Promise<void> {
    assert.equal((await lap.run(...line)).failure?.code, 'denied', line.join(' '));
  }

  async function leftOut(): Promise<readonly string[]> {
    const { failure, result } = await lap.run('commit');
    assert.equal(failure?.code, 'partly');
    return (result.refused as { path: string }[]).map(({ path }) => path);
  }

  it('reads all, and writes below a folder that a second ticket opens', async () => {
    await takes('--act', 'read', '--expires', '0');
    await refused('set', 'tasks/1.md', 'k=1');
    assert.equal(
      await takes('--act', 'write', '--path', 'tasks', '--expires', '0'),
      'renewed desk: it may read everything and create,write,delete below tasks; go on with: wn sync\n' +
        'as before it may read\n',
    );
    await lap.ok('set', 'tasks/1.md', 'k=1');
    await refused('set', 'docs/1.md', 'k=1');
    await lap.ok('sync');
    assert.match(desk.read('tasks/1.md'), /k: 1/);
  });

  it('writes in two folders at once, and nowhere else', async () => {
    await takes('--path', 'tasks');
    await takes('--path', 'docs');
    for (const path of ['tasks/1.md', 'tasks/new/2.md', 'docs/1.md', 'docs/new/2.md']) {
      lap.write(path, `${TASK}${path}\n`);
    }
    lap.write('other/1.md', `${TASK}mine\n`);
    assert.equal((await lap.run('commit', '-m', 'both')).failure?.code, 'partly');
    lap.write('other/1.md', TASK);
    assert.equal((await lap.ok('log', '--limit', '1')).items[0].msg, 'both');
    await lap.ok('undo');
    assert.deepEqual([lap.has('tasks/new/2.md'), lap.has('docs/new/2.md')], [false, false]);
    await lap.ok('redo');
    await lap.ok('mv', 'tasks/new/2.md', 'tasks/2.md');
    await refused('mv', 'tasks/2.md', 'docs/3.md');
    await lap.ok('sync');
    assert.match(desk.read('tasks/2.md'), /tasks\/new/);
    assert.match(desk.read('docs/new/2.md'), /docs\/new/);
    assert.equal((await lap.ok('fsck', '--full')).viewHash, (await desk.ok('fsck')).viewHash);
  });

  it('has left out what it may only read, and isn’t sent there for tasks', async () => {
    await takes('--act', 'read');
    await takes('--act', 'write,strong', '--path', 'tasks');
    const ready = (await lap.ok('list', 'ready')).items as { path: string }[];
    assert.deepEqual(
      ready.map(({ path }) => path),
      ['tasks/1.md'],
    );
    for (const path of ['tasks/1.md', 'docs/1.md']) lap.write(path, `${TASK}more\n`);
    assert.deepEqual(await leftOut(), ['docs/1.md']);
    await lap.ok('sync');
    assert.match(desk.read('tasks/1.md'), /more/);
  });

  it('has left out a move that takes two of them at once', async () => {
    await takes('--path', 'tasks');
    await takes('--path', 'docs');
    lap.write('tasks/2.md', 'two\n');
    renameSync(join(lap.folder, 'tasks/1.md'), join(lap.folder, 'docs/moved.md'));
    assert.deepEqual(await leftOut(), ['docs/moved.md']);
    await lap.ok('sync');
    assert.deepEqual([desk.has('tasks/2.md'), desk.has('tasks/1.md')], [true, true]);
  });

  it('uses what a second copy was given beside what it had', async () => {
    await takes('--path', 'tasks');
    await lap.ok('set', 'tasks/1.md', 'k=1');
    await lap.ok('sync');
    const ticket = join(desk.root, 'second');
    await desk.ok('invite', '--via', desk.folder, '--out', ticket, '--path', 'docs');
    const copy = join(desk.root, 'copy');
    await lap.ok('join', ticket, copy);
    for (const path of ['tasks/1.md', 'docs/1.md']) writeFileSync(join(copy, path), 'mine\n');
    await lap.ok('-C', copy, 'sync', '--commit');
    assert.deepEqual([desk.read('tasks/1.md'), desk.read('docs/1.md')], ['mine\n', 'mine\n']);
  });

  it('leaves nothing of a change in a batch that none of them allows to its end', async () => {
    await takes('--path', 'tasks');
    await takes('--path', 'docs');
    const location = repositoryLocationAt(lap.folder);
    assert(location !== null);
    const context = memoryContext({ clock: nodeClock, env: { WN_HOME: lap.home } });
    const { own, replica } = await openRepositoryAt({ ...context, inBatch: true }, location);
    try {
      const made = async (...folders: string[]): Promise<void> => {
        await own.change(null, (draft) => {
          for (const folder of folders) draft.create(nodeAt(replica, folder), 'made', 'folder');
        });
      };
      await made('tasks');
      await assert.rejects(made('docs', 'tasks', 'other'), /doesn’t reach so far/);
      await own.flushGroup();
      assert.equal(replica.view.entry('docs/made'), null);
    } finally {
      await replica.close();
    }
  });

  it('gives up all of them when it leaves, whether one covers the other or has expired', async () => {
    await takes('--expires', '1d');
    await takes('--expires', '7d');
    await takes('--expires', '30d');
    sharedClock(desk).aheadMs = 2 * 86_400_000;
    await lap.ok('leave');
    await refused('set', 'tasks/1.md', 'k=1');
    const { items } = await desk.ok('cap', 'list');
    const own = items.filter(({ deviceName }: Json) => deviceName === 'lap');
    assert.deepEqual(
      own.map(({ valid }: Json) => valid),
      [false, false, false],
    );
  });

  it('ends at once what it gave somebody under each of them', async () => {
    const bob = new Machine(desk.root, 'bob');
    for (const folder of ['tasks', 'docs']) {
      await takes('--path', folder, '--act', 'write,delegate');
      const ticket = join(desk.root, `bob-${folder}`);
      await lap.ok('invite', '--path', folder, '--via', desk.folder, '--out', ticket);
      await bob.ok('join', ticket, bob.folder);
    }
    await bob.ok('sync');
    await lap.ok('sync');
    const { revoked } = await lap.ok('device', 'revoke', 'bob');
    assert.equal(revoked.filter(({ kind }: Json) => kind === 'device').length, 2);
    await lap.ok('sync');
    assert.equal((await bob.run('sync')).failure?.code, 'denied');
  });

  it('claims and commits strongly where one of them lets it', async () => {
    await takes('--act', 'write');
    await takes('--act', 'write,strong', '--path', 'tasks');
    await takes('--act', 'write,strong', '--path', 'docs');
    const { path, token } = await lap.ok('claim', '--next', 'status=todo');
    assert.match(path, /^(docs|tasks)\/1\.md$/);
    await lap.ok('release', '--token', String(token));
    for (const at of ['tasks/1.md', 'docs/1.md']) await lap.ok('claim', at);
    await refused('claim', 'other/1.md');
    for (const folder of ['docs', 'tasks']) lap.write(`${folder}/2.md`, 'strong\n');
    const { failure } = await lap.run('commit', '--strong');
    assert.match(failure?.message ?? '', /no single right of this device/);
    assert.match(failure?.hint ?? '', /separately: (docs|tasks)\/2\.md/);
    await lap.ok('commit', 'docs', '--strong');
    await lap.ok('commit', '--strong');
  });

  it('releases what others have claimed where one of them makes it an admin', async () => {
    await takes('--act', 'write,strong');
    await takes('--act', 'write,strong,admin', '--path', 'tasks');
    const [task, doc] = [await desk.ok('claim', 'tasks/1.md'), await desk.ok('claim', 'docs/1.md')];
    await lap.ok('release', '--token', String(task.token));
    assert.notEqual((await lap.run('release', '--token', String(doc.token))).exit, 0);
  });

  it('calls the group as a voter only with that right everywhere', async () => {
    await takes('--act', 'read');
    await takes('--act', 'read,vote', '--path', 'docs');
    const location = repositoryLocationAt(lap.folder);
    assert(location !== null);
    const context = memoryContext({ clock: nodeClock, env: { WN_HOME: lap.home } });
    const { replica } = await openRepositoryAt(context, location);
    try {
      const caller = { id: 2, device: replica.device, seat: '', address: '' };
      assert.equal(mayConnectAsMember(replica, [], 2, caller), false);
      await takes('--act', 'read,vote');
      replica.catchUp();
      assert.equal(mayConnectAsMember(replica, [], 2, caller), true);
    } finally {
      await replica.close();
    }
  });

  it('is told that a folder limits changes, not reading', async () => {
    const ticket = join(desk.root, 'limited');
    const invite = ['invite', '--path', 'docs', '--via', desk.folder];
    const { notices } = await desk.run(...invite, '--act', 'read', '--out', ticket);
    assert.match(notices, /can read the whole workspace; --path limits only changes/);
    await lap.ok('join', ticket, lap.folder);
    assert.equal(lap.read('other/1.md'), TASK);
    assert.match(await lap.text('join', ticket, lap.folder), /: it may read everything until /);
    assert.doesNotMatch((await desk.run(...invite, '--act', 'strong')).notices, /can read/);
  });

  it('goes by the one that lasts longest, whatever others it has', async () => {
    await takes('--act', 'read,create', '--expires', '7d');
    await takes('--act', 'read,delete');
    assert.match(await takes('--act', 'read,create', '--expires', '30d'), /^renewed /);
  });

  it('keeps the stronger of two that last differently', async () => {
    await takes('--act', 'write,strong', '--expires', '7d');
    const text = await takes('--act', 'write', '--expires', '30d');
    assert.match(text, /^the earlier right stays valid for desk: it may .*strong until /);
    await lap.ok('claim', 'tasks/1.md');
  });
});

describe('the first commit of a device that has joined', () => {
  it('may be too large for one group', async () => {
    const { desk, dispose } = await workspaceOfOne({});
    try {
      const ticket = join(desk.root, 'ticket');
      await desk.ok('invite', '--via', desk.folder, '--out', ticket);
      const lap = new Machine(desk.root, 'lap');
      await lap.ok('join', ticket, lap.folder);
      for (let at = 0; at <= OP_GROUP_OPS_TARGET / 2; at++) lap.write(`${at}.md`, `${at}\n`);
      await lap.ok('sync', '--commit');
      assert.equal(desk.read('7.md'), '7\n');
    } finally {
      dispose();
    }
  });
});
