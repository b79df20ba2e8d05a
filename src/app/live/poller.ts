/** Syncs with a folder or a storage, which can't report changes, at the pace of `pace.ts`. */
import type { BackgroundTask } from '../../core/backgroundTask.js';
import type { Remote } from '../../repo/config/api.js';
import { advertisedLogHeads } from '../../repo/runs.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { endpointOf } from '../remotes/endpoint.js';
import { Pace, paceRulesOf, POLL_MIN_MS } from '../remotes/pace.js';
import { countMissingCommits, loadRemoteState } from '../remotes/remotes.js';
import type { LiveWorkspace } from './liveWorkspace.js';
import { sleep } from '../../core/retry.js';
import { exchangeWithRemotes } from '../remotes/exchangeAll.js';
import { withInterruptSignal, withoutQuestions } from '../workspace/context.js';
import { rethrowIfBug } from '../../core/errors.js';

/** The delay before a change is looked at, so that connected remotes get it first. */
const CHANGE_DELAY_MS = 100;

/** During a long exchange, storages are read this often for small changes. */
const OVERTAKING_POLL_MS = 30_000;

export class RemotePoller {
  private readonly pace: Pace;
  private readonly task: BackgroundTask;
  private readonly unsubscribe: () => void;
  /** The index of the strong log after the last successful exchange. */
  private strong = 0;

  /** Starts at once. `exchange` resolves true if it has succeeded. */
  constructor(
    private readonly live: LiveWorkspace,
    readonly remote: Remote,
    private readonly exchange: (remote: Remote) => Promise<boolean>,
  ) {
    this.pace = new Pace(paceRulesOf(endpointOf(remote, live.repository.location.root)));
    this.task = live.start(() => this.exchangeIfDue());
    this.unsubscribe = live.subscribe(() => this.task.schedule(CHANGE_DELAY_MS));
  }

  /** A running exchange goes on, and the workspace waits for it when it closes. */
  stop(): void {
    this.unsubscribe();
    void this.task.stop();
  }

  /** Returns the time until it should be called again. */
  private async exchangeIfDue(): Promise<number> {
    const { context, repository } = this.live;
    const waitMs = await this.waitMs();
    if (waitMs > 0) return Math.min(POLL_MIN_MS, waitMs);
    const over = new AbortController();
    const exchanging = this.exchange(this.remote).finally(() => over.abort());
    const [isDone] = await Promise.all([exchanging, this.overtake(over.signal)]);
    this.pace.exchanged(context.clock.monotonicMs(), !isDone);
    if (isDone) this.strong = repository.replica.strong.index;
    return 0;
  }

  /** Keeps small changes going through a storage until a long exchange is `over`. */
  private async overtake(over: AbortSignal): Promise<void> {
    const { live, remote } = this;
    const { repository, shared } = live;
    const context = withInterruptSignal(live.context, live.signal);
    const { replica, location } = repository;
    const endpoint = endpointOf(remote, location.root);
    const unattended = withoutQuestions(context);
    const options = { shared, backOffAfterRefusedLogin: true, urgency: 'overtakes' } as const;
    const now = () => ({ ms: context.clock.monotonicMs(), commits: replica.history.commitCount() });
    for (let last = now(); endpoint.storage !== null;) {
      await sleep(context.clock, paceRulesOf(endpoint).pushGapMs, over);
      if (over.aborted) return;
      const next = now();
      if (next.commits === last.commits && next.ms - last.ms < OVERTAKING_POLL_MS) continue;
      last = next;
      // The long exchange reports the remote's problems.
      await exchangeWithRemotes(
        unattended,
        repository,
        [remote],
        'sync',
        'bestEffort',
        options,
      ).catch(rethrowIfBug);
      shared.announce();
    }
  }

  private async waitMs(): Promise<number> {
    const { remote, pace, strong } = this;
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
}
