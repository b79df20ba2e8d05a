/** Entry sizes as counted in limits. */
import type { RaftEntry, Index, Term } from './types.js';

/** Identifies an entry by its index and term. */
export interface EntryId {
  readonly term: Term;
  readonly index: Index;
}

/** Returns the size that counts in limits: that of etcd's protobuf encoding. */
export function entrySize({ term, index, type, data }: RaftEntry): number {
  const head = 2 + varintBytes(term) + varintBytes(index) + (type === 'normal' ? 0 : 2);
  const length = data.byteLength;
  return length === 0 ? head : head + 1 + varintBytes(length) + length;
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 128; rest = Math.floor(rest / 128)) bytes++;
  return bytes;
}

export function entriesSize(entries: readonly RaftEntry[]): number {
  return entries.reduce((sum, entry) => sum + entrySize(entry), 0);
}

/** Returns the size of the application data alone. A term's first entry has none. */
export function payloadsSize(entries: readonly RaftEntry[]): number {
  return entries.reduce((sum, { data }) => sum + data.byteLength, 0);
}

/** Returns as many entries as fit into `maxBytes`, but at least one. */
export function limitSize(entries: readonly RaftEntry[], maxBytes: number): readonly RaftEntry[] {
  let size = 0;
  for (const [at, entry] of entries.entries()) {
    size += entrySize(entry);
    if (at > 0 && size > maxBytes) return entries.slice(0, at);
  }
  return entries;
}
