/**
 * The journal records that don't count, because the repository lacks their commits. After a crash,
 * they are the journal's last ones. If a disk has lost a stored commit, later records may have copied
 * its entries, and those copies describe versions that the history lacks.
 */
import { equalBytes } from '../../core/bytes.js';
import type { NodeId } from '../../core/model/ids.js';
import type { TreeEntry } from './entry.js';

interface SkippedChange {
  /** The worknode's entry before the first skipped record. */
  readonly before: TreeEntry | undefined;
  readonly skipped: TreeEntry;
  /** The worknode's entry in the last record that counts, if that came later. */
  readonly later?: TreeEntry;
}

export class SkippedRecords {
  private readonly changes = new Map<NodeId, SkippedChange>();

  constructor(private readonly entryOf: (node: NodeId) => TreeEntry | undefined) {}

  skip(put: readonly TreeEntry[]): void {
    for (const skipped of put) {
      const change = this.changes.get(skipped.node) ?? { before: this.entryOf(skipped.node) };
      this.changes.set(skipped.node, { ...change, skipped });
    }
  }

  /** Call this with the entries of each record that goes with no commit. */
  follow(put: readonly TreeEntry[]): void {
    for (const later of put) {
      const change = this.changes.get(later.node);
      if (change !== undefined) this.changes.set(later.node, { ...change, later });
    }
  }

  /**
   * The worknodes whose entries rest on a skipped record. Each has the entry that holds again, or
   * nothing if the file has been written since, so that only its content shows its version.
   */
  corrections(): ReadonlyMap<NodeId, TreeEntry | undefined> {
    const corrections = new Map<NodeId, TreeEntry | undefined>();
    for (const [node, { before, skipped, later }] of this.changes)
      if (later) corrections.set(node, isSameVersion(skipped, later) ? before : undefined);
    return corrections;
  }

  clear(): void {
    this.changes.clear();
  }
}

function isSameVersion(a: TreeEntry, b: TreeEntry): boolean {
  const hasSameBase = a.base && b.base ? equalBytes(a.base, b.base) : a.base === b.base;
  return a.path === b.path && a.hash === b.hash && hasSameBase;
}
