/**
 * Keeps one connection to each other device of a workspace. Both devices dial, because often only
 * one of them can reach the other. The connection is a link, also with an anchor. It
 * carries the session that follows and any others that either side opens.
 */
import type { WnError } from '../../core/errors.js';
import { SYNC_ADMISSION_MS } from '../../core/limits.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { SecureChannel } from '../../core/ports.js';
import { backOffMs, type BackOff } from '../../core/retry.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import type { Connection } from '../../node/net/connection.js';
import { Multiplexer } from '../../node/net/multiplexer.js';
import { greetForPurpose } from '../../sync/handover.js';
import { otherWritersWithRights } from '../../sync/lan/announcement.js';
import type { WayName } from '../live/followSessions.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import { logDebug } from '../workspace/debugLog.js';
import { rethrowIfBug } from '../workspace/failure.js';
import type { PeerTable } from './peers.js';
import type { DialledConnection, Ways } from './ways/way.js';

const REDIAL: BackOff = { firstMs: 500, maxMs: 20_000 };
/** For devices that have another session, or weren't seen lately. They dial when they start. */
const REDIAL_ABSENT: BackOff = { firstMs: 1_000, maxMs: 600_000 };
const LATELY_MS = 3_600_000;
/** A connection that lasted this long has worked, so the next dial follows without a pause. */
const STEADY_MS = 10_000;
/** A hole punch through random ports takes up to 20 s, and may have to wait for another. */
const DIAL_MS = 45_000;
/** A workspace can have thousands of members. The others still get changes if they dial. */
const DIALLED_DEVICES_MAX = 32;
/** A device may have several copies, but mustn't use up this one's memory. */
const LINKS_PER_DEVICE_MAX = 8;

export interface LinkHost {
  readonly live: LiveWorkspace;
  readonly peers: PeerTable;
  /** Runs the session that the peer has begun, and closes the channel. Never rejects. */
  answer(channel: SecureChannel, way: WayName): Promise<void>;
  /** Follows the peer until the session ends. Returns why it did, or null if a side left. */
  follow(channel: SecureChannel, way: WayName): Promise<WnError | null>;
}

interface Link {
  readonly device: DeviceId;
  readonly way: WayName;
  readonly isDialled: boolean;
  readonly multiplexer: Multiplexer;
}

interface DeviceDialler {
  readonly wakeUp: WakeableSleep;
  failures: number;
  /** True while another connection to the device makes dialling needless. */
  isResting: boolean;
  /** True after the device has refused a link, as earlier versions do. */
  takesNoLinks: boolean;
  /** True during the pause after a failure. */
  isPausing?: boolean;
  /** Set while the follower of a remote waits for the outcome. */
  nextEnd?: Promise<WnError | null> | undefined;
  noteEnd?: (error: WnError | null) => void;
}

export class PeerLinks {
  private readonly links = new Set<Link>();
  private readonly diallers = new Map<DeviceId, DeviceDialler>();
  private readonly running = new Set<Promise<unknown>>();
  private ways: Ways | null = null;
  private members: ReadonlySet<DeviceId> = new Set();

  constructor(private readonly host: LinkHost) {}

  /** Dials the members, and new ones as they appear, until the workspace closes. */
  async start(ways: Ways): Promise<void> {
    const { live } = this.host;
    const { replica } = live.repository;
    this.ways = ways;
    live.sessions.listen(({ device }) => this.review(device));
    live.signal.addEventListener('abort', () => {
      this.wake();
      for (const { multiplexer } of this.links) multiplexer.close();
    });
    // Before the followers of remotes start, which would otherwise dial for themselves.
    this.dialMembers(ways, await live.read(() => otherWritersWithRights(replica)));
    live.start(async () => {
      for await (const members of live.changes(() => otherWritersWithRights(replica)))
        this.dialMembers(ways, members);
    });
  }

  private dialMembers(ways: Ways, members: readonly DeviceId[]): void {
    const { peers } = this.host;
    this.members = new Set(members);
    peers.keepOnly(this.members);
    const seenMs = (device: DeviceId): number => peers.lastSeenMs(device) ?? 0;
    const latest = members.toSorted((a, b) => seenMs(a) - seenMs(b)).slice(-DIALLED_DEVICES_MAX);
    for (const device of latest)
      if (!this.diallers.has(device)) this.track(this.keepDialling(ways, device));
  }

  /** Waits for the connections to end, after the workspace has begun to close. */
  async ended(): Promise<void> {
    while (this.running.size > 0) await Promise.all(this.running);
  }

  /** Dials at once whoever isn't connected. */
  wake(only?: DeviceId): void {
    for (const [device, dialler] of this.diallers) {
      if (only !== undefined && device !== only) continue;
      dialler.failures = 0;
      dialler.wakeUp.ring();
    }
  }

  /** After sleep or a change of network, a link may be dead without either side knowing it. */
  probe(): void {
    for (const { multiplexer } of this.links) multiplexer.probe();
    this.wake();
  }

  get devices(): readonly DeviceId[] {
    return [...new Set([...this.links].map(({ device }) => device))];
  }

  rttMs(device: DeviceId): number | null {
    return this.linksTo(device).at(-1)?.multiplexer.rttMs ?? null;
  }

  /** Opens one more channel to a device. Null if it isn't linked. Throws `unreachable`. */
  open(device: DeviceId): Connection | null {
    return this.linksTo(device).at(-1)?.multiplexer.open() ?? null;
  }

  /**
   * Dials a device now unless it is connected, and resolves with the reason of the next failed
   * attempt. Returns null for a device that isn't dialled from here.
   */
  connect(device: DeviceId): Promise<WnError | null> | null {
    const dialler = this.diallers.get(device);
    if (dialler === undefined) return null;
    if (dialler.isPausing) dialler.wakeUp.ring();
    return (dialler.nextEnd ??= new Promise((resolve) => (dialler.noteEnd = resolve)));
  }

  /** Serves a link that an admitted device has dialled, until it ends. */
  async accept(channel: SecureChannel, way: WayName): Promise<void> {
    const { peer: device } = channel;
    if (device === null || this.host.live.signal.aborted) return;
    const others = this.linksTo(device);
    if (others.length >= LINKS_PER_DEVICE_MAX) others[0]?.multiplexer.close();
    // A device that dials again may have lost the link that this side still has.
    for (const { multiplexer } of others) multiplexer.probe();
    const ended = new AbortController();
    if (way === 'relay') this.track(this.replaceRelay(device, ended.signal));
    const link = this.addLink(channel, device, way, false);
    const error = await this.runLink(link).finally(() => ended.abort());
    this.host.peers.noteFailure(device, error);
  }

  /** The caller tries for a direct link too, but may be the only one whose router has opened a port. */
  private async replaceRelay(device: DeviceId, signal: AbortSignal): Promise<void> {
    const direct = await this.ways?.findDirect(device, signal);
    if (direct) await this.use(direct, device, { takesNoLinks: false }).catch(rethrowIfBug);
  }

  private async keepDialling(ways: Ways, device: DeviceId): Promise<void> {
    const { live, peers } = this.host;
    const { clock, rng } = live.context;
    const dialler: DeviceDialler = {
      wakeUp: new WakeableSleep(clock),
      failures: 0,
      isResting: false,
      takesNoLinks: false,
    };
    this.diallers.set(device, dialler);
    peers.noteDialled(device);
    while (!live.signal.aborted && this.members.has(device)) {
      const hasSession = (): boolean => live.sessions.of(device).length > 0;
      dialler.isResting = this.linksTo(device).length > 0 || (dialler.takesNoLinks && hasSession());
      if (dialler.isResting) {
        await dialler.wakeUp.sleep(REDIAL_ABSENT.maxMs);
        dialler.takesNoLinks &&= hasSession();
        continue;
      }
      const seenMs = peers.lastSeenMs(device);
      const tookLinks = !dialler.takesNoLinks;
      const error = await this.dial(ways, device, dialler).catch(rethrowIfBug);
      if (live.signal.aborted) break;
      if (tookLinks && dialler.takesNoLinks) continue;
      dialler.takesNoLinks = false;
      peers.noteFailure(device, error);
      logDebug(live.context, 'connection', () => `to ${device}: ${error?.message ?? 'closed'}`);
      const isAbsent = clock.wallMs() - (peers.lastSeenMs(device) ?? 0) > LATELY_MS;
      // A lost connection is a problem only if the next attempt fails.
      if (peers.lastSeenMs(device) === seenMs) {
        dialler.noteEnd?.(error);
        dialler.nextEnd = undefined;
      }
      dialler.failures += 1;
      dialler.isPausing = true;
      await dialler.wakeUp.sleep(
        backOffMs(isAbsent || hasSession() ? REDIAL_ABSENT : REDIAL, dialler.failures, rng),
      );
      dialler.isPausing = false;
    }
    dialler.noteEnd?.(null);
    this.diallers.delete(device);
  }

  /** Returns when the connection has ended, with the reason. */
  private async dial(
    ways: Ways,
    device: DeviceId,
    dialler: DeviceDialler,
  ): Promise<WnError | null> {
    const { context, signal } = this.host.live;
    const giveUp = new AbortController();
    const abort = (): void => giveUp.abort();
    signal.addEventListener('abort', abort);
    const cancel = context.clock.after(DIAL_MS, abort);
    try {
      const dialled = await ways.dial(device, giveUp.signal).finally(cancel);
      const sinceMs = context.clock.monotonicMs();
      const error = await this.use(dialled, device, dialler);
      if (context.clock.monotonicMs() - sinceMs > STEADY_MS) dialler.failures = 0;
      return error;
    } finally {
      signal.removeEventListener('abort', abort);
    }
  }

  private async use(
    { connection, way, better }: DialledConnection,
    device: DeviceId,
    dialler: Pick<DeviceDialler, 'takesNoLinks'>,
  ): Promise<WnError | null> {
    const { live } = this.host;
    void better?.then(
      (next) => next && this.track(this.use(next, device, dialler).catch(rethrowIfBug)),
    );
    try {
      if (live.signal.aborted) return null;
      if (dialler.takesNoLinks) return await this.host.follow(connection.channel, way);
      const { channel } = await live.read(() =>
        greetForPurpose('link', live.shared.store(), connection.channel, live.context, {
          timeoutMs: SYNC_ADMISSION_MS,
          expected: device,
        }),
      );
      const link = this.addLink(channel, device, way, true);
      const following = this.host
        .follow(link.multiplexer.open().channel, way)
        .finally(() => link.multiplexer.close());
      const [linkError, sessionError] = await Promise.all([this.runLink(link), following]);
      return linkError ?? sessionError;
    } catch (error) {
      if (rethrowIfBug(error).details['refusal'] === 'version') dialler.takesNoLinks = true;
      throw error;
    } finally {
      connection.channel.close().catch(() => undefined);
    }
  }

  private addLink(
    channel: SecureChannel,
    device: DeviceId,
    way: WayName,
    isDialled: boolean,
  ): Link {
    const { host } = this;
    const multiplexer = new Multiplexer(channel, isDialled, host.live.context.clock, (opened) =>
      this.track(host.answer(opened, way)),
    );
    const link = { device, way, isDialled, multiplexer };
    this.links.add(link);
    return link;
  }

  private async runLink(link: Link): Promise<WnError | null> {
    try {
      return await link.multiplexer.run();
    } finally {
      this.links.delete(link);
      this.review(link.device);
    }
  }

  /** Dials a device whose last connection has ended, or closes links to it that aren't needed. */
  private review(device: DeviceId): void {
    const { live } = this.host;
    const [sessions, links] = [live.sessions.of(device), this.linksTo(device)];
    const dialler = this.diallers.get(device);
    if (dialler?.isResting && links.length === 0) dialler.wakeUp.ring();
    // Each side closes only what it has dialled, and both prefer the same link: a direct one, else
    // the one that the smaller key has dialled. The session on that link must have begun.
    const yields = device < live.repository.replica.device;
    for (const link of links.filter(({ isDialled }) => isDialled)) {
      const isRelayed = link.way === 'relay';
      const isSpare = sessions.some(({ way, isDialled, isLinked }) => {
        const isEqual = (way === 'relay') === isRelayed;
        return isLinked && (isEqual ? yields && !isDialled : isRelayed);
      });
      if (isSpare) link.multiplexer.close();
    }
  }

  private linksTo(device: DeviceId): readonly Link[] {
    return [...this.links].filter((link) => link.device === device);
  }

  private track(work: Promise<unknown>): void {
    const tracked = work
      .catch((error: unknown) => this.host.live.fail(error))
      .finally(() => this.running.delete(tracked));
    this.running.add(tracked);
  }
}
