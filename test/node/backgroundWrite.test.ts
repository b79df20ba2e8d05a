/** The thread pool writes a large file of the repository, and may write only a part of it. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { replaceFileAtomically } from '../../src/node/disk/durable.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { noise } from '../support/noise.js';

const MIB = 1024 * 1024;
const piecesOf = (bytes: Buffer) => [0, 1, 2].map((at) => bytes.subarray(at * 4e5, (at + 1) * 4e5));

describe('node/durable, with a large file', () => {
  const { writev } = fs;
  let [folder, file] = ['', ''];
  function replaceWritev(standIn): void {
    Object.assign(fs, { writev: standIn });
    syncBuiltinESMExports();
  }
  beforeEach(() => {
    folder = tempFolder();
    file = join(folder, 'pack');
  });
  afterEach(() => {
    replaceWritev(writev);
    removeFolder(folder);
  });

  it('uses the thread pool from 1 MiB on', async () => {
    let calls = 0;
    replaceWritev((fd, pieces, done) => ((calls += 1), writev(fd, pieces, done)));
    for (const size of [MIB - 1, MIB]) {
      await replaceFileAtomically(file, piecesOf(noise(size, 1)));
      assert(noise(size, 1).equals(fs.readFileSync(file)));
      assert.equal(calls, size === MIB ? 1 : 0);
    }
  });

  it('writes the rest after a short write', async () => {
    const content = noise(MIB, 2);
    for (const count of [0, 7, 4e5, 4e5 + 1, MIB - 1]) {
      replaceWritev((fd, _pieces, done) => writev(fd, [content.subarray(0, count)], done));
      await replaceFileAtomically(file, piecesOf(content));
      assert(content.equals(fs.readFileSync(file)), `after ${count} bytes`);
    }
  });

  it('leaves the earlier file, and no other, if the write fails', async () => {
    fs.writeFileSync(file, 'earlier');
    replaceWritev((_fd, _pieces, done) => done(Object.assign(new Error(), { code: 'ENOSPC' })));
    await assert.rejects(replaceFileAtomically(file, noise(MIB, 3)), { code: 'ENOSPC' });
    assert.deepEqual(
      [fs.readdirSync(folder), fs.readFileSync(file, 'utf8')],
      [['pack'], 'earlier'],
    );
  });
});
