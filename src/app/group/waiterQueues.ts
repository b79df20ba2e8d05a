/** Brings the calls of `wn claim --wait` to the voter that keeps the queue (`driver/claimQueue.ts`). */
import { hasRights, RIGHT_BITS } from '../../caps/acts.js';
import {
  serveWaiter,
  type QueuedWaiter,
  type QueueStore,
} from '../../consensus/driver/claimQueue.js';
import {
  DeciderWrapper,
  type ClaimWaiter,
  type Decider,
  type QueuePlace,
  type WaitForEntryOptions,
} from '../../consensus/driver/decider.js';
import { RpcClient } from '../../consensus/driver/rpcClient.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { STRONG_TICK_MS } from '../../consensus/limits.js';
import type { Member } from '../../consensus/strong/types.js';
import { readJsonList, writeJsonList } from '../../core/encoding/jsonList.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { every } from '../../core/retry.js';
import { shownCaps } from '../../sync/replicaStore.js';
import type { Greeting } from '../../sync/session/readHello.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { LedgerCopy } from './ledgerCopy.js';

/** A new leader gives nobody a turn for this long, so that all waiters can find it. */
const REGROUP_MS = 3_000;

/** What the queue needs of a running voter. */
interface QueueVoter extends Pick<Decider, 'waitForEntry'> {
  readonly ledger: Ledger;
  readonly term: number;
  readonly isLeading: boolean;
  readonly leader: Member | null;
  readonly stopped: AbortSignal;
}

/** The leader keeps the queue in memory. A follower passes each call on to it. */
export class VoterQueue implements QueueStore {
  private queue: readonly QueuedWaiter[] = [];
  private term = { number: -1, sinceMs: 0 };

  constructor(
    private readonly voter: QueueVoter,
    readonly clock: Clock,
    private readonly dial: (leader: Member, signal: AbortSignal) => Promise<SecureChannel>,
  ) {}

  /** Call this when the ledger has grown. A leader begins its term with an entry. */
  noteTerm(): void {
    const number = this.voter.ledger.state.term;
    if (number !== this.term.number) this.term = { number, sinceMs: this.clock.monotonicMs() };
  }

  async serve(waiter: ClaimWaiter, options: WaitForEntryOptions): Promise<QueuePlace | null> {
    const { isLeading, leader, stopped } = this.voter;
    if (isLeading) return serveWaiter(this, waiter, options);
    if (leader === null || stopped.aborted || options.hops === 0)
      throw new WnError('no_quorum', 'this voter reaches no leader');
    return this.passOn(leader, waiter, options);
  }

  /** Null also if the leader hangs up. */
  private async passOn(
    leader: Member,
    waiter: ClaimWaiter,
    options: WaitForEntryOptions,
  ): Promise<QueuePlace | null> {
    const { voter, clock } = this;
    const replaced = new AbortController();
    const signal = AbortSignal.any([options.signal, replaced.signal]);
    // A leader that is cut off doesn't hang up.
    const stopChecks = every(clock, STRONG_TICK_MS, () => {
      if (voter.leader?.id !== leader.id || voter.stopped.aborted) replaced.abort();
    });
    try {
      const client = new RpcClient(await this.dial(leader, signal), clock);
      const passed = { ...options, hops: 0, signal };
      return await client.waitInQueue(waiter, passed).finally(() => client.close());
    } catch (error) {
      rethrowIfBug(error);
      return null;
    } finally {
      stopChecks();
    }
  }

  get isComplete(): boolean {
    const { number, sinceMs } = this.term;
    return number === this.voter.term && this.clock.monotonicMs() - sinceMs >= REGROUP_MS;
  }

  ledger(): Promise<Ledger | null> {
    return Promise.resolve(this.voter.isLeading ? this.voter.ledger : null);
  }

  read(): readonly QueuedWaiter[] {
    return this.queue;
  }

  update: QueueStore['update'] = (change) => {
    this.queue = change(this.queue);
    return Promise.resolve();
  };

  waitForEntry(after: number, options: WaitForEntryOptions): Promise<void> {
    return this.voter.waitForEntry(after, options);
  }
}

const QUEUE_FILE = 'claim-queue';

/** The queue of a group's only voter. It is a file, since each waiter may be a process of its own. */
export function loneVoterQueue(
  copy: LedgerCopy,
  voter: Pick<QueueStore, 'ledger' | 'waitForEntry'>,
): QueueStore {
  const { clock, storage } = copy.repository.replica.ports;
  const read = (): readonly QueuedWaiter[] => readJsonList(storage, QUEUE_FILE);
  const update: QueueStore['update'] = (change) =>
    copy.append(() => writeJsonList(storage, QUEUE_FILE, change(read())));
  return { ...voter, clock, isComplete: true, read, update };
}

/** Keeps a caller out of the queue if it can't claim, since it would only hold the others up. */
export class QueueGate extends DeciderWrapper {
  constructor(
    next: Decider,
    private readonly shared: SharedReplica,
    private readonly hello: Greeting['hello'],
  ) {
    super(next);
  }

  override async waitInQueue(
    waiter: ClaimWaiter,
    options: WaitForEntryOptions,
  ): Promise<QueuePlace | null> {
    return (await this.shared.read(() => this.mayQueue()))
      ? super.waitInQueue(waiter, options)
      : null;
  }

  /** A voter calls for others. A job's capability may be known only from its greeting. */
  private mayQueue(): boolean {
    const { device, credential } = this.hello;
    const { authority, ports } = this.shared.replica;
    const shown = shownCaps(credential)?.leaf;
    return [...authority.actingCaps(device, ports.clock.wallMs()), ...(shown ? [shown] : [])].some(
      ({ cap }) => hasRights(cap.act, RIGHT_BITS.strong) || hasRights(cap.act, RIGHT_BITS.vote),
    );
  }
}
