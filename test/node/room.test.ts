/** Figures and errors that disks really give, and that must not be taken at their word. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { toWnError } from '../../src/app/workspace/failure.js';
import { freeDiskBytes } from '../../src/node/disk/room.js';
import { SYSTEM } from '../../src/node/system/current.js';
import { LINUX } from '../../src/node/system/linux.js';
import { toWorkFileError } from '../../src/node/workDir/workFaults.js';
import { skip } from '../support/skip.js';

describe('the room on a disk', () => {
  let folder = '';
  beforeEach(() => (folder = fs.mkdtempSync(join(tmpdir(), 'wn-room-'))));
  afterEach(() => {
    mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true });
  });

  function report(figures: object): void {
    const stats = { bsize: 4096, blocks: 1000, bavail: 500, files: 9, ffree: 9, ...figures };
    mock.method(fs, 'statfsSync', () => stats);
    syncBuiltinESMExports();
  }

  function refuseNewFiles(code: string): void {
    mock.method(fs, 'openSync', () => {
      throw Object.assign(new Error(code), { code });
    });
    syncBuiltinESMExports();
  }

  it('is there if the disk takes a file although it reports no free inode, as exFAT on macOS', () => {
    report({ files: 1, ffree: 0 });
    assert.equal(freeDiskBytes(folder), 500 * 4096);
    assert.deepEqual(fs.readdirSync(folder), []);
  });

  for (const [code, bytes] of [
    ['ENOSPC', 0],
    ['EROFS', 500 * 4096],
  ] as const) {
    it(`is ${bytes} if no inode is free, and a new file gets ${code}`, () => {
      report({ ffree: 0 });
      refuseNewFiles(code);
      assert.equal(freeDiskBytes(folder), bytes);
    });
  }

  it('Linux: counts blocks in their own size, not in the best size for a write', function () {
    if (SYSTEM !== LINUX) skip(this, 'this test needs Linux');
    const { bsize } = fs.statfsSync(folder);
    report({ bsize: 2 ** 20 });
    assert.equal(freeDiskBytes(folder), 500 * bsize);
    report({ bsize: 2 ** 20, frsize: 512 });
    assert.equal(freeDiskBytes(folder), 500 * 512);
  });

  it('is used up at EDQUOT, in each form that Node.js gives that error', function () {
    const [number] = Object.entries(SYSTEM.files.errorNames).find(([, n]) => n === 'EDQUOT') ?? [];
    if (number === undefined) skip(this, 'this system has no EDQUOT');
    for (const code of ['UNKNOWN', `Unknown system error -${number}`, 'EDQUOT']) {
      const error: Error = Object.assign(new Error(code), {
        code,
        errno: -Number(number),
        syscall: 'write',
      });
      for (const told of [toWnError(error), toWnError(toWorkFileError(error, 'a.md'))]) {
        assert.deepEqual([told.code, told.ofPath], ['disk_full', undefined]);
        assert.match(told.message, /quota/);
      }
    }
  });
});
