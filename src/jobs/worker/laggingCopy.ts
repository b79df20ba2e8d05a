/**
 * Syncs the copy of a worker that gets its jobs from the leader. The copy skips what other workers
 * do, because following it would cost each worker as much as the whole fleet's work. It sends its
 * own commits at once, and fetches everything in one batch when it needs something.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import type { BackgroundTask } from '../../core/backgroundTask.js';
import { semaphore } from '../../core/pool.js';
import { backOffMs, type BackOff } from '../../core/retry.js';
import { blobRefsInOps } from '../../repo/blobs/api.js';
import {
  commitsBeyond,
  frontierNow,
  includesAll,
  missingCommits,
  type AdvertisedLogHead,
  type CommitRun,
  type Frontier,
} from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { advertisedLogHeads, frontierOfLogHeads, runsMissingFromPeer } from '../../repo/runs.js';
import type { BatchingConsensusClient } from '../../app/group/workerClient.js';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import type { VersionOfFiles } from '../dispatch/messages.js';
import type { LeaderConnection } from './leaderConnection.js';
import type { LeaderLink } from './leaderLink.js';

/** More commits or bytes than this go in a sync session, which has flow control. */
const SENT_COMMITS_MAX = 256;
const SENT_BYTES_MAX = 1024 * 1024;
/** A sync session ends after this much silence. */
const IDLE_MS = 30_000;
/** The pauses after a failed sync, and while the anchor lacks the content of a file. */
const AGAIN: BackOff = { firstMs: 1_000, maxMs: 120_000 };

interface HeldByLeader {
  readonly connection: LeaderConnection;
  readonly heads: readonly AdvertisedLogHead[];
  /** The same as `heads`. Each request needs it, and a fleet has a log for each worker. */
  readonly frontier: Frontier;
}

export class LaggingCopy {
  private readonly sending = semaphore(1);
  /** What the leader holds, as far as this connection to it has shown. */
  private known: HeldByLeader | null = null;
  /** The last version of the files that this copy has fetched. */
  private fetched: VersionOfFiles | null = null;
  private fetching: Promise<unknown> = Promise.resolve();
  /** The next catch-up, which all callers share until it starts. */
  private nextFetch: Promise<void> | null = null;
  private lastFetchMs = -Infinity;
  private task: BackgroundTask | null = null;
  private tries = 0;

  constructor(
    private readonly live: LiveWorkspace,
    private readonly group: BatchingConsensusClient,
    private readonly link: LeaderLink,
    private readonly timeoutMs: number,
  ) {}

  /** From now on, sends new commits and fetches changed files in the background. */
  start(): void {
    this.task = this.live.start(() => this.syncIfNeeded());
    const unsubscribe = this.live.subscribe(() => this.task?.schedule());
    this.live.signal.addEventListener('abort', unsubscribe);
  }

  /** Call this when the leader has sent news. */
  noteNews(): void {
    const files = this.link.connection?.files;
    if (files != null && files !== this.fetched) this.task?.schedule();
  }

  /**
   * Fetches all that the leader has, and updates the files, unless a catch-up has begun within
   * `maxAgeMs`. Does nothing while the worker follows the log.
   */
  catchUp(maxAgeMs = 0): Promise<void> {
    const { clock } = this.live.context;
    if (!this.link.isActive || clock.monotonicMs() - this.lastFetchMs < maxAgeMs)
      return Promise.resolve();
    const start = (): Promise<void> => {
      this.nextFetch = null;
      this.lastFetchMs = clock.monotonicMs();
      return this.fetch();
    };
    if (this.nextFetch === null) this.fetching = this.nextFetch = this.fetching.then(start, start);
    return this.nextFetch;
  }

  /** Resolves once the leader knows this device, and the files here are as new as the leader's. */
  async prepareForJobs(connection: LeaderConnection): Promise<void> {
    const { files } = connection;
    if (files === null || files === this.fetched) return;
    const { replica } = this.live.repository;
    const commits = new Map(files.commits.map(({ log, seq }) => [log, seq]));
    // A catch-up that runs may bring the changes.
    await this.fetching.catch(rethrowIfBug);
    const isBehind = await this.live.read(
      () =>
        replica.strong.index < files.strong || missingCommits(replica.history, commits).size > 0,
    );
    // If a whole sync doesn't bring the changes, waiting for them would stop this worker for good.
    if (isBehind) await this.catchUp();
    else await this.updateFiles();
    await this.send(connection);
    this.fetched = files;
  }

  /** Resolves once the leader has all commits of this copy. */
  send(connection: LeaderConnection): Promise<void> {
    const { replica } = this.live.repository;
    return this.sending(async () => {
      const { known } = this;
      if (known?.connection !== connection) return this.exchange(connection, 'push');
      const unsent = await this.live.read(() => {
        const runs = smallRunsBeyond(replica, known);
        return runs?.length === 0 ? null : { runs, own: advertisedLogHeads(replica.history) };
      });
      if (unsent === null) return;
      const { runs, own } = unsent;
      const reply =
        runs && (await connection.call((call) => ({ say: 'store', call, runs }), this.timeoutMs));
      if (reply?.say !== 'stored') return this.exchange(connection, 'push');
      this.noteHeld(connection, own);
    });
  }

  private async syncIfNeeded(): Promise<number | undefined> {
    const { live } = this;
    const { connection } = this.link;
    if (connection === null) return undefined;
    const { replica } = live.repository;
    const lacksSomething = (): boolean =>
      replica.wanted.list(1).length + replica.view.waiting().pending > 0;
    const pauseMs = backOffMs(AGAIN, this.tries + 1, live.context.rng);
    try {
      await this.prepareForJobs(connection);
      await this.send(connection);
      if (!(await live.read(lacksSomething))) return void (this.tries = 0);
      // The content of a large file reaches the anchor after its commit.
      if (live.context.clock.monotonicMs() - this.lastFetchMs < pauseMs / 2) return pauseMs;
      await this.catchUp();
    } catch (error) {
      rethrowIfBug(error);
    }
    this.tries += 1;
    return pauseMs;
  }

  private async fetch(): Promise<void> {
    const connection = await this.link.connected(this.timeoutMs);
    if (connection === null) return;
    await this.exchange(connection, 'sync');
    await this.live.shared.settle();
    this.live.shared.announce();
    await this.updateFiles();
  }

  private async updateFiles(): Promise<void> {
    const { live } = this;
    if ((await live.read(() => live.repository.replica.dirtyNodes())).length > 0)
      live.files.schedule();
    await live.files.drain();
  }

  private async exchange(connection: LeaderConnection, mode: 'push' | 'sync'): Promise<void> {
    const { history } = this.live.repository.replica;
    const before = await this.live.read(() => advertisedLogHeads(history));
    const { remote } = connection.leader;
    // Each worker pushes when it connects, and would get a batch of the entries that it has skipped.
    const settings = { withoutStrongLog: mode === 'push' };
    const { shortfall: error, holds } = await this.group.exchange(
      remote,
      mode,
      IDLE_MS,
      undefined,
      settings,
    );
    if (error !== null) {
      const why = `${remote.name}: ${error.message}`;
      throw new WnError('unreachable', why, { cause: error });
    }
    // Commits that the leader refused count as sent, so that they don't cause a session each time.
    const held = frontierOfLogHeads(holds ?? []);
    const refused = before.filter((head) => !includesAll(held, frontierOfLogHeads([head])));
    this.noteHeld(connection, [...(holds ?? []), ...refused]);
  }

  private noteHeld(connection: LeaderConnection, heads: readonly AdvertisedLogHead[]): void {
    this.known = { connection, heads, frontier: frontierOfLogHeads(heads) };
  }
}

/** The commits that a peer lacks. Null if they are many, or refer to chunks. */
function smallRunsBeyond(
  replica: Replica,
  { heads, frontier }: HeldByLeader,
): readonly CommitRun[] | null {
  const { history, fold } = replica;
  let count = 0;
  for (const ref of commitsBeyond(history, frontierNow(history), frontier)) {
    if (++count > SENT_COMMITS_MAX) return null;
    if ([...blobRefsInOps(fold.groups.of(history.commit(ref)))].length > 0) return null;
  }
  const runs: CommitRun[] = [];
  let bytes = 0;
  for (const run of count === 0 ? [] : runsMissingFromPeer(replica, heads)) {
    bytes += run.payloads.reduce((sum, { byteLength }) => sum + byteLength, 0);
    if (bytes > SENT_BYTES_MAX) return null;
    runs.push(run);
  }
  return runs;
}
