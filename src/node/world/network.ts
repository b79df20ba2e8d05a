/**
 * Every way in which `wn` reaches another program. `src/app` gets this object through its context, so
 * a test can replace it with a simulated network. Each transport loads at its first use.
 */
import type { Socket } from 'node:net';
import type { LocalNetwork } from '../../core/lanPorts.js';
import type { SecureChannel } from '../../core/ports.js';
import type { Connection } from '../net/connection.js';
import type { DialOptions, HostPort, Listener, ListenOptions } from '../net/tcp.js';
import type { WebClient } from '../net/webClient.js';
import { openFileStorage } from '../storage/openFileStorage.js';

export interface DeviceAddress extends HostPort {
  /** The public key that the other side must prove. */
  readonly device: string;
}

export interface AcceptOptions extends Omit<ListenOptions, 'secure'> {
  /** The secret of the device that listens. */
  readonly seed: Uint8Array;
  /** Hides the device's key from callers that don't know this secret, as in the local network. */
  readonly sharedKey?: Uint8Array;
}

/** Connects as the device with the secret `seed`. Throws `unreachable`. */
async function dial(
  address: DeviceAddress,
  seed: Uint8Array,
  options?: DialOptions,
): Promise<Connection> {
  const [{ dialDirectOrViaProxy }, { startSshClientConnection }] = await Promise.all([
    import('../net/proxy.js'),
    import('../ssh/secureSsh.js'),
  ]);
  const socket = await dialDirectOrViaProxy(address, options);
  const connection = await startSshClientConnection(socket, { seed, expected: address.device });
  return { ...connection, leave: () => socket.destroySoon() };
}

/**
 * Like `dial`, for a listener with a `sharedKey`. Never uses a proxy. With `device` null, the
 * listener may prove any key.
 */
async function dialLan(
  address: HostPort & { readonly device: string | null },
  keys: { readonly seed: Uint8Array; readonly sharedKey: Uint8Array },
  { connectMs, loginMs }: { readonly connectMs: number; readonly loginMs: number },
): Promise<Connection> {
  const [{ dialTcp }, { startSshClientConnection }, { wrapTlsPsk }] = await Promise.all([
    import('../net/tcp.js'),
    import('../ssh/secureSsh.js'),
    import('../relay/tlsPsk.js'),
  ]);
  const socket = await dialTcp(address, { connectMs });
  const stream = await wrapTlsPsk(socket, keys.sharedKey, true, loginMs);
  return startSshClientConnection(stream, { seed: keys.seed, expected: address.device, loginMs });
}

/** Accepts callers that prove a device's key. Throws `usage` if it can't listen there. */
async function listen({ seed, sharedKey, ...options }: AcceptOptions): Promise<Listener> {
  const [{ listenTcp }, { acceptSshChannel }] = await Promise.all([
    import('../net/tcp.js'),
    import('../ssh/secureSsh.js'),
  ]);
  const secure = async (socket: Socket): Promise<SecureChannel> => {
    if (sharedKey === undefined) return acceptSshChannel(socket, { seed });
    const { wrapTlsPsk } = await import('../relay/tlsPsk.js');
    return acceptSshChannel(await wrapTlsPsk(socket, sharedKey, false), { seed });
  };
  return listenTcp({ ...options, secure, sendsNotices: sharedKey === undefined });
}

/** Returns a function that loads its implementation at the first call. */
function lazy<Args extends unknown[], Result>(
  load: () => Promise<(...args: Args) => Promise<Result>>,
): (...args: Args) => Promise<Result> {
  return async (...args) => (await load())(...args);
}

export const nodeNetwork = {
  dial,
  dialLan,
  listen,
  openStorage: ((...args) => openFileStorage(...args)) as typeof openFileStorage,
  dialSystemSsh: lazy(async () => (await import('../ssh/systemSsh.js')).openSystemSsh),
  dialSsh2: lazy(async () => (await import('../ssh/ssh2Client.js')).openSsh2),
  runBySystemSsh: lazy(async () => (await import('../ssh/systemSsh.js')).runBySystemSsh),
  runBySsh2: lazy(async () => (await import('../ssh/ssh2Client.js')).runBySsh2),
  dialRelay: lazy(async () => (await import('../relay/relaySocket.js')).dialRelay),
  startRelay: lazy(async () => (await import('../relay/relayServer.js')).startRelay),
  dht: lazy(async () => (await import('../dht/load.js')).joinDht),
  serveDht: lazy(async () => (await import('../dht/load.js')).serveDht),
  dialLoopback: lazy(async () => (await import('../net/loopback.js')).dialLoopback),
  listenLoopback: lazy(async () => (await import('../net/loopback.js')).listenLoopback),
  dialLocal: lazy(async () => (await import('../net/localSocket.js')).dialLocal),
  listenLocal: lazy(async () => (await import('../net/localSocket.js')).listenLocal),
  serveStatus: lazy(async () => (await import('../net/statusServer.js')).serveStatus),
  lan: async (): Promise<LocalNetwork> => (await import('../net/mdns.js')).localNetwork,
  webClient: async (): Promise<WebClient> => new (await import('../net/webClient.js')).WebClient(),
};

export type Network = Readonly<typeof nodeNetwork>;
