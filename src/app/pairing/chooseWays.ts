/** Chooses the ways for a pairing, from the user's flags and settings. */
import { orNull, WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { readDeviceSettings } from '../../node/deviceSettings.js';
import type { RelayLocation } from '../../node/relay/relaySocket.js';
import type { Config } from '../../repo/config/api.js';
import { parseRelayLocation, showHostPort } from '../remotes/connect/address.js';
import {
  allowedDht,
  askAboutInternet,
  knownRelays,
  rememberRelay,
} from '../remotes/connect/discovery.js';
import { UpRegistry } from '../up/registry.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { meetAtRelay, meetInDht, meetInLan, type MeetingWay } from './meetingWays.js';

export interface MeetingChoice {
  /** Relays in addition to those that this device knows. */
  readonly relays: readonly string[];
  readonly lan: boolean;
}

/**
 * Asks about the internet at the first use. `config` is null for the joiner. Throws `usage` for a
 * bad address of a relay.
 */
export async function chooseMeetingWays(
  context: Context,
  config: Config | null,
  { relays, lan }: MeetingChoice,
): Promise<readonly MeetingWay[]> {
  const named = relays.map(parseNamedRelay);
  await askAboutInternet(context);
  const dht = allowedDht(context);
  // A second listener at the same relay would displace the first.
  const distinct = [...named, ...knownRelays(context, config)].filter(
    (relay, index, all) =>
      all.findIndex((other) => showHostPort(other) === showHostPort(relay)) === index,
  );
  return [
    ...(lan && config?.settings['discovery.lan'] !== false ? [meetInLan(context)] : []),
    ...(dht === null ? [] : [meetInDht(context, dht)]),
    ...distinct.map((relay) => meetAtRelay(context, relay)),
  ];
}

function parseNamedRelay(address: string): RelayLocation {
  if (isRelayLocation(address)) return parseRelayLocation(address);
  throw new WnError('usage', `not the address of a relay: ${address}`, {
    safe: 'nothing was changed',
    hint: `give the address that ${commandName('relay')} prints, as wn+relay://HOST:PORT`,
  });
}

/** True for the address of a relay itself, as opposed to that of a device behind it. */
export function isRelayLocation(address: string): boolean {
  return orNull(() => parseRelayLocation(address)) !== null;
}

/**
 * Returns a function to call after the pairing, with the relay that the user named. It stores that
 * relay, and has `wn up` open the workspace again if its ways have changed since this call.
 */
export function trackWaysOfUp(
  context: Context,
  { root }: RepositoryLocation,
): (relay: RelayLocation | null) => Promise<void> {
  const settings = (): string => JSON.stringify(readDeviceSettings(context.env));
  const before = settings();
  return async (relay) => {
    if (relay !== null) await rememberRelay(context, relay);
    if (settings() === before) return;
    const registry = new UpRegistry(context);
    const registration = registry.registrationOf(root);
    const isUp = (await registry.list()).some((each) => each.root === registration.root);
    if (isUp) await registry.add(registration);
  };
}
