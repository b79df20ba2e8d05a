/**
 * A workspace that stays open while it changes. It notices changes by this process and by others,
 * and passes them on to its subscribers: `wn watch`, the board, a worker, connected remotes.
 *
 * All users share one replica through `read`, `write` and `commit`, and never wait for another
 * machine within those calls. The other files of this folder add what only some users need:
 * `liveGroup.ts` the consensus group, `remoteSync.ts` and `follow.ts` the remotes, `saves.ts`
 * automatic commits.
 */
import { setMaxListeners } from 'node:events';
import { existsSync } from 'node:fs';
import { BackgroundTask, type BackgroundWork } from '../../core/backgroundTask.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { Listeners } from '../../core/listeners.js';
import { backOffMs, type BackOff } from '../../core/retry.js';
import type { FolderWatch } from '../../node/workDir/folderWatch.js';
import { catchIndexDamage } from '../../repo/openIndex.js';
import { SharedReplica } from '../../sync/shared.js';
import { newestOwnSeq } from '../../tree/commit/claimedFiles.js';
import { deliveryFingerprint } from '../delivery/ownReport.js';
import { printFailure, type Arrivals } from '../workspace/arrivals.js';
import { withInterruptSignal, withoutQuestions, type Context } from '../workspace/context.js';
import { logDebug } from '../workspace/debugLog.js';
import { expireCaches } from './cacheExpiry.js';
import { compressWhenIdle } from './idleCompression.js';
import { FileUpdater, type UpdateFiles } from '../workspace/fileUpdater.js';
import type { Repository } from '../workspace/repository.js';
import { currentReplicaPosition, type ReplicaPosition } from './changes.js';
import { FollowSessions } from './followSessions.js';
import { fetchMergeBases, fetchAwaitedBuild } from '../remotes/oldVersions.js';
import { uploadRecorder } from '../remotes/openUploads.js';
import { LiveProblems } from './problems.js';
import { WakeableSleep } from '../../core/wakeUp.js';

/**
 * Interval for checking the index for writes by other processes. Notifications are usually faster,
 * but some file systems send none, without saying so. A check reads one key.
 */
const POLL_MS = 100;
/** The interval once a notification has shown that this file system sends them. */
const POLL_NOTIFIED_MS = 15_000;
/** The interval where processes that keep the index open, such as `wn up`, cause no notifications. */
const POLL_OPEN_INDEX_MS = 500;
/** Shortest time between two checks. One commit causes many notifications. */
const POLL_GAP_MS = 5;
/**
 * Shortest time between two changes that `changes` yields, so that a burst is handled in one go.
 */
const CHANGES_GAP_MS = 100;
/** Pause before files are updated again after a failure. */
const FILES_RETRY_MS = 2_000;
/** Pause before work that has met a damaged index runs again. */
const AFTER_REPAIR_MS = 100;
const INDEX_FOLDER = 'index';

export interface LiveWorkspaceOptions {
  /** Set if others in this process use the replica, too. */
  readonly shared?: SharedReplica | undefined;
  /** Replaces the usual update of the files on disk, for a copy that has none or may refuse it. */
  readonly updateFiles?: UpdateFiles | undefined;
  /**
   * Receives the errors of background work, for a server that must keep running. Without it, the
   * first error aborts `signal`, and `changes` and `close` throw that error.
   */
  readonly onError?: (error: unknown) => void;
}

export interface ChangesOptions {
  /** Ends the iteration. */
  readonly signal?: AbortSignal;
  /** The position that the first call of `select` gets. Default: the current position. */
  readonly since?: ReplicaPosition;
  /** The longest wait for a change, for callers whose result also depends on the time. */
  readonly maxWaitMs?: () => number;
}

export class LiveWorkspace {
  readonly shared: SharedReplica;
  readonly files: FileUpdater;
  readonly arrivals: LiveArrivals;
  readonly problems: LiveProblems;
  readonly sessions = new FollowSessions();
  readonly noteUpload: ReturnType<typeof uploadRecorder>;
  private readonly closing = new AbortController();
  private readonly tasks = new Set<BackgroundTask>();
  private readonly configListeners = new Listeners();
  private readonly poller: BackgroundTask;
  private readonly stopCompressing: () => Promise<void>;
  private readonly stopExpiry: () => Promise<void>;
  private indexWatch: FolderWatch | null = null;
  private getsNotifications = false;
  private subscribers = 0;
  private lastPollMs = -Infinity;
  private failedFetches = 0;
  private failure: { readonly error: unknown } | null = null;

  constructor(
    readonly context: Context,
    readonly repository: Repository,
    private readonly options: LiveWorkspaceOptions = {},
  ) {
    const { clock } = context;
    // Each session adds a listener, so many listeners aren't a leak.
    setMaxListeners(0, this.closing.signal);
    const { updateFiles = () => repository.own.updateFiles() } = options;
    this.shared = options.shared ?? new SharedReplica(repository.replica, clock, context.bandwidth);
    this.problems = new LiveProblems(clock);
    this.noteUpload = uploadRecorder(repository.replica.ports.storage, (error) => this.fail(error));
    this.stopCompressing = compressWhenIdle(this.shared, (error) => this.fail(error));
    this.stopExpiry = expireCaches(this.shared, (error) => this.fail(error));
    const fetchingBases = this.addTask(() => this.fetchBases());
    const update: UpdateFiles = async () => {
      const before = newestOwnSeq(repository.replica);
      const result = await updateFiles().finally(() => this.arrivals.announceDelivery());
      this.problems.set('files', '', null);
      this.files.retryIfInUse(result ?? null);
      const isServer = repository.work.followed.name !== null;
      if (result?.unwritten.length) fetchingBases.schedule(isServer ? BUILD_WAIT_MS : 0);
      // Writing files can make commits, as when two new notes have the same name.
      if (newestOwnSeq(repository.replica) !== before) this.shared.announce();
      return result;
    };
    this.files = new FileUpdater(this.shared, clock, update, (error) => this.retryFiles(error));
    this.arrivals = new LiveArrivals(this, (work) => this.addTask(work));
    this.poller = this.addTask(async () => {
      if (this.subscribers === 0) return undefined;
      await this.poll();
      // A worker or a board can wait for a folder that is gone, but must notice another index.
      const { replica, location } = repository;
      if (replica.index.isWiped && existsSync(location.data)) {
        await this.shared.followRebuild();
        this.shared.announce();
      }
      if (this.subscribers === 0) return undefined;
      if (!this.isNotified) return POLL_MS;
      return this.indexWatch?.missesOpenFiles === true ? POLL_OPEN_INDEX_MS : POLL_NOTIFIED_MS;
    });
  }

  /** Aborted by `close`, and by an error in background work. */
  get signal(): AbortSignal {
    return this.closing.signal;
  }

  /** True once it is known that changes of the index and the configuration cause notifications. */
  get isNotified(): boolean {
    return this.getsNotifications && this.indexWatch?.isWhole === true;
  }

  /** Calls `listener` on such a notification for the configuration. Returns a function to stop. */
  readonly onConfigChange = this.configListeners.add;

  /** Runs `work` between two writes. Until its first `await`, it sees one durable state. */
  read<T>(work: () => T): Promise<T> {
    return this.shared.read(work);
  }

  /** Changes the replica or the files on disk, while nobody else in this process uses them. */
  write<T>(work: () => Promise<T>): Promise<T> {
    return this.shared.write(work);
  }

  /** Like `write`, and then notifies the subscribers. */
  async commit<T>(work: () => Promise<T>): Promise<T> {
    const result = await this.write(work);
    this.shared.announce();
    return result;
  }

  /** Checks now for changes by other processes, and notifies the subscribers of them. */
  async poll(): Promise<void> {
    this.lastPollMs = this.context.clock.monotonicMs();
    await this.shared.poll();
  }

  /**
   * Calls `listener` after changes to the replica, whoever made them. Several changes may share a
   * call. Returns a function that unsubscribes. A workspace without subscribers doesn't poll.
   */
  subscribe(listener: () => void): () => void {
    const stopListening = this.shared.listen(listener);
    let isSubscribed = true;
    this.subscribers += 1;
    this.watchIndex();
    this.poller.schedule(this.subscribers === 1 ? 0 : POLL_MS);
    return () => {
      if (!isSubscribed) return;
      isSubscribed = false;
      stopListening();
      this.subscribers -= 1;
      if (this.subscribers === 0) this.unwatchIndex();
    };
  }

  /**
   * Yields what `select` reads: once at the start, and again after changes. `select` runs as in
   * `read`, and gets the position of its previous call. So a slow caller misses nothing.
   */
  async *changes<T>(
    select: (since: ReplicaPosition) => T,
    { signal = this.signal, since, maxWaitMs = () => Infinity }: ChangesOptions = {},
  ): AsyncGenerator<Awaited<T>> {
    const { clock } = this.context;
    const { replica } = this.repository;
    const ended = AbortSignal.any([signal, this.signal]);
    const wakeUp = new WakeableSleep(clock);
    const wake = (): void => wakeUp.ring();
    let quietUntilMs = -Infinity;
    let cancelWake: (() => void) | undefined;
    const unsubscribe = this.subscribe(() => {
      cancelWake ??= clock.after(Math.max(0, quietUntilMs - clock.monotonicMs()), () => {
        cancelWake = undefined;
        quietUntilMs = clock.monotonicMs() + CHANGES_GAP_MS;
        wake();
      });
    });
    ended.addEventListener('abort', wake);
    let position = since;
    try {
      while (!ended.aborted) {
        let reached: ReplicaPosition | undefined;
        const selected = await this.read(() => {
          reached = currentReplicaPosition(replica);
          return select(position ?? reached);
        });
        position = reached;
        yield selected;
        await wakeUp.sleep(Math.max(0, maxWaitMs()));
      }
      if (this.failure !== null) throw this.failure.error;
    } finally {
      ended.removeEventListener('abort', wake);
      cancelWake?.();
      unsubscribe();
    }
  }

  /**
   * Starts background work, which `close` stops. Work that waits for long must end when `signal`
   * aborts.
   */
  start(work: BackgroundWork): BackgroundTask {
    const task = this.addTask(work);
    if (!this.signal.aborted) task.schedule();
    return task;
  }

  /** Takes an error that background work can't handle. See `LiveWorkspaceOptions.onError`. */
  fail(error: unknown): void {
    if (this.options.onError !== undefined) return this.options.onError(error);
    this.failure ??= { error };
    this.closing.abort();
  }

  /** Stops the background work and writes pending files. Leaves the repository open. */
  async close(): Promise<void> {
    this.closing.abort();
    const stopping = [...this.tasks].map((task) => task.stop());
    await Promise.all([this.stopCompressing(), this.stopExpiry(), ...stopping]);
    this.unwatchIndex();
    this.arrivals.close();
    await this.files.close();
    if (this.failure !== null) throw this.failure.error;
  }

  private addTask(work: BackgroundWork): BackgroundTask {
    const run: BackgroundWork = async () => {
      const pauseMs = await catchIndexDamage(work);
      if (pauseMs !== 'damaged') return pauseMs;
      // Polling rebuilds the index.
      await this.poll();
      return AFTER_REPAIR_MS;
    };
    const task = new BackgroundTask(this.context.clock, run, (error) => this.fail(error));
    this.tasks.add(task);
    return task;
  }

  /** A session that follows a remote asks for no old versions, so a merge would wait for ever. */
  private async fetchBases(): Promise<number | undefined> {
    const context = withoutQuestions(withInterruptSignal(this.context, this.signal));
    const fetchAwaited =
      this.repository.work.followed.name === null ? fetchMergeBases : fetchAwaitedBuild;
    const end = await fetchAwaited(context, this.repository, this.shared).catch(rethrowIfBug);
    if (end === 'failed' || end instanceof WnError)
      return backOffMs(RETRY, ++this.failedFetches, null);
    this.failedFetches = 0;
    if (end === 'done') this.files.schedule();
    return undefined;
  }

  /**
   * Schedules another try after a failed update of the files. The usual cause is that another
   * process holds the lock. The changes are safe in the replica meanwhile.
   */
  private retryFiles(error: unknown): void {
    if (!(error instanceof WnError) || this.options.onError !== undefined) return this.fail(error);
    logDebug(
      this.context,
      'retry',
      () => `updating files in ${FILES_RETRY_MS} ms: ${error.message}`,
    );
    this.problems.set('files', '', error);
    this.files.schedule(FILES_RETRY_MS);
  }

  private watchIndex(): void {
    if (this.indexWatch !== null || this.signal.aborted) return;
    const { clock, watchFolders } = this.context;
    this.indexWatch = watchFolders(this.repository.location.data, (path) => {
      if (path !== INDEX_FOLDER && path !== '') this.getsNotifications = true;
      if (path === 'config') this.configListeners.notify();
      if (!path.startsWith(INDEX_FOLDER)) return;
      this.poller.schedule(Math.max(0, this.lastPollMs + POLL_GAP_MS - clock.monotonicMs()));
    });
    this.indexWatch.follow(new Set(['', INDEX_FOLDER]));
  }

  private unwatchIndex(): void {
    this.indexWatch?.close();
    this.indexWatch = null;
  }
}

/** Commits that follow each other this closely share one run of the hook. */
const GATHER_MS = 100;
/** Without arrivals, damage behind a published link is repaired this often, and old folders go. */
const INSPECT_MS = 60_000;
/** A build's contents usually follow its commit at once. */
const BUILD_WAIT_MS = 3_000;
const RETRY: BackOff = { firstMs: 5_000, maxMs: 300_000 };

/**
 * Settles the arrivals of a live workspace in the background, tries again after a failure, and has
 * the open sessions report how it went.
 */
class LiveArrivals {
  private readonly arrivals: Arrivals;
  private readonly task: BackgroundTask;
  private readonly stopListening: () => void;
  private failures = 0;
  private retryAtMs = -Infinity;
  private lastFailure: string | undefined;
  private lastDelivery = '';

  constructor(
    private readonly live: LiveWorkspace,
    addTask: (work: BackgroundWork) => BackgroundTask,
  ) {
    this.arrivals = live.repository.arrivals;
    this.task = addTask(() => this.run());
    this.stopListening = live.shared.listen(() => this.schedule());
    this.arrivals.onNoted = () => this.schedule();
    // An earlier process may have been killed before its hook had succeeded.
    this.schedule();
  }

  /** Does now what is due, and waits for it. */
  async drain(): Promise<void> {
    this.schedule();
    await this.task.drain();
  }

  /** Call this after an update of the files. Sessions look for a changed report only when notified. */
  announceDelivery(): void {
    const delivery = deliveryFingerprint(this.live.repository);
    if (delivery !== this.lastDelivery) this.live.shared.announce();
    this.lastDelivery = delivery;
  }

  /** The repository settles what is noted from now on, at the latest when it closes. */
  close(): void {
    this.stopListening();
    this.arrivals.onNoted = null;
  }

  private schedule(): void {
    if (this.arrivals.isWanted) this.task.schedule(GATHER_MS);
  }

  private async run(): Promise<number | undefined> {
    const { arrivals } = this;
    const { context, shared, files } = this.live;
    const retries = context.clock.monotonicMs() >= this.retryAtMs;
    await files.drain();
    const failure = await arrivals
      .settle({ exclusive: (work) => shared.write(work), retries })
      .catch(rethrowIfBug);
    await shared.read(() => this.announceDelivery());
    if (failure !== null && failure.message !== this.lastFailure)
      await printFailure(context, failure);
    if (failure === null && !arrivals.isDue) {
      [this.failures, this.retryAtMs, this.lastFailure] = [0, -Infinity, undefined];
      return arrivals.isPublishing ? INSPECT_MS : undefined;
    }
    this.lastFailure = failure?.message ?? this.lastFailure;
    if (retries)
      this.retryAtMs = context.clock.monotonicMs() + backOffMs(RETRY, ++this.failures, null);
    return Math.max(GATHER_MS, this.retryAtMs - context.clock.monotonicMs());
  }
}

/** Runs `work` in a live workspace, and closes that workspace afterwards. */
export async function withLiveWorkspace<T>(
  context: Context,
  repository: Repository,
  work: (live: LiveWorkspace) => Promise<T>,
): Promise<T> {
  const live = new LiveWorkspace(context, repository);
  try {
    return await work(live);
  } finally {
    await live.close();
  }
}
