/**
 * Turns votes into certificates and certificates into settled entries. An entry is settled once it
 * is certified and applied by Raft. A member that missed certificates gets the ledger's records
 * from the leader. `member.ts` decides when a vote may be sent.
 */
import { nullOn } from '../../core/errors.js';
import {
  RAFT_ELECTION_TICKS,
  LEDGER_WRITE_DELAY_MS,
  STRONG_RECORDS_BATCH_BYTES,
} from '../limits.js';
import type { Index } from '../raft/types.js';
import { settledOf, type SettledEntry } from '../ledger/ledgerIndex.js';
import { entryEndsRights } from '../ledger/recordBases.js';
import type { CertifiedRun } from '../ledger/stagedAppend.js';
import { rosterRecordsIn } from '../strong/rosterRequest.js';
import type { Certificate, Effect, Member, Vote } from '../strong/types.js';
import type { MemberOptions } from './options.js';
import type { Overlay } from './overlay.js';
import type { PendingReads } from './reads.js';
import type { VoteSigner } from './voteSigner.js';
import type { OutcomeWaiters } from './waiters.js';
import type { MemberFrame } from './wire.js';

/** Limit on stored certificates that arrived before the entries that they cover. */
const CERTIFICATES_WAITING_MAX = 256;

/**
 * Ticks that a certificate may wait for its entries before this member asks another for ledger
 * records. A member that is merely busy has the entries already and would process them twice.
 */
const STUCK_TICKS = 3;

export interface CertifierOptions extends Pick<
  MemberOptions,
  'ledger' | 'clock' | 'settled' | 'failed'
> {
  readonly overlay: Overlay;
  readonly voting: VoteSigner;
  readonly waiters: OutcomeWaiters;
  readonly reads: PendingReads;
  readonly send: (to: Member, frame: MemberFrame) => void;
  /** Sends the certificates and commit indexes that wait for another message. */
  readonly sendDelayed: () => void;
  /** The group's members except this one. */
  readonly others: () => readonly Member[];
  /** The leader; null if there is none or this member leads. */
  readonly leader: () => Member | null;
  /** Receives the effects of accepted entries in log order, as soon as they are certified. */
  readonly observe: (effects: readonly Effect[]) => void;
  /** Runs a disk write, and retries it for as long as the disk is full. */
  readonly write: <T>(work: () => Promise<T>) => Promise<T>;
}

export class Certifier {
  /** Received certificates whose entries aren't applied yet. */
  private certificates: Certificate[] = [];
  /**
   * The oldest waiting certificate at the last tick, and for how many ticks it has been the oldest.
   */
  private stuck: Certificate | null = null;
  private stuckTicks = 0;
  /**
   * Leader only: the last settled index at the last tick, and the ticks since anything was settled.
   */
  private settledTo: Index = 0;
  private silentTicks = 0;
  private turn = 0;
  private records: Extract<MemberFrame, { frame: 'records' }> | null = null;
  private readonly writer: DelayedWriter;

  constructor(private readonly options: CertifierOptions) {
    this.writer = new DelayedWriter(options, (runs) =>
      this.written(runs.flatMap(({ evaluated }) => settledIn(evaluated))),
    );
  }

  /** Resolves when the ledger holds all settled entries. */
  idle(): Promise<void> {
    return this.writer.idle();
  }

  /** Writes settled entries to the ledger now, for a caller that is about to read it. */
  writeSettled(): void {
    this.writer.write();
  }

  /** Sends a vote. The entries that it covers must be durable. */
  vote(vote: Vote): void {
    this.options.voting.cast(vote);
    this.give(vote, this.options.leader());
  }

  /** Sends the vote to the leader, or counts it here if `leader` is null (this member leads). */
  private give(vote: Vote, leader: Member | null): void {
    if (leader === null) this.count(vote);
    else this.options.send(leader, { frame: 'vote', vote });
  }

  /**
   * Sends a vote for `index` again, or casts one that was never cast. Returns false if the entry
   * isn't committed, since a new vote must then wait for the next batch. A vote for a committed
   * entry is always safe: no voter can ever see another entry there.
   */
  voteAgain(index: Index, committed: Index, leader: Member | null): boolean {
    const { voting } = this.options;
    const vote = voting.repeatedVote(index);
    if (vote !== null) this.give(vote, leader);
    if (vote !== null || index > committed) return vote !== null;
    const ballot = voting.ballotAt(index);
    const signed = ballot === null ? null : voting.sign(ballot);
    if (signed !== null) this.vote(signed);
    return true;
  }

  count(vote: Vote): void {
    const made = this.options.voting.take(vote);
    if (made === null) return;
    if ('evidence' in made) {
      this.writer.queue(async () => void (await this.options.ledger.keep(made)));
      return;
    }
    this.take(made);
    for (const member of this.options.others()) {
      this.options.send(member, { frame: 'certificate', certificate: made });
    }
  }

  take(certificate: Certificate): void {
    if (certificate.index <= this.options.overlay.headIndex) return;
    this.certificates.push(certificate);
    this.certificates = this.certificates.slice(-CERTIFICATES_WAITING_MAX);
  }

  /**
   * Settles entries that are certified and applied, in order. Throws `damage` (see
   * `VoteSigner.holds`).
   */
  certify(applied: Index): void {
    if (this.certificates.length === 0) return;
    const { overlay, voting } = this.options;
    const waiting: Certificate[] = [];
    for (const certificate of this.certificates.sort((a, b) => a.index - b.index)) {
      if (certificate.index <= overlay.headIndex) continue;
      // Certificates may span only one configuration change, or verifiers couldn't follow the
      // history.
      const isEarly = certificate.index > applied || overlay.changesBefore(certificate.index) > 1;
      if (isEarly) waiting.push(certificate);
      else if (voting.holds(certificate)) this.settle(certificate);
    }
    this.certificates = waiting;
  }

  private settle(certificate: Certificate): void {
    const evaluated = this.options.overlay.settle(certificate.index);
    this.answerWaiters(settledIn(evaluated));
    this.writer.add({ evaluated, certificate });
    // Write a configuration change to disk now: the members that it removes may stop at once, and
    // nobody could then fetch its certificate from them.
    const changes = evaluated.some(({ entry }) => entry.type === 'confChange');
    // The end of a right can't wait either, or the voters would still serve the removed device.
    const endsRights = evaluated.some(
      ({ entry, evaluation }) =>
        rosterRecordsIn(evaluation.outcome).length > 0 && entryEndsRights(entry.data),
    );
    if (endsRights) this.options.sendDelayed();
    if (changes || endsRights || this.options.reads.isWaiting) this.writeSettled();
  }

  /** Tells waiting callers the outcomes of newly certified entries. */
  private answerWaiters(settled: readonly SettledEntry[]): void {
    const { waiters, observe } = this.options;
    for (const one of settled) {
      const { request, outcome } = one;
      if (outcome.outcome === 'accepted') observe(outcome.effects);
      if (request === null) continue;
      if (outcome.outcome === 'repeat') waiters.repeat(request, outcome.first);
      else waiters.answer(request, one);
    }
  }

  /** Called once these entries are in the ledger. */
  private written(settled: readonly SettledEntry[]): void {
    const { ledger, waiters, reads } = this.options;
    const { index } = ledger.head();
    waiters.inLedger(index, (first) => ledger.settled(first));
    reads.applied(index);
    this.options.settled(settled);
  }

  /**
   * Leader only: makes up for lost messages if nothing was settled since the last tick. Asks the
   * voters to vote again or, if all entries are settled, resends the last certificate. A committed
   * configuration change needs its own certificate; otherwise one for `last`, the end of the log,
   * settles everything.
   */
  remind(last: Index, committed: Index): void {
    const { overlay, ledger, others, send } = this.options;
    const hasProgressed = overlay.headIndex !== this.settledTo;
    this.settledTo = overlay.headIndex;
    if (hasProgressed) this.silentTicks = 0;
    if (hasProgressed) return;
    if (overlay.headIndex < last) {
      const change = overlay.firstChange ?? Infinity;
      const index = change <= committed ? change : last;
      for (const member of others()) send(member, { frame: 'ballot', index });
      this.voteAgain(index, committed, null);
      return;
    }
    const { certificate } = ledger.head();
    this.silentTicks = (this.silentTicks + 1) % RAFT_ELECTION_TICKS;
    if (certificate === null || this.silentTicks !== 1) return;
    for (const member of others()) send(member, { frame: 'certificate', certificate });
  }

  // Catching up after missed certificates

  /**
   * Asks for the ledger's records if a certificate has waited for too long. Followers ask the
   * leader. A leader asks the other members in turn, since one of them may have the missing
   * certificate.
   */
  askIfStuck(): void {
    const [waiting] = this.certificates;
    this.stuckTicks = waiting !== undefined && waiting === this.stuck ? this.stuckTicks + 1 : 0;
    this.stuck = waiting ?? null;
    if (this.stuckTicks < STUCK_TICKS) return;
    const { leader, others, ledger, send } = this.options;
    const members = others();
    const to = leader() ?? members[this.turn++ % members.length];
    if (to !== undefined) send(to, { frame: 'ask', after: ledger.head().index });
  }

  /** Answers another member that asks for the ledger's records. */
  sendRecords(after: Index, to: Member): void {
    this.writeSettled();
    this.writer.queue(async () => {
      const records = await this.options.ledger.records(after, STRONG_RECORDS_BATCH_BYTES);
      if (records.length > 0) this.options.send(to, { frame: 'records', after, records });
    });
  }

  /** Stores ledger records from another member until the batch loop calls `takeOffered`. */
  offer(records: Extract<MemberFrame, { frame: 'records' }>): void {
    this.records = records;
  }

  /** Adds records certified by others to the ledger. Returns true if it grew. Throws `damage`. */
  async takeOffered(): Promise<boolean> {
    const { records } = this;
    this.records = null;
    if (records === null) return false;
    await this.idle();
    const { ledger, overlay } = this.options;
    if (records.after > ledger.head().index) return false;
    // A peer's bad records must not stop this member.
    const settled = await this.options
      .write(() => ledger.take(records.after, records.records))
      .catch(nullOn('invalid'));
    if (settled === null || settled.length === 0) return false;
    overlay.restart(ledger.state);
    this.answerWaiters(settled);
    this.written(settled);
    return true;
  }
}

function settledIn(evaluated: CertifiedRun['evaluated']): readonly SettledEntry[] {
  return evaluated.map(({ evaluation }) => settledOf(evaluation));
}

/**
 * Writes certified entries to the ledger with a short delay, so that several batches share one
 * fsync. This loses nothing: certified entries are already durable in the logs of a majority.
 * Readers of the ledger call `write` to skip the delay.
 */
class DelayedWriter {
  private unwritten: CertifiedRun[] = [];
  private last: Promise<void> = Promise.resolve();
  private cancelWrite: (() => void) | null = null;

  constructor(
    private readonly options: CertifierOptions,
    /** Called after these runs were written to the ledger. */
    private readonly written: (runs: readonly CertifiedRun[]) => void,
  ) {}

  add(run: CertifiedRun): void {
    const before = this.unwritten.at(-1);
    if (before?.certificate.configuration === run.certificate.configuration) {
      // The later certificate covers the entries of the earlier one, too.
      const evaluated = [...before.evaluated, ...run.evaluated];
      this.unwritten.splice(-1, 1, { evaluated, certificate: run.certificate });
    } else {
      this.unwritten.push(run);
    }
    this.cancelWrite ??= this.options.clock.after(LEDGER_WRITE_DELAY_MS, () => this.write());
  }

  /** Writes to the ledger now, for a caller that is about to read it. */
  write(): void {
    this.cancelWrite?.();
    this.cancelWrite = null;
    if (this.unwritten.length === 0) return;
    this.queue(async () => {
      const runs = this.unwritten.splice(0);
      if (runs.length === 0) return;
      await this.options.write(() => this.options.ledger.extend(runs));
      this.written(runs);
    });
  }

  /** Runs `work` after all writes queued so far. */
  queue(work: () => Promise<void>): void {
    this.last = this.last.then(work).catch(this.options.failed);
  }

  /** Resolves when everything has been written. */
  async idle(): Promise<void> {
    this.write();
    await this.last;
  }
}
