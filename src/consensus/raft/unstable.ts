/** The end of the log that isn't stored yet: entries, and at most one snapshot before them. */
import { assert } from '../../core/errors.js';
import type { RaftEntry, Index, Snapshot, Term } from './types.js';

export class Unstable {
  snapshot: Snapshot | null = null;
  #entries: RaftEntry[] = [];

  /** `offset` is the index of the first unstable entry, or of the next one if there are none. */
  constructor(public offset: Index) {}

  get hasEntries(): boolean {
    return this.#entries.length > 0;
  }

  /** Returns null if there are neither entries nor a snapshot. */
  lastIndex(): Index | null {
    if (this.hasEntries) return this.offset + this.#entries.length - 1;
    return this.snapshot?.metadata.index ?? null;
  }

  term(index: Index): Term | null {
    const entry = this.#entries[index - this.offset];
    if (entry !== undefined) return entry.term;
    const metadata = this.snapshot?.metadata;
    return metadata?.index === index ? metadata.term : null;
  }

  /** Returns a copy of all entries, which later appends leave unchanged. */
  entries(): readonly RaftEntry[] {
    return [...this.#entries];
  }

  /** Records that the snapshot and `entries` are stored. They must be all that is unstable. */
  markStored(entries: readonly RaftEntry[]): void {
    assert(entries.at(-1) === this.#entries.at(-1), 'the log changed while it was being stored');
    this.offset += this.#entries.length;
    this.#entries = [];
    this.snapshot = null;
  }

  /** Continues the log after a snapshot. */
  restore(snapshot: Snapshot): void {
    this.offset = snapshot.metadata.index + 1;
    this.#entries = [];
    this.snapshot = snapshot;
  }

  /** Appends entries and replaces any at or after the first one's index. */
  truncateAndAppend(entries: readonly RaftEntry[]): void {
    const from = entries[0]?.index ?? 0;
    const end = this.offset + this.#entries.length;
    assert(from > 0 && from <= end, `entries at ${from} leave a gap behind ${end - 1}`);
    this.offset = Math.min(this.offset, from);
    this.#entries.length = from - this.offset;
    this.#entries.push(...entries);
  }

  /** Returns the unstable entries of [lo, hi); all of them must exist. */
  slice(lo: Index, hi: Index): readonly RaftEntry[] {
    const end = this.offset + this.#entries.length;
    assert(lo >= this.offset && lo <= hi && hi <= end, `no entries [${lo}, ${hi}) in memory`);
    return this.#entries.slice(lo - this.offset, hi - this.offset);
  }
}
