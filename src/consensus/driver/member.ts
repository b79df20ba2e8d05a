/**
 * A running member of a consensus group. The loop works in batches: it writes entries to disk,
 * evaluates them, then sends messages and votes. Input that arrives meanwhile forms the next batch,
 * so requests share an fsync. The caller provides time, disk, network and keys. A failed write
 * stops the member.
 */
import { hasCode } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import { RAFT_ELECTION_TICKS, RAFT_HEARTBEAT_TICKS, STRONG_OPEN_REQUESTS_MAX } from '../limits.js';
import { mayPrecedePersistence, newMessage } from '../raft/messages.js';
import { RaftNode } from '../raft/node.js';
import type { Progress } from '../raft/progress.js';
import type { RaftEntry, Index, Message, Ready } from '../raft/types.js';
import { configurationCreatedBy } from '../receipts/receipt.js';
import { membersOf, raftConfState } from '../strong/configuration.js';
import { parseSignedRequest } from '../strong/request.js';
import type { SettledEntry } from '../ledger/ledgerIndex.js';
import type {
  Configuration,
  Member as GroupMember,
  MemberId,
  SignedRequest,
  Vote,
} from '../strong/types.js';
import { Certifier } from './certifier.js';
import type { MemberOptions } from './options.js';
import { LeadershipWatch } from './leadership.js';
import { LeaseTimer } from './leaseTimer.js';
import { Outbox } from './outbox.js';
import { Overlay } from './overlay.js';
import { MemberDirectory } from './peers.js';
import { isLeaderClockTooFarAhead } from './proposals.js';
import { Proposer } from './proposer.js';
import { noQuorumError, PendingReads } from './reads.js';
import { isLessUpToDate } from './recall.js';
import { confChangeToApply } from './translate.js';
import { VoteSigner } from './voteSigner.js';
import { WriteAheadLog, type WalBatch } from './wal.js';
import { tooManyRequestsError, OutcomeWaiters } from './waiters.js';
import { decodeFrames, type MemberFrame } from './wire.js';

export class RunningMember {
  private readonly raft: RaftNode;
  private readonly overlay: Overlay;
  private readonly voting: VoteSigner;
  private readonly waiters = new OutcomeWaiters();
  private readonly reads: PendingReads;
  private readonly peers: MemberDirectory;
  private readonly certifier: Certifier;
  private readonly inbox: Message[] = [];
  private readonly inquiries = new Map<MemberId, { from: GroupMember; nonce: Uint8Array }>();
  private readonly proposer: Proposer;
  private readonly outbox: Outbox;
  private readonly leaseTimer: LeaseTimer;
  private readonly leadership: LeadershipWatch;
  private diskFullAtMs = -Infinity;
  private unsaved: Ready['hardState'] = null;
  private running: Promise<void> | null = null;
  private kicked = false;
  private ticks = 0;
  private stopped = false;
  private cancelTick: () => void = () => undefined;

  private constructor(
    private readonly options: MemberOptions,
    private readonly log: WriteAheadLog,
  ) {
    const { id, ledger, signer, rng, send } = options;
    this.overlay = new Overlay(ledger.state);
    const last = log.lastIndex();
    const from = ledger.head().index + 1;
    if (from <= last) this.overlay.append(log.entries(from, last + 1, Infinity));
    this.leaseTimer = new LeaseTimer(options.clock, this.overlay);
    this.voting = new VoteSigner(id, signer, this.overlay);
    this.outbox = new Outbox(options.clock, send, this.voting);
    this.reads = new PendingReads(rng);
    this.peers = new MemberDirectory(id, this.overlay);
    this.certifier = this.newCertifier();
    this.raft = new RaftNode({
      id,
      electionTick: RAFT_ELECTION_TICKS,
      heartbeatTick: RAFT_HEARTBEAT_TICKS,
      storage: log,
      random: (below) => Buffer.from(rng.bytes(6)).readUIntBE(0, 6) % below,
      applied: ledger.head().index,
      disableProposalForwarding: true,
      ...options.raft,
    });
    this.leadership = new LeadershipWatch(this.raft, options.clock, () => this.configuration);
    this.proposer = new Proposer({
      ...{ raft: this.raft, overlay: this.overlay, clock: options.clock, admits: options.admits },
      forward: (to, requests) => this.send(this.peers.find(to), { frame: 'forward', requests }),
      isHeld: () => this.leadership.hasWrongClock,
      wake: () => this.kick(),
    });
  }

  private newCertifier(): Certifier {
    const { overlay, voting, waiters, reads } = this;
    return new Certifier({
      ...this.options,
      ...{ overlay, voting, waiters, reads },
      send: (to, frame) => this.send(to, frame),
      sendDelayed: () => this.outbox.flushAll(),
      others: () => this.peers.others(),
      leader: () => (this.isLeader ? null : this.peers.find(this.leader)),
      observe: (effects) => this.leaseTimer.observe(effects),
      write: (work) => this.retryWhileDiskFull(work),
      failed: (error) => this.fail(error),
    });
  }

  /** Opens the stored log and starts the member. Throws `damage`. */
  static async start(options: MemberOptions): Promise<RunningMember> {
    const log = await WriteAheadLog.open(options.storage, options.ledger, options.records);
    const member = new RunningMember(options, log);
    const { voters, outgoing } = options.ledger.state.configuration;
    // A single voter can lead at once, without waiting for an election timeout.
    if (voters.length === 1 && voters[0]?.id === options.id && outgoing.length === 0) {
      member.raft.campaign();
    }
    member.tick();
    return member;
  }

  /** Stops after the current batch. Open requests fail with `unknown_outcome`. */
  async stop(): Promise<void> {
    this.stopped = true;
    this.cancelTick();
    await this.running;
    await this.certifier.idle();
    this.waiters.abandon();
  }

  get term(): number {
    return this.raft.raft.term;
  }

  /** The leader's knowledge of the members' logs; empty unless this member leads. */
  get progress(): ReadonlyMap<MemberId, Progress> {
    return this.isLeader ? this.raft.raft.tracker.progress : new Map<MemberId, Progress>();
  }

  get configuration(): Configuration {
    return this.overlay.last.configuration;
  }

  /** The last entry that this member has on disk. It never signed a later one. */
  get lastIndex(): Index {
    return Math.max(this.log.lastIndex(), this.options.ledger.head().index);
  }

  /** True while a write waits for room. */
  get isDiskFull(): boolean {
    const { clock, tickMs } = this.options;
    return clock.monotonicMs() - this.diskFullAtMs < RAFT_ELECTION_TICKS * tickMs;
  }

  get isLeader(): boolean {
    return this.raft.raft.role === 'leader';
  }

  get leader(): MemberId {
    return this.raft.raft.lead;
  }

  // Requests and incoming messages

  /**
   * Submits requests. A promise resolves with the outcome once the entry is certified, so durable
   * at a majority. Rejects with `unknown_outcome` if there is no answer within `timeoutMs`.
   */
  submit(requests: readonly SignedRequest[], timeoutMs: number): readonly Promise<SettledEntry>[] {
    const answers = requests.map((signed) => this.put(signed, timeoutMs));
    this.kick();
    return answers;
  }

  private put(signed: SignedRequest, timeoutMs: number): Promise<SettledEntry> {
    const known = this.options.ledger.answered(signed);
    if (known !== null) return Promise.resolve(known);
    if (this.waiters.size >= STRONG_OPEN_REQUESTS_MAX)
      return Promise.reject(tooManyRequestsError());
    const { id } = parseSignedRequest(signed);
    const answer = this.waiters.wait(id, this.options.clock, timeoutMs);
    const first = this.overlay.last.answered.get(id)?.index ?? Infinity;
    // The request's entry is certified but not written to the ledger yet: answer after the write.
    if (first <= this.overlay.headIndex) this.waiters.repeat(id, first);
    else this.proposer.add([signed]);
    return answer;
  }

  /** Linearizable read: resolves once the ledger has every entry committed before the call. */
  read(timeoutMs: number): Promise<void> {
    const confirmed = this.reads.ask(this.options.clock, timeoutMs);
    this.kick();
    return confirmed;
  }

  /** Writes settled entries to the ledger now instead of after the usual short delay. */
  writeSettled(): void {
    this.certifier.writeSettled();
  }

  /** Takes ledger records that a sync has brought, as it takes those of another member. */
  offerRecords(after: Index, records: readonly Uint8Array[]): void {
    if (this.isLeader) return;
    this.certifier.offer({ frame: 'records', after, records });
    this.kick();
  }

  /** Leader only: asks another voter to take over. */
  handOver(to: MemberId): void {
    this.inbox.push(newMessage('MsgTransferLeader', { from: to, to: this.options.id }));
    this.kick();
  }

  /** Handles a message from another member. Throws `invalid` if it is malformed. */
  receive(message: Uint8Array, from: GroupMember): void {
    for (const frame of decodeFrames(message)) this.take(frame, from);
  }

  private take(read: MemberFrame, from: GroupMember): void {
    this.outbox.heard(read, from.id);
    switch (read.frame) {
      case 'raft':
        return this.takeRaft(read.message, from);
      case 'vote':
        if (read.vote.member === from.id) this.certifier.count(read.vote);
        return this.kick();
      case 'certificate':
        this.certifier.take(read.certificate);
        return this.kick();
      case 'forward':
        this.proposer.take(read.requests);
        return this.kick();
      case 'ballot':
        return this.voteAt(read.index, from);
      case 'ask':
        return this.certifier.sendRecords(read.after, from);
      case 'records':
        this.certifier.offer(read);
        return this.kick();
      case 'inquiry':
        this.inquiries.set(from.id, { from, nonce: read.nonce });
        return this.kick();
      case 'position':
        return;
    }
  }

  private takeRaft(message: Message, from: GroupMember): void {
    const { id, clock } = this.options;
    if (message.from !== from.id || message.to !== id) return;
    if (isLeaderClockTooFarAhead(message, clock.wallMs(), this.overlay.last.timeMs)) return;
    if (this.isBelowFloor(message)) return;
    this.peers.met(from);
    this.leadership.heard(message);
    this.inbox.push(message);
    this.kick();
  }

  /** True for a candidate that may lack entries which this member has confirmed and then lost. */
  private isBelowFloor({ type, logTerm: term, index }: Message): boolean {
    const isRequest = type === 'MsgVote' || type === 'MsgPreVote';
    return isRequest && isLessUpToDate({ term, index }, this.log.floor);
  }

  /** Call this between batches, when every entry that this member has sent is on its disk. */
  private answerInquiries(): void {
    for (const { from, nonce } of this.inquiries.values())
      this.send(from, { frame: 'position', nonce, ...this.log.position });
    this.inquiries.clear();
  }

  // The batch loop

  private tick(): void {
    if (this.stopped) return;
    this.cancelTick = this.options.clock.after(this.options.tickMs, () => {
      this.ticks += 1;
      if (this.isLeader) this.certifier.remind(this.log.lastIndex(), this.committed);
      this.certifier.askIfStuck();
      this.kick();
      this.tick();
    });
  }

  private kick(): void {
    this.kicked = true;
    if (this.running !== null || this.stopped) return;
    this.running = this.run()
      .catch((error: unknown) => this.fail(error))
      .finally(() => {
        this.running = null;
        this.outbox.flush();
        if (this.kicked) this.kick();
      });
  }

  private fail(error: unknown): void {
    const wasStopped = this.stopped;
    this.stopped = true;
    this.cancelTick();
    this.waiters.abandon();
    if (!wasStopped) this.options.failed(error);
  }

  /** Repeats `write` while the disk is full, since somebody may free space. */
  private async retryWhileDiskFull<T>(write: () => Promise<T>): Promise<T> {
    const { clock, tickMs } = this.options;
    for (;;) {
      try {
        return await write();
      } catch (error) {
        if (!hasCode(error, 'disk_full') || this.stopped) throw error;
      }
      this.diskFullAtMs = clock.monotonicMs();
      await sleep(clock, tickMs);
    }
  }

  private async run(): Promise<void> {
    for (;;) {
      this.kicked = false;
      this.answerInquiries();
      this.stepRaft();
      await this.catchUp();
      this.certifier.certify(this.raft.raft.log.applied);
      this.proposer.propose();
      if (this.stopped || !this.raft.hasReady()) return;
      await this.handle(this.raft.ready());
      this.raft.advance();
    }
  }

  /** Adds records from other members to the ledger and evaluates the rest of Raft's log again. */
  private async catchUp(): Promise<void> {
    if (await this.certifier.takeOffered()) {
      const { log } = this.raft.raft;
      const { index, term } = this.options.ledger.state;
      const rest = log.term(index) === term ? log.entries(index + 1, Infinity) : null;
      this.overlay.append(rest ?? []);
    }
    this.follow();
  }

  /** Tells Raft that the ledger has overtaken its log, as if the leader had sent a snapshot. */
  private follow(): void {
    const { index, term, configuration } = this.options.ledger.state;
    const { log, lead, role, term: now } = this.raft.raft;
    if (index <= log.committed || role !== 'follower' || lead === 0) return;
    if (!membersOf(configuration).some((member) => member.id === this.options.id)) return;
    const metadata = { index, term, confState: raftConfState(configuration) };
    const snapshot = { metadata, data: new Uint8Array(0) };
    const { id } = this.options;
    this.raft.step(newMessage('MsgSnap', { from: lead, to: id, term: now, snapshot }));
  }

  private get committed(): Index {
    return this.raft.raft.log.committed;
  }

  /** Handles the leader's request to send this member's vote for entry `index` again. */
  private voteAt(index: Index, leader: GroupMember): void {
    if (index > this.log.lastIndex()) return;
    if (this.certifier.voteAgain(index, this.committed, leader)) return;
    this.voting.endAt(index);
    this.kick();
  }

  /** Passes everything that arrived since the last batch to Raft. */
  private stepRaft(): void {
    const { ticks } = this;
    // Check leases once per batch, not per tick. The previous batch's `expire` requests are in the
    // log by now, so none is proposed twice.
    if (ticks > 0) this.expireClaims();
    for (; this.ticks > 0; this.ticks--) this.leadership.tick();
    for (const message of this.inbox.splice(0)) {
      if (message.type === 'MsgApp' && message.entries.length > 0) {
        this.voting.endAt(message.index + message.entries.length);
      }
      this.raft.step(message);
    }
    for (const context of this.reads.due(this.leader, ticks)) {
      if (this.raft.readIndex(context) !== 'ok') this.reads.fail(context, noQuorumError());
    }
  }

  private expireClaims(): void {
    const due = this.leaseTimer.due();
    if (due.length > 0) this.proposer.add(this.options.expire(due));
  }

  private async handle(ready: Ready): Promise<void> {
    const { messages, entries } = ready;
    const hardState = ready.hardState ?? this.unsaved;
    for (const message of messages) if (mayPrecedePersistence(message)) this.sendRaft(message);
    this.outbox.flush();
    if (ready.snapshot !== null) {
      await this.retryWhileDiskFull(() => this.log.restart(hardState));
      this.unsaved = null;
    }
    const votes = await this.persistAndVote({ hardState, entries }, ready.mustSync);
    if (ready.softState !== null) this.leaseTimer.lead(this.isLeader);
    this.unsaved = ready.mustSync ? null : hardState;
    for (const message of messages) if (!mayPrecedePersistence(message)) this.sendRaft(message);
    for (const vote of votes) this.certifier.vote(vote);
    this.outbox.flush();
    for (const entry of ready.committedEntries) this.apply(entry);
    for (const { index, context } of ready.readStates) this.reads.confirmed(context, index);
    if (ready.readStates.length > 0) {
      this.reads.applied(this.options.ledger.head().index);
      this.certifier.writeSettled();
    }
    await this.retryWhileDiskFull(() => this.log.trim());
  }

  /**
   * Writes entries to disk while evaluating them, then returns this member's votes. If the
   * evaluation throws, removes the entries again, since they would crash every restart. That is
   * safe because no message has acknowledged them yet.
   */
  private async persistAndVote(batch: WalBatch, isDue: boolean): Promise<readonly Vote[]> {
    const written = isDue && this.retryWhileDiskFull(() => this.log.append(batch));
    try {
      this.overlay.append(batch.entries);
      const votes = this.voting.votes(batch.entries, this.raft.raft.term, this.committed);
      await written;
      return votes;
    } catch (error) {
      await written;
      await this.log.takeBack(batch.entries);
      throw error;
    }
  }

  /** Applies configuration changes to Raft. Any other entry takes effect when certified. */
  private apply(entry: RaftEntry): void {
    if (entry.type !== 'confChange') return;
    const outcome =
      this.overlay.at(entry.index)?.evaluation.outcome ??
      this.options.ledger.settled(entry.index).outcome;
    if (configurationCreatedBy(outcome) !== null)
      this.raft.applyConfChange(confChangeToApply(entry));
  }

  private sendRaft(message: Message): void {
    if (this.isBelowFloor(message)) return;
    this.send(this.peers.find(message.to), {
      frame: 'raft',
      message: this.leadership.withTime(message),
    });
  }

  /** Queues a frame until the end of the batch. Frames for unknown members are dropped. */
  private send(to: GroupMember | null, frame: MemberFrame): void {
    if (to !== null) this.outbox.add(to, frame);
    if (this.running === null) this.outbox.flush();
  }
}
