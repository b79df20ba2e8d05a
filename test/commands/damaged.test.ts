/** A copy with a damaged commit, after its index was built anew, as after a reboot. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { workspaceOfOne, type Machine } from './machine.js';

/** Flips bytes in the largest file of commits below a folder. */
function damageLargest(folder: string): void {
  const files = fs.readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const segments = files.filter((file) => file.endsWith('.seg')).map((file) => join(folder, file));
  const [largest] = segments.sort((a, b) => fs.statSync(b).size - fs.statSync(a).size);
  assert(largest !== undefined);
  const bytes = fs.readFileSync(largest);
  bytes.writeUInt32BE(~bytes.readUInt32BE(400) >>> 0, 400);
  fs.writeFileSync(largest, bytes);
}

/** The desk's own log: it had the first commits. */
function firstLog(folder: string): { dev: string; epoch: string } {
  const [dev = ''] = fs.readdirSync(folder);
  const epochs = fs.readdirSync(join(folder, dev));
  const first = epochs.find((epoch) =>
    fs.readdirSync(join(folder, dev, epoch)).some((file) => file.startsWith('000000000000.')),
  );
  return { dev, epoch: first ?? '' };
}

describe('a copy with a damaged commit that its own log goes on from', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  before(async () => {
    ({ desk, dispose } = await workspaceOfOne({}));
    for (const index of [1, 2, 3, 4, 5]) {
      await desk.ok('new', `v${index}.md`, '--body', `text ${index}`);
    }
    await desk.ok('clone', '.', '../copy');
    await desk.ok('-C', '../copy', 'new', 'mine.md');
    await desk.ok('-C', '../copy', 'sync');
    await desk.ok('-C', '../copy', 'new', 'unsent.md');
    damageLargest(join(desk.root, 'copy/.wn/logs'));
  });
  after(() => dispose());

  it('says so, and what mends it', async () => {
    for (const command of ['reindex', 'list', 'status']) {
      const { exit, failure } = await desk.run('-C', '../copy', command);
      assert.equal(exit, 16, command);
      assert.match(failure?.hint ?? '', /wn -C \.\.\/copy fsck --repair/);
    }
    const { exit, result } = await desk.run('-C', '../copy', 'fsck');
    assert.equal(exit, 16);
    assert.equal(result.problems.length, 1);
  });

  it('is mended from where it came from, with what was made in it since', async () => {
    const { ok, mended } = await desk.ok('-C', '../copy', 'fsck', '--repair', '--full');
    assert.deepEqual([ok, mended.length], [true, 1]);
    assert.equal((await desk.ok('-C', '../copy', 'list')).total, 7);
    assert.equal((await desk.ok('-C', '../copy', 'fsck', '--full')).ok, true);
    await desk.ok('-C', '../copy', 'sync');
    assert.equal((await desk.ok('list')).total, 7);
  });

  it('is not called whole where the log before is gone, until it is back', async () => {
    const { dev, epoch } = firstLog(join(desk.folder, '.wn/logs'));
    fs.rmSync(join(desk.root, 'copy/.wn/logs', dev, epoch), { recursive: true });
    assert.equal((await desk.run('-C', '../copy', 'reindex')).exit, 16);
    const { exit, result } = await desk.run('-C', '../copy', 'fsck');
    assert.equal(exit, 16);
    assert.match(result.problems[0].what, /^a log is missing/);
    await desk.ok('-C', '../copy', 'fsck', '--repair');
    assert.equal((await desk.ok('-C', '../copy', 'list')).total, 7);
  });
});

describe('a damaged record of the working directory', function () {
  it('is made anew from the files, and no edit is lost', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n', 'b.md': 'two\n' });
    try {
      await desk.ok('new', 'c.md');
      desk.write('a.md', 'one\nmine\n');
      desk.write('b.md', 'other\n');
      const journal = fs.readFileSync(join(desk.folder, '.wn/tree/journal'));
      journal.writeUInt8(~journal.readUInt8(30) & 255, 30);
      desk.write('.wn/tree/journal', journal);
      assert.equal((await desk.run('fsck')).exit, 16);
      const { ok, mended, folder } = await desk.ok('fsck', '--repair');
      assert.deepEqual([ok, mended], [true, ['tree/journal']]);
      assert.deepEqual(folder.differ, [{ path: 'b.md', kept: 'b (desk).md' }]);
      const texts = ['a.md', 'b.md', 'b (desk).md'].map((path) => desk.read(path));
      assert.deepEqual(texts, ['one\nmine\n', 'two\n', 'other\n']);
      const { changes } = await desk.ok('status');
      assert.deepEqual(
        changes.map(({ path }: { path: string }) => path),
        ['a.md', 'b (desk).md'],
      );
      await desk.ok('commit');
    } finally {
      dispose();
    }
  });
});
