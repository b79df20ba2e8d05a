/**
 * The supervisor of remotes, for `wn sync --follow` and every background process. Keeps a follower or
 * a poller for each remote, including those that are added or removed meanwhile. Gives up a remote
 * only if it refuses this device or can't be followed. Of several anchors, it usually follows one.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { sleep } from '../../core/retry.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import type { Remote } from '../../repo/config/api.js';
import { anchorsAmong, nearestAnchorUrl } from '../remotes/nearestAnchor.js';
import { deleteRemoteState } from '../remotes/remotes.js';
import type { Context } from '../workspace/context.js';
import { toWnError } from '../workspace/failure.js';
import {
  NO_CHANGES,
  RemoteFollower,
  type FollowerOptions,
  type FollowListener,
} from './follower.js';
import type { LiveWorkspace } from './liveWorkspace.js';
import { RemotePoller } from './poller.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { ExchangeContext } from '../remotes/exchangeContext.js';
import { exchangeWithOne } from '../remotes/exchangeOne.js';
import { POLL_MIN_MS } from '../remotes/pace.js';

/** Interval for reading the list of remotes again, and for saving their states. */
const REFRESH_MS = 500;
/** The interval while nothing happens, if a notification would report a change of that list. */
const REFRESH_IDLE_MS = 10_000;
/** The same without a follower, whose state would have to be saved. */
const REFRESH_UNUSED_MS = 60_000;

/** A wiped anchor refuses everybody until it is added again, so its refusal isn't final. */
const REFUSED_ANCHOR_PAUSE_MS = 60_000;

const REMOVED = 'this is no longer a remote, so wn has stopped syncing with it';

export interface FollowOptions extends FollowerOptions {
  /** True for a remote with which the caller syncs in another way for now. */
  readonly isPaused?: (remote: Remote) => boolean;
  /**
   * Syncs once with a remote that can't be followed; true if that has succeeded. Background processes
   * set this. Their supervisor goes on even after all followers have failed.
   */
  readonly poll?: (remote: Remote) => Promise<boolean>;
}

export class RemoteSupervisor {
  private readonly followers = new Map<string, RemoteFollower>();
  private pollers: readonly RemotePoller[] = [];
  /** Remotes that were given up, with the errors. */
  private readonly failures = new Map<string, WnError>();
  /** The monotonic times at which learned remotes that have failed get another try. */
  private readonly retryAtMs = new WeakMap<RemoteFollower, number>();
  private readonly paused = new WeakSet<RemoteFollower>();
  private readonly anchors: RestingAnchors;
  private resting: readonly RestingAnchor[] = [];
  private storageAskedMs = -Infinity;
  /** The commits that an exchange with the storage has left waiting, such as those from the future. */
  private stillPending = 0;
  private readonly running: Promise<void>[] = [];
  /** Aborted when the last remote fails, so that the command needn't wait for the next refresh. */
  private readonly lastFailed = new AbortController();

  constructor(
    private readonly context: Context,
    private readonly live: LiveWorkspace,
    /** Returns the remotes to follow now. */
    private readonly remotes: () => Promise<readonly Remote[]>,
    private readonly report: FollowListener,
    private readonly options: FollowOptions = {},
  ) {
    this.anchors = new RestingAnchors(live);
  }

  /**
   * Runs until `context` is interrupted or all remotes have refused. Throws `usage` or `denied`, and
   * `partly` if it gave up some remotes.
   */
  async run(): Promise<void> {
    const { context, live } = this;
    const ended = AbortSignal.any([
      context.interruption.signal,
      live.signal,
      this.lastFailed.signal,
    ]);
    const wakeUp = new WakeableSleep(context.clock);
    const wake = (): void => wakeUp.ring();
    const stops = [live.onConfigChange(wake), live.sessions.listen(wake), live.subscribe(wake)];
    stops.push(live.sessions.listenForVouches(wake));
    ended.addEventListener('abort', wake);
    try {
      while (!ended.aborted && !this.allFailed) {
        await this.refresh();
        await sleep(context.clock, REFRESH_MS, ended);
        if (this.resting.some(({ through }) => through === null)) continue;
        // Commits that wait for their time need `settle` without any event.
        const isIdle = live.isNotified && live.repository.replica.view.waiting().pending === 0;
        if (isIdle)
          await wakeUp.sleep(this.followers.size > 0 ? REFRESH_IDLE_MS : REFRESH_UNUSED_MS);
        else if (this.followers.size === 0) await wakeUp.sleep(POLL_MIN_MS);
      }
      // Followers leave mail when they stop. Polling first ensures that the mail includes the last
      // commit.
      await live.poll();
    } finally {
      for (const stop of stops) stop();
      for (const each of [...this.followers.values(), ...this.pollers]) each.stop();
      await Promise.all(this.running);
    }
    await this.saveStates();
    this.checkFailures();
  }

  private get allFailed(): boolean {
    if (this.options.poll !== undefined || this.resting.length > 0) return false;
    return this.failures.size > 0 && this.failures.size === this.followers.size;
  }

  private async refresh(): Promise<void> {
    const remotes = await this.remotes().catch(rethrowIfBug);
    // The configuration may be unreadable while somebody edits it.
    if (!(remotes instanceof WnError)) await this.followOnly(this.pollSome(remotes));
    if (this.followers.size === 0) return;
    // Otherwise a poller asks the storage.
    if (this.options.poll === undefined) await this.fetchAwaitedDecisions();
    if (await this.live.shared.settle()) this.live.files.schedule();
    await this.saveStates();
  }

  /** Commits wait for the decisions that their authors had seen. A storage's come only from there. */
  private async fetchAwaitedDecisions(): Promise<void> {
    const { context, live } = this;
    const { repository, shared } = live;
    const nowMs = context.clock.monotonicMs();
    if (nowMs < this.storageAskedMs + POLL_MIN_MS) return;
    const countPending = (): Promise<number> =>
      shared.read(() => repository.replica.view.waiting().pending);
    const pending = await countPending();
    this.stillPending = Math.min(this.stillPending, pending);
    if (pending === this.stillPending) return;
    const remote = await shared.read(() => decidingRemoteOf(repository));
    if (remote === null) return;
    this.storageAskedMs = nowMs;
    const exchange = new ExchangeContext(context, repository, {
      shared,
      backOffAfterRefusedLogin: true,
    });
    const { shortfall } = await exchangeWithOne(exchange, remote, 'pull', 'bestEffort');
    if (shortfall === null) this.stillPending = Math.min(pending, await countPending());
    live.files.schedule();
  }

  /** Keeps a poller for each remote that needs one, and returns the other remotes. */
  private pollSome(remotes: readonly Remote[]): readonly Remote[] {
    const { live, pollers: before } = this;
    const { poll } = this.options;
    if (poll === undefined) return remotes;
    const { root } = live.repository.location;
    const polled = remotes.filter((remote) => endpointOrNull(remote, root)?.canFollow === false);
    this.pollers = polled.map(
      (remote) =>
        before.find((each) => isSame(each.remote, remote)) ?? new RemotePoller(live, remote, poll),
    );
    for (const poller of before) if (!this.pollers.includes(poller)) poller.stop();
    return remotes.filter((remote) => !polled.includes(remote));
  }

  /** Stops following removed remotes, and starts following new or changed ones. */
  private async followOnly(remotes: readonly Remote[]): Promise<void> {
    const { context, live, report, options } = this;
    const isPausedByCaller = (remote: Remote): boolean => options.isPaused?.(remote) === true;
    await this.restAnchors(remotes.filter((remote) => !isPausedByCaller(remote)));
    const isPaused = (remote: Remote): boolean =>
      isPausedByCaller(remote) || this.resting.some((anchor) => isSame(anchor.remote, remote));
    for (const [name, follower] of this.followers) {
      const isKept = remotes.some((remote) => isSame(remote, follower.remote));
      const isDue = context.clock.monotonicMs() >= (this.retryAtMs.get(follower) ?? Infinity);
      if (isKept && !isDue && !isPaused(follower.remote)) continue;
      this.followers.delete(name);
      this.failures.delete(name);
      follower.stop();
      if (isKept) this.paused.add(follower);
      // The follower may have stored something after the remote was removed.
      else await deleteRemoteState(live.repository.replica, name);
    }
    for (const remote of remotes) {
      if (this.followers.has(remote.name) || isPaused(remote)) continue;
      const follower = new RemoteFollower(context, live, remote, report, options);
      this.followers.set(remote.name, follower);
      this.running.push(this.runFollower(follower));
    }
  }

  private async restAnchors(remotes: readonly Remote[]): Promise<void> {
    const wasVouched = new Set(
      this.resting.flatMap(({ remote, through }) => (through ? remote.name : [])),
    );
    // A head start keeps a follower from starting, but stops none.
    this.resting = (await this.anchors.among(remotes)).filter(
      ({ remote, through }) => through !== null || !this.followers.has(remote.name),
    );
    for (const { remote, through } of this.resting) {
      if (through !== null && !wasVouched.has(remote.name))
        await this.report({ remote: remote.name, ...NO_CHANGES, error: null });
    }
  }

  private async runFollower(follower: RemoteFollower): Promise<void> {
    const { name } = follower.remote;
    try {
      await follower.run();
      if (!this.followers.has(name) && !this.paused.has(follower))
        await follower.reportProblem(REMOVED);
    } catch (error) {
      const failure = toWnError(error);
      this.failures.set(name, failure);
      if (this.allFailed) this.lastFailed.abort();
      // With a single remote, the command itself ends with this error.
      if (this.followers.size < 2 && this.allFailed) return;
      const { message, hint = say`see: ${wn('sync')}` } = failure;
      if (this.hasAlternative(name)) {
        this.retryAtMs.set(follower, this.context.clock.monotonicMs() + REFUSED_ANCHOR_PAUSE_MS);
        return follower.reportProblem(message, failure);
      }
      await follower.reportProblem(say`${message}; wn doesn’t try it again: ${hint}`, failure);
    }
  }

  /**
   * Stores the remotes' states for `wn status`. A failure only means that `wn status` knows less
   * for a while.
   */
  private async saveStates(): Promise<void> {
    for (const [name, follower] of this.followers) {
      const vouchedFor = this.resting.filter(({ through }) => through?.name === name);
      await follower.saveState(vouchedFor.map(({ remote }) => remote)).catch(rethrowIfBug);
    }
  }

  /** True for a learned remote, unless all of them have failed. */
  private hasAlternative(name: string): boolean {
    const learned = [...this.followers].flatMap(([each, { remote }]) =>
      remote.learned ? each : [],
    );
    const hasOther = this.resting.length > 0 || learned.some((each) => !this.failures.has(each));
    return learned.includes(name) && hasOther;
  }

  private checkFailures(): void {
    const [first] = this.failures.values();
    if (first === undefined) return;
    if (this.allFailed) throw first;
    const lost = [...this.failures.keys()].filter((name) => !this.hasAlternative(name));
    if (lost.length === 0) return;
    const count = `${lost.length} of ${this.followers.size} remotes`;
    const message = `${count} failed for good (${lost.join(', ')}); the others stayed connected`;
    throw new WnError('partly', message, { hint: say`to see why, run: ${wn('sync')}` });
  }
}

/** Each anchor before another has this long to connect and vouch, at the start and after a break. */
const HEAD_START_MS = 1_000;

export interface RestingAnchor {
  readonly remote: Remote;
  /** The remote that vouches for it. Null during the head start. */
  readonly through: Remote | null;
}

/**
 * Decides which anchors a process needn't follow. It always follows the nearest one. Each other
 * anchor rests while one before it vouches for it.
 */
class RestingAnchors {
  /** By address: since when nobody vouches for it. Missing while somebody does. */
  private readonly unvouchedSinceMs = new Map<string, number>();

  constructor(private readonly live: LiveWorkspace) {}

  /** Call this again at each new vouch, and soon while a head start runs. */
  async among(remotes: readonly Remote[]): Promise<readonly RestingAnchor[]> {
    const { live, unvouchedSinceMs } = this;
    const { replica } = live.repository;
    const anchors = anchorsAmong(replica.config, remotes);
    if (anchors.length < 2) return [];
    const url = await nearestAnchorUrl(replica);
    const ranked = anchors.toSorted(
      (a, b) => Number(b.remote.url === url) - Number(a.remote.url === url),
    );
    const nowMs = live.context.clock.monotonicMs();
    return ranked.flatMap(({ remote, device }, rank): readonly RestingAnchor[] => {
      const voucher = ranked
        .slice(0, rank)
        .find((other) => live.sessions.isVouchedBy(other.device, device));
      if (voucher !== undefined) {
        unvouchedSinceMs.delete(remote.url);
        return [{ remote, through: voucher.remote }];
      }
      const sinceMs = unvouchedSinceMs.get(remote.url) ?? nowMs;
      unvouchedSinceMs.set(remote.url, sinceMs);
      return nowMs - sinceMs < rank * HEAD_START_MS ? [{ remote, through: null }] : [];
    });
  }
}

function isSame(a: Remote, b: Remote): boolean {
  return a.name === b.name && a.url === b.url && a.servePath === b.servePath;
}
