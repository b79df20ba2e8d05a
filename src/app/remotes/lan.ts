/**
 * Exchanges with members in the local network. Each member acts as a temporary remote.
 * `connect/lanMembers.ts` finds and connects to them.
 */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import type { DeviceId } from '../../core/model/ids.js';
import { settingOf, type Remote } from '../../repo/config/api.js';
import { showLanAddress } from './connect/address.js';
import type { LanDiscovery } from './connect/lanMembers.js';
import { saveRemoteState, saveSyncFailure } from './remotes.js';
import { NOTHING_EXCHANGED, type ExchangeContext, type RemoteOutcome } from './exchangeContext.js';
import type { Replica } from '../../repo/replica.js';
import { isUpRunning } from './connect/upLinks.js';

/** Options for the search in the local network. */
export interface LanOptions {
  /** The prefix of members' names in results. */
  readonly name: string;
  /** True if `name` is a configured remote, whose state is stored after a successful exchange. */
  readonly remembered: boolean;
  /** True if finding nobody is an error. */
  readonly required: boolean;
}

interface LanOutcomes {
  readonly remotes: readonly Remote[];
  readonly ends: readonly RemoteOutcome[];
}

/**
 * Finds all members and exchanges with them by `exchangeWithEach`. If the search fails, returns
 * that error as a result.
 */
export async function exchangeWithLan(
  lan: LanDiscovery,
  { name, required }: LanOptions,
  exchangeWithEach: (remotes: readonly Remote[]) => Promise<readonly RemoteOutcome[]>,
): Promise<LanOutcomes> {
  const failed = (error: WnError): LanOutcomes => ({
    remotes: required ? [{ name, url: 'mdns:' }] : [],
    ends: required ? [{ name, ...NOTHING_EXCHANGED, error }] : [],
  });
  const devices = await lan.findMembers().catch(rethrowIfBug);
  if (devices instanceof WnError) return failed(devices);
  if (devices.length === 0) return failed(noMemberFound());
  const remotes = devices.map(lanRemoteOf);
  return { remotes, ends: await exchangeWithEach(remotes) };
}

/** The name is longer than a configured remote's may be, so their stored states can't collide. */
export function lanRemoteOf(device: DeviceId): Remote {
  return { name: `lan-${device}`, url: showLanAddress(device) };
}

/** True if this copy looks for members in the local network, and no `wn up` does that for it. */
export async function searchesLanItself({ config, ports }: Replica): Promise<boolean> {
  const looks =
    settingOf(config, 'discovery.lan') || config.remotes.some(({ url }) => /^mdns:/i.test(url));
  return looks && !(await isUpRunning(ports.storage));
}

/**
 * Replaces the temporary names by those of the members. Drops unreachable members unless they were
 * required.
 */
export async function nameLanOutcomes(
  { here, lan }: ExchangeContext,
  { name, remembered, required }: LanOptions,
  /** The outcomes of the configured remotes come first, and stay as they are. */
  configuredCount: number,
  ends: readonly RemoteOutcome[],
): Promise<readonly RemoteOutcome[]> {
  const named: RemoteOutcome[] = [...ends.slice(0, configuredCount)];
  for (const end of ends.slice(configuredCount)) {
    if (!required && end.error?.code === 'unreachable') continue;
    const device = /^lan-([0-9a-f]{64})$/.exec(end.name)?.[1];
    // The gaps of a member that only happens to be nearby stay notes.
    const gaps = required ? end.gaps : [];
    named.push(
      device === undefined ? end : { ...end, gaps, name: `${name}/${lan.nameOf(device)}` },
    );
    if (remembered && end.error === null) {
      await saveRemoteState(here.replica.ports, name, end.holds ?? []);
    }
  }
  const failed = named.slice(configuredCount).find(({ error }) => error !== null);
  if (remembered) await saveSyncFailure(here.replica, name, failed?.error ?? null);
  return named;
}

export function noMemberFound(): WnError {
  return new WnError('unreachable', 'no member of this workspace answers in the local network', {
    hint: `is ${commandName('serve')} --lan running on another device, in the same network?`,
    details: { reason: 'no_connection' },
  });
}
