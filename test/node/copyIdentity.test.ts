/** The mark of a place: the same for one folder, another for its copies. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { mock } from 'node:test';
import {
  bootId,
  hasUnstableInode,
  inodeMark,
  placeMark,
} from '../../src/node/disk/copyIdentity.js';
import { estimateBootId, sharedBootId } from '../../src/node/disk/sharedBootId.js';
import { SYSTEM } from '../../src/node/system/current.js';
import { bootTimeMs } from '../../src/node/system/oncePerBoot.js';
import { removableDiskSequence } from '../../src/node/system/linux.js';
import { throws } from '../conform/expect.js';
import { copyFolder, removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';
import { skip } from '../support/skip.js';

describe('place of a repository', () => {
  let folder: string;
  let root: string;
  beforeEach(() => {
    folder = tempFolder();
    root = `${folder}/.wn`;
    fs.mkdirSync(root);
  });
  afterEach(() => removeFolder(folder));

  it('stays the same while the folder is used, renamed and moved', () => {
    const mark = placeMark(root);
    assert.match(mark, /^[0-9a-f]{32}$/);
    fs.writeFileSync(`${root}/f`, 'x');
    fs.chmodSync(root, 0o700);
    fs.renameSync(root, `${folder}/moved`);
    assert.equal(placeMark(`${folder}/moved`), mark);
  });

  it('stays the same where Linux gives the ctime as the birth time', function () {
    if (process.platform !== 'linux') skip(this, 'only Linux does that');
    let ctimeNs = 1_000_000_000n;
    for (const name of ['statSync', 'lstatSync'] as const) {
      const real = fs[name];
      mock.method(fs, name, (path: string) => ({
        ...real(path, { bigint: true }),
        ctimeNs,
        birthtimeNs: ctimeNs,
      }));
    }
    syncBuiltinESMExports();
    try {
      const marks = [placeMark(root), inodeMark(root)];
      ctimeNs += 1n;
      assert.deepEqual([placeMark(root), inodeMark(root)], marks);
      assert.notEqual(placeMark(folder), marks[0]);
    } finally {
      mock.restoreAll();
      syncBuiltinESMExports();
    }
  });

  it('is another for a copy, and for a folder restored under the same name', () => {
    const mark = placeMark(root);
    copyFolder(root, `${folder}/copy`, { preserveTimestamps: true });
    assert.notEqual(placeMark(`${folder}/copy`), mark);
    fs.renameSync(root, `${folder}/away`);
    fs.renameSync(`${folder}/copy`, root);
    assert.notEqual(placeMark(root), mark);
  });

  it('is another for a folder that was removed and made again', function () {
    needs(this, 'birth times');
    const marks = new Set([placeMark(root)]);
    const inodes = new Set([fs.statSync(root).ino]);
    for (let round = 1; round <= 20; round++) {
      fs.rmdirSync(root);
      fs.mkdirSync(root);
      marks.add(placeMark(root));
      inodes.add(fs.statSync(root).ino);
      assert.equal(marks.size, round + 1, `${inodes.size} inodes in ${round + 1} folders`);
    }
  });

  it('is that of a symlink, not of what it leads to', function () {
    needs(this, 'symlinks');
    fs.symlinkSync(root, `${folder}/link`);
    assert.notEqual(placeMark(`${folder}/link`), placeMark(root));
    throws(() => placeMark(`${folder}/nothing`), 'unreadable');
  });

  it('tells folders on FAT by their birth, in hundredths of a second', function () {
    needs(this, 'Linux');
    assert.equal(hasUnstableInode({ birthtimeNs: 1_766_431_120_010_000_000n }), true);
    assert.equal(hasUnstableInode({ birthtimeNs: 1_766_431_120_014_000_000n }), false);
    assert.equal(hasUnstableInode({ birthtimeNs: 0n }), false, 'none is told');
  });

  it('knows how often a disk has been plugged in, and of one that is built in nothing', function () {
    needs(this, 'Linux');
    const { dev } = fs.lstatSync(root, { bigint: true });
    const number = `${(dev >> 8n) & 0xfffn}:${(dev & 0xffn) | ((dev >> 12n) & 0xfff00n)}`;
    const sys = (bus: string): string => {
      fs.mkdirSync(`${folder}/${bus}/block/sdb/sdb1`, { recursive: true });
      fs.writeFileSync(`${folder}/${bus}/block/sdb/diskseq`, '17\n');
      fs.mkdirSync(`${folder}/of-${bus}`);
      fs.symlinkSync(`../${bus}/block/sdb/sdb1`, `${folder}/of-${bus}/${number}`);
      return `${folder}/of-${bus}`;
    };
    assert.equal(removableDiskSequence(root, sys('usb2')), '17');
    assert.equal(removableDiskSequence(root, sys('ata1')), null);
    assert.equal(removableDiskSequence(root, `${folder}/nothing`), null);
  });

  it('shares the stored id of this boot with processes that can only estimate it', () => {
    const scratch = tempFolder();
    const file = `${scratch}/boot`;
    const idOf = (own: string, stored: string, writtenMs = Date.now()): string => {
      fs.writeFileSync(file, stored);
      fs.utimesSync(file, writtenMs / 1_000, writtenMs / 1_000);
      return sharedBootId(own, file)();
    };
    const estimate = estimateBootId();
    const startedEarlier = sharedBootId(estimate, file);
    assert.equal(startedEarlier(), estimate);
    assert.equal(idOf(estimate, 'known'), 'known');
    assert.equal(startedEarlier(), 'known');
    assert.equal(idOf('known', estimate), estimate);
    assert.equal(idOf('known', 'earlier'), 'known');
    assert.equal(idOf('known', 'booted-at-1000'), 'known');
    const { plugId } = SYSTEM.machine;
    Object.assign(SYSTEM.machine, { plugId: () => '2' });
    const afterPlugging = [1, 2].map((plug) => idOf('known 2', `${estimate} ${plug}`));
    Object.assign(SYSTEM.machine, { plugId });
    assert.deepEqual(afterPlugging, ['known 2', `${estimate} 2`]);
    for (const otherBootMs of [bootTimeMs() - 5_000, Date.now() + 3_600_000]) {
      assert.equal(idOf(estimate, 'earlier', otherBootMs), estimate);
      assert.equal(idOf('known', estimate, otherBootMs), 'known');
    }
    removeFolder(scratch);
  });

  it('knows the boot', () => {
    assert.notEqual(bootId(), '');
    assert.equal(bootId(), bootId());
  });
});
