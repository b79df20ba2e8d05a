/** Deltas and forms give back their chunk, and no bytes can make their reader crash or run long. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { brotliCompressSync, crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { CHUNK_BYTES_MAX } from '../../src/core/limits.js';
import { nodeDeflate } from '../../src/node/deflate.js';
import { chunkOf } from '../../src/repo/blobs/chunkLists.js';
import { applyDelta, makeDelta } from '../../src/repo/blobs/delta.js';
import { FormCodec } from '../../src/repo/blobs/forms.js';
import { Export } from '../support/exports.js';
import { rounds } from '../support/seed.js';

const forms = new FormCodec(nodeDeflate, { crc32 });
const noise = (word: string, bytes: number): Buffer =>
  createHash('shake256', { outputLength: bytes }).update(word).digest();
const BASES = [
  new Export(1, 60_000).bytes,
  noise('base', CHUNK_BYTES_MAX),
  Buffer.alloc(30_000),
  noise('short', 17),
];
const HASHES = BASES.map((base) => chunkOf(base).hash);

const piece = fc
  .tuple(fc.nat(4), fc.nat(CHUNK_BYTES_MAX), fc.constantFrom(1, 15, 16, 31, 32, 49, 512, 20_000))
  .map(([base, from, length]) => {
    const source = BASES[base] ?? noise(`${from}`, length);
    return source.subarray(from % source.length).subarray(0, length);
  });

function withChecksum(form: Buffer): Buffer {
  if (form.length >= 4) form.writeUInt32LE(crc32(form.subarray(0, -4)), form.length - 4);
  return form;
}

describe('a form of a chunk', () => {
  it('gives back any mix of old and new bytes', async () => {
    let deltas = 0;
    await fc.assert(
      fc.property(fc.array(piece, { minLength: 1, maxLength: 12 }), (pieces) => {
        const target = Buffer.concat(pieces);
        const whole = forms.whole(chunkOf(target));
        const plain = whole.isForm ? forms.decode(forms.parse(whole.bytes)!, []) : whole.bytes;
        assert.ok(target.equals(plain!));
        const delta = makeDelta(target, BASES);
        if (delta === null) return;
        deltas += 1;
        const used = delta.used.map((at) => HASHES[at]!);
        const form = forms.parse(forms.encode(target.length, used, delta.bytes))!;
        assert.deepEqual(form.bases, used);
        assert.ok(
          target.equals(
            forms.decode(
              form,
              delta.used.map((at) => BASES[at]!),
            )!,
          ),
        );
      }),
      { numRuns: rounds(600) },
    );
    assert.ok(deltas > 50, `only ${deltas} deltas`);
  });

  it('is refused after any flipped bit', () => {
    const form = forms.encode(5, [HASHES[0]!], Buffer.from('short'));
    for (let bit = 0; bit < 8 * form.length; bit++) {
      const flipped = Buffer.from(form);
      flipped[bit >> 3]! ^= 1 << (bit & 7);
      assert.equal(forms.parse(flipped), null);
    }
  });

  it('makes its stated size or nothing, whatever bytes a peer has put under a true checksum', async () => {
    const data = new Export(1, 60_000);
    const [few, many] = [data.change(0.002), data.change(0.1)];
    const samples = [
      forms.whole(chunkOf(few)).bytes,
      ...[few, many].map((target) =>
        forms.encode(target.length, [HASHES[0]!], makeDelta(target, [BASES[0]!])!.bytes),
      ),
    ];
    const edits = fc.array(fc.tuple(fc.oneof(fc.nat(60), fc.nat()), fc.nat(255)), { maxLength: 4 });
    const outcomes = new Set<string>();
    await fc.assert(
      fc.property(fc.nat(2), edits, fc.option(fc.nat(80)), (sample, changes, cut) => {
        const bytes = Buffer.from(samples[sample]!.subarray(0, cut ?? Infinity));
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        const form = forms.parse(withChecksum(bytes));
        const plain =
          form &&
          forms.decode(
            form,
            form.bases.map(() => BASES[0]!),
          );
        assert.ok(
          plain === null || (plain.length === form!.size && plain.length <= CHUNK_BYTES_MAX),
        );
        outcomes.add(form === null ? 'malformed' : plain === null ? 'undecodable' : 'decoded');
      }),
      { numRuns: rounds(6_000) },
    );
    assert.equal(outcomes.size, 3);
  });

  it('leaves no byte of its target unwritten, whatever the steps are', async () => {
    const steps = fc.array(fc.oneof(fc.nat(3), fc.constantFrom(16, 20, 64), fc.nat(255)));
    await fc.assert(
      fc.property(steps, fc.nat(100), (numbers, size) => {
        const [first, second] = [Buffer.alloc(size, 1), Buffer.alloc(size, 2)];
        const delta = Uint8Array.from(numbers);
        if (applyDelta(delta, BASES, first) && applyDelta(delta, BASES, second))
          assert.ok(first.equals(second));
      }),
      { numRuns: rounds(6_000) },
    );
  });

  it('is refused if its stream holds more than its size', () => {
    const head = Buffer.from([100, 0, 0, 128]);
    const bomb = brotliCompressSync(Buffer.alloc(10_000_000));
    const form = forms.parse(withChecksum(Buffer.concat([head, bomb, Buffer.alloc(4)])))!;
    assert.equal(forms.decode(form, []), null);
  });
});
