/** A large file that replaces an earlier version, on disks with and without shared blocks. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { join } from 'node:path';
import { SYSTEM } from '../../src/node/system/current.js';
import { openWorkDir } from '../../src/node/workDir/workDir.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';

const OLD = 'aaaabbbbcccc';

describe('a large file', () => {
  const { shareBlocks } = SYSTEM.files;
  let [root, clones] = ['', 0];
  beforeEach(() => {
    [root, clones] = [tempFolder(), 0];
    fs.writeFileSync(join(root, 'film'), OLD);
  });
  afterEach(() => {
    Object.assign(SYSTEM.files, { shareBlocks });
    removeFolder(root);
  });

  const cloneWith = (content: string, succeeds = true): void => {
    SYSTEM.files.shareBlocks = (_from, to) => ((clones += 1), fs.writeSync(to, content), succeeds);
  };

  /** Returns the new content. */
  async function replace(text: string, isPrivate = false, afterPiece = async () => {}) {
    const dir = openWorkDir(root);
    const content = () => text.match(/.{1,4}/g)!.map((piece) => Buffer.from(piece));
    await dir.writeAll([{ path: 'film', over: dir.stat('film'), content, afterPiece, isPrivate }]);
    return fs.readFileSync(join(root, 'film'), 'utf8');
  }

  for (const text of ['aaaabXbbcccc', 'Xaaaabbbbcccc', 'aaaabb', 'aaaabbbbccccdd']) {
    it(`becomes ${text}, whatever its clone holds`, async () => {
      assert.equal(await replace(text), text);
      for (const clone of [OLD, 'aaXabbbbccccdddddd', '']) {
        for (const succeeds of [true, false]) {
          cloneWith(clone, succeeds);
          assert.equal(await replace(text), text);
        }
      }
      assert.equal(clones, 6);
    });
  }

  it('gets no write for the pieces that its clone has', async () => {
    cloneWith(OLD);
    const temp = join(root, '.wn-tmp-write-0');
    const isWritten: boolean[] = [];
    await replace('aaaabbbbcXccdddd', false, async () => {
      isWritten.push(fs.statSync(temp).mtimeMs !== 1e12);
      fs.utimesSync(temp, 1e9, 1e9);
    });
    assert.deepEqual(isWritten.slice(1), [false, true, true]);
  });

  it('is no clone of an open file once it is private', async function () {
    needs(this, 'file modes');
    fs.chmodSync(join(root, 'film'), 0o644);
    cloneWith(OLD);
    assert.deepEqual([await replace('aaaaX', true), clones], ['aaaaX', 0]);
  });
});
