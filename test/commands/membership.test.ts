/** A membership that has ended continues with a new ticket, in the existing copy. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfOne, workspaceOfTwo } from './machine.js';
import { sharedClock } from './clock.js';

const WEEK_MS = 7 * 86_400_000;

describe('a new ticket for a copy that is there', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'a\n', 'mine/m.md': 'm\n' }));
  });
  afterEach(() => dispose());

  /** Moves the clock so far that tickets with the usual term have ended. */
  function aWeekLater(): void {
    sharedClock(desk).aheadMs = WEEK_MS;
  }

  let tickets = 0;
  async function ticket(...wish: readonly string[]): Promise<string> {
    const file = join(desk.root, `ticket-${tickets++}`);
    await desk.ok('invite', '--via', desk.folder, '--out', file, ...wish);
    return file;
  }

  it('lets it go on, and what was committed before and not sent arrives', async () => {
    lap.write('before.md', 'before\n');
    await lap.ok('commit');
    aWeekLater();
    lap.write('after.md', 'after\n');
    const { exit, failure } = await lap.run('sync');
    assert.deepEqual([exit, failure?.hint?.includes('wn join TICKET')], [12, true]);
    assert.match((await lap.run('commit')).failure?.hint ?? '', /wn join TICKET/);

    // Without a folder, the command uses the one around it.
    const renewed = await lap.ok('join', await ticket('--expires', '0'));
    assert.deepEqual([renewed.path, renewed.expires], [lap.folder, null]);
    await lap.ok('sync', '--commit');
    assert.deepEqual([desk.read('before.md'), desk.read('after.md')], ['before\n', 'after\n']);
    assert.equal((await lap.ok('status', '--check')).clean, true);
    assert.equal((await lap.ok('fsck', '--full')).viewHash, (await desk.ok('fsck')).viewHash);
  });

  it('is not needed to fetch from its folder what it committed in time', async () => {
    lap.write('before.md', 'before\n');
    await lap.ok('commit');
    aWeekLater();
    await desk.ok('set', 'a.md', 'k=secret');
    await desk.ok('remote', 'add', 'lap', lap.folder);
    const { remotes, note } = await desk.ok('sync');
    assert.deepEqual([remotes[0].sent, remotes[0].received], [0, 1]);
    assert.match(note, /^lap: its device has no valid right .* nothing was sent/);
    assert.equal(desk.read('before.md'), 'before\n');
    assert.equal(lap.read('a.md'), 'a\n');
    assert.equal((await lap.run('show', 'a.md')).result.fields.k, undefined);
    const { exit, failure } = await desk.run('push');
    assert.deepEqual([exit, /wn bundle .*wn invite/.test(failure?.hint ?? '')], [12, true]);
  });

  it('does so where nothing was committed yet', async () => {
    aWeekLater();
    await lap.ok('join', await ticket(), lap.folder);
    lap.write('first.md', 'first\n');
    await lap.ok('sync', '--commit');
    assert.equal(desk.read('first.md'), 'first\n');
  });

  it('goes on where the same device has joined elsewhere', async () => {
    lap.write('before.md', 'before\n');
    await lap.ok('commit');
    aWeekLater();
    const other = join(desk.root, 'other');
    await lap.ok('join', await ticket(), other);
    writeFileSync(join(other, 'other.md'), 'other\n');
    await lap.ok('-C', other, 'sync', '--commit');
    await lap.ok('sync');
    assert.deepEqual([desk.read('before.md'), lap.read('other.md')], ['before\n', 'other\n']);
    await lap.ok('set', 'before.md', 'k=1');
  });

  it('leaves in force what was given before and gives more, while that lasts', async () => {
    const less = await ticket('--act', 'read', '--expires', '0');
    const { renewed, act } = await lap.ok('join', less, lap.folder);
    assert.deepEqual([renewed, act], [false, 'read,create,write,delete']);
    await lap.ok('set', 'a.md', 'k=1');
    aWeekLater();
    assert.equal((await lap.run('set', 'a.md', 'k=2')).exit, 12);
    // Commits under the former right still count.
    await lap.ok('sync');
    assert.match(desk.read('a.md'), /k: 1/);
  });

  it('says so where it gives less than what has ended', async () => {
    aWeekLater();
    const narrow = await ticket('--path', 'mine', '--expires', '0');
    const text = await lap.text('join', narrow, lap.folder);
    assert.equal(
      text,
      'renewed desk: it may read everything and create,write,delete below mine; go on with: wn sync\n',
    );
    await lap.ok('set', 'mine/m.md', 'k=1');
    assert.equal((await lap.run('set', 'a.md', 'k=1')).exit, 12);
  });

  it('lasts as long as the newest where two give the same', async () => {
    const { expires } = await lap.ok('join', await ticket('--expires', '0'), lap.folder);
    assert.equal(expires, null);
    aWeekLater();
    await lap.ok('set', 'a.md', 'k=1');
    await lap.ok('sync');
  });

  it('changes nothing with a damaged ticket, or one of another workspace or device', async () => {
    const config = readFileSync(join(lap.folder, '.wn/config'));
    const good = readFileSync(await ticket(), 'utf8');
    const damaged = join(desk.root, 'damaged');
    writeFileSync(damaged, good.slice(0, 100));
    assert.equal((await lap.run('join', damaged, lap.folder)).failure?.code, 'invalid_ticket');
    truncateSync(damaged, 129_000_000);
    const large = (await lap.run('join', damaged, lap.folder)).failure;
    assert.equal(large?.code, 'invalid_ticket');
    assert.match(large.message, /is too large to be a ticket/);

    const foreign = await workspaceOfOne({ 'x.md': 'x\n' });
    try {
      const theirs = join(foreign.desk.root, 'ticket');
      await foreign.desk.ok('invite', '--out', theirs);
      const { failure } = await lap.run('join', theirs, lap.folder);
      assert.match(failure?.message ?? '', /is a copy of another workspace/);
    } finally {
      foreign.dispose();
    }
    const third = new Machine(desk.root, 'third');
    const { failure } = await third.run('join', await ticket(), lap.folder);
    assert.match(failure?.message ?? '', /is another device’s copy/);
    assert.deepEqual(readFileSync(join(lap.folder, '.wn/config')), config);
    await lap.ok('set', 'a.md', 'k=1');
    await lap.ok('sync');
  });

  it('fills a copy in which nothing had arrived when its joining was cut off', async () => {
    for (const held of ['logs', 'index', 'remotes', 'tree']) {
      rmSync(join(lap.folder, '.wn', held), { recursive: true, force: true });
    }
    rmSync(join(lap.folder, 'a.md'));
    aWeekLater();
    await lap.ok('join', await ticket(), lap.folder);
    await lap.ok('pull');
    assert.equal(lap.read('a.md'), 'a\n');
  });
});

describe('a device that has just joined', () => {
  it('clones its own copy, and both go on', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'a\n' });
    try {
      const second = join(desk.root, 'second');
      await lap.ok('clone', lap.folder, second);
      assert.ok(existsSync(join(second, 'a.md')));
      writeFileSync(join(second, 'b.md'), 'b\n');
      await lap.ok('-C', second, 'remote', 'add', 'desk', desk.folder);
      await lap.ok('-C', second, 'sync', '--commit');
      assert.equal(desk.read('b.md'), 'b\n');
      await lap.ok('set', 'a.md', 'k=1');
      await lap.ok('sync');
    } finally {
      dispose();
    }
  });
});
