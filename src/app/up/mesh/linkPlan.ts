/**
 * Tracks which members are present, and says whom to dial. Announcements and callers show who is
 * present at no cost. The DHT and a relay answer only for one member at a time, so the plan also
 * tries absent members, at a rate that doesn't depend on their number.
 */
import type { DeviceId } from '../../../core/model/ids.js';
import type { Clock, Rng } from '../../../core/ports.js';
import { backOffMs, type BackOff } from '../../../core/retry.js';
import { chooseLinks, FULLY_LINKED_MAX, ringsAfter, type RingMember } from './rings.js';

export const REDIAL: BackOff = { firstMs: 500, maxMs: 20_000 };
/** For devices that have another session, or weren't seen lately. They dial when they start. */
export const REDIAL_ABSENT: BackOff = { firstMs: 1_000, maxMs: 600_000 };
export const LATELY_MS = 3_600_000;

/** The members that were active last are tried without a known way, so that status can say why. */
const RECENT_MEMBERS = 32;
const SEARCHES_AT_ONCE_MAX = 8;
/** The time between two searches. A device without any link is in a hurry, but only once. */
const SEARCH_GAP_MS = { firstAlone: 100, first: 1_000, again: 10_000 };
/** After a quiet time, the searches of this period may begin at once. */
const SEARCH_BURST_MS = 10_000;
/** A link stays this long after another was chosen in its place, so that the other is up first. */
const LINGER_MS = 5_000;

export interface PlannedMember {
  readonly device: DeviceId;
  /** By the wall clock, when it last wrote or was last seen. */
  readonly activeMs: number;
  /** A CI job is gone soon after it has written, so nobody searches for it. */
  readonly isRunner: boolean;
}

export interface LinkPlanHost {
  readonly self: DeviceId;
  readonly clock: Clock;
  readonly rng: Rng;
  /** False if no way could find the device. */
  mayReach(device: DeviceId): boolean;
}

export interface LinkNeeds {
  /** This device's `LINK_FLAGS`. */
  readonly flags: number;
  /** Dialled whether they are present or not: remotes, and a copy that decides. */
  readonly required: readonly DeviceId[];
  /** Never dialled: anchors that this device doesn't follow now. */
  readonly unwanted: readonly DeviceId[];
  /** The devices that vote, which may include this one. */
  readonly voters: readonly DeviceId[];
  readonly decides: boolean;
}

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

interface Entry extends Mutable<RingMember>, Mutable<PlannedMember> {
  isLinked: boolean;
  isRecent: boolean;
  failures: number;
  /** The monotonic time before which no search for it begins. */
  retryAtMs: number;
}

/** True if everybody dials everybody else, present or not. */
export function isSmallGroup(others: readonly PlannedMember[]): boolean {
  return others.filter(({ isRunner }) => !isRunner).length < FULLY_LINKED_MAX;
}

/** The result of one walk through all members. It holds until somebody comes or goes. */
interface Choice {
  readonly needs: string;
  readonly wanted: readonly DeviceId[];
  readonly isAlone: boolean;
  /** The absent members to search for. */
  readonly findable: readonly Entry[];
  /** Those that have had no try yet, the most recently active last. */
  readonly untried: Entry[];
}

export class LinkPlan {
  private entries = new Map<DeviceId, Entry>();
  private rings: readonly (readonly Entry[])[] = [];
  /** The members of a small group. */
  private always: readonly DeviceId[] = [];
  private choice: Choice | null = null;
  private wanted: ReadonlySet<DeviceId> = new Set();
  private readonly searched = new Set<DeviceId>();
  private readonly lingerUntilMs = new Map<DeviceId, number>();
  private searchAtMs = -Infinity;
  private retries = 0;

  constructor(private readonly host: LinkPlanHost) {}

  setMembers(members: readonly PlannedMember[]): void {
    const entries = members.map((member) => {
      const entry = this.entries.get(member.device) ?? newEntry(member);
      const activeMs = Math.max(entry.activeMs, member.activeMs);
      return Object.assign(entry, member, { activeMs, isRecent: false });
    });
    const lasting = entries.filter(({ isRunner }) => !isRunner).sort(mostRecentFirst);
    for (const entry of lasting.slice(0, RECENT_MEMBERS)) entry.isRecent = true;
    this.entries = new Map(entries.map((entry) => [entry.device, entry]));
    this.choice = null;
    this.rings = ringsAfter(this.host.self, entries);
    this.always = isSmallGroup(members) ? lasting.map(({ device }) => device) : [];
    for (const device of this.searched) if (!this.entries.has(device)) this.searched.delete(device);
  }

  /** True if the device is to be dialled, as of the last `update`. */
  wants(device: DeviceId): boolean {
    return this.wanted.has(device);
  }

  /** True if a link to the device is to stay open. */
  keeps(device: DeviceId): boolean {
    return this.wanted.has(device) || this.lingerUntilMs.has(device);
  }

  /** True if `wn status` should list the device even if it was never reached. */
  isWorthListing(device: DeviceId): boolean {
    const entry = this.entries.get(device);
    if (entry === undefined) return false;
    return entry.isRecent || entry.networks.length > 0 || !this.searched.has(device);
  }

  /** The devices that are announced in a local network, unless a dial has failed. */
  nearby(): readonly DeviceId[] {
    return [...this.entries.values()]
      .filter(({ isPresent, networks }) => isPresent && networks.length > 0)
      .map(({ device }) => device);
  }

  /** Call this for a new announcement, and without networks once the device has none. */
  noteAnnounced(device: DeviceId, networks: readonly string[]): void {
    const entry = this.entries.get(device);
    if (entry === undefined) return;
    this.choice = null;
    entry.networks = networks;
    entry.isPresent = entry.isLinked || networks.length > 0;
  }

  /** Returns true if that is news. */
  noteLinked(device: DeviceId, link: { readonly flags: number; readonly isFar: boolean }): boolean {
    const entry = this.entries.get(device);
    if (entry === undefined) return false;
    const isNews = !entry.isLinked || entry.flags !== link.flags || entry.isFar !== link.isFar;
    Object.assign(entry, link, { isLinked: true, isPresent: true, failures: 0 });
    entry.activeMs = this.host.clock.wallMs();
    this.searched.delete(device);
    if (isNews) this.choice = null;
    return isNews;
  }

  /** The device still counts as present: it may only have chosen another link. */
  noteUnlinked(device: DeviceId): void {
    const entry = this.entries.get(device);
    if (entry?.isLinked !== true) return;
    this.choice = null;
    entry.isLinked = false;
    entry.activeMs = this.host.clock.wallMs();
  }

  /** Call this after a dial that hasn't led to a session. */
  noteFailure(device: DeviceId): void {
    const { clock, rng } = this.host;
    this.searched.delete(device);
    const entry = this.entries.get(device);
    if (entry === undefined || entry.isLinked) return;
    const backOff = clock.wallMs() - entry.activeMs > LATELY_MS ? REDIAL_ABSENT : REDIAL;
    if (entry.isPresent) this.choice = null;
    entry.isPresent = false;
    entry.retryAtMs = clock.monotonicMs() + backOffMs(backOff, ++entry.failures, rng);
  }

  /** After a change of network or a new way, earlier failures say nothing. */
  forgetFailures(): void {
    this.choice = null;
    for (const entry of this.entries.values()) {
      [entry.failures, entry.retryAtMs] = [0, -Infinity];
      entry.isPresent ||= entry.networks.length > 0;
    }
  }

  /** Returns the devices to dial, and the time after which to call again even without news. */
  update(needs: LinkNeeds): { readonly wanted: ReadonlySet<DeviceId>; readonly againMs: number } {
    const { entries, lingerUntilMs } = this;
    const nowMs = this.host.clock.monotonicMs();
    if (this.choice?.needs !== JSON.stringify(needs)) this.choice = this.choose(needs);
    const searchAtMs = this.search(this.choice);
    const wanted = new Set([...this.choice.wanted, ...this.searched]);
    for (const device of this.wanted)
      if (entries.get(device)?.isLinked === true) lingerUntilMs.set(device, nowMs + LINGER_MS);
    for (const [device, untilMs] of lingerUntilMs)
      if (untilMs <= nowMs || wanted.has(device)) lingerUntilMs.delete(device);
    this.wanted = wanted;
    return { wanted, againMs: Math.min(searchAtMs, ...lingerUntilMs.values()) - nowMs };
  }

  private choose(needs: LinkNeeds): Choice {
    const { entries, host } = this;
    const hasHub = needs.decides || needs.voters.some((voter) => entries.get(voter)?.isLinked);
    const { chosen, sought } = chooseLinks(this.rings, { ...needs, hasHub });
    const required = [...needs.required, ...this.always].filter((device) => entries.has(device));
    const settled = new Set([...required, ...needs.unwanted]);
    const isFindable = ({ device, isRunner, isRecent, networks }: Entry): boolean =>
      networks.length > 0 || (!isRunner && (isRecent || host.mayReach(device)));
    const findable = sought.filter((each) => isFindable(each) && !settled.has(each.device));
    const untried = findable.filter(
      ({ device, failures }) => failures === 0 && !this.searched.has(device),
    );
    return {
      needs: JSON.stringify(needs),
      wanted: [...required, ...chosen.map(({ device }) => device)].filter(
        (device) => !needs.unwanted.includes(device),
      ),
      isAlone: !this.rings[0]?.some(({ isLinked }) => isLinked),
      findable,
      untried: untried.sort(mostRecentFirst).reverse(),
    };
  }

  /** Begins the searches that are due. Returns the time of the next one. */
  private search({ findable, untried, isAlone }: Choice): number {
    const { searched } = this;
    const nowMs = this.host.clock.monotonicMs();
    // The end of a search causes an update, so a full set needs no timer.
    while (findable.length > 0 && searched.size < SEARCHES_AT_ONCE_MAX) {
      if (this.searchAtMs > nowMs) return this.searchAtMs;
      const next = untried.pop() ?? this.nextRetry(findable, nowMs);
      if (typeof next === 'number') return next;
      const kind = next.failures > 0 ? 'again' : isAlone ? 'firstAlone' : 'first';
      this.searchAtMs = Math.max(this.searchAtMs, nowMs - SEARCH_BURST_MS) + SEARCH_GAP_MS[kind];
      searched.add(next.device);
    }
    return Infinity;
  }

  /** Those who were active lately get half of the retries. Returns a time if none is due yet. */
  private nextRetry(findable: readonly Entry[], nowMs: number): Entry | number {
    const waiting = findable.filter(({ device }) => !this.searched.has(device));
    const due = waiting.filter(({ retryAtMs }) => retryAtMs <= nowMs);
    if (due.length > 0) return first(due, this.retries++ % 2 ? longestDueFirst : mostRecentFirst);
    return waiting.length > 0 ? first(waiting, longestDueFirst).retryAtMs : Infinity;
  }
}

function newEntry(member: PlannedMember): Entry {
  return {
    ...member,
    isPresent: false,
    isLinked: false,
    isFar: false,
    isRecent: false,
    networks: [],
    flags: null,
    failures: 0,
    retryAtMs: -Infinity,
  };
}

const mostRecentFirst = (a: Entry, b: Entry): number => b.activeMs - a.activeMs;
const longestDueFirst = (a: Entry, b: Entry): number => a.retryAtMs - b.retryAtMs;

function first(entries: readonly Entry[], compare: (a: Entry, b: Entry) => number): Entry {
  return entries.reduce((best, entry) => (compare(entry, best) < 0 ? entry : best));
}
