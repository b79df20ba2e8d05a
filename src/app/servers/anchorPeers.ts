/**
 * Lets an anchor follow the other anchors that each workspace's ledger names. It needs no vote for
 * that: a new anchor fills itself before it votes, and one that stays as a plain copy passes on
 * what devices with its address bring.
 */
import { membersOf, storageOf } from '../../consensus/strong/configuration.js';
import { BackgroundTask } from '../../core/backgroundTask.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { SYNC_ABSENT_BLOBS_MAX } from '../../core/limits.js';
import { showDevice, showId, type DeviceId, type WorkspaceId } from '../../core/model/ids.js';
import { metricLabel, type ReplicationGauges } from '../../node/net/metrics.js';
import type { Replica } from '../../repo/replica.js';
import type { SyncReport } from '../../sync/driver.js';
import { NAMED_DEVICES_MAX } from '../../sync/session/frames.js';
import type { Voucher } from '../../sync/session/vouching.js';
import type { SharedReplica } from '../../sync/shared.js';
import type { MemberAddress } from '../group/callMember.js';
import type { Context } from '../workspace/context.js';
import { ledgerStoreOf, openLedger } from '../workspace/ledger.js';
import type { HostedWorkspace, HostedWorkspacePool } from './anchorWorkspaces.js';
import type { ServerLog } from './log.js';
import type { PeerFeed } from './peerFeed.js';
import { PeerFollower } from './peerFollower.js';

export interface AnchorPeersOptions {
  /** A context whose `WN_HOME` is the folder with the anchor's own key. */
  readonly context: Context;
  readonly workspaces: HostedWorkspacePool;
  readonly log: ServerLog;
  /** True for a device that the anchor's operator has locked out. */
  readonly isRefused: (device: DeviceId) => boolean;
  readonly onError: (error: unknown) => void;
}

export class AnchorPeers {
  private readonly byWorkspace = new Map<WorkspaceId, WorkspacePeers>();
  private isStopping = false;

  constructor(private readonly options: AnchorPeersOptions) {}

  /** Call this when a workspace's ledger may name other anchors than before. */
  look(workspace: WorkspaceId): void {
    if (this.isStopping) return;
    const peers = () => new WorkspacePeers(this.options, workspace);
    this.byWorkspace.getOrInsertComputed(workspace, peers).look();
  }

  /** For a workspace that is no longer hosted. */
  async drop(workspace: WorkspaceId): Promise<void> {
    await this.byWorkspace.get(workspace)?.stop();
    this.byWorkspace.delete(workspace);
  }

  /** True if any workspace here has another anchor. */
  get isAny(): boolean {
    return [...this.byWorkspace.values()].some(({ followers }) => followers.size > 0);
  }

  lookAtAll(): void {
    const hosted = this.options.workspaces.folder.hosted();
    for (const workspace of new Set([...hosted, ...this.byWorkspace.keys()])) this.look(workspace);
  }

  /** Takes note of a session that no follower has run. True if it succeeded, and was with a peer. */
  noteSession(workspace: WorkspaceId, report: SyncReport): boolean {
    if (!report.ok || report.peer === null) return false;
    const follower = this.byWorkspace.get(workspace)?.followers.get(report.peer);
    follower?.noteSession(report);
    return follower !== undefined;
  }

  feedsOf(workspace: WorkspaceId): readonly (readonly [DeviceId, PeerFeed])[] {
    const followers = this.byWorkspace.get(workspace)?.followers ?? [];
    return [...followers].map(([device, { feed }]) => [device, feed]);
  }

  async gauges(): Promise<readonly ReplicationGauges[]> {
    const all = await Promise.all([...this.byWorkspace.values()].map((peers) => peers.gauges()));
    return all.filter((gauges) => gauges !== null);
  }

  async stop(): Promise<void> {
    this.isStopping = true;
    await Promise.all([...this.byWorkspace.values()].map((peers) => peers.stop()));
  }
}

/** The followers of one workspace. Keeps the workspace open only while there are any, or a voter. */
class WorkspacePeers {
  readonly followers = new Map<DeviceId, PeerFollower>();
  private readonly task: BackgroundTask;
  private hosted: HostedWorkspace | null = null;
  private stopListening: () => void = () => undefined;

  constructor(
    private readonly options: AnchorPeersOptions,
    private readonly workspace: WorkspaceId,
  ) {
    this.task = new BackgroundTask(options.context.clock, () => this.update(), options.onError);
  }

  look(): void {
    this.task.schedule();
  }

  async gauges(): Promise<ReplicationGauges | null> {
    if (this.hosted === null) return null;
    const { shared } = this.hosted;
    return shared.read(() => ({
      workspace: metricLabel(showId(this.workspace)),
      missingChunks: shared.replica.wanted.list(SYNC_ABSENT_BLOBS_MAX).length,
      peers: [...this.followers].map(([device, { lagCommits, msSinceSync }]) => ({
        peer: metricLabel(showDevice(device).replace('did:key:', '')),
        lagCommits,
        msSinceSync,
      })),
    }));
  }

  async stop(): Promise<void> {
    await this.task.stop();
    await this.followOnly([]);
    this.release();
  }

  private async update(): Promise<void> {
    const peers = await this.findPeers().catch(rethrowIfBug);
    // Sessions and the voter report a workspace or a ledger that can't be read.
    const known = [...this.followers.values()].map(({ peer }) => peer);
    await this.followOnly(peers instanceof WnError ? known : peers);
    // A voter learns of new anchors from Raft, without an exchange that would call `look`.
    const isVoting =
      this.hosted !== null && ledgerStoreOf(this.hosted.shared.replica).voter !== null;
    if (this.followers.size === 0 && !isVoting) this.release();
  }

  private async findPeers(): Promise<readonly MemberAddress[]> {
    const { workspaces, isRefused } = this.options;
    const { folder } = workspaces;
    if (!folder.isHosted(this.workspace) || folder.isFrozen(this.workspace)) return [];
    if (this.hosted === null) {
      this.hosted = await workspaces.acquire(this.workspace);
      if (this.hosted === null) return [];
      this.stopListening = this.hosted.shared.listen(() => this.look());
    }
    const { shared } = this.hosted;
    const anchors = await shared.read(() => otherAnchors(shared.replica));
    return anchors.filter(({ device }) => !isRefused(device));
  }

  private async followOnly(peers: readonly MemberAddress[]): Promise<void> {
    const { followers, hosted } = this;
    if (hosted === null) return;
    hosted.shared.peerAnchors = new Set(peers.map(({ device }) => device));
    for (const [device, follower] of followers) {
      if (peers.some(({ address }) => address === follower.peer.address)) continue;
      followers.delete(device);
      await follower.stop();
    }
    for (const peer of peers)
      followers.getOrInsertComputed(peer.device, () => this.newFollower(hosted, peer)).wake();
  }

  private release(): void {
    this.stopListening();
    this.hosted?.release();
    this.hosted = null;
  }

  private newFollower({ shared }: HostedWorkspace, peer: MemberAddress): PeerFollower {
    const { context, log, onError } = this.options;
    const who = { workspace: showId(this.workspace), peer: peer.address };
    const onProblem = (problem: WnError | null): void =>
      problem === null
        ? log.info('peer_synced', who)
        : log.warn('peer_not_synced', { ...who, why: problem.message });
    return new PeerFollower(context, shared, peer, { onProblem, onError });
  }
}

interface VoucherHost {
  readonly feeds: () => readonly (readonly [peer: DeviceId, feed: PeerFeed])[];
  /** The devices that the operator has locked out. */
  readonly refused: () => ReadonlySet<DeviceId>;
  /** False while the disk is full or doesn't answer. */
  readonly hasSoundDisk: () => boolean;
}

/** Answers a caller's questions about the other anchors of a workspace, and theirs about this one. */
export class AnchorVoucher implements Voucher {
  constructor(
    private readonly shared: SharedReplica,
    private readonly host: VoucherHost,
  ) {}

  strongIndex(): number {
    const index = ledgerStoreOf(this.shared.replica).voter?.lastIndex() ?? 0;
    return Math.min(index, Number.MAX_SAFE_INTEGER);
  }

  inStep(caller: DeviceId): readonly DeviceId[] {
    return this.feeds.flatMap(([peer, feed]) => (feed.isInStepFor(caller) ? peer : []));
  }

  latelyInStep(caller: DeviceId): readonly DeviceId[] {
    return this.feeds.flatMap(([peer, feed]) => (feed.wasLatelyInStepFor(caller) ? peer : []));
  }

  async spread(caller: DeviceId, chunks: number): Promise<readonly DeviceId[]> {
    const confirmed = this.feeds.map(async ([peer, feed]) =>
      (await feed.spread(caller, chunks)) ? [peer] : [],
    );
    return (await Promise.all(confirmed)).flat();
  }

  /** Devices must call an anchor in trouble themselves: they report the trouble, and may heal it. */
  refusedDevices(peer: DeviceId): readonly DeviceId[] | null {
    const { host, shared } = this;
    const refused = host.refused();
    const mayVouch =
      this.isSound && shared.peerAnchors.has(peer) && refused.size <= NAMED_DEVICES_MAX;
    return mayVouch ? [...refused] : null;
  }

  /** An anchor that doesn't vote gets decisions late. One with damage can't send all that it has. */
  private get isSound(): boolean {
    const { replica } = this.shared;
    const isVoting = ledgerStoreOf(replica).voter !== null;
    return isVoting && !replica.knownDamage.isAny && this.host.hasSoundDisk();
  }

  private get feeds(): ReturnType<VoucherHost['feeds']> {
    return this.isSound ? this.host.feeds().slice(0, NAMED_DEVICES_MAX) : [];
  }
}

export async function otherAnchors(replica: Replica): Promise<readonly MemberAddress[]> {
  if (replica.genesis === null || replica.strong.index === 0) return [];
  const { configuration } = (await openLedger(replica)).state;
  if (storageOf(configuration) !== null) return [];
  return membersOf(configuration).filter(
    ({ device, address }) => address !== '' && device !== replica.device,
  );
}
