import assert from 'node:assert/strict';
import { applyPatch, makePatch } from '../../src/repo/fold/textPatch.js';
import { Seeded } from '../sim/random.js';
import { SEED } from '../support/seed.js';

describe('a patch of a text', () => {
  it('gives the text and each start of it, whatever was edited', () => {
    const random = new Seeded(SEED);
    for (let round = 0; round < 400; round++) {
      // With few letters, most matches are chance.
      const letters = [1, 2, 256][round % 3]!;
      const some = () => random.bytes(random.int(0, 2 ** random.int(0, round % 40 ? 12 : 17)));
      const base = Buffer.from(some().map((byte) => byte % letters));
      let text = base;
      for (let edits = random.int(0, 6); edits > 0; edits--) {
        const at = random.int(0, text.length);
        const added = random.bool() ? some() : base.subarray(random.int(0, base.length));
        text = Buffer.concat([text.subarray(0, at), added, text.subarray(at + some().length)]);
      }
      const patch = makePatch(base, text, Infinity)!;
      const read = (bytes: number) => base.subarray(0, bytes);
      assert.ok(applyPatch(patch, read, Infinity).equals(text), `round ${round}`);
      const wanted = random.int(0, text.length);
      const start = applyPatch(patch, read, wanted).subarray(0, wanted);
      assert.ok(start.equals(text.subarray(0, wanted)), `start in round ${round}`);
    }
  });

  it('holds only the new bytes, also after a long deletion, and gives up at its limit', () => {
    const lines = Array.from({ length: 9_000 }, (_, at) => `Line ${(at * 7_919) % 9_001}.\n`);
    const base = Buffer.from(lines.join(''));
    const edited = lines.with(10, 'First.\n').toSpliced(2_000, 3_000).toSpliced(5_000, 0, 'New.\n');
    assert.notEqual(makePatch(base, Buffer.from(edited.join('')), 100), null);
    assert.equal(makePatch(base, Buffer.from(new Seeded(SEED).bytes(5_000)), 4_000), null);
  });
});
