/**
 * Finds the proxy that the environment names for a host and port. HTTPS_PROXY, HTTP_PROXY,
 * ALL_PROXY and NO_PROXY are read in either case, as by curl and Git. In addition, NO_PROXY may
 * name a port, and begin a name with `*`.
 */
import { BlockList, isIP } from 'node:net';
import type { Environment } from '../../core/ports.js';
import type { HostPort } from './tcp.js';

/**
 * The proxy as the environment names it; null for a direct connection. A `preferred` proxy replaces
 * all variables but NO_PROXY, and an empty one means none.
 */
export function proxyUrlFor(
  place: HostPort,
  encrypted: boolean,
  env: Environment,
  preferred?: string,
): string | null {
  const named =
    preferred ??
    variable(env, encrypted ? 'https_proxy' : 'http_proxy') ??
    variable(env, 'all_proxy');
  if (!named || matchesNoProxy(place, variable(env, 'no_proxy') ?? '')) return null;
  // Without a scheme a proxy speaks plain HTTP.
  return named.includes('://') ? named : `http://${named}`;
}

/** An empty variable counts as unset. */
function variable(env: Environment, name: string): string | null {
  return env[name] || env[name.toUpperCase()] || null;
}

/** Whether `list`, the value of NO_PROXY, has an entry that matches this host and port. */
export function matchesNoProxy({ host, port }: HostPort, list: string): boolean {
  const name = host.toLowerCase().replace(/%.*|\.$/, '');
  return list
    .toLowerCase()
    .split(/[\s,]+/)
    .some((entry) => {
      const [pattern, of] = parsed(entry);
      if (pattern === '' || (of !== null && of !== port)) return false;
      return isIP(name) === 0 ? matchesName(pattern, name) : matchesAddress(pattern, name);
    });
}

/** `host`, `host:port`, `[address]:port`; an IPv6 address without brackets has no port. */
function parsed(entry: string): readonly [pattern: string, port: number | null] {
  const [, bracketed, plain, port] = /^(?:\[(.*)\]|([^:]*))(?::(\d+))?$/.exec(entry) ?? [];
  return [bracketed ?? plain ?? entry, port === undefined ? null : Number(port)];
}

/** A domain covers its subdomains, with or without a leading dot. */
function matchesName(pattern: string, name: string): boolean {
  if (pattern.startsWith('*')) return name.endsWith(pattern.slice(1));
  const domain = pattern.replace(/^\.|\.$/g, '');
  return domain !== '' && (name === domain || name.endsWith(`.${domain}`));
}

/** An address, or a network as `10.0.0.0/8`. */
function matchesAddress(pattern: string, address: string): boolean {
  if (pattern === '*') return true;
  const [, network = '', bits] = /^([^/]*)(?:\/(\d+))?$/.exec(pattern) ?? [];
  const family = familyOf(network);
  const most = family === 'ipv6' ? 128 : 32;
  const length = Number(bits ?? most);
  if (family === null || length > most) return false;
  const list = new BlockList();
  list.addSubnet(network, length, family);
  return list.check(address, familyOf(address) ?? 'ipv4');
}

function familyOf(address: string): 'ipv4' | 'ipv6' | null {
  const version = isIP(address);
  return version === 0 ? null : version === 6 ? 'ipv6' : 'ipv4';
}
