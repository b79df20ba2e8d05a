/**
 * Exchanges with members in the local network. Each member acts as a temporary remote.
 * `connect/lanMembers.ts` finds and connects to them.
 */
import { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import type { Remote } from '../../repo/config/settings.js';
import { showLanAddress } from './connect/address.js';
import type { Exchanging } from './exchange.js';
import type { LanDiscovery } from './connect/lanMembers.js';
import { NOTHING, type RemoteEnd } from './remoteEnd.js';
import { rememberRemote } from './remotes.js';

/** Options for the search in the local network. */
export interface LanOptions {
  /** The prefix of members' names in results. */
  readonly name: string;
  /** True if `name` is a configured remote, whose state is stored after a successful exchange. */
  readonly remembered: boolean;
  /** True if finding nobody is an error. */
  readonly required: boolean;
}

interface Met {
  readonly remotes: readonly Remote[];
  readonly ends: readonly RemoteEnd[];
}

/**
 * Finds all members and exchanges with them by `each`. If the search fails, returns that error as a
 * result.
 */
export async function meet(
  neighbourhood: LanDiscovery,
  { name, required }: LanOptions,
  each: (remotes: readonly Remote[]) => Promise<readonly RemoteEnd[]>,
): Promise<Met> {
  const failed = (error: WnError): Met => ({
    remotes: required ? [{ name, url: 'mdns:' }] : [],
    ends: required ? [{ name, ...NOTHING, error }] : [],
  });
  let devices: readonly DeviceId[];
  try {
    devices = await neighbourhood.look();
  } catch (error) {
    if (error instanceof WnError) return failed(error);
    throw error;
  }
  if (devices.length === 0) return failed(nobody());
  // Longer than any remote's name, so that stored data of the two can't collide.
  const remotes = devices.map((each) => ({ name: `lan-${each}`, url: showLanAddress(each) }));
  return { remotes, ends: await each(remotes) };
}

/**
 * Replaces the temporary names by those of the members. Drops unreachable members unless they were
 * required.
 */
export async function endsOfLan(
  { here, neighbourhood }: Exchanging,
  { name, remembered, required }: LanOptions,
  before: number,
  ends: readonly RemoteEnd[],
): Promise<readonly RemoteEnd[]> {
  const shown: RemoteEnd[] = [...ends.slice(0, before)];
  for (const end of ends.slice(before)) {
    if (!required && end.error?.code === 'unreachable') continue;
    const device = /^lan-([0-9a-f]{64})$/.exec(end.name)?.[1];
    shown.push(
      device === undefined ? end : { ...end, name: `${name}/${neighbourhood.nameOf(device)}` },
    );
    if (remembered && end.error === null) {
      await rememberRemote(here.replica.ports, name, end.holds ?? []);
    }
  }
  return shown;
}

function nobody(): WnError {
  return new WnError('unreachable', 'no member of this workspace answers in the local network', {
    hint: 'is wn serve --lan running on another device, in the same network?',
    details: { reason: 'no_connection' },
  });
}
