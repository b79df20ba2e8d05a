/**
 * A whole DHT in one process, for `wn relay --dht`. A device needs answers from three nodes to learn
 * how its router chooses ports, so this runs three nodes, on neighbouring UDP ports.
 */
import { createSocket } from 'node:dgram';
import { lookup } from 'node:dns/promises';
import { isIPv4 } from 'node:net';
import HyperDht from 'hyperdht';
import { WnError } from '../../core/errors.js';
import { interfaceAddresses } from '../net/interfaces.js';
import { ALL_INTERFACES_HOST } from '../net/listen.js';
import type { HostPort } from '../net/tcp.js';
import { PING_DELAY_MS_MAX } from './dhtNode.js';

const NODES = 3;
/** The most records of each kind that a node keeps. */
const RECORDS_MAX = 8_192;
const ANY_IPV4 = '0.0.0.0';

export interface PrivateDhtOptions {
  /** The local address, and the first of the ports. */
  readonly place: HostPort;
  /** The name or IPv4 address at which devices reach this machine, if `place` doesn't tell. */
  readonly publicHost: string | undefined;
}

export interface PrivateDht {
  /** The address for `WN_DHT`. */
  readonly place: HostPort;
  close(): Promise<void>;
}

/** Throws `usage` if it can't listen there. */
export async function startPrivateDht({
  place,
  publicHost,
}: PrivateDhtOptions): Promise<PrivateDht> {
  const isEverywhere = place.host === ALL_INTERFACES_HOST || place.host === ANY_IPV4;
  const host = isEverywhere ? ANY_IPV4 : await ipv4Of(place.host);
  // A node's id is a hash of its public address, and others ignore a node whose id doesn't fit.
  const address = await ipv4Of(publicHost ?? (isEverywhere ? onlyOwnAddress() : host));
  const ports = Array.from({ length: NODES }, (_, index) => place.port + index);
  for (const port of ports) await checkFree(host, port);
  const nodes: HyperDht[] = [];
  for (const port of ports) {
    const bootstrap = port === place.port ? [] : [`${address}:${place.port}`];
    const options = { bootstrap, host, maxSize: RECORDS_MAX, maxPingDelay: PING_DELAY_MS_MAX };
    const node = HyperDht.bootstrapper(port, address, options);
    nodes.push(node);
    await node.fullyBootstrapped();
  }
  return {
    place: { host: publicHost ?? address, port: place.port },
    close: async () => void (await Promise.all(nodes.map((node) => node.destroy()))),
  };
}

async function ipv4Of(host: string): Promise<string> {
  const found = isIPv4(host) ? host : (await lookup(host, 4).catch(() => null))?.address;
  if (found !== undefined && isIPv4(found)) return found;
  throw new WnError('usage', `a DHT needs an IPv4 address, and ${host} has none`, {
    safe: 'nothing is served',
    hint: 'give an IPv4 address, or a name that has one',
  });
}

function onlyOwnAddress(): string {
  const [only, other] = (interfaceAddresses() ?? []).filter(
    ({ family, internal }) => family === 'IPv4' && !internal,
  );
  if (only !== undefined && other === undefined) return only.address;
  throw new WnError('usage', 'wn can’t tell at which address devices reach this machine', {
    safe: 'nothing is served',
    hint: 'name it: --public-host HOST',
  });
}

/** The library would leave the process hanging after a failed `bind`. */
async function checkFree(host: string, port: number): Promise<void> {
  const socket = createSocket('udp4');
  try {
    if (port > 65_535) throw new Error('there is no such port');
    await new Promise<void>((resolve, reject) =>
      socket.once('error', reject).bind(port, host, resolve),
    );
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    throw new WnError('usage', `can’t listen on UDP port ${port}: ${code ?? message}`, {
      safe: 'nothing is served',
      hint: 'a DHT needs the UDP port of --listen and the next two',
      cause,
    });
  } finally {
    await new Promise<void>((resolve) => socket.close(resolve));
  }
}
