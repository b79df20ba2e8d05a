/**
 * Decides when a new synced copy of the index (`indexCopy.ts`) pays. Making it drops the index's
 * outdated bytes and shrinks its texts, and the logs are sealed at the same time. So most small
 * commands don't wait for compression.
 */
import { orNull, rethrowIfBug } from '../core/errors.js';
import { encodeSeq } from './index/records.js';
import { key } from './index/tables.js';
import { saveIndexCopy } from './indexCopy.js';
import { withWriterLock } from './lock.js';
import type { ReplicaState } from './replicaState.js';
import { sealLogs } from './sealLogs.js';

/** Folding this many bytes of ops takes about as long as folding one small commit. */
const BYTES_PER_COMMIT = 1_024;
const FILES_PER_SAVE_MAX = 16;
/** A large index takes longer to copy, so it may lack this share of all work. */
const UNCOPIED_SHARE = 1 / 200;
/** In a new process, a copy takes half as long as a small commit. So many commits share that cost. */
const BLOATED_WORK_MIN = 16;
/** A busy process copies the index at most this often, and once more when it ends. */
const PAUSE_MS = 30_000;
/** A process that has folded this many bytes of ops compresses them, even if the copy is recent. */
const LARGE_CHANGE_BYTES = 128 * 1024;
/** Sealing shorter tails would save little, and make many small files. */
const SEALED_BYTES_MIN = 64 * 1024;

/** Counts the work of folding in small commits. An entry of the strong log counts as one. */
export class IndexCopySchedule {
  /** True if a write of this process has found the copy too old. */
  private wasTooOld = false;
  private unwrittenWork = 0;
  private writtenWork = 0;
  /** What this process has folded since its last copy. */
  private foldedBytes = 0;
  /** `Tables.compactions` when this process last looked at the copy. */
  private compactions = 0;
  private lastMs: number;

  constructor(private readonly replica: ReplicaState) {
    this.lastMs = replica.ports.clock.monotonicMs();
  }

  noteCommit(): void {
    this.unwrittenWork += 1;
  }

  /**
   * A copy from before would make commands compare these files with the disk again. A save's few files
   * count with its commit.
   */
  noteFilesUpdated(count: number): void {
    if (count > FILES_PER_SAVE_MAX) this.unwrittenWork += count;
  }

  /** Call this before each write of the index. */
  noteWrite(): void {
    const { tables, fold } = this.replica;
    const added = this.unwrittenWork + Math.floor(fold.unwrittenBytes / BYTES_PER_COMMIT);
    this.writtenWork = this.read('work') + added;
    if (added > 0) tables.put(key.meta('work'), encodeSeq(this.writtenWork));
    this.unwrittenWork = 0;
    this.foldedBytes += fold.unwrittenBytes;
    this.wasTooOld = this.isTooOld();
  }

  /** Call this after a change that makes the copy useless. */
  noteOutdated(): void {
    if (this.read('copiedWork') > 0) this.replica.tables.mark(key.meta('copiedWork'), encodeSeq(0));
    this.wasTooOld = this.isTooOld();
  }

  get isDue(): boolean {
    return this.wasTooOld || this.hasCompacted;
  }

  get isDueAfterPause(): boolean {
    return this.isDue && this.replica.ports.clock.monotonicMs() - this.lastMs >= PAUSE_MS;
  }

  /** Between two transactions, an old file that only the copy keeps on disk can't wait for the pause. */
  get isDueBetweenWrites(): boolean {
    return this.isDueAfterPause || this.keepsOldFile;
  }

  get hasLargeChange(): boolean {
    if (this.foldedBytes < LARGE_CHANGE_BYTES || !this.replica.ports.indexFiles) return false;
    return this.foldedBytes >= this.writtenWork * UNCOPIED_SHARE * BYTES_PER_COMMIT;
  }

  /** Needs the writer lock. Nothing depends on this upkeep, so a fault of the disk fails no command. */
  async saveIfDue(): Promise<void> {
    const { replica } = this;
    this.wasTooOld = false;
    const isTooOld = this.isTooOld();
    this.compactions = replica.tables.compactions;
    if (!isTooOld || replica.damage !== null) return;
    // The healing decides what becomes of damaged segments.
    if (!replica.knownDamage.isAny) await sealLogs(replica, SEALED_BYTES_MIN).catch(rethrowIfBug);
    await this.save();
  }

  /** Makes a new copy, due or not. Needs the writer lock. */
  async save(): Promise<void> {
    const { replica, work } = this;
    this.lastMs = replica.ports.clock.monotonicMs();
    this.foldedBytes = 0;
    orNull(() => replica.fold.documents.stored.patchAll());
    await saveIndexCopy(replica)
      .then(() => replica.tables.mark(key.meta('copiedWork'), encodeSeq(work)))
      .catch(rethrowIfBug);
  }

  /** Takes the lock. If another process has it, that one's next write finds that the copy is due. */
  async saveAtEnd(): Promise<void> {
    const { ports, tables } = this.replica;
    await withWriterLock(ports, 0, async () => {
      tables.renew();
      if (tables.isWiped) return;
      // The texts to patch may be in logs that another process has added.
      this.replica.refresh();
      await this.saveIfDue();
    }).catch(rethrowIfBug);
  }

  /** Call this for an index that was just restored from the copy. */
  noteRestored(): void {
    this.replica.tables.mark(key.meta('copiedWork'), encodeSeq(this.work));
  }

  private isTooOld(): boolean {
    const { ports, tables } = this.replica;
    if (ports.indexFiles === undefined) return false;
    if (this.hasLargeChange || this.keepsOldFile) return true;
    const [work, copied] = [this.work, this.read('copiedWork')];
    if (work - copied >= BLOATED_WORK_MIN && tables.isBloated) return true;
    return work - copied >= Math.max(ports.indexFiles.commitsPerCopy, work * UNCOPIED_SHARE);
  }

  /** The copy shares the index's file. After a compaction, only the copy keeps the old file on disk. */
  private get keepsOldFile(): boolean {
    return this.hasCompacted && this.read('copiedWork') > 0;
  }

  private get hasCompacted(): boolean {
    return this.replica.tables.compactions !== this.compactions;
  }

  /** All that this copy has folded, in small commits. */
  get work(): number {
    return this.read('work') + this.replica.strong.index;
  }

  private read(name: 'work' | 'copiedWork'): number {
    return this.replica.tables.number(key.meta(name)) ?? 0;
  }
}
