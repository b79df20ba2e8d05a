/** Takes purged content out of what a storage holds. One filter serves one exchange. */
import type { BlobRef } from '../blobs/blobs.js';
import { dropChunks } from './dropChunks.js';
import type { Chunk, CommitRun, RunWithEndTime } from '../history/transfer.js';
import type { Replica } from '../replica.js';
import {
  missingChunkLists,
  notePurgedChunks,
  purgedChunks,
  withoutSharedChunks,
} from '../purge/chunks.js';
import { runWithStandIns } from '../purge/standIns.js';
import { isOrderLog, runOfOrder } from '../purge/transfer.js';

/** Runs `work` under the replica's writer lock. */
type Locked = <T>(work: () => Promise<T>) => Promise<T>;

export class PurgeFilter {
  private noted: ReadonlySet<string>;
  private unshared: Promise<ReadonlySet<string>> | null = null;
  /** The large files in the commits that `run` has changed. */
  private readonly refs: BlobRef[] = [];
  /** Chunks that may list those of a purged file, and that only the storage has. */
  private readonly found: Chunk[] = [];

  constructor(
    private readonly replica: Replica,
    private readonly locked: Locked,
  ) {
    this.noted = purgedChunks(replica);
  }

  /** Changes whenever the filter may find more, so that files must be checked again. */
  get version(): string {
    const { purges } = this.replica;
    return [purges.all.length, purges.doneCount('ledger'), this.noted.size].join('/');
  }

  /** The chunks of purged files, including those that other files share. */
  get chunks(): ReadonlySet<string> {
    return this.noted;
  }

  /** False while this copy's ledger still has originals, so that `records` can't replace them. */
  get isComplete(): boolean {
    return !this.replica.purges.isDue('ledger');
  }

  /** Without these lists, a chunk of another file's old version could pass for a purged one. */
  missingLists(): Promise<ReadonlySet<string>> {
    this.unshared = null;
    return this.locked(() => missingChunkLists(this.replica));
  }

  /** True if a chunk that looks purged may belong to a kept file whose commit isn't here yet. */
  get mayKeep(): boolean {
    return this.replica.purges.all.some(({ targets }) => targets.keeps);
  }

  orders(): readonly { readonly id: string; readonly run: () => RunWithEndTime }[] {
    const { purges } = this.replica;
    return purges.all.map((order) => ({ id: order.id, run: () => runOfOrder(purges, order) }));
  }

  /** Returns `run` itself if it has nothing to erase. */
  run(run: CommitRun): CommitRun {
    return isOrderLog(run) ? run : runWithStandIns(this.replica, run, this.refs);
  }

  async records(after: number, records: readonly Uint8Array[]): Promise<readonly Uint8Array[]> {
    return (await this.replica.purgeLedger()).eraseRecords(after, records);
  }

  /** Notes the large files of purged worknodes in records that the storage is about to lose. */
  async noteRemoved(records: readonly Uint8Array[]): Promise<void> {
    this.refs.push(...(await this.replica.purgeLedger()).purgedBlobRefsIn(records));
  }

  async isPurged(chunk: Chunk): Promise<boolean> {
    if (!this.noted.has(chunk.hash)) return false;
    this.unshared ??= this.locked(() => withoutSharedChunks(this.replica, this.noted));
    if (!(await this.unshared).has(chunk.hash)) return false;
    this.found.push(chunk);
    return true;
  }

  /** Call this before a changed file is stored, since it no longer shows which chunks were purged. */
  async save(): Promise<void> {
    const [refs, found] = [this.refs.splice(0), this.found.splice(0)];
    if (refs.length + found.length === 0) return;
    const noted = await this.locked(() => notePurgedChunks(this.replica, refs, found));
    if (noted.size !== this.noted.size) [this.noted, this.unshared] = [noted, null];
  }

  /** A storage's chunks arrive unasked, so reading a file before its erasure may bring some back. */
  async dropStrayChunks(received: ReadonlySet<string>): Promise<void> {
    const { replica } = this;
    if (![...received].some((hash) => this.noted.has(hash))) return;
    await this.locked(async () => {
      this.noted = await notePurgedChunks(replica, []);
      const held = new Set([...this.noted].filter((hash) => replica.blobs.holds(hash)));
      await dropChunks(replica, await withoutSharedChunks(replica, held));
      await replica.flush(null);
    });
  }
}
