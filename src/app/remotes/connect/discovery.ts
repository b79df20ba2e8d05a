/** The DHT and the relays through which this device may look for others. */
import { orNull } from '../../../core/errors.js';
import { elsewhere, wn } from '../../../core/hints/commandLine.js';
import { printText, say } from '../../../core/phrase.js';
import { readDeviceSettings, writeDeviceSetting } from '../../../node/deviceSettings.js';
import { DhtAccess } from '../../../node/dht/access.js';
import type { RelayLocation } from '../../../node/relay/relaySocket.js';
import type { Config } from '../../../repo/config/api.js';
import type { Context } from '../../workspace/context.js';
import { parseAddressOfKind, parseRelayLocation, showRelayLocation } from './address.js';
import { invocationOf } from '../../workspace/invocation.js';

export const NO_INTERNET_HINT = say`to reach devices in other networks, run on each: ${elsewhere(wn('config', ['discovery.internet', 'true']))}`;

const EXPLANATION = say`To reach your devices in other networks, wn can use a public directory (the
HyperDHT). Its computers belong to strangers. They see this device's IP address
and those of the devices that call it, but no names and no files. wn also asks
your router to open one port for it. Otherwise wn uses only the local network
and your own servers.
To change your answer later: ${wn('config', ['discovery.internet', 'true'])} (or false)
`;

/** Asks once whether `wn` may use the public DHT. Without a terminal, the answer is no for now. */
export async function askAboutInternet(context: Context): Promise<void> {
  const { env } = context;
  const isAnswered = typeof readDeviceSettings(env)['discovery.internet'] === 'boolean';
  if (allowedDht(context) !== null || isAnswered || !context.interactive) return;
  await context.stderr.write(printText(EXPLANATION, invocationOf(context)));
  const isAllowed = await context.prompter.confirm(context, {
    text: 'Find your devices through the internet',
    flag: printText(wn('config', ['discovery.internet']), invocationOf(context)),
  });
  await writeDeviceSetting(env, 'discovery.internet', isAllowed);
}

/** Null unless the user has said yes, or has named a private DHT. Throws `usage`. */
export function allowedDht({ env }: Context): DhtAccess | null {
  return DhtAccess.of(env);
}

/**
 * The relays that the user has named: in the setting `discovery.relay`, in the addresses of remotes,
 * and in `WN_DHT`, since `wn relay --dht` is both.
 */
export function knownRelays(context: Context, config: Config | null): readonly RelayLocation[] {
  const stored = readDeviceSettings(context.env)['discovery.relay'];
  const ofRemotes = (config?.remotes ?? []).map(({ url }) =>
    orNull(() => parseAddressOfKind('relay', url, context.cwd)),
  );
  const access = allowedDht(context);
  const dht = access && DhtAccess.privateNodeOf(access);
  const all = [
    typeof stored === 'string' ? orNull(() => parseRelayLocation(stored)) : null,
    ...ofRemotes,
    dht && { ...dht, tls: false, webSocket: false },
  ];
  // One relay may be named with several protocols. The first entry counts.
  const byPlace = new Map<string, RelayLocation>();
  for (const { host, port, tls, webSocket } of all.filter((relay) => relay !== null)) {
    const place = `${host} ${port}`;
    if (!byPlace.has(place)) byPlace.set(place, { host, port, tls, webSocket });
  }
  return [...byPlace.values()];
}

/** Makes `relay` this device's relay, unless it has one. */
export async function rememberRelay({ env }: Context, relay: RelayLocation): Promise<void> {
  if (typeof readDeviceSettings(env)['discovery.relay'] === 'string') return;
  await writeDeviceSetting(env, 'discovery.relay', showRelayLocation(relay));
}
