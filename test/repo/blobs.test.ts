/** Blobs are stored from pieces. Malformed references are ignored without stopping anything. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { fromHex } from '../../src/core/bytes.js';
import { hashHex } from '../../src/core/model/crypto.js';
import { decodeBlobRef } from '../../src/repo/blobs/blobs.js';
import { World } from '../simulation/world.js';
import { CHUNK_BYTES_MAX } from '../../src/core/limits.js';
import { chunkOf, encodeChunkList, LISTED_CHUNKS_MAX } from '../../src/repo/blobs/chunkLists.js';
import { chunkBoundaries } from '../../src/core/model/chunker.js';
import { noise } from '../support/noise.js';
import { rounds, SEED } from '../support/seed.js';
import { withThresholds } from '../support/thresholds.js';

const bytes = Uint8Array.from(Buffer.from('no list of chunks'));
const hash = hashHex('wn/blob/1', bytes);

describe('repo/blobs', () => {
  it('take no malformed reference for one', () => {
    const whole = fromHex(hash);
    assert.notEqual(decodeBlobRef([1, whole, whole]), null);
    for (const value of [[], [1, 2], [1, whole], [1, whole, 3], [-1, whole, []], 'text', null]) {
      assert.equal(decodeBlobRef(value), null, JSON.stringify(value));
    }
    for (const chunks of [whole.subarray(1), [whole.subarray(1)]]) {
      assert.equal(decodeBlobRef([1, whole, chunks]), null);
    }
  });

  it('are cut at the same places, however the content is read', async () => {
    const { replica } = (await World.begin(1, 1)).first;
    const content = noise(9_000_000, 1);
    const expected = [...chunkBoundaries(content)].map(
      ([start, end]) => chunkOf(content.subarray(start, end)).hash,
    );
    for (const step of [65_537, content.byteLength]) {
      const starts = Array.from({ length: Math.ceil(content.byteLength / step) }, (_, at) => at);
      const pieces = starts.map((at) => content.subarray(at * step, (at + 1) * step));
      const ref = await replica.transact(() => replica.blobs.store(pieces, content.byteLength));
      assert.deepEqual(replica.blobs.chunksOf(ref), expected);
      assert(content.equals(replica.blobs.load(ref)!));
    }
  });

  /** Stores `content` from pieces of `step` bytes, and compares the result with one cut of it all. */
  async function expectStored(content: Buffer, step: number, size = content.length) {
    const { replica } = (await World.begin(1, 1)).first;
    function* pieces() {
      const piece = Buffer.alloc(step);
      for (let at = 0; at < content.length; at += step)
        yield piece.subarray(0, content.copy(piece, 0, at));
    }
    const ref = await replica.transact(() => replica.blobs.store(pieces(), size));
    const taken = content.subarray(0, size);
    assert.deepEqual([ref.size, ref.hash], [taken.length, hashHex('wn/file/1', taken)]);
    assert.deepEqual(
      replica.blobs.chunksOf(ref),
      [...chunkBoundaries(taken)].map(([from, to]) => chunkOf(taken.subarray(from, to)).hash),
    );
    assert(taken.equals(replica.blobs.load(ref)!));
  }

  it('are the same on both sides of the size for two threads, and of a window’s end', async () => {
    for (const more of [-1, 0, 1]) await expectStored(noise(8 * 2 ** 20 + more, 2), 262_144);
  });

  it('are the same for any size, pieces and repeats, also if the size was wrong', async () => {
    for (let seed = SEED; seed < SEED + rounds(60, 12); seed++) {
      const [[length, step, zeros, size]] = await fc.sample(
        fc.noBias(fc.tuple(...Array.from({ length: 4 }, () => fc.integer({ min: 1, max: 1e6 })))),
        { seed, numRuns: 1 },
      );
      const part = noise(length, seed);
      const content = Buffer.concat([part, Buffer.alloc(zeros), part]);
      const claimed = seed % 3 === 0 ? 3 * size : content.length;
      await withThresholds(seed, () => expectStored(content, step, claimed));
    }
  });

  /** A workspace with 40 new pictures, each twice, and a disk that takes its time for blobs. */
  async function withNewPictures(failingWrite = -1) {
    const { files, work, replica } = (await World.begin(1, 1)).first;
    const pictures = Array.from({ length: 40 }, (_, at) =>
      noise(at % 4 ? 20_000 : 900_000, at + 1),
    );
    pictures.forEach((picture, at) => {
      for (const copy of 'ab') files.overwrite(`${at}${copy}.png`, picture);
    });
    const { storage } = replica.ports;
    const replace = storage.replace.bind(storage);
    const writes = { begun: 0, running: 0, bytes: 0 };
    storage.replace = async (path, ...rest) => {
      if (!path.startsWith('blobs/')) return replace(path, ...rest);
      const isFailing = writes.begun++ === failingWrite;
      writes.running += 1;
      for (const piece of [rest[0]].flat()) writes.bytes += piece.byteLength;
      await new Promise(setImmediate);
      if (!isFailing) await replace(path, ...rest);
      writes.running -= 1;
      if (isFailing) throw new Error('the disk has failed');
    };
    return { replica, pictures, writes, commit: () => work.commit({ message: null, force: true }) };
  }

  it('of new files share packs, and each is written once', async () => {
    const { replica, pictures, writes, commit } = await withNewPictures();
    await commit();
    assert.deepEqual([writes.begun, writes.running], [3, 0]);
    assert.equal(Math.round(writes.bytes / 20_000), (30 * 20_000 + 10 * 900_000) / 20_000);
    pictures.forEach((picture, at) => {
      const ref = replica.view.blobOf(replica.view.entry(`${at}b.png`)!.node)!;
      assert(picture.equals(replica.blobs.load(ref)!));
    });
  });

  for (const failingWrite of [0, 1, 2]) {
    it(`of new files are not committed if write ${failingWrite} fails`, async () => {
      const { replica, writes, commit } = await withNewPictures(failingWrite);
      await assert.rejects(commit(), /the disk has failed/);
      assert.equal(writes.running, 0);
      assert.equal(replica.view.entry('0a.png'), null);
    });
  }

  it('split a list that no frame could carry, and ask for it part by part', async () => {
    const { replica } = (await World.begin(1, 1)).first;
    const hashes = Array.from(
      { length: LISTED_CHUNKS_MAX + 1 },
      (_, at) => chunkOf(Buffer.from(String(at))).hash,
    );
    const flat = encodeChunkList(hashes.slice(1));
    assert.deepEqual(flat.parts, []);
    const { list, parts } = encodeChunkList(hashes);
    for (const each of [flat.list, list, ...parts]) assert(each.bytes.length <= CHUNK_BYTES_MAX);
    const ref = { size: 1, hash, chunks: { list: list.hash } };
    await replica.transact(async () => {
      replica.wanted.want(ref);
      await replica.flush(null);
    });
    assert.deepEqual(replica.wanted.list(Infinity), [list.hash]);
    await replica.takeBlobs([list]);
    assert.deepEqual(
      replica.wanted.list(Infinity).toSorted(),
      parts.map((part) => part.hash).sort(),
    );
    await replica.takeBlobs(parts);
    assert.deepEqual(replica.wanted.list(Infinity).toSorted(), hashes.toSorted());
    assert.deepEqual(replica.blobs.chunksOf(ref), hashes);
  });

  it('know no chunks of what is no list', async () => {
    const { replica } = (await World.begin(1, 1)).first;
    await replica.takeBlobs([{ hash, bytes }]);
    assert.equal(replica.blobs.holds(hash), true);
    assert.equal(replica.blobs.chunksOf({ size: 1, hash, chunks: { list: hash } }), null);
  });
});
