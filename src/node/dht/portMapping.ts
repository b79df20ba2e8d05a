/** Asks the router to pass a UDP port on to this machine, by UPnP or NAT-PMP. */
import type { RemoteInfo } from 'node:dgram';
import { EventEmitter } from 'node:events';
import type { NetworkInterfaceInfo } from 'node:os';
import type { Gateway } from '@achingbrain/nat-port-mapper';
import { waitAtMost } from '../../core/retry.js';
import { nodeClock } from '../clock.js';
import { interfaceAddresses } from '../net/interfaces.js';
import { isPrivateIpv4 } from '../net/listen.js';

/** The router closes the port after this time, also if `wn` was killed. */
const LEASE_SECONDS = 3_600;
const RENEW_MS = 20 * 60_000;
const PMP_ANSWER_MS = 1_000;
const UPNP_ANSWER_MS = 5_000;

export class PortMapping {
  private mapped: number | null = null;
  /** The addresses at the last request to the router, and its time. */
  private asked: { readonly network: string; readonly atMs: number } | null = null;
  private asking: Promise<void> = Promise.resolve();
  private unmap: (() => Promise<unknown>) | null = null;
  private readonly closing = new AbortController();

  /** Calls `onMapped` when the router has opened a port. */
  constructor(private readonly onMapped: () => void) {}

  /**
   * Returns the router's port that leads to the local `port`, or null. Call this regularly: it asks
   * the router in the background if the network has changed, or if the lease needs a renewal.
   */
  publicPort(publicHost: string, port: number): number | null {
    const own = interfaceAddresses() ?? [];
    if (own.some(({ address }) => address === publicHost)) return null;
    const homes = own.filter(({ address }) => isPrivateIpv4(address));
    const network = [publicHost, ...homes.map(({ address }) => address)].join(' ');
    const atMs = nodeClock.wallMs();
    if (this.asked?.network !== network || Math.abs(atMs - this.asked.atMs) > RENEW_MS) {
      this.asked = { network, atMs };
      this.asking = this.asking.then(() => this.ask(homes, port));
    }
    return this.mapped;
  }

  async close(): Promise<void> {
    this.closing.abort();
    await waitAtMost(nodeClock, PMP_ANSWER_MS, this.asking);
    await this.unmap?.().catch(() => undefined);
  }

  /** Never rejects: many routers offer neither protocol, and a punch usually works without. */
  private async ask(homes: readonly NetworkInterfaceInfo[], port: number): Promise<void> {
    const within = (ms: number): AbortSignal => AbortSignal.any([this.closing.signal, timeout(ms)]);
    if (homes.length === 0 || this.closing.signal.aborted) return;
    for (const home of homes) {
      const mapped = await mapByPmp(home, port, LEASE_SECONDS, within(PMP_ANSWER_MS)).catch(
        () => null,
      );
      if (mapped === null) continue;
      this.unmap = () => mapByPmp(home, port, 0, timeout(PMP_ANSWER_MS));
      return this.found(mapped);
    }
    // The library's request to remove a UPnP mapping is malformed, so the lease has to run out.
    this.unmap = null;
    this.found(await mapByUpnp(homes, port, within(UPNP_ANSWER_MS)).catch(() => null));
  }

  private found(mapped: number | null): void {
    this.mapped = mapped;
    if (mapped !== null) this.onMapped();
  }
}

/** `AbortSignal.timeout` may be collected before it fires if only `AbortSignal.any` refers to it. */
function timeout(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(), ms).unref();
  return controller.signal;
}

const MAPPING = { protocol: 'udp', description: 'wn', autoRefresh: false } as const;

/** Node.js can't name the router, so this asks the network's first address, where most are. */
async function mapByPmp(
  home: NetworkInterfaceInfo,
  port: number,
  seconds: number,
  signal: AbortSignal,
): Promise<number> {
  const { pmpNat } = await import('@achingbrain/nat-port-mapper');
  const [a = 0, b = 0, c = 0, d = 0] = networkOf(home.address, home.netmask);
  const gateway = pmpNat(`${a}.${b}.${c}.${d + 1}`);
  ignoreStrayPackets(gateway);
  try {
    // For this protocol, the library takes `ttl` as seconds.
    return (await gateway.map(port, home.address, { ...MAPPING, ttl: seconds, signal }))
      .externalPort;
  } finally {
    await gateway.stop();
  }
}

/** The library would end the process on a short packet from anybody, or on a socket's error. */
function ignoreStrayPackets(gateway: Gateway): void {
  const client = gateway as Gateway & { onMessage(packet: Buffer, from: RemoteInfo): void };
  const onMessage = client.onMessage.bind(client);
  client.onMessage = (packet, from) => {
    if (from.address === gateway.host) onMessage(Buffer.concat([packet], 16), from);
  };
  if (client instanceof EventEmitter) client.on('error', () => undefined);
}

async function mapByUpnp(
  homes: readonly NetworkInterfaceInfo[],
  port: number,
  signal: AbortSignal,
): Promise<number | null> {
  const { upnpNat } = await import('@achingbrain/nat-port-mapper');
  for await (const gateway of upnpNat().findGateways({ signal })) {
    const home = homes.find(
      ({ address, netmask }) =>
        networkOf(address, netmask).join() === networkOf(gateway.host, netmask).join(),
    );
    if (gateway.family !== 'IPv4' || home === undefined) continue;
    const options = { ...MAPPING, ttl: LEASE_SECONDS * 1_000, signal };
    return (await gateway.map(port, home.address, options)).externalPort;
  }
  return null;
}

function networkOf(address: string, netmask: string): readonly number[] {
  const mask = netmask.split('.').map(Number);
  return address.split('.').map((part, index) => Number(part) & (mask[index] ?? 0));
}
