/**
 * Fetches the contents that a backup or bundle needs and this copy lacks. Old versions go straight
 * into the file: stored here, they would fill the disk that `wn gc --old-versions` has just freed.
 * So does any other content that the copy has no room for.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { hashHex } from '../../core/model/crypto.js';
import {
  chunkHashesOfBlobs,
  decodeChunkList,
  parseFormHead,
  type CheckedChunk,
  type BlobRef,
  type ChunkRequest,
} from '../../repo/blobs/api.js';
import { chunkPlanOf, oldVersionsNotHere } from '../../repo/upkeep/api.js';
import type { Chunk } from '../../sync/session/store.js';
import { failuresText, fetchChunks, pullChunks } from '../remotes/oldVersions.js';
import type { Context } from '../workspace/context.js';
import { interruptedError } from '../workspace/failure.js';
import type { Repository } from '../workspace/repository.js';

export class ChunksForFile {
  /** The number of old versions that the file lacks. Known once `notStored` has ended. */
  oldVersionsLeftOut = 0;
  /** The number of chunks that this copy wants and the file lacks. Known at the same time. */
  missing = 0;
  /** The last error of each remote, by its name. */
  private readonly failures = new Map<string, WnError>();
  /** If set, a chunk goes into the file in the form in which it has come, once its bases are there. */
  private keepsForms = false;
  private readonly inFile = new Set<string>();

  constructor(
    private readonly context: Context,
    private readonly repository: Repository,
  ) {}

  /** Stores the chunks that any sync would bring, if all fit. Changes no file. */
  async fetchWanted(): Promise<void> {
    const { replica } = this.repository;
    const { wanted, blobs } = replica;
    const hashes = chunkPlanOf(replica) === null ? wanted.list(Infinity) : [];
    await this.fetch({ hashes: () => hashes.filter((hash) => !blobs.holds(hash)) });
    this.missing = wanted.list(Infinity).length;
  }

  /** Yields the chunks that this copy doesn't store. The transfer waits for the reader. */
  async *notStored({ keepsForms = false } = {}): AsyncGenerator<Chunk> {
    this.keepsForms = keepsForms;
    const { replica } = this.repository;
    const refs = await oldVersionsNotHere(replica);
    const hasNoRoom = chunkPlanOf(replica) !== null;
    const lacking = (): Iterable<string> =>
      this.lacking(refs, hasNoRoom ? replica.wanted.own() : []);
    if (refs.length > 0 || hasNoRoom) yield* this.stream(lacking);
    this.oldVersionsLeftOut = refs.filter((ref) => !this.isComplete(ref)).length;
    // If nothing was missing before, only commits that came too late for the file can want chunks.
    if (this.missing > 0) this.missing = new Set(this.lacking([], replica.wanted.own())).size;
  }

  private async *stream(hashes: () => Iterable<string>): AsyncGenerator<Chunk> {
    const pipe = new TransformStream<Chunk, Chunk>();
    const writer = pipe.writable.getWriter();
    let isRead = true;
    const write = (chunk: Chunk): Promise<void> =>
      writer.write(chunk).catch(() => Promise.reject(interruptedError()));
    const fetching = this.fetch({
      hashes: () => (isRead ? hashes() : []),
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

  /**
   * Leaves to the copy lists of chunks, and false chunks, which it refuses. A chunk that the copy wants
   * comes a second time only if the copy has found room and asked for it.
   */
  private async divert(
    chunks: readonly CheckedChunk[],
    write: (chunk: Chunk) => Promise<void>,
  ): Promise<readonly Chunk[]> {
    const wanted = new Set(this.repository.replica.wanted.own());
    const left: Chunk[] = [];
    for (const chunk of chunks) {
      const { hash, bytes, form } = chunk;
      if (decodeChunkList(bytes) || hashHex('wn/blob/1', bytes) !== hash) {
        left.push(chunk);
      } else if (!this.inFile.has(hash)) {
        const isReadable =
          form && parseFormHead(form)!.bases.every((base) => this.inFile.has(base));
        await write(
          this.keepsForms && isReadable ? { hash, bytes: form, isForm: true } : { hash, bytes },
        );
        this.inFile.add(hash);
        // The next version comes as a delta on this one, which the copy doesn't store.
        this.repository.replica.blobs.rememberBase({ hash, bytes });
      } else if (wanted.has(hash)) {
        left.push(chunk);
      }
    }
    return left;
  }

  /** The chunks of these blobs, and those among `more`, that neither the file nor the copy has. */
  private *lacking(refs: readonly BlobRef[], more: Iterable<string> = []): Generator<string> {
    const { blobs } = this.repository.replica;
    for (const hashes of [chunkHashesOfBlobs(blobs, refs), more])
      for (const hash of hashes) if (!this.inFile.has(hash) && !blobs.holds(hash)) yield hash;
  }

  private isComplete(ref: BlobRef): boolean {
    return this.lacking([ref]).next().done === true;
  }
}
