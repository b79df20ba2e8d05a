/** Decides when the synced copy of the index (`indexCopy.ts`) is so old that a new one pays. */
import { WnError } from '../core/errors.js';
import { decodeSeq, encodeSeq } from './index/records.js';
import { key } from './index/tables.js';
import { saveIndexCopy } from './indexCopy.js';
import { withWriterLock } from './lock.js';
import type { ReplicaState } from './replicaState.js';

/** Folding this many bytes of ops takes about as long as folding one small commit. */
const BYTES_PER_COMMIT = 1_024;
const FILES_PER_SAVE_MAX = 16;
/** A large index takes longer to copy, so it may lack this share of all work. */
const UNCOPIED_SHARE = 1 / 200;
/** A busy process copies the index at most this often, and once more when it ends. */
const PAUSE_MS = 30_000;

/** Counts the work of folding in small commits. An entry of the strong log counts as one. */
export class IndexCopySchedule {
  /** True if a write of this process has found the copy too old. */
  isDue = false;
  private unwrittenWork = 0;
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
    if (added > 0) tables.put(key.meta('work'), encodeSeq(this.read('work') + added));
    this.unwrittenWork = 0;
    this.isDue = this.isTooOld();
  }

  /** Call this after a change that makes the copy useless. */
  noteOutdated(): void {
    if (this.read('copiedWork') > 0) this.replica.tables.mark(key.meta('copiedWork'), encodeSeq(0));
    this.isDue = this.isTooOld();
  }

  get isDueAfterPause(): boolean {
    return this.isDue && this.replica.ports.clock.monotonicMs() - this.lastMs >= PAUSE_MS;
  }

  /** Needs the writer lock. The copy is only a cache, so a fault of the disk fails no command. */
  async saveIfDue(): Promise<void> {
    const { replica } = this;
    this.isDue = false;
    if (!this.isTooOld() || replica.damage !== null) return;
    this.lastMs = replica.ports.clock.monotonicMs();
    const work = this.work;
    try {
      await saveIndexCopy(replica);
      replica.tables.mark(key.meta('copiedWork'), encodeSeq(work));
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
    }
  }

  /** Takes the lock. If another process has it, that one's next write finds that the copy is due. */
  async saveAtEnd(): Promise<void> {
    const { ports, tables } = this.replica;
    try {
      await withWriterLock(ports, 0, async () => {
        tables.renew();
        if (!tables.isWiped) await this.saveIfDue();
      });
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
    }
  }

  /** Call this for an index that was just restored from the copy. */
  noteRestored(): void {
    this.replica.tables.mark(key.meta('copiedWork'), encodeSeq(this.work));
  }

  private isTooOld(): boolean {
    const { work } = this;
    const least = this.replica.ports.indexFiles?.commitsPerCopy ?? Infinity;
    return work - this.read('copiedWork') >= Math.max(least, work * UNCOPIED_SHARE);
  }

  private get work(): number {
    return this.read('work') + this.replica.strong.index;
  }

  private read(name: 'work' | 'copiedWork'): number {
    const bytes = this.replica.tables.get(key.meta(name));
    return bytes === undefined ? 0 : decodeSeq(bytes);
  }
}
