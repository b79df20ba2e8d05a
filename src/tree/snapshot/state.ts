/**
 * Records each path of the working directory as it was when the file last matched its worknode. An
 * entry has the worknode, the stamp, and the base: the document version on disk, with the fields
 * rendered over it. The record is durable, since edits are understood by comparing with it.
 *
 *     tree/state     "wntree-1" entry… record("count length")      in tree order, numbers in decimal
 *     tree/journal   records since:
 *                    [0, commit | null, [removed path…], [entry…], number]
 *                    [1, [[entry, hash]…], [path…], number]        an intent
 *     tree/invalid   see `snapshotLabel.ts`
 *
 * `core/model/packedFile.ts` has the layout of an entry.
 *
 * A journal record that goes with a commit counts only if that commit is stored. The record is
 * durable first, so there is never one without the other. An intent announces files that are about
 * to be written or removed, and holds until the next record of kind 0. `recover.ts` uses it after a
 * crash. Records are numbered, so that missing ones show. Those of earlier versions have no number.
 */
import { bufferOf, equalBytes, fromHex, toHex, utf8 } from '../../core/bytes.js';
import {
  asArray,
  decodeCanonical,
  decodeCanonicalNoCopy,
  encodeCanonical,
  type Canonical,
} from '../../core/encoding/canonical.js';
import { batches } from '../../core/collections.js';
import { assert } from '../../core/errors.js';
import { encodeRecord, readRecord, RECORD_HEAD_BYTES } from '../../core/model/frame.js';
import type { CommitId, NodeId } from '../../core/model/ids.js';
import { TREE_JOURNAL_BYTES_MAX, TREE_RECORD_BYTES_MAX } from '../../core/limits.js';
import type { Storage } from '../../core/ports.js';
import type { FileAppend } from '../../repo/log/api.js';
import type { Replica } from '../../repo/replica.js';
import { TreeEntries } from './entries.js';
import { hasPackedInvalidFlag, packEntry, unpackEntry, type TreeEntry } from './entry.js';
import { PackedEntries } from './packedEntries.js';
import { NodePaths } from './nodePaths.js';
import { SkippedRecords } from './skippedRecords.js';
import {
  LABEL_PATH,
  readLabel,
  summaryOf,
  writeLabel,
  type SnapshotLabel,
} from './snapshotLabel.js';

/** A file that is about to be written. */
export interface FileWriteIntent {
  /** The entry to record afterwards. */
  readonly entry: TreeEntry;
  /** Tagged hash of the content, which may include the user's own edits; '' for folders. */
  readonly hash: string;
}

export interface TreeStateChanges {
  readonly put: readonly TreeEntry[];
  readonly removed: readonly string[];
}

const SNAPSHOT = 'tree/state';
const JOURNAL = 'tree/journal';
const MAGIC = 'wntree-1';
const NOTHING = new Uint8Array();
/** The maximum size of a snapshot's trailer, which holds the number of entries and of bytes. */
const SNAPSHOT_END_BYTES_MAX = 64;
/** Each command reads both files, and a byte of the journal takes about this many times as long. */
const JOURNAL_COST = 128;
const LARGE_ENTRY_BYTES = 250;
const UNPACKED_ENTRIES_MAX = 4_096;
/** A much longer record would outgrow the encoder's buffer, and leave several copies as garbage. */
const PACKED_ENTRIES_PER_RECORD = 512;
/** About 15,000 files. Fewer take little memory unpacked, and are found faster. */
const LONG_WRITE_JOURNAL_BYTES = 6 * 1024 * 1024;

/** Forgets which files wn wrote, so that they can be compared with the workspace's again. */
export async function removeTreeState(storage: Storage): Promise<void> {
  for (const file of [LABEL_PATH, JOURNAL, SNAPSHOT]) await storage.remove(file);
}

export class TreeState {
  readonly entries = new TreeEntries();
  private whereabouts = new NodePaths(PackedEntries.none());
  /** Files that were about to be written when the process ended, by path. */
  readonly intents = new Map<string, FileWriteIntent>();
  /** Paths whose files were about to be removed then. */
  readonly removals = new Set<string>();
  private journalBytes = 0;
  private snapshot: Uint8Array = NOTHING;
  /** The end of the journal's last whole record. */
  private goodBytes = 0;
  private lastRecord: Uint8Array = NOTHING;
  /** The CRC-32 of the journal's first `goodBytes`. */
  private journalChecksum = 0;
  /** The last commit that the journal names. */
  private lastCommit: CommitId | null = null;
  /** The last commit that the snapshot includes. */
  private snapshotCommit: CommitId | null = null;
  private readonly skippedRecords = new SkippedRecords((node) => this.entryOf(node));
  /** See `stampOfSnapshot`. */
  private snapshotStamp: string | null = null;
  /**
   * True if the journal names commits that the repository lacks, or lacks entries given to
   * `expect`.
   */
  private needsCompaction = false;
  /** True if the snapshot has no checksum, or isn't in tree order, so that each load sorts it. */
  private isOfEarlierVersion = false;
  /** The number of the last record that the snapshot includes; null if its label doesn't say. */
  private snapshotNumber: number | null = 0;
  private journalNumber: number | null = null;
  /** The file that is damaged, or doesn't fit the other. The entries are then only those before it. */
  damagedFile: string | null = null;

  protected constructor(private storage: Storage) {}

  /** Loads the tree state. `holds` checks whether the repository has a commit. */
  static async load(storage: Storage, holds: (commit: CommitId) => boolean): Promise<TreeState> {
    const state = new TreeState(storage);
    state.snapshotStamp = stampOfSnapshot(storage);
    const snapshot = await (storage.readShared?.(SNAPSHOT) ?? storage.read(SNAPSHOT));
    if (snapshot !== null) state.readSnapshot(bufferOf(snapshot), await readLabel(storage));
    const journal = state.damagedFile === null ? await storage.read(JOURNAL) : null;
    if (journal !== null) state.readJournal(journal, holds);
    if (state.lastNumber < (state.snapshotNumber ?? 0)) state.damagedFile ??= JOURNAL;
    return state;
  }

  /** The number of the last record. */
  get lastNumber(): number {
    return this.journalNumber ?? this.snapshotNumber ?? 0;
  }

  /** True if nothing was ever recorded, or if all of it is gone. */
  get isMissing(): boolean {
    return this.snapshot.length === 0 && this.goodBytes === 0;
  }

  /** Guesses the number of entries without reading them, rather too few than too many. */
  static async estimateSize(storage: Storage): Promise<number> {
    return ((await storage.size(SNAPSHOT)) ?? 0) / LARGE_ENTRY_BYTES;
  }

  /** The paths whose entries are marked as invalid. Usually needn't read the snapshot. */
  static async invalidPaths(
    storage: Storage,
    holds: (commit: CommitId) => boolean,
  ): Promise<readonly string[]> {
    const label = await readLabel(storage);
    if (label?.length !== (await storage.size(SNAPSHOT)))
      return (await TreeState.load(storage, holds)).entries.invalidPaths();
    const journal = (await storage.read(JOURNAL)) ?? NOTHING;
    if (label.invalidPaths.length === 0 && !putsInvalidEntry(journal)) return [];
    const state = new TreeState(storage);
    state.entries.adopt(PackedEntries.none(label.invalidPaths));
    state.snapshotNumber = null;
    state.readJournal(journal, holds);
    return state.entries.invalidPaths();
  }

  /**
   * Reads the records that other processes have added to the journal. Returns false if the record
   * has to be loaded again.
   */
  async catchUp(holds: (commit: CommitId) => boolean): Promise<boolean> {
    const { storage, snapshot, lastRecord, goodBytes } = this;
    if (
      this.needsCompaction ||
      this.damagedFile !== null ||
      ((await storage.size(SNAPSHOT)) ?? 0) !== snapshot.length
    )
      return false;
    // A new snapshot can be as long as the old one. Its journal then lacks the last known record.
    const rest = (await storage.read(JOURNAL, goodBytes - lastRecord.length)) ?? NOTHING;
    const isSame =
      lastRecord.length > 0
        ? equalBytes(rest.subarray(0, lastRecord.length), lastRecord)
        : this.hasSameSnapshot() || equalBytes((await storage.read(SNAPSHOT)) ?? NOTHING, snapshot);
    if (!isSame || lastRecord !== this.lastRecord) return false;
    this.readJournal(rest.subarray(lastRecord.length), holds);
    return true;
  }

  /**
   * Goes on with the storage of a newly opened repository. Returns false unless this state is what
   * `load` would give, apart from new records: anything may have happened to the files meanwhile,
   * and a command that failed may have changed this state in memory only.
   */
  async resume(storage: Storage, holds: (commit: CommitId) => boolean): Promise<boolean> {
    this.storage = storage;
    if (!this.hasSameSnapshot() || (this.lastCommit !== null && !holds(this.lastCommit)))
      return false;
    const journal = (await storage.read(JOURNAL, 0, this.goodBytes)) ?? NOTHING;
    return journal.length === this.goodBytes && storage.crc32(journal) === this.journalChecksum;
  }

  /**
   * Drops the entries that may describe what a commit did that the repository has lost since. The files
   * then have the only copy of that work, and must not be brought up to date with the history. True
   * if there were any; `replaceAll` must follow then.
   */
  forgetLostCommits(holds: (commit: CommitId) => boolean): boolean {
    const { snapshotCommit, entries } = this;
    const isSnapshotLost = snapshotCommit !== null && !holds(snapshotCommit);
    const corrections = this.skippedRecords.corrections();
    if (!isSnapshotLost && corrections.size === 0) return false;
    const lost = [...entries.values()].filter(
      ({ node }) => isSnapshotLost || corrections.has(node),
    );
    this.apply({ put: [], removed: lost.map(({ path }) => path) });
    if (isSnapshotLost) this.lastCommit = this.snapshotCommit = null;
    const earlier = isSnapshotLost ? [] : [...corrections.values()];
    this.expect(earlier.flatMap((entry) => (entry && !entries.has(entry.path) ? entry : [])));
    return true;
  }

  private hasSameSnapshot(): boolean {
    return this.snapshotStamp !== null && this.snapshotStamp === stampOfSnapshot(this.storage);
  }

  /** Cuts off the torn end that a killed process left, so that new records can be appended. */
  async cutTornEnd(): Promise<void> {
    if (this.goodBytes === this.journalBytes) return;
    await this.storage.truncate(JOURNAL, this.goodBytes);
    this.journalBytes = this.goodBytes;
  }

  pathOf(node: NodeId): string | null {
    return this.whereabouts.pathOf(node);
  }

  entryOf(node: NodeId): TreeEntry | undefined {
    const path = this.pathOf(node);
    return path === null ? undefined : this.entries.get(path);
  }

  /** True if the snapshot alone has the whole state. */
  get isCompact(): boolean {
    return this.journalBytes === 0;
  }

  get leftovers(): ReadonlySet<string> {
    return this.whereabouts.leftovers;
  }

  protected apply({ put, removed }: TreeStateChanges): void {
    this.entries.unlist([
      ...removed,
      ...put.map(({ path }) => path).filter((path) => !this.entries.has(path)),
    ]);
    for (const path of removed) {
      const before = this.entries.get(path)?.node ?? null;
      this.entries.delete(path);
      this.whereabouts.note(path, before, null);
    }
    for (const entry of put) {
      const before = this.entries.get(entry.path)?.node ?? null;
      this.entries.set(entry.path, entry);
      this.whereabouts.note(entry.path, before, entry.node);
    }
    this.intents.clear();
    this.removals.clear();
  }

  /** Adds entries for the next scan. The caller records them with the commit that follows. */
  expect(put: readonly TreeEntry[]): void {
    this.apply({ put, removed: [] });
    this.needsCompaction = true;
  }

  /**
   * Applies changes and returns their journal record. `commit` is the commit that the record goes
   * with; null for none.
   */
  record(changes: TreeStateChanges, commit: CommitId | null): FileAppend {
    this.apply(changes);
    this.lastCommit = commit ?? this.lastCommit;
    const id = commit === null ? null : fromHex(commit);
    return this.journaled([0, id, changes.removed, changes.put.map(packEntry)]);
  }

  /** Records changes that go with no commit, and flushes the replica with them. */
  store(replica: Replica, put: readonly TreeEntry[], removed: string[] = []): Promise<void> {
    return replica.flush(null, [this.record({ put, removed }, null)]);
  }

  /** Like `record`, but keeps many new files packed, which takes a fifth of the memory. */
  records({ put, removed }: TreeStateChanges, commit: CommitId | null): readonly FileAppend[] {
    if (put.length <= UNPACKED_ENTRIES_MAX) return [this.record({ put, removed }, commit)];
    const records = [this.record({ put: [], removed }, commit)];
    const isNew = ({ type, path, node }: TreeEntry): boolean =>
      type === 'file' && !this.entries.has(path) && this.pathOf(node) === null;
    const [added, others] = [put.filter(isNew), put.filter((entry) => !isNew(entry))];
    const packed: Buffer[] = [];
    const id = commit === null ? null : fromHex(commit);
    for (const part of batches(added, () => 1, PACKED_ENTRIES_PER_RECORD)) {
      const record = this.journaled([0, id, [], part.map(packEntry)]);
      records.push(record);
      // Views of the record, so that the entries are in memory only once.
      const [, , , views] = asArray(
        decodeCanonicalNoCopy(record.bytes.subarray(RECORD_HEAD_BYTES), TREE_RECORD_BYTES_MAX),
        'tree record',
      );
      packed.push(...(views as readonly Uint8Array[]).map(bufferOf));
    }
    this.entries.unlist(added.map(({ path }) => path));
    records.push(this.record({ put: others, removed: [] }, commit));
    // Packed entries can't have two paths for one worknode.
    if (this.leftovers.size > 0) this.apply({ put: added, removed: [] });
    else this.pack(this.entries, packed);
    return records;
  }

  /** Replaces the entries in memory by these, packed. */
  protected pack(entries: TreeEntries, added: readonly Buffer[] = []): void {
    assert(
      this.adoptEntries(encodeSnapshot(entries, added)) !== null,
      'entries that were just packed must be readable',
    );
  }

  /** Records the entries of a new copy in one step, which also ends the intents for them. */
  async takeAll({ entries }: TreeState): Promise<void> {
    assert(this.entries.size === 0, 'only an empty tree state can take all entries of another');
    this.expect([]);
    this.pack(entries);
    await this.compact();
  }

  /**
   * Returns a journal record of the files that are about to be written or removed, for recovery
   * after a crash. The next `record` cancels it.
   */
  intentRecord(writes: readonly FileWriteIntent[], removals: readonly string[]): FileAppend {
    this.plan(writes, removals);
    const intents = writes.map(({ entry, hash }) => [packEntry(entry), fromHex(hash)]);
    return this.journaled([1, intents, removals]);
  }

  private plan(writes: readonly FileWriteIntent[], removals: readonly string[]): void {
    for (const intent of writes) this.intents.set(intent.entry.path, intent);
    for (const path of removals) this.removals.add(path);
  }

  private journaled(record: readonly Canonical[]): FileAppend {
    this.journalNumber = this.lastNumber + 1;
    const bytes = encodeRecord(encodeCanonical([...record, this.journalNumber]));
    this.journalBytes += bytes.byteLength;
    this.goodBytes = this.journalBytes;
    this.lastRecord = bytes;
    this.journalChecksum = this.storage.crc32(bytes, this.journalChecksum);
    return { path: JOURNAL, bytes };
  }

  /** Like `compact`, during a long write. Each snapshot doubles in size, so that their sum stays linear. */
  async compactIfDoubled(): Promise<void> {
    if (this.journalBytes > Math.max(this.snapshot.length, LONG_WRITE_JOURNAL_BYTES))
      await this.compact();
  }

  /**
   * Merges the journal into a new snapshot if it is long, or names a commit that the repository
   * lacks.
   */
  async compact(force = false): Promise<void> {
    const long =
      this.journalBytes > Math.max(TREE_JOURNAL_BYTES_MAX, this.snapshot.length / JOURNAL_COST);
    const asked = force && this.journalBytes > 0;
    if (!this.needsCompaction && !long && !asked && !this.isOfEarlierVersion) return;
    if (this.intents.size + this.removals.size + this.leftovers.size > 0) return;
    const { storage, snapshot, snapshotNumber, snapshotCommit } = this;
    await this.writeSnapshot([
      summaryOf(storage, snapshot, snapshotNumber ?? this.lastNumber, snapshotCommit),
    ]);
  }

  /** Replaces a damaged or outdated state. */
  async replaceAll(entries: readonly TreeEntry[]): Promise<void> {
    this.needsCompaction = true;
    this.apply({ put: [], removed: [...this.entries.keys()] });
    this.apply({ put: entries, removed: [] });
    this.journalNumber = Math.max(this.lastNumber, this.snapshotNumber ?? 0) + 1;
    await this.writeSnapshot([]);
    this.damagedFile = null;
  }

  private async writeSnapshot(before: SnapshotLabel['snapshots']): Promise<void> {
    const { storage, lastNumber } = this;
    const snapshot = encodeSnapshot(this.entries);
    const lastCommit = this.lastCommit ?? this.snapshotCommit;
    const snapshots = [summaryOf(storage, snapshot, lastNumber, lastCommit), ...before];
    const invalidPaths = this.entries.invalidPaths();
    await writeLabel(storage, { length: snapshot.length, invalidPaths, snapshots });
    await storage.replace(SNAPSHOT, snapshot);
    assert(this.adopt(snapshot), 'a snapshot that was just written must be readable');
    await storage.remove(JOURNAL);
    this.journalBytes = this.goodBytes = this.journalChecksum = 0;
    this.snapshotStamp = stampOfSnapshot(storage);
    this.snapshotCommit = lastCommit;
    this.lastCommit = null;
    this.skippedRecords.clear();
    this.lastRecord = NOTHING;
    this.snapshotNumber = lastNumber;
    this.journalNumber = null;
    this.needsCompaction = false;
  }

  private readSnapshot(snapshot: Buffer, label: SnapshotLabel | null): void {
    const [length, checksum] = summaryOf(this.storage, snapshot, 0, null);
    const asLong = label?.snapshots.filter((each) => each[0] === length) ?? [];
    const summary = asLong.find((each) => each[1] === checksum);
    // Every version that writes labels with checksums also writes in tree order.
    const isInOrder = summary !== undefined && summary === label?.snapshots[0];
    if ((asLong.length > 0 && summary === undefined) || !this.adopt(snapshot, isInOrder)) {
      this.damagedFile = SNAPSHOT;
      return;
    }
    // A snapshot that its label doesn't name is an older one, or from a version without labels.
    this.snapshotNumber = summary?.[2] ?? ((label?.snapshots.length ?? 0) > 0 ? 0 : null);
    this.snapshotCommit = summary?.[3] ?? null;
    this.isOfEarlierVersion ||= summary === undefined;
  }

  /** `bytes` are those after the last whole record that is known here. */
  private readJournal(bytes: Uint8Array, holds: (commit: CommitId) => boolean): void {
    const start = this.goodBytes;
    for (let at = 0; ;) {
      const read = readRecord(bytes, at, TREE_RECORD_BYTES_MAX);
      if (!read.ok) {
        if (read.why === 'damaged' && isFollowed(bytes, at)) this.damagedFile = JOURNAL;
        break;
      }
      const parts = asArray(decodeCanonical(read.payload, TREE_RECORD_BYTES_MAX), 'tree record');
      if (!this.takeNumber(parts[parts[0] === 1 ? 3 : 4])) break;
      this.readChange(parts, holds);
      this.lastRecord = bytes.subarray(at, read.next);
      at = read.next;
      this.goodBytes = start + at;
    }
    this.journalBytes = start + bytes.byteLength;
    const whole = bytes.subarray(0, this.goodBytes - start);
    if (whole.length > 0) this.journalChecksum = this.storage.crc32(whole, this.journalChecksum);
  }

  /** False if records before this one are missing. A crash can leave a journal that the snapshot includes. */
  private takeNumber(number: Canonical | undefined): boolean {
    if (typeof number !== 'number') return true;
    this.snapshotNumber ??= number - 1;
    if (number > this.lastNumber + 1)
      this.damagedFile = this.journalNumber === null ? SNAPSHOT : JOURNAL;
    else this.journalNumber = number;
    return this.damagedFile === null;
  }

  private readChange(parts: readonly Canonical[], holds: (commit: CommitId) => boolean): void {
    if (parts[0] === 1) {
      this.plan(asArray(parts[1], 'intents').map(decodeIntent), parts[2] as readonly string[]);
      return;
    }
    const [, commit, removed, entries] = parts;
    const put = asArray(entries, 'entries').map(decodeEntry);
    if (commit instanceof Uint8Array && !holds(toHex(commit))) {
      this.needsCompaction = true;
      this.skippedRecords.skip(put);
      return;
    }
    if (commit instanceof Uint8Array) this.lastCommit = toHex(commit);
    else this.skippedRecords.follow(put);
    this.apply({ removed: asArray(removed, 'removed') as readonly string[], put });
  }

  /** Every command reads the whole snapshot, so it is packed for speed. False if it is damaged. */
  private adopt(snapshot: Buffer, isInOrder = false): boolean {
    const packed = this.adoptEntries(snapshot, isInOrder);
    if (packed === null) return false;
    this.snapshot = snapshot;
    this.isOfEarlierVersion = !packed.inOrder;
    return true;
  }

  private adoptEntries(snapshot: Buffer, isInOrder = false): PackedEntries | null {
    const end = endOf(snapshot);
    const packed = end && PackedEntries.read(snapshot, MAGIC.length, end.at, end.count, isInOrder);
    if (packed === null) return null;
    this.entries.adopt(packed);
    this.whereabouts = new NodePaths(packed);
    return packed;
  }
}

/**
 * Tells snapshots apart without reading them. The label has the checksum of each new snapshot, and
 * the file's own stamp shows other writes. Null if the storage has no stamps.
 */
function stampOfSnapshot(storage: Storage): string | null {
  if (storage.stampOf === undefined) return null;
  return `${storage.stampOf(SNAPSHOT)} ${toHex(storage.readSync(LABEL_PATH) ?? NOTHING)}`;
}

function encodeSnapshot(entries: TreeEntries, added: readonly Buffer[] = []): Buffer {
  const parts = [utf8(MAGIC), ...entries.packed(added)];
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  return Buffer.concat([...parts, encodeRecord(utf8(`${parts.length - 1} ${length}`))]);
}

/** Reads the record at a snapshot's end: the number of entries, and the offset after the last. */
function endOf(snapshot: Buffer): { readonly count: number; readonly at: number } | null {
  if (snapshot.subarray(0, MAGIC.length).toString('latin1') !== MAGIC) return null;
  const first = Math.max(MAGIC.length, snapshot.length - SNAPSHOT_END_BYTES_MAX);
  for (let at = first; at < snapshot.length; at++) {
    const end = readRecord(snapshot, at, SNAPSHOT_END_BYTES_MAX);
    if (!end.ok || end.next !== snapshot.length) continue;
    const trailer = Buffer.from(end.payload).toString('latin1');
    const count = Number(trailer.split(' ')[0]);
    if (Number.isSafeInteger(count) && trailer === `${count} ${at}`) return { count, at };
  }
  return null;
}

/** Much cheaper than applying the journal, which looks up each commit and unpacks each entry. */
function putsInvalidEntry(journal: Uint8Array): boolean {
  let read = readRecord(journal, 0, TREE_RECORD_BYTES_MAX);
  for (; read.ok; read = readRecord(journal, read.next, TREE_RECORD_BYTES_MAX)) {
    const record = decodeCanonicalNoCopy(read.payload, TREE_RECORD_BYTES_MAX);
    const [kind, , , put] = asArray(record, 'tree record');
    const entries = kind === 0 ? (put as readonly Uint8Array[]) : [];
    if (entries.some((entry) => hasPackedInvalidFlag(bufferOf(entry), 0))) return true;
  }
  return false;
}

/** Whether a whole record follows a bad one. No crash leaves that, so the file is damaged. */
function isFollowed(bytes: Uint8Array, at: number): boolean {
  const length = new DataView(bytes.buffer, bytes.byteOffset + at).getUint32(0, true);
  const next = at + RECORD_HEAD_BYTES + length;
  return next < bytes.byteLength && readRecord(bytes, next, TREE_RECORD_BYTES_MAX).ok;
}

function decodeIntent(value: Canonical): FileWriteIntent {
  const [entry = null, hash] = asArray(value, 'intent', 2);
  return { entry: decodeEntry(entry), hash: toHex(hash as Uint8Array) };
}

function decodeEntry(value: Canonical): TreeEntry {
  const unpacked = unpackEntry(bufferOf(value as Uint8Array), 0);
  assert(unpacked !== null, 'a journal record with the right checksum must have whole entries');
  return unpacked;
}
