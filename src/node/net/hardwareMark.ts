/** Tells a server that has only got a new machine id from its clone (docs/design/reports.md). */
import { hostname } from 'node:os';
import { hashMark, inodeMark } from '../disk/copyIdentity.js';
import { ignoringSystemErrors } from '../disk/faults.js';
import { interfaceAddresses } from './interfaces.js';

/**
 * Recognises a folder and its machine without the machine id. A copied folder has another inode. A
 * cloned disk has the same, but its machine has another host name or other network cards. Null if
 * the system hides any of these.
 */
export function hardwareMark(folder: string): string | null {
  const [inode, addresses] = [ignoringSystemErrors(() => inodeMark(folder)), interfaceAddresses()];
  if (inode == null || addresses === null) return null;
  // A tunnel has no hardware address.
  const cards = addresses
    .filter(({ internal }) => !internal)
    .map(({ mac, address }) => (/[1-9a-f]/.test(mac) ? mac : address));
  return hashMark(['wn/hardware/1', inode, hostname(), ...new Set(cards.sort())].join('\0'));
}
