/** `wn serve --lan`: answers members in the local network, and announces itself there. */
import { toHex } from '../../core/bytes.js';
import { WnError } from '../../core/errors.js';
import { SERVE_DRAIN_MS } from '../../core/limits.js';
import { createAnnouncement, lanHandshakeKey, lanKeyOf } from '../../sync/lan/announcement.js';
import { showLanAddress } from '../remotes/connect/address.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { deviceKey, withRepositoryAt } from '../workspace/repository.js';
import { parseListenAddress, untilStopped } from './listen.js';
import { createCopyHost, listenerCallbacks } from './serve.js';

const LOOPBACK = /^(127\.|::1$|localhost$)/;

/** `ready` receives the address for members. Throws `usage`, or `unreachable` without a network. */
export async function serveLan(
  context: Context,
  folder: string | undefined,
  listen: string,
  ready: (address: string) => Promise<void>,
): Promise<void> {
  const place = parseListenAddress(listen);
  if (LOOPBACK.test(place.host)) {
    throw new WnError('usage', `the local network can’t reach ${place.host}`, {
      hint: 'nothing is served; give --listen an address of a network, or :PORT',
    });
  }
  const host = createCopyHost(context, folder);
  const key = await readLanKey(context, host.location);
  const { seed, publicKey } = await deviceKey(context);
  const device = toHex(publicKey);
  const listener = await context.network.listen({
    place,
    seed,
    sharedKey: lanHandshakeKey(key, device),
    ...listenerCallbacks(host),
  });
  const { port } = listener.place;
  try {
    const lan = await context.network.lan();
    const stop = await lan.announce(() => createAnnouncement(key, device, port, context.rng));
    await ready(showLanAddress(device));
    await untilStopped(context);
    await stop();
  } finally {
    await listener.close(SERVE_DRAIN_MS);
  }
}

async function readLanKey(context: Context, location: RepositoryLocation): Promise<Uint8Array> {
  const key = await withRepositoryAt(context, location, async ({ replica }) => lanKeyOf(replica));
  if (key !== null) return key;
  throw new WnError('unreachable', 'this copy has no history yet', {
    hint: 'members recognise each other by shared history; first fetch it: wn pull',
  });
}
