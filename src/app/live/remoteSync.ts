/**
 * Keeps a live workspace in sync with all of its remotes, for the worker, the board and commands
 * that wait for a job. Stays connected to remotes that allow it, and polls folders and storages
 * at the pace of `pace.ts`.
 */
import type { BackgroundTask } from '../../core/backgroundTask.js';
import { WnError } from '../../core/errors.js';
import type { Remote } from '../../repo/config/configFiles.js';
import { advertisedLogHeads } from '../../repo/runs.js';
import { meansAllLanMembers } from '../remotes/connect/address.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { countMissingCommits, loadRemoteState } from '../remotes/remotes.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { endpointOf } from '../remotes/endpoint.js';
import { withInterruptSignal, type Context } from '../workspace/context.js';
import { rethrowIfBug } from '../workspace/failure.js';
import { followRemotes, type FollowOptions } from './follow.js';
import type { LiveWorkspace } from './liveWorkspace.js';
import { Pace, paceRulesOf, POLL_MIN_MS } from '../remotes/pace.js';
import { ProblemDeduplicator } from './problemFilter.js';
import { refusedCommitsText, refusedInExchange } from '../results/refusedCommits.js';
import { currentRemotes } from '../remotes/learnedRemotes.js';
import { coveringRemote } from '../remotes/failover.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { sleep } from '../../core/retry.js';

/** The delay before a change is looked at, so that connected remotes get it first. */
const CHANGE_DELAY_MS = 100;

/** The interval without remotes to poll, if a notification would report a new one. */
const IDLE_MS = 30_000;

/** During a long exchange, storages are read this often for small changes. */
const OVERTAKING_POLL_MS = 30_000;

/** Stands for a remote's name if an exchange fails at this end. */
const THIS_COPY = 'here';

interface PolledRemote {
  readonly remote: Remote;
  readonly pace: Pace;
  /** The index of the strong log after the last successful exchange. */
  strong: number;
}

export class BackgroundRemoteSync {
  private readonly problems = new ProblemDeduplicator();
  /** The outcome of the last contact with each remote: an error, or null. */
  private readonly errors = new Map<string, string | null>();
  private polled: readonly PolledRemote[] = [];
  private isFollowing = false;
  private task: BackgroundTask | null = null;

  constructor(
    private readonly live: LiveWorkspace,
    /** Receives each problem with a remote once. */
    private readonly warn: (text: string) => Promise<void>,
    private readonly options: FollowOptions = {},
  ) {}

  /**
   * Syncs until the workspace closes. Ctrl-C doesn't stop it, because an interrupted worker must
   * still send the output of its running jobs.
   */
  start(): void {
    const { live } = this;
    const context = withInterruptSignal(live.context, live.signal);
    const task = live.start(async () => {
      // The configuration may be unreadable while somebody edits it.
      const remotes = await this.remotes().catch(rethrowIfBug);
      if (remotes instanceof WnError) return POLL_MIN_MS;
      this.showProblems(remotes);
      const polled = remotes.filter((remote) => !this.canFollow(remote));
      const isWanted = (remote: Remote): boolean =>
        this.canFollow(remote) && this.options.isPaused?.(remote) !== true;
      if (!this.isFollowing && remotes.some(isWanted)) {
        this.isFollowing = true;
        live.start(() => this.follow(context));
      }
      const waitMs = await this.exchangeIfDue(context, polled);
      return polled.length === 0 && live.isNotified ? IDLE_MS : waitMs;
    });
    const unsubscribe = live.subscribe(() => {
      if (this.polled.length > 0) task.schedule(CHANGE_DELAY_MS);
    });
    live.signal.addEventListener('abort', unsubscribe);
    live.onConfigChange(() => task.schedule());
    this.task = task;
  }

  /** Call this when `isPaused` has changed for a remote. */
  notePauses(): void {
    this.task?.schedule();
    this.live.shared.announce();
  }

  /**
   * Exchanges once with all remotes. Also works after Ctrl-C, and after the workspace has closed.
   */
  async exchangeOnce(mode: 'sync' | 'push'): Promise<void> {
    const context = withInterruptSignal(this.live.context, new AbortController().signal);
    await this.exchangeWith(context, await this.remotes(), mode);
  }

  /** Returns the time until it should be called again. */
  private async exchangeIfDue(context: Context, remotes: readonly Remote[]): Promise<number> {
    const { replica, location } = this.live.repository;
    this.polled = remotes.map(
      (remote) =>
        this.polled.find(
          ({ remote: { name, url } }) => name === remote.name && url === remote.url,
        ) ?? {
          remote,
          pace: new Pace(paceRulesOf(endpointOf(remote, location.root))),
          strong: 0,
        },
    );
    const waits = await Promise.all(this.polled.map((each) => this.waitMsOf(each)));
    const due = this.polled.filter((_, index) => waits[index] === 0);
    if (due.length === 0) return Math.min(POLL_MIN_MS, ...waits);
    const over = new AbortController();
    const overtaking = this.polled.map(({ remote }) => this.overtake(context, remote, over.signal));
    const exchanging = this.exchangeWith(
      context,
      due.map(({ remote }) => remote),
      'sync',
    ).finally(() => over.abort());
    const [succeeded] = await Promise.all([exchanging, ...overtaking]);
    for (const each of due) {
      const isDone = succeeded.includes(each.remote.name);
      each.pace.exchanged(context.clock.monotonicMs(), !isDone);
      if (isDone) each.strong = replica.strong.index;
    }
    return 0;
  }

  /** Keeps small changes going through a storage until a long exchange is `over`. */
  private async overtake(context: Context, remote: Remote, over: AbortSignal): Promise<void> {
    const { repository, shared } = this.live;
    const { replica, location } = repository;
    const endpoint = endpointOf(remote, location.root);
    const unattended = { ...context, interactive: false };
    const options = { shared, backOffAfterRefusedLogin: true, urgency: 'overtakes' } as const;
    const now = () => ({ ms: context.clock.monotonicMs(), commits: replica.history.commitCount() });
    for (let last = now(); endpoint.storage !== null;) {
      await sleep(context.clock, paceRulesOf(endpoint).pushGapMs, over);
      if (over.aborted) return;
      const next = now();
      if (next.commits === last.commits && next.ms - last.ms < OVERTAKING_POLL_MS) continue;
      last = next;
      // The long exchange reports the remote's problems.
      await exchangeWithRemotes(unattended, repository, [remote], 'sync', options).catch(
        rethrowIfBug,
      );
      shared.announce();
    }
  }

  private async waitMsOf({ remote, pace, strong }: PolledRemote): Promise<number> {
    const { context, repository } = this.live;
    const { replica } = repository;
    // A peer has offered decisions, and commits may wait for them.
    if (replica.strong.hasUnconfirmed && decidingRemoteOf(repository)?.name === remote.name)
      return 0;
    const saved = await loadRemoteState(replica.ports.storage, remote.name).catch(() => null);
    return this.live.read(() => {
      const [ours, theirs] = [advertisedLogHeads(replica.history), saved?.have ?? []];
      const agoMs = context.clock.wallMs() - Date.parse(saved?.lastOkAt ?? '');
      return pace.waitMs(context.clock.monotonicMs(), {
        here: countMissingCommits(replica, ours, []) + replica.strong.index,
        there: countMissingCommits(replica, theirs, []),
        hasUnsent: replica.strong.index > strong || countMissingCommits(replica, ours, theirs) > 0,
        syncedAgoMs: agoMs >= 0 ? agoMs : null,
      });
    });
  }

  private async follow(context: Context): Promise<void> {
    const remotes = async (): Promise<readonly Remote[]> =>
      (await this.remotes()).filter((remote) => this.canFollow(remote));
    try {
      await followRemotes(
        context,
        this.live,
        remotes,
        ({ remote, error }) => this.report(remote, error),
        this.options,
      );
    } catch (error) {
      await this.warn(`changes no longer arrive from remotes: ${rethrowIfBug(error).message}`);
    }
  }

  /** Returns the names of the remotes with which the exchange succeeded. */
  private async exchangeWith(
    context: Context,
    remotes: readonly Remote[],
    mode: 'sync' | 'push',
  ): Promise<readonly string[]> {
    if (remotes.length === 0) return [];
    const { repository, shared } = this.live;
    const decided = repository.replica.strong.index;
    const options = { shared, backOffAfterRefusedLogin: true, withFailover: true };
    // A prompt for a password would come back at each poll.
    const unattended = { ...context, interactive: false };
    const result = await exchangeWithRemotes(unattended, repository, remotes, mode, options).catch(
      rethrowIfBug,
    );
    if (context.interruption.signal.aborted) return [];
    await this.report(THIS_COPY, result instanceof WnError ? result.message : null);
    if (result instanceof WnError) return [];
    // Also checks the strong log, because a new claim arrives there and brings no commit.
    const hasChanged = repository.replica.strong.index > decided || result.applied > 0;
    if (hasChanged || result.ends.some(({ received }) => received > 0)) shared.announce();
    for (const end of result.ends) {
      // Another process of this copy is doing the same exchange.
      if (end.error?.code === 'busy' && this.polled.length > 0) continue;
      const refused = refusedCommitsText(refusedInExchange(repository.replica, end.name, end));
      await this.report(end.name, end.error?.message ?? refused);
    }
    return result.ends.filter(({ error }) => error === null).map(({ name }) => name);
  }

  private async remotes(): Promise<readonly Remote[]> {
    const all = await currentRemotes(this.live.repository.replica, this.live.shared);
    const storage = decidingRemoteOf(this.live.repository);
    const isListed = storage === null || all.some(({ name }) => name === storage.name);
    return [...all.filter(({ url }) => !meansAllLanMembers(url)), ...(isListed ? [] : [storage])];
  }

  private canFollow(remote: Remote): boolean {
    return endpointOf(remote, this.live.repository.location.root).canFollow;
  }

  /** A removed remote has no problem, and neither has an anchor while another one answers. */
  private showProblems(remotes: readonly Remote[]): void {
    const { errors, live } = this;
    for (const name of errors.keys()) {
      if (remotes.some((remote) => name === THIS_COPY || name === remote.name)) continue;
      errors.delete(name);
      live.problems.set('remote', name, null);
    }
    const { config, ports } = live.repository.replica;
    const working = remotes.map(({ name }) => name).filter((name) => errors.get(name) === null);
    for (const [name, error] of errors) {
      const failed = { name, wasEverReached: lastDeviceAtRemote(ports.storage, name) !== null };
      const isFine =
        error === null || coveringRemote({ ...config, remotes }, failed, working) !== undefined;
      live.problems.set('remote', name, isFine ? null : new WnError('failed', error));
    }
  }

  private async report(remote: string, error: string | null): Promise<void> {
    const isChange = this.errors.get(remote) !== error;
    this.errors.set(remote, error);
    // Reads the remotes again, because a follower makes its last report after its removal.
    if (isChange) await this.remotes().then((all) => this.showProblems(all), rethrowIfBug);
    if (error === null) this.problems.clear(remote);
    else if (this.problems.isNew(remote, error)) await this.warn(`${remote}: ${error}`);
  }
}
