/** Downloads the chunks that this copy wants, from the segments that are known to hold them. */
import { orNull } from '../../core/errors.js';
import { decodeChunkList, hashesInList } from '../../repo/blobs/api.js';
import { type FrameImporter, MessageAssemblers } from '../intake.js';
import { decodeMessage } from '../session/frames.js';
import type { KnownSegment } from './memory.js';
import { isSameSegmentRange } from './names.js';
import type { SegmentFailure } from './reading.js';
import type { Segment } from './segment.js';
import type { StorageSession } from './session.js';
import {
  chunkHashIn,
  chunkIdOf,
  chunkIdsIn,
  eachChunkId,
  holdsChunkTest,
  keepsChunkTest,
} from './storedChunks.js';
import { readAhead } from './readAhead.js';

/** Returns the segments that couldn't be read, each with the reason. */
export async function fetchWantedChunks(
  session: StorageSession,
  intake: FrameImporter,
): Promise<readonly (readonly [KnownSegment, SegmentFailure])[]> {
  await skipOldVersions(session);
  const fetcher = new ChunkFetcher(session, intake);
  // Repeats, because a list may name chunks in a segment that came before it.
  while (await fetcher.round());
  return [...fetcher.failures];
}

async function skipOldVersions({ given: { store }, memory }: StorageSession): Promise<void> {
  const skippable = store.oldVersions?.skippable() ?? [];
  if (skippable.length === 0) return;
  // A chunk that is wanted by its own hash stays wanted if the storage lacks it.
  const wanted = new Set(store.blobsWanted(Infinity).map(chunkIdOf));
  await store.oldVersions?.skip(skippable.filter(keepsChunkTest(memory, (id) => wanted.has(id))));
}

class ChunkFetcher {
  readonly failures = new Map<KnownSegment, SegmentFailure>();
  /** Chunk ids. */
  private wanted = new Set<string>();
  private readonly seen = new Set<string>();
  private readonly isStored: (hash: string) => boolean;

  constructor(
    private readonly session: StorageSession,
    private readonly intake: FrameImporter,
  ) {
    this.isStored = holdsChunkTest(session.memory.segments);
  }

  /** Returns true if it has found chunks. */
  async round(): Promise<boolean> {
    const { session, seen } = this;
    const { segments } = session.memory;
    this.wanted = new Set();
    this.want(session.given.store.blobsWanted(Infinity));
    const before = seen.size;
    session.given.storage.willGet?.([...this.useful(segments)].map((part) => session.nameOf(part)));
    const fetch = (part: KnownSegment) => session.fetch(part);
    for await (const [part, opened] of readAhead(this.useful(segments), fetch)) {
      if (typeof opened === 'string') this.failures.set(part, opened);
      else await this.take(part, opened);
    }
    return seen.size > before;
  }

  private want(hashes: readonly string[]): void {
    const { downloads } = this.session.given;
    const open = hashes.filter(
      (hash) => !this.seen.has(chunkIdOf(hash)) && !downloads?.leaves(hash),
    );
    for (const hash of open) this.wanted.add(chunkIdOf(hash));
    downloads?.reserve(open.filter(this.isStored));
  }

  private *useful(segments: readonly KnownSegment[]): Generator<KnownSegment> {
    for (const part of segments) if (this.isUseful(part)) yield part;
  }

  private isUseful(part: KnownSegment): boolean {
    if (this.wanted.size === 0 || part.goneMs !== undefined || this.failures.has(part))
      return false;
    if (part.chunks === undefined) return this.session.given.searchesAll === true;
    for (const id of eachChunkId(part.chunks)) if (this.wanted.has(id)) return true;
    return false;
  }

  private async take(part: KnownSegment, { frames }: Segment): Promise<void> {
    const { session, intake, wanted, seen } = this;
    const parts = new MessageAssemblers();
    for (const { frame } of frames) {
      const id = chunkIdOf(chunkHashIn(frame) ?? '');
      const message = wanted.delete(id) ? orNull(() => decodeMessage(frame)) : null;
      if (message?.type !== 'blob' || message.bytes === null) continue;
      seen.add(id);
      intake.gather(message, parts, frame.byteLength);
      // The chunks of a list usually follow it, so they come without a second download.
      const listed = [...hashesInList(decodeChunkList(message.bytes))];
      this.want(listed.filter((hash) => !session.given.store.holdsBlob(hash)));
    }
    await intake.flush();
    const chunks = chunkIdsIn(frames);
    if (chunks === part.chunks) return;
    const segments = session.memory.segments.map((each) =>
      isSameSegmentRange(each, part) ? { ...each, chunks } : each,
    );
    await session.keep({ segments });
  }
}
