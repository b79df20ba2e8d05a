/**
 * Stays connected to one remote. Sends new commits at once, and writes received changes to disk.
 * Reconnects after a lost connection.
 */
import { isDeepStrictEqual } from 'node:util';
import { nonEmpty } from '../../core/collections.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { onAbort } from '../../core/listeners.js';
import type { DeviceId } from '../../core/model/ids.js';
import { BackgroundTask } from '../../core/backgroundTask.js';
import { printText, type UserText } from '../../core/phrase.js';
import {
  backOffMs,
  isRefusedLogin,
  loginPauseMs,
  isWriteBlocked,
  sleep,
  type BackOff,
} from '../../core/retry.js';
import type { Connection } from '../../node/net/connection.js';
import type { Remote } from '../../repo/config/api.js';
import type { AdvertisedLogHead } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { oldVersionsNotHere } from '../../repo/upkeep/api.js';
import { runSync } from '../../sync/driver.js';
import {
  type CheckpointStore,
  lastDeviceAtRemote,
  checkpointsOfRemote,
} from '../../sync/checkpointStore.js';
import type { FileTrouble } from '../../sync/reports/exchange.js';
import { savePeerFileTrouble } from '../remotes/fileTrouble.js';
import { reportsOfCopy } from '../remotes/sessionReports.js';
import { noteReceiveError } from '../delivery/ownReport.js';
import { isDeviceUnavailableError } from '../../sync/relay/client.js';
import { countConflicts } from '../../tree/conflicts/conflicts.js';
import { claimedAndChangedSince, newestOwnSeq } from '../../tree/commit/claimedFiles.js';
import { heldBackWarning } from '../results/clocks.js';
import type { Notices } from '../results/notices.js';
import { storeUntold } from '../workspace/untoldFile.js';
import { withInterruptSignal, type Context } from '../workspace/context.js';
import { endpointOf, type Endpoint } from '../remotes/endpoint.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { loadSeedingState } from '../remotes/seedingState.js';
import { explainDenial, isRefusedByRemote } from '../remotes/refusals.js';
import {
  LEFT_IN_MAILBOX_TEXT,
  leaveMailIfOffline,
  collectMailBeforeSession,
} from '../remotes/mailbox.js';
import {
  saveRelayPeerVector,
  saveRefusedByRemote,
  saveRemoteState,
  saveSyncFailure,
  newestSentSeq,
} from '../remotes/remotes.js';
import { logDebug } from '../workspace/debugLog.js';
import type { FollowSession } from './followSessions.js';
import type { LiveWorkspace } from './liveWorkspace.js';
import { ProblemDeduplicator } from './problemFilter.js';
import {
  refusedCommitsText,
  refusedHere,
  refusedInExchange,
  type RefusedCommits,
} from '../results/refusedCommits.js';
import { aboutThisSide, savePeerProgram } from '../../sync/about.js';
import { omitsFolders } from '../../repo/omittedFolders.js';
import { isUnknownMemberError } from '../../sync/session/hello.js';
import type { PeerRoom } from '../../sync/session/roomNotices.js';
import { forgetUploadTo, hasOpenUpload } from '../remotes/openUploads.js';
import { noteDeclinedChunks, noteRoom } from '../remotes/noRoom.js';
import { checkLoneContents } from '../remotes/findLoneContents.js';

export const RECONNECT: BackOff = { firstMs: 500, maxMs: 30_000 };
/**
 * The delay before new commits are mailed to an offline remote, so that a burst makes one deposit.
 */
const MAIL_DELAY_MS = 1_000;
export const NO_CHANGES = { sent: 0, received: 0, applied: 0, conflicts: 0 };

/** What a follower reports after it has sent or received changes, or when its connection fails. */
export interface FollowReport extends Notices {
  readonly remote: string;
  /** A problem with the connection or with writing files, or refused commits. Else null. */
  readonly error: UserText | null;
  readonly sent: number;
  readonly received: number;
  /** The number of files written or removed here. */
  readonly applied: number;
  readonly conflicts: number;
  /** What the remote couldn't write. Present each time that this changes, unless it is nothing. */
  readonly files?: FileTrouble;
}

/** `cause` is the error behind `report.error`, if the remote has caused it. */
export type FollowListener = (report: FollowReport, cause?: WnError) => Promise<void>;

export interface FollowerOptions {
  /**
   * Tries again, less and less often, if the remote refuses this device. A `wn up` there also refuses
   * callers while the workspace is down or unplugged.
   */
  readonly retriesRefusals?: boolean;
  /** Set by `wn up`, whose links keep devices connected. See `PeerLinks.connect`. */
  readonly connectByLink?: (
    device: DeviceId,
    stopped: AbortSignal,
  ) => Promise<WnError | null> | null;
}

export class RemoteFollower {
  private readonly replica: Replica;
  private readonly checkpoints: CheckpointStore;
  private readonly stopping = new AbortController();
  /** Ends the current connection or pause: at `stop`, and when a link takes over. */
  private attempt = new AbortController();
  private readonly problems = new ProblemDeduplicator();
  /** Writes received changes to disk and reports them. */
  private readonly reporter: BackgroundTask;
  private parsed: Endpoint | null = null;
  /** The numbers of consecutive failed connections, and of refused logins among the last ones. */
  private failures = 0;
  private refusedLogins = 0;
  /** Aborted when this copy has something that may not be in the remote's mailbox yet. */
  private unmailed = new AbortController();
  /** Commits since the last report. */
  private unreported = { sent: 0, received: 0 };
  /** This copy's commits up to this seq were checked for changes of claimed files. */
  private checkedSeq = -1;
  private unreportedFiles: FileTrouble | null = null;
  private savingPeerFiles = Promise.resolve();
  private unreportedRefusal: UserText | null = null;
  /** Set while the remote has no room for files from here. */
  private noRoom: WnError | null = null;
  /** Set while commits from here wait at the remote. */
  private heldBack: WnError | null = null;
  private peerRoom: PeerRoom | null = null;
  private notingRoom = Promise.resolve();
  private peerOmitsFolders = false;
  /** The last time when both sides had the same commits. Null once `saveState` has stored it. */
  private inSyncMs: number | null = null;
  private peerHolds: () => readonly AdvertisedLogHead[] = () => [];

  constructor(
    private readonly context: Context,
    private readonly live: LiveWorkspace,
    readonly remote: Remote,
    private readonly report: FollowListener,
    private readonly options: FollowerOptions,
  ) {
    this.replica = live.repository.replica;
    this.checkpoints = checkpointsOfRemote(this.replica.ports.storage, remote.name);
    this.reporter = new BackgroundTask(
      context.clock,
      () => this.writeAndReport(),
      (error) => live.fail(error),
    );
  }

  /** Parsed at the first use, so that an invalid address fails `run`, not the constructor. */
  private get endpoint(): Endpoint {
    return (this.parsed ??= endpointOf(this.remote, this.live.repository.location.root));
  }

  private get shortfall(): WnError | null {
    return this.noRoom ?? this.heldBack;
  }

  /** Runs until `stop` is called. Throws errors that a retry can't fix. */
  async run(): Promise<void> {
    const { signal } = this.stopping;
    checkCanFollow(this.endpoint);
    this.checkedSeq = (await newestSentSeq(this.replica)) ?? newestOwnSeq(this.replica);
    const unsubscribe = this.live.subscribe(() => this.unmailed.abort());
    const stopListening = this.live.sessions.listen((session) => this.noteLinked(session));
    this.unmailed.abort();
    let error: WnError | null = null;
    try {
      while (!signal.aborted) {
        await this.restWhileLinked();
        if (signal.aborted) break;
        error = await this.connectOnce().catch(rethrowIfBug);
        await this.reporter.drain();
        if (this.attempt.signal.aborted) continue;
        // A device that is away gets the commits as mail.
        if (!isDeviceUnavailableError(error))
          await saveSyncFailure(this.replica, this.remote.name, error ?? this.shortfall);
        if (error?.code === 'usage') throw error;
        if (error?.code === 'denied' && this.options.retriesRefusals !== true) throw error;
        await this.waitForRetry(error);
      }
      // After an interruption, leaves the last commits in the mailbox: the user may be about to
      // close the laptop. A remote that was removed gets nothing.
      const isInterrupted = this.context.interruption.signal.aborted;
      if (isInterrupted && this.unmailed.signal.aborted) await this.leaveMail(error);
    } finally {
      unsubscribe();
      stopListening();
    }
  }

  stop(): void {
    this.stopping.abort();
    this.attempt.abort();
  }

  /** Stores the remote's state for `wn status` if it has changed, also for those that it vouches for. */
  async saveState(vouchedFor: readonly Remote[] = []): Promise<void> {
    const { inSyncMs } = this;
    if (inSyncMs === null) return;
    this.inSyncMs = null;
    const have = this.peerHolds();
    await this.checkpoints.save();
    await this.notingRoom;
    const { ports } = this.replica;
    for (const { name } of [this.remote, ...vouchedFor]) {
      const isAssumed = name !== this.remote.name;
      await saveRemoteState(ports, name, have, { lastOkMs: inSyncMs, isAssumed });
      await saveSyncFailure(this.replica, name, isAssumed ? null : this.shortfall);
      if (this.peerRoom === null) await noteRoom(this.replica, name);
      if (isAssumed && !hasOpenUpload(ports.storage, this.endpoint.device))
        await forgetUploadTo(ports.storage, name);
    }
    const receiver = { remote: this.remote, omitsFolders: this.peerOmitsFolders };
    await checkLoneContents(this.context, this.live.repository, [receiver]);
    const device = this.endpoint.mailbox?.device;
    if (device !== undefined) await saveRelayPeerVector(ports.storage, device, have);
  }

  /** Reports why there is no connection: once, not at each attempt. */
  async reportProblem(error: UserText, cause?: WnError): Promise<void> {
    if (this.problems.isChange('connection', printText(error)))
      await this.reportState(error, cause);
  }

  private reportState(error: UserText | null, cause?: WnError): Promise<void> {
    return this.report({ remote: this.remote.name, ...NO_CHANGES, error }, cause);
  }

  /**
   * Waits for the next attempt. If the device is absent, leaves new commits in its mailbox
   * meanwhile.
   */
  private async waitForRetry(error: WnError | null): Promise<void> {
    const { context, remote } = this;
    const { clock, rng } = context;
    const { signal } = this.attempt;
    this.failures += 1;
    const isRefused = error?.code === 'denied' || isRefusedLogin(error);
    this.refusedLogins = isRefused ? this.refusedLogins + 1 : 0;
    const delayMs =
      this.refusedLogins > 0
        ? loginPauseMs(this.refusedLogins)
        : backOffMs(RECONNECT, this.failures, rng);
    logDebug(context, 'retry', () => `following ${remote.name} again in ${Math.round(delayMs)} ms`);
    const untilMs = clock.monotonicMs() + delayMs;
    for (let leftMs = delayMs; leftMs > 0 && !signal.aborted;) {
      await this.reportProblem(await this.leaveMail(error), error ?? undefined);
      const unmailed = isDeviceUnavailableError(error) ? [this.unmailed.signal] : [];
      await sleep(clock, leftMs, AbortSignal.any([signal, ...unmailed]));
      if (unmailed.some(({ aborted }) => aborted)) await sleep(clock, MAIL_DELAY_MS, signal);
      leftMs = untilMs - clock.monotonicMs();
    }
  }

  /**
   * Leaves mail if the device is absent. Returns the message to report: that there is mail, or why
   * there is no connection.
   */
  private async leaveMail(error: WnError | null): Promise<string> {
    const { context } = this;
    const { repository: here, shared } = this.live;
    this.unmailed = new AbortController();
    const mailed = await leaveMailIfOffline(
      { context, here, shared },
      this.endpoint,
      'follow',
      error,
    ).catch(rethrowIfBug);
    if (mailed === true) return LEFT_IN_MAILBOX_TEXT;
    const cause = mailed === false ? error : mailed;
    return cause?.message ?? 'the other side has closed the connection';
  }

  /** Returns the error that ended the connection, or null if a side closed it. */
  private async connectOnce(): Promise<WnError | null> {
    const { context, live, remote } = this;
    const { repository: here, shared } = live;
    const { clock, rng, storage } = here.replica.ports;
    const mail = await collectMailBeforeSession({ context, here, shared }, this.endpoint, 'follow');
    if (mail.added > 0) this.countChanges(mail.added, 0, 0);
    this.noteRefused(await live.read(() => refusedHere(here.replica, remote.name, mail.rejected)));
    await this.seedIfNew();
    const byLink = await this.waitForLink();
    if (byLink !== undefined) return this.explainEnd(byLink);
    const connection = await this.dial();
    let session: FollowSession | null = null;
    let hasSettled = false;
    const vouches = live.sessions.hearVouches(connection.channel.peer);
    const reports = reportsOfCopy(here, true, (trouble) => this.notePeerFiles(session, trouble));
    const run = (): ReturnType<typeof runSync> =>
      runSync(
        shared.store(this.checkpoints),
        shared.channel(connection.channel),
        { clock, rng },
        {
          mode: 'follow',
          about: () => aboutThisSide(clock),
          reports,
          likely: lastDeviceAtRemote(storage, remote.name),
          signal: this.attempt.signal,
          vouchRequest: vouches,
          live: {
            listen: (listener) => live.subscribe(listener),
            settled: (outcome, peerHolds) => {
              const { received, sent, blobsReceived } = outcome;
              this.noteRefused(refusedInExchange(here.replica, remote.name, outcome));
              hasSettled = true;
              noteReceiveError(here, null);
              void savePeerProgram(storage, outcome);
              this.failures = 0;
              this.peerHolds = peerHolds;
              this.peerOmitsFolders = outcome.peerOmitsFolders === true;
              this.inSyncMs = clock.wallMs();
              this.countChanges(received, sent, blobsReceived);
              session = this.sessionWith(outcome.peer);
              this.notePeerFiles(session, reports.peerFiles);
              this.notePeerRoom(outcome.peerRoom ?? null);
              if (!outcome.peerHoldsBack) this.noteHeldBack(0);
              live.sessions.update(session);
            },
            upload: live.noteUpload,
            peerRoom: (room) => this.notePeerRoom(room),
            heldBack: (commits) => this.noteHeldBack(commits),
            moved: (received, sent, chunks) => {
              this.inSyncMs = clock.wallMs();
              if (received + sent + chunks > 0) this.countChanges(received, sent, chunks);
              live.sessions.update(session);
            },
          },
        },
      );
    const report = await live
      .read(run)
      .finally(() => live.sessions.remove(session))
      .finally(vouches.end);
    const { error, received, sent, blobsReceived } = report;
    if (error?.code === 'disk_full') noteReceiveError(here, error);
    // The first exchange may end early, as when a link takes over. No later session brings its
    // commits again, so the files must be written now.
    if (!hasSettled && received + blobsReceived > 0)
      this.countChanges(received, sent, blobsReceived);
    this.noteRefused(await live.read(() => refusedInExchange(here.replica, remote.name, report)));
    // The report lacks commits that were still being stored when the session was aborted.
    if (await live.read(() => here.replica.hasDirtyNodes())) live.files.schedule();
    const fault = error?.code === 'unreachable' ? await connection.fault() : null;
    return fault ?? this.explainEnd(error);
  }

  private async explainEnd(error: WnError | null): Promise<WnError | null> {
    if (isUnknownMemberError(error)) return this.exchangeOnce('pull');
    if (isRefusedByRemote(error)) await saveRefusedByRemote(this.replica.ports, this.remote.name);
    return explainDenial(this.live.repository, this.remote, error);
  }

  /**
   * Lets `wn up` connect, and returns once its link has taken over, or with the reason why not.
   * Undefined if this follower has to dial, as for an anchor's successor, whose key is unknown yet.
   */
  private async waitForLink(): Promise<WnError | null | undefined> {
    const { device, isDirect } = this.endpoint;
    const { signal } = this.attempt;
    if (signal.aborted) return null;
    const ended =
      isDirect && device !== null && this.options.connectByLink?.(device, this.stopping.signal);
    if (!ended) return undefined;
    const error = await new Promise<WnError | null>((resolve) => {
      signal.addEventListener('abort', () => resolve(null));
      void ended.then(resolve);
    });
    const atAddress = error?.cause instanceof WnError ? error.cause : error;
    return atAddress?.details['answeredBy'] === undefined ? atAddress : undefined;
  }

  /** A following session alone wouldn't fetch the old versions that a new remote lacks. */
  private async seedIfNew(): Promise<void> {
    const { live, remote, replica } = this;
    if ((await loadSeedingState(replica, remote.name)) === null) return;
    const old = await live.read(() => oldVersionsNotHere(replica));
    if (old.length === 0 && !omitsFolders(replica.config)) return;
    const error = await this.exchangeOnce('push');
    if (error !== null) throw error;
    const problem = (await loadSeedingState(replica, remote.name))?.problem;
    if (problem !== undefined) await this.reportProblem(problem);
  }

  private async exchangeOnce(mode: 'pull' | 'push'): Promise<WnError | null> {
    const { repository: here, shared } = this.live;
    const context = withInterruptSignal(this.context, this.stopping.signal);
    const { verdict } = await exchangeWithRemotes(
      context,
      here,
      [this.remote],
      mode,
      'bestEffort',
      { shared },
    );
    shared.announce();
    return verdict.shortfalls[0]?.error ?? null;
  }

  /** Gives up when the attempt ends. After that, the session closes the connection in good order. */
  private async dial(): Promise<Connection> {
    const dialling = new AbortController();
    const stopWatching = onAbort(this.attempt.signal, () => dialling.abort());
    return this.endpoint
      .openSession(this.context, this.replica, {
        // A login by `ssh` may prompt, and an earlier version would need a second one.
        isSingle: this.endpoint.device === null,
        signal: dialling.signal,
      })
      .finally(stopWatching);
  }

  /** A link of `wn up` to the remote's device does this follower's work while it lasts. */
  private async restWhileLinked(): Promise<void> {
    const { device } = this.endpoint;
    const linked = (): FollowSession | undefined =>
      device === null ? undefined : this.live.sessions.of(device).find(({ isLinked }) => isLinked);
    let hasSeeded = false;
    while (!this.stopping.signal.aborted) {
      const session = linked();
      if (session !== undefined) this.noteLinked(session);
      this.attempt = new AbortController();
      if (session === undefined) return;
      const { signal } = this.attempt;
      this.problems.clear('connection');
      await this.live.read(() => this.noteClaimedFiles());
      await this.reportState(null);
      if (!hasSeeded) hasSeeded = (await this.seedIfNew().catch(rethrowIfBug)) === undefined;
      await sleep(this.context.clock, RECONNECT.maxMs, signal);
    }
  }

  private noteLinked({
    device,
    isLinked,
    holds,
    peerRoom = null,
    heldBack = 0,
  }: FollowSession): void {
    if (!isLinked || device !== this.endpoint.device) return;
    [this.peerHolds, this.inSyncMs, this.failures] = [holds, this.context.clock.wallMs(), 0];
    this.notePeerRoom(peerRoom);
    this.noteHeldBack(heldBack);
    this.attempt.abort();
  }

  private sessionWith(device: DeviceId | null): FollowSession | null {
    const { mailbox, device: pinned } = this.endpoint;
    const way = mailbox !== null ? 'relay' : pinned !== null ? 'address' : 'ssh';
    return device === null
      ? null
      : { device, way, isDialled: true, isLinked: false, holds: this.peerHolds };
  }

  /** Has refused commits reported: once, not at each connection. */
  private noteRefused(refused: readonly RefusedCommits[]): void {
    const text = refusedCommitsText(refused);
    if (text === null || !this.problems.isChange('refused', printText(text))) return;
    this.unreportedRefusal = text;
    this.reporter.schedule();
  }

  private notePeerRoom(room: PeerRoom | null): void {
    // A link repeats this with each progress, and naming the files reads the whole history.
    if (isDeepStrictEqual(room, this.peerRoom)) return;
    this.peerRoom = room;
    const { live, remote, replica } = this;
    this.noteInOrder(async () => {
      const before = this.noRoom;
      if (room === null) await noteRoom(replica, remote.name);
      this.noRoom =
        room && (await live.read(() => noteDeclinedChunks(live.repository, remote.name, room)));
      if (before?.message === this.noRoom?.message) return;
      await saveSyncFailure(replica, remote.name, this.shortfall);
      if (this.noRoom !== null) await this.reportState(this.noRoom.message, this.noRoom);
    });
  }

  private noteHeldBack(commits: number): void {
    const { context, remote, replica } = this;
    // If a storage decides, commits usually wait there until the remote has fetched its entries.
    const isHeld = commits > 0 && replica.strong.storage === null;
    if (isHeld === (this.heldBack !== null)) return;
    const text = heldBackWarning(remote.name, commits, context.clock.wallMs());
    const cause = (this.heldBack = isHeld ? new WnError('partly', text) : null);
    this.noteInOrder(async () => {
      await saveSyncFailure(replica, remote.name, this.shortfall);
      await this.reportState(cause && text, cause ?? undefined);
    });
  }

  private noteInOrder(note: () => Promise<void>): void {
    this.notingRoom = this.notingRoom.then(note).catch((error: unknown) => this.live.fail(error));
  }

  private notePeerFiles(session: FollowSession | null, trouble: FileTrouble | null): void {
    if (session === null) return;
    const { live, remote } = this;
    const peer = { device: session.device, remote: remote.name };
    this.savingPeerFiles = this.savingPeerFiles
      .then(() => savePeerFileTrouble(this.replica, peer, trouble))
      .catch((error: unknown) => live.fail(error));
    this.unreportedFiles = trouble;
    if (trouble !== null) this.reporter.schedule();
  }

  private countChanges(received: number, sent: number, chunks: number): void {
    this.unreported.sent += sent;
    this.unreported.received += received;
    if (received + chunks > 0) this.live.shared.announce();
    this.reporter.schedule();
  }

  private async writeAndReport(): Promise<void> {
    const counts = { remote: this.remote.name, ...this.unreported };
    this.unreported = { sent: 0, received: 0 };
    const files = this.unreportedFiles;
    this.unreportedFiles = null;
    await this.savingPeerFiles;
    this.problems.clear('connection');
    const written = await this.updateFiles().catch(rethrowIfBug);
    // Otherwise the files would stay out of date until the next change arrives.
    if (isWriteBlocked(written)) this.live.files.schedule();
    await this.report(
      written instanceof WnError
        ? { ...counts, applied: 0, conflicts: 0, error: written.message }
        : { ...counts, ...written, ...(files && { files }), error: null },
    );
    const error = this.unreportedRefusal;
    this.unreportedRefusal = null;
    if (error !== null) await this.reportState(error, new WnError('partly', error));
  }

  /** An exchange may have brought claims that this copy didn't know when it committed. */
  private noteClaimedFiles(): Promise<void> {
    const { replica } = this;
    const claimed = claimedAndChangedSince(replica, this.checkedSeq);
    this.checkedSeq = newestOwnSeq(replica);
    return storeUntold(replica, 'claimed', claimed);
  }

  private async updateFiles(): Promise<
    Omit<FollowReport, 'remote' | 'error' | 'sent' | 'received'>
  > {
    const { live, replica } = this;
    const { applied, unwritten } = await live.files.flush();
    return live.write(async () => {
      await this.noteClaimedFiles();
      return { applied, conflicts: countConflicts(replica), ...nonEmpty({ unwritten }) };
    });
  }
}

/** Throws `usage` if there is nobody to stay connected to, as in a folder. */
function checkCanFollow({ remote, description, canFollow }: Endpoint): void {
  if (canFollow) return;
  throw new WnError('usage', `${remote.name} is ${description}, so wn can’t stay connected to it`, {
    safe: 'nothing was exchanged',
    hint: 'sync with it without --follow',
  });
}
