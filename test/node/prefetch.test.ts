/** Reading ahead is only a hint: it may cost neither an error nor a descriptor. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { openDiskStorage, type NodeStorage } from '../../src/node/disk/storage.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';

describe('reading ahead on a disk', () => {
  const { read, close } = fs;
  let root: string;
  let storage: NodeStorage;
  let reads: { fd: number; from: number; length: number; end: (error: Error | null) => void }[];
  let closed: number[];
  const prefetch = (path: string, from: number, to: number) => storage.prefetch!(path, from, to);

  beforeEach(async () => {
    [root, reads, closed] = [tempFolder(), [], []];
    storage = openDiskStorage(root);
    await storage.replace('pack', Buffer.from('0123456789'));
    Object.assign(fs, {
      read: (
        fd: number,
        _buffer: Buffer,
        _at: number,
        length: number,
        from: number,
        end: () => void,
      ) => reads.push({ fd, from, length, end }),
      close: (fd: number) => (closed.push(fd), fs.closeSync(fd)),
    });
    syncBuiltinESMExports();
  });

  afterEach(() => {
    for (const { end } of reads) end(null);
    Object.assign(fs, { read, close });
    syncBuiltinESMExports();
    removeFolder(root);
  });

  it('leaves a thread for writes, and closes each file, also after an error', () => {
    for (let from = 0; from < 5; from++) prefetch('pack', from, from + 2);
    assert.deepEqual(
      reads.map(({ from, length }) => `${from}+${length}`),
      ['0+2', '1+2', '2+2'],
    );
    const failed = reads.shift()!;
    failed.end(new Error('EIO'));
    assert.deepEqual(closed, [failed.fd]);
    prefetch('pack', 6, 10);
    assert.equal(reads.at(-1)?.from, 6);
  });

  it('ignores a file that is gone, and goes on', () => {
    for (let tries = 0; tries < 5; tries++) prefetch('gone', 0, 2);
    prefetch('pack', 0, 2);
    assert.equal(reads.length, 1);
  });
});
