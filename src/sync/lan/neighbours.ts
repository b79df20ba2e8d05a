/**
 * The members that announce themselves in the local networks, for a process that keeps running. One
 * search serves all of them, and each announcement is identified once. Devices announce themselves
 * when they start, so the search only has to ask again to learn who has left.
 */
import { BackgroundTask } from '../../core/backgroundTask.js';
import { rethrowIfBug, type WnError } from '../../core/errors.js';
import { LAN_SEARCH_MS_MAX } from '../../core/limits.js';
import { onAbort, Waiters } from '../../core/listeners.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { LocalNetwork, ReceivedAnnouncement } from '../../core/lanPorts.js';
import type { Clock, Rng } from '../../core/ports.js';
import { randomBelow, sleep } from '../../core/retry.js';
import { identifyAnnouncer } from './announcement.js';
import type { LanEndpoint } from './browse.js';

/** Announcements of this workspace that are kept. Those of outsiders never are. */
export const NEIGHBOUR_ANNOUNCEMENTS_MAX = 2_048;
/** Anybody can repeat an announcement from further addresses. */
export const ADDRESSES_PER_ANNOUNCEMENT_MAX = 8;
/** Everybody hears the answers, so a device asks only if nobody else has for this long. */
const QUIET_MS = 120_000;
const RETRY_MS = 20_000;

export interface NeighbourhoodHost {
  readonly network: () => Promise<LocalNetwork>;
  readonly clock: Clock;
  readonly rng: Rng;
  /** The result of `deriveLanKey`. */
  readonly key: Uint8Array;
  /** Called for a new announcement or address of a member, and when one has ended. */
  readonly changed: (device: DeviceId, networks: readonly string[]) => void;
  readonly failed: (bug: unknown) => void;
}

interface Heard {
  /** Null until the sender is known as a member. */
  device: DeviceId | null;
  /** By host, with the monotonic time at which it was last heard. */
  readonly sightings: Map<string, ReceivedAnnouncement & { readonly heardMs: number }>;
}

export class Neighbourhood {
  /** Why the last search couldn't begin. */
  error: WnError | null = null;
  private readonly heard = new Map<string, Heard>();
  private readonly waiters = new Waiters();
  private readonly asking: BackgroundTask;
  private readonly closing = new AbortController();
  private members: readonly DeviceId[] = [];
  private stopListening = (): void => undefined;
  private mustAsk = true;
  private isAsking = true;

  constructor(private readonly host: NeighbourhoodHost) {
    this.asking = new BackgroundTask(host.clock, () => this.ask(), host.failed);
  }

  /** The first call begins the search. */
  setMembers(members: readonly DeviceId[]): void {
    const before = new Set(this.members);
    const added = members.filter((device) => !before.has(device));
    this.members = members;
    if (this.mustAsk) this.asking.schedule();
    for (const heard of added.length > 0 ? this.heard.values() : []) {
      const [sighting] = heard.sightings.values();
      const sender = heard.device ?? identifyAnnouncer(this.host.key, added, sighting!);
      if (typeof sender !== 'string' && sender.who === 'member') heard.device = sender.device;
      if (heard.device !== null && !before.has(heard.device)) this.report(heard.device);
    }
  }

  /** Call this after sleep or a change of network. */
  askAgain(): void {
    this.mustAsk = true;
    this.asking.schedule();
  }

  /** The newest announcement first. While answers may still come, waits for one. */
  async endpointsOf(device: DeviceId, signal: AbortSignal): Promise<readonly LanEndpoint[]> {
    const isOver = (): boolean =>
      signal.aborted || !(this.isAsking || this.mustAsk) || this.sightingsOf(device).length > 0;
    const forget = onAbort(signal, () => this.waiters.wakeAll());
    while (!isOver()) await this.waiters.wait();
    forget();
    return this.sightingsOf(device).map(({ host, port }) => ({ host, port }));
  }

  async close(): Promise<void> {
    this.closing.abort();
    await this.asking.stop();
    this.stopListening();
    this.mustAsk = false;
    this.endAsking();
  }

  private async ask(): Promise<number> {
    const { clock, rng } = this.host;
    const askedMs = clock.monotonicMs();
    const times = [...this.heard.values()].flatMap(({ sightings }) =>
      [...sightings.values()].map(({ heardMs }) => heardMs),
    );
    const isFresh = times.length > 0 && times.every((heardMs) => askedMs - heardMs < QUIET_MS);
    if (this.mustAsk || this.error !== null || !isFresh) {
      [this.mustAsk, this.isAsking] = [false, true];
      this.error = await this.listen().then(() => null, rethrowIfBug);
      if (this.error === null) await sleep(clock, LAN_SEARCH_MS_MAX, this.closing.signal);
      if (!this.closing.signal.aborted) this.forgetSilent(askedMs);
      this.endAsking();
    }
    return this.error === null ? QUIET_MS + randomBelow(rng, QUIET_MS) : RETRY_MS;
  }

  private async listen(): Promise<void> {
    this.stopListening();
    this.stopListening = () => undefined;
    const network = await this.host.network();
    this.stopListening = await network.browse((sighting) => this.hear(sighting));
  }

  private hear(sighting: ReceivedAnnouncement): void {
    const { key, clock } = this.host;
    const name = `${sighting.instance} ${sighting.port} ${sighting.tag}`;
    let heard = this.heard.get(name);
    if (heard === undefined) {
      if (this.heard.size >= NEIGHBOUR_ANNOUNCEMENTS_MAX) return;
      const sender = identifyAnnouncer(key, this.members, sighting);
      if (sender.who === 'stranger') return;
      heard = { device: sender.who === 'member' ? sender.device : null, sightings: new Map() };
      this.heard.set(name, heard);
    }
    const isNew = !heard.sightings.has(sighting.host);
    if (isNew && heard.sightings.size >= ADDRESSES_PER_ANNOUNCEMENT_MAX) return;
    heard.sightings.set(sighting.host, { ...sighting, heardMs: clock.monotonicMs() });
    if (isNew && heard.device !== null) this.report(heard.device);
  }

  private forgetSilent(askedMs: number): void {
    const changed = new Set<DeviceId>();
    for (const [name, { device, sightings }] of this.heard) {
      for (const [host, { heardMs }] of sightings) {
        if (heardMs >= askedMs) continue;
        sightings.delete(host);
        if (device !== null) changed.add(device);
      }
      if (sightings.size === 0) this.heard.delete(name);
    }
    for (const device of changed) this.report(device);
  }

  private sightingsOf(device: DeviceId): readonly ReceivedAnnouncement[] {
    return [...this.heard.values()]
      .filter((heard) => heard.device === device)
      .reverse()
      .flatMap(({ sightings }) => [...sightings.values()]);
  }

  private report(device: DeviceId): void {
    const networks = this.sightingsOf(device).map(({ network = '' }) => network);
    this.host.changed(device, [...new Set(networks)]);
    this.waiters.wakeAll();
  }

  private endAsking(): void {
    this.isAsking = false;
    this.waiters.wakeAll();
  }
}
