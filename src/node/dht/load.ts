/** Loads the code that needs `hyperdht`, whose addons don't load on every system. */
import { WnError } from '../../core/errors.js';
import { interfaceAddresses, INTERFACES_HIDDEN } from '../net/interfaces.js';
import { isStandalone } from '../standalone.js';
import type { DhtAccess } from './access.js';
import type { Dht } from './dht.js';
import type { PrivateDht, PrivateDhtOptions } from './privateDht.js';

/** Throws `unreachable` if the addons don't load, or can't list the network interfaces. */
export async function joinDht(access: DhtAccess): Promise<Dht> {
  await checkUsable();
  return (await import('./sharedNode.js')).useSharedNode(access);
}

/** Throws as `joinDht` does, and `usage` if it can't listen. */
export async function serveDht(options: PrivateDhtOptions): Promise<PrivateDht> {
  await checkUsable();
  return (await import('./privateDht.js')).startPrivateDht(options);
}

async function checkUsable(): Promise<void> {
  if (interfaceAddresses() === null) {
    throw new WnError('unreachable', `${INTERFACES_HIDDEN}, so it can’t use a DHT`, {
      hint: 'in a systemd unit, add AF_NETLINK to RestrictAddressFamilies; elsewhere use a relay',
      details: { reason: 'no_dht' },
    });
  }
  try {
    await import('hyperdht');
  } catch (cause) {
    throw new WnError('unreachable', 'this installation of wn can’t use a DHT', {
      hint: isStandalone()
        ? 'use a relay; the standalone file has the DHT only for Linux with glibc 2.33 or newer, and the npm package also for macOS and Windows'
        : 'use a relay; on Linux, the DHT needs glibc 2.33 or newer, so it doesn’t work on Alpine',
      details: { reason: 'no_dht' },
      cause,
    });
  }
}
