/**
 * Raft's view of the log: stored entries, then unstable ones that aren't stored yet. Invariant:
 * applied <= committed <= lastIndex.
 */
import { assert, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { entriesSize, entrySize, limitSize, type EntryId } from './entries.js';
import type { RaftEntry, Index, LogStorage, Snapshot, Term } from './types.js';
import { Unstable } from './unstable.js';

/** Hint for errors after which a voter must be replaced. How depends on whether a majority is left. */
export const REPLACE_VOTER_HINT = say`replace this voter by an anchor with a new --root; ${elsewhere(wn('anchors status'))} on a member says how`;

/** Details of an error that says that a voter has lost entries which it had confirmed. */
export const LOST_ENTRIES_ERROR_DETAILS = { forgotten: true } as const;

export class RaftLog {
  readonly #storage: LogStorage;
  readonly unstable: Unstable;
  committed: Index;
  applied: Index;

  constructor(storage: LogStorage) {
    this.#storage = storage;
    this.unstable = new Unstable(storage.lastIndex() + 1);
    this.committed = storage.firstIndex() - 1;
    this.applied = this.committed;
  }

  firstIndex(): Index {
    const { snapshot } = this.unstable;
    return snapshot === null ? this.#storage.firstIndex() : snapshot.metadata.index + 1;
  }

  lastIndex(): Index {
    return this.unstable.lastIndex() ?? this.#storage.lastIndex();
  }

  lastId(): EntryId {
    const index = this.lastIndex();
    const term = this.term(index);
    assert(term !== null, `the last entry ${index} has no term`);
    return { term, index };
  }

  /** Returns the term for indexes in [firstIndex - 1, lastIndex], null for others. */
  term(index: Index): Term | null {
    const unstable = this.unstable.term(index);
    if (unstable !== null) return unstable;
    if (index < this.firstIndex() - 1 || index > this.lastIndex()) return null;
    return this.#storage.term(index);
  }

  matches({ index, term }: EntryId): boolean {
    return this.term(index) === term;
  }

  /**
   * Returns true if a log that ends at `last` contains every committed entry of this one (§3.6.1).
   */
  isUpToDate(last: EntryId): boolean {
    const own = this.lastId();
    return last.term > own.term || (last.term === own.term && last.index >= own.index);
  }

  snapshot(): Snapshot | null {
    return this.unstable.snapshot ?? this.#storage.snapshot();
  }

  /**
   * Returns entries from `from` on that fit `maxBytes`, but at least one. Returns null if they were
   * compacted.
   */
  entries(from: Index, maxBytes: number): readonly RaftEntry[] | null {
    const last = this.lastIndex();
    return from > last ? [] : this.slice(from, last + 1, maxBytes);
  }

  /**
   * Returns entries of [lo, hi) that fit `maxBytes`, but at least one. Returns null if `lo` was
   * compacted.
   */
  slice(lo: Index, hi: Index, maxBytes: number): readonly RaftEntry[] | null {
    assert(lo <= hi && hi <= this.lastIndex() + 1, `no slice [${lo}, ${hi}) of this log`);
    if (lo < this.firstIndex()) return null;
    if (lo === hi) return [];
    const { offset } = this.unstable;
    if (lo >= offset) return limitSize(this.unstable.slice(lo, hi), maxBytes);
    const cut = Math.min(hi, offset);
    const stored = this.#storage.entries(lo, cut, maxBytes);
    if (stored === null || hi <= offset || stored.length < cut - lo) return stored;
    const room = maxBytes - entriesSize(stored);
    const rest = limitSize(this.unstable.slice(offset, hi), room);
    const [first] = rest;
    return first === undefined || entrySize(first) > room ? stored : [...stored, ...rest];
  }

  /**
   * Appends a leader's entries after `prev`, replacing any that conflict. Returns the index of the
   * last one, or null if this log doesn't contain `prev`.
   */
  maybeAppend(prev: EntryId, entries: readonly RaftEntry[], committed: Index): Index | null {
    if (!this.matches(prev)) return null;
    const news = entries.findIndex((entry) => !this.matches(entry));
    if (news >= 0) this.append(entries.slice(news));
    const last = prev.index + entries.length;
    this.commitTo(Math.min(committed, last));
    return last;
  }

  /** Throws `damage` if committed entries would be replaced. */
  append(entries: readonly RaftEntry[]): Index {
    const [first] = entries;
    if (first === undefined) return this.lastIndex();
    if (first.index <= this.committed) {
      throw damaged(
        `entry ${first.index} was committed here, but the leader has a different one`,
        'a voter has lost or rolled back its disk; stop the group and compare the logs',
      );
    }
    this.unstable.truncateAndAppend(entries);
    return this.lastIndex();
  }

  /**
   * Returns the last entry at or before `index` whose term is at most `term`. Two members' logs
   * can't match after it. The result has term 0 if the term is unknown.
   */
  findConflictByTerm(index: Index, term: Term): EntryId {
    for (let at = index; at > 0; at--) {
      const own = this.term(at);
      if (own === null) return { index: at, term: 0 };
      if (own <= term) return { index: at, term: own };
    }
    return { index: 0, term: 0 };
  }

  /**
   * Commits up to `at` if that entry is of the leader's own term. Older entries are only committed
   * together with such a one (§3.6.2).
   */
  maybeCommit(at: EntryId): boolean {
    if (at.term === 0 || at.index <= this.committed || !this.matches(at)) return false;
    this.commitTo(at.index);
    return true;
  }

  /**
   * Raises the commit index; never lowers it. Throws `damage` if this log lacks entries that it has
   * acknowledged.
   */
  commitTo(index: Index): void {
    if (index <= this.committed) return;
    if (index > this.lastIndex()) {
      throw damaged(
        `entry ${index} is committed, but this member, which had confirmed it, has lost all after ` +
          `${this.lastIndex()}`,
        say`the others have these entries; ${REPLACE_VOTER_HINT}`,
        LOST_ENTRIES_ERROR_DETAILS,
      );
    }
    this.committed = index;
  }

  /** Replaces the whole log by a snapshot. */
  restore(snapshot: Snapshot): void {
    this.committed = snapshot.metadata.index;
    this.unstable.restore(snapshot);
  }

  /** Returns committed entries to apply that fit `maxBytes`. */
  nextCommitted(maxBytes: number): readonly RaftEntry[] {
    if (!this.hasNextCommitted) return [];
    const entries = this.slice(this.applied + 1, this.committed + 1, maxBytes);
    assert(entries !== null, 'an entry was compacted before it was applied');
    return entries;
  }

  get hasNextCommitted(): boolean {
    // The snapshot must be applied before the entries after it.
    return this.unstable.snapshot === null && this.applied < this.committed;
  }

  appliedTo(index: Index): void {
    assert(
      index >= this.applied && index <= this.committed,
      `applied ${index} of [${this.applied}, ${this.committed}]`,
    );
    this.applied = index;
  }
}

/** A disk has lost acknowledged data, so this member must stop. */
function damaged(what: string, hint: UserText, details = {}): WnError {
  return new WnError('damage', `${what}; nothing was changed`, { hint, details });
}
