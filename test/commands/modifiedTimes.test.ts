/** Files keep the time of their last change on other devices. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Machine, workspaceOfTwo } from './machine.js';

const MAY_2019 = Date.UTC(2019, 4, 6, 12, 0, 0, 123);
const DAY_MS = 86_400_000;

function touch({ folder }: Machine, path: string, ms: number): void {
  fs.utimesSync(join(folder, path), new Date(), (ms + 0.5) / 1_000);
}

function save(machine: Machine, path: string, content: string | Uint8Array, ms: number): void {
  machine.write(path, content);
  touch(machine, path, ms);
}

function timeOf({ folder }: Machine, path: string): number {
  return Math.floor(fs.statSync(join(folder, path)).mtimeMs);
}

describe('modification times', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({}));
    save(desk, 'a.md', 'One.\n\nTwo.\n', MAY_2019);
    await send();
  });
  afterEach(() => dispose());

  async function send(): Promise<void> {
    await desk.ok('commit');
    await lap.ok('sync');
  }

  it('arrive for every kind of file, by a sync and by a clone', async () => {
    const files = {
      'empty.md': '',
      'fields.md': '---\nstatus: todo\n---\n',
      'small.pdf': Uint8Array.of(0, 1),
      'deep/large.jpg': new Uint8Array(40_000),
    };
    const all = Object.entries(files).map(([path, content], day) => {
      save(desk, path, content, MAY_2019 - day * DAY_MS);
      return [path, MAY_2019 - day * DAY_MS] as const;
    });
    await send();
    await desk.ok('clone', desk.folder, join(desk.root, 'third'));
    for (const [path, ms] of all) {
      assert.deepEqual([timeOf(lap, path), timeOf(desk, `../third/${path}`)], [ms, ms], path);
    }
  });

  it('are the commit’s own for one edit that was just saved, and exact for several', async () => {
    save(desk, 'b.md', 'B.\n', MAY_2019);
    await send();
    const savedMs = Date.now() - 500;
    save(desk, 'a.md', 'Two edits.\n', savedMs);
    save(desk, 'b.md', 'Two edits, too.\n', savedMs + 1);
    await send();
    assert.deepEqual([timeOf(lap, 'a.md'), timeOf(lap, 'b.md')], [savedMs, savedMs + 1]);
    desk.write('a.md', 'One edit.\n');
    await send();
    const lateMs = timeOf(lap, 'a.md') - timeOf(desk, 'a.md');
    assert.ok(lateMs >= 0 && lateMs <= 2_100, `${lateMs} ms later`);
  });

  it('stay through a move, and touching a file makes no commit', async () => {
    touch(desk, 'a.md', MAY_2019 + DAY_MS);
    assert.equal((await desk.ok('commit')).commit, null);
    await desk.ok('mv', 'a.md', 'b.md');
    await lap.ok('sync');
    assert.equal(timeOf(lap, 'b.md'), MAY_2019);
  });

  it('differ from the replaced file’s if a change keeps size and time', async () => {
    save(desk, 'a.md', 'Uno.\n\nTwo.\n', MAY_2019);
    await send();
    assert.deepEqual([lap.read('a.md'), timeOf(lap, 'a.md')], ['Uno.\n\nTwo.\n', MAY_2019 + 1_000]);
    save(lap, 'a.md', 'Uno.\n\nDue.\n', MAY_2019 + 1_000);
    assert.equal((await lap.ok('status')).clean, false);
  });

  it('are equal on both devices after a merge, and just after the newer edit', async () => {
    save(lap, 'a.md', 'One.\n\nDue.\n', MAY_2019 + DAY_MS);
    save(desk, 'a.md', 'Uno.\n\nTwo.\n', MAY_2019 + 2 * DAY_MS);
    await desk.ok('commit');
    assert.equal((await lap.ok('sync', '-m', 'two')).conflicts, 0);
    const merged = MAY_2019 + 2 * DAY_MS + 1_000;
    assert.deepEqual([timeOf(desk, 'a.md'), timeOf(lap, 'a.md')], [merged, merged]);
  });

  it('follow an uncommitted edit that is newer than the change that arrives', async () => {
    save(lap, 'a.md', 'One.\n\nDue.\n', MAY_2019 + 2 * DAY_MS);
    save(desk, 'a.md', 'Uno.\n\nTwo.\n', MAY_2019 + DAY_MS);
    await send();
    assert.equal(timeOf(lap, 'a.md'), MAY_2019 + 2 * DAY_MS + 1_000);
  });

  it('are the commit’s for a change by a command, or a file from the future', async () => {
    for (const change of [
      () => desk.ok('set', 'a.md', 'status=done'),
      () => (save(desk, 'a.md', 'Later.\n', Date.UTC(2099, 0)), desk.ok('commit')),
    ]) {
      const { commit } = await change();
      await lap.ok('sync');
      const { time } = await lap.ok('show', commit);
      assert.ok(Math.abs(timeOf(lap, 'a.md') - Date.parse(time)) <= 2_000, time);
    }
  });

  it('keep no equal files apart, and count as no operation', async () => {
    save(desk, 'same.md', 'same\n', MAY_2019);
    save(lap, 'same.md', 'same\n', MAY_2019 + DAY_MS);
    const { commit, ops } = await desk.ok('commit');
    const [logged] = (await desk.forScript('log')).items;
    assert.deepEqual([ops, logged.ops, (await desk.ok('show', commit)).ops.length], [2, 2, 2]);
    assert.equal((await lap.ok('sync', '-m', 'same')).conflicts, 0);
  });

  it('are left out by a device that may only create files', async () => {
    const ticket = join(desk.root, 'narrow');
    await desk.ok('invite', '--act', 'read,create', '--via', desk.folder, '--out', ticket);
    const bot = new Machine(desk.root, 'bot');
    await bot.ok('join', ticket, bot.folder);
    save(bot, 'empty.md', '', MAY_2019);
    await bot.ok('sync', '-m', 'made');
    assert.ok(timeOf(desk, 'empty.md') > MAY_2019);
  });
});
