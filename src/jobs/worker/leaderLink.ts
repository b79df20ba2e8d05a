/**
 * Keeps a worker connected to the anchor that leads its group, so that the anchor hands out the
 * jobs. If there is no such anchor, or it refuses, the worker follows the log and
 * chooses jobs by itself.
 */
import { withoutQuestions } from '../../app/workspace/context.js';
import { REDIAL_BACK_OFF } from '../../consensus/limits.js';
import { membersOf, storageOf } from '../../consensus/strong/configuration.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { Waiters, whenAborted } from '../../core/listeners.js';
import type { DeviceId } from '../../core/model/ids.js';
import { backOffMs, isOverloaded, isRetryable, sleep, waitAtMost } from '../../core/retry.js';
import type { Remote } from '../../repo/config/api.js';
import { connectToMember } from '../../app/group/callMember.js';
import { voterRemotes } from '../../app/group/contacts.js';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { endpointOrNull } from '../../app/remotes/endpoint.js';
import { logDebug } from '../../app/workspace/debugLog.js';
import { openLedger } from '../../app/workspace/ledger.js';
import { LeaderConnection } from './leaderConnection.js';

const CONNECT_MS = 5_000;
/** A worker that starts during an election waits this long for its end. */
const ELECTION_MS = 3_000;
/**
 * A worker waits this long for a new leader before it follows the log. Otherwise each election
 * would make a whole fleet fetch all that it has skipped.
 */
const PATIENCE_MS = 30_000;
/** The intervals at which a worker that follows the log looks for a leader. */
const LOOK_AGAIN_MS = 5_000;
const LOOK_AFTER_REFUSAL_MS = 300_000;

type Anchor = LeaderConnection['leader'];

export class LeaderLink {
  /** True while the worker leaves the choice of jobs to a leader, also between two connections. */
  isActive = false;
  /** The voters' devices, as last read from the ledger. */
  private voters: ReadonlySet<DeviceId> = new Set();
  private current: LeaderConnection | null = null;
  private lostMs = -Infinity;
  private failures = 0;
  /** True if anchors answered the last attempt, but none of them led. */
  private isElecting = false;
  private fault: WnError | null = null;
  private reconnect: () => void = () => undefined;
  private readonly waiters = new Waiters();

  constructor(
    private readonly live: LiveWorkspace,
    private readonly queue: string,
    /** Called when `isActive` or the connection has changed, and when the leader has sent news. */
    private readonly onNews: () => void,
  ) {}

  get connection(): LeaderConnection | null {
    return this.current?.isOpen === true ? this.current : null;
  }

  /** Resolves once it is known whether an anchor leads. The link ends with the live workspace. */
  async start(): Promise<void> {
    const { clock } = this.live.context;
    const untilMs = clock.monotonicMs() + ELECTION_MS;
    const task = this.live.start(() => this.connectIfLost());
    this.reconnect = () => task.schedule();
    this.live.signal.addEventListener('abort', () => this.current?.close());
    await task.drain();
    while (this.isElecting && clock.monotonicMs() < untilMs && !this.live.signal.aborted) {
      await sleep(clock, 2 * REDIAL_BACK_OFF.firstMs);
      await task.drain();
    }
  }

  /** True for a remote that the worker needn't follow now. */
  replaces(remote: Remote): boolean {
    const device = endpointOrNull(remote, this.live.repository.location.root)?.device;
    return this.isActive && device != null && this.voters.has(device);
  }

  /** Returns null if the link isn't active. Throws `no_quorum` if no leader answers in time. */
  async connected(timeoutMs: number): Promise<LeaderConnection | null> {
    if (this.isActive && this.connection === null && !this.live.signal.aborted)
      await waitAtMost(this.live.context.clock, timeoutMs, this.waiters.wait());
    if (!this.isActive || this.live.signal.aborted) return null;
    if (this.connection !== null) return this.connection;
    const why = this.fault?.message ?? 'no anchor leads';
    throw new WnError('no_quorum', `the consensus group can’t be reached: ${why}`);
  }

  /** Returns the time until the next attempt. */
  private async connectIfLost(): Promise<number | undefined> {
    if (this.connection !== null) return undefined;
    const { clock, rng } = this.live.context;
    const anchors = await this.anchors();
    const startMs = clock.monotonicMs();
    const [connection, faults] = await this.firstLeader(anchors);
    const isRefused = faults.some(
      (fault) => !isRetryable(fault) || fault.details['refusal'] === 'version',
    );
    this.isElecting = connection === null && !isRefused && faults.length < anchors.length;
    if (connection !== null) return void this.adopt(connection);
    this.fault = faults[0] ?? null;
    // A fleet that starts can keep its leader from answering in time. Following the log would make that worse.
    const isSlow = clock.monotonicMs() - startMs > CONNECT_MS / 2 || faults.some(isOverloaded);
    if (isSlow && !isRefused && this.lostMs === -Infinity) {
      this.lostMs = clock.monotonicMs();
      this.setActive(true);
    }
    const isPatient = clock.monotonicMs() < this.lostMs + PATIENCE_MS;
    if (anchors.length > 0 && !isRefused && isPatient)
      return backOffMs(REDIAL_BACK_OFF, ++this.failures, rng);
    if (this.isActive) this.setActive(false);
    // An anchor logs each refusal. If only a follower refused, a new leader comes sooner.
    return isRefused && faults.length === anchors.length ? LOOK_AFTER_REFUSAL_MS : LOOK_AGAIN_MS;
  }

  private adopt(connection: LeaderConnection): void {
    const { context, signal } = this.live;
    if (signal.aborted) return connection.close();
    logDebug(context, 'connection', () => `${connection.leader.remote.name} hands out the jobs`);
    [this.current, this.fault] = [connection, null];
    const sinceMs = context.clock.monotonicMs();
    connection.onNews = () => {
      this.onNews();
      if (connection.isOpen) return;
      this.lostMs = context.clock.monotonicMs();
      // Pauses if the anchor keeps hanging up at once.
      this.failures = this.lostMs - sinceMs > CONNECT_MS ? 0 : this.failures + 1;
      const pauseMs =
        this.failures === 0 ? 0 : backOffMs(REDIAL_BACK_OFF, this.failures, context.rng);
      void sleep(context.clock, pauseMs, signal).then(this.reconnect);
    };
    connection.ended.catch((error: unknown) => this.live.fail(error));
    this.setActive(true);
    if (!connection.isOpen) connection.onNews();
  }

  private setActive(isActive: boolean): void {
    this.isActive = isActive;
    this.waiters.wakeAll();
    this.onNews();
  }

  /** The voters at all their addresses. Empty unless all voters are anchors. */
  private async anchors(): Promise<readonly Anchor[]> {
    const { repository } = this.live;
    const { replica, location } = repository;
    const { configuration } = (await openLedger(replica)).state;
    const voters = [...configuration.voters, ...configuration.outgoing];
    const isMember = membersOf(configuration).some(({ device }) => device === replica.device);
    if (isMember || storageOf(configuration) !== null) return [];
    if (voters.some(({ address }) => address === '')) return [];
    this.voters = new Set(voters.map(({ device }) => device));
    const remotes = new Set([
      ...voterRemotes(repository, configuration),
      ...replica.config.remotes,
    ]);
    return [...remotes].flatMap((remote) => {
      const device = endpointOrNull(remote, location.root)?.device;
      return device != null && this.voters.has(device) ? [{ device, remote }] : [];
    });
  }

  /** Asks all anchors at once. Returns the first that leads, and otherwise the errors of all. */
  private async firstLeader(
    anchors: readonly Anchor[],
  ): Promise<[LeaderConnection | null, WnError[]]> {
    const faults: WnError[] = [];
    let first: LeaderConnection | null = null;
    const attempts = anchors.map(async (anchor) => {
      const connection = await this.dial(anchor).catch(rethrowIfBug);
      if (connection instanceof WnError) faults.push(connection);
      else if (connection.files !== null && first === null) return void (first = connection);
      else connection.close();
      throw new WnError('no_quorum', 'this anchor doesn’t lead');
    });
    await Promise.any(attempts).catch(({ errors }: AggregateError) => errors.forEach(rethrowIfBug));
    return [first, faults];
  }

  private async dial(anchor: Anchor): Promise<LeaderConnection> {
    const { context, repository, signal } = this.live;
    const member = { address: anchor.remote.url, device: anchor.device };
    const options = { connectMs: CONNECT_MS, signal: AbortSignal.any([signal]) };
    const unattended = withoutQuestions(context);
    const channel = await connectToMember(unattended, repository.replica, member, 'jobs', options);
    const connection = new LeaderConnection(channel, context.clock, anchor, this.queue);
    const forgetSignal = whenAborted(signal, () => connection.close());
    if (connection.isOpen) await new Promise<void>((resolve) => (connection.onNews = resolve));
    forgetSignal();
    return connection;
  }
}
