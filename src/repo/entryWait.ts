/**
 * Keeps a commit pending until the strong log has the entry that its author had seen. Commits travel
 * ahead of entries, so otherwise a broken sync would show an effect without its cause.
 *
 * The entry may never come: every ledger with it may be lost, or its index may be made up. So a
 * wait has an end, and a commit that has shown once doesn't wait again. One wait covers all commits
 * of the copy. It begins when the first one has to wait, and ends when none is left.
 */
import { utf8 } from '../core/bytes.js';
import { ENTRY_WAIT_MS } from '../core/limits.js';
import type { Commit } from '../core/model/commit.js';
import {
  decodeEntryMark,
  entryMarkOf,
  entryMarkSalt,
  isLaterEntry,
  type EntryMark,
} from '../core/model/entryMark.js';
import type { LogId } from '../core/model/ids.js';
import { encodeSeq } from './index/records.js';
import { key, type Key } from './index/tables.js';
import type { ReplicaState } from './replicaState.js';

/** Has the time at which the wait began. The index has it too, but doesn't outlive a reboot. */
const PATH = 'waiting';
/** The start of a wait that is over, but whose commits may not be folded yet. */
const GIVEN_UP = 0;
const SINCE = key.meta('entryWait');

export class EntryWait {
  private isUnsaved = false;

  constructor(private readonly replica: ReplicaState) {}

  get isOn(): boolean {
    return this.sinceMs !== null;
  }

  /** The time at which the wait is given up. Null if no commit waits. */
  get untilMs(): number | null {
    const { sinceMs } = this;
    return sinceMs === null || sinceMs === GIVEN_UP ? null : sinceMs + ENTRY_WAIT_MS;
  }

  /** True if the commit must stay pending for its entry. */
  holds(commit: Commit): boolean {
    const { strong, ports } = this.replica;
    if (ports.isBare === true) return false;
    const mark = this.markOf(commit);
    if (mark === null || !isLaterEntry(mark, this.lastEntry())) return false;
    // An entry that rests on the commit is later than all entries that its author had.
    if (strong.handedIn.seqOf(commit.log) >= commit.header.seq) return false;
    const { sinceMs } = this;
    // A clock that was set back must not prolong the wait.
    return sinceMs === null || Math.abs(ports.clock.wallMs() - sinceMs) < ENTRY_WAIT_MS;
  }

  /**
   * True if the group was recovered after the entries that the commit's author had. Those that are
   * missing here were dropped. Call it for the next commit of a log.
   */
  predatesRecovery(commit: Commit): boolean {
    const mark = this.markOf(commit) ?? this.lastNamedBy(commit.log);
    return mark !== null && mark.recoveries < this.lastEntry().recoveries;
  }

  /** Does nothing during a wait. */
  begin(): void {
    if (!this.isOn) this.change(Math.floor(this.replica.ports.clock.wallMs()));
  }

  /** Lets the next `settle` fold the commits that wait. */
  giveUp(): void {
    if (this.isOn) this.change(GIVEN_UP);
  }

  /** Call this when no commit waits for an entry. */
  end(): void {
    const { sinceMs } = this;
    if (sinceMs === null) return;
    this.isUnsaved ||= sinceMs !== GIVEN_UP;
    this.replica.tables.remove(SINCE);
  }

  /**
   * Call this before the index is rebuilt. Unless a wait was on, all commits have shown already. They
   * must show again, even if the ledger was lost.
   */
  async resume(): Promise<void> {
    const { ports, tables } = this.replica;
    const text = Buffer.from((await ports.storage.read(PATH)) ?? []).toString('latin1');
    tables.put(SINCE, encodeSeq(/^\d{1,14}$/.test(text) ? Number(text) : GIVEN_UP));
  }

  /** Call this before the commits are written. */
  async save(): Promise<void> {
    if (!this.isUnsaved) return;
    const { storage } = this.replica.ports;
    const sinceMs = this.sinceMs ?? GIVEN_UP;
    await (sinceMs === GIVEN_UP ? storage.remove(PATH) : storage.replace(PATH, utf8(`${sinceMs}`)));
    this.isUnsaved = false;
  }

  /** The mark for a log's next change. Null if the log has named the last entry already. */
  markFor(log: LogId): EntryMark | null {
    if (this.replica.strong.index === 0) return null;
    const [last, named] = [this.lastEntry(), this.lastNamedBy(log)];
    return named === null || isLaterEntry(last, named) ? last : null;
  }

  noteFolded(commit: Commit): void {
    const mark = this.markOf(commit);
    if (mark !== null) this.replica.tables.put(namedKey(commit.log), entryMarkSalt(mark));
  }

  private markOf(commit: Commit): EntryMark | null {
    return entryMarkOf(commit, this.replica.fold.groups.of(commit));
  }

  private lastNamedBy(log: LogId): EntryMark | null {
    const salt = this.replica.tables.get(namedKey(log));
    return salt === undefined ? null : decodeEntryMark(salt);
  }

  private lastEntry(): EntryMark {
    const { index, successions } = this.replica.strong;
    return { index, recoveries: successions.length };
  }

  private get sinceMs(): number | null {
    return this.replica.tables.number(SINCE);
  }

  private change(sinceMs: number): void {
    this.replica.tables.put(SINCE, encodeSeq(sinceMs));
    this.isUnsaved = true;
  }
}

function namedKey(log: LogId): Key {
  return key.meta('namedEntry ') + log;
}
