/** Groups, modes and extended attributes of the files that wn writes. Needs root. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { FolderStorage } from '../../../src/node/storage/folderStorage.js';
import { openWorkDir } from '../../../src/node/workDir/workDir.js';
import { bytes } from '../../conform/expect.js';
import { removeFolder, tempFolder } from '../../conform/tempdir.js';
import { skip, whyNo } from '../../support/skip.js';

const [USER, GROUP] = [61_001, 61_000];

describe('local attributes', () => {
  let root: string;
  before(function () {
    const why = process.getuid?.() === 0 ? whyNo('setfattr', '--version', 'attr') : 'needs root';
    if (why !== null) skip(this, why);
  });
  beforeEach(() => void (root = tempFolder()));
  afterEach(() => removeFolder(root));

  const run = (program: string, ...words: string[]): string =>
    execFileSync(program, words, { cwd: root, encoding: 'utf8' }).trim();

  for (const [how, path] of Object.entries({ replaced: 'old', moved: 'new' })) {
    it(`stay with a file that is ${how}`, async () => {
      fs.writeFileSync(`${root}/old`, 'one', { mode: 0o640 });
      fs.chownSync(`${root}/old`, USER, GROUP);
      run('setfattr', '-n', 'user.empty', 'old');
      run('setfattr', '-n', 'user.xdg.tags', '-v', 'urgent', 'old');
      const dir = openWorkDir(root);
      const movedFrom = path === 'old' ? undefined : 'old';
      await dir.writeAll([
        { path, content: () => [bytes('two')], over: dir.stat(path), movedFrom },
      ]);
      assert.equal(run('cat', path), 'two');
      assert.equal(run('stat', '-c', '%a %u %g', path), `640 ${USER} ${GROUP}`);
      assert.match(run('getfattr', '-d', path), /user.empty.*\nuser.xdg.tags="urgent"/);
    });
  }

  it('of a shared storage folder go to all that is written in it, whatever the umask', async () => {
    fs.chownSync(root, USER, GROUP);
    fs.chmodSync(root, 0o770);
    const umask = process.umask(0o077);
    await new FolderStorage(root).put([['a/b/c', bytes('x')]]).finally(() => process.umask(umask));
    const modes = run('stat', '-c', '%a %g', 'a', 'a/b', 'a/b/c').split('\n');
    assert.deepEqual(modes, [`770 ${GROUP}`, `770 ${GROUP}`, `640 ${GROUP}`]);
  });
});
