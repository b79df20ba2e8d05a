import assert from 'node:assert/strict';
import { ChunkFlow } from '../../src/sync/chunkFlow.js';
import { ChunkReservations, RESERVATION_MS } from '../../src/sync/session/chunkReservations.js';
import { encodeMessage } from '../../src/sync/session/frames.js';
import { exchange, TestClock } from './channels.js';
import { workspaceOf } from './workspace.js';

const BLOB = encodeMessage({ type: 'blob', hash: 'ab'.repeat(32), bytes: new Uint8Array(200_000) });

/** Sends through a link with an endless queue. Returns the share of its rate, and the longest wait. */
function transfer(bytesPerMs: number, roundTripMs: number, forMs: number) {
  const clock = new TestClock();
  const [sender, receiver] = [new ChunkFlow(clock), new ChunkFlow(clock)];
  let [freeAtMs, queuedMs] = [0, 0];
  const send = (): void => {
    const frame = sender.next(() => BLOB, true);
    if (frame === null) return;
    freeAtMs = Math.max(freeAtMs, clock.monotonicMs()) + frame.byteLength / bytesPerMs;
    const waitMs = freeAtMs - clock.monotonicMs();
    queuedMs = Math.max(queuedMs, waitMs);
    clock.after(Math.ceil(waitMs + roundTripMs), () => {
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
    assert.ok(slow.share > 0.9 && slow.queuedMs < 3_000, JSON.stringify(slow));
    const fast = transfer(20_000, 100, 10_000);
    assert.ok(fast.share > 0.9 && fast.queuedMs < 500, JSON.stringify(fast));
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

  it('are fetched from an earlier version, which wouldn’t come back', async () => {
    const { holder, anchor } = setUp();
    assert.equal((await exchange(holder, anchor, 'push', { versions: [6] })).far.blobsReceived, 1);
  });
});
