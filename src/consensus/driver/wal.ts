/**
 * A voter's write-ahead log: Raft's state, and the entries that the ledger doesn't hold yet.
 * Certified entries are read from the ledger, which keeps them for good. So the log always reaches
 * back far enough for any follower, and snapshots are never sent.
 *
 * The log is one file of framed records (`core/model/frame.ts`), synced once per batch. A torn
 * record at the end was never acknowledged and is cut off.
 *
 *   "wnraft-1\n" record…
 *   record = [0, term, vote, commit] | [1, index, term, type, data] | [3, group]
 *          | [4, records ever written, records of this rewrite] | [5, term, index]
 *
 * Kind 3 is written after a recovery of the group: state written for another group is ignored. Kind
 * 2 held votes in older versions; votes follow from the entries, so it is skipped. Kind 4 begins the
 * file, and lets `WalRecordCounter` show lost records. Kind 5 is the floor that `recall.ts` found.
 */
import {
  asArray,
  asBytes,
  asUint,
  decodeCanonical,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import { record } from '../../core/encoding/codec.js';
import { concat, equalBytes, cachedFromHex, toHex, utf8 } from '../../core/bytes.js';
import { assert, WnError } from '../../core/errors.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import { RAFT_RECORD_BYTES_MAX } from '../limits.js';
import type { Path } from '../../core/ports.js';
import { isInterruptedAppend } from '../../core/model/tornTail.js';
import { limitSize, type EntryId } from '../raft/entries.js';
import type { ConfState, RaftEntry, HardState, Index, LogStorage, Term } from '../raft/types.js';
import { raftConfState } from '../strong/configuration.js';
import { RAFT_ENTRY_FIELD_CODECS } from '../strong/entry.js';
import { groupId } from '../strong/group.js';
import type { Ledger } from '../ledger/ledger.js';
import type { GroupId } from '../strong/types.js';
import type { MemberOptions, WalRecordCounter } from './options.js';
import { toRaftEntry } from './translate.js';

/** At this size, the write-ahead log is rewritten without entries that the ledger holds. */
const WAL_BYTES_TARGET = 16 * 1024 * 1024;

/** Entries kept in memory although the ledger holds them. */
const TAIL_ENTRIES = 1_024;

const PATH: Path = 'strong/raft';
const MAGIC = utf8('wnraft-1\n');
const ENTRY = record('entry', RAFT_ENTRY_FIELD_CODECS);

/** The data that one batch makes durable. */
export interface WalBatch {
  readonly hardState: HardState | null;
  readonly entries: readonly RaftEntry[];
}

export class WriteAheadLog implements LogStorage {
  /** Entries after `base`, as stored. */
  private tail: RaftEntry[] = [];
  private base: Index;
  private hard: HardState = { term: 0, vote: 0, commit: 0 };
  /** The group that the records belong to; the original group if the file names none. */
  private group: GroupId;
  private bytes = 0;
  /** The number of records that this member has ever made durable. */
  private count = 0;
  /** True if the file is damaged, or lacks records that it once had. */
  hasLostRecords = false;
  /** After such a loss: the member votes as if its log ended with this entry, or a later one. */
  floor: EntryId = { term: 0, index: 0 };
  /** File size at which the file is rewritten. */
  private bytesMax = WAL_BYTES_TARGET;

  private constructor(
    private readonly storage: MemberOptions['storage'],
    private readonly ledger: Ledger,
    private readonly counter: WalRecordCounter | undefined,
  ) {
    this.base = ledger.head().index;
    this.group = groupId(ledger.state.group.ws);
  }

  /**
   * Opens the log and rewrites the file. A killed process may have left its last write in memory
   * only, so the rewrite makes it durable. Throws `damage` if the log has lost records.
   */
  static async open(
    storage: MemberOptions['storage'],
    ledger: Ledger,
    counter?: WalRecordCounter,
  ): Promise<WriteAheadLog> {
    const log = await WriteAheadLog.read(storage, ledger, counter);
    if (log.hasLostRecords) throw new WnError('damage', `${PATH} has lost records`);
    await log.rewrite();
    return log;
  }

  /** Removes the entries that the ledger holds from the file. A damaged file stays recognisable. */
  static async compact(storage: MemberOptions['storage'], ledger: Ledger): Promise<void> {
    const log = await WriteAheadLog.read(storage, ledger);
    await (log.hasLostRecords ? storage.replace(PATH, new Uint8Array()) : log.rewrite());
  }

  /**
   * Reads the stored log without writing. Returns Raft's last term, and whether the log may have
   * entries that the ledger lacks.
   */
  static async left(
    storage: MemberOptions['storage'],
    ledger: Ledger,
  ): Promise<{ readonly term: Term; readonly hasEntries: boolean }> {
    const { hard, tail, hasLostRecords } = await WriteAheadLog.read(storage, ledger);
    return { term: hard.term, hasEntries: tail.length > 0 || hasLostRecords };
  }

  /** Reads the records up to the first damaged one, without writing. */
  static async read(
    storage: MemberOptions['storage'],
    ledger: Ledger,
    counter?: WalRecordCounter,
  ): Promise<WriteAheadLog> {
    const log = new WriteAheadLog(storage, ledger, counter);
    const bytes = await storage.read(PATH);
    const noted = counter?.last() ?? -1;
    if (bytes === null) log.hasLostRecords = noted >= 0;
    else log.load(bytes, noted);
    return log;
  }

  private load(bytes: Uint8Array, noted: number): void {
    let at = MAGIC.byteLength;
    this.hasLostRecords = !equalBytes(bytes.subarray(0, at), MAGIC);
    const entries: RaftEntry[] = [];
    let isCounted = true;
    while (!this.hasLostRecords) {
      const read = readRecord(bytes, at, RAFT_RECORD_BYTES_MAX);
      if (!read.ok) break;
      const parts = asArray(decodeCanonical(read.payload, RAFT_RECORD_BYTES_MAX), 'record of Raft');
      if (at === MAGIC.byteLength) isCounted = parts[0] === 4;
      const entry = this.take(parts);
      this.hasLostRecords = entry !== null && !placed(entries, entry);
      this.count += 1;
      at = read.next;
    }
    const isWhole = at >= bytes.byteLength || isInterruptedAppend(bytes.subarray(at), at);
    // Every file is written with a first record. Earlier versions wrote no count.
    this.hasLostRecords ||=
      !isWhole || at === MAGIC.byteLength || (isCounted && this.count < noted);
    this.count = Math.max(this.count, isCounted ? 0 : noted);
    if (this.group === this.ledger.state.group.id) return this.follow(entries);
    this.hard = { term: 0, vote: 0, commit: 0 };
    this.floor = { term: 0, index: 0 };
  }

  /**
   * Decodes a record. Returns an entry to the caller. Stores any other record in this object,
   * replacing the earlier one of its kind, and returns null.
   */
  private take(parts: readonly Canonical[]): RaftEntry | null {
    if (parts[0] === 0) {
      const [, term, vote, commit] = parts.map((part) => asUint(part, 'hard state'));
      this.hard = { term: term ?? 0, vote: vote ?? 0, commit: commit ?? 0 };
    } else if (parts[0] === 1) {
      return ENTRY.decode(parts.slice(1));
    } else if (parts[0] === 3) {
      this.group = toHex(asBytes(asArray(parts, 'group', 2)[1], 'group', 32));
    } else if (parts[0] === 4) {
      this.count = asUint(parts[1], 'count') - asUint(parts[2], 'count');
    } else if (parts[0] === 5) {
      this.floor = { term: asUint(parts[1], 'term'), index: asUint(parts[2], 'index') };
    }
    return null;
  }

  /**
   * Keeps the stored entries after the ledger's last one. Drops them all if they don't continue the
   * ledger, which may have received different entries from another member.
   */
  private follow(entries: readonly RaftEntry[]): void {
    const [first] = entries;
    if (first === undefined) return;
    const { base } = this;
    this.hasLostRecords ||= first.index > base + 1;
    const own = entries[base - first.index];
    const follows = first.index === base + 1 || own?.term === this.ledger.state.term;
    this.tail = follows ? entries.slice(base + 1 - first.index) : [];
  }

  /** Appends a batch; durable when resolved. If the disk is full, nothing has changed. */
  async append({ hardState, entries }: WalBatch): Promise<void> {
    const records: Canonical[] = entries.map(entryRecord);
    if (hardState !== null) records.push(hardRecord(hardState));
    if (records.length === 0) return;
    const frames = concat(records.map((record) => encodeRecord(encodeCanonical(record))));
    await this.storage.append(PATH, frames);
    this.bytes += frames.byteLength;
    this.count += records.length;
    this.counter?.note(this.count);
    for (const entry of entries) {
      assert(
        placed(this.tail, entry, this.base + 1),
        () =>
          `entry ${entry.index} doesn’t fit the write-ahead log, which has ${this.tail.length} entries after ${this.base}`,
      );
    }
    if (hardState !== null) this.hard = hardState;
  }

  /** Removes these entries and all after them. Durable when resolved. */
  async takeBack([first]: readonly RaftEntry[]): Promise<void> {
    if (first === undefined) return;
    this.tail.length = Math.min(this.tail.length, first.index - this.base - 1);
    await this.rewrite();
  }

  /** Empties this log after the ledger has grown past its end. Durable when resolved. */
  async restart(hardState: HardState | null): Promise<void> {
    this.hard = hardState ?? this.hard;
    this.base = this.ledger.head().index;
    this.tail = [];
    this.count += 1;
    await this.rewrite();
  }

  /** Makes a log that has lost records usable again. Only `recall.ts` knows safe arguments. */
  async resume(term: Term, floor: EntryId): Promise<void> {
    this.hard = { term, vote: 0, commit: this.base };
    this.floor = floor;
    this.count = Math.max(this.count, this.counter?.last() ?? 0) + 1;
    await this.rewrite();
  }

  /** What this member has on disk, for a member that has lost its own records. */
  get position(): { readonly term: Term; readonly last: EntryId; readonly certified: Index } {
    const index = this.lastIndex();
    const last = { term: this.term(index) ?? 0, index };
    const { state } = this.ledger;
    return { term: Math.max(this.hard.term, last.term, state.term), last, certified: state.index };
  }

  /** Drops entries that the ledger holds, except for a tail that followers may still need. */
  async trim(): Promise<void> {
    const held = this.ledger.head().index;
    const drop = Math.min(held - TAIL_ENTRIES - this.base, this.tail.length);
    if (drop > TAIL_ENTRIES) {
      this.tail = this.tail.slice(drop);
      this.base += drop;
    }
    if (this.bytes > this.bytesMax) await this.rewrite();
  }

  /** Atomically replaces the file by one without the entries that the ledger holds. */
  private async rewrite(): Promise<void> {
    const held = this.ledger.head().index;
    const records: Canonical[] = [hardRecord(this.hard)];
    const { group, successions } = this.ledger.state;
    if (successions.length > 0) records.push([3, cachedFromHex(group.id)]);
    if (this.floor.index > 0) records.push([5, this.floor.term, this.floor.index]);
    records.push(...this.tail.filter(({ index }) => index > held).map(entryRecord));
    records.unshift([4, this.count, records.length + 1]);
    const frames = records.map((record) => encodeRecord(encodeCanonical(record)));
    const bytes = concat([MAGIC, ...frames]);
    await this.storage.replace(PATH, bytes);
    this.counter?.note(this.count);
    this.bytes = bytes.byteLength;
    this.bytesMax = Math.max(WAL_BYTES_TARGET, 2 * bytes.byteLength);
  }

  // LogStorage, as Raft reads it

  initialState(): { hardState: HardState; confState: ConfState } {
    const { state } = this.ledger;
    const commit = Math.max(this.hard.commit, state.index);
    const term = Math.max(this.hard.term, state.term);
    const vote = term === this.hard.term ? this.hard.vote : 0;
    const known = term > 0 || commit > 0;
    return {
      hardState: known ? { term, vote, commit: Math.min(commit, this.lastIndex()) } : this.hard,
      confState: raftConfState(state.configuration),
    };
  }

  /**
   * Raft never sends a recovery entry: members get it, and everything before it, from the ledger.
   */
  firstIndex(): Index {
    const recovered = this.ledger.state.successions.at(-1)?.index ?? 0;
    return Math.max(recovered, this.ledger.lastMove()) + 1;
  }

  lastIndex(): Index {
    return this.base + this.tail.length;
  }

  term(index: Index): Term | null {
    if (index === 0) return 0;
    if (index > this.base) return this.tail[index - this.base - 1]?.term ?? null;
    return this.ledger.entries(index, index + 1, 1)[0]?.term ?? null;
  }

  entries(lo: Index, hi: Index, maxBytes: number): readonly RaftEntry[] {
    assert(hi <= this.lastIndex() + 1, `no entries up to ${hi} are stored`);
    if (lo > this.base) {
      const stored = this.tail.slice(lo - this.base - 1, hi - this.base - 1);
      return limitSize(stored, maxBytes);
    }
    const older = this.ledger.entries(lo, Math.min(hi, this.base + 1), maxBytes);
    return limitSize(older.map(toRaftEntry), maxBytes);
  }

  snapshot(): null {
    return null;
  }
}

/**
 * Inserts an entry and drops any stored at or after its index. Returns false if it leaves a gap.
 */
function placed(
  entries: RaftEntry[],
  entry: RaftEntry,
  first = entries[0]?.index ?? entry.index,
): boolean {
  const place = entry.index - first;
  if (place < 0 || place > entries.length) return false;
  entries.length = place;
  entries.push(entry);
  return true;
}

function hardRecord({ term, vote, commit }: HardState): Canonical {
  return [0, term, vote, commit];
}

function entryRecord(entry: RaftEntry): Canonical {
  return [1, ...ENTRY.encode(entry)];
}
