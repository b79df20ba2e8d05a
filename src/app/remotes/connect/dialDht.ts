/** Connects to a device or an anchor whose address has no host, by finding it in the DHT. */
import { assert, WnError } from '../../../core/errors.js';
import { onAbort } from '../../../core/listeners.js';
import { say } from '../../../core/phrase.js';
import type { Connection } from '../../../node/net/connection.js';
import type { DialOptions } from '../../../node/net/tcp.js';
import type { Context } from '../../workspace/context.js';
import { deviceKey } from '../../workspace/repository.js';
import type { DhtAddress } from './address.js';
import { allowedDht, NO_INTERNET_HINT } from './discovery.js';
import { closeConnection, firstConnection } from '../../../core/firstConnection.js';

/** Throws `unreachable`. */
export async function dialThroughDht(
  context: Context,
  { device, workspace }: DhtAddress,
  { signal, connectMs }: DialOptions = {},
): Promise<Connection> {
  const access = allowedDht(context);
  if (access === null) {
    throw new WnError('unreachable', 'this device may not use the DHT, which this address needs', {
      safe: 'nothing was exchanged',
      hint: say`${NO_INTERNET_HINT}, or set WN_DHT`,
    });
  }
  const { seed } = await deviceKey(context);
  const dht = await context.network.dht(access);
  const late = new AbortController();
  const cancel =
    connectMs === undefined ? null : context.clock.after(connectMs, () => late.abort());
  const givenUp = AbortSignal.any([late.signal, signal ?? context.interruption.signal]);
  try {
    // The address doesn't tell whether the device is an anchor, which listens once for all.
    const attempts = [workspace, null].map((listensFor) => ({
      delayMs: 0,
      dial: (signal: AbortSignal) => dht.dial({ device, workspace: listensFor }, seed, signal),
    }));
    const first = await firstConnection(context.clock, attempts, closeConnection, givenUp);
    if ('connection' in first) {
      const stopWatching = onAbort(signal, () => void first.connection.channel.close());
      void first.connection.gone().then(stopWatching);
      return first.connection;
    }
    const errors = first.failures.map(({ error }) => error);
    const telling = errors.find(({ details }) => details['reason'] !== 'not_found') ?? errors[0];
    assert(telling !== undefined, 'no attempt was made');
    throw telling;
  } finally {
    cancel?.();
    await dht.release();
  }
}
