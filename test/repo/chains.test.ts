/** Versions are stored and sent as deltas, and no kill, full disk or lost base costs one of them. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { BlobRef } from '../../src/repo/blobs/blobs.js';
import { DELTAS_MAX } from '../../src/repo/blobs/chains.js';
import { chunkOf } from '../../src/repo/blobs/chunkLists.js';
import { makeDelta } from '../../src/repo/blobs/delta.js';
import { findPackedChunk } from '../../src/repo/blobs/packs.js';
import { openReplica } from '../../src/repo/openReplica.js';
import { fsck, gc } from '../../src/repo/upkeep/checkAndRepair.js';
import { dropChunks } from '../../src/repo/upkeep/dropChunks.js';
import { examineDamage } from '../../src/repo/upkeep/heal.js';
import { repack } from '../../src/repo/upkeep/repack.js';
import { syncStores } from '../../src/sync/inProcess.js';
import { ReplicaStore } from '../../src/sync/replicaStore.js';
import { SimRng } from '../sim/random.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';
import { Export } from '../support/exports.js';

interface Version {
  readonly ref: BlobRef;
  readonly bytes: Buffer;
}

async function commit(device: Device, bytes: Buffer): Promise<Version> {
  device.clock.jump(5_000);
  device.files.save('data.csv', bytes);
  await device.work.commit({ message: null, force: true });
  const { view } = device.replica;
  return { ref: view.blobOf(view.entry('data.csv')!.node)!, bytes };
}

async function commitVersions(device: Device, data: Export, count: number): Promise<Version[]> {
  const versions = [];
  while (versions.length < count) versions.push(await commit(device, data.change()));
  return versions;
}

function assertReadable({ replica }: Device, versions: readonly Version[], when = ''): void {
  for (const [at, { ref, bytes }] of versions.entries())
    assert.ok(bytes.equals(replica.blobs.load(ref) ?? Buffer.alloc(0)), `version ${at} ${when}`);
}

const storedBytes = ({ disk }: Device): number =>
  disk.paths('blobs').reduce((sum, file) => sum + disk.bytes(file)!.byteLength, 0);
const chunksOf = ({ ref }: Version) => ref.chunks as readonly string[];
const formatOf = ({ disk }: Device): string => Buffer.from(disk.bytes('format')!).toString();

/** Stores raw chunks, as 0.9.0 does. */
async function reopenAsRemote(device: Device): Promise<void> {
  await device.replica.close();
  device.run(await openReplica({ ...device.ports, isRemote: true }));
}

/** Returns the bytes on the wire. */
async function sync(near: Device, far: Device): Promise<number> {
  const stores = [new ReplicaStore(near.replica), new ReplicaStore(far.replica)] as const;
  const ports = { clock: near.clock, rng: new SimRng(near.random.fork()) };
  const reports = await syncStores(...stores, 'sync', ports);
  assert.deepEqual([reports.near.error, reports.far.error], [null, null]);
  await near.work.updateFiles();
  return reports.near.bytes;
}

/** Runs `work` in a new setting each time, and ends the process one step later each time. */
async function atEachKill<Setting extends { ann: Device }>(
  prepare: () => Promise<Setting>,
  work: (setting: Setting) => Promise<unknown>,
  check: (setting: Setting, when: string) => Promise<void>,
): Promise<void> {
  for (let [step, isKilled] = [1, true]; isKilled; step++) {
    const setting = await prepare();
    const { ann } = setting;
    const killed = new Promise<true>((resolve) => ann.fuse.arm(step, () => resolve(true)));
    isKilled = await Promise.race([killed, work(setting).then(() => false)]);
    if (step % 2 === 0) ann.kill();
    else ann.cutPower();
    ann.disk.capacityBytes = Infinity;
    ann.restart();
    await ann.open();
    await check(setting, `after a kill at step ${step}`);
  }
}

function leaveFree({ disk }: Device, bytes: number): void {
  disk.capacityBytes = disk.paths('').reduce((sum, at) => sum + disk.bytes(at)!.length, bytes);
}

describe('versions of a file', function () {
  this.timeout(60_000);

  it('take few bytes each, in chains of limited length that a new index finds again', async () => {
    const { first: ann } = await World.begin(1, 1);
    const versions = await commitVersions(ann, new Export(1, 300_000), DELTAS_MAX + 5);
    const deltas = () =>
      versions.flatMap(chunksOf).map((hash) => ann.replica.blobs.deltasOf(hash)!);
    const before = deltas();
    assert.equal(Math.max(...before), DELTAS_MAX);
    assert.ok(storedBytes(ann) < 220_000, `${storedBytes(ann)} bytes`);
    await ann.reindex();
    assert.deepEqual(deltas(), before);
    assertReadable(ann, versions);
  });

  it('have shorter chains the more they change, so that a read decodes at most three times a whole one', async () => {
    for (const share of [0.05, 0.2, 0.6, 1.2]) {
      const { first: ann } = await World.begin(1, 1);
      const { blobs } = ann.replica;
      const data = new Export(1, 40_000);
      const versions = [await commit(ann, data.bytes)];
      const whole = blobs.storedSizeOf(chunksOf(versions[0]!)[0]!);
      const bytesRead = (hash) =>
        blobs.chains
          .basesOf(findPackedChunk(ann.replica.tables, hash))
          .reduce((sum, base) => sum + bytesRead(base), blobs.storedSizeOf(hash));
      while (versions.length < 30) versions.push(await commit(ann, data.change(share)));
      const most = Math.max(...versions.flatMap(chunksOf).map(bytesRead));
      assert.ok(most > whole && most < 3.2 * whole, `${most} of ${whole} bytes at ${share}`);
      assertReadable(ann, versions);
    }
  });

  it('find their bases after an insertion, a deletion and a move, each with edits', async () => {
    const { first: ann } = await World.begin(2, 1);
    const data = new Export(2, 3_000_000);
    const versions = [await commit(ann, data.bytes)];
    for (const reorder of [
      () => data.rows.splice(100, 0, ...Array.from({ length: 600 }, () => data.newRow())),
      () => data.rows.splice(9_000, 12_000),
      () => data.rows.push(...data.rows.splice(0, 20_000)),
    ]) {
      const before = storedBytes(ann);
      reorder();
      versions.push(await commit(ann, data.change()));
      assert.ok(storedBytes(ann) - before < 100_000, `${storedBytes(ann) - before} bytes`);
    }
    assertReadable(ann, versions);
  });

  it('stay raw, and open to 0.9.0, if they look random', async () => {
    const { first: ann } = await World.begin(3, 1);
    for (const word of ['a', 'b'])
      await commit(ann, createHash('shake256', { outputLength: 600_000 }).update(word).digest());
    assert.doesNotMatch(formatOf(ann), /packs chunks/);
    await commit(ann, new Export(3, 100_000).bytes);
    assert.match(formatOf(ann), /\npacks chunks\n$/);
  });

  it('travel as deltas, and raw to a folder remote, until its own repack', async () => {
    const world = await World.begin(4, 3);
    const [ann, bea, dan] = world.devices as [Device, Device, Device];
    const data = new Export(4, 400_000);
    const versions = await commitVersions(ann, data, 5);
    await reopenAsRemote(dan);
    assert.ok((await sync(bea, ann)) < 1.05 * storedBytes(ann));
    await sync(dan, ann);
    assert.doesNotMatch(formatOf(dan), /packs chunks/);
    await dan.reopen();
    await repack(dan.replica, 'arrived', (step) => dan.replica.transact(step));
    assert.ok(storedBytes(dan) < 1.05 * storedBytes(ann), `${storedBytes(dan)} bytes`);
    versions.push(await commit(ann, data.change()));
    for (const device of [bea, dan]) {
      assert.ok((await sync(device, ann)) < 6_000);
      assertReadable(device, versions);
    }
  });

  it('travel as one delta to a copy that skips those in between, and whole to one without any', async () => {
    const world = await World.begin(5, 3);
    const [ann, bea, cid] = world.devices as [Device, Device, Device];
    const data = new Export(5, 1_500_000);
    await commit(ann, data.bytes);
    await sync(bea, ann);
    const versions = await commitVersions(ann, data, 4);
    const newest = versions.slice(-1);
    for (const { replica } of [bea, cid]) {
      // Such a copy skips old versions without asking a keeper.
      Object.defineProperty(replica, 'isPartialCopy', { value: true });
      const oldVersionsUpToMs = ann.clock.wallMs() + 60_000;
      await replica.transact(() => replica.configure((old) => ({ ...old, oldVersionsUpToMs })));
    }
    const [returning, fresh] = [await sync(bea, ann), await sync(cid, ann)];
    assert.ok(returning < 40_000 && fresh < 600_000, `${returning} and ${fresh} bytes`);
    for (const device of [bea, cid]) assertReadable(device, newest);

    const older = versions[1]!;
    assert.ok([bea, cid].every(({ replica }) => !replica.view.holdsBlob(older.ref)));
    const hashes = () => chunksOf(older).filter((hash) => !cid.replica.blobs.holds(hash));
    const back = await cid.replica.wanted.requesting({ hashes }, () => sync(cid, ann));
    assert.ok(back < 40_000, `${back} bytes for an older version`);
    assertReadable(cid, [older]);
  });

  it('are stored in a short chain, whatever chain a peer sends, and never from a false form', async () => {
    const { replica } = (await World.begin(6, 1)).first;
    const data = new Export(6, 20_000);
    const chunks = Array.from({ length: 3 * DELTAS_MAX }, () => chunkOf(data.change()));
    const sent = chunks.map((chunk, at) => {
      const base = chunks[at - 1];
      if (base === undefined) return chunk;
      const { bytes } = makeDelta(chunk.bytes, [base.bytes])!;
      const form = replica.blobs.forms.encode(chunk.bytes.length, [base.hash], bytes);
      return { hash: chunk.hash, bytes: form, isForm: true };
    });
    assert.equal(await replica.takeBlobs(sent.slice(1, 3)), 0);
    assert.equal(replica.blobs.holds(sent[1]!.hash), false);
    assert.equal(await replica.takeBlobs([sent[0]!, { ...sent[1]!, hash: sent[2]!.hash }]), 1);
    assert.equal(await replica.takeBlobs(sent), 0);
    assert.equal(Math.max(...chunks.map(({ hash }) => replica.blobs.deltasOf(hash)!)), DELTAS_MAX);
    replica.blobs.forgetBases();
    for (const { hash, bytes } of chunks)
      assert.ok(Buffer.from(bytes).equals(replica.blobs.read(hash)!));
  });

  it('are all named after damage to their base, and come back with that base alone', async () => {
    const { first: ann } = await World.begin(7, 1);
    const versions = await commitVersions(ann, new Export(7, 40_000), 4);
    const [hash] = chunksOf(versions[0]!);
    const { file, offset } = findPackedChunk(ann.replica.tables, hash!)!;
    ann.disk.flipBit(file, 8 * (offset + 100));
    await ann.reopen();
    const named = async () =>
      (await fsck(ann.replica, { full: false })).problems.map(({ what }) => what).join('\n');
    assert.match(await named(), /^data.csv can’t be read in the 4 versions of /m);
    await examineDamage(ann.replica);
    assert.equal(ann.replica.wanted.list(Infinity).length > 3, true);
    assert.match(await named(), /^data.csv can’t be read in the 4 versions of /m);
    await new ReplicaStore(ann.replica).writeBlobs([chunkOf(versions[0]!.bytes)]);
    assertReadable(ann, versions);
    assert.deepEqual([await named(), ann.replica.wanted.list(1)], ['', []]);
  });

  it('are found false by the full check, even under a true checksum', async () => {
    const { first: ann } = await World.begin(8, 1);
    const data = new Export(8, 40_000);
    const [hash] = chunksOf(await commit(ann, data.bytes));
    const { blobs } = ann.replica;
    await ann.replica.transact(async () => {
      blobs.note(await blobs.write([blobs.forms.whole({ hash: hash!, bytes: data.change() })]));
      await ann.replica.flush(null);
    });
    assert.equal((await fsck(ann.replica, { full: true })).ok, false);
    assert.equal(blobs.read(hash!), null);
    await examineDamage(ann.replica, ann.work.dir);
    await ann.reopen();
    assert.notEqual(ann.replica.blobs.read(hash!), null);
  });

  for (const freeBytes of [Infinity, 150_000]) {
    const where = freeBytes === Infinity ? '' : ', on a disk that is nearly full';

    it(`outlive the deletion of their bases, and a kill at any step of it${where}`, () => {
      const drop = ({ replica }: Device, versions: Version[]) => {
        const kept = new Set(versions.slice(2).flatMap(chunksOf));
        const old = versions.flatMap(chunksOf).filter((hash) => !kept.has(hash));
        return replica.transact(() => dropChunks(replica, new Set(old))).then(() => old);
      };
      return atEachKill(
        async () => {
          const { first: ann } = await World.begin(9, 1);
          const versions = await commitVersions(ann, new Export(9, 250_000), 4);
          leaveFree(ann, freeBytes);
          return { ann, versions };
        },
        ({ ann, versions }) => drop(ann, versions),
        async ({ ann, versions }, when) => {
          assertReadable(ann, versions.slice(2), when);
          const old = await drop(ann, versions);
          await ann.reindex();
          assert.deepEqual(
            old.filter((hash) => ann.replica.blobs.holds(hash)),
            [],
            when,
          );
          assertReadable(ann, versions.slice(2), when);
        },
      );
    });

    it(`outlive a kill at any step of a repack${where}`, () => {
      const pack = ({ replica }: Device) =>
        repack(replica, 'all', (step) => replica.transact(step));
      return atEachKill(
        async () => {
          const { first: ann } = await World.begin(10, 1);
          await reopenAsRemote(ann);
          const versions = await commitVersions(ann, new Export(10, 250_000), 3);
          await ann.reopen();
          leaveFree(ann, freeBytes);
          return { ann, versions };
        },
        ({ ann }) => pack(ann),
        async ({ ann, versions }, when) => {
          assertReadable(ann, versions, when);
          if (ann.disk.paths('blobs/forms').length > 0) assert.match(formatOf(ann), /packs chunks/);
          await gc(ann.replica, Infinity, Infinity);
          assert.ok(storedBytes(ann) < 200_000, `${storedBytes(ann)} bytes ${when}`);
          await ann.reindex();
          assertReadable(ann, versions, when);
        },
      );
    });
  }
});
