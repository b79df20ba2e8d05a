import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { PARALLEL_STAT_FILES_MIN, PARALLEL_STAT_THREADS_MAX } from '../../src/core/limits.js';
import type { PackedFileStats, ParallelStatCheck } from '../../src/core/ports.js';
import { startStatThreads, statThreadCount } from '../../src/node/workDir/lookAhead.js';
import { openWorkDir } from '../../src/node/workDir/workDir.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { pack } from '../conform/workdir.js';
import { needs } from '../support/needs.js';

const isUntouched = (ahead: ParallelStatCheck, number: number): boolean =>
  ahead.nextTouched(number, number + 1) > number;

describe('node/lookahead', () => {
  let folder: string;
  beforeEach(() => {
    folder = tempFolder();
  });
  afterEach(() => removeFolder(folder));

  const save = (path: string, content = path): void =>
    fs.writeFileSync(join(folder, path), content);

  /** Entries in tree order, as the files are now. */
  function packed(...paths: readonly string[]): PackedFileStats {
    const dir = openWorkDir(folder);
    return pack(paths.map((path) => [path, dir.stat(path) ?? assert.fail(path)] as const));
  }

  it('tells what is untouched of every kind of file, and nothing of folders', async function () {
    needs(this, 'symlinks', 'file modes');
    fs.mkdirSync(join(folder, 'd'));
    for (const path of ['a', 'chmod', 'd/é 漢', 'edited', 'gone', 'replaced']) save(path);
    fs.symlinkSync('nowhere', join(folder, 'link'));
    const files = packed('a', 'chmod', 'd', 'd/é 漢', 'edited', 'gone', 'link', 'replaced');
    fs.chmodSync(join(folder, 'chmod'), 0o755);
    save('edited', 'longer than before');
    fs.rmSync(join(folder, 'gone'));
    fs.rmSync(join(folder, 'replaced'));
    fs.mkdirSync(join(folder, 'replaced'));
    const ahead = startStatThreads(folder, files, 1);
    await ahead.ended();
    const untouched = [true, false, false, true, false, false, true, false, false];
    assert.deepEqual(
      untouched.map((_, number) => isUntouched(ahead, number)),
      untouched,
    );
  });

  it('reports hard links and databases on request, which can change unnoticed', async () => {
    for (const path of ['linked', 'plain']) save(path);
    save('db', 'x'.repeat(1_024));
    fs.linkSync(join(folder, 'linked'), join(folder, 'twin'));
    const files = packed('db', 'linked', 'plain');
    for (const reportsUnwatched of [false, true]) {
      const ahead = startStatThreads(folder, files, 1, undefined, { reportsUnwatched });
      await ahead.ended();
      const untouched = [0, 1, 2].map((number) => isUntouched(ahead, number));
      assert.deepEqual(untouched, [!reportsUnwatched, !reportsUnwatched, true]);
    }
  });

  it('shares the files among its threads', async () => {
    const paths = Array.from({ length: 500 }, (_, at) => `${at}`).sort();
    for (const path of paths) save(path);
    const ahead = startStatThreads(folder, packed(...paths), 3);
    await ahead.ended();
    fs.rmSync(folder, { recursive: true }); // so that nobody can look himself
    assert.equal(ahead.nextTouched(0, paths.length + 1), paths.length);
  });

  it('looks itself at what no thread has seen yet', async () => {
    save('a');
    const ahead = startStatThreads(folder, packed('a'), 1);
    assert(isUntouched(ahead, 0)); // no thread has run yet
    await ahead.ended();
  });

  it('sees nothing ahead once it is stopped, or where its thread died', async () => {
    for (const program of [undefined, join(folder, 'no such program')]) {
      save('a');
      const ahead = startStatThreads(folder, packed('a'), 1, program);
      if (program === undefined) ahead.stop();
      await ahead.ended();
      fs.rmSync(join(folder, 'a'));
      assert(!isUntouched(ahead, 0));
    }
  });

  it('takes no thread for few files or on one processor, and a bounded number for many', () => {
    assert.equal(statThreadCount(PARALLEL_STAT_FILES_MIN - 1, 64), 0);
    assert.equal(statThreadCount(PARALLEL_STAT_FILES_MIN, 1), 0);
    assert.equal(statThreadCount(PARALLEL_STAT_FILES_MIN, 2), 1);
    assert.equal(statThreadCount(PARALLEL_STAT_FILES_MIN, 64), PARALLEL_STAT_THREADS_MAX);
  });
});
