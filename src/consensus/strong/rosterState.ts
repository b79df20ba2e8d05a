/**
 * The roster in the ledger's state: the records of the last checkpoint, and the changes since.
 * Immutable, so earlier versions stay valid. A checkpoint has all records in one sorted piece, so
 * that a command finds the few that it needs without going through the others.
 *
 *   piece = count (u32 LE) ‖ (row (16) ‖ end of its record (u32 LE))… ‖ record…
 */
import {
  decodeRosterRecord,
  encodeRosterRecord,
  rowOfRecord,
  type RosterRecord,
  type RosterRow,
} from '../../caps/roster/records.js';
import { Roster } from '../../caps/roster/roster.js';
import { bufferOf, concat } from '../../core/bytes.js';
import { lowerBound } from '../../core/collections.js';
import { Trie } from './trie.js';

const [COUNT_BYTES, ROW_BYTES, END_BYTES] = [4, 16, 4];
const SLOT_BYTES = ROW_BYTES + END_BYTES;

class StoredRoster {
  readonly count: number;
  private readonly piece: Buffer;

  constructor(readonly bytes: Uint8Array) {
    this.piece = bufferOf(bytes);
    this.count = this.piece.readUInt32LE(0);
  }

  static of(records: readonly (readonly [RosterRow, Uint8Array])[]): StoredRoster {
    const table = Buffer.alloc(slotAt(records.length));
    table.writeUInt32LE(records.length);
    let end = table.byteLength;
    records.forEach(([row, record], place) => {
      table.write(row, slotAt(place), 'hex');
      table.writeUInt32LE((end += record.byteLength), slotAt(place) + ROW_BYTES);
    });
    return new StoredRoster(concat([table, ...records.map(([, record]) => record)]));
  }

  row(place: number): RosterRow {
    return this.piece.toString('hex', slotAt(place), slotAt(place) + ROW_BYTES);
  }

  record(place: number): Uint8Array {
    const endOf = (at: number): number => this.piece.readUInt32LE(slotAt(at) + ROW_BYTES);
    return this.bytes.subarray(place === 0 ? slotAt(this.count) : endOf(place - 1), endOf(place));
  }

  find(row: RosterRow): RosterRecord | undefined {
    const place = lowerBound(this.count, (at) => this.row(at) < row);
    const isHere = place < this.count && this.row(place) === row;
    return isHere ? decodeRosterRecord(this.record(place)) : undefined;
  }
}

function slotAt(place: number): number {
  return COUNT_BYTES + place * SLOT_BYTES;
}

export class RosterState extends Roster {
  static readonly empty = new RosterState(null, Trie.empty());

  private constructor(
    private readonly stored: StoredRoster | null,
    private readonly changed: Trie<RosterRecord>,
  ) {
    super((row) => changed.get(row) ?? stored?.find(row));
  }

  /** For the result of `encode`, whose checksum the caller has checked. */
  static decode(piece: Uint8Array): RosterState {
    return new RosterState(new StoredRoster(piece), Trie.empty());
  }

  with(records: readonly RosterRecord[]): RosterState {
    const changed = records.reduce((all, one) => all.with(rowOfRecord(one), one), this.changed);
    return new RosterState(this.stored, changed);
  }

  /** Null if there is no roster. Equal rosters have equal bytes. */
  encode(): Uint8Array | null {
    const { stored, changed } = this;
    if (changed.size === 0) return stored?.bytes ?? null;
    const all = new Map<RosterRow, Uint8Array>();
    for (let place = 0; place < (stored?.count ?? 0); place++)
      all.set(stored!.row(place), stored!.record(place));
    for (const [row, record] of changed.entries()) all.set(row, encodeRosterRecord(record));
    return StoredRoster.of([...all].sort(([a], [b]) => (a < b ? -1 : 1))).bytes;
  }
}
