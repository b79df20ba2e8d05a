/** How a session goes on after its peer has stored nothing of a batch of the strong log. */
import assert from 'node:assert/strict';
import type { StrongLogStore } from '../../src/sync/session/store.js';
import { indexMessage, StrongLogTransfer } from '../../src/sync/session/strong.js';

describe('the transfer of the strong log, after a batch that found the peer’s ledger busy', () => {
  let index: number;
  let transfer: StrongLogTransfer;

  const reads = (liveIndex: number | null) =>
    transfer.effects(liveIndex).filter((effect) => effect.do === 'readStrong');

  function refuseBatch(): void {
    transfer.settle({ on: 'strongRead', after: 9, records: [] });
    transfer.take(indexMessage(9, []));
  }

  beforeEach(() => {
    index = 10;
    const store = { index: () => index, successions: () => [] };
    transfer = new StrongLogTransfer(store as unknown as StrongLogStore);
    transfer.take(indexMessage(9, []));
  });

  it('tries again with each new entry while it follows, and not in between', () => {
    for (; index <= 12; index++) {
      assert.deepEqual(reads(index), [{ do: 'readStrong', after: 9, upTo: index }]);
      refuseBatch();
      assert.deepEqual(reads(index), []);
    }
  });

  it('tries again without a new entry, after ever more heartbeats', () => {
    reads(index);
    refuseBatch();
    const tries = [];
    for (let heartbeat = 1; heartbeat <= 20; heartbeat++) {
      transfer.noteHeartbeat();
      if (reads(index).length === 0) continue;
      tries.push(heartbeat);
      refuseBatch();
    }
    assert.deepEqual(tries, [1, 2, 4, 8, 16]);
  });

  it('leaves the entries to the next sync otherwise', () => {
    assert.equal(reads(null).length, 1);
    refuseBatch();
    index += 1;
    assert.deepEqual(reads(null), []);
    assert.ok(transfer.done);
  });
});
