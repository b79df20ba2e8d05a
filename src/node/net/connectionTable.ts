/**
 * Decides which connections a listener keeps. A caller is a stranger until it has shown a right, and
 * a member afterwards. Strangers give way to new callers, since a few silent ones could otherwise
 * block all others. The limits for strangers don't count members, so an office can share an address.
 */
import {
  CONNECTIONS_DEFAULT,
  STRANGERS_DEFAULT,
  STRANGERS_PER_ADDRESS_DEFAULT,
} from '../../core/limits.js';
import { readText } from '../disk/readFile.js';

export interface ConnectionLimits {
  readonly all: number;
  /** Strangers from one address. */
  readonly perAddress: number;
  /** Strangers from all addresses. */
  readonly unproven: number;
}

export const DEFAULT_CONNECTION_LIMITS: ConnectionLimits = {
  all: CONNECTIONS_DEFAULT,
  perAddress: STRANGERS_PER_ADDRESS_DEFAULT,
  unproven: STRANGERS_DEFAULT,
};

/** In a full table, one member keeps this share of the places, and at least `MEMBER_PLACES_MIN`. */
const MEMBER_SHARE = 1 / 16;
const MEMBER_PLACES_MIN = 8;
/** File descriptors that connections leave for the process's files. */
const DESCRIPTORS_RESERVED = 256;

export interface TableEntry {
  /** The caller's address. */
  readonly from: string;
  /** Closes the connection, because the listener has reached a limit. */
  readonly refuse: (why: string) => void;
}

export class ConnectionTable {
  private readonly strangers = new EntryGroups();
  private readonly members = new EntryGroups();
  private readonly descriptorsMax = descriptorsForConnections();

  constructor(private readonly limits: () => ConnectionLimits = () => DEFAULT_CONNECTION_LIMITS) {}

  /** Adds a stranger, and refuses others until it fits. Returns false if it was refused itself. */
  add(entry: TableEntry): boolean {
    for (let full = this.reachedLimit(entry); full !== null; full = this.reachedLimit(entry)) {
      const [what, [yielding = entry]] = full;
      this.remove(yielding);
      yielding.refuse(`too many ${what}`);
      if (yielding === entry) return false;
    }
    this.strangers.add(entry.from, entry);
    return true;
  }

  /** Counts a stranger as a connection of `member` from now on. May be called again. */
  admit(entry: TableEntry, member: unknown): void {
    if (this.strangers.delete(entry)) this.members.add(member, entry);
  }

  remove(entry: TableEntry): void {
    this.strangers.delete(entry);
    this.members.delete(entry);
  }

  /** The limit that one more stranger would exceed, and the group whose oldest entry gives way. */
  private reachedLimit({ from }: TableEntry): readonly [string, ReadonlySet<TableEntry>] | null {
    const { strangers, members } = this;
    const limits = this.limits();
    const all = Math.min(limits.all, this.descriptorsMax);
    const ofAddress = strangers.of(from);
    if (ofAddress.size >= limits.perAddress) return ['connections from one address', ofAddress];
    if (strangers.size >= limits.unproven)
      return ['connections that have not proven who they are', strangers.largest()];
    if (strangers.size + members.size < all) return null;
    const ofMember = members.largest();
    return ofMember.size > Math.max(MEMBER_PLACES_MIN, all * MEMBER_SHARE)
      ? ['connections of one device', ofMember]
      : ['connections', strangers.largest()];
  }
}

const NO_ENTRIES: ReadonlySet<TableEntry> = new Set();

/** Entries by address or by member. Each group has its oldest entry first. */
class EntryGroups {
  private readonly groups = new Map<unknown, Set<TableEntry>>();
  private readonly keys = new Map<TableEntry, unknown>();

  get size(): number {
    return this.keys.size;
  }

  of(key: unknown): ReadonlySet<TableEntry> {
    return this.groups.get(key) ?? NO_ENTRIES;
  }

  largest(): ReadonlySet<TableEntry> {
    let largest = NO_ENTRIES;
    for (const group of this.groups.values()) if (group.size > largest.size) largest = group;
    return largest;
  }

  add(key: unknown, entry: TableEntry): void {
    this.groups.set(key, (this.groups.get(key) ?? new Set<TableEntry>()).add(entry));
    this.keys.set(entry, key);
  }

  /** Returns false if the entry isn't here. */
  delete(entry: TableEntry): boolean {
    const key = this.keys.get(entry);
    if (!this.keys.delete(entry)) return false;
    const group = this.groups.get(key)!;
    group.delete(entry);
    if (group.size === 0) this.groups.delete(key);
    return true;
  }
}

/** Without this bound, strangers could take the descriptors that the process needs to store commits. */
function descriptorsForConnections(): number {
  // Only Linux has that file. The limits of the other systems are above the defaults.
  const [, max] = /^Max open files +(\d+)/m.exec(readText('/proc/self/limits') ?? '') ?? [];
  if (max === undefined) return Infinity;
  return Math.max(Number(max) / 2, Number(max) - DESCRIPTORS_RESERVED);
}
