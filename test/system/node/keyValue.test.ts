/** The index on a real disk: other processes, full and read-only disks, damage. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import native from 'fs-native-extensions';
import { withIndexFolder } from '../../../src/node/index/indexFolder.js';
import { openKeyValue, wipeKeyValue } from '../../../src/node/index/keyValue.js';
import type { KeyValue } from '../../../src/core/ports.js';
import { bytes, rejects, text, throws } from '../../conform/expect.js';
import { textOf } from '../../support/anchor.js';
import { skip } from '../../support/skip.js';
import { removeFolder, smallDisk, tempFolder } from '../../conform/tempdir.js';
import { runChild, startChild } from '../../node/spawn.js';

/** This process's locks on `file`. `/proc/locks` names no process for a lock of an open file. */
function locksHeld(file: string): number {
  const inode = `:${fs.statSync(file, { bigint: true }).ino} `;
  return fs
    .readdirSync('/proc/self/fdinfo')
    .flatMap((fd) => textOf(`/proc/self/fdinfo/${fd}`).split('\n'))
    .filter((line) => line.startsWith('lock:') && line.includes(inode)).length;
}

describe('the index on a real disk', () => {
  let folder: string;
  let dir: string;
  beforeEach(() => {
    folder = tempFolder();
    dir = `${folder}/index`;
  });
  afterEach(() => removeFolder(folder));

  const put = (map: KeyValue, key: string, value: string | Uint8Array): void =>
    map.write([[bytes(key), typeof value === 'string' ? bytes(value) : value]]);

  it('is private', async () => {
    const map = await openKeyValue(dir);
    assert.equal(fs.statSync(dir).mode & 0o777, 0o700);
    for (const name of fs.readdirSync(dir)) {
      assert.equal(fs.statSync(`${dir}/${name}`).mode & 0o777, 0o600, name);
    }
    await map.close();
  });

  it('is shared by processes, and sees what another one wrote', async () => {
    const map = await openKeyValue(dir);
    put(map, 'parent', 'written before');
    const child = startChild('write-index', dir);
    const said = child.next();
    for (let index = 0; index < 200; index++) put(map, `meanwhile ${index}`, 'x');
    assert.deepEqual(await said, { own: 'written before' });
    assert.equal(map.get(bytes('child 19 99'))?.byteLength, 1_000);
    const found = [...map.range({ from: bytes('child '), to: bytes('child~') })];
    assert.equal(found.length, 2_000);
    assert.equal(text(map.get(bytes('meanwhile 199'))), 'x');
    await map.close();
  });

  it('is shared within a process: who closes it leaves the others their map and its lock', async () => {
    const [map, other] = [await openKeyValue(dir), await openKeyValue(dir)];
    put(other, 'a', 'x');
    const lock = `${dir}/lock`;
    // Only a writer holds the lock. With a POSIX record lock, any close in the process would free it.
    await withIndexFolder(dir, () => {
      assert.equal(locksHeld(lock), 1);
      const closed = other.close();
      assert.equal(locksHeld(lock), 1);
      return closed;
    });
    assert.equal(locksHeld(lock), 0);
    put(map, 'parent', 'written before');
    runChild('write-index', dir);
    put(map, 'b', 'y');
    map.renew();
    assert.deepEqual([text(map.get(bytes('a'))), text(map.get(bytes('b')))], ['x', 'y']);
    assert.equal(map.get(bytes('child 19 99'))?.byteLength, 1_000);
    await map.close();
  });

  it('is whole when processes open, write and close it all at once', async () => {
    const children = [1, 2, 3].map(() => startChild('reopen-index', dir));
    const said = await Promise.all(children.map(async (child) => child.next()));
    assert.deepEqual(
      said,
      children.map((child) => ({ pid: child.process.pid })),
    );
    const map = await openKeyValue(dir);
    for (const { process } of children) {
      const found = [
        ...map.range({ from: bytes(`${process.pid} `), to: bytes(`${process.pid}~`) }),
      ];
      assert.equal(found.length, 250);
    }
    await map.close();
  });

  it('is waited for where somebody was stopped in his turn, and signals are heard meanwhile', async () => {
    await wipeKeyValue(dir);
    const fd = fs.openSync(`${dir}/lock`, 'r+');
    native.waitForLockSync(fd);
    let isHeld = true;
    setTimeout(() => {
      isHeld = false;
      fs.closeSync(fd);
    }, 20);
    const map = await openKeyValue(dir);
    assert.equal(isHeld, false);
    await map.close();
  });

  it('shows what another one has just written once it is renewed', async () => {
    const map = await openKeyValue(dir);
    put(map, 'parent', 'written before');
    const last = bytes('child 19 99');
    assert.equal(map.get(last), undefined);
    runChild('write-index', dir);
    // The event loop hasn't turned since the first look.
    map.renew();
    assert.equal(map.get(last)?.byteLength, 1_000);
    await map.close();
  });

  it('stays small after a process that read it was killed', async () => {
    const map = await openKeyValue(dir);
    const write = (times: number): number => {
      for (let n = 0; n < times; n++) put(map, 'a', new Uint8Array(3_000));
      return fs.statSync(`${dir}/index.mdb`).size;
    };
    const before = write(100);
    const child = startChild('look-into-index', dir);
    assert.equal(await child.next(), true);
    await child.kill();
    assert.ok(write(3_000) < before + 10_000_000);
    await map.close();
  });

  it('starts anew after a wipe', async () => {
    let map = await openKeyValue(dir);
    put(map, 'a', 'x');
    await map.close();
    await wipeKeyValue(dir);
    await wipeKeyValue(dir);
    assert.deepEqual(fs.readdirSync(dir), ['lock']);
    map = await openKeyValue(dir);
    assert.equal(map.get(bytes('a')), undefined);
    await map.close();
  });

  it('refuses a file that is no map, and keeps the process alive', async () => {
    const file = `${dir}/index.mdb`;
    const map = await openKeyValue(dir);
    put(map, 'a', new Uint8Array(50_000).fill(1));
    await map.close();
    const whole = fs.readFileSync(file);
    const zeroed = (from: number, to: number): Buffer => Buffer.from(whole).fill(0, from, to);
    const cases: Record<string, Buffer> = {
      'a short file': whole.subarray(0, 100),
      'half of the first pages': whole.subarray(0, 5_000),
      'other content': Buffer.alloc(20_000, 0x55),
      'zeros, as after a power cut': Buffer.alloc(whole.byteLength),
      'the first page lost': zeroed(0, 4_096),
      'the second page lost': zeroed(4_096, 8_192),
    };
    for (const [what, content] of Object.entries(cases)) {
      fs.writeFileSync(file, content);
      await rejects(openKeyValue(dir), 'damage', what);
    }
    fs.writeFileSync(file, whole);
    const again = await openKeyValue(dir);
    assert.equal(again.get(bytes('a'))?.byteLength, 50_000);
    await again.close();
  });

  it('survives a full disk with what it had', async function () {
    const disk = smallDisk();
    if (disk === null) return skip(this, 'no small disk can be mounted here');
    try {
      const map = await openKeyValue(`${disk.folder}/index`);
      put(map, 'kept', 'x');
      fs.writeFileSync(`${disk.folder}/other`, new Uint8Array(50_000));
      const fill = (): void => {
        for (let index = 0; ; index++) put(map, `k${index}`, new Uint8Array(5_000));
      };
      throws(fill, 'disk_full');
      assert.equal(text(map.get(bytes('kept'))), 'x');
      // The tree only appends, so even a change of a value needs free space.
      fs.rmSync(`${disk.folder}/other`);
      put(map, 'kept', 'y');
      assert.equal(text(map.get(bytes('kept'))), 'y');
      await map.close();
    } finally {
      disk.unmount();
    }
    return undefined;
  });

  it('keeps the process alive when large writes meet a full disk', async function () {
    const disk = smallDisk('13m');
    if (disk === null) return skip(this, 'no small disk can be mounted here');
    try {
      const child = startChild('overfill-index', `${disk.folder}/index`);
      assert.deepEqual(await child.next(), [{ code: 'disk_full' }]);
    } finally {
      disk.unmount();
    }
    return undefined;
  });

  it('reads from a read-only disk, and opens nothing new there', async function () {
    const disk = smallDisk();
    if (disk === null) return skip(this, 'no read-only disk can be mounted here');
    try {
      const map = await openKeyValue(`${disk.folder}/index`);
      put(map, 'kept', 'x');
      await map.close();
      disk.makeReadOnly();
      const reader = await openKeyValue(`${disk.folder}/index`);
      assert.equal(text(reader.get(bytes('kept'))), 'x');
      throws(() => put(reader, 'a', 'x'), 'read_only');
      await reader.close();
      await rejects(openKeyValue(`${disk.folder}/none`), 'read_only');
    } finally {
      disk.unmount();
    }
    return undefined;
  });
});
