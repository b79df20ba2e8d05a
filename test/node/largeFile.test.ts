/** A large file that replaces an earlier version, on disks with and without shared blocks. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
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
  async function replace(text: string, isPrivate = false) {
    const afterPiece = async () => {};
    const dir = openWorkDir(root);
    function* content() {
      const buffer = Buffer.alloc(4);
      for (const piece of text.match(/.{1,4}/g)!) yield buffer.subarray(0, buffer.write(piece));
      buffer.fill(0);
    }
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
    const { write } = fs;
    const positions: unknown[] = [];
    const spy = (...args: unknown[]) => (positions.push(args[4]), Reflect.apply(write, fs, args));
    Object.assign(fs, { write: spy });
    syncBuiltinESMExports();
    await replace('aaaabbbbcXccdddd').finally(() => {
      Object.assign(fs, { write });
      syncBuiltinESMExports();
    });
    assert.deepEqual(positions, [8, 12]);
  });

  it('is no clone of an open file once it is private', async function () {
    needs(this, 'file modes');
    fs.chmodSync(join(root, 'film'), 0o644);
    cloneWith(OLD);
    assert.deepEqual([await replace('aaaaX', true), clones], ['aaaaX', 0]);
  });
});
