/**
 * Syncs the strong log as part of a session. Both sides send the index of their last entry. The
 * side with more entries then sends the missing ones in batches. Received records are trusted only
 * for their certificates. A peer that sends no index doesn't support this and gets nothing.
 * `branches.ts` checks that the entries which both sides have are the same.
 *
 * Entries rest on commits, so commits go first. A side offers only entries that it had when it chose
 * the commits to send, and the receiver stores records only after those commits. So a connection
 * that breaks never leaves an entry without its commits.
 */
import { WnError, type ErrorCode } from '../../core/errors.js';
import {
  compareSuccessions,
  type SuccessionComparison,
  type Succession,
} from '../../core/model/successions.js';
import { BranchExchange } from './branches.js';
import {
  sendMessage,
  sends,
  type StrongEvent,
  type SyncEffect,
  type SyncEvent,
} from './effects.js';
import { isBranchMessage, type StrongLogMessage } from './frames.js';
import { notAdmittedError } from './hello.js';
import type { StrongLogStore } from './store.js';
import { encodeRecordFrames, StrongRecordAssembler } from './strongRecords.js';

/**
 * Records that find the ledger busy come again in the next session. After a failure of the disk, the
 * commits that rest on them would wait unseen, while the sender believes that they were accepted.
 */
const ENDS_SESSION: readonly ErrorCode[] = [
  'invalid',
  'damage',
  'failed',
  'unreadable',
  'disk_full',
  'read_only',
];

const STRONG_EVENTS: ReadonlySet<string> = new Set<StrongEvent['on']>([
  'strongRead',
  'tookStrong',
  'strongFailed',
  'branchesRead',
  'tookBranches',
]);

export function isStrongEvent(event: SyncEvent): event is StrongEvent {
  return STRONG_EVENTS.has(event.on);
}

/** The message that tells the peer where this side's log ends. */
export function indexMessage(index: number, successions: readonly Succession[]): StrongLogMessage {
  return successions.length === 0
    ? { type: 'ledger', index }
    : { type: 'recovered', index, successions };
}

export class StrongLogTransfer {
  /** The index that this side has sent; null before that. */
  private announcedIndex: number | null = null;
  /**
   * The first index that this side has sent. The peer waits for records only up to it. Later ones
   * confirm batches, and may be higher if another session has brought entries meanwhile.
   */
  private offeredIndex: number | null = null;
  /** True if records arrived and the peer waits for the new index. */
  private owesIndex = false;
  /** The peer's last index; null before it was received. */
  peerIndex: number | null = null;
  /** True if the peer had entries that a recovery here has dropped. */
  peerHadVoidEntries = false;
  /** The recoveries of the peer's group. */
  private successions: readonly Succession[] = [];
  /** Index up to which the peer is expected to send records. */
  private expectedIndex = 0;
  /** True while a batch is being read or sent. The receiver answers with its new index. */
  private isSending = false;
  /** True if the peer stored nothing of the last batch. Only a session that follows tries again. */
  private isPeerStuck = false;
  /** The heartbeats since the peer last stored a batch. */
  private heartbeatsWhileStuck = 0;
  /** The index up to which the last batch was to be read. */
  private readUpTo = 0;
  /** True while the store reads, or stores records. */
  private reading = false;
  private isStoring = false;
  private readonly assembly = new StrongRecordAssembler();
  /** A batch that waits until the peer's commits are stored. */
  private arrived: { readonly after: number; readonly records: readonly Uint8Array[] } | null =
    null;
  /** The index at the session's start, until it is sent. A dialler chooses its commits then. */
  private firstIndex: number | null;

  private isWithheld = false;
  private branches: BranchExchange | null;

  constructor(private readonly store: StrongLogStore | undefined) {
    this.firstIndex = store?.index() ?? null;
    this.branches = store?.forks ? new BranchExchange(store.forks) : null;
  }

  /** Not null if this side has proof that the strong log has forked. */
  get forkError(): WnError | null {
    return this.store?.forks?.error() ?? null;
  }

  /** Ends the session instead of sending records. A member that this copy can't place is ahead of it. */
  withhold(): void {
    this.isWithheld = true;
  }

  /** True while the store is reading or writing strong log records for this session. */
  get busy(): boolean {
    return (
      (this.isStoring && this.arrived === null) || this.reading || this.branches?.busy === true
    );
  }

  /**
   * True if both sides hold the same, as far as possible. Entries that other processes add
   * meanwhile wait for the next session, since the peer doesn't expect them and may be gone.
   */
  get done(): boolean {
    const ours = this.held() ?? 0;
    const lacks =
      this.peerIndex !== null && this.peerIndex < this.offered(ours) && !this.isPeerStuck;
    return !this.isSending && !lacks && !this.expectsRecords && this.branches?.done !== false;
  }

  /**
   * True while expected records are missing. They may refer to chunks that weren't requested yet.
   * Records count as expected even if another peer has brought them meanwhile, because this peer
   * still sends them.
   */
  get expectsRecords(): boolean {
    if (this.branches?.isAwaiting === true) return true;
    return this.isStoring || this.announced(this.held() ?? 0) < this.expectedIndex;
  }

  /**
   * True if all records have arrived but this side hasn't confirmed them yet. The peer stays
   * connected until then, so the chunks that they refer to can still be requested.
   */
  get isPeerWaiting(): boolean {
    return this.owesIndex && !this.expectsRecords;
  }

  /**
   * Returns the last index of this side's strong log. If only the peer knows of a recovery of the
   * group, local entries after the recovery point are left out.
   */
  private held(): number | null {
    const index = this.store?.index() ?? null;
    const { upTo, counts } = this.agreement();
    return counts === 'theirs' && index !== null ? Math.min(index, upTo) : index;
  }

  private offered(ours: number): number {
    return Math.min(this.offeredIndex ?? ours, ours);
  }

  private announced(ours: number): number {
    return Math.min(this.announcedIndex ?? ours, ours);
  }

  private agreement(): SuccessionComparison {
    return compareSuccessions(this.store?.successions() ?? [], this.successions);
  }

  /** Handles the peer's index or a batch of its records. Throws `invalid`. */
  take(message: StrongLogMessage): void {
    if (this.store === undefined) return;
    if (isBranchMessage(message)) return this.branches?.take(message);
    if (message.type !== 'records') {
      this.successions = message.type === 'recovered' ? message.successions : [];
      const { upTo, counts } = this.agreement();
      const index = counts === 'ours' ? Math.min(message.index, upTo) : message.index;
      this.peerHadVoidEntries ||= index < message.index;
      this.branches?.compare(this.offeredIndex ?? 0, { upTo, counts });
      // A lower index comes from a peer that has just set a damaged part aside.
      this.isPeerStuck = this.isSending && index === this.peerIndex;
      if (index !== this.peerIndex) this.heartbeatsWhileStuck = 0;
      this.peerIndex = index;
      // An index sent in answer to a batch is no promise of more records.
      if (!this.isSending) this.expectedIndex = Math.max(this.expectedIndex, index);
      this.isSending = false;
      return;
    }
    if (this.isStoring) throw new WnError('invalid', 'records out of turn');
    const records = this.assembly.add(message);
    if (records === null) return;
    this.isStoring = records.length > 0;
    if (this.isStoring) this.arrived = { after: message.after, records };
    else this.recordBatch(0, 0);
  }

  /**
   * Offers refused records again, since no new entry may ever come. The waits double, because a peer
   * that can't store them at all would otherwise get a batch with each heartbeat.
   */
  noteHeartbeat(): void {
    if (this.isPeerStuck && Number.isInteger(Math.log2(++this.heartbeatsWhileStuck)))
      this.isPeerStuck = false;
  }

  /** Call this once the peer's commits are stored, or if this side takes none. */
  storeArrived(isWithoutCommits: boolean): readonly SyncEffect[] {
    const { arrived, branches } = this;
    if (branches?.isAwaiting === true) return branches.storeArrived(isWithoutCommits);
    this.arrived = null;
    return arrived === null ? [] : [{ do: 'takeStrong', ...arrived, isWithoutCommits }];
  }

  /**
   * Handles the result of a store operation. Throws if the peer's records were invalid, or
   * contradict the log held here.
   */
  settle(event: StrongEvent): readonly SyncEffect[] {
    switch (event.on) {
      case 'branchesRead':
        return this.branches?.send(event.branches) ?? [];
      case 'tookBranches':
        this.branches?.noteStored();
        return [];
      case 'strongRead':
        this.reading = false;
        return sends([...encodeRecordFrames(event.after, event.records)]);
      case 'tookStrong':
        this.recordBatch(event.count, event.upTo);
        if (event.count === 0) return [];
        return [{ do: 'moved', received: 0, chunks: event.count, acknowledged: 0 }];
      case 'strongFailed':
        this.recordBatch(0, 0);
        if (ENDS_SESSION.includes(event.error.code)) throw event.error;
        return [];
    }
  }

  /** Handles results of the store after the session has ended. */
  settleAfterEnd(event: StrongEvent): void {
    if (event.on === 'branchesRead' || event.on === 'tookBranches') this.settle(event);
    else if (event.on === 'strongRead') this.reading = false;
    else this.recordBatch(event.on === 'tookStrong' ? event.count : 0, 0);
  }

  /** Records the result of a batch: the number of new entries, and the index of the last one. */
  private recordBatch(count: number, upTo: number): void {
    this.isStoring = false;
    this.owesIndex = true;
    this.peerIndex = Math.max(this.peerIndex ?? 0, upTo);
    // Nothing was new, so there is no point in waiting for the expected records.
    const index = this.store?.index() ?? 0;
    const hasShrunk = index < (this.announcedIndex ?? 0) && this.forkError === null;
    if (count === 0 && !hasShrunk && (this.held() ?? 0) <= (this.announcedIndex ?? 0))
      this.expectedIndex = 0;
    this.announcedIndex = null;
  }

  /**
   * Returns the next steps. With `liveIndex`, entries up to it are sent, also new ones. While
   * `isLacking`, chunks are still missing, so this side doesn't confirm the log yet.
   */
  effects(liveIndex: number | null, isLacking = false): readonly SyncEffect[] {
    const index = this.firstIndex ?? this.store?.index() ?? null;
    if (index === null || this.store === undefined) return [];
    const effects: SyncEffect[] = [];
    if (this.announcedIndex === null && !this.isStoring && !(isLacking && this.isPeerWaiting)) {
      const isFirst = this.offeredIndex === null;
      this.announcedIndex = index;
      this.offeredIndex ??= index;
      this.firstIndex = null;
      this.owesIndex = false;
      const successions = this.store.successions();
      if (isFirst) effects.push(...sends(this.branches?.trail(index, successions) ?? []));
      effects.push(sendMessage(indexMessage(index, successions)));
    }
    const { peerIndex } = this;
    // A follower nearly always has all entries, and `held` reads the index.
    const ours = peerIndex !== null && peerIndex < (liveIndex ?? Infinity) ? (this.held() ?? 0) : 0;
    const upTo = liveIndex === null ? this.offered(ours) : Math.min(liveIndex, ours);
    // A session that follows has no next session, which would bring the refused records again.
    if (liveIndex !== null && upTo > this.readUpTo) this.isPeerStuck = false;
    if (peerIndex !== null && peerIndex < upTo && !this.isSending && !this.isPeerStuck) {
      this.isSending = this.reading = true;
      this.readUpTo = upTo;
      effects.push({ do: 'readStrong', after: peerIndex, upTo });
    }
    effects.push(...(this.branches?.effects(this.reading) ?? []));
    if (
      this.isWithheld &&
      effects.some((one) => one.do === 'readStrong' || one.do === 'readBranches')
    ) {
      // No read begins, so the session must not wait for one.
      this.reading = false;
      this.branches = null;
      throw notAdmittedError();
    }
    return effects;
  }
}
