/** Both sides end an exchange that goes round in circles. */
import assert from 'node:assert/strict';
import { ChunkQueue } from '../../src/sync/session/chunkQueue.js';
import { IncomingStream } from '../../src/sync/session/incoming.js';

const HASH = 'ab'.repeat(32);
const BYTES = new Uint8Array(8);

describe('a request for the same chunks', () => {
  const askedOf = (bytes: Uint8Array | null) => () => {
    const queue = new ChunkQueue({ readBlob: () => bytes, holdsBlob: () => bytes !== null });
    for (let round = 0; round < 20; round++) {
      queue.add({ hashes: [HASH], bases: round % 2 === 0 ? undefined : [] });
      queue.next();
    }
  };

  it('is refused by a sender that has answered it several times', () => {
    assert.throws(askedOf(BYTES), /the same contents again and again/);
  });

  it('may come again and again while the sender lacks the chunks', () => {
    assert.doesNotThrow(askedOf(null));
  });

  it('isn’t repeated for ever by a receiver whose store goes on wanting them', () => {
    const store = { headsAt: () => [], blobsWanted: () => [HASH], holdsBlob: () => false };
    const incoming = new IncomingStream({ store, receiving: true, wantsBlobs: true });
    incoming.follow();
    incoming.recheckMissingChunks();
    assert.throws(() => {
      for (let round = 0; round < 20; round++) {
        incoming.effectsLive();
        incoming.take({ type: 'blob', hash: HASH, bytes: BYTES }, BYTES);
        incoming.store();
        incoming.kept(0);
      }
    }, /the same contents again and again/);
  });
});
