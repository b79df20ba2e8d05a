/**
 * Decides for a group whose only voter is this repository. No server runs: the command takes the
 * ledger's lock and appends the entries itself. That lock is why two processes can't both get a
 * claim. Lease deadlines are stored between commands, and start again after a reboot.
 */
import {
  DeciderWrapper,
  type CallOptions,
  type Decider,
  type GroupStatus,
  type RefreshOptions,
  type SubmitOptions,
  type ClaimWaiter,
  type QueuePlace,
  type WaitForEntryOptions,
} from '../../consensus/driver/decider.js';
import { serveWaiter } from '../../consensus/driver/claimQueue.js';
import { isConfChangeRequest } from '../../consensus/driver/proposals.js';
import { WriteAheadLog } from '../../consensus/driver/wal.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import type { LoneVoter } from '../../consensus/ledger/appender.js';
import { decideAsLoneVoter } from '../../consensus/ledger/loneVoter.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { attestLastChange } from '../../consensus/strong/fresh.js';
import { LeaseDeadlines } from '../../consensus/driver/leases.js';
import type { Attestation, FreshnessInquiry, SignedRequest } from '../../consensus/strong/types.js';
import type { Replica } from '../../repo/replica.js';
import { takeFounderSeat } from '../../repo/strong/api.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import type { Context } from '../workspace/context.js';
import { lacksEntries } from '../workspace/ledgerDamage.js';
import { isForked } from '../workspace/ledgerForks.js';
import type { LedgerCopy } from './ledgerCopy.js';
import { checkMayDecide, isOnlyGroupMember, ownMemberIfAlone } from './membership.js';
import { expiryRequests } from './requests/requests.js';
import { loneVoterQueue } from './waiterQueues.js';

/**
 * The key of the lease deadlines in the repository's index. They needn't be durable, because they
 * use the monotonic clock, which a reboot resets.
 */
const LEASES = 'leases';

/**
 * Interval at which a waiter looks for ended leases, and for entries on a file system that sends no
 * notifications.
 */
const WAITER_CHECK_MS = 500;

export class LocalDecider extends DeciderWrapper {
  private readonly replica: Replica;

  constructor(
    private readonly context: Context,
    private readonly copy: LedgerCopy,
    next: Decider,
  ) {
    super(next);
    this.replica = copy.repository.replica;
  }

  override async submit(
    requests: readonly SignedRequest[],
    options: SubmitOptions,
  ): Promise<number> {
    // A change of membership needs Raft, even in a group of one.
    const index = requests.some(isConfChangeRequest) ? null : await this.decide(requests, options);
    return index ?? this.next.submit(requests, options);
  }

  override async refresh(options: RefreshOptions): Promise<number> {
    if (await this.isCurrent()) return (await this.copy.open()).head().index;
    return (await this.decide([], { ledgerOnly: false })) ?? this.next.refresh(options);
  }

  /** Also resolves when a lease has run out. The caller's `refresh` then ends that claim. */
  override async waitForEntry(after: number, options: WaitForEntryOptions): Promise<void> {
    const { context, copy, replica } = this;
    if ((await ownMemberIfAlone(replica, await copy.open())) === null)
      return this.next.waitForEntry(after, options);
    const { signal } = options;
    const untilMs = context.clock.monotonicMs() + options.timeoutMs;
    const wakeUp = new WakeableSleep(context.clock);
    const wake = (): void => wakeUp.ring();
    const watch = context.watchFolders(copy.repository.location.data, wake);
    signal.addEventListener('abort', wake);
    try {
      watch.follow(new Set(['strong']));
      // The watch reports a change at its start. An expiry that fails must not make callers spin.
      await wakeUp.sleep(0);
      while (!signal.aborted && (await copy.open()).head().index <= after) {
        const leftMs = untilMs - context.clock.monotonicMs();
        if (leftMs <= 0) return;
        await wakeUp.sleep(Math.min(leftMs, WAITER_CHECK_MS));
        if (!areLeasesCurrent(replica, await copy.open())) return;
      }
    } finally {
      signal.removeEventListener('abort', wake);
      watch.close();
    }
  }

  override async waitInQueue(
    waiter: ClaimWaiter,
    options: WaitForEntryOptions,
  ): Promise<QueuePlace | null> {
    const { copy, replica } = this;
    const isAlone = async (): Promise<boolean> =>
      (await ownMemberIfAlone(replica, await copy.open())) !== null;
    if (!(await isAlone())) return this.next.waitInQueue(waiter, options);
    const ledger = async (): Promise<Ledger | null> => {
      if (!(await isAlone())) return null;
      // Ends the claims that have expired.
      await this.refresh({ ...options, timeoutMs: STRONG_TIMEOUT_MS });
      return copy.open();
    };
    const queue = loneVoterQueue(copy, { ledger, waitForEntry: this.waitForEntry.bind(this) });
    return serveWaiter(queue, waiter, options);
  }

  override async status(options: CallOptions): Promise<GroupStatus> {
    const ledger = await this.copy.open();
    const voter = await ownMemberIfAlone(this.replica, ledger);
    if (voter === null) return this.next.status(options);
    const { device, address } = voter;
    const { group, term, index: commit } = ledger.state;
    const members = [{ device, address, role: 'voter', state: 'leads' } as const];
    return { group: group.id, term, leader: device, commit, members };
  }

  override async attest(
    inquiry: FreshnessInquiry,
    options: CallOptions,
  ): Promise<readonly Attestation[]> {
    const ledger = await this.copy.open();
    const voter = await ownMemberIfAlone(this.replica, ledger);
    if (voter === null) return this.next.attest(inquiry, options);
    checkMayDecide(this.replica, ledger);
    return [attestLastChange(ledger.state, voter.id, inquiry, await this.copy.repository.signer())];
  }

  /** True if this repository is the only voter, and has no claim to end and no entry to apply. */
  async isCurrent(): Promise<boolean> {
    const { replica } = this;
    const ledger = await this.copy.open();
    if (this.isVoterRunning || replica.strong.index !== ledger.head().index) return false;
    if (isForked(replica) || lacksEntries(replica, ledger)) return false;
    return (await ownMemberIfAlone(replica, ledger)) !== null && areLeasesCurrent(replica, ledger);
  }

  /** Runs `work` under the ledger's lock, if this repository is the only voter. */
  async asLoneVoter(work: (ledger: Ledger, voter: LoneVoter) => Promise<void>): Promise<void> {
    // This lets Raft commit the entries that a killed voter has left.
    await this.refresh({ timeoutMs: STRONG_TIMEOUT_MS, hops: 0 });
    return this.copy.grow(async (ledger) => {
      const voter = await this.voterFor(ledger);
      if (voter !== null) await work(ledger, voter);
    });
  }

  /** A running voter holds the ledger's lock, so waiting for that lock would be in vain. */
  private get isVoterRunning(): boolean {
    return this.copy.store.voter !== null;
  }

  /**
   * Returns the ledger's last index once the outcomes are durable. Null if this repository can't
   * decide directly; nothing was decided then.
   *
   * `ledgerOnly` skips the replica, and with it the stored deadlines, so no claim ends. The holder
   * of an expired claim may then still write. That is safe, because nobody else gets the worknode
   * before the ledger has the claim's end.
   */
  private async decide(
    requests: readonly SignedRequest[],
    { ledgerOnly = false }: Pick<SubmitOptions, 'ledgerOnly'>,
  ): Promise<number | null> {
    const { replica, copy } = this;
    if (this.isVoterRunning || !isOnlyGroupMember(replica, await copy.open())) return null;
    const underLock = async (ledger: Ledger): Promise<number | null> => {
      const voter = await this.voterFor(ledger);
      if (voter === null) return null;
      if (ledgerOnly) await decideAsLoneVoter(ledger, voter, requests);
      else await expireAndDecide(replica, ledger, voter, requests);
      return ledger.head().index;
    };
    return ledgerOnly ? copy.append(underLock) : copy.grow(underLock);
  }

  /** Call this under the ledger's lock: until then, another process could add a member. */
  private async voterFor(ledger: Ledger): Promise<LoneVoter | null> {
    const { ports, genesis } = this.replica;
    const member = await ownMemberIfAlone(this.replica, ledger);
    if (member === null || genesis === null) return null;
    const signer = await this.copy.repository.signer();
    if (signer.publicKey !== member.device) return null;
    checkMayDecide(this.replica, ledger);
    const raft = await WriteAheadLog.left(ports.storage, ledger);
    // A killed voter has left entries in Raft's log. Those entries already have their indexes, so a
    // Raft voter must commit them before anything else is appended to the ledger.
    if (raft.hasEntries) return null;
    await takeFounderSeat(ports, genesis.header.epoch);
    const term = Math.max(ledger.state.term, raft.term + 1);
    return { member: member.id, signer, term, nowMs: ports.clock.wallMs() };
  }
}

/** Ends expired claims, decides `requests`, and stores the new deadlines. */
async function expireAndDecide(
  replica: Replica,
  ledger: Ledger,
  voter: LoneVoter,
  requests: readonly SignedRequest[],
): Promise<void> {
  const { clock, bootId } = replica.ports;
  const stored = replica.note(LEASES).get();
  const leases = LeaseDeadlines.restored(stored, ledger.state, bootId, clock.monotonicMs());
  const expiries = expiryRequests(replica, ledger, voter.signer, leases.due(clock.monotonicMs()));
  const before = ledger.head().index;
  await decideAsLoneVoter(ledger, voter, [...expiries, ...requests]);
  for (const { outcome } of ledger.effects(before)) {
    if (outcome.outcome === 'accepted') leases.observe(outcome.effects, clock.monotonicMs());
  }
  if (!leases.isStoredIn(stored, bootId)) replica.note(LEASES).set(leases.encode(bootId));
}

/** True if no claim has expired, and the deadlines of all claims are stored. */
function areLeasesCurrent(replica: Replica, ledger: Ledger): boolean {
  const { ports } = replica;
  const nowMs = ports.clock.monotonicMs();
  const stored = replica.note(LEASES).get();
  const leases = LeaseDeadlines.restored(stored, ledger.state, ports.bootId, nowMs);
  return leases.due(nowMs).length === 0 && leases.isStoredIn(stored, ports.bootId);
}
