/**
 * The consensus group, as commands use it. Callers needn't know whether this repository decides by
 * itself, votes with others, or asks them. It holds no locks while it waits for others.
 */
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import type { GroupStatus } from '../../consensus/driver/decider.js';
import type { Settled } from '../../consensus/ledger/ledgerIndex.js';
import type { Ledger } from '../../consensus/ledger/ledger.js';
import { requestId } from '../../consensus/strong/request.js';
import type { Attestation, Inquiry, SignedRequest } from '../../consensus/strong/types.js';
import type { Context } from '../workspace/context.js';
import { asThere, type Repository } from '../workspace/repository.js';
import type { GroupAccess } from './access.js';
import { AloneAccess } from './local.js';
import { guestHosts, HostAccess } from './guest.js';
import type { PooledConnection } from './pooledConnection.js';
import { LedgerCopy, type RunWrite } from './ledgerCopy.js';
import { MemberAccess } from './temporaryVoter.js';
import { RemoteAccess } from './remote.js';
import { recoverFromRollback, noteDecided, isRolledBack } from './rollback.js';

export interface GroupOptions {
  /** The number of further hops that a question may take to reach a voter. */
  readonly hops?: number;
  /**
   * Data folders on this machine that already take part in the question. They aren't asked again.
   */
  readonly visited?: readonly string[];
  /** Set if others in this process share the replica. */
  readonly write?: RunWrite;
  /** Set to keep the connection to a voter open between questions. */
  readonly pool?: PooledConnection | undefined;
}

/** Enough for a client of an anchor's client. */
export const HOPS_MAX = 3;

export class ConsensusClient {
  private readonly copy: LedgerCopy;
  private readonly alone: AloneAccess;
  private readonly member: MemberAccess;
  private readonly remote: RemoteAccess;
  /** In the order in which they are tried. The last one always applies. */
  private readonly ways: readonly GroupAccess[];
  private hasGoneOn = false;

  constructor(
    context: Context,
    readonly repository: Repository,
    { hops = HOPS_MAX, visited: others = [], write, pool }: GroupOptions = {},
  ) {
    const { data } = repository.location;
    // Calls others as this repository's device, even if the user works in another folder.
    const own = { ...context, env: { ...context.env, WN_DIR: data } };
    const visited = [...others, data];
    const groupOf = (there: Repository, left: number): ConsensusClient =>
      new ConsensusClient(asThere(own, there.location), there, { hops: left, visited });
    this.copy = new LedgerCopy(repository, context.lockTimeoutMs, write ?? null);
    this.remote = new RemoteAccess(own, this.copy, { hops, visited, groupOf, pool });
    this.member = new MemberAccess(own, repository, this.remote);
    this.alone = new AloneAccess(this.copy);
    const host = guestHosts.get(repository.replica);
    this.ways = host ? [new HostAccess(host, this.copy)] : [this.alone, this.member, this.remote];
  }

  /** Settles requests and returns their outcomes. Throws if an outcome stays unknown. */
  async settle(requests: readonly SignedRequest[], timeoutMs: number): Promise<readonly Settled[]> {
    const settled = await this.ask((way) => way.submit(requests, timeoutMs));
    noteDecided(this.repository.replica, await this.copy.open());
    return settled;
  }

  /**
   * Like `settle`, for requests whose effects are read from the ledger alone. A group of one is quicker
   * then, because the replica gets the entries only with the next `settle` or `refresh`. Until then,
   * syncs and backups lack them.
   */
  async settleInLedger(
    requests: readonly SignedRequest[],
    timeoutMs: number,
  ): Promise<readonly Settled[]> {
    const isOwn = this.ways.includes(this.alone);
    const settled =
      (isOwn ? await this.alone.append(requests) : null) ??
      (await this.ask((way) => way.submit(requests, timeoutMs)));
    noteDecided(this.repository.replica, await this.copy.open());
    return settled;
  }

  /** Updates this copy's ledger to everything that is committed now. Ends expired claims. */
  async refresh(timeoutMs: number): Promise<void> {
    await this.ask((way) => way.read(timeoutMs));
  }

  /**
   * True if this copy has everything that was decided, without asking anybody. Needs no lock, so it
   * is cheap to call often.
   */
  isCurrent(): Promise<boolean> {
    return this.alone.isCurrent();
  }

  /**
   * The outcome of an earlier request. Works even if the voter has forgotten it, or this device's
   * right has ended since. Null if the ledger has no outcome.
   */
  async answered({ bytes }: SignedRequest, timeoutMs: number): Promise<Settled | null> {
    await this.ask((way) => way.read(timeoutMs, { withoutRight: true }));
    const ledger = await this.ledger();
    const index = ledger.find(requestId(bytes));
    return index === null ? null : ledger.settled(index);
  }

  /** The group's status as its voters see it. */
  status(timeoutMs: number): Promise<GroupStatus> {
    return this.ask((way) => way.status(timeoutMs));
  }

  /** Signatures by a majority whose ledgers agree with this copy's. Throws `no_quorum`. */
  attest(inquiry: Inquiry, timeoutMs: number): Promise<readonly Attestation[]> {
    return this.ask((way) => way.attest(inquiry, timeoutMs));
  }

  async ledger(): Promise<Ledger> {
    const { replica } = this.repository;
    const ledger = await this.copy.open();
    if (this.hasGoneOn || !isRolledBack(replica, ledger)) return ledger;
    this.hasGoneOn = true;
    await recoverFromRollback(this.copy, () => this.collect(STRONG_TIMEOUT_MS));
    return this.copy.open();
  }

  /** Changes the replica or the files, in turns if others in this process share them. */
  write<T>(work: () => Promise<T>): Promise<T> {
    return this.copy.write(work);
  }

  /** Writes the group's decisions to the files on disk. */
  updateFiles(): Promise<void> {
    return this.copy.updateFiles();
  }

  /** Runs `work`, which may use this group. A member keeps its connections for the whole time. */
  async whileVoting<T extends object>(work: () => Promise<T>): Promise<T> {
    return (await this.member.voting(work)) ?? work();
  }

  /** Fetches new entries. A member within `whileVoting` receives them by itself. */
  async follow(timeoutMs: number): Promise<void> {
    if (!this.member.isVoting) await this.refresh(timeoutMs);
  }

  /** Fetches all entries that anybody within reach has, for recovery. */
  collect(timeoutMs: number): Promise<void> {
    return this.remote.collect(timeoutMs);
  }

  private async ask<T>(question: (way: GroupAccess) => Promise<T | null>): Promise<T> {
    for (const way of this.ways) {
      const answer = await question(way);
      if (answer !== null) return answer;
    }
    throw new Error('bug: a group that nobody asked');
  }
}
