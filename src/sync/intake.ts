/**
 * Stores the content of frames from a file, in batches of `SYNC_CREDIT_BYTES`. Commits come before
 * the chunks that they refer to, and before entries of the strong log: the first commit says who may
 * certify those.
 */
import { SYNC_CREDIT_BYTES } from '../core/limits.js';
import type { SyncMessage } from './session/frames.js';
import { PartAssembler, countCommitsInRuns } from './session/pack.js';
import type { Chunk, RejectedRun, CommitRun, SyncStore } from './session/store.js';
import { StrongRecordAssembler } from './session/strongRecords.js';

/** Buffers for messages that are split over several frames. Each source of frames needs its own. */
export class MessageAssemblers {
  readonly runs = new PartAssembler();
  readonly records = new StrongRecordAssembler();
}

export class FrameImporter {
  /** Commits that were read, and those that were new. */
  commits = 0;
  added = 0;
  pending = 0;
  forks = 0;
  readonly rejected: RejectedRun[] = [];
  /** Hashes of the chunks that were read. `falseBlobs` counts those that didn't match their hash. */
  readonly chunks = new Set<string>();
  blobs = 0;
  falseBlobs = 0;
  /** True if the entries need no confirmation by the storage that has ordered them. */
  trustsEntries = false;
  /** Only a backup may have chunks in their stored forms. */
  takesForms = false;
  /** True if a file with earlier commits couldn't be read. */
  hasGap = false;
  private runs: CommitRun[] = [];
  private unstored: Chunk[] = [];
  private entries: { readonly after: number; readonly records: readonly Uint8Array[] }[] = [];
  private bytes = 0;

  constructor(private readonly store: Pick<SyncStore, 'ingest' | 'writeBlobs' | 'strong'>) {}

  /** Returns false if a message of this type has no content. Throws `invalid` for a malformed one. */
  gather(message: SyncMessage, parts: MessageAssemblers, bytes: number): boolean {
    this.bytes += bytes;
    if (message.type === 'runs' || message.type === 'part') {
      const runs = message.type === 'runs' ? message.runs : (parts.runs.add(message) ?? []);
      this.runs.push(...runs);
      this.commits += countCommitsInRuns(runs);
    } else if (message.type === 'records') {
      const records = parts.records.add(message) ?? [];
      if (records.length > 0) this.entries.push({ after: message.after, records });
    } else if (message.type === 'form' && this.takesForms) {
      this.unstored.push({ hash: message.hash, bytes: message.bytes, isForm: true });
    } else if (message.type !== 'blob') {
      return false;
    } else if (message.bytes !== null) {
      this.unstored.push({ hash: message.hash, bytes: message.bytes });
    }
    return true;
  }

  /** Stores the gathered content once it fills a batch, or includes strong log entries. */
  async settle(): Promise<void> {
    if (this.bytes >= SYNC_CREDIT_BYTES || this.entries.length > 0) await this.flush();
  }

  async flush(): Promise<void> {
    this.bytes = 0;
    if (this.runs.length > 0) {
      const result = await this.store.ingest(this.runs.splice(0));
      this.added += result.added;
      this.pending += result.pending;
      this.forks += result.forks;
      this.rejected.push(...result.rejected);
    }
    const chunks = this.unstored.splice(0);
    for (const { hash } of chunks) this.chunks.add(hash);
    const refused = chunks.length > 0 ? await this.store.writeBlobs(chunks) : 0;
    this.blobs += chunks.length - refused;
    this.falseBlobs += refused;
    const { strong } = this.store;
    // An entry may rest on a commit that was refused or is missing, and must not show without it.
    const isWithoutCommits = this.hasGap || this.rejected.length > 0;
    for (const { after, records } of this.entries.splice(0)) {
      if (after <= (strong?.index() ?? -1))
        await strong?.take(after, records, isWithoutCommits, () => this.trustsEntries);
    }
  }
}
