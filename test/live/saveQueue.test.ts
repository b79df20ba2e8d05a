/** When changed paths are committed, on a virtual clock. */
import assert from 'node:assert/strict';
import { SaveQueue, type ChangeKind } from '../../src/app/live/saveQueue.js';
import { SimClock } from '../sim/clock.js';

describe('the queue of saves', () => {
  function open(quietMsMin = 0) {
    const clock = new SimClock();
    const queue = new SaveQueue(clock, quietMsMin);
    const kinds = new Map<string, ChangeKind>();
    return {
      note(path: string, kind: ChangeKind): void {
        kinds.set(path, kind);
        queue.note(path);
      },
      async after(ms: number, isHalfSaved = false) {
        await clock.advance(ms);
        return queue.takeDue(
          (path) => kinds.get(path)!,
          () => isHalfSaved,
        ).paths;
      },
    };
  }

  it('takes a plain save by itself, and never an ignored file', async () => {
    const { note, after } = open();
    note('a.md', 'saved');
    note('.a.md.swp', 'ignored');
    assert.deepEqual([await after(1), await after(1), await after(60_000)], [[], ['a.md'], []]);
  });

  it('waits for a file that an editor has renamed away or emptied', async () => {
    for (const kind of ['tree', 'unfinished'] as const) {
      const { note, after } = open();
      note('a.md', kind);
      assert.deepEqual(await after(200), []);
      note('a.md', 'saved');
      assert.deepEqual([await after(2), await after(60_000)], [['a.md'], []]);
    }
  });

  it('waits five seconds for a missing file whose next version seems ready', async () => {
    const { note, after } = open();
    note('a.md', 'tree');
    assert.deepEqual([await after(4_999, true), await after(1, true)], [[], 'all']);
  });

  it('keeps both halves of a move for one scan, but no other save', async () => {
    const { note, after } = open();
    note('old.md', 'tree');
    note('new.md', 'new');
    note('other.md', 'saved');
    assert.deepEqual([await after(50), await after(250)], [['other.md'], 'all']);
  });

  it('takes a replaced file at once, unless the file that had its name may have moved', async () => {
    const { note, after } = open();
    note('a.md', 'replaced');
    note('other.md', 'saved');
    assert.deepEqual(await after(2), ['a.md', 'other.md']);
    for (const kind of ['replaced', 'new', 'unfinished'] as const) {
      note('a.md', 'replaced');
      note('b.md', kind);
      assert.deepEqual([await after(100), await after(200)], [[], 'all']);
    }
  });

  it('scans everything after a burst, even of ignored files, since notifications may be lost', async () => {
    for (const [count, kind] of [
      [17, 'saved'],
      [1_001, 'ignored'],
    ] as const) {
      const { note, after } = open();
      for (let number = 0; number < count; number++) note(`${number}.md`, kind);
      assert.deepEqual([await after(100), await after(200)], [[], 'all']);
    }
  });

  it('commits a file that never rests less often, and others still at once', async () => {
    const { note, after } = open();
    let commits = 0;
    for (let ms = 0; ms < 60_000; ms += 50) {
      note('log.txt', 'saved');
      commits += (await after(50)).length;
    }
    assert.ok(commits > 200 && commits < 250, `${commits} commits of 1,200 changes`);
    note('log.txt', 'saved');
    note('a.md', 'saved');
    assert.deepEqual(await after(2), ['a.md']);
  });

  it('gives Git time to record a switch of branches', async () => {
    const { note, after } = open(100);
    note('a.md', 'saved');
    assert.deepEqual([await after(99), await after(1)], [[], ['a.md']]);
  });
});
