/** The changes that `wn commit PATH` includes, and the new files that wait for `--force`. */
import assert from 'node:assert/strict';
import { truncateSync } from 'node:fs';
import { join } from 'node:path';
import { makeOlderCopy } from '../support/olderCopy.js';
import { workspaceOfOne, type Json, type Machine } from './machine.js';

describe('wn commit', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'a\n' }));
  });
  afterEach(() => dispose());

  /** Paths that differ from the last commit. */
  async function left(): Promise<readonly string[]> {
    return (await desk.ok('status')).changes.map(({ path }: Json) => path);
  }

  it('of a path takes along the new folders above it, and nothing else in them', async () => {
    for (const path of ['new/f.md', 'new/other.md', 'one/two/g.md', 'one/h.md']) {
      desk.write(path, `${path}\n`);
    }
    desk.write('a.md', 'edited\n');
    await desk.ok('commit', 'a.md', 'new/f.md');
    assert.deepEqual(await left(), ['new/other.md', 'one', 'one/h.md', 'one/two', 'one/two/g.md']);
    await desk.ok('commit', 'one/two');
    assert.deepEqual(await left(), ['new/other.md', 'one/h.md']);
  });

  it('of a path that is ignored takes no folder above it', async () => {
    desk.write('.wnignore', '*.log\n');
    desk.write('new/f.log', 'f\n');
    const { exit, result } = await desk.run('commit', 'new/f.log');
    assert.deepEqual([exit, result.commit], [3, null]);
  });

  it('takes no folder of a cache that ignores itself, until its rules change', async () => {
    desk.write('.pytest_cache/.gitignore', '*\n');
    desk.write('.pytest_cache/v/last', 'x\n');
    assert.deepEqual((await desk.ok('status')).changes, []);
    assert.equal((await desk.ok('commit')).commit, null);
    desk.write('.pytest_cache/.gitignore', '.gitignore\n');
    await desk.ok('commit');
    assert.equal((await desk.ok('show', '.pytest_cache/v/last')).body, 'x\n');
  });

  it("takes a program's own file only by its name", async () => {
    for (const path of ['sub/a.md~', 'sub/#a.md#', 'sub/~$a.docx']) desk.write(path, `${path}\n`);
    assert.equal((await desk.ok('commit')).commit, null);
    assert.equal((await desk.ok('commit', 'sub')).commit, null);
    assert.notEqual((await desk.ok('commit', 'sub/#a.md#')).commit, null);
    const { items } = await desk.ok('list');
    assert.deepEqual(
      items.map(({ path }: Json) => path),
      ['a.md', 'sub/#a.md#'],
    );
    desk.write('sub/#a.md#', 'edited\n');
    assert.notEqual((await desk.ok('commit')).commit, null);
  });

  it('leaves out new files over commit.newFileBytesMax', async () => {
    await desk.ok('config', 'commit.newFileBytesMax', '10');
    desk.write('long.md', 'x'.repeat(11));
    desk.write('short.md', 'x'.repeat(10));
    const { exit, result } = await desk.run('commit');
    assert.equal(exit, 3);
    assert.match(result.refused[0].why, /^a new file of 11 bytes, over 10; /);
    assert.deepEqual(result.refused.length, 1);
    await desk.ok('config', 'commit.newFileBytesMax', '11');
    await desk.ok('commit');
    assert.deepEqual(await left(), []);
  });

  it('takes a new file of up to 100 MB, whatever its ending', async () => {
    desk.write('dump.sql', new Uint8Array(2e6));
    desk.write('huge.pdf', '');
    truncateSync(join(desk.folder, 'huge.pdf'), 100_000_001);
    const [{ path, why }, ...others] = (await desk.partly('commit')).refused;
    assert.deepEqual([path, others], ['huge.pdf', []]);
    assert.match(why, /over 100000000; /);
    desk.rename('huge.pdf', 'huge.bin');
    truncateSync(join(desk.folder, 'huge.bin'), 100_000_000);
    assert.deepEqual((await desk.ok('status')).refused, []);
    const { value, set, ...setting } = await desk.ok('config', 'commit.newFileBytesMax');
    assert.deepEqual([value, setting.default, set], [1e8, 1e8, false]);
  });

  it('keeps the low limit of an older copy, also after it has begun again', async () => {
    makeOlderCopy(desk.folder);
    desk.write('dump.sql', new Uint8Array(2e6));
    await desk.ok('config', 'commit.newFileBytesMax', '1000');
    const { value, ...setting } = await desk.ok('config', 'commit.newFileBytesMax', '--unset');
    assert.deepEqual([value, setting.default], [2 ** 20, 2 ** 20]);
    await desk.ok('init', '--fresh', '--no-recovery-key');
    assert.equal((await desk.partly('commit')).refused[0].path, 'dump.sql');
  });

  it('takes photos and documents up to a limit of their own', async () => {
    makeOlderCopy(desk.folder);
    for (const path of ['IMG.JPG', 'paper.pdf', 'dump.sql']) desk.write(path, new Uint8Array(2e6));
    const [{ path, why }, ...others] = (await desk.run('commit')).result.refused;
    assert.deepEqual([path, others], ['dump.sql', []]);
    await desk.ok(.../wn (config \S+ \S+)/.exec(why)![1]!.split(' '));
    await desk.ok('commit');
    assert.equal((await desk.ok('config', 'commit.newMediaBytesMax', '1.5 MB')).value, 1_500_000);
    desk.write('film.mov', new Uint8Array(2e6));
    const { refused } = (await desk.run('commit')).result;
    assert.match(refused[0].why, /wn config commit.newMediaBytesMax 10MB /);
  });

  it('prints the limit for media that applies', async () => {
    await desk.ok('config', 'commit.newFileBytesMax', '500MB');
    assert.equal((await desk.ok('config', 'commit.newMediaBytesMax', '2MB')).value, 2e6);
    assert.equal((await desk.ok('config', 'commit.newMediaBytesMax', '--unset')).value, 5e8);
  });

  it('reads sizes with and without units, and refuses others', async () => {
    const set = (size: string) => desk.run('config', 'commit.newFileBytesMax', size);
    for (const [size, bytes] of Object.entries({
      12: 12,
      '2kb': 2e3,
      '1MiB': 2 ** 20,
      '2G': 2e9,
    })) {
      assert.equal((await set(size)).result.value, bytes);
    }
    for (const size of ['MB', '1.5', '65GB', '1e3', '5 TB'])
      assert.equal((await set(size)).exit, 2, size);
  });

  it('stops without a terminal if most of ten or more notes vanish or are emptied', async () => {
    const notes = Array.from({ length: 12 }, (_, n) => `n${n}.md`);
    for (const note of notes) desk.write(note, `${note}\n`);
    for (const note of notes) desk.write(`.settings/${note}`, `of ${note}\n`);
    await desk.ok('commit');
    for (const note of notes.slice(0, 5)) desk.write(note, '');
    for (const note of notes.slice(5, 10)) desk.remove(note);
    const { failure } = await desk.run('commit');
    assert.deepEqual(
      [failure?.code, failure?.message],
      ['mass_change', '10 of 13 text files vanished or were emptied'],
    );
    desk.write('n0.md', 'edited\n');
    await desk.ok('commit');
  });
});
