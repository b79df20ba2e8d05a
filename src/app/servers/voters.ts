/**
 * An anchor's voters: one for each workspace whose group has the anchor as a member. A voter that
 * fails is logged and stays stopped until the anchor restarts. The others continue. A voter that
 * has forgotten entries gives up its seat instead, so that it can join again at once. One whose
 * ledger is damaged or has forked starts again by itself, once a sync has repaired that. So does one
 * that has met a write error or a damaged index.
 */
import {
  hasCode,
  isBadSector,
  isDamagedIndexError,
  isOutOfDescriptors,
  WnError,
} from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import type { Signer } from '../../core/model/crypto.js';
import { showId, type WorkspaceId } from '../../core/model/ids.js';
import { printText } from '../../core/phrase.js';
import type { SecureChannel } from '../../core/ports.js';
import { isWriteBlocked, sleep } from '../../core/retry.js';
import { FsyncError } from '../../node/disk/durable.js';
import {
  metricLabel,
  type AnchorMetrics,
  type GroupGauges,
  type JobGauges,
} from '../../node/net/metrics.js';
import { finishPurges, hasUnfinishedPurges, isLedgerDue } from '../../repo/upkeep/api.js';
import type { Replica } from '../../repo/replica.js';
import { membersOf } from '../../consensus/strong/configuration.js';
import type { Member } from '../../consensus/strong/types.js';
import type { SharedReplica } from '../../sync/shared.js';
import { connectToMember, syncWithMember } from '../group/callMember.js';
import { readMemberGreeting, type IncomingMemberConnection } from '../../consensus/driver/links.js';
import { openLedger } from '../workspace/ledger.js';
import { checkForDamage } from '../workspace/healing.js';
import { isLostDecisionsError } from '../workspace/ledgerDamage.js';
import { FORKED_REPAIR, FORKED_TEXT, isForkedError } from '../workspace/ledgerForks.js';
import { giveUpSeat, readSeat, writeAnchorSeat } from '../../repo/strong/api.js';
import { checkMayDecide, hasRightToVote, membersWithoutVoteRight } from '../group/membership.js';
import { Voter, type RecallState, type VoterOptions } from '../group/voter.js';
import { VoterCommits } from '../group/voterCommits.js';
import type { AnchorPeers, AnchorPeersOptions } from './anchorPeers.js';
import type { DiskWatch } from './diskWatch.js';
import type { HostedWorkspace } from './anchorWorkspaces.js';
import type { AnchorJobService, VotingWorkspace } from './jobService.js';

/** Time that a removed member still answers others that may not know of its removal. */
const LINGER_MS = 10_000;
/** The interval at which a voter that waits for a repair tries to start. */
const RESTART_MS = 2_000;
/** A waiting voter syncs with one of the members that call it at most this often. */
const REPAIR_SYNC_MS = 5_000;
/** A voter starts again this long after a write error. */
const DISK_RETRY_MS = 10_000;

export interface AnchorVotersOptions extends Omit<AnchorPeersOptions, 'isRefused'> {
  readonly signer: Signer;
  readonly peers: AnchorPeers;
  readonly disk: Pick<DiskWatch, 'noteWriteError' | 'hasFailed'>;
  readonly metrics: Pick<AnchorMetrics, 'decided' | 'synced'>;
}

interface WaitingVoter {
  readonly isForked: boolean;
  nextSyncMs: number;
  readonly cancelRestart: () => void;
}

export class AnchorVoters {
  /** Voters that run or are starting. */
  private readonly voters = new Map<WorkspaceId, Promise<Voter | null>>();
  private readonly running = new Map<WorkspaceId, VotingWorkspace & HostedWorkspace>();
  /** Workspaces whose voter has failed. */
  private readonly failedForGood = new Set<WorkspaceId>();
  /** Workspaces for which the log already says that the anchor can't vote. */
  private readonly seatless = new Set<WorkspaceId>();
  /** Workspaces whose voter was removed and still answers. Abort to stop it at once. */
  private readonly lingering = new Map<WorkspaceId, AbortController>();
  private readonly erasing = new Map<WorkspaceId, Promise<void>>();
  /** Workspaces whose voter waits for a repair of its ledger or index. */
  private readonly waiting = new Map<WorkspaceId, WaitingVoter>();
  private readonly repairSyncs = new Set<Promise<unknown>>();
  private readonly stopping = new AbortController();

  constructor(private readonly options: AnchorVotersOptions) {}

  /** Null if this anchor isn't a voter there, or not yet. */
  async of(workspace: WorkspaceId): Promise<Voter | null> {
    return (await this.voters.get(workspace)) ?? null;
  }

  /** Null if this anchor doesn't vote there now. */
  votingIn(workspace: WorkspaceId): VotingWorkspace | null {
    return this.running.get(workspace) ?? null;
  }

  gauges(): readonly GroupGauges[] {
    return [...this.running].map(([workspace, { voter }]) => ({
      workspace: labelOf(workspace),
      ...voter.gauges(),
    }));
  }

  /** The jobs of the workspaces in which this anchor votes, by their labels in the metrics. */
  async jobGauges(jobs: AnchorJobService): Promise<Map<string, JobGauges>> {
    const gauges = new Map<string, JobGauges>();
    for (const [workspace, voting] of [...this.running])
      gauges.set(labelOf(workspace), await jobs.gauges(voting));
    return gauges;
  }

  /** True if the decisions of some workspace have forked. */
  get hasSeenFork(): boolean {
    return [...this.waiting.values()].some(({ isForked }) => isForked);
  }

  /** True if the workspace's voter has failed, or waits for a repair. */
  hasStopped(workspace: WorkspaceId): boolean {
    return this.failedForGood.has(workspace) || this.waiting.has(workspace);
  }

  /** True if the workspace's voter has stopped, and the disk is the likely cause. */
  isStoppedByDisk(workspace: WorkspaceId): boolean {
    return this.failedForGood.has(workspace) && this.options.disk.hasFailed;
  }

  /** Starts a voter for each workspace whose ledger has this anchor as a member. */
  async begin(): Promise<void> {
    await Promise.all(
      this.options.workspaces.folder.hosted().map((workspace) => this.look(workspace)),
    );
  }

  /**
   * Starts a voter if the workspace's ledger has this anchor as a member by now, or if a member
   * calls it.
   */
  async look(workspace: WorkspaceId, call: IncomingMemberConnection | null = null): Promise<void> {
    if (
      this.stopping.signal.aborted ||
      this.voters.has(workspace) ||
      this.failedForGood.has(workspace)
    )
      return;
    await this.noteStarting(workspace, this.start(workspace, call));
  }

  private async noteStarting(workspace: WorkspaceId, start: Promise<Voter | null>): Promise<void> {
    const starting = start.catch((error: unknown) => {
      this.failed(workspace, error);
      return null;
    });
    this.voters.set(workspace, starting);
    if ((await starting) === null) this.voters.delete(workspace);
  }

  private async start(
    workspace: WorkspaceId,
    call: IncomingMemberConnection | null,
  ): Promise<Voter | null> {
    const { context, workspaces, signer, log, metrics, peers } = this.options;
    const hosted = await workspaces.acquire(workspace);
    if (hosted === null) return null;
    const { shared } = hosted;
    let voter: Voter | null = null;
    try {
      const { ports } = shared.replica;
      const hasHistory = shared.replica.genesis !== null;
      // Comes first, because it keeps the seat if the ledger's file is gone.
      if (hasHistory) await checkForDamage(shared);
      const seat = await readSeat(ports);
      if (seat === null) await this.reportMissingSeat(shared.replica);
      if (hasHistory) {
        const ledger = await openLedger(shared.replica);
        await shared.read(() => checkMayDecide(shared.replica, ledger));
      }
      this.waiting.get(workspace)?.cancelRestart();
      this.waiting.delete(workspace);
      if (seat === null) return null;
      // Ties the seat to the ledger's file, so that a copy of this folder can't vote. If there is
      // no ledger yet, `synced` tries again.
      let isSeatTied = await writeAnchorSeat(ports, seat);
      const tieSeat = async (): Promise<void> => {
        if (isSeatTied) return;
        isSeatTied = true;
        isSeatTied = await writeAnchorSeat(ports, seat);
      };
      const options: VoterOptions = {
        ...{ replica: shared.replica, signer, lockTimeoutMs: context.lockTimeoutMs },
        write: (work) => shared.write(work).finally(() => shared.announce()),
        commits: new VoterCommits(context, shared, (report) =>
          peers.noteSession(workspace, report),
        ),
        dial: (to) => this.call(shared.replica, to, 'member'),
        dialGroup: (to, signal) => this.call(shared.replica, to, 'group', { signal }),
        left: () => void this.leave(workspace, hosted),
        failed: (error) => void this.onVoterFailed(workspace, hosted, error),
        recalling: (state) => this.reportRecall(workspace, state),
        decided: (ms) => metrics.decided(labelOf(workspace), ms),
        synced: (ms) => {
          metrics.synced(labelOf(workspace), ms);
          tieSeat().catch((error: unknown) => this.failed(workspace, error));
        },
      };
      voter = await Voter.start(options, call);
      if (voter === null) {
        await this.reportMissingSeat(shared.replica);
        return null;
      }
      this.running.set(workspace, { ...hosted, voter, onError: this.options.onError });
      peers.look(workspace);
      this.seatless.delete(workspace);
      log.info('votes', { workspace: showId(workspace), member: voter.self.id });
      return voter;
    } finally {
      if (voter === null) hosted.release();
    }
  }

  private reportRecall(id: WorkspaceId, state: RecallState): void {
    const [{ log }, workspace] = [this.options, showId(id)];
    if (state === 'done') return log.info('votes_again', { workspace });
    const next = 'it votes again once all other members have answered it';
    if (state !== 'restored') {
      const why = 'its record of votes is damaged, cut or missing';
      return log.warn('votes_lost', { workspace, why, next });
    }
    log.warn('votes_lost', {
      workspace,
      why: 'its data was put back from a snapshot',
      next: `${next}; if that lasts, on a member: ${commandName('anchors status')}`,
    });
  }

  /** Carries out a workspace's purges. Its voter pauses if entries of the ledger must be replaced. */
  erase(workspace: WorkspaceId): Promise<void> {
    const erase = async (): Promise<void> => {
      if (!this.stopping.signal.aborted)
        await this.options.workspaces.use(workspace, (shared) => this.eraseNow(workspace, shared));
    };
    return this.erasing.getOrInsertComputed(workspace, () =>
      erase().finally(() => this.erasing.delete(workspace)),
    );
  }

  private async eraseNow(workspace: WorkspaceId, shared: SharedReplica): Promise<void> {
    const { replica } = shared;
    const finish = (): Promise<void> => shared.write(() => finishPurges(replica));
    // Another order may arrive meanwhile.
    for (
      let orders = -1;
      orders !== replica.purges.all.length || replica.strong.unreadOrders.length > 0;
    ) {
      await finish();
      orders = replica.purges.all.length;
      if (isLedgerDue(replica)) await this.withoutVoter(workspace, finish);
    }
    if (replica.purges.isDue('logs') && replica.knownDamage.lacksCommits) return;
    this.options.log.info('purged', { workspace: showId(workspace) });
    if (!hasUnfinishedPurges(replica)) shared.announce();
  }

  /** Callers of `of` wait meanwhile, and then get the new voter. */
  private async withoutVoter(workspace: WorkspaceId, work: () => Promise<void>): Promise<void> {
    const voter = await this.of(workspace);
    const hosted = this.running.get(workspace);
    if (voter === null || hosted === undefined || this.stopping.signal.aborted) return work();
    this.running.delete(workspace);
    const paused = voter.stop().then(work);
    const restart = (): Promise<Voter | null> =>
      this.stopping.signal.aborted ? Promise.resolve(null) : this.start(workspace, null);
    await this.noteStarting(workspace, paused.then(restart, restart)).finally(hosted.release);
    await paused;
  }

  /** Logs once that this anchor is a member but may not vote. Only its operator can fix that. */
  private async reportMissingSeat(replica: Replica): Promise<void> {
    const { ws, genesis, device } = replica;
    if (genesis === null || replica.strong.index === 0 || this.seatless.has(ws)) return;
    const { configuration } = (await openLedger(replica)).state;
    if (!membersOf(configuration).some((member) => member.device === device)) return;
    this.seatless.add(ws);
    this.options.log.error('cannot_vote', {
      workspace: showId(ws),
      why: 'its data was copied, restored or made anew after it began to vote, so it may have forgotten its votes',
      next: `on a member, to see what to type: ${commandName('anchors status')}`,
    });
  }

  private async call(
    replica: Replica,
    to: Member,
    purpose: 'member' | 'group',
    options: { readonly signal?: AbortSignal } = {},
  ): Promise<SecureChannel> {
    try {
      return await connectToMember(this.options.context, replica, to, purpose, options);
    } catch (error) {
      // The replica may be closed already if the anchor is stopping.
      if (!this.stopping.signal.aborted) throw error;
      throw new WnError('unreachable', 'this anchor stops', { cause: error });
    }
  }

  /**
   * Stops a voter that was removed from its group. First answers other members for a while, since
   * they may not know yet.
   */
  private async leave(workspace: WorkspaceId, hosted: HostedWorkspace): Promise<void> {
    const { context, log } = this.options;
    log.info('left', { workspace: showId(workspace) });
    const voter = await this.of(workspace);
    if (this.stopping.signal.aborted || voter === null) return;
    const lingering = new AbortController();
    this.lingering.set(workspace, lingering);
    await sleep(context.clock, LINGER_MS, lingering.signal);
    this.lingering.delete(workspace);
    if (this.stopping.signal.aborted || voter !== this.running.get(workspace)?.voter) return;
    await voter.stop();
    this.forget(workspace, hosted);
    // The group may have added this anchor again meanwhile.
    await this.look(workspace);
  }

  /** Handles a voter that has stopped by itself. */
  private async onVoterFailed(
    workspace: WorkspaceId,
    hosted: HostedWorkspace,
    error: unknown,
  ): Promise<void> {
    const { replica } = hosted.shared;
    try {
      if (!(error instanceof WnError) || error.details['forgotten'] !== true) throw error;
      // Only a leader's message says that this voter has lost entries. If a revoked member could
      // have sent it, this anchor keeps its seat: a stolen member must not end others' votes for
      // good.
      const { configuration } = (await openLedger(replica)).state;
      if (membersWithoutVoteRight(replica, configuration).length > 0) throw error;
      await giveUpSeat(replica.ports);
      await this.reportMissingSeat(replica);
    } catch (fault) {
      this.failed(workspace, fault);
    }
    this.forget(workspace, hosted);
  }

  private forget(workspace: WorkspaceId, hosted: HostedWorkspace): void {
    this.voters.delete(workspace);
    this.running.delete(workspace);
    hosted.release();
  }

  /** Tries to start the voter at intervals, since any kind of session may bring the repair. */
  private waitForRepair(workspace: WorkspaceId, error: WnError): void {
    const { context, log, onError } = this.options;
    const known = this.waiting.get(workspace);
    known?.cancelRestart();
    if (this.stopping.signal.aborted) return;
    // `damageWatch.ts` logs damage.
    if (isForkedError(error) && known?.isForked !== true)
      log.error('forked', {
        workspace: showId(workspace),
        why: FORKED_TEXT,
        next: printText(FORKED_REPAIR),
      });
    const restart = (): void => void this.look(workspace).catch(onError);
    this.waiting.set(workspace, {
      isForked: isForkedError(error),
      nextSyncMs: known?.nextSyncMs ?? 0,
      cancelRestart: context.clock.after(RESTART_MS, restart),
    });
  }

  /**
   * Fetches lost entries from a member that calls, or shows it the proof of a fork. A damaged ledger
   * may not even name the other anchors.
   */
  private async syncForRepair(workspace: WorkspaceId, caller: Member): Promise<void> {
    const { context, workspaces } = this.options;
    const waiting = this.waiting.get(workspace);
    const nowMs = context.clock.monotonicMs();
    if (waiting === undefined || nowMs < waiting.nextSyncMs || caller.address === '') return;
    await workspaces.use(workspace, async (shared) => {
      // Only a device that may vote can make this anchor dial an address.
      if (!(await shared.read(() => hasRightToVote(shared.replica, caller.device)))) return;
      waiting.nextSyncMs = nowMs + REPAIR_SYNC_MS;
      const options = { mode: 'sync', signal: this.stopping.signal, isSingle: true } as const;
      await syncWithMember(context, shared, caller, options);
    });
  }

  private failed(workspace: WorkspaceId, error: unknown): void {
    // A sync repairs the ledger, and the next start rebuilds the index.
    const repairable = [isLostDecisionsError, isForkedError, isDamagedIndexError];
    if (error instanceof WnError && repairable.some((is) => is(error)))
      return this.waitForRepair(workspace, error);
    // The voter has learned of its removal from a sync, and not from the leader.
    if (error instanceof WnError && error.details['removed'] === true)
      return this.options.log.info('left', { workspace: showId(workspace) });
    this.noteDiskFailure(workspace, error);
    // Two failures aren't final: a recovery that left this anchor out, and a blocked write such as
    // a full disk or a lack of file descriptors. After those, a later call may start the voter again.
    const isConflict = hasCode(error, 'conflict');
    if (!isConflict && !isWriteBlocked(error) && !isOutOfDescriptors(error))
      this.failedForGood.add(workspace);
    const why = error instanceof WnError ? error.message : String(error);
    const next = error instanceof WnError ? error.hint : undefined;
    this.options.log.error('votes_no_more', { workspace: showId(workspace), why, next });
  }

  /** A failed write was taken back, so the voter may try again. After a failed fsync, it may not. */
  private noteDiskFailure(workspace: WorkspaceId, error: unknown): void {
    const { context, disk, onError } = this.options;
    const hasFsyncFailed = error instanceof WnError && error.cause instanceof FsyncError;
    if (hasFsyncFailed || isBadSector(error)) disk.noteWriteError(error);
    else if (!isOutOfDescriptors(error)) return;
    if (hasFsyncFailed) return;
    const restart = async (): Promise<void> => {
      await sleep(context.clock, DISK_RETRY_MS, this.stopping.signal);
      this.failedForGood.delete(workspace);
      await this.look(workspace);
    };
    restart().catch(onError);
  }

  /** Serves another member's connection until it ends. */
  async accept(workspace: WorkspaceId, channel: SecureChannel): Promise<void> {
    const call = await readMemberGreeting(channel, this.options.context.clock);
    if (call === null) return;
    if (this.waiting.has(workspace) && !this.stopping.signal.aborted) {
      const syncing = this.syncForRepair(workspace, call.caller);
      this.repairSyncs.add(syncing);
      await syncing.finally(() => this.repairSyncs.delete(syncing));
    }
    await this.look(workspace, call);
    const voter = await this.of(workspace);
    // The group has added this anchor again, as a new member. The caller will try again.
    if (voter !== null && call.id > voter.self.id) this.lingering.get(workspace)?.abort();
    await (voter === null ? call.channel.close() : voter.accept(call));
  }

  /** For a workspace that is no longer hosted. */
  async drop(workspace: WorkspaceId): Promise<void> {
    await Promise.allSettled([this.erasing.get(workspace), this.voters.get(workspace)]);
    const voting = this.running.get(workspace);
    if (voting !== undefined) {
      this.running.delete(workspace);
      await voting.voter.stop().finally(() => this.forget(workspace, voting));
    }
    this.waiting.get(workspace)?.cancelRestart();
    for (const known of [this.waiting, this.failedForGood, this.seatless]) known.delete(workspace);
  }

  async stop(): Promise<void> {
    this.stopping.abort();
    for (const lingering of this.lingering.values()) lingering.abort();
    for (const { cancelRestart } of this.waiting.values()) cancelRestart();
    await Promise.allSettled([...this.erasing.values(), ...this.repairSyncs]);
    await Promise.all(this.voters.values());
    await Promise.all([...this.running.values()].map(({ voter }) => voter.stop()));
  }
}

function labelOf(workspace: WorkspaceId): string {
  return metricLabel(showId(workspace));
}
