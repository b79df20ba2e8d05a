/**
 * This machine's network interfaces. Android, some sandboxes, and a systemd unit without
 * `AF_NETLINK` forbid listing them. Sockets work there all the same.
 */
import { networkInterfaces, type NetworkInterfaceInfo } from 'node:os';
import { tryOr } from '../../core/errors.js';

export type InterfaceAddress = NetworkInterfaceInfo & {
  /** The interface's name, such as `eth0`. */
  readonly name: string;
};

export const INTERFACES_HIDDEN = 'this system doesn’t let wn list its network interfaces';

/** Null if the system forbids the listing. */
export function interfaceAddresses(): readonly InterfaceAddress[] | null {
  return tryOr(null, () =>
    Object.entries(networkInterfaces()).flatMap(([name, infos = []]) =>
      infos.map((info) => ({ ...info, name })),
    ),
  );
}
