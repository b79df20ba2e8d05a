/**
 * Fetches the contents that a backup or bundle needs and this copy lacks. Old versions go straight
 * into the file: stored here, they would fill the disk that `wn gc --old-versions` has just freed.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { hashHex } from '../../core/model/crypto.js';
import {
  chunkHashesOfBlobs,
  decodeChunkList,
  type BlobRef,
  type ChunkRequest,
} from '../../repo/blobs/api.js';
import { oldVersionsNotHere } from '../../repo/upkeep/api.js';
import type { Chunk } from '../../sync/session/store.js';
import { failuresText, fetchChunks, pullChunks } from '../remotes/oldVersions.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';

export class ChunksForFile {
  /** The number of old versions that the file lacks. Known once `oldVersions` has ended. */
  oldVersionsLeftOut = 0;
  /** The last error of each remote, by its name. */
  private readonly failures = new Map<string, WnError>();
  private readonly inFile = new Set<string>();

  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
  ) {}

  /** Stores the chunks that any sync would bring, and changes no file. */
  async fetchWanted(): Promise<void> {
    const { wanted, blobs } = this.repository.replica;
    const hashes = wanted.list(Infinity);
    await this.fetch({ hashes: () => hashes.filter((hash) => !blobs.holds(hash)) });
  }

  /** Yields the chunks of old versions as they arrive. The transfer waits for the reader. */
  async *oldVersions(): AsyncGenerator<Chunk> {
    const refs = await oldVersionsNotHere(this.repository.replica);
    if (refs.length === 0) return;
    const pipe = new TransformStream<Chunk, Chunk>();
    const writer = pipe.writable.getWriter();
    let isRead = true;
    const write = (chunk: Chunk): Promise<void> =>
      writer.write(chunk).catch(() => Promise.reject(interruptedError()));
    const fetching = this.fetch({
      hashes: () => (isRead ? this.lacking(refs) : []),
      divert: (chunks) => this.divert(chunks, write),
    })
      .then(
        () => writer.close(),
        (error: unknown) => writer.abort(error),
      )
      // Closing fails only if the reader has stopped, and the reader reports why.
      .catch(() => undefined);
    try {
      yield* pipe.readable;
    } finally {
      isRead = false;
      await fetching;
    }
    this.oldVersionsLeftOut = refs.filter((ref) => !this.isComplete(ref)).length;
  }

  /** Says why contents are missing, and what to do. */
  whyIncomplete(): string {
    const errors = [...this.failures];
    if (errors.some(([, { code }]) => code === 'disk_full'))
      return 'this copy’s disk has no room for them; free some space there, and repeat the command';
    const failed = errors.map(([name, { message }]) => ({ name, message }));
    const why = failed.length === 0 ? 'no remote has them' : failuresText(failed);
    return `${why}; repeat the command when a remote that has them is in reach`;
  }

  private async fetch({ hashes, divert }: ChunkRequest): Promise<void> {
    const { context, repository } = this;
    const { replica } = repository;
    const pullFromEach = () =>
      fetchChunks(replica, hashes, async (remote) => {
        // A copy that can't be written must still get its backup.
        const pulled = await pullChunks(context, repository, remote).catch(rethrowIfBug);
        if (pulled instanceof WnError) this.failures.set(remote.name, pulled);
        return pulled;
      });
    await replica.wanted.requesting({ hashes: () => [], ...(divert && { divert }) }, pullFromEach);
    if (context.interruption.signal.aborted) throw interruptedError();
  }

  /** Leaves to the copy what it wants itself, lists of chunks, and false chunks, which it refuses. */
  private async divert(
    chunks: readonly Chunk[],
    write: (chunk: Chunk) => Promise<void>,
  ): Promise<readonly Chunk[]> {
    const wanted = new Set(this.repository.replica.wanted.own());
    const left: Chunk[] = [];
    for (const chunk of chunks) {
      const { hash, bytes } = chunk;
      if (wanted.has(hash) || decodeChunkList(bytes) || hashHex('wn/blob/1', bytes) !== hash) {
        left.push(chunk);
      } else if (!this.inFile.has(hash)) {
        await write(chunk);
        this.inFile.add(hash);
      }
    }
    return left;
  }

  private *lacking(refs: readonly BlobRef[]): Generator<string> {
    const { blobs } = this.repository.replica;
    for (const hash of chunkHashesOfBlobs(blobs, refs))
      if (!this.inFile.has(hash) && !blobs.holds(hash)) yield hash;
  }

  private isComplete(ref: BlobRef): boolean {
    return this.lacking([ref]).next().done === true;
  }
}
