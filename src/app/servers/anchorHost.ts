/**
 * What an anchor hosts: many workspaces without files, and a voter in some of them. Adds rate
 * limits to each session, and writes its result to the log and the metrics.
 */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { refusingDecider, type Decider } from '../../consensus/driver/decider.js';
import { RequestQuotas } from '../../consensus/driver/quotas.js';
import { DISK_FAILED_TEXT } from '../../consensus/driver/rpcMessages.js';
import type { Seat, SignedRequest } from '../../consensus/strong/types.js';
import { toHex } from '../../core/bytes.js';
import { assert, WnError } from '../../core/errors.js';
import {
  ANCHOR_REQUEST_BYTES_PER_SIGNATURE,
  ANCHOR_SIGNATURES_PER_REQUEST,
} from '../../core/limits.js';
import { signerFromSeed, type Signer } from '../../core/model/crypto.js';
import { showDevice, showId, type DeviceId, type WorkspaceId } from '../../core/model/ids.js';
import { printText, say } from '../../core/phrase.js';
import type { SecureChannel } from '../../core/ports.js';
import type { NamedDeviceKey } from '../../node/home.js';
import type { AnchorMetrics } from '../../node/net/metrics.js';
import { commitDeviceIntroduction, needsIntroductionCommit } from '../../repo/introduction.js';
import { readSeat, SEAT_BYTES, writeAnchorSeat } from '../../repo/strong/api.js';
import type { SyncReport } from '../../sync/driver.js';
import { ANY_WORKSPACE } from '../../sync/session/frames.js';
import { denyAndClose, sendErrorAndClose, type Greeting } from '../../sync/session/readHello.js';
import type { ArrivalRule } from '../../sync/shared.js';
import { workspaceWideCapFilter } from '../group/requests/rights.js';
import type { VoterCommits } from '../group/voterCommits.js';
import { ALLOW_HOSTING_HINT } from '../remotes/advice.js';
import { answerHostingRequest, type HostingRequest } from '../remotes/hostRequest.js';
import type { Context } from '../workspace/context.js';
import { createDiskPorts } from '../workspace/repository.js';
import type { AnchorConfig } from './anchorConfig.js';
import { AnchorFindings } from './anchorFindings.js';
import type { AnchorFolder } from './anchorFolder.js';
import { AnchorPeers, AnchorVoucher, otherAnchors } from './anchorPeers.js';
import { HostedWorkspacePool, type HostedWorkspace } from './anchorWorkspaces.js';
import { CallerRateLimiter } from './callers.js';
import { commitVoidNotes, uncommittedVoidNotes } from '../workspace/voidRecord.js';
import { AnchorDamageWatch } from './damageWatch.js';
import { DiskWatch } from './diskWatch.js';
import type { AnchorJobService, WorkerCall } from './jobService.js';
import { describeError, LogRateLimiter, ServerLog, type LogFields } from './log.js';
import {
  SessionServer,
  type Caller,
  type SessionHost,
  type SessionResult,
} from './sessionServer.js';
import { StallWatch } from './stallWatch.js';
import { AnchorVoters } from './voters.js';
import {
  DISK_HANGS_TEXT,
  refusalError,
  TOO_MANY_SESSIONS_TEXT,
} from '../../sync/session/refusal.js';
import { waitAtMost } from '../../core/retry.js';
import { diskSpaceAt, freeDiskBytes } from '../../node/disk/room.js';
import { AnchorSpace } from './anchorSpace.js';

/** A worker makes several requests for each job, so it may make this many times more than others. */
const WORKER_RATE_FACTOR = 4;

/** The average that links may carry, so that the limit on connections still bounds the memory. */
const SESSIONS_PER_CONNECTION = 4;

/** What one device may have of those sessions. */
const DEVICE_SESSIONS = { share: 1 / 16, min: 128 };

/** A workspace is deleted after this time, even if something still uses it. */
const REMOVAL_DRAIN_MS = 20_000;

/** The label `reason` in the log and the metrics. */
type RefusalReason = 'connection' | 'device' | 'greeting' | 'workspace' | 'denied';

export class AnchorHost implements SessionHost<HostedWorkspace> {
  readonly log: ServerLog;
  readonly disk: DiskWatch;
  readonly space: AnchorSpace;
  readonly stalls: StallWatch;
  readonly damage: AnchorDamageWatch;
  readonly callers: CallerRateLimiter;
  readonly workspaces: HostedWorkspacePool;
  readonly voters: AnchorVoters;
  readonly peers: AnchorPeers;
  readonly findings: AnchorFindings;
  private readonly server: SessionServer<HostedWorkspace>;
  private readonly refusalLines: LogRateLimiter;
  private readonly quotas = new RequestQuotas();
  private readonly signer: Signer;
  private readonly channels = new Map<Caller, SecureChannel>();
  private readonly removalListeners = new Set<(workspace: WorkspaceId) => Promise<void>>();

  constructor(
    /** A context whose `WN_HOME` is the folder with the anchor's own key. */
    private readonly context: Context,
    private readonly folder: AnchorFolder,
    private readonly key: NamedDeviceKey,
    public config: AnchorConfig,
    private readonly metrics: AnchorMetrics,
    private readonly jobs: AnchorJobService,
  ) {
    this.log = new ServerLog(context);
    this.space = new AnchorSpace(folder, context.clock, () => this.config);
    const freeBytesMin = (): number => diskSpaceAt(folder.root).reserveBytes / 2;
    this.disk = new DiskWatch(folder.root, context.clock, this.log, freeDiskBytes, freeBytesMin);
    this.stalls = new StallWatch(context.clock, this.log, () => this.peers.isAny);
    this.refusalLines = new LogRateLimiter(context.clock);
    this.callers = new CallerRateLimiter(context.clock, config);
    this.workspaces = new HostedWorkspacePool(
      { ...context, watchWrite: this.watchWrite },
      folder,
      this.onError,
      (workspace) => {
        const erasing = this.voters.erase(workspace);
        erasing.finally(() => this.space.forgetSize(workspace)).catch(this.onError);
      },
      (workspace) => this.damage.look(workspace),
      (workspace) => this.space.roomOf(workspace),
    );
    this.damage = new AnchorDamageWatch(context, this.workspaces, this.log, this.onError);
    this.signer = signerFromSeed(key.seed);
    const { workspaces, log, signer, disk, onError } = this;
    const isRefused = (device: DeviceId): boolean => this.config.refuse.has(device);
    const common = { context, workspaces, log, onError };
    this.peers = new AnchorPeers({ ...common, isRefused });
    this.voters = new AnchorVoters({ ...common, metrics, signer, peers: this.peers, disk });
    this.findings = new AnchorFindings(context.clock, workspaces, this.voters);
    this.server = new SessionServer(context, this);
  }

  /** Serves a caller whose device the transport has proven. */
  async answer(channel: SecureChannel, from: string, isLinked = false): Promise<void> {
    const device = provenDevice(channel);
    const who = { from, device: showDevice(device) };
    if (this.config.refuse.has(device)) {
      this.logRefusal('device', who);
      await denyAndClose(channel);
      return;
    }
    if (!(await this.stalls.answers()))
      return sendErrorAndClose(channel, refusalError('failed', DISK_HANGS_TEXT));
    const stopWatching = this.stalls.onHang(() => void channel.close().catch(this.onError));
    const caller = this.callers.add(device, { from, isLinked }, (bytes) =>
      this.metrics.bytes(bytes),
    );
    this.channels.set(caller, channel);
    try {
      const result = await this.server.answer(channel, caller);
      if (result.kind !== 'unknown_workspace')
        this.disk.noteError(result.kind === 'exchange' ? result.report.error : result.error);
      const isFromPeer =
        result.kind === 'exchange' && this.peers.noteSession(result.workspace, result.report);
      // Idle anchors sync all the time, which would fill the log.
      if (!isFromPeer || hasNews(result.report)) this.logResult(result, who);
      // The exchange may have brought the entry that makes this anchor a voter.
      if (result.kind === 'exchange') await this.voters.look(result.workspace);
    } finally {
      stopWatching();
      this.channels.delete(caller);
      this.callers.remove(caller);
    }
  }

  answerInLink(channel: SecureChannel, { from }: Caller): Promise<void> {
    const { callers, config } = this;
    const allMax = SESSIONS_PER_CONNECTION * config.bounds.all;
    const deviceMax = Math.max(DEVICE_SESSIONS.min, allMax * DEVICE_SESSIONS.share);
    if (callers.linkedSessions < allMax && callers.sessionsOf(provenDevice(channel)) < deviceMax)
      return this.answer(channel, from, true);
    const why = TOO_MANY_SESSIONS_TEXT;
    this.logRefusal('connection', { from, why });
    return sendErrorAndClose(channel, refusalError('later', why));
  }

  /** `listener` must let go of a workspace that is being removed. */
  readonly onRemoval = (listener: (workspace: WorkspaceId) => Promise<void>): void =>
    void this.removalListeners.add(listener);

  /** Deletes the workspaces that `wn anchor remove` has marked. The others aren't interrupted. */
  async finishRemovals(): Promise<void> {
    const { folder, context } = this;
    for (const workspace of folder.removals()) {
      for (const [caller, channel] of this.channels)
        if (caller.workspace === workspace) channel.close().catch(this.onError);
      const closing = async (): Promise<void> => {
        await Promise.all([...this.removalListeners].map((listener) => listener(workspace)));
        await this.voters.drop(workspace);
        await this.peers.drop(workspace);
        await this.workspaces.pool.evict(folder.locate(workspace));
      };
      await waitAtMost(context.clock, REMOVAL_DRAIN_MS, closing().catch(this.onError));
      await folder.finishRemoval(workspace);
      this.space.forgetSize(workspace);
      this.damage.look(workspace);
      this.log.info('removed', { workspace: showId(workspace) });
    }
  }

  /** Switches to a new configuration, also for callers that are already connected. */
  reconfigure(config: AnchorConfig): void {
    this.config = config;
    this.callers.reconfigure(config);
    this.peers.lookAtAll();
    this.workspaces.pool.closeIdle(0);
  }

  async acquire(workspace: WorkspaceId): Promise<HostedWorkspace | null> {
    // If the workspace isn't hosted here, another open workspace checks the credential and refuses
    // the caller. A quicker refusal would let a stranger find out by timing which workspaces exist.
    const { workspaces } = this;
    const hosted = (await workspaces.acquire(workspace)) ?? (await workspaces.acquireAny());
    if (workspace !== ANY_WORKSPACE) return hosted;
    // Refuses `ANY_WORKSPACE`. An anchor can host several workspaces, so callers must name one.
    hosted?.release();
    return null;
  }

  async deciderFor(
    { shared }: HostedWorkspace,
    { hello }: Greeting,
    { rateLimiter }: Caller,
  ): Promise<Decider> {
    const voter = await this.voters.of(shared.replica.ws);
    if (voter === null)
      return this.voters.isStoppedByDisk(shared.replica.ws) ? DISK_FAILED : NOT_A_VOTER;
    // The caller asks another voter at once. A worker stays, since it keeps its decider for long.
    if (voter.isDiskFull && hello.mode !== 'jobs') return NOT_A_VOTER;
    const { authority, ports } = shared.replica;
    const isWorker = (): boolean =>
      hello.mode === 'jobs' &&
      [...authority.actingCaps(hello.device, ports.clock.wallMs())].some(({ cap }) =>
        hasRights(cap.act, RIGHT_BITS.execute),
      );
    return this.quotas.of(hello.device, voter, async (requests) => {
      await rateLimiter?.signatures(
        costInSignatures(requests) / (isWorker() ? WORKER_RATE_FACTOR : 1),
      );
    });
  }

  readonly acceptVoter = (workspace: WorkspaceId, channel: SecureChannel): Promise<void> =>
    this.voters.accept(workspace, channel);

  readonly acceptWorker = async (workspace: WorkspaceId, call: WorkerCall): Promise<void> => {
    const voting = this.voters.votingIn(workspace);
    if (voting !== null) await this.jobs.serveWorker(voting, call);
  };

  /**
   * Starts hosting a workspace if one of the anchor's owners asks. Other members may only ask for
   * the anchor's seat.
   */
  readonly acceptHosting = (greeting: Greeting): Promise<void> =>
    answerHostingRequest(
      greeting,
      this.context.clock,
      (request) => this.beginHosting(greeting, request),
      () => this.freeze(greeting),
    );

  /**
   * A member who hasn't heard of this anchor's removal still brings commits, which nobody would fetch
   * from here. A sync goes on without them if it can show the member where to go instead.
   */
  readonly arrivalRuleOf = async (
    { shared }: HostedWorkspace,
    { hello }: Greeting,
  ): Promise<ArrivalRule> => {
    const { replica } = shared;
    if (!this.folder.isFrozen(replica.ws)) return 'store';
    const hasHeir = async (): Promise<boolean> =>
      replica.strong.storage !== null || (await otherAnchors(replica)).length > 0;
    const fetches = hello.mode === 'sync' || hello.mode === 'follow';
    return fetches && (await shared.read(hasHeir)) ? 'drop' : 'refuse';
  };

  readonly onCommits = (received: number, sent: number): void => {
    this.metrics.moved('in', received);
    this.metrics.moved('out', sent);
  };

  readonly beforeExchange = async ({ shared }: HostedWorkspace): Promise<void> => {
    await this.voters.votingIn(shared.replica.ws)?.voter.applyEntries();
  };

  readonly voucherFor = ({ shared }: HostedWorkspace): AnchorVoucher =>
    new AnchorVoucher(shared, {
      feeds: () => this.peers.feedsOf(shared.replica.ws),
      refused: () => this.config.refuse,
      hasSoundDisk: () => !this.isDiskFull() && !this.isStalled(),
    });

  readonly voterCommitsFor = async ({ shared }: HostedWorkspace): Promise<VoterCommits | null> =>
    (await this.voters.of(shared.replica.ws))?.commits ?? null;

  /**
   * Commits the anchor's name, capability and void decisions, if it hasn't yet. Members get them with
   * their next exchange. After a failure, the next exchange tries again.
   */
  readonly afterExchange = async ({ shared }: HostedWorkspace): Promise<void> => {
    this.peers.look(shared.replica.ws);
    try {
      const { replica } = shared;
      const signer = (): Promise<Signer> => Promise.resolve(this.signer);
      const isDue = (): boolean =>
        needsIntroductionCommit(replica) || uncommittedVoidNotes(replica).length > 0;
      if (!(await shared.read(isDue))) return;
      await shared.write(async () => {
        await commitDeviceIntroduction(replica, signer);
        await commitVoidNotes(replica, signer);
      });
      shared.announce();
    } catch (error) {
      this.onError(error);
    }
  };

  readonly isDiskFull = (): boolean => this.disk.check();

  readonly isStalled = (): boolean => this.stalls.isStalled;

  private readonly watchWrite = <T>(write: Promise<T>): Promise<T> =>
    this.stalls.watch(write).catch((error: unknown) => {
      // The voter repeats its write.
      this.space.updateSpareFile();
      this.disk.noteWriteError(error);
      throw error;
    });

  readonly onError = (error: unknown): void => {
    this.disk.noteError(error);
    this.log.error('failed', { why: describeError(error) });
  };

  /**
   * The metrics count every refusal. In the log, `unwritten` counts the lines that were dropped.
   */
  logRefusal(reason: RefusalReason, fields: LogFields): void {
    this.metrics.refused(reason);
    const dropped = this.refusalLines.admit('refused');
    if (dropped === null) return;
    this.log.warn('refused', { reason, ...fields, unwritten: dropped.get('refused') });
  }

  private async beginHosting(greeting: Greeting, request: HostingRequest): Promise<Seat | null> {
    const device = provenDevice(greeting.channel);
    const { workspace, credential } = greeting.hello;
    const hosted = await this.workspaces.acquire(workspace);
    try {
      const isMember = hosted?.shared.store().admit(device, credential).ok === true;
      const isOwner =
        this.config.owners?.has(device) ??
        (await this.folder.claimOwnership(device, request.secret ?? null));
      return isOwner || isMember ? await this.seatFor(request, isOwner) : null;
    } finally {
      hosted?.release();
    }
  }

  /** False unless the caller administers the workspace. */
  private async freeze({ channel, hello: { workspace } }: Greeting): Promise<boolean> {
    const hosted = await this.workspaces.acquire(workspace);
    if (hosted === null) return false;
    const { replica } = hosted.shared;
    const isAdmin = workspaceWideCapFilter(replica, RIGHT_BITS.admin);
    const caps = replica.authority.capsInForce(provenDevice(channel), this.context.clock.wallMs());
    hosted.release();
    if (!caps.some(({ cap }) => isAdmin(cap))) return false;
    this.folder.setFrozen(workspace, true);
    this.log.info('frozen', { workspace: showId(workspace) });
    this.peers.look(workspace);
    // A follower's session would go on storing commits.
    for (const [caller, open] of this.channels)
      if (caller.workspace === workspace && caller.isFollowing) open.close().catch(this.onError);
    return true;
  }

  private async seatFor(request: HostingRequest, isOwner: boolean): Promise<Seat> {
    const { context, folder, key } = this;
    if (request.caps.at(-1)?.cap.aud !== toHex(key.publicKey)) {
      throw new WnError('invalid', 'the capability was issued to another device than this anchor');
    }
    if (isOwner) await folder.add(context, key, request);
    else folder.setFrozen(request.workspace, false);
    const ports = createDiskPorts(context, folder.locate(request.workspace));
    const known = await readSeat(ports);
    if (known !== null) return known;
    const seat = toHex(ports.rng.bytes(SEAT_BYTES));
    await writeAnchorSeat(ports, seat);
    return seat;
  }

  private logResult(result: SessionResult, caller: LogFields): void {
    if (result.kind === 'no_greeting') {
      return this.logRefusal('greeting', { ...caller, why: result.error.message });
    }
    const workspace = showId(result.workspace);
    const who = { ...caller, workspace };
    switch (result.kind) {
      case 'cannot_open':
        return this.log.error('failed', { workspace, why: describeError(result.error) });
      case 'unknown_workspace': {
        const next = say`if this anchor should host the workspace, ${ALLOW_HOSTING_HINT}`;
        return this.logRefusal('workspace', { ...who, next: printText(next) });
      }
      case 'call': {
        if (result.error === null) return;
        const { code, message } = result.error;
        return this.logRefusal(code === 'denied' ? code : 'greeting', { ...who, why: message });
      }
      case 'exchange':
        return this.logExchange(result.report, result.problem, who);
    }
  }

  private logExchange(report: SyncReport, problem: string | null, who: LogFields): void {
    const { sent, received, pending, bytes, error } = report;
    const ms = Math.round(report.ms);
    if (error?.code === 'denied') return this.logRefusal('denied', who);
    const end = error?.code ?? 'ok';
    this.metrics.session(end);
    const waits = pending > 0 ? 'what waits is ahead of the clock or lacks its past' : null;
    const room = report.hasDeclinedChunks && 'some files don’t fit on the disk or in the quota';
    const why =
      [problem, waits, room ?? null].filter((each) => each !== null).join('; ') || undefined;
    this.log.info('session', { ...who, sent, received, pending, bytes, ms, end, why });
  }
}

function hasNews({ sent, received, pending, blobsSent, blobsReceived }: SyncReport): boolean {
  return sent + received + pending + blobsSent + blobsReceived > 0;
}

function provenDevice({ peer }: SecureChannel): DeviceId {
  assert(peer !== null, 'the listener passed on a connection whose device it has not proven');
  return peer;
}

/** Answers instead of hanging up, so that callers don't take the anchor for unreachable. */
const NOT_A_VOTER = refusingDecider(() => new WnError('no_quorum', 'this anchor does not vote'));
const DISK_FAILED = refusingDecider(() => new WnError('no_quorum', DISK_FAILED_TEXT));

function costInSignatures(requests: readonly SignedRequest[]): number {
  const size = requests.reduce((sum, { bytes }) => sum + bytes.byteLength, 0);
  return (
    requests.length * ANCHOR_SIGNATURES_PER_REQUEST + size / ANCHOR_REQUEST_BYTES_PER_SIGNATURE
  );
}
