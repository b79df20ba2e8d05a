/**
 * Answers callers, for `wn up`, `wn serve` and an anchor alike. The caller's first
 * frame, its greeting, names the workspace and the kind of session, and carries its credential.
 *
 * A caller without a right must not learn which workspaces are here. So every refusal before
 * admission has the same text, and the true reason goes only to the server's own log.
 */
import type { Decider } from '../../consensus/driver/decider.js';
import { overrideChannel } from '../../core/channels.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { onAbort } from '../../core/listeners.js';
import { showDevice, type DeviceId, type WorkspaceId } from '../../core/model/ids.js';
import { printTextsIn } from '../../core/phrase.js';
import type { SecureChannel } from '../../core/ports.js';
import type { CommitRun } from '../../repo/history/api.js';
import { CheckpointStore, peerCheckpointPath } from '../../sync/checkpointStore.js';
import { runSync, type FollowHooks, type SyncReport } from '../../sync/driver.js';
import { admitAndAnswerGreeting } from '../../sync/handover.js';
import { denyAndClose, readGreeting, type Greeting } from '../../sync/session/readHello.js';
import type { SyncStore } from '../../sync/session/store.js';
import type { Voucher } from '../../sync/session/vouching.js';
import type { ArrivalRule, RateLimiter, SharedReplica } from '../../sync/shared.js';
import { answerAboutStartingPoint } from '../../sync/startingPointCall.js';
import type { FollowSession, WayName } from '../live/followSessions.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import type { Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import type { WorkerCall } from './jobService.js';
import { tryAnnounce } from '../delivery/ownReport.js';
import { savePeerFileTrouble } from '../remotes/fileTrouble.js';
import { reportsOfAnchor, reportsOfCopy } from '../remotes/sessionReports.js';
import type { FileTrouble, ReportExchange } from '../../sync/reports/exchange.js';
import { LinkHold } from './linkHold.js';
import { sessionProblem } from '../remotes/advice.js';
import { refusedCommitsText, refusedInExchange } from '../results/refusedCommits.js';
import { aboutThisSide, savePeerProgram } from '../../sync/about.js';
import { every } from '../../core/retry.js';
import { serveLink } from '../../node/net/serveLink.js';
import { EarlyRequestGate } from '../group/earlyRequests.js';
import { QueueGate } from '../group/waiterQueues.js';
import { serveRpc } from '../../consensus/driver/rpcServer.js';
import { answerSeatCall } from '../anchors/seatCall.js';
import { ConsensusClient } from '../group/client.js';
import { withVoterCommits, type VoterCommits } from '../group/voterCommits.js';
import { answerRunner, type RunnerHost } from '../runnerHost/answerRunner.js';
import { RunnerLogPool } from '../runnerHost/logPool.js';
import type { TurnQueues } from '../runnerHost/turns.js';
import { checkForDamage } from '../workspace/healing.js';
import { noteCallerHasContents } from '../remotes/loneContents.js';
import type { Replica } from '../../repo/replica.js';

/** Each session checks the caller's right. This check keeps a former member from holding a link. */
const LINK_CHECK_MS = 60_000;

/** An open workspace, for the length of one session. */
export interface ServedWorkspace {
  readonly shared: SharedReplica;
  /** Set for a working copy, which has files to update and which other processes write to. */
  readonly live?: LiveWorkspace;
  /** A second call does nothing. */
  readonly release: () => void;
}

/** The other side of one connection. */
export interface Caller {
  /** Its network address, for logs. */
  readonly from: string;
  /** How its connection reaches this device. Default: by an address. */
  readonly way?: WayName;
  /** True if its channel is one of several in a link. */
  readonly isLinked?: boolean;
  /** True if `wn up` keeps its connection, and so needs no other to that device. */
  readonly isInPeerLink?: boolean;
  /** Ends its session. The server keeps what has arrived. */
  readonly signal: AbortSignal;
  readonly rateLimiter?: RateLimiter;
  /** True once it only waits for new commits, so that disconnecting it interrupts nothing. */
  isFollowing: boolean;
  /** True if its channel is a link. `signal` then closes it only after its last session. */
  isLink?: boolean;
  /** The workspace that its greeting has named. */
  workspace?: WorkspaceId;
}

/** What differs between `wn serve` and an anchor. */
export interface SessionHost<Workspace extends ServedWorkspace> {
  /**
   * Opens the workspace that answers a caller who names `workspace`. The host may return a
   * different workspace, whose session then refuses the caller. If it returns null, the server
   * refuses the caller at once.
   */
  acquire(workspace: WorkspaceId): Promise<Workspace | null>;
  /** Returns the decider that answers an admitted caller's requests to the consensus group. */
  deciderFor(workspace: Workspace, greeting: Greeting, caller: Caller): Promise<Decider>;
  /** Serves the connection of another voter. Only an anchor takes these. */
  readonly acceptVoter?: (workspace: WorkspaceId, channel: SecureChannel) => Promise<void>;
  /** Hands out jobs to an admitted worker. Only an anchor takes these. */
  readonly acceptWorker?: (workspace: WorkspaceId, call: WorkerCall) => Promise<void>;
  /** Runs one session of the link that `link` has dialled. */
  answerInLink(channel: SecureChannel, link: Caller): Promise<unknown>;
  /** After this time without a session, a link releases its workspace. Absent: only at its end. */
  readonly linkHoldMs?: number;
  /** Takes over a link in which this side may open sessions too. Only `wn up` does that. */
  readonly acceptLink?: (channel: SecureChannel, caller: Caller) => Promise<void>;
  /** Answers a request to host a workspace. Only an anchor takes these. */
  readonly acceptHosting?: (greeting: Greeting) => Promise<void>;
  /** Absent if the host stores all commits of admitted callers. */
  readonly arrivalRuleOf?: (workspace: Workspace, greeting: Greeting) => Promise<ArrivalRule>;
  /** Whether to report a full disk to callers. */
  readonly isDiskFull?: () => boolean;
  /** True while the disk doesn't answer. */
  readonly isStalled?: () => boolean;
  /** Receives the numbers of commits that moved since the last call. */
  readonly onCommits?: (received: number, sent: number) => void;
  /** Runs before an exchange reads the workspace. Must not reject. */
  readonly beforeExchange?: (workspace: Workspace) => Promise<void>;
  /** Runs once both sides are up to date, also if the caller stays to follow. Must not reject. */
  readonly afterExchange?: (workspace: Workspace) => Promise<void>;
  /** The sessions of the host's voter with the other voters. Null if none runs. */
  readonly voterCommitsFor?: (workspace: Workspace) => Promise<VoterCommits | null>;
  /** Lets a session answer for the other anchors. Only an anchor does that. */
  readonly voucherFor?: (workspace: Workspace) => Voucher;
  /** Receives the errors of work that no session waits for. */
  readonly onError: (error: unknown) => void;
}

export type SessionResult =
  /** The caller sent no valid greeting. */
  | { readonly kind: 'no_greeting'; readonly error: WnError }
  | ({ readonly workspace: WorkspaceId } & WorkspaceSessionResult);

type WorkspaceSessionResult =
  | { readonly kind: 'unknown_workspace' }
  | { readonly kind: 'cannot_open'; readonly error: unknown }
  /** An exchange of commits. The report says whether it failed or was refused. */
  | { readonly kind: 'exchange'; readonly report: SyncReport; readonly problem: string | null }
  /** Any other kind of session. */
  | { readonly kind: 'call'; readonly error: WnError | null };

/** Serves the channel of an admitted caller. */
type CallHandler = (channel: SecureChannel) => Promise<void>;

export class SessionServer<Workspace extends ServedWorkspace> {
  private readonly runnerLogs = new RunnerLogPool();
  private readonly pathsBeingAdded = new Set<string>();
  private readonly runnerTurns: TurnQueues = new Map();

  constructor(
    private readonly context: Context,
    private readonly host: SessionHost<Workspace>,
  ) {}

  /** Runs one session. Afterwards `channel` may still be open, and the host must close it. */
  async answer(channel: SecureChannel, caller: Caller): Promise<SessionResult> {
    const { context } = this;
    const greeting = await readGreeting(channel, context.clock, caller.signal);
    if ('fault' in greeting) {
      logDebug(context, 'connection', () => `from ${caller.from}: ${greeting.fault.message}`);
      return { kind: 'no_greeting', error: greeting.fault };
    }
    const { workspace, device, mode } = greeting.hello;
    caller.workspace = workspace;
    logDebug(
      context,
      'connection',
      () => `from ${caller.from}: ${showDevice(device)} wants ${mode}`,
    );
    const result = await this.dispatch(greeting, caller);
    const topic = result.kind === 'exchange' ? 'exchange' : 'connection';
    logDebug(context, topic, () => `from ${caller.from}: ${describeResult(result)}`);
    return { ...result, workspace };
  }

  /** Follows a device that this side has dialled, and treats it like a caller that follows. */
  follow(workspace: Workspace, channel: SecureChannel, peer: Caller): Promise<SyncReport> {
    return this.exchange(workspace, channel, peer, 'follow');
  }

  private async dispatch(greeting: Greeting, caller: Caller): Promise<WorkspaceSessionResult> {
    const { host } = this;
    const { acceptHosting } = host;
    const { mode, workspace: id } = greeting.hello;
    if (mode === 'host' && acceptHosting !== undefined) return asCall(acceptHosting(greeting));
    let workspace: Workspace | null;
    try {
      workspace = await host.acquire(id);
    } catch (error) {
      return { kind: 'cannot_open', error };
    }
    if (workspace === null) {
      await denyAndClose(greeting.channel);
      return { kind: 'unknown_workspace' };
    }
    const { shared } = workspace;
    try {
      const serve = this.handlerOf(workspace, greeting, caller);
      if (serve !== undefined) return await asCall(whileAdmitted(shared, greeting, caller, serve));
      if ((mode === 'link' || mode === 'sessions') && caller.isLinked !== true)
        return await asCall(this.answerLink(workspace, greeting, caller));
      // The sync session also refuses the kinds of call that this host doesn't take.
      const rule = await host.arrivalRuleOf?.(workspace, greeting);
      const report = await this.exchange(workspace, greeting.channel, caller, 'answer', rule);
      const problem = await shared.read(() => sessionProblem(shared.replica, report));
      return { kind: 'exchange', report, problem: printTextsIn(problem) };
    } finally {
      workspace.release();
    }
  }

  /** Undefined for a sync, for a link of sessions, and for a call that this host doesn't take. */
  private handlerOf(
    workspace: Workspace,
    greeting: Greeting,
    caller: Caller,
  ): CallHandler | undefined {
    const { host, context } = this;
    const { acceptVoter, acceptWorker, acceptLink } = host;
    const { shared, live } = workspace;
    const { mode, device, workspace: id } = greeting.hello;
    switch (mode) {
      case 'group':
        return async (channel) => {
          const decider = new EarlyRequestGate(
            await this.deciderFor(workspace, greeting, caller),
            shared,
          );
          await serveRpc(channel, decider, context.clock, admissionCheck(shared, greeting));
        };
      case 'member':
        return acceptVoter && ((channel) => acceptVoter(id, channel));
      case 'jobs':
        return acceptWorker && this.workerHandler(workspace, greeting, caller);
      case 'runner':
        return this.runnerHandler(workspace, greeting, caller);
      case 'start':
        return (channel) =>
          answerAboutStartingPoint(shared, shared.channel(channel, caller.rateLimiter), device);
      case 'seat':
        return live && ((channel) => answerSeatCall(groupOf(live), channel, device));
      case 'link':
        return caller.isLinked ? undefined : acceptLink && ((link) => acceptLink(link, caller));
      default:
        return undefined;
    }
  }

  private async deciderFor(
    workspace: Workspace,
    greeting: Greeting,
    caller: Caller,
  ): Promise<Decider> {
    const decider = await this.host.deciderFor(workspace, greeting, caller);
    return new QueueGate(decider, workspace.shared, greeting.hello);
  }

  private async answerLink(first: Workspace, greeting: Greeting, caller: Caller): Promise<void> {
    const { host, context } = this;
    const { clock } = context;
    const { channel } = await first.shared.read(() =>
      admitAndAnswerGreeting(first.shared.store(), greeting, context),
    );
    caller.isLink = true;
    // A session reports why the workspace can't be opened.
    const acquire = () => host.acquire(greeting.hello.workspace).catch(() => null);
    const hold = new LinkHold(clock, host.linkHoldMs ?? null, first, acquire);
    const check = async (held: Promise<Workspace | null>): Promise<void> => {
      const workspace = await held;
      if (workspace === null || !(await admissionCheck(workspace.shared, greeting)()))
        await channel.close();
    };
    // By SSH, the link takes none of a server's connections, and checks would keep waking the drive.
    const stopChecks =
      channel.peer === null
        ? null
        : every(clock, LINK_CHECK_MS, () => void hold.briefly(check).catch(host.onError));
    const answer = (opened: SecureChannel): Promise<unknown> =>
      hold.during(() => host.answerInLink(opened, caller)).catch(host.onError);
    await serveLink(channel, clock, answer, caller.signal).finally(() => {
      stopChecks?.();
      return hold.release();
    });
  }

  private workerHandler(workspace: Workspace, greeting: Greeting, caller: Caller): CallHandler {
    const { host } = this;
    const { shared } = workspace;
    const { rateLimiter } = caller;
    const store = shared.store(undefined, rateLimiter);
    return async (channel) => {
      // A worker never hangs up, so an anchor that stops mustn't wait for it.
      caller.isFollowing = true;
      await host.acceptWorker?.(shared.replica.ws, {
        device: greeting.hello.device,
        channel: shared.channel(channel, rateLimiter),
        decider: await host.deciderFor(workspace, greeting, caller),
        mayAsk: admissionCheck(shared, greeting),
        ingest: (runs) => this.ingest(shared, store, runs),
      });
    };
  }

  /** Answers a job without a copy. */
  private runnerHandler(workspace: Workspace, greeting: Greeting, caller: Caller): CallHandler {
    const { host } = this;
    const { shared, live } = workspace;
    const { rateLimiter, signal } = caller;
    const runnerHost: RunnerHost = {
      ...{ shared, signal, device: greeting.hello.device, logs: this.runnerLogs },
      adding: this.pathsBeingAdded,
      turns: this.runnerTurns,
      decider: () => this.deciderFor(workspace, greeting, caller),
      mayAsk: admissionCheck(shared, greeting),
      applyEntries: async () => host.beforeExchange?.(workspace),
      ingest: async (runs) => {
        const rule = await host.arrivalRuleOf?.(workspace, greeting);
        const result = await this.ingest(shared, shared.store(undefined, rateLimiter, rule), runs);
        await live?.files.flush().catch(host.onError);
        return result;
      },
      takeChunks: (chunks) => shared.store(undefined, rateLimiter).writeBlobs(chunks),
      withVoters: async (work) => {
        const running = (await host.voterCommitsFor?.(workspace)) ?? null;
        return withVoterCommits(this.context, shared, running, work);
      },
      // An anchor that stops mustn't wait for a job whose command runs for an hour.
      setIdle: (isIdle) => (caller.isFollowing = isIdle),
    };
    return (channel) => answerRunner(runnerHost, shared.channel(channel, rateLimiter));
  }

  private async ingest(shared: SharedReplica, store: SyncStore, runs: readonly CommitRun[]) {
    const result = await store.ingest(runs);
    this.host.onCommits?.(result.added, 0);
    shared.announce();
    return result;
  }

  private async prepareExchange(workspace: Workspace): Promise<void> {
    const { shared, live } = workspace;
    await this.host.beforeExchange?.(workspace);
    await checkForDamage(shared, { dir: live?.repository.work.dir });
    // A server that only gets pushes has no sync of its own in which to do this.
    if (live?.repository.own.followed.name != null)
      await live.write(() => tryAnnounce(this.context, live.repository));
  }

  private async exchange(
    workspace: Workspace,
    channel: SecureChannel,
    caller: Caller,
    mode: 'answer' | 'follow',
    rule?: ArrivalRule,
  ): Promise<SyncReport> {
    const [{ host }, { shared, live }, { signal, rateLimiter }] = [this, workspace, caller];
    const { clock, rng, storage } = shared.replica.ports;
    const checkpoints = new CheckpointStore(storage, peerCheckpointPath);
    const counted = { received: 0, sent: 0 };
    let followed: FollowSession | null = null;
    const onProgress = (received: number, sent: number, chunks: number): void => {
      counted.received += received;
      counted.sent += sent;
      host.onCommits?.(received, sent);
      if (received + chunks === 0) return;
      shared.announce();
      live?.files.schedule();
    };
    let saving = Promise.resolve();
    const savePeerFiles = (device: DeviceId | null, trouble: FileTrouble | null): void => {
      if (live !== undefined && device !== null)
        saving = saving.then(() => savePeerFileTrouble(shared.replica, { device }, trouble));
    };
    const isDialled = mode === 'follow';
    const reports = reportsOf(workspace, isDialled, (trouble) =>
      savePeerFiles(followed?.device ?? null, trouble),
    );
    const following: FollowHooks = {
      upload: live?.noteUpload,
      peerRoom: (peerRoom) => live?.sessions.update(followed, { peerRoom }),
      heldBack: (heldBack) => live?.sessions.update(followed, { heldBack }),
      listen: (listener) => (live ? live.subscribe(listener) : shared.listen(listener)),
      settled: (outcome, holds) => {
        const { received, sent, blobsReceived, peer: device, peerRoom = null } = outcome;
        // A follower's session may last for days, so this doesn't wait for its end.
        const refused = refusedCommitsText(refusedInExchange(shared.replica, caller.from, outcome));
        if (refused !== null) host.onError(new WnError('invalid', refused));
        caller.isFollowing = true;
        const { way = 'address', isInPeerLink: isLinked = false } = caller;
        followed = device === null ? null : { device, way, isDialled, isLinked, holds, peerRoom };
        live?.sessions.update(followed);
        onProgress(received, sent, blobsReceived);
        checkpoints.save().catch(host.onError);
        if (live) savePeerProgram(storage, outcome).catch(host.onError);
        savePeerFiles(device, reports.peerFiles);
        void host.afterExchange?.(workspace);
      },
      moved: (received, sent, chunks) => {
        onProgress(received, sent, chunks);
        live?.sessions.update(followed);
      },
    };
    // The caller takes the end of the connection as the sign that the files here are up to date.
    const session =
      live === undefined ? channel : overrideChannel(channel, { close: async () => {} });
    await this.prepareExchange(workspace);
    const vouches = isDialled ? live?.sessions.hearVouches(channel.peer) : undefined;
    const report = await shared
      .read(() =>
        runSync(
          shared.store(checkpoints, rateLimiter, rule),
          shared.channel(session, rateLimiter),
          { clock, rng },
          {
            mode,
            signal,
            about: () => aboutThisSide(clock, host.isDiskFull?.()),
            reports,
            isStalled: host.isStalled,
            live: following,
            voucher: host.voucherFor?.(workspace),
            vouchRequest: vouches,
            likely: isDialled ? channel.peer : null,
          },
        ),
      )
      .finally(() => live?.sessions.remove(followed))
      .finally(vouches?.end);
    // The report has totals. Subtracts what `onProgress` has already counted during the session.
    const received = Math.max(0, report.received - counted.received);
    onProgress(received, Math.max(0, report.sent - counted.sent), report.blobsReceived);
    if (report.ok && followed === null) savePeerFiles(report.peer, report.peerFiles ?? null);
    await Promise.all([
      checkpoints.save(),
      live && noteCaller(shared.replica, report),
      live && finishFiles(live, channel, report, followed === null, reports),
      saving,
    ]);
    await host.afterExchange?.(workspace);
    return report;
  }
}

async function noteCaller(replica: Replica, report: SyncReport): Promise<void> {
  await savePeerProgram(replica.ports.storage, report);
  await noteCallerHasContents(replica, report);
}

function groupOf({ context, repository, shared }: LiveWorkspace): ConsensusClient {
  return new ConsensusClient(context, repository, { shared, write: (work) => shared.write(work) });
}

function reportsOf(
  { shared, live }: ServedWorkspace,
  isDialler: boolean,
  onPeerFiles: (trouble: FileTrouble | null) => void,
): ReportExchange {
  return live === undefined
    ? reportsOfAnchor(shared.replica, isDialler)
    : reportsOfCopy(live.repository, isDialler, onPeerFiles);
}

/** Writes the files, runs the hook, and tells a caller that waits for this how it went. */
async function finishFiles(
  live: LiveWorkspace,
  channel: SecureChannel,
  { ok, peer, received, blobsReceived }: SyncReport,
  isCallerWaiting: boolean,
  reports: ReportExchange,
): Promise<void> {
  // Even if this session brought nothing, another caller's request may have scheduled a file
  // update. `drain` finishes that update.
  const isDue = received + blobsReceived > 0 || reports.told.files !== null;
  const error = await (isDue ? live.files.flush() : live.files.drain()).catch(rethrowIfBug);
  const hasFailed = error instanceof WnError;
  if (peer !== null && !hasFailed) await live.arrivals.drain();
  const tell = async (): Promise<void> => {
    for (const frame of await live.read(() => reports.ownNews())) await channel.send(frame);
  };
  if (ok && isCallerWaiting) await tell().catch(rethrowIfBug);
  await reports.end();
  if (hasFailed) throw error;
}

/** Returns a function that checks the caller's right again, since it can end during a connection. */
function admissionCheck(shared: SharedReplica, { hello }: Greeting): () => Promise<boolean> {
  const store = shared.store();
  return () => shared.read(() => store.admit(hello.device, hello.credential).ok);
}

/** Admits the caller, and runs `serve` with the channel after the greetings. Throws `denied`. */
async function whileAdmitted(
  shared: SharedReplica,
  greeting: Greeting,
  { signal }: Caller,
  serve: CallHandler,
): Promise<void> {
  const { ports } = shared.replica;
  const { channel } = await shared.read(() =>
    admitAndAnswerGreeting(shared.store(), greeting, ports),
  );
  const stopWatching = onAbort(signal, () => void channel.close());
  try {
    if (!signal.aborted) await serve(channel);
  } finally {
    stopWatching();
    await channel.close();
  }
}

async function asCall(call: Promise<void>): Promise<WorkspaceSessionResult> {
  return { kind: 'call', error: await call.then(() => null, rethrowIfBug) };
}

function describeResult(result: WorkspaceSessionResult): string {
  switch (result.kind) {
    case 'unknown_workspace':
      return 'refused, because the workspace is not here';
    case 'cannot_open':
      return `can’t open the workspace: ${String(result.error)}`;
    case 'call':
      return result.error?.message ?? 'ended';
    case 'exchange': {
      const { sent, received, ms, error } = result.report;
      const moved = `commits sent ${sent}, received ${received}, ${Math.round(ms)} ms`;
      return error === null ? moved : `${moved}; ${error.message}`;
    }
  }
}
