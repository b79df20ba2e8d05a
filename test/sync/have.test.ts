import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { equalBytes } from '../../src/core/bytes.js';
import { encodeCanonical } from '../../src/core/encoding/canonical.js';
import { hash } from '../../src/core/model/crypto.js';
import { SYNC_FORK_BRANCHES_MAX } from '../../src/core/limits.js';
import {
  applyDifference,
  compareWithStore,
  vectorCovers,
  vectorDifference,
  EMPTY_VECTOR,
  vectorEntries,
  logKey,
  LOG_HEADS_CODEC,
  mergeVectors,
  sharingWith,
  vectorHash,
  vectorOf,
  withoutLogs,
} from '../../src/sync/session/have.js';
import type { AdvertisedLogHead } from '../../src/sync/session/store.js';

const device = (n: number): string => n.toString(16).padStart(2, '0').repeat(32);
const headOf = (n: number): string => n.toString(16).padStart(2, '0').repeat(32);

/** Uses few logs and positions, so that two vectors often share a log, which may be forked. */
const entry: fc.Arbitrary<AdvertisedLogHead> = fc
  .record({ log: fc.nat(5), seq: fc.nat(4), branch: fc.nat(1) })
  .map(({ log, seq, branch }) => ({
    dev: device(log >> 1),
    epoch: device(log & 1).slice(0, 16),
    seq,
    head: headOf(16 * seq + branch),
  }));
const vector = fc
  .uniqueArray(entry, {
    maxLength: 8,
    selector: ({ dev, epoch, seq, head }) => `${dev}${epoch}${seq}${head}`,
  })
  .map(vectorOf);
const single = fc
  .uniqueArray(entry, { maxLength: 6, selector: ({ dev, epoch }) => dev + epoch })
  .map(vectorOf);

const same = (a: ReturnType<typeof vectorOf>, b: ReturnType<typeof vectorOf>): boolean =>
  equalBytes(vectorHash(a), vectorHash(b));

describe('vectors', () => {
  it('a basis and the difference give the vector back', async () => {
    await fc.assert(
      fc.property(vector, vector, (v, basis) => {
        assert.deepEqual(applyDifference(basis, vectorDifference(v, basis)), v);
      }),
    );
  });

  it('the difference from itself is empty, from nothing the whole', async () => {
    await fc.assert(
      fc.property(vector, (v) => {
        assert.equal(vectorDifference(v, v).size, 0);
        assert.deepEqual(vectorDifference(v, EMPTY_VECTOR), v);
      }),
    );
  });

  it('the hash is equal for equal vectors, whatever the order they were told in, and else differs', async () => {
    await fc.assert(
      fc.property(vector, vector, (a, b) => {
        const shuffled = vectorOf([...vectorEntries(a)].reverse());
        assert.ok(same(a, shuffled));
        const equal = JSON.stringify([...a.values()]) === JSON.stringify([...b.values()]);
        assert.equal(same(a, b), equal);
      }),
    );
  });

  it('the hash is that of the encoded list, as earlier versions compute it', () => {
    for (const count of [0, 1, 23, 24, 300]) {
      const epochOf = (at: number): string => at.toString(16).padStart(16, '0');
      const entries = Array.from({ length: count }, (_, at) => ({
        dev: device((at * 37) % 256),
        epoch: epochOf(at),
        seq: at,
        head: headOf(1),
      }));
      const logs = [...vectorOf(entries).values()];
      assert.deepEqual(logs.map(logKey), entries.map(logKey).sort());
      const whole = encodeCanonical(logs.map(LOG_HEADS_CODEC.encode));
      assert.ok(equalBytes(vectorHash(vectorOf(entries)), hash('wn/frontier/1', whole)));
    }
  });

  it('sharing with another vector changes nothing, and leaves only the difference unshared', async () => {
    await fc.assert(
      fc.property(vector, vector, (v, other) => {
        const shared = sharingWith(v, other);
        assert.deepEqual(shared, v);
        assert.equal(shared.unsharedKeys(other).length, vectorDifference(v, other).size);
      }),
    );
  });

  it('the merge is the same on both sides, and covers what each held where no log is forked', async () => {
    let covered = 0;
    await fc.assert(
      fc.property(single, single, (a, b) => {
        const both = mergeVectors(a, b);
        assert.deepEqual(both, mergeVectors(b, a));
        const clash = [...a.values()].some(({ heads, ...log }) => {
          const other = b.get(logKey(log))?.heads[0];
          return heads[0]?.seq === other?.seq && heads[0]?.head !== other?.head;
        });
        if (clash) return;
        covered += 1;
        assert.ok(vectorCovers(both, a) && vectorCovers(both, b));
      }),
    );
    assert.ok(covered > 20, 'the generator makes vectors that agree');
  });

  it('the merge leaves out a log whose branches differ', () => {
    const entryOf = (seq: number, head: number): AdvertisedLogHead => ({
      dev: device(1),
      epoch: device(1).slice(0, 16),
      seq,
      head: headOf(head),
    });
    const forked = vectorOf([entryOf(3, 1), entryOf(3, 2)]);
    assert.equal(mergeVectors(forked, vectorOf([entryOf(4, 5)])).size, 0);
    assert.equal(mergeVectors(vectorOf([entryOf(3, 1)]), vectorOf([entryOf(3, 2)])).size, 0);
    assert.deepEqual(mergeVectors(forked, forked), forked);
    assert.deepEqual(mergeVectors(forked, EMPTY_VECTOR), forked);
  });

  it('covers: reflexive, and broken by one newer head', async () => {
    await fc.assert(
      fc.property(single, (v) => {
        assert.ok(vectorCovers(v, v) && vectorCovers(v, EMPTY_VECTOR));
        const [first] = vectorEntries(v);
        if (first === undefined) return;
        const newer = vectorOf([
          ...vectorEntries(v).slice(1),
          { ...first, seq: first.seq + 1, head: headOf(99) },
        ]);
        assert.ok(vectorCovers(newer, v));
        assert.ok(!vectorCovers(v, newer));
      }),
    );
  });

  it('names at most so many branches of a log, the newest', () => {
    const many = Array.from({ length: SYNC_FORK_BRANCHES_MAX + 5 }, (_, at) => ({
      dev: device(1),
      epoch: device(1).slice(0, 16),
      seq: at,
      head: headOf(at),
    }));
    const [log] = [...vectorOf(many).values()];
    assert.equal(log?.heads.length, SYNC_FORK_BRANCHES_MAX);
    assert.equal(log?.heads[0]?.seq, SYNC_FORK_BRANCHES_MAX + 4);
  });

  it('tells a fork from being ahead', () => {
    const ours = new Map([[3, headOf(7)]]);
    const store = {
      headsAt: (_dev: string, _epoch: string, seq: number) =>
        [ours.get(seq)].filter((id) => id !== undefined),
    };
    const told = (seq: number, head: string) =>
      vectorOf([{ dev: device(1), epoch: device(1).slice(0, 16), seq, head }]);
    assert.deepEqual(compareWithStore(store, told(3, headOf(7))), { forks: [], allHeld: true });
    assert.deepEqual(compareWithStore(store, told(4, headOf(8))), { forks: [], allHeld: false });
    const forked = compareWithStore(store, told(3, headOf(8)));
    assert.equal(forked.allHeld, false);
    assert.deepEqual(
      forked.forks.map(({ seq, held, claimed }) => [seq, held, claimed]),
      [[3, [headOf(7)], headOf(8).slice(0, 16)]],
    );
  });

  it('without: leaves out the logs named and nothing else', () => {
    const v = vectorOf([
      { dev: device(1), epoch: device(1).slice(0, 16), seq: 1, head: headOf(1) },
      { dev: device(2), epoch: device(1).slice(0, 16), seq: 1, head: headOf(1) },
    ]);
    const [first, ...others] = v.values();
    assert.deepEqual([...withoutLogs(v, new Set([logKey(first!)])).values()], others);
  });
});
