/**
 * Finds commits by the beginning of their id. Ids are random, so one index entry per id would make
 * every commit write its own page. Instead, ids are kept in a tree of buffers, one for each prefix.
 * New ids go into the root buffer. A full buffer distributes its ids by their next digit to the
 * buffers below it, many at a time. Only 4 bytes of each id are stored here; `history.ts` has the
 * rest.
 *
 *   buffer = (first 4 bytes of the id, log u32, seq u48)*     under the digits that all begin with
 */
import { uintAt } from '../../core/bytes.js';
import type { CommitId } from '../../core/model/ids.js';
import type { LogNumber } from './records.js';
import { key, type Tables } from './tables.js';

/** A commit's position, with the log given by its number. */
export interface CommitRefByLogNumber {
  readonly log: LogNumber;
  readonly seq: number;
}

const ENTRY_BYTES = 14;
/** About the size of a node of the index. */
const BUFFER_BYTES_MAX = 256 * ENTRY_BYTES;
/** Hex digits of a whole id, and of the part that is stored here. */
const ID_DIGITS = 64;
const DIGITS_MAX = 8;

export class CommitIdIndex {
  /** Ids added since the last `save`. */
  private fresh: { readonly id: CommitId; readonly at: CommitRefByLogNumber }[] = [];
  /** Lookup table for the first entries of `fresh`, extended on demand. */
  private readonly byId = new Map<CommitId, CommitRefByLogNumber>();

  constructor(private readonly tables: Tables) {}

  note(id: CommitId, at: CommitRefByLogNumber): void {
    this.fresh.push({ id, at });
  }

  /** Drops unsaved ids. */
  discard(): void {
    this.fresh = [];
    this.byId.clear();
  }

  /**
   * Commits whose id begins with these hex digits. May rarely include others, so callers must
   * compare the whole id.
   */
  *startingWith(digits: string): Iterable<CommitRefByLogNumber> {
    if (digits.length === ID_DIGITS) {
      const at = this.freshAt(digits);
      if (at !== undefined) yield at;
    } else {
      for (const { id, at } of this.fresh) if (id.startsWith(digits)) yield at;
    }
    const sought = digits.slice(0, DIGITS_MAX);
    for (let length = 0; length < sought.length; length++) {
      const buffer = this.tables.get(key.commitIds(sought.slice(0, length)));
      if (buffer === undefined) return;
      yield* entriesOf(buffer, sought);
    }
    for (const [, buffer] of this.tables.prefix(key.commitIds(sought))) {
      yield* entriesOf(buffer, sought);
    }
  }

  private freshAt(id: CommitId): CommitRefByLogNumber | undefined {
    for (const { id: noted, at } of this.fresh.slice(this.byId.size)) this.byId.set(noted, at);
    return this.byId.get(id);
  }

  /** Encodes new ids into the index's overlay. */
  save(): void {
    if (this.fresh.length === 0) return;
    const entries = Buffer.allocUnsafe(this.fresh.length * ENTRY_BYTES);
    let end = 0;
    for (const { id, at } of this.fresh) {
      const { log, seq } = at;
      entries.write(id.slice(0, DIGITS_MAX), end, 'hex');
      entries.writeUInt32BE(log, end + 4);
      entries.writeUIntBE(seq, end + 8, 6);
      end += ENTRY_BYTES;
    }
    this.discard();
    this.put('', entries);
  }

  /** Adds entries whose ids begin with `digits` to their buffer, or to those below it. */
  private put(digits: string, entries: Buffer): void {
    const at = key.commitIds(digits);
    const before = this.tables.get(at);
    const all = before === undefined ? entries : Buffer.concat([before, entries]);
    if (all.byteLength <= BUFFER_BYTES_MAX || digits.length === DIGITS_MAX) {
      this.tables.put(at, all);
      return;
    }
    // Keeps an empty buffer, because a search stops descending at a missing one.
    this.tables.put(at, Buffer.alloc(0));
    for (const [digit, part] of byDigit(all, digits.length).entries()) {
      if (part.byteLength > 0) this.put(digits + digit.toString(16), part);
    }
  }
}

/** Entries of a buffer whose ids begin with `digits`, which are eight at most. */
function* entriesOf(buffer: Uint8Array, digits: string): Iterable<CommitRefByLogNumber> {
  const least = parseInt(digits.padEnd(DIGITS_MAX, '0'), 16);
  const greatest = parseInt(digits.padEnd(DIGITS_MAX, 'f'), 16);
  for (let at = 0; at < buffer.length; at += ENTRY_BYTES) {
    const head = uintAt(buffer, at, 4);
    if (head < least || head > greatest) continue;
    yield { log: uintAt(buffer, at + 4, 4), seq: uintAt(buffer, at + 8, 6) };
  }
}

/** Splits entries into sixteen parts by one digit of their ids. */
function byDigit(entries: Buffer, place: number): readonly Buffer[] {
  const shift = place % 2 === 0 ? 4 : 0;
  const digitAt = (at: number): number => ((entries[at + (place >> 1)] ?? 0) >> shift) & 15;
  const counts = new Array<number>(16).fill(0);
  for (let at = 0; at < entries.length; at += ENTRY_BYTES) counts[digitAt(at)]! += 1;
  const parts = counts.map((count) => Buffer.allocUnsafe(count * ENTRY_BYTES));
  for (let at = entries.length - ENTRY_BYTES; at >= 0; at -= ENTRY_BYTES) {
    const digit = digitAt(at);
    const part = parts[digit]!;
    const to = --counts[digit]! * ENTRY_BYTES;
    for (let index = 0; index < ENTRY_BYTES; index++) part[to + index] = entries[at + index]!;
  }
  return parts;
}
