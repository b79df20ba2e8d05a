/** The entries of files in a staging folder. No record of them may be stored before the files are. */
import type { Storage } from '../../core/ports.js';
import type { Replica } from '../../repo/replica.js';
import type { TreeEntry } from './entry.js';
import { TreeState } from './state.js';

/** Fewer entries take little memory unpacked, and are found faster. */
const PACKED_ENTRIES_MIN = 15_000;

export class StagedTreeState extends TreeState {
  private packedCount = 0;

  static empty(storage: Storage): StagedTreeState {
    return new StagedTreeState(storage);
  }

  override store(
    replica: Replica,
    put: readonly TreeEntry[],
    removed: string[] = [],
  ): Promise<void> {
    this.apply({ put, removed });
    return replica.flush(null);
  }

  override async compactIfDoubled(): Promise<void> {
    if (this.entries.size < Math.max(2 * this.packedCount, PACKED_ENTRIES_MIN)) return;
    this.pack(this.entries);
    this.packedCount = this.entries.size;
  }
}
