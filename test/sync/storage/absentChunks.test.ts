/** Chunks that a writer lacked at its first upload, and has now. */
import assert from 'node:assert/strict';
import { STORED_ABSENT_CHUNKS_MAX } from '../../../src/core/limits.js';
import { chunkHashIn } from '../../../src/sync/storage/storedChunks.js';
import {
  buildMissingSegments,
  type StorageSyncReplica,
} from '../../../src/sync/storage/writing.js';

describe('absent chunks', () => {
  it('are all uploaded later, even if they were too many for the list', async () => {
    const hashes = Array.from({ length: STORED_ABSENT_CHUNKS_MAX + 5 }, (_, at) =>
      at.toString(16).padStart(4, '0').repeat(16),
    );
    const store: Partial<StorageSyncReplica> = {
      blobsWanted: () => [],
      holdsBlob: () => true,
      readBlob: () => Uint8Array.of(1),
      have: () => [],
      since: () => [],
      async *blobsNamedSince(_have, strongAfter = 0) {
        if (strongAfter === 0) yield* hashes.map((hash) => ({ hash, path: null }));
      },
    };
    const absent = hashes.slice(0, STORED_ABSENT_CHUNKS_MAX);
    const covered = { segments: [], absent, have: [], strong: 1 };
    const uploaded = [];
    for await (const { frames } of buildMissingSegments(covered, store as StorageSyncReplica, ''))
      uploaded.push(...frames.map(({ frame }) => chunkHashIn(frame)));
    assert.deepEqual(uploaded.sort(), hashes);
  });
});
