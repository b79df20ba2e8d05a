/** How the large files of a module are stored and passed on. */
import assert from 'node:assert/strict';
import { encodeCanonical } from '../../src/core/encoding/canonical.js';
import { packInputs, seekableBytes, unpackInputs } from '../../src/jobs/client/attachments.js';
import { bytesOf } from '../../src/jobs/engine/fileContent.js';
import { contentOfPages, PageWriter, storeFiles } from '../../src/jobs/engine/module/pages.js';
import { createScratch } from '../../src/jobs/node/scratchFile.js';
import { Seeded } from '../sim/random.js';

describe('the files of a module', () => {
  it('read as they were written, leave the inputs alone, and use freed space again', () => {
    const random = new Seeded(1);
    const noise = Buffer.from(random.bytes(200_000));
    const scratch = createScratch();
    let end = 0;
    const write = scratch.write.bind(scratch);
    scratch.write = (at, bytes) => ((end = Math.max(end, at + bytes.byteLength)), write(at, bytes));
    const inputs = { a: noise.subarray(0, 10_001), b: noise.subarray(7), c: Buffer.alloc(0) };
    const stored = storeFiles(scratch, inputs);
    const files = [...stored.values()].map(({ size, pages }) => ({ size, pages: [...pages] }));
    const models = Object.values(inputs).map((bytes) => Buffer.from(bytes));
    const writer = new PageWriter(scratch, stored.values(), () => files);
    for (let round = 0; round < 1_000; round++) {
      const which = random.int(0, 2);
      const [at, length] = [random.int(0, 100_000), random.int(0, 100_000)];
      const isCut = random.chance(0.4);
      const size = isCut ? at : Math.max(files[which]!.size, at + length);
      writer.resize(files[which]!, size);
      models[which] = Buffer.concat([models[which]!], size).fill(
        0,
        Math.min(size, models[which]!.length),
      );
      const bytes = noise.subarray(round, round + (isCut ? 0 : length));
      writer.write(files[which]!, at, bytes);
      models[which].set(bytes, at);
      assert.ok(
        models[which].equals(bytesOf(contentOfPages(scratch, files[which]!))),
        `round ${round}`,
      );
    }
    for (const [name, bytes] of Object.entries(inputs))
      assert.ok(bytes.equals(bytesOf(contentOfPages(scratch, stored.get(name)!))));
    assert.ok(end > 4 * 2 ** 20 && end < 6 * 2 ** 20, `${end} bytes`);
    scratch.close();
  });

  it('are stored beside the job as canonical CBOR', () => {
    const sizes = [0, 23, 24, 256, 70_000];
    const files = new Map(
      sizes.map((size) => [`${'ü'.repeat(size % 29)}-${size}`, new Uint8Array(size).fill(7)]),
    );
    const packed = bytesOf(packInputs(files));
    assert.ok(Buffer.from(encodeCanonical(files)).equals(packed));
    const found = unpackInputs(seekableBytes(packed)).map(
      ([path, content]) => [path, bytesOf(content)] as const,
    );
    assert.deepEqual(new Map(found), files);
    assert.throws(() => unpackInputs(seekableBytes(packed.subarray(0, -1))), /can’t be read/);
  });
});
