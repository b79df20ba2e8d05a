/** The lock between real processes, and the file systems that it is refused on. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { mock } from 'node:test';
import native from 'fs-native-extensions';
import { openKeyValue } from '../../src/node/index/keyValue.js';
import { isLocalMount, networkFileSystemName } from '../../src/node/system/linuxMounts.js';
import { withFlockFallback } from '../../src/node/disk/flockProgram.js';
import { openDiskStorage } from '../../src/node/disk/storage.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { startChild } from './spawn.js';
import { needs } from '../support/needs.js';
import { skip } from '../support/skip.js';

describe('lock of a real disk', () => {
  let root: string;
  beforeEach(() => {
    root = tempFolder();
  });
  afterEach(() => removeFolder(root));

  it('locks only whole files, since macOS refuses ranges', async function () {
    if (process.platform === 'win32') skip(this, 'Windows needs a range');
    const spies = (['tryLock', 'waitForLockSync', 'unlock'] as const).map(
      (name) => mock.method(native, name).mock,
    );
    try {
      (await openDiskStorage(root).lock('lock'))!();
      const index = await openKeyValue(`${root}/index`);
      index.write([[Uint8Array.of(1), Uint8Array.of(2)]]);
      await index.close();
      for (const { calls } of spies) {
        const ranges = calls.map(
          ({ arguments: [, offset = 0, length = 0] }) => `${offset}+${length}`,
        );
        assert.deepEqual(new Set(ranges), new Set(['0+0']));
      }
    } finally {
      for (const spy of spies) spy.restore();
    }
  });

  it('excludes another process, and is free the moment that one is killed', async () => {
    const holder = startChild('hold-lock', root);
    assert.deepEqual(await holder.next(), { held: true });
    const storage = openDiskStorage(root);
    assert.equal(await storage.lock('lock'), null);
    await holder.kill();
    const release = await storage.lock('lock');
    assert(release !== null, 'a dead holder holds nothing');
    assert.deepEqual(await storage.list(''), ['lock'], 'the file stays, whoever held it');
    assert.equal(await storage.size('lock'), 0, 'and tells nothing about them');
    release();
  });

  it('does not pass to the processes that its holder starts', async () => {
    const storage = openDiskStorage(root);
    const release = await storage.lock('lock');
    assert(release !== null);
    const child = spawn(process.execPath, ['-e', 'console.log(1); setInterval(() => 0, 1e6)']);
    await new Promise((resolve) => child.stdout.once('data', resolve));
    release();
    const again = await storage.lock('lock');
    assert(again !== null, 'the child has a copy of the lock');
    again();
    child.kill('SIGKILL');
  });

  it('is not had on a file whose name went to another while it was locked', async function () {
    needs(this, 'replacing an open file');
    const storage = openDiskStorage(root);
    fs.writeFileSync(`${root}/another`, '', { mode: 0o600 });
    const locking = storage.lock('lock'); // has opened the file, and waits for the library
    fs.renameSync(`${root}/another`, `${root}/lock`);
    assert.equal(await locking, null, 'a lock that nobody else would meet');
    const release = await storage.lock('lock');
    assert(release !== null, 'the next try is for the file that is there now');
    release();
  });

  it('is split by whoever deletes its file, and freed one by one', async function () {
    needs(this, 'replacing an open file');
    const storage = openDiskStorage(root);
    const release = await storage.lock('lock');
    fs.unlinkSync(`${root}/lock`);
    const second = await storage.lock('lock');
    assert(second !== null, 'a deleted lock file is a new lock');
    release?.();
    assert.equal(await storage.lock('lock'), null, 'the old holder frees only its own');
    second();
  });

  it('tells disks of this machine from others that are mounted by FUSE', () => {
    const mountinfo = [
      '22 1 254:0 / / rw,relatime shared:1 - ext4 /dev/vda rw',
      '40 22 8:17 / /media/me/MY\\040DISK rw shared:9 - fuseblk /dev/sdb1 rw,user_id=0',
      '41 22 0:50 / /home/me/nas rw - fuse.sshfs nas: rw',
      '42 41 0:51 / /home/me/nas/safe rw - fuse.gocryptfs /x rw',
      '',
    ].join('\n');
    assert.equal(isLocalMount('/media/me/MY DISK/notes', mountinfo), true);
    assert.equal(isLocalMount('/media/me/MY DISK', mountinfo), true);
    assert.equal(isLocalMount('/media/me/MY DISK2', mountinfo), false);
    assert.equal(isLocalMount('/home/me/nas/notes', mountinfo), false);
    assert.equal(isLocalMount('/home/me/nas/safe/notes', mountinfo), true);
    assert.equal(isLocalMount('/home/me/notes', ''), false);
  });

  it('takes pools, overlays and sandboxes for local, and any unknown driver for remote', () => {
    const isLocal = (mount: string) =>
      isLocalMount(
        '/m/a',
        `1 0 0:1 / / rw - ext4 /dev/vda rw\n2 1 0:2 / /nas rw - nfs4 nas:/ rw\n3 1 0:3 / /m rw - ${mount}`,
      );
    const local = [
      'fuse.mergerfs 1:2 rw',
      'fuse.shfs shfs rw',
      'fuse.fuse-overlayfs fuse-overlayfs rw',
      'fuse /srv/data rw',
      'virtiofs share rw',
      '9p none rw,trans=fd,rfdno=3,wfdno=3,aname=/',
    ];
    const remote = [
      'fuse.rclone /srv/data rw',
      'fuse.unheard-of x rw',
      'fuse sshfs#ann@nas: rw',
      'fuse https://nas/dav rw',
      'fuse /dev/fuse rw',
      'fuse /nas/data rw',
      '9p 10.0.0.2 rw,trans=tcp',
      '9p C:\\134 rw,aname=drvfs;path=C:\\,trans=fd',
    ];
    assert.deepEqual([...local, ...remote].filter(isLocal), local);
  });

  it('locks through flock(1) where the kernel has no locks of open files', function () {
    needs(this, 'Linux');
    const unknown = (): never => {
      throw Object.assign(new Error('EINVAL'), { code: 'EINVAL' });
    };
    const calls = withFlockFallback({
      tryLock: unknown,
      waitForLockSync: unknown,
      unlock: unknown,
    });
    const [first, second] = [fs.openSync(`${root}/old`, 'w'), fs.openSync(`${root}/old`, 'w')];
    calls.waitForLockSync(first);
    assert.equal(calls.tryLock(second), false);
    calls.unlock(first);
    assert.deepEqual([calls.tryLock(second), calls.tryLock(first)], [true, false]);
    fs.closeSync(second);
    assert.equal(calls.tryLock(first), true);
    fs.closeSync(first);
  });

  it('knows the network file systems by what statfs says', () => {
    assert.equal(networkFileSystemName('/x', 0x6969), 'NFS');
    assert.equal(networkFileSystemName('/x', 0xff534d42), 'CIFS');
    assert.equal(networkFileSystemName('/x', 0xff534d42 | 0), 'CIFS', 'as a signed number');
    assert.equal(networkFileSystemName('/x', 0x65735546), 'FUSE');
    assert.equal(networkFileSystemName('/x', 0xef53), null, 'ext4');
    assert.equal(networkFileSystemName('/x', 0x01021994), null, 'tmpfs');
    assert.equal(networkFileSystemName('/x', 0x9123683e), null, 'btrfs');
    assert.equal(networkFileSystemName('/x', 0x58465342), null, 'XFS');
  });
});
