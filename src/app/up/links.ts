/**
 * Keeps one connection to each device that the `LinkPlan` chooses, and to those that call. The
 * connection is a link, also with an anchor. It carries the session that follows and any others
 * that either side opens.
 */
import { BackgroundTask } from '../../core/backgroundTask.js';
import { rethrowIfBug, type WnError } from '../../core/errors.js';
import { SYNC_ADMISSION_MS } from '../../core/limits.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { SecureChannel } from '../../core/ports.js';
import { backOffMs } from '../../core/retry.js';
import { WakeableSleep } from '../../core/wakeUp.js';
import type { Connection } from '../../node/net/connection.js';
import { Multiplexer } from '../../node/net/multiplexer.js';
import { serveLink } from '../../node/net/serveLink.js';
import { greetForPurpose } from '../../sync/handover.js';
import { sendErrorAndClose } from '../../sync/session/readHello.js';
import { refusalError } from '../../sync/session/refusal.js';
import type { WayName } from '../live/followSessions.js';
import type { LiveWorkspace } from '../live/liveWorkspace.js';
import { logDebug } from '../workspace/debugLog.js';
import { GroupView } from './mesh/groupView.js';
import { LATELY_MS, LinkPlan, REDIAL, REDIAL_ABSENT } from './mesh/linkPlan.js';
import { LINK_FLAGS } from './mesh/rings.js';
import type { PeerTable } from './peers.js';
import type { DialledConnection } from './ways/way.js';
import type { Ways } from './ways/ways.js';

/** A connection that lasted this long has worked, so the next dial follows without a pause. */
const STEADY_MS = 10_000;
/** A hole punch through random ports takes up to 20 s, and may have to wait for another. */
const DIAL_MS = 45_000;
/** Further callers are refused, and try another device. Only a remote of many gets near this. */
export const LINKED_DEVICES_MAX = 128;
/** Announcements come one by one. Waiting for more avoids links that would soon be closed. */
const ANNOUNCEMENTS_MS = 250;
/** A link that nobody wants stays while a command uses it, and is looked at again after this time. */
const BUSY_LINK_MS = 5_000;
/** A device may have several copies, but mustn't use up this one's memory. */
const LINKS_PER_DEVICE_MAX = 8;

export interface LinkHost {
  readonly live: LiveWorkspace;
  readonly peers: PeerTable;
  /** Called when a link begins or ends, and when a device comes or goes in the local network. */
  changed(): void;
  /** Runs the session that the peer has begun, and closes the channel. Never rejects. */
  answer(channel: SecureChannel, way: WayName): Promise<void>;
  /** Follows the peer until the session ends. Returns why it did, or null if a side left. */
  follow(channel: SecureChannel, way: WayName): Promise<WnError | null>;
}

interface Link {
  readonly device: DeviceId;
  readonly way: WayName;
  readonly isDialled: boolean;
  /** True if it was dialled for the peer's sake, in place of the peer's link through a relay. */
  readonly replacesRelay: boolean;
  readonly multiplexer: Multiplexer;
}

interface DeviceDialler {
  readonly wakeUp: WakeableSleep;
  failures: number;
  /** True while another connection to the device makes dialling needless. */
  isResting: boolean;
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
  private readonly group: GroupView;
  private readonly plan: LinkPlan;
  private readonly planning: BackgroundTask;
  /** The device that each running follower of a remote has asked for. */
  private readonly followers = new Map<AbortSignal, DeviceId>();
  private ownFlags = 0;

  constructor(private readonly host: LinkHost) {
    const { live, peers } = host;
    const { clock, rng } = live.context;
    const mayReach = (device: DeviceId): boolean => this.ways?.mayReach(device) === true;
    this.group = new GroupView(live, (device) => peers.lastSeenMs(device));
    this.plan = new LinkPlan({ self: live.repository.replica.device, clock, rng, mayReach });
    const followPlan = (): Promise<void> => Promise.resolve(this.followPlan());
    this.planning = new BackgroundTask(clock, followPlan, (bug) => live.fail(bug));
  }

  /** Dials the chosen members, and others as they appear, until the workspace closes. */
  async start(ways: Ways): Promise<void> {
    const { live, peers } = this.host;
    this.ways = ways;
    live.sessions.listen(({ device }) => this.review(device));
    live.signal.addEventListener('abort', () => {
      this.wake();
      for (const { multiplexer } of this.links) multiplexer.close();
    });
    // Before the followers of remotes start, which would otherwise dial for themselves.
    await this.group.watch(() => {
      const devices = this.group.members.map(({ device }) => device);
      peers.keepOnly(new Set(devices));
      this.plan.setMembers(this.group.members);
      ways.setMembers(devices);
      // A caller may have become known as a member only through its own session.
      for (const device of this.devices) this.notePresence(device);
      this.followPlan();
    });
  }

  /** Waits for the connections to end, after the workspace has begun to close. */
  async ended(): Promise<void> {
    await this.planning.stop();
    while (this.running.size > 0) await Promise.all(this.running);
  }

  /** Dials at once whoever is wanted and isn't connected. */
  wake(): void {
    this.plan.forgetFailures();
    this.planning.schedule();
    for (const dialler of this.diallers.values()) wakeDialler(dialler);
  }

  noteAnnounced(device: DeviceId, networks: readonly string[]): void {
    this.plan.noteAnnounced(device, networks);
    this.planning.schedule(ANNOUNCEMENTS_MS);
    this.host.changed();
    const dialler = this.diallers.get(device);
    if (dialler !== undefined && networks.length > 0) wakeDialler(dialler);
  }

  nearby(): readonly DeviceId[] {
    return this.plan.nearby();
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
   * attempt. Returns null for a device that isn't dialled from here. An anchor is dialled only
   * after this call, and until `stopped` is aborted.
   */
  connect(device: DeviceId, stopped: AbortSignal): Promise<WnError | null> | null {
    if (stopped.aborted) return null;
    if (!this.followers.has(stopped)) {
      stopped.addEventListener('abort', () => {
        this.followers.delete(stopped);
        this.planning.schedule();
      });
    }
    this.followers.set(stopped, device);
    this.followPlan();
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
    if (others.length === 0 && this.devices.length >= LINKED_DEVICES_MAX)
      return this.refuse(channel);
    if (others.length >= LINKS_PER_DEVICE_MAX) others[0]?.multiplexer.close();
    // A device that dials again may have lost the link that this side still has.
    for (const { multiplexer } of others) multiplexer.probe();
    const ended = new AbortController();
    if (way === 'relay') this.track(this.replaceRelay(device, ended.signal));
    const link = this.addLink(channel, { device, way, isDialled: false, replacesRelay: false });
    const error = await this.runLink(link).finally(() => ended.abort());
    this.host.peers.noteFailure(device, error);
  }

  /** The greetings are over, so the refusal goes into the caller's first session. */
  private async refuse(channel: SecureChannel): Promise<void> {
    const { clock } = this.host.live.context;
    const why = refusalError('later', `it has links to ${LINKED_DEVICES_MAX} devices already`);
    const cancel = clock.after(SYNC_ADMISSION_MS, () => void channel.close());
    await serveLink(channel, clock, (opened) => sendErrorAndClose(opened, why)).finally(cancel);
  }

  /** Dials the devices that the plan wants, and closes the links that neither side wants. */
  private followPlan(): void {
    const { ways, plan } = this;
    if (ways === null || this.host.live.signal.aborted) return;
    const needs = this.group.needs(ways, new Set(this.followers.values()));
    const { wanted, againMs } = plan.update(needs);
    this.ownFlags = needs.flags;
    this.planning.schedule(againMs);
    for (const [device, dialler] of this.diallers)
      if (!wanted.has(device) && (dialler.isResting || dialler.isPausing)) dialler.wakeUp.ring();
    for (const device of wanted)
      if (!this.diallers.has(device)) this.track(this.keepDialling(ways, device));
    for (const link of this.links) {
      this.sendFlags(link);
      const { multiplexer, device, isDialled, replacesRelay } = link;
      // The peer's flags may not be here yet. It dials again if it misses the link.
      const peerFlags = multiplexer.peerFlags ?? (replacesRelay ? LINK_FLAGS.wantsLink : 0);
      if (!isDialled || plan.keeps(device) || (peerFlags & LINK_FLAGS.wantsLink) !== 0) continue;
      if (multiplexer.openChannels > 1) this.planning.schedule(BUSY_LINK_MS);
      else multiplexer.close();
    }
  }

  private sendFlags({ device, multiplexer }: Link): void {
    multiplexer.sendFlags(this.ownFlags | (this.plan.keeps(device) ? LINK_FLAGS.wantsLink : 0));
  }

  /** The caller tries for a direct link too, but may be the only one whose router has opened a port. */
  private async replaceRelay(device: DeviceId, signal: AbortSignal): Promise<void> {
    const direct = await this.ways?.findDirect(device, signal);
    if (direct) await this.use(direct, device, true).catch(rethrowIfBug);
  }

  private async keepDialling(ways: Ways, device: DeviceId): Promise<void> {
    const { live, peers } = this.host;
    const { clock, rng } = live.context;
    const dialler: DeviceDialler = {
      wakeUp: new WakeableSleep(clock),
      failures: 0,
      isResting: false,
    };
    this.diallers.set(device, dialler);
    if (this.plan.isWorthListing(device)) peers.noteDialled(device);
    while (!live.signal.aborted && this.plan.wants(device)) {
      const hasSession = (): boolean => live.sessions.of(device).length > 0;
      dialler.isResting = this.linksTo(device).length > 0;
      if (dialler.isResting) {
        await dialler.wakeUp.sleep(REDIAL_ABSENT.maxMs);
        continue;
      }
      const seenMs = peers.lastSeenMs(device);
      const error = await this.dial(ways, device, dialler).catch(rethrowIfBug);
      if (live.signal.aborted) break;
      peers.noteFailure(device, error);
      logDebug(live.context, 'connection', () => `to ${device}: ${error?.message ?? 'closed'}`);
      const isAbsent = clock.wallMs() - (peers.lastSeenMs(device) ?? 0) > LATELY_MS;
      // A lost connection is a problem only if the next attempt fails.
      if (peers.lastSeenMs(device) === seenMs) {
        dialler.noteEnd?.(error);
        dialler.nextEnd = undefined;
        this.plan.noteFailure(device);
        this.followPlan();
      }
      if (!this.plan.wants(device)) break;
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
      const error = await this.use(dialled, device, false);
      if (context.clock.monotonicMs() - sinceMs > STEADY_MS) dialler.failures = 0;
      return error;
    } finally {
      signal.removeEventListener('abort', abort);
    }
  }

  private async use(
    { connection, way, better }: DialledConnection,
    device: DeviceId,
    replacesRelay: boolean,
  ): Promise<WnError | null> {
    const { live } = this.host;
    void better?.then(
      (next) => next && this.track(this.use(next, device, replacesRelay).catch(rethrowIfBug)),
    );
    try {
      if (live.signal.aborted) return null;
      const { channel } = await live.read(() =>
        greetForPurpose('link', live.shared.store(), connection.channel, live.context, {
          timeoutMs: SYNC_ADMISSION_MS,
          expected: device,
        }),
      );
      const link = this.addLink(channel, { device, way, isDialled: true, replacesRelay });
      const following = this.host
        .follow(link.multiplexer.open().channel, way)
        .finally(() => link.multiplexer.close());
      const [linkError, sessionError] = await Promise.all([this.runLink(link), following]);
      return linkError ?? sessionError;
    } finally {
      connection.channel.close().catch(() => undefined);
    }
  }

  private addLink(channel: SecureChannel, about: Omit<Link, 'multiplexer'>): Link {
    const { host } = this;
    const { device, way, isDialled } = about;
    const multiplexer = new Multiplexer(channel, isDialled, host.live.context.clock, (opened) =>
      this.track(host.answer(opened, way)),
    );
    const link = { ...about, multiplexer };
    this.links.add(link);
    this.sendFlags(link);
    multiplexer.onPeerFlags = () => {
      this.notePresence(device);
      this.planning.schedule();
    };
    host.changed();
    return link;
  }

  private async runLink(link: Link): Promise<WnError | null> {
    try {
      return await link.multiplexer.run();
    } finally {
      this.links.delete(link);
      this.review(link.device);
      this.host.changed();
    }
  }

  /** Dials a device whose last connection has ended, or closes links to it that aren't needed. */
  private review(device: DeviceId): void {
    const { live } = this.host;
    const [sessions, links] = [live.sessions.of(device), this.linksTo(device)];
    const dialler = this.diallers.get(device);
    this.notePresence(device);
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

  /** A peer sends its flags first, so they are known once a session has begun. */
  private notePresence(device: DeviceId): void {
    const sessions = this.host.live.sessions.of(device);
    if (sessions.length === 0) {
      this.plan.noteUnlinked(device);
      return this.planning.schedule();
    }
    const links = this.linksTo(device);
    // The session ends just after its link, whose flags must stay until then.
    if (links.length === 0 && sessions.every(({ isLinked }) => isLinked)) return;
    const flags = links.reduce((all, { multiplexer }) => all | (multiplexer.peerFlags ?? 0), 0);
    const isFar = sessions.some(({ way }) => way === 'dht' || way === 'relay');
    if (this.plan.noteLinked(device, { flags, isFar })) this.planning.schedule();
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

function wakeDialler(dialler: DeviceDialler): void {
  dialler.failures = 0;
  dialler.wakeUp.ring();
}
