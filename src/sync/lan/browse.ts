/**
 * Searches the local network for members of a workspace. The amount of memory is limited whatever
 * arrives: outsiders are only counted. Dialling proves the device later.
 */
import { pushTo } from '../../core/collections.js';
import { whenAborted } from '../../core/listeners.js';
import type { DeviceId } from '../../core/model/ids.js';
import {
  LAN_EXTRA_PEERS_COUNTED_MAX,
  LAN_SEARCH_MS_MAX,
  LAN_QUIET_MS,
  LAN_ANNOUNCEMENTS_PER_SEARCH_MAX,
  LAN_PEERS_MAX,
} from '../../core/limits.js';
import type { LocalNetwork, ReceivedAnnouncement } from '../../core/lanPorts.js';
import type { Clock } from '../../core/ports.js';
import { identifyAnnouncer } from './announcement.js';

/** Options of a search. */
export interface LanSearchOptions {
  /** The result of `deriveLanKey`. */
  readonly key: Uint8Array;
  /** Devices of the members, without this one. */
  readonly members: readonly DeviceId[];
  /** The only device to look for; null for every member. */
  readonly wanted: DeviceId | null;
  /**
   * If false, the search ends once all wanted devices were seen. If true, it keeps listening,
   * because the addresses from an earlier search didn't work and may have been forged.
   */
  readonly waitsFullTime: boolean;
}

export type LanEndpoint = Pick<ReceivedAnnouncement, 'host' | 'port'>;

export interface LanMember {
  readonly device: DeviceId;
  /**
   * Announced addresses, at least one. A device may be in several networks, and others may forge
   * addresses.
   */
  readonly endpoints: readonly LanEndpoint[];
}

export interface LanSearchResult {
  /** In the order of discovery. */
  readonly neighbours: readonly LanMember[];
  /** Number of announcements used, at most `LAN_PEERS_MAX`. */
  readonly used: number;
  /** Number of members' announcements dropped over that limit, up to `LAN_EXTRA_PEERS_COUNTED_MAX`. */
  readonly left: number;
  /** Number of peers in this workspace that aren't known as members. */
  readonly unknown: number;
  /** True if there were too many announcements to examine all. */
  readonly flooded: boolean;
}

/**
 * Searches until no new members appear, at most `LAN_SEARCH_MS_MAX`. Throws `unreachable` without a
 * network.
 */
export async function searchLan(
  network: LocalNetwork,
  clock: Clock,
  query: LanSearchOptions,
  signal?: AbortSignal,
): Promise<LanSearchResult> {
  const look = new LanSearchCollector(query);
  const { promise: settled, resolve: settle } = Promise.withResolvers<void>();
  const endMs = clock.monotonicMs() + LAN_SEARCH_MS_MAX;
  let cancel = clock.after(LAN_SEARCH_MS_MAX, settle);
  const seen = (sighting: ReceivedAnnouncement): void => {
    if (!look.handleSighting(sighting)) return;
    const leftMs = Math.max(0, endMs - clock.monotonicMs());
    cancel();
    cancel = clock.after(look.complete ? 0 : Math.min(leftMs, LAN_QUIET_MS), settle);
  };
  const forget = whenAborted(signal, settle);
  try {
    const stop = await network.browse(seen);
    await settled;
    stop();
  } finally {
    cancel();
    forget();
  }
  return look.result;
}

/** The announcements seen so far. */
export class LanSearchCollector {
  private readonly endpoints = new Map<DeviceId, LanEndpoint[]>();
  private readonly known = new Set<string>();
  private readonly beyond = new Set<string>();
  private readonly unknown = new Set<string>();
  private sightings = 0;

  constructor(private readonly query: LanSearchOptions) {}

  /** Handles an announcement. Returns true for a new member or a new address. */
  handleSighting(sighting: ReceivedAnnouncement): boolean {
    const name = `${sighting.host} ${sighting.port} ${sighting.instance}`;
    if (this.known.has(name) || this.sightings >= LAN_ANNOUNCEMENTS_PER_SEARCH_MAX) return false;
    this.sightings += 1;
    const { key, members, wanted } = this.query;
    const recognised = identifyAnnouncer(key, members, sighting);
    if (recognised.who === 'unknown' && this.unknown.size < LAN_EXTRA_PEERS_COUNTED_MAX) {
      this.unknown.add(sighting.instance);
    }
    if (recognised.who !== 'member') return false;
    const { device } = recognised;
    if (wanted !== null && device !== wanted) return false;
    if (this.known.size >= LAN_PEERS_MAX) {
      if (this.beyond.size < LAN_EXTRA_PEERS_COUNTED_MAX) this.beyond.add(name);
      return false;
    }
    this.known.add(name);
    pushTo(this.endpoints, device, { host: sighting.host, port: sighting.port });
    return true;
  }

  /** True if every wanted device was seen, so that waiting is pointless. */
  get complete(): boolean {
    const { members, wanted, waitsFullTime } = this.query;
    return !waitsFullTime && this.endpoints.size >= (wanted === null ? members.length : 1);
  }

  get result(): LanSearchResult {
    return {
      neighbours: [...this.endpoints].map(([device, endpoints]) => ({ device, endpoints })),
      used: this.known.size,
      left: this.beyond.size,
      unknown: this.unknown.size,
      flooded: this.sightings >= LAN_ANNOUNCEMENTS_PER_SEARCH_MAX,
    };
  }
}
