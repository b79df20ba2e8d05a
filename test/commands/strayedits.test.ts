/** Edits that a device has no right to commit are named and left out. Everything else goes on. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Machine, workspaceOfOne, type Json } from './machine.js';
import { sharedClock } from './clock.js';

const DAY_MS = 86_400_000;

describe('an edit that this device may not commit', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    const files = { 'a.md': 'a\n', 'my notes.md': 'n\n', 'gone.md': 'g\n', 'mine/m.md': 'm\n' };
    ({ desk, dispose } = await workspaceOfOne(files));
    lap = new Machine(desk.root, 'lap');
  });
  afterEach(() => dispose());

  async function joins(...wish: readonly string[]): Promise<void> {
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--via', desk.folder, '--out', ticket, ...wish);
    await lap.ok('join', ticket, lap.folder);
  }

  /** The command in a reason, as words. */
  function commandIn(why: string, name: string): readonly string[] {
    const line = new RegExp(`wn (${name}.*?)(;|$)`).exec(why)?.[1] ?? '';
    return (line.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replaceAll("'", ''));
  }

  for (const command of ['sync --commit', 'schedule run --commit']) {
    it(`keeps a reader’s wn ${command} from nothing else`, async () => {
      await joins('--act', 'read');
      lap.write('a.md', 'a, by mistake\n');
      await desk.ok('new', 'news.md');
      const { exit, result } = await lap.run(...command.split(' '));
      assert.deepEqual([exit, result.refused.length], [3, 1]);
      assert.equal(lap.has('news.md'), true);
      assert.equal(lap.read('a.md'), 'a, by mistake\n');
      assert.equal(desk.read('a.md'), 'a\n');
    });
  }

  it('is dropped as its reason says, whatever the file is called', async () => {
    await joins('--act', 'read');
    lap.write('my notes.md', 'mine\n');
    lap.remove('gone.md');
    const { failure } = await lap.run('commit');
    assert.equal(failure?.code, 'denied');
    const { denied } = await lap.ok('status');
    assert.equal(denied.length, 2);
    assert.deepEqual(denied, failure.details['refused']);
    for (const { why } of denied as readonly { why: string }[])
      await lap.ok(...commandIn(why, 'restore'));
    assert.deepEqual([lap.read('my notes.md'), lap.read('gone.md')], ['n\n', 'g\n']);
    assert.equal((await lap.ok('status')).clean, true);
  });

  it('is dropped as wn sync says where others have changed the same file', async () => {
    await joins('--act', 'read');
    lap.remove('gone.md');
    lap.write('a.md', 'a, by mistake\n');
    desk.write('gone.md', 'g, changed\n');
    desk.remove('a.md');
    await desk.ok('commit');
    const { text, exit } = await lap.run('sync');
    assert.equal(exit, 3);
    assert.match(text, /a\.md was deleted elsewhere.*delete it here, too/);
    lap.remove('a.md');
    await lap.ok(
      ...commandIn(/gone\.md was changed elsewhere, .*/.exec(text)?.[0] ?? '', 'restore'),
    );
    assert.equal(lap.read('gone.md'), 'g, changed\n');
    assert.equal((await lap.ok('status')).clean, true);
  });

  it('is taken once the right is there that its reason has him ask for', async () => {
    await joins('--act', 'read');
    lap.write('a.md', 'a, meant\n');
    const { result } = await lap.run('sync', '--commit');
    const { request } = await lap.ok(...commandIn(result.refused[0].why, 'request'));
    await desk.ok('cap', 'grant', request);
    await lap.ok('sync', '--commit');
    assert.equal(desk.read('a.md'), 'a, meant\n');
  });

  it('after its right has ended goes out by the first scheduled run that finds a new one', async () => {
    await joins('--expires', '1d');
    sharedClock(desk).aheadMs = 2 * DAY_MS;
    lap.write('a.md', 'a, late\n');
    const { request } = await lap.ok('request');
    await desk.ok('cap', 'grant', request);
    await lap.ok('schedule', 'run', '--commit');
    assert.equal(desk.read('a.md'), 'a, late\n');
  });

  it('doesn’t keep a device from leaving', async () => {
    await joins('--path', 'mine');
    lap.write('a.md', 'a, by mistake\n');
    lap.write('mine/m.md', 'm, meant\n');
    assert.match(
      (await lap.run('leave')).failure?.message ?? '',
      /^1 change would stay uncommitted/,
    );
    assert.equal((await lap.run('commit')).exit, 3);
    await lap.ok('leave');
  });

  it('doesn’t keep one back that may add files and not change them', async () => {
    await joins('--act', 'read,create');
    lap.write('a.md', 'a, by mistake\n');
    lap.write('inbox/empty.md', '');
    assert.equal((await lap.run('sync', '--commit')).exit, 3);
    assert.deepEqual([desk.has('inbox/empty.md'), desk.read('a.md')], [true, 'a\n']);
  });
});

describe('a device that is refused', function () {
  it('learns so from wn status, until it is let in again', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    try {
      const ticket = join(desk.root, 'ticket');
      await desk.ok('invite', '--via', desk.folder, '--out', ticket);
      const lap = new Machine(desk.root, 'lap');
      await lap.ok('join', ticket, lap.folder);
      await desk.ok('device', 'revoke', 'lap');
      const refusals = async (): Promise<readonly boolean[]> =>
        (await lap.ok('status')).remotes.map((remote: Json) => 'refusedAt' in remote);
      assert.equal((await lap.run('sync')).exit, 12);
      assert.deepEqual(await refusals(), [true]);
      assert.match(await lap.text('status'), /origin: refuses this device since .*wn request/);
      assert.equal((await lap.run('status', '--check')).exit, 4);
      const { request } = await lap.ok('request');
      await desk.ok('cap', 'grant', request);
      await lap.ok('sync');
      assert.deepEqual(await refusals(), [false]);
    } finally {
      dispose();
    }
  });
});
