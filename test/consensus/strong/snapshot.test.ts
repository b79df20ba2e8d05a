import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { WnError } from '../../../src/core/errors.js';
import { toHex } from '../../../src/core/bytes.js';
import type { Action } from '../../../src/consensus/strong/types.js';
import { groupFromGenesis } from '../../../src/consensus/strong/group.js';
import { decodeState, encodeState } from '../../../src/consensus/ledger/snapshot.js';
import { A, add, ALICE, B, BOB, C, GENESIS, GROUP, set, TestLog } from './fixtures.js';

function someState(): Uint8Array {
  const log = new TestLog();
  log.ask(ALICE, [set(A, 'x'.repeat(2_000)), set(A, 1, [0])]);
  log.ask(BOB, [{ action: 'claim', nodes: [A, B], leaseMs: 5_000 }]);
  log.ask(ALICE, [{ action: 'delete', node: B }]);
  log.beginChange(add(2));
  return encodeState(log.state);
}

const isInvalid = (error: unknown): boolean => error instanceof WnError && error.code === 'invalid';

describe('snapshots of the strong state', () => {
  it('come back as they were', () => {
    const bytes = someState();
    assert.equal(toHex(encodeState(decodeState(bytes, GROUP))), toHex(bytes));
  });

  it('go on as the state that they were taken from', () => {
    const claim = (node: string): Action => ({ action: 'claim', nodes: [node], leaseMs: 5_000 });
    const steps = [set(A, 1), claim(A), set(B, 2), set(B, 3, [0]), claim(B), set(B, 4)];
    const kept = new TestLog();
    const taken = new TestLog();
    for (const action of [...steps, { action: 'delete', node: A } as const, claim(C), set(C, 5)]) {
      kept.ask(ALICE, [action]);
      taken.append(kept.entries.at(-1)!.entry.data);
      assert.deepEqual([...taken.state.nodes.entries()], [...kept.state.nodes.entries()]);
      assert.deepEqual([...taken.state.nodes.claims()], [...kept.state.nodes.claims()]);
      for (let rest = kept.state.answered; rest.oldest !== undefined; rest = rest.withoutOldest())
        assert.deepEqual(taken.state.answered.get(rest.oldest.key), rest.oldest);
      const bytes = encodeState(taken.state);
      assert.equal(toHex(bytes), toHex(encodeState(kept.state)));
      taken.state = decodeState(bytes, GROUP);
    }
  });

  it('are refused cut at any byte, with any byte changed, and of another group', async () => {
    const bytes = someState();
    for (let end = 0; end < bytes.byteLength; end++) {
      assert.throws(() => decodeState(bytes.subarray(0, end), GROUP), isInvalid, `cut at ${end}`);
    }
    await fc.assert(
      fc.property(fc.nat(bytes.byteLength - 1), fc.integer({ min: 1, max: 255 }), (at, mask) => {
        const changed = Uint8Array.from(bytes);
        changed[at] = (changed[at] ?? 0) ^ mask;
        assert.throws(() => decodeState(changed, GROUP), isInvalid);
      }),
      { numRuns: 500 },
    );
    const other = groupFromGenesis({ ...GENESIS, ws: 'ab'.repeat(32) });
    assert.throws(() => decodeState(bytes, other), isInvalid);
    assert.throws(() => decodeState(Buffer.concat([bytes, bytes]), GROUP), isInvalid);
  });
});
