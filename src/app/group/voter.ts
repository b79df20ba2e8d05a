/**
 * This repository's running voter: a Raft member with its connections. An anchor runs one for each
 * workspace, and `temporaryVoter.ts` runs one for the length of a call. The voter holds the
 * ledger's lock until it stops. It stops by itself if a write fails, or if the group contradicts
 * its ledger.
 */
import { unfinished } from '../../core/hints/commandName.js';
import { say } from '../../core/phrase.js';
import { wn } from '../../core/hints/commandLine.js';
import { WnError } from '../../core/errors.js';
import type { Signer } from '../../core/model/crypto.js';
import { STRONG_RESUBMIT_MS, STRONG_HANDOVER_MS, STRONG_TICK_MS } from '../../consensus/limits.js';
import type { SecureChannel } from '../../core/ports.js';
import { every, sleep } from '../../core/retry.js';
import { RunningMember } from '../../consensus/driver/member.js';
import { MemberRecall } from '../../consensus/driver/recall.js';
import type { MemberOptions } from '../../consensus/driver/options.js';
import type {
  Decider,
  GroupStatus,
  MemberStatus,
  CallOptions,
  SubmitOptions,
  ClaimWaiter,
  QueuePlace,
  WaitForEntryOptions,
} from '../../consensus/driver/decider.js';
import { MemberLinks, type IncomingMemberConnection } from '../../consensus/driver/links.js';
import type { Progress } from '../../consensus/raft/progress.js';
import type { SettledEntry } from '../../consensus/ledger/ledgerIndex.js';
import { basisOfRecords } from '../../consensus/ledger/recordBases.js';
import { membersOf } from '../../consensus/strong/configuration.js';
import { attestLastChange } from '../../consensus/strong/fresh.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type {
  Attestation,
  Configuration,
  FreshnessInquiry,
  Member as GroupMember,
  MemberId,
  SignedRequest,
} from '../../consensus/strong/types.js';
import type { GroupGauges } from '../../node/net/metrics.js';
import {
  forgetRestore,
  isNotedAsRestored,
  noteEntriesReached,
  noteRestored,
  takeFounderSeat,
} from '../../repo/strong/api.js';
import { waitForLock } from '../../repo/lock.js';
import type { Replica } from '../../repo/replica.js';
import { LedgerApplier, type ApplierOptions } from './ledgerApplier.js';
import { ledgerStoreOf, recordBatchAfter, LEDGER_LOCK_PATH } from '../workspace/ledger.js';
import { forkedError, isForkedError } from '../workspace/ledgerForks.js';
import {
  checkMayDecide,
  ownMemberFromCall,
  mayConnectAsMember,
  ownGroupMember,
  roleOf,
} from './membership.js';
import { commitsToHandIn } from './requests/basisHere.js';
import { expiryRequests } from './requests/requests.js';
import { checkReceivedRequests, usesRevokedCapability } from './requests/rights.js';
import { checkRequestsNotStopped, mayMissVoidNotes } from './void/stopRequests.js';
import type { VoterCommits } from './voterCommits.js';
import { VoterQueue } from './waiterQueues.js';

export type RecallState = 'lost_records' | 'restored' | 'done';

export interface VoterOptions extends ApplierOptions {
  readonly signer: Signer;
  readonly lockTimeoutMs: number;
  /** Opens a channel to another member. Throws `WnError`. */
  readonly dial: (to: GroupMember) => Promise<SecureChannel>;
  /** Opens a channel for questions to the leader. Throws `WnError`. */
  readonly dialGroup: (to: GroupMember, signal: AbortSignal) => Promise<SecureChannel>;
  /**
   * Called when the group has removed this member. The voter keeps running, because the other
   * members may not know of the change yet.
   */
  readonly left: () => void;
  /** Called when the voter has stopped by itself. */
  readonly failed: (error: unknown) => void;
  /** Receives the duration of each decision. */
  readonly decided?: (ms: number) => void;
  /** Receives the time that it took to make a batch durable. */
  readonly synced?: (ms: number) => void;
  /** Called when the voter may have forgotten its votes, and again once it votes after that. */
  readonly recalling?: (state: RecallState) => void;
}

export class Voter implements Decider {
  private member: RunningMember | null = null;
  /** Runs in place of `member`, until the others have said what this voter may have promised. */
  private recall: MemberRecall | null = null;
  private stopping: Promise<void> | null = null;
  private readonly ending = new AbortController();
  /** False for a member that was just added, and has yet to receive its own configuration. */
  private wasInGroup: boolean;
  /**
   * The highest index that `submit` has returned. `records` waits until the ledger has that entry,
   * since committed entries are written with a short delay.
   */
  private promisedIndex = 0;
  /** Callers that wait for new entries in the ledger. */
  private readonly writeWaiters = new Set<() => void>();
  private readonly applier: LedgerApplier;
  private readonly queue: VoterQueue;

  private constructor(
    private readonly options: VoterOptions,
    readonly ledger: Ledger,
    readonly self: GroupMember,
    private readonly links: MemberLinks,
    private readonly release: () => void,
  ) {
    this.applier = new LedgerApplier(options, ledger, (error) => void this.fail(error));
    this.queue = new VoterQueue(this, options.replica.ports.clock, options.dialGroup);
    this.wasInGroup = this.isInGroup;
  }

  /**
   * Null if this repository isn't a member. `call` is a member's call, which can arrive before the
   * ledger that adds this repository. Throws `busy`, and `no_quorum` if the ledger has lost entries
   * or has forked.
   */
  static async start(
    options: VoterOptions,
    call: IncomingMemberConnection | null = null,
  ): Promise<Voter | null> {
    const { replica } = options;
    const { genesis, ports } = replica;
    if (genesis === null) return null;
    const release = await waitForLock(ports, options.lockTimeoutMs, LEDGER_LOCK_PATH);
    try {
      const ledger = await ledgerStoreOf(replica).openForVoter();
      const known = await ownGroupMember(replica, ledger.state.configuration);
      const self =
        known ?? (call === null ? null : await ownMemberFromCall(call, replica, ledger.state));
      await takeFounderSeat(ports, genesis.header.epoch);
      if (self !== null) {
        checkMayDecide(replica, ledger);
        return await Voter.begin(options, ledger, self, release);
      }
    } catch (error) {
      release();
      throw error;
    }
    release();
    return null;
  }

  private static async begin(
    options: VoterOptions,
    ledger: Ledger,
    self: GroupMember,
    release: () => void,
  ): Promise<Voter> {
    const { replica, signer, dial } = options;
    const { clock, rng, reached } = replica.ports;
    const storage = withTimedAppends(replica.ports, options.synced);
    const links = new MemberLinks({
      ...{ self, clock, rng, dial },
      isMember: (caller) => voter.isMember(caller),
      received: (frame, from) => (voter.member ?? voter.recall)?.receive(frame, from),
    });
    const voter: Voter = new Voter(options, ledger, self, links, release);
    const counter = `raft-${self.seat}-${self.id}`;
    // A device notices a restore by a note in its home (`rollback.ts`).
    if (replica.ports.isBare === true && reached?.isCopy(counter) === true)
      await noteRestored(replica.ports);
    const isRestored = await isNotedAsRestored(replica.ports, self.seat);
    const memberOptions: MemberOptions = {
      isRestored,
      records: {
        last: () => reached?.last(counter) ?? -1,
        note: (count) => reached?.note(counter, count),
      },
      ...{ id: self.id, ledger, storage, clock, rng, signer, tickMs: STRONG_TICK_MS },
      send: (to, frame) => links.send(to, frame),
      admits: (signed) => !usesRevokedCapability(replica, ledger, signed),
      expire: (expired) => expiryRequests(replica, ledger, signer, expired),
      settled: (settled) => voter.settled(settled),
      failed: (error) => void voter.fail(error),
    };
    const startMember = async (): Promise<void> => {
      voter.member = await RunningMember.start(memberOptions);
      if (replica.ports.isBare === true) reached?.stamp(counter);
      if (isRestored) await forgetRestore(replica.ports);
      if (voter.recall !== null) options.recalling?.('done');
    };
    if (replica.ports.isBare === true) noteEntriesReached(replica.ports, ledger.state);
    voter.recall = await MemberRecall.ifNeeded(memberOptions, startMember);
    if (voter.recall === null) await startMember();
    else options.recalling?.(isRestored ? 'restored' : 'lost_records');
    links.setMembers(voter.linkedMembers);
    const supersede = voter.supersede.bind(voter);
    const lastIndex = (): number => voter.member?.lastIndex ?? Infinity;
    const offerRecords = (after: number, records: readonly Uint8Array[]): void =>
      voter.member?.offerRecords(after, records);
    ledgerStoreOf(replica).voter = { ledger, id: self.id, lastIndex, offerRecords, supersede };
    voter.applier.schedule();
    await voter.recall?.start();
    return voter;
  }

  /** The newest configuration that has arrived, committed or not. */
  get configuration(): Configuration {
    return this.member?.configuration ?? this.ledger.state.configuration;
  }

  get term(): number {
    return this.member?.term ?? 0;
  }

  get isLeading(): boolean {
    return this.stopping === null && this.member?.isLeader === true;
  }

  get isDiskFull(): boolean {
    return this.member?.isDiskFull === true;
  }

  /** False while this voter waits for the others' answers, or for room on its disk. */
  get canVote(): boolean {
    return this.member !== null && this.stopping === null && !this.isDiskFull;
  }

  /** Aborted when the voter stops. */
  get stopped(): AbortSignal {
    return this.ending.signal;
  }

  /** Null if no leader is known. */
  get leader(): GroupMember | null {
    const lead = this.member?.leader;
    return membersOf(this.configuration).find(({ id }) => id === lead) ?? null;
  }

  /**
   * Like `submit`, for requests that this process has signed or checked. Resolves only once they
   * are written to the ledger, because the caller reads it next.
   */
  async submitOwn(requests: readonly SignedRequest[], options: CallOptions): Promise<number> {
    const index = await this.decide(requests, options);
    await this.untilWritten(index);
    return index;
  }

  /**
   * Returns the last index of the outcomes once they are committed. Submits the requests again at
   * intervals, because a leader that fails can lose them.
   */
  private async decide(
    requests: readonly SignedRequest[],
    { timeoutMs, onOutcomes }: SubmitOptions,
  ): Promise<number> {
    const { replica, commits } = this.options;
    const { clock } = replica.ports;
    const untilMs = clock.monotonicMs() + timeoutMs;
    if (this.member === null) await this.untilRecalled(untilMs);
    const basis = commitsToHandIn(replica, requests);
    if (basis.size > 0 && !(await commits.spread(this.configuration, basis, timeoutMs))) {
      throw new WnError('no_quorum', 'no majority has the commits that go with the request');
    }
    const propose = (): Promise<readonly SettledEntry[]> =>
      Promise.all(this.running().submit(requests, untilMs - clock.monotonicMs()));
    const outcomes = propose();
    const cancel = every(clock, STRONG_RESUBMIT_MS, () => void propose().catch(() => undefined));
    try {
      const settled = await outcomes;
      onOutcomes?.(settled);
      return settled.reduce((last, { index }) => Math.max(last, index), 0);
    } finally {
      cancel();
    }
  }

  /** Throws `no_quorum` if the recall isn't done in time. */
  private async untilRecalled(untilMs: number): Promise<void> {
    const { clock } = this.options.replica.ports;
    while (this.member === null && this.stopping === null && clock.monotonicMs() < untilMs)
      await sleep(clock, STRONG_TICK_MS);
    this.running();
  }

  /** Resolves once this copy's ledger has the entry `index`, or the voter stops. */
  async untilWritten(index: number): Promise<void> {
    while (this.ledger.head().index < index && this.stopping === null) {
      this.running().writeSettled();
      await new Promise<void>((resolve) => this.writeWaiters.add(resolve));
    }
  }

  /** This voter's sync sessions with the others. */
  get commits(): VoterCommits {
    return this.options.commits;
  }

  /** Brings the replica up to date with the ledger. A busy voter otherwise does that with a delay. */
  applyEntries(): Promise<void> {
    return this.applier.hurry();
  }

  private wakeWriteWaiters(): void {
    for (const wake of this.writeWaiters) wake();
    this.writeWaiters.clear();
  }

  // `Decider`: requests by other members and devices

  async submit(requests: readonly SignedRequest[], options: SubmitOptions): Promise<number> {
    const { replica } = this.options;
    const { clock } = replica.ports;
    const startMs = clock.monotonicMs();
    // No leader hears a removed member, so the caller would wait for an unknown outcome.
    if (this.self.id < this.ledger.state.nextMember && !this.isInGroup)
      throw new WnError('no_quorum', 'this voter has left the group');
    checkReceivedRequests(replica, this.ledger, requests);
    if (mayMissVoidNotes(replica, requests)) {
      await this.refresh(options);
      await this.applyEntries();
    }
    checkRequestsNotStopped(replica, this.ledger, requests);
    const index = await this.decide(requests, options);
    this.promisedIndex = Math.max(this.promisedIndex, index);
    this.options.decided?.(clock.monotonicMs() - startMs);
    return index;
  }

  /** Waits for a leader if there is none. */
  async refresh({ timeoutMs }: Pick<CallOptions, 'timeoutMs'>): Promise<number> {
    const { clock } = this.options.replica.ports;
    const untilMs = clock.monotonicMs() + timeoutMs;
    for (;;) {
      const leftMs = untilMs - clock.monotonicMs();
      try {
        await this.running().read(leftMs);
        return this.ledger.head().index;
      } catch (error) {
        if (leftMs <= STRONG_TICK_MS || this.stopping !== null) throw error;
      }
      await sleep(clock, STRONG_TICK_MS);
    }
  }

  async waitForEntry(after: number, { timeoutMs, signal }: WaitForEntryOptions): Promise<void> {
    const { clock } = this.options.replica.ports;
    const untilMs = clock.monotonicMs() + timeoutMs;
    while (this.ledger.head().index <= after && this.stopping === null && !signal.aborted) {
      const leftMs = untilMs - clock.monotonicMs();
      if (leftMs <= 0) return;
      const written = new AbortController();
      const wake = (): void => written.abort();
      this.writeWaiters.add(wake);
      await sleep(clock, leftMs, AbortSignal.any([signal, written.signal]));
      this.writeWaiters.delete(wake);
    }
  }

  waitInQueue(waiter: ClaimWaiter, options: WaitForEntryOptions): Promise<QueuePlace | null> {
    return this.queue.serve(waiter, options);
  }

  async records(after: number): Promise<readonly Uint8Array[]> {
    await this.untilWritten(this.promisedIndex);
    // A purge may have replaced the files of this ledger since.
    if (this.stopping !== null) throw new WnError('no_quorum', 'this voter has stopped');
    const records = await recordBatchAfter(this.ledger, after);
    // The caller fetches these commits next, and may reach no other voter.
    if (await this.options.commits.fetch(this.configuration, basisOfRecords(records)))
      return records;
    throw new WnError('no_quorum', 'the commits that go with the newest entries aren’t here yet');
  }

  /** Signs only once this copy has everything that was committed when the inquiry came. */
  async attest(
    inquiry: FreshnessInquiry,
    options: Pick<CallOptions, 'timeoutMs'>,
  ): Promise<readonly Attestation[]> {
    await this.refresh(options);
    return [attestLastChange(this.ledger.state, this.self.id, inquiry, this.options.signer)];
  }

  /** Figures for the anchor's metrics. */
  gauges(): Omit<GroupGauges, 'workspace'> {
    const { leader, member } = this;
    return {
      term: this.term,
      commit: this.ledger.head().index,
      leads: member?.isLeader === true,
      led: leader !== null,
    };
  }

  status(): Promise<GroupStatus> {
    const { state } = this.ledger;
    const { term, progress } = this.running();
    const { leader } = this;
    return Promise.resolve({
      group: state.group.id,
      term,
      leader: leader?.device ?? null,
      commit: state.index,
      members: membersOf(state.configuration).map((member) => ({
        device: member.device,
        address: member.address,
        role: roleOf(state.configuration, member.id),
        state: this.stateOf(member, progress.get(member.id)),
      })),
    });
  }

  private stateOf({ id }: GroupMember, progress: Progress | undefined): MemberStatus['state'] {
    if (id === this.leader?.id) return 'leads';
    if (id === this.self.id) return 'follows';
    if (progress === undefined) return 'unknown';
    if (!progress.recentActive) return 'away';
    return progress.match < this.ledger.head().index ? 'behind' : 'follows';
  }

  /** Serves another member's connection until it ends. */
  accept(call: IncomingMemberConnection): Promise<void> {
    return this.links.accept(call);
  }

  /** Hands leadership over if it leads, then stops. */
  async stop(): Promise<void> {
    const { member } = this;
    const { clock } = this.options.replica.ports;
    const successor = member === null ? undefined : this.successorOf(member);
    if (member !== null && successor !== undefined) {
      const untilMs = clock.monotonicMs() + STRONG_HANDOVER_MS;
      member.handOver(successor);
      while (member.isLeader && clock.monotonicMs() < untilMs) await sleep(clock, STRONG_TICK_MS);
    }
    await this.shutDown();
    await this.options.commits.stopped();
  }

  /** The active voter with the longest log. Undefined if this voter doesn't lead. */
  private successorOf({ progress }: RunningMember): MemberId | undefined {
    const candidates = [...progress].filter(
      ([id, { isLearner, recentActive }]) => id !== this.self.id && !isLearner && recentActive,
    );
    return candidates.sort(([, a], [, b]) => b.match - a.match)[0]?.[0];
  }

  private running(): RunningMember {
    if (this.member !== null) return this.member;
    throw new WnError(
      'no_quorum',
      'this voter has lost its votes, and waits for all other members',
      {
        safe: 'nothing was changed',
        hint: say`to see who doesn’t answer: ${wn('anchors status')}`,
      },
    );
  }

  private isMember(caller: GroupMember): boolean {
    const { nextMember } = this.ledger.state;
    return mayConnectAsMember(this.options.replica, this.linkedMembers, nextMember, caller);
  }

  /**
   * The members of the newest and of the certified configuration. A member that leaves still has to
   * sign its own removal, and it can't dial a voter that has no address.
   */
  private get linkedMembers(): readonly GroupMember[] {
    return [this.configuration, this.ledger.state.configuration].flatMap(membersOf);
  }

  private settled(settled: readonly SettledEntry[]): void {
    const { ports } = this.options.replica;
    // A device has such a note in its home (`rollback.ts`).
    if (settled.length > 0 && ports.isBare === true) noteEntriesReached(ports, this.ledger.state);
    this.queue.noteTerm();
    this.wakeWriteWaiters();
    if (settled.length === 0) return;
    this.applier.schedule();
    this.links.setMembers(this.linkedMembers);
    if (this.wasInGroup && !this.isInGroup) this.options.left();
    this.wasInGroup = this.isInGroup;
  }

  /** True if the committed configuration has this member. */
  get isInGroup(): boolean {
    return membersOf(this.ledger.state.configuration).some(({ id }) => id === this.self.id);
  }

  private async supersede(why: string, details = {}): Promise<void> {
    this.applier.cancel();
    const error = new WnError('conflict', why, {
      hint: say`to let it vote again: ${unfinished('anchors add')}`,
      details,
    });
    await this.fail(isForkedError(error) ? forkedError('no_quorum') : error);
  }

  private async fail(error: unknown): Promise<void> {
    if (this.stopping !== null) return;
    await this.shutDown();
    this.options.failed(error);
  }

  private shutDown(): Promise<void> {
    this.stopping ??= (async () => {
      this.ending.abort();
      await this.recall?.stop();
      await this.member?.stop();
      this.wakeWriteWaiters();
      this.links.close();
      await this.applier.finish();
      this.options.commits.stop();
      // Detaches the voter only after the applier has finished. Otherwise a sync could take the
      // replica's turn and wait for the ledger's lock, while the applier waits for that turn.
      ledgerStoreOf(this.options.replica).voter = null;
      this.release();
    })();
    return this.stopping;
  }
}

/** Measures how long appends take until they are durable. */
function withTimedAppends(
  { storage, clock }: Replica['ports'],
  synced: VoterOptions['synced'],
): MemberOptions['storage'] {
  if (synced === undefined) return storage;
  return {
    read: (path) => storage.read(path),
    replace: (path, bytes) => storage.replace(path, bytes),
    async append(path, bytes) {
      const startMs = clock.monotonicMs();
      await storage.append(path, bytes);
      synced(clock.monotonicMs() - startMs);
    },
  };
}
