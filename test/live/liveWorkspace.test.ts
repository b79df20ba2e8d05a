/** A live workspace on a real disk, with a virtual clock and notifications that the test sends. */
import assert from 'node:assert/strict';
import { commitEventsSince } from '../../src/app/live/changes.js';
import { LiveWorkspace, type LiveWorkspaceOptions } from '../../src/app/live/liveWorkspace.js';
import { autoCommitSavedFiles } from '../../src/app/live/saves.js';
import { ConflictWatch } from '../../src/app/trouble/watchTrouble.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import { WnError } from '../../src/core/errors.js';
import { memoryContext } from '../cli/memory.js';
import { workspaceOfOne } from '../commands/machine.js';
import { SimClock, untilDiskIsIdle } from '../sim/clock.js';
import { HOLDS } from '../../src/tree/paths/holds.js';

interface FakeWatch {
  folders: readonly string[];
  isClosed: boolean;
  readonly notify: (path?: string) => void;
}

describe('a live workspace', () => {
  const cleanUps: (() => unknown)[] = [];
  afterEach(async () => {
    for (const cleanUp of cleanUps.splice(0)) await cleanUp();
  });

  async function open({
    isWhole = true,
    missesOpenFiles = false,
    ...options
  }: LiveWorkspaceOptions & { isWhole?: boolean; missesOpenFiles?: boolean } = {}) {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' });
    const clock = new SimClock({ settle: untilDiskIsIdle });
    // Commits of other processes have real times, which mustn't be in this clock's future.
    clock.jump(Date.now() - clock.wallMs());
    const watches = new Map<string, FakeWatch>();
    const context = memoryContext({
      ...{ cwd: desk.folder, env: { WN_HOME: desk.home, CI: 'true' }, clock },
      watchFolders: (root, changed) => {
        const notify = (path = '') => changed(path);
        const watch: FakeWatch = { folders: [], isClosed: false, notify };
        watches.set(root, watch);
        return {
          isWhole,
          missesOpenFiles,
          follow: (folders) => void (watch.folders = [...folders]),
          close: () => void (watch.isClosed = true),
        };
      },
    });
    const repository = await openCurrentRepository(context);
    cleanUps.push(() => closeRepositorySession(context), dispose);
    /** Lets time pass until `promise` is settled. */
    const finish = async <T>(promise: Promise<T>): Promise<T> => {
      let isDone = false;
      promise.finally(() => (isDone = true)).catch(() => undefined);
      await clock.runUntil(() => isDone);
      return promise;
    };
    return {
      ...{ desk, clock, finish, live: new LiveWorkspace(context, repository, options) },
      indexWatch: () => watches.get(repository.location.data)!,
      filesWatch: () => watches.get(repository.location.root)!,
      has: (path: string) => repository.replica.view.entry(path) !== null,
      commitElsewhere: async (path: string) => {
        desk.write(path, 'text\n');
        await desk.ok('commit', '-m', path);
      },
    };
  }

  it('notices another process at once by a notification, and else by polling', async () => {
    const { live, clock, indexWatch, commitElsewhere } = await open();
    let calls = 0;
    live.subscribe(() => (calls += 1));
    await clock.advance(10);
    await commitElsewhere('b.md');
    indexWatch().notify('index/index.mdb');
    await clock.advance(1);
    assert.equal(calls, 1);
    await commitElsewhere('c.md');
    await clock.advance(15_000);
    assert.equal(calls, 2);
    await clock.advance(1_000);
    assert.equal(calls, 2);
  });

  it('keeps polling often where writes to an open index cause no notification', async () => {
    const { live, clock, indexWatch, has, commitElsewhere } = await open({ missesOpenFiles: true });
    let calls = 0;
    live.subscribe(() => (calls += 1));
    indexWatch().notify('config');
    await clock.advance(1_000);
    await commitElsewhere('b.md');
    await clock.advance(500);
    assert.deepEqual([has('b.md'), calls], [true, 1]);
  });

  it('notices another process whose commit a write of its own has read first', async () => {
    const { live, clock, finish, has, commitElsewhere } = await open();
    let calls = 0;
    live.subscribe(() => (calls += 1));
    await clock.advance(10);
    await commitElsewhere('b.md');
    await finish(live.files.flush());
    assert.deepEqual([has('b.md'), calls], [true, 0]);
    await clock.advance(100);
    assert.equal(calls, 1);
  });

  it('finds no damage, and misses no change, if another process purges during a read', async () => {
    const { desk, live, finish, commitElsewhere } = await open();
    const { replica } = live.repository;
    let meanwhile = (): Promise<unknown> => Promise.resolve();
    const changes = live.changes(async ({ frontier }) => {
      await meanwhile();
      const events = [...commitEventsSince(replica, frontier)];
      return events.flatMap(({ node }) => replica.view.pathOf(node) ?? []);
    });
    assert.deepEqual((await changes.next()).value, []);
    await commitElsewhere('b.md');
    meanwhile = () => {
      meanwhile = () => Promise.resolve();
      return desk.ok('purge', 'a.md', '--yes');
    };
    assert.deepEqual((await finish(changes.next())).value, ['b.md']);
    await changes.return(undefined);
  });

  it('neither polls nor watches after its last subscriber has left', async () => {
    const { live, clock, indexWatch } = await open();
    const [first, second] = [live.subscribe(() => undefined), live.subscribe(() => undefined)];
    await clock.advance(250);
    first();
    first();
    assert.equal(indexWatch().isClosed, false);
    second();
    assert.equal(indexWatch().isClosed, true);
    await clock.runUntilIdle();
  });

  it('gives a slow subscriber all changes since its last step', async () => {
    const { live, clock, finish, commitElsewhere } = await open();
    const { replica } = live.repository;
    const changes = live.changes(({ frontier }) =>
      Array.from(commitEventsSince(replica, frontier), ({ node }) => replica.view.pathOf(node)),
    );
    assert.deepEqual((await changes.next()).value, []);
    for (const path of ['b.md', 'c.md']) {
      await commitElsewhere(path);
      await clock.advance(500);
    }
    assert.deepEqual((await finish(changes.next())).value, ['b.md', 'c.md']);
    const last = changes.next();
    await finish(live.close());
    assert.equal((await last).done, true);
  });

  it('ends its subscribers with an error of background work', async () => {
    const { live, finish } = await open();
    const changes = live.changes(() => null);
    await changes.next();
    live.start(() => Promise.reject(new Error('broken')));
    await assert.rejects(finish(changes.next()), /broken/);
    await assert.rejects(finish(live.close()), /broken/);
  });

  it('keeps running after such an error if it has a handler', async () => {
    const errors: unknown[] = [];
    const { live, clock, finish } = await open({ onError: (error) => errors.push(error) });
    live.start(() => Promise.reject(new Error('broken')));
    await clock.advance(1);
    assert.deepEqual([errors.length, live.signal.aborted], [1, false]);
    await finish(live.close());
  });

  it('tries a failed update of the files again, and finishes a scheduled one at its close', async () => {
    let updates = 0;
    const updateFiles = (): Promise<void> =>
      ++updates === 1 ? Promise.reject(new WnError('busy', 'locked')) : Promise.resolve();
    const { live, clock, finish } = await open({ updateFiles });
    live.files.schedule();
    await clock.advance(10_000);
    assert.equal(updates, 2);
    live.files.schedule(60_000);
    await finish(live.close());
    assert.equal(updates, 3);
  });

  it('commits a save after its notification, and then watches the new folder', async () => {
    const { live, desk, clock, finish, has, filesWatch } = await open();
    autoCommitSavedFiles(live, new ConflictWatch(live), (error) => assert.fail(error.message));
    await clock.advance(1_000);
    desk.write('new/b.md', 'b\n');
    await clock.advance(5_000);
    assert.equal(has('new/b.md'), false);
    filesWatch().notify('new');
    await clock.advance(350);
    assert.deepEqual([has('new/b.md'), filesWatch().folders], [true, ['', 'new']]);
    await finish(live.close());
    assert.equal(filesWatch().isClosed, true);
  });

  it('commits an open settings file once it is closed, and reports a long wait', async () => {
    const { live, desk, clock, finish, has, filesWatch } = await open();
    let isOpen = true;
    live.repository.own.dir.openForWriting = (paths) => new Set(isOpen ? paths : []);
    const reported: string[] = [];
    autoCommitSavedFiles(live, new ConflictWatch(live), async ({ subject }) => {
      reported.push(subject);
    });
    await clock.advance(1_000);
    for (const path of ['site.conf', 'site.log']) {
      desk.write(path, 'port = 80\n');
      filesWatch().notify(path);
    }
    await clock.advance(HOLDS.open.silentMs - 5_000);
    assert.deepEqual([has('site.conf'), has('site.log'), reported], [false, true, []]);
    await clock.advance(10_000);
    assert.deepEqual(reported, ['site.conf']);
    isOpen = false;
    await clock.advance(3_000);
    assert.deepEqual([has('site.conf'), live.problems.all], [true, []]);
    await finish(live.close());
  });

  it('commits a save within a second where the system can’t watch', async () => {
    const { live, desk, clock, finish, has } = await open({ isWhole: false });
    autoCommitSavedFiles(live, new ConflictWatch(live), (error) => assert.fail(error.message));
    await clock.advance(100);
    desk.write('b.md', 'b\n');
    await clock.advance(1_000);
    assert.equal(has('b.md'), true);
    await finish(live.close());
  });
});
