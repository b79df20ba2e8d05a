/** The sweep frees what nothing refers to, and nothing that a writer or a transfer still needs. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { WnError } from '../../src/core/errors.js';
import { chunkOf } from '../../src/repo/blobs/chunkLists.js';
import { openReplica } from '../../src/repo/openReplica.js';
import type { Replica } from '../../src/repo/replica.js';
import { fsck } from '../../src/repo/upkeep/checkAndRepair.js';
import { sweep } from '../../src/repo/upkeep/sweep.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const noise = (word: string, bytes: number): Buffer =>
  createHash('shake256', { outputLength: bytes }).update(word).digest();
const KEPT = noise('kept', 700_000);
/** Larger than `KEPT`, so that it makes room for that pack wherever the chunks are cut. */
const LOOSE = noise('loose', 800_000);

const sweepIn = (replica: Replica) => replica.transact(() => sweep(replica));

/** Stores a content like a commit that is then refused. */
function storeLoose({ replica }: Device, content: Uint8Array) {
  return replica.transact(async () => {
    const ref = await replica.blobs.store([content], content.byteLength);
    await replica.flush(null);
    return ref;
  });
}

async function commit(device: Device, path: string, content: Uint8Array): Promise<void> {
  device.files.save(path, content);
  await device.work.commit({ message: null, force: true });
}

function contentOf({ view, blobs }: Replica, path: string): Buffer {
  return Buffer.from(blobs.load(view.blobOf(view.entry(path)!.node)!) ?? []);
}

const storedBytes = ({ disk }: Device): number =>
  disk.paths('blobs').reduce((sum, file) => sum + disk.bytes(file)!.byteLength, 0);

async function assertOnlyKeptIsLeft(device: Device): Promise<void> {
  assert.ok(contentOf(device.replica, 'kept.bin').equals(KEPT));
  assert.ok(storedBytes(device) < KEPT.byteLength + 1_000, `${storedBytes(device)} bytes`);
  assert.deepEqual((await fsck(device.replica, { full: true })).problems, []);
}

/** One pack has used and unused chunks, and another only unused ones. */
async function withGarbage(): Promise<Device> {
  const { first: ann } = await World.begin(1, 1);
  await storeLoose(ann, Buffer.concat([KEPT, noise('tail', 600_000)]));
  await storeLoose(ann, LOOSE);
  await commit(ann, 'kept.bin', KEPT);
  return ann;
}

/** Makes the index refuse writes until a file of chunks is gone. */
function fillDisk(ann: Device): void {
  const [{ tables }, before] = [ann.replica, storedBytes(ann)];
  const flush = tables.flush.bind(tables);
  tables.flush = () => {
    if (tables.dirty && storedBytes(ann) >= before) throw new WnError('disk_full', 'full');
    flush();
  };
  ann.disk.capacityBytes = ann.disk.paths('').reduce((n, at) => n + ann.disk.bytes(at)!.length, 0);
}

describe('the sweep', () => {
  it('frees unused chunks, counts them, and keeps old versions', async () => {
    const ann = await withGarbage();
    const before = storedBytes(ann);
    assert.equal((await sweepIn(ann.replica)).freedBytes, before - storedBytes(ann));
    await assertOnlyKeptIsLeft(ann);
    await commit(ann, 'kept.bin', noise('next', 100_000));
    assert.equal((await sweepIn(ann.replica)).freedBytes, 0);
  });

  it('frees the second copies that a failed attempt has left of committed chunks', async () => {
    const { first: ann } = await World.begin(2, 1);
    const failing = ann.replica.transact(async () => {
      await ann.replica.blobs.store([KEPT, noise('tail', 300_000)], 1_000_000);
      throw new WnError('disk_full', 'full');
    });
    await assert.rejects(failing);
    await commit(ann, 'kept.bin', KEPT);
    await sweepIn(ann.replica);
    await assertOnlyKeptIsLeft(ann);
  });

  for (const isFull of [false, true]) {
    it(`can be killed at any step${isFull ? ', on a disk without a free byte' : ''}`, async () => {
      for (let [step, isKilled] = [1, true]; isKilled; step++) {
        const ann = await withGarbage();
        if (isFull) fillDisk(ann);
        const killed = new Promise<true>((resolve) => ann.fuse.arm(step, () => resolve(true)));
        isKilled = await Promise.race([killed, sweepIn(ann.replica).then(() => false)]);
        ann.fuse.disarm();
        if (!isKilled) await assertOnlyKeptIsLeft(ann);
        ann.disk.capacityBytes = Infinity;
        ann.kill();
        ann.restart();
        await ann.open();
        // This commit would rely on the chunks that the index still names.
        const again = LOOSE;
        await commit(ann, 'again.bin', again);
        assert.ok(contentOf(ann.replica, 'again.bin').equals(again), `killed at step ${step}`);
        assert.ok(contentOf(ann.replica, 'kept.bin').equals(KEPT), `killed at step ${step}`);
      }
    });
  }

  it('keeps what another process has pinned, until that process ends', async () => {
    const { first: ann } = await World.begin(3, 1);
    const other = await openReplica({ ...ann.ports, storage: ann.disk.open() }, 1_000);
    await ann.replica.blobs.pins.during(async () => {
      const ref = await storeLoose(ann, KEPT);
      assert.equal((await sweepIn(other)).freedBytes, 0);
      assert.ok(KEPT.equals(ann.replica.blobs.load(ref)!));
    });
    await sweepIn(other);
    assert.equal(storedBytes(ann), 0);
  });

  it('makes a transfer store its chunks again, if it ran between their write and the lock', async () => {
    const chunks = ['a', 'b', 'c'].map((word) => chunkOf(noise(word, 5_000)));
    // The transfer writes a pack, one file, or nothing.
    for (const heldBefore of [0, 2, 3]) {
      const { first: ann } = await World.begin(4, 1);
      const { blobs } = ann.replica;
      await ann.replica.takeBlobs(chunks.slice(0, heldBefore));
      const other = await openReplica({ ...ann.ports, storage: ann.disk.open() }, 1_000);
      const write = blobs.write.bind(blobs);
      blobs.write = async (given) => {
        blobs.write = write;
        const stored = await write(given);
        await sweepIn(other);
        assert.equal(storedBytes(ann), 0);
        return stored;
      };
      await ann.replica.takeBlobs(chunks);
      for (const { hash } of chunks) assert.notEqual(blobs.read(hash), null);
      assert.equal(ann.replica.knownDamage.hasSuspects, false);
    }
  });

  it('frees no chunk while damage may hide a reference', async () => {
    const { first: ann } = await World.begin(5, 1);
    await commit(ann, 'long.bin', noise('long', 12_000_000));
    const { view, blobs } = ann.replica;
    const { list } = view.blobOf(view.entry('long.bin')!.node)!.chunks as { list: string };
    const listBytes = Buffer.from(blobs.read(list)!);
    const file = ann.disk
      .paths('blobs')
      .find((at) => Buffer.from(ann.disk.bytes(at)!).includes(listBytes))!;
    ann.disk.flipBit(file, 8 * (ann.disk.bytes(file)!.length - 1));
    const before = storedBytes(ann);
    assert.deepEqual(await sweepIn(ann.replica), { freedBytes: 0, hasSweptChunks: false });
    assert.equal(storedBytes(ann), before);
  });
});
