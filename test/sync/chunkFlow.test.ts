import assert from 'node:assert/strict';
import { STRONG_TIMEOUT_MS } from '../../src/consensus/limits.js';
import { ChunkFlow } from '../../src/sync/chunkFlow.js';
import { ChunkReservations, RESERVATION_MS } from '../../src/sync/session/chunkReservations.js';
import { encodeMessage } from '../../src/sync/session/frames.js';
import { exchange, TestClock } from './channels.js';
import { workspaceOf } from './workspace.js';

const BLOB = encodeMessage({ type: 'blob', hash: 'ab'.repeat(32), bytes: new Uint8Array(200_000) });

/**
 * Sends through a link with an endless queue. Returns the share of its rate, and the longest wait.
 * Every `lossEvery`th frame takes two more round trips, and holds up the later frames, as in TCP.
 */
function transfer(bytesPerMs: number, roundTripMs: number, forMs: number, lossEvery = Infinity) {
  const clock = new TestClock();
  const [sender, receiver] = [new ChunkFlow(clock), new ChunkFlow(clock)];
  let [freeAtMs, queuedMs, arrivalMs, frames] = [0, 0, 0, 0];
  const send = (): void => {
    const frame = sender.next(() => BLOB);
    if (frame === null) return;
    freeAtMs = Math.max(freeAtMs, clock.monotonicMs()) + frame.byteLength / bytesPerMs;
    const waitMs = freeAtMs - clock.monotonicMs();
    queuedMs = Math.max(queuedMs, waitMs);
    const roundTrips = ++frames % lossEvery === 0 ? 3 : 1;
    arrivalMs = Math.max(arrivalMs, Math.ceil(freeAtMs + roundTrips * roundTripMs));
    clock.after(arrivalMs - clock.monotonicMs(), () => {
      assert.equal((receiver.take(frame) ?? BLOB).byteLength, BLOB.byteLength);
      if (receiver.owesConfirmation) sender.take(receiver.confirmation());
      send();
    });
    send();
  };
  send();
  clock.advance(forMs);
  return { share: receiver.progress / forMs / bytesPerMs, queuedMs };
}

describe('the flow of chunks', () => {
  it('fills slow and fast links, and keeps their queues short', () => {
    const slow = transfer(125, 600, 60_000);
    assert.ok(slow.share > 0.9 && slow.queuedMs < 2_000, JSON.stringify(slow));
    const fast = transfer(20_000, 100, 10_000);
    assert.ok(fast.share > 0.9 && fast.queuedMs < 500, JSON.stringify(fast));
  });

  it('doesn’t take the burst of receipts after a lost packet for a faster link', () => {
    for (const lossEvery of [3, 7, 20]) {
      const lossy = transfer(125, 600, 120_000, lossEvery);
      // The request behind the queue needs the other half, if one of its own packets is lost.
      assert.ok(lossy.share > 0.9 && lossy.queuedMs < STRONG_TIMEOUT_MS / 2, JSON.stringify(lossy));
    }
  });

  it('refuses false receipts, and pieces of too much or of another message', () => {
    const take = (...messages: Parameters<typeof encodeMessage>[0][]) => {
      const flow = new ChunkFlow(new TestClock());
      return () => messages.map((message) => flow.take(encodeMessage(message)));
    };
    const piece = { type: 'piece', last: false, bytes: BLOB } as const;
    assert.throws(take({ type: 'received', bytes: 1 }), /never sent/);
    assert.throws(take(piece, piece), /too many pieces/);
    assert.throws(take({ ...piece, last: true, bytes: encodeMessage({ type: 'ask' }) }), /BLOB/);
  });
});

describe('chunks that another session brings', () => {
  function setUp() {
    const [a, b, c] = workspaceOf(['a', 'b', 'c']);
    const clock = new TestClock();
    const anchor = Object.assign(b!, { downloads: new ChunkReservations(clock) });
    anchor.downloads.join().reserve(a!.commitChunks([new Uint8Array(50_000)]));
    return { holder: a!, other: c!, anchor, clock };
  }

  it('keep only a caller that holds them, until that session stalls', async () => {
    const { holder, other, anchor, clock } = setUp();
    const { near } = await exchange(holder, anchor, 'push');
    assert.deepEqual([near.blobsSent, near.peerAwaitsChunks], [0, true]);
    assert.equal((await exchange(other, anchor, 'push')).near.peerAwaitsChunks, undefined);
    clock.advance(RESERVATION_MS);
    assert.equal((await exchange(holder, anchor, 'push')).far.blobsReceived, 1);
  });
});
