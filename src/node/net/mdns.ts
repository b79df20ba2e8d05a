/**
 * `LocalNetwork` by multicast DNS over IPv4. `bonjour-service` keeps the records and answers, on a
 * socket of its own for each network. This module makes up for its weaknesses:
 *
 * - The library tells every address of the machine to every network, and answers each question.
 * - The library prints to standard output, and throws within its sockets.
 * - Its browser's time grows with the square of a packet's content, so packets are read here.
 */
import type { RemoteInfo } from 'node:dgram';
import { BlockList, isIPv4 } from 'node:net';
import type Bonjour from 'bonjour-service';
import { WnError } from '../../core/errors.js';
import { MDNS_RECORDS_MAX } from '../../core/limits.js';
import type { Announcement, LocalNetwork, ReceivedAnnouncement } from '../../core/lanPorts.js';
import { errnoOf } from '../disk/faults.js';
import { SYSTEM } from '../system/current.js';
import { interfaceAddresses, INTERFACES_HIDDEN, type InterfaceAddress } from './interfaces.js';

/** Strings in one TXT record that are read. */
const MDNS_STRINGS_MAX = 8;
/** Network interfaces that are used, and the interval at which we check them for changes. */
const MDNS_INTERFACES_MAX = 8;
const MDNS_INTERFACES_LOOK_MS = 5_000;
/** Interval between two answers to the same network (RFC 6762, section 6). */
const MDNS_ANSWER_MS = 1_000;

const TYPE = 'wn';
const SERVICE = '_wn._tcp.local';
const TAG_KEY = 'm';
/** Delays after the first query at which it is repeated. The gap doubles (RFC 6762, 5.2). */
const ASK_AGAIN_MS = [1_000, 3_000];

/** The used part of `multicast-dns`, on which `bonjour-service` runs. */
interface Mdns {
  on(event: 'response', listener: (packet: MdnsPacket, from: RemoteInfo) => void): void;
  on(event: 'error' | 'warning', listener: (error: Error) => void): void;
  query(name: string, type: string, sent?: (error?: Error | null) => void): void;
  respond(response: unknown, then?: (error?: Error | null) => void): void;
}

export interface MdnsPacket {
  readonly answers: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
}

export interface DnsRecord {
  readonly name: string;
  readonly type: string;
  readonly ttl?: number;
  readonly data?: unknown;
}

export const localNetwork: LocalNetwork = {
  async announce(next) {
    let active = await announceOn(ownAddresses(), next());
    let ended = false;
    // Another network gets another name, so that observers can't link the two announcements.
    const change = async (): Promise<void> => {
      const addresses = ownAddresses();
      if (ended || String(addresses) === String(active.addresses)) return;
      await active.stop();
      active = NO_ANNOUNCEMENT;
      if (addresses.length > 0) active = await announceOn(addresses, next());
    };
    let changing = Promise.resolve();
    const timer = setInterval(() => {
      // A change that fails is tried again next time.
      changing = changing.then(change).catch(() => undefined);
    }, MDNS_INTERFACES_LOOK_MS);
    return async () => {
      ended = true;
      clearInterval(timer);
      await changing;
      await active.stop();
    };
  },

  async browse(seen) {
    const links = ownLinks();
    const sockets = await open(ownAddresses());
    const ask = (): Promise<unknown>[] =>
      sockets.map(({ mdns }) => new Promise((sent) => mdns.query(SERVICE, 'PTR', sent)));
    for (const { mdns } of sockets) {
      mdns.on('response', (packet, { address }) => {
        const link = isIPv4(address) && links.find(({ subnet }) => subnet.check(address));
        if (!link) return;
        for (const announcement of announcementsInPacket(packet, address))
          seen({ ...announcement, network: link.network });
      });
    }
    const close = (): void => sockets.forEach(({ bonjour }) => bonjour.destroy());
    const errors = await Promise.all(ask());
    const isBlocked = errors.every((error) => errnoOf(error) === 'EHOSTUNREACH');
    if (SYSTEM.programs.needsConsent && isBlocked) {
      close();
      throw noConsentError();
    }
    const timers = ASK_AGAIN_MS.map((ms) => setTimeout(ask, ms));
    return () => {
      timers.forEach(clearTimeout);
      close();
    };
  },
};

/** The message says what to do, because `wn status` shows no hint for a device. */
function noConsentError(): WnError {
  const remedy =
    'allow node, or your terminal, in System Settings > Privacy & Security > Local Network';
  return new WnError('unreachable', `macOS doesn’t let wn use the local network; ${remedy}`, {
    details: { reason: 'no_consent' },
  });
}

interface ActiveAnnouncement {
  readonly addresses: readonly string[];
  stop(): Promise<void>;
}

const NO_ANNOUNCEMENT: ActiveAnnouncement = { addresses: [], stop: () => Promise.resolve() };

async function announceOn(
  addresses: readonly string[],
  what: Announcement,
): Promise<ActiveAnnouncement> {
  const sockets = await open(addresses);
  for (const { bonjour } of sockets) {
    bonjour.publish({
      name: what.instance,
      type: TYPE,
      port: what.port,
      host: `${what.instance}.local`,
      txt: { [TAG_KEY]: what.tag },
      // Skips the probe for name conflicts, since the name is random.
      probe: false,
    });
  }
  return {
    addresses,
    async stop() {
      await Promise.all(
        sockets.map(async ({ bonjour }) => {
          await new Promise<void>((done) => bonjour.unpublishAll(() => done()));
          bonjour.destroy();
        }),
      );
    },
  };
}

interface Socket {
  readonly bonjour: Bonjour;
  readonly mdns: Mdns;
}

/** Opens a socket for each address. Throws `unreachable` if there is no usable one. */
async function open(addresses: readonly string[]): Promise<readonly Socket[]> {
  const { default: Service } = await import('bonjour-service');
  const opened = await Promise.all(
    addresses.map(async (address) => {
      // A socket that is bound to the address itself hears nothing that is sent to the group.
      const options = { interface: address, bind: '0.0.0.0' };
      const bonjour = new Service(options as object, () => undefined);
      const { mdns } = bonjour['server'] as { readonly mdns: Mdns };
      limitAnswers(mdns);
      const fault = await new Promise<Error | null>((resolve) => {
        mdns.on('error', resolve);
        (mdns as unknown as NodeJS.EventEmitter).once('ready', () => resolve(null));
      });
      if (fault === null) return { bonjour, mdns };
      bonjour.destroy();
      return null;
    }),
  );
  const sockets = opened.filter((socket) => socket !== null);
  if (sockets.length > 0) return sockets;
  throw new WnError('unreachable', 'this machine has no local network to search', {
    hint: 'nothing was exchanged over it; check the network, and that other programs share UDP port 5353',
    details: { reason: 'no_connection' },
  });
}

/**
 * Leaves out address records, which would reveal the machine's other networks, and answers at most
 * once a second.
 */
function limitAnswers(mdns: Mdns): void {
  const respond = mdns.respond.bind(mdns);
  let waiting: NodeJS.Timeout | null = null;
  let againMs = 0;
  mdns.respond = (response, then) => {
    const records = recordsOf(response).filter(({ type }) => type !== 'A' && type !== 'AAAA');
    const goodbye = records.some(({ ttl }) => ttl === 0);
    const nowMs = performance.now();
    if (goodbye || nowMs >= againMs) {
      againMs = nowMs + MDNS_ANSWER_MS;
      if (waiting !== null) clearTimeout(waiting);
      waiting = null;
      respond(records, then);
      return;
    }
    then?.(null);
    // Questions that came meanwhile get one common answer.
    waiting ??= setTimeout(() => mdns.respond(records), againMs - nowMs).unref();
  };
}

function recordsOf(response: unknown): readonly DnsRecord[] {
  if (Array.isArray(response)) return response as readonly DnsRecord[];
  const { answers, additionals } = response as MdnsPacket;
  return [...answers, ...additionals];
}

/** Extracts `wn`'s announcements from an untrusted mDNS packet, in linear time. */
export function announcementsInPacket(
  packet: MdnsPacket,
  host: string,
): readonly ReceivedAnnouncement[] {
  const ports = new Map<string, number>();
  const tags = new Map<string, string>();
  const records = [...packet.answers.slice(0, MDNS_RECORDS_MAX), ...packet.additionals];
  for (const { name, type, ttl, data } of records.slice(0, MDNS_RECORDS_MAX)) {
    if ((type !== 'SRV' && type !== 'TXT') || ttl === 0 || typeof name !== 'string') continue;
    const instance = instanceOf(name);
    if (instance === null) continue;
    if (type === 'TXT') tags.set(instance, tagIn(data));
    else ports.set(instance, (data as { readonly port: number }).port);
  }
  return [...ports].flatMap(([instance, port]) => {
    const tag = tags.get(instance);
    return tag === undefined || tag === '' ? [] : [{ instance, tag, port, host }];
  });
}

function instanceOf(name: string): string | null {
  const lower = name.toLowerCase();
  return lower.endsWith(`.${SERVICE}`) ? lower.slice(0, -SERVICE.length - 1) : null;
}

/** Returns the announcement's tag from the strings of a TXT record, or '' if there is none. */
function tagIn(strings: unknown): string {
  if (!Array.isArray(strings)) return '';
  const head = `${TAG_KEY}=`;
  for (const bytes of strings.slice(0, MDNS_STRINGS_MAX) as readonly unknown[]) {
    const text = Buffer.isBuffer(bytes) ? bytes.toString('latin1') : '';
    if (text.startsWith(head)) return text.slice(head.length);
  }
  return '';
}

/** Throws `unreachable` if the system hides them, because the library needs the list, too. */
function listInterfaces(): readonly InterfaceAddress[] {
  const all = interfaceAddresses();
  if (all !== null) return all;
  throw new WnError('unreachable', `${INTERFACES_HIDDEN}, so it can’t search the local network`, {
    hint: 'in a systemd unit, add AF_NETLINK to RestrictAddressFamilies; elsewhere use a relay, or a remote with an address',
    details: { reason: 'no_connection' },
  });
}

/** Returns one IPv4 address of each network interface, except loopback. */
function ownAddresses(): readonly string[] {
  return listInterfaces()
    .filter(({ family, internal }) => family === 'IPv4' && !internal)
    .filter(({ name }, at, all) => name !== all[at - 1]?.name)
    .map(({ address }) => address)
    .slice(0, MDNS_INTERFACES_MAX);
}

/** The subnets of this machine. Packets from other senders are ignored (RFC 6762, 11). */
function ownLinks(): readonly { readonly network: string; readonly subnet: BlockList }[] {
  return listInterfaces().flatMap(({ family, address, cidr }) => {
    const prefix = Number(cidr?.split('/')[1]);
    if (family !== 'IPv4' || !(prefix > 0)) return [];
    const subnet = new BlockList();
    subnet.addSubnet(address, prefix, 'ipv4');
    return { network: address, subnet };
  });
}
