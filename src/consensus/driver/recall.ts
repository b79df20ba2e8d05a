/**
 * Brings back a member whose write-ahead log has lost records. It no longer knows whom it voted for
 * and which entries it confirmed, so it takes no part in Raft until every other member has said
 * where its own log ends.
 *
 * Each promise of this member went to one of the others, who stored the term and the entries before
 * it counted on that promise. So a term above all of theirs is one in which this member never voted,
 * and the most up-to-date of their logs has every entry that this member has helped to commit. Until
 * its own log is as up to date as that one, this member votes only for candidates whose log is.
 *
 * A member from a snapshot has lost the end of its ledger, too. The argument above then needs
 * somebody else who remembers. So such a member answers nobody's inquiry, and never goes on if it is
 * a majority by itself. If two members of a group are restored, they wait for a recovery.
 */
import { equalBytes } from '../../core/bytes.js';
import { nullOn } from '../../core/errors.js';
import { STRONG_RECORDS_BATCH_BYTES } from '../limits.js';
import type { EntryId } from '../raft/entries.js';
import { membersOf } from '../strong/configuration.js';
import type { Member, MemberId } from '../strong/types.js';
import type { MemberOptions } from './options.js';
import { WriteAheadLog } from './wal.js';
import { decodeFrames, encodeFrames, type MemberFrame } from './wire.js';

const NONCE_BYTES = 16;
const INQUIRY_TICKS = 3;

type Position = Extract<MemberFrame, { frame: 'position' }>;

export function isLessUpToDate(one: EntryId, other: EntryId): boolean {
  return one.term < other.term || (one.term === other.term && one.index < other.index);
}

export class MemberRecall {
  /** Keeps out answers that were given before the records were lost. */
  private readonly nonce: Uint8Array;
  private readonly positions = new Map<MemberId, Position>();
  /** The members that have sent something since the last inquiry. An old ledger may name none of them. */
  private readonly callers = new Map<MemberId, Member>();
  private work: Promise<void> = Promise.resolve();
  private isOver = false;
  private cancelInquiry: () => void = () => undefined;

  private constructor(
    private readonly options: MemberOptions,
    private readonly remains: WriteAheadLog,
    private readonly onDone: () => Promise<void>,
  ) {
    this.nonce = options.rng.bytes(NONCE_BYTES);
  }

  /** Null if the member has forgotten nothing. `onDone` runs once `RunningMember.start` may. */
  static async ifNeeded(
    options: MemberOptions,
    onDone: () => Promise<void>,
  ): Promise<MemberRecall | null> {
    const log = await WriteAheadLog.read(options.storage, options.ledger, options.records);
    const isNeeded = log.hasLostRecords || options.isRestored === true;
    return isNeeded ? new MemberRecall(options, log, onDone) : null;
  }

  /** Resolves after the first step, which is the only one if there are no other members. */
  start(): Promise<void> {
    this.inquire();
    return this.work;
  }

  async stop(): Promise<void> {
    this.isOver = true;
    this.cancelInquiry();
    await this.work;
  }

  /** Handles a message from another member. Throws `invalid` if it is malformed. */
  receive(message: Uint8Array, from: Member): void {
    this.callers.set(from.id, from);
    for (const frame of decodeFrames(message)) {
      if (frame.frame !== 'raft') this.queue(() => this.take(frame, from));
    }
  }

  private async take(frame: MemberFrame, from: Member): Promise<void> {
    const { ledger, settled } = this.options;
    if (frame.frame === 'inquiry') {
      if (this.options.isRestored === true) return;
      this.send(from, { frame: 'position', nonce: frame.nonce, ...this.remains.position });
    } else if (frame.frame === 'ask') {
      const records = await ledger.records(frame.after, STRONG_RECORDS_BATCH_BYTES);
      if (records.length > 0) this.send(from, { frame: 'records', after: frame.after, records });
    } else if (frame.frame === 'position' && equalBytes(frame.nonce, this.nonce)) {
      if (!this.positions.has(from.id)) this.positions.set(from.id, frame);
      await this.finishIfAllAnswered();
    } else if (frame.frame === 'records') {
      const taken = await ledger.take(frame.after, frame.records).catch(nullOn('invalid'));
      if (taken !== null && taken.length > 0) settled(taken);
    }
  }

  private inquire(): void {
    const { clock, tickMs, ledger } = this.options;
    this.cancelInquiry = clock.after(INQUIRY_TICKS * tickMs, () => this.inquire());
    const after = ledger.head().index;
    for (const member of this.others) {
      if (this.positions.has(member.id)) this.send(member, { frame: 'ask', after });
      else this.send(member, { frame: 'inquiry', nonce: this.nonce });
    }
    // The entries that the ledger lacks may name further members, or remove one that is silent.
    for (const [id, member] of this.callers)
      if (!this.positions.has(id)) this.send(member, { frame: 'ask', after });
    this.callers.clear();
    this.queue(() => this.finishIfAllAnswered());
  }

  private get others(): readonly Member[] {
    const { ledger, id } = this.options;
    return membersOf(ledger.state.configuration).filter((member) => member.id !== id);
  }

  /** True if this member could decide without anybody else's disk. */
  private get isOnlyVoter(): boolean {
    const { ledger, id } = this.options;
    const { voters, outgoing } = ledger.state.configuration;
    return [voters, outgoing].some((half) => half.length === 1 && half[0]?.id === id);
  }

  private async finishIfAllAnswered(): Promise<void> {
    const { storage, ledger, records } = this.options;
    const isMissing = ({ id }: Member): boolean =>
      (this.positions.get(id)?.certified ?? Infinity) > ledger.head().index;
    if (this.others.some(isMissing)) return;
    if (this.options.isRestored === true && this.isOnlyVoter) return;
    this.isOver = true;
    this.cancelInquiry();
    const log = await WriteAheadLog.read(storage, ledger, records);
    const all = [log.position, ...this.positions.values()];
    const floor = all.map(({ last }) => last).reduce((a, b) => (isLessUpToDate(a, b) ? b : a));
    // The new term also ends the leader's, so that no leader counts on the lost confirmations.
    await log.resume(Math.max(...all.map(({ term }) => term)) + 1, floor);
    await this.onDone();
  }

  private send(to: Member, frame: MemberFrame): void {
    for (const message of encodeFrames([frame])) this.options.send(to, message);
  }

  private queue(step: () => Promise<void>): void {
    this.work = this.work
      .then(() => (this.isOver ? undefined : step()))
      .catch((error: unknown) => {
        this.isOver = true;
        this.cancelInquiry();
        this.options.failed(error);
      });
  }
}
