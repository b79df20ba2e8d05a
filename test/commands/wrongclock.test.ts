/** Commits made while a clock was ahead: they wait for their time, and for nothing else. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { WnError } from '../../src/core/errors.js';
import { CLOCK_DRIFT_MAX_MS } from '../../src/core/limits.js';
import { nodeClock } from '../../src/node/clock.js';
import { advertisedLogHeads, ingestRuns, runsMissingFromPeer } from '../../src/repo/runs.js';
import { SharedReplica } from '../../src/sync/shared.js';
import { World } from '../simulation/world.js';
import { eventually } from '../support/anchor.js';
import { Machine, workspaceOfOne, workspaceOfTwo } from './machine.js';
import { sharedClock } from './clock.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';

const HOUR_MS = 3_600_000;

describe('a workspace that was made while the clock was ahead', function () {
  it('says so at join, sync and commit, and both ways out work', async () => {
    const desk = new Machine(tempFolder(), 'desk');
    try {
      desk.write('a.md', 'a\n');
      await sharedClock(desk).whileAhead(3 * HOUR_MS, async () => {
        await desk.ok('init');
        await desk.ok('commit', '-m', 'import');
      });
      const ticket = join(desk.root, 'ticket');
      const invite = ['invite', '--act', 'write', '--via', desk.folder, '--out', ticket];
      await sharedClock(desk).whileAhead(3 * HOUR_MS, () => desk.ok(...invite));
      const lap = new Machine(desk.root, 'lap');
      const told = /but the workspace was made at .*wait until .*run wn init --fresh there/;
      for (const line of [['join', ticket, lap.folder], ['sync']]) {
        const { exit, failure } = await lap.run(...line);
        assert.equal(exit, 3);
        assert.match(failure?.message ?? '', told);
      }
      assert.match(await lap.text('status'), told);
      for (const machine of [desk, lap]) {
        machine.write(`${machine.name}.md`, 'new\n');
        const { failure } = await machine.run('commit');
        assert.equal(failure?.code, 'clock');
        assert.match(`${failure.message} ${failure.hint}`, told);
        const untilMs = Date.parse(String(failure.details?.['until']));
        await sharedClock(desk).whileAhead(untilMs - Date.now() + 1, () =>
          machine.ok(machine === lap ? 'sync' : 'commit', '-m', 'later'),
        );
      }
      assert.deepEqual([lap.read('a.md'), desk.read('lap.md')], ['a\n', 'new\n']);

      await desk.ok('init', '--fresh');
      assert.notEqual((await desk.ok('commit')).commit, null);
    } finally {
      removeFolder(desk.root);
    }
  });
});

describe('a lease that began after a clock was ahead', function () {
  const task = '---\nstatus: todo\n---\n';

  async function expectReady(other: string, earlyMs: number, total: number): Promise<void> {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': task, 'b.md': other });
    try {
      await sharedClock(desk).whileAhead(3 * HOUR_MS, async () => {
        await desk.ok('claim', 'b.md');
        await desk.ok('release', 'b.md');
      });
      await desk.ok('claim', 'a.md', '--for', '1s');
      const { until } = (await desk.ok('show', 'a.md')).claim;
      // The wall clock stands still this long before the end that the stamp suggests.
      sharedClock(desk).stoppedAtMs = Date.parse(until) - earlyMs;
      await eventually('it is ready', async () => (await desk.ok('list', 'ready')).total === total);
    } finally {
      dispose();
    }
  }

  it('is seen to end beside other ready tasks', () => expectReady(task, HOUR_MS, 2));
  it('is seen to end once its stamp is in the past', () => expectReady('b\n', 500, 1));
});

describe('what was committed while a clock was ahead', function () {
  it('is handed on once its time has come, though nobody brings anything', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    try {
      const ticket = join(desk.root, 'ticket-2');
      await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
      const tab = new Machine(desk.root, 'tab');
      await tab.ok('join', ticket, tab.folder);
      lap.write('a.md', 'later\n');
      await sharedClock(desk).whileAhead(HOUR_MS, () => lap.ok('commit'));
      await lap.partly('sync');
      assert.equal(desk.read('a.md'), 'one\n');
      await sharedClock(desk).whileAhead(2 * HOUR_MS, () => tab.ok('pull'));
      assert.equal(tab.read('a.md'), 'later\n');
    } finally {
      dispose();
    }
  });

  it('keeps nobody else from committing, and is told with what to do', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n\ntwo\n', 'c.md': 'c\n' });
    try {
      lap.write('a.md', 'one lap\n\ntwo\n');
      lap.write('b.md', 'b\n');
      lap.remove('c.md');
      const { result } = await sharedClock(desk).whileAhead(3 * HOUR_MS, () =>
        lap.run('sync', '-m', 'ahead'),
      );
      assert.match(
        result.note,
        /^this clock is 3 hours ahead of that of origin: .*: wn commit && wn sync$/,
      );
      assert.equal(desk.read('a.md'), 'one lap\n\ntwo\n', 'it wrote with its own clock');

      desk.write('a.md', 'one lap\n\ntwo desk\n');
      desk.write('d.md', 'd\n');
      assert.notEqual((await desk.ok('commit', '-m', 'right')).commit, null);
      assert.deepEqual([desk.has('b.md'), desk.read('c.md')], [false, 'c\n']);
      const { early } = await desk.ok('status');
      assert.match(early[0], /^1 commit of lap will count only from .* on, by this clock/);
      assert.equal((await desk.ok('log')).items[0].msg, 'right');
    } finally {
      dispose();
    }
  });

  it('is made again once the clock is right, and counts once when its time comes', async () => {
    const files = { 'a.md': 'one\n', 'c.md': 'c\n', 'm.md': 'm\n', 't.md': '---\ns: 1\n---\n' };
    const { desk, lap, dispose } = await workspaceOfTwo(files);
    try {
      await sharedClock(desk).whileAhead(3 * HOUR_MS, async () => {
        lap.write('a.md', 'one\ntwo\n');
        lap.write('b.md', 'b\n');
        await lap.ok('commit', '-m', 'first');
        lap.write('a.md', 'one\ntwo\nthree\n');
        lap.remove('c.md');
        await lap.ok('commit', '-m', 'second');
        await lap.ok('mv', 'm.md', 'moved.md');
        await lap.ok('set', 't.md', 's=2');
        await lap.ok('sync');
      });
      lap.write('b.md', 'b\nmore\n');
      const { remade } = await lap.ok('commit', '-m', 'right');
      assert.equal(remade, 4);
      const { items } = await lap.ok('log');
      const messages = items.map((one: { msg: string | null }) => one.msg);
      assert.deepEqual(messages.slice(0, 5), ['right', null, null, 'second', 'first']);
      await lap.ok('sync');
      const shows = (machine: Machine): void => {
        assert.equal(machine.read('a.md'), 'one\ntwo\nthree\n');
        assert.equal(machine.read('b.md'), 'b\nmore\n');
        assert.deepEqual([machine.has('c.md'), machine.has('m.md')], [false, false]);
        assert.equal(machine.read('moved.md'), 'm\n');
        assert.equal(machine.read('t.md'), '---\ns: 2\n---\n');
      };
      shows(desk);
      shows(lap);
      const status = await desk.ok('status');
      assert.deepEqual([status.pending, status.early], [0, undefined]);
      await sharedClock(desk).whileAhead(4 * HOUR_MS, async () => {
        await lap.ok('sync');
        await lap.ok('sync');
        assert.equal((await desk.ok('status')).conflicts, 0);
      });
      shows(desk);
      shows(lap);
    } finally {
      dispose();
    }
  });

  it('is made again as often as the clock goes wrong, whatever it rested on', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    try {
      lap.write('b.md', 'b\n');
      await sharedClock(desk).whileAhead(HOUR_MS, () => lap.ok('sync', '-m', 'first'));
      await lap.ok('commit');
      // By then the first one counts, too, and both are united.
      lap.write('b.md', 'b\nmore\n');
      await sharedClock(desk).whileAhead(2 * HOUR_MS, () => lap.ok('commit', '-m', 'second'));
      assert.equal((await lap.ok('commit')).remade > 0, true);
      await lap.ok('sync');
      assert.deepEqual([lap.read('b.md'), desk.read('b.md')], ['b\nmore\n', 'b\nmore\n']);
      assert.equal((await lap.ok('status')).clean, true);
    } finally {
      dispose();
    }
  });

  it('goes on from years ahead, and after the index was built anew', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    try {
      desk.write('b.md', 'b\n');
      await sharedClock(desk).whileAhead(20 * 365 * 24 * HOUR_MS, () =>
        desk.ok('commit', '-m', 'far ahead'),
      );
      await desk.ok('reindex');
      assert.equal(desk.read('b.md'), 'b\n');
      desk.write('b.md', 'b\nmore\n');
      assert.equal((await desk.ok('set', 'a.md', 'x=1')).level, 'local');
      assert.equal(desk.read('b.md'), 'b\nmore\n');
      await desk.ok('commit');
      await lap.ok('claim', 'b.md').catch(() => undefined);
      await lap.ok('sync');
      assert.equal(lap.read('b.md'), 'b\nmore\n');
    } finally {
      dispose();
    }
  });

  it('is no matter of a clock that is behind: that commits nothing, and exchanges the rest', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    try {
      desk.write('a.md', 'two\n');
      await desk.ok('commit');
      lap.write('b.md', 'b\n');
      const { exit, failure, text } = await sharedClock(desk).whileAhead(-HOUR_MS, () =>
        lap.run('sync', '-m', 'behind'),
      );
      assert.equal(exit, 3);
      assert.match(failure?.message ?? '', /isn’t whole yet.*this clock says/);
      assert.match(text, /the commit waits until \d{4}-.*: this clock says .*, but /);
      assert.deepEqual([lap.read('a.md'), lap.read('b.md')], ['one\n', 'b\n']);
      await lap.ok('sync', '-m', 'right');
      assert.deepEqual([lap.read('a.md'), desk.read('b.md')], ['two\n', 'b\n']);
    } finally {
      dispose();
    }
  });

  it('is settled by who serves several at a time', async () => {
    const world = await World.begin(1, 2);
    const [fast, host] = [world.device(0), world.device(1)];
    fast.clock.jump(HOUR_MS);
    fast.files.save('a.md', Buffer.from('later\n'));
    await fast.work.commit({ message: null });
    const runs = [...runsMissingFromPeer(fast.replica, advertisedLogHeads(host.replica.history))];
    assert.equal((await ingestRuns(host.replica, runs)).pending, 1);
    const shared = new SharedReplica(host.replica, nodeClock);
    assert.equal(await shared.settle(), false);
    host.clock.jump(2 * HOUR_MS);
    // A commit that is damaged by then doesn't stop the exchange of the others.
    const { history, intake } = host.replica;
    intake.refresh();
    history.commitOnce = () => {
      throw new WnError('damage', 'a commit is damaged');
    };
    assert.equal(await shared.settle(), false);
    Reflect.deleteProperty(history, 'commitOnce');
    assert.equal(await shared.settle(), true);
    assert.ok(host.replica.view.entry('a.md') !== null);
  });
});

describe('two clocks that were ahead, once one is corrected', function () {
  const MINUTE_MS = 60_000;
  let dispose = (): void => undefined;
  afterEach(() => dispose());

  /** Each has committed under its wrong clock, and `lap` has synced. Then the clock stands still. */
  async function afterSkews(lapMs: number, deskMs: number) {
    const made = await workspaceOfTwo({ 'a.md': 'one\n' });
    const { desk, lap } = made;
    dispose = made.dispose;
    sharedClock(desk).stoppedAtMs = Date.now();
    desk.write('desk.md', 'desk\n');
    await sharedClock(desk).whileAhead(deskMs, () => desk.ok('commit'));
    lap.write('lap.md', 'lap\n');
    await sharedClock(desk).whileAhead(lapMs, () => lap.ok('sync', '--commit'));
    for (const machine of [desk, lap]) machine.write(`${machine.name}-2.md`, 'right\n');
    return made;
  }

  async function expectAll(desk: Machine, lap: Machine): Promise<void> {
    await lap.ok('sync');
    await desk.ok('commit');
    for (const path of ['desk.md', 'lap.md', 'desk-2.md', 'lap-2.md']) {
      assert.deepEqual([desk.has(path), lap.has(path)], [true, true], path);
    }
  }

  it('go on if one was minutes ahead and the other hours', async () => {
    const { desk, lap } = await afterSkews(3 * HOUR_MS, CLOCK_DRIFT_MAX_MS);
    for (const machine of [lap, desk]) assert.equal((await machine.ok('commit')).remade, 1);
    await expectAll(desk, lap);
  });

  it('go on once the other device has made its commits again', async () => {
    const { desk, lap } = await afterSkews(3 * HOUR_MS, CLOCK_DRIFT_MAX_MS + MINUTE_MS);
    assert.equal((await lap.run('commit')).failure?.code, 'clock');
    await desk.ok('commit', '--trust-clock');
    await lap.ok('pull');
    await lap.ok('commit');
    await expectAll(desk, lap);
  });

  it('are told how to go on if they agreed, since this clock may be behind instead', async () => {
    const { desk, lap } = await afterSkews(4 * MINUTE_MS, 4 * MINUTE_MS);
    for (const machine of [lap, desk]) {
      assert.match((await machine.run('commit')).failure?.hint ?? '', /: wn commit --trust-clock/);
      assert.equal((await machine.ok('commit', '--trust-clock')).remade, 1);
    }
    await expectAll(desk, lap);
  });
});
