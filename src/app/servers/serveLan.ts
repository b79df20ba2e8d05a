/** `wn serve --lan`: answers members in the local network, and announces itself there. */
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { lanKeyOf } from '../../sync/lan/announcement.js';
import { showLanAddress } from '../remotes/connect/address.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { deviceKey, withRepositoryAt } from '../workspace/repository.js';
import { parseListenAddress, untilStopped } from './listen.js';
import { createCopyHost, listenerCallbacks } from './serve.js';
import { isLoopbackHost, listenInLan } from '../remotes/connect/lanListener.js';

/** `ready` receives the address for members. Throws `usage`, or `unreachable` without a network. */
export async function serveLan(
  context: Context,
  folder: string | undefined,
  listen: string,
  ready: (address: string) => Promise<void>,
): Promise<void> {
  const place = parseListenAddress(listen);
  if (isLoopbackHost(place.host)) {
    throw new WnError('usage', `the local network can’t reach ${place.host}`, {
      hint: 'nothing is served; give --listen an address of a network, or :PORT',
    });
  }
  const host = createCopyHost(context, folder);
  const key = await readLanKey(context, host.location);
  const { seed, publicKey } = await deviceKey(context);
  const device = toHex(publicKey);
  const listener = await listenInLan(context, {
    key,
    device,
    place,
    seed,
    ...listenerCallbacks(host),
  });
  try {
    await listener.announce();
    await ready(showLanAddress(device));
    await untilStopped(context);
  } finally {
    await listener.close();
  }
}

async function readLanKey(context: Context, location: RepositoryLocation): Promise<Uint8Array> {
  const key = await withRepositoryAt(context, location, async ({ replica }) => lanKeyOf(replica));
  if (key !== null) return key;
  throw new WnError('unreachable', 'this copy has no history yet', {
    hint: 'members recognise each other by shared history; first fetch it: wn pull',
  });
}
