import assert from 'node:assert/strict';
import { WarmWorkspaces } from '../../src/app/warm/warmWorkspaces.js';
import type { Context } from '../../src/app/workspace/context.js';
import { SimClock } from '../sim/clock.js';

describe('the workspaces of the warm process', () => {
  let clock: SimClock;
  let workspaces: WarmWorkspaces;
  let idleEnds: number;
  let closed: string[];

  /** Runs a command that takes `lastsMs`, and asks for `keptMs`. */
  function use(root: string, keptMs: number, lastsMs = 0) {
    return workspaces.use({ root, data: `${root}/.wn` }, async (workspace) => {
      workspace.keptMs = keptMs;
      workspace.links.close = () => void closed.push(root);
      if (lastsMs > 0) await clock.sleep(lastsMs);
      return workspace;
    });
  }

  beforeEach(() => {
    [clock, idleEnds, closed] = [new SimClock(), 0, []];
    workspaces = new WarmWorkspaces({ clock } as unknown as Context, '', () => idleEnds++);
  });

  it('stay for their own time after the end of their last command', async () => {
    const first = await use('/no/a', 1_000);
    await use('/no/b', 5_000);
    await clock.advance(999);
    const again = use('/no/a', 1_000, 2_000);
    await clock.advance(2_999);
    assert.equal(await again, first);
    assert.deepEqual(closed, []);
    await clock.advance(2);
    assert.deepEqual([closed, idleEnds, workspaces.isEmpty], [['/no/a'], 1, false]);
    await clock.advance(1_000);
    assert.deepEqual([closed, idleEnds, workspaces.isEmpty], [['/no/a', '/no/b'], 2, true]);
  });

  it('go with their last terminal, unless the user has chosen their time', async () => {
    let isOpen = true;
    for (const [root, endsWithTerminal] of Object.entries({ '/no/a': true, '/no/b': false })) {
      await workspaces.use({ root, data: `${root}/.wn` }, async (workspace) => {
        workspace.keepFor({ seconds: 600, endsWithTerminal, terminal: null });
        workspace.hasOpenTerminal = () => isOpen;
        workspace.links.close = () => void closed.push(root);
      });
    }
    await clock.advance(100_000);
    const kept = { leftMs: 500_000, endsWithTerminal: true, urls: [] };
    assert.deepEqual([closed, workspaces.describe('/no/a')], [[], kept]);
    isOpen = false;
    await clock.advance(1_001);
    assert.deepEqual([closed, idleEnds, workspaces.describe('/no/a')], [['/no/a'], 1, null]);
    await clock.advance(500_000);
    assert.deepEqual([closed, idleEnds], [['/no/a', '/no/b'], 2]);
  });

  it('go at once if a command doesn’t ask for them to stay, or fails before that', async () => {
    await use('/no/a', 1_000);
    await use('/no/a', 0);
    const failing = () => Promise.reject(new Error('failed'));
    await assert.rejects(workspaces.use({ root: '/no/b', data: '/no/b/.wn' }, failing));
    assert.deepEqual([closed, workspaces.isEmpty], [['/no/a'], true]);
  });

  it('are let go one by one or all, but closed only after a running command', async () => {
    await use('/no/a', 1_000);
    await use('/no/b', 1_000);
    const running = use('/no/c', 1_000, 100);
    assert.deepEqual(workspaces.letGo('/no/other'), []);
    assert.deepEqual(workspaces.letGo('/no/a'), ['/no/a']);
    assert.deepEqual(workspaces.letGo(null), ['/no/b', '/no/c']);
    assert.deepEqual(closed, ['/no/a', '/no/b']);
    await Promise.all([running, clock.runUntilIdle()]);
    assert.deepEqual([closed.length, idleEnds, workspaces.isEmpty], [3, 0, true]);
  });

  it('are at most 16, and the one that was used longest ago goes first', async () => {
    for (let at = 0; at < 16; at++) await use(`/no/${at}`, 1_000);
    await use('/no/0', 1_000);
    assert.deepEqual(closed, []);
    await use('/no/16', 1_000);
    assert.deepEqual(closed, ['/no/1']);
  });
});
