/** Chunks in packs: found again after the index is lost, checked, and repaired. */
import assert from 'node:assert/strict';
import { hashHex } from '../../src/core/model/crypto.js';
import { fsck } from '../../src/repo/upkeep/checkAndRepair.js';
import { examineDamage } from '../../src/repo/upkeep/heal.js';
import { PACKS_FOLDER } from '../../src/repo/blobs/packs.js';
import type { Chunk } from '../../src/repo/history/transfer.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const CHUNKS: readonly Chunk[] = [100, 7, 3_000].map((length, index) => {
  const bytes = new Uint8Array(length).fill(index);
  return { hash: hashHex('wn/blob/1', bytes), bytes };
});
const FILE_BYTES = 600_000;

function assertHeld({ replica }: Device): void {
  for (const { hash, bytes } of CHUNKS) {
    assert.deepEqual(Buffer.from(replica.blobs.read(hash) ?? []), Buffer.from(bytes));
  }
}

describe('packs', () => {
  it('hold what came together, and tell a new index of it', async () => {
    const { first: device } = await World.begin(1, 1);
    const [{ hash } = { hash: '' }] = CHUNKS;
    const forged = { hash, bytes: Uint8Array.of(1) };
    assert.equal(await device.replica.takeBlobs([...CHUNKS, forged]), 1);
    assert.equal((await device.ports.storage.list('blobs')).length, 1);
    assertHeld(device);
    await device.reindex();
    assertHeld(device);
  });

  it('are checked chunk by chunk, and keep their intact chunks when they are set aside', async () => {
    const { first: ann } = await World.begin(2, 1);
    await ann.replica.takeBlobs(CHUNKS);
    const [pack = ''] = await ann.ports.storage.list(PACKS_FOLDER);
    const bytes = ann.disk.bytes(pack)?.byteLength ?? 0;
    ann.disk.flipBit(pack, 8 * (bytes - 1));
    const { problems } = await fsck(ann.replica, { full: false });
    assert.deepEqual(
      problems.map(({ file }) => file),
      [pack],
    );
    await examineDamage(ann.replica);
    await ann.reindex();
    const held = CHUNKS.map(({ hash }) => ann.replica.blobs.read(hash) !== null);
    assert.deepEqual(held, [true, true, false]);
    assert.equal((await fsck(ann.replica, { full: true })).ok, true);
  });

  it('are found after a kill at any step of a commit that refers to them', async () => {
    const content = Buffer.alloc(FILE_BYTES);
    for (let at = 0; at < FILE_BYTES; at++) content[at] = Math.imul(at, 2_654_435_761) >>> 13;
    let whole = 0;
    for (let step = 1; ; step++) {
      const { first: device } = await World.begin(3, 1);
      device.files.save('big.bin', content);
      const killed = new Promise<true>((resolve) => device.fuse.arm(step, () => resolve(true)));
      const committing = device.work.commit({ message: null }).then(
        () => false,
        () => true,
      );
      if (!(await Promise.race([killed, committing]))) break;
      device.kill();
      device.restart();
      await device.open();
      await device.replica.transact(() => Promise.resolve());
      assert.deepEqual(device.replica.wanted.list(1), [], `killed at step ${step}`);
      whole += device.replica.history.commitCount() > 1 ? 1 : 0;
    }
    assert.ok(whole > 0, 'no commit survived its process');
  });
});
