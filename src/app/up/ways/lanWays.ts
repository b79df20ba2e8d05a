/**
 * The local network: announces this device there, and finds others by their announcements. Also
 * tries the address at which a device has last answered, since many networks lose announcements.
 */
import { WnError, rethrowIfBug } from '../../../core/errors.js';
import type { DeviceId } from '../../../core/model/ids.js';
import { ALL_INTERFACES_HOST, isPrivateIpv4 } from '../../../node/net/listen.js';
import { lanKeyOf } from '../../../sync/lan/announcement.js';
import type { LanEndpoint } from '../../../sync/lan/browse.js';
import { Neighbourhood } from '../../../sync/lan/neighbours.js';
import { readJsonCache, writeJsonCache } from '../../../sync/remoteFiles.js';
import { LanDiscovery } from '../../remotes/connect/lanMembers.js';
import { withInterruptSignal } from '../../workspace/context.js';
import type { Way, WayHost } from './way.js';
import {
  isLoopbackHost,
  listenInLan,
  type LanListener,
} from '../../remotes/connect/lanListener.js';

const ADDRESSES_PATH = 'remotes/up.addresses';

interface LastAddresses {
  /** This copy's port. It stays the same after a restart, so that others find it again. */
  readonly port: number;
  readonly devices: Record<DeviceId, LanEndpoint>;
}

/** None if the process listens on loopback only, or the copy has no history yet. */
export async function openLanWays(host: WayHost): Promise<readonly Way[]> {
  const { context, live, listen } = host;
  const { replica } = live.repository;
  const { storage } = replica.ports;
  const key = await live.read(() => lanKeyOf(replica));
  if (key === null || isLoopbackHost(listen?.host ?? '')) return [];
  const before = await readJsonCache<Partial<LastAddresses>>(storage, ADDRESSES_PATH);
  const listener = await listenForMembers(host, key, before?.port ?? 0).catch(() =>
    listenForMembers(host, key, 0),
  );
  const last: LastAddresses = { port: listener.port, devices: { ...before?.devices } };
  const save = (): Promise<unknown> =>
    writeJsonCache(storage, ADDRESSES_PATH, last).catch(rethrowIfBug);
  if (last.port !== before?.port) await save();
  const announcing = live.start(async () => {
    host.report('lan', await listener.announce().then(() => null, rethrowIfBug));
  });
  const discovery = (signal: AbortSignal): LanDiscovery =>
    new LanDiscovery(withInterruptSignal(context, signal), replica);
  const lastAddress: Way = {
    name: 'lan',
    async dial(device, signal) {
      const endpoint = last.devices[device];
      // Without the user's yes, nothing may go to a public address from another network.
      if (endpoint !== undefined && isPrivateIpv4(endpoint.host)) {
        return discovery(signal).dial(device, endpoint);
      }
      throw new WnError('unreachable', 'it has no known address');
    },
    knows: (device) => last.devices[device] !== undefined,
    close: () => Promise.resolve(),
  };
  const neighbours = new Neighbourhood({
    network: () => context.network.lan(),
    ...{ clock: context.clock, rng: context.rng, key },
    changed: (device, networks) => host.announced(device, networks),
    failed: (bug) => live.fail(bug),
  });
  const announced: Way = {
    name: 'lan',
    delayMs: 100,
    async dial(device, signal) {
      const endpoints = await neighbours.endpointsOf(device, signal);
      if (neighbours.error !== null) throw neighbours.error;
      const found = discovery(signal);
      const connection = await found.connectAt(device, endpoints);
      const endpoint = found.reachedAt.get(device);
      if (endpoint !== undefined) last.devices[device] = endpoint;
      await save();
      return connection;
    },
    knows: () => false,
    setMembers: (members) => neighbours.setMembers(members),
    networkChanged() {
      announcing.schedule();
      neighbours.askAgain();
    },
    async close() {
      await Promise.all([announcing.stop(), neighbours.close()]);
      await listener.close();
    },
  };
  return [lastAddress, announced];
}

function listenForMembers(host: WayHost, key: Uint8Array, port: number): Promise<LanListener> {
  const { context, live, seed, listen } = host;
  return listenInLan(context, {
    place: { host: listen?.host ?? ALL_INTERFACES_HOST, port },
    seed,
    key,
    device: live.repository.replica.device,
    serve: (channel, from) => host.answer(channel, from, 'lan'),
    failed: (error) => live.fail(error),
  });
}
