/**
 * Index files next to the ledger, for answers without reading all of it. The files hold each
 * entry's position, hash, request id and outcome, and the tree's hashes. Missing files are rebuilt
 * from the log. A checkpoint writes them first and the state (`strong/state`) last.
 */
import { decodeCanonical, encodeCanonical } from '../../core/encoding/canonical.js';
import { bufferOf, concat, equalBytes, fromHex } from '../../core/bytes.js';
import { bytes, hex, id, nullable, record, uint } from '../../core/encoding/codec.js';
import { HLC_CODEC } from '../../core/model/commit.js';
import { assert, orNull, WnError } from '../../core/errors.js';
import { encodeRecord, readRecord } from '../../core/model/frame.js';
import type { Hlc } from '../../core/model/hlc.js';
import { FRAME_BYTES_MAX } from '../../core/limits.js';
import type { Path, Storage } from '../../core/ports.js';
import type { Basis } from '../strong/basis.js';
import { CERTIFICATE_CODEC } from '../strong/certificate.js';
import { entryLeafHash, initialChainHash, type Leaf } from '../strong/entry.js';
import { initialState, type Evaluation } from '../strong/evaluate.js';
import {
  appendLeaf,
  frontierOf,
  HASH_BYTES,
  storedHashCount,
  inclusionPath,
  type MerkleFrontier,
} from '../strong/merkle.js';
import { OUTCOME_CODEC } from '../strong/outcome.js';
import { hasCertificateEndingAt } from './records.js';
import { BufferedIndexFile } from './sideFile.js';
import { decodeState, encodeState } from './snapshot.js';
import type { StrongState } from '../strong/state.js';
import type { Certificate, GroupIdentity, EntryOutcome, RequestId } from '../strong/types.js';
import type { DeviceId } from '../../core/model/ids.js';

const PLACES: Path = 'strong/places';
const HASHES: Path = 'strong/hashes';
const OUTCOMES: Path = 'strong/outcomes';
/** Without this file, the others are rebuilt. */
export const LEDGER_CHECKPOINT_PATH: Path = 'strong/state';

/** Offsets in the log and in the outcomes, hash of the entry, first bytes of the request's id. */
const PLACE_BYTES = 8 + 8 + HASH_BYTES + 8;
const ID_HEAD_BYTES = 8;
const SEARCHED_PLACES = 1_024;

/** The result of a certified entry. */
export interface SettledEntry {
  readonly index: number;
  readonly timeMs: number;
  /** Null if the entry has no request or the signature is invalid. */
  readonly request: RequestId | null;
  readonly author: DeviceId | null;
  /** The request's timestamp; null without a request, and for a repeat. */
  readonly hlc: Hlc | null;
  readonly outcome: EntryOutcome;
}

export function settledOf({ state, outcome, asked }: Evaluation): SettledEntry {
  const { request = null, author = null, hlc = null } = asked ?? {};
  return { index: state.index, timeMs: state.timeMs, request, author, hlc, outcome };
}

/** The ledger's last certificate, and the offset after its record. */
export interface LedgerHead {
  readonly certificate: Certificate | null;
  readonly logEnd: number;
}

interface IndexedEntry extends SettledEntry {
  readonly leaf: Leaf;
  /** Known only for entries since the last checkpoint. */
  readonly basis?: Basis | undefined;
}

const OUTCOME = record('outcome', {
  timeMs: uint('time'),
  request: nullable(hex('request')),
  author: nullable(id('author')),
  hlc: nullable(HLC_CODEC),
  outcomeHash: bytes('hash of the outcome', HASH_BYTES),
  outcome: OUTCOME_CODEC,
});

/** The first record of a checkpoint. The state follows it. */
const CHECKPOINT = record('checkpoint', {
  logEnd: uint('end of the log'),
  outcomeBytes: uint('length of the outcomes'),
  certificate: nullable(CERTIFICATE_CODEC),
});

export class LedgerIndex {
  /** Results since the last checkpoint, kept decoded. */
  private recent: IndexedEntry[] = [];

  private constructor(
    private readonly storage: Storage,
    private readonly group: GroupIdentity,
    private readonly places: BufferedIndexFile,
    private readonly hashes: BufferedIndexFile,
    private readonly outcomes: BufferedIndexFile,
    readonly damageError: (path: Path) => WnError,
  ) {}

  /**
   * Loads the last checkpoint, or starts empty if there is none that matches the files. `onDamage`
   * runs if one of the files later turns out to be damaged.
   */
  static async open(
    storage: Storage,
    group: GroupIdentity,
    onDamage?: () => void,
  ): Promise<{
    readonly ledgerIndex: LedgerIndex;
    readonly state: StrongState;
    readonly head: LedgerHead;
  }> {
    const saved = await readCheckpoint(storage, group);
    const damageError = (path: Path): WnError => {
      onDamage?.();
      return new WnError('damage', `${path} is damaged; nothing was changed`, {
        hint: 'wn rebuilds that file from the strong log; run the command again',
        details: { file: path },
      });
    };
    const files = (places: number, hashes: number, outcomes: number): LedgerIndex =>
      new LedgerIndex(
        storage,
        group,
        new BufferedIndexFile(storage, PLACES, places, damageError),
        new BufferedIndexFile(storage, HASHES, hashes, damageError),
        new BufferedIndexFile(storage, OUTCOMES, outcomes, damageError),
        damageError,
      );
    if (saved !== null && (await isLogAsLongAs(storage, saved.head))) {
      const { index } = saved.state;
      const hashBytes = storedHashCount(index) * HASH_BYTES;
      const ledgerIndex = files(index * PLACE_BYTES, hashBytes, saved.outcomeBytes);
      if (await ledgerIndex.fits(saved.state))
        return { ledgerIndex, state: saved.state, head: saved.head };
    }
    const head = { certificate: null, logEnd: 0 };
    return { ledgerIndex: files(0, 0, 0), state: initialState(group), head };
  }

  /**
   * Returns true if the files contain the entries of `state`. A partial restore may have mixed
   * versions.
   */
  private async fits({ index, tree }: StrongState): Promise<boolean> {
    for (const { path, size } of [this.places, this.hashes, this.outcomes])
      if (((await this.storage.size(path)) ?? 0) < size) return false;
    const { peaks } = frontierOf(index, this.readHash);
    return peaks.every((peak, at) => equalBytes(peak, tree.peaks[at] ?? peak.subarray(1)));
  }

  /** Returns true if another process has written to the files. */
  async isOutdated(): Promise<boolean> {
    return ((await this.storage.size(PLACES)) ?? 0) !== this.places.size - this.places.unwritten;
  }

  /** Returns true if another process has removed the files, as a purge does. */
  async isRemoved(): Promise<boolean> {
    const written = this.outcomes.size - this.outcomes.unwritten;
    return written > 0 && ((await this.storage.size(OUTCOMES)) ?? 0) < written;
  }

  /** Number of indexed entries. */
  get count(): number {
    return this.places.size / PLACE_BYTES;
  }

  get unwrittenBytes(): number {
    return this.places.unwritten + this.hashes.unwritten + this.outcomes.unwritten;
  }

  /** Adds an entry; `at` is its record's offset in the log. */
  append(evaluation: Evaluation, at: number): void {
    const { state, leaf, hashes, asked } = evaluation;
    assert(
      state.index === this.count + 1,
      () => `entry ${state.index} doesn’t follow the ${this.count} indexed entries`,
    );
    const place = Buffer.alloc(PLACE_BYTES);
    place.writeBigUInt64LE(BigInt(at), 0);
    place.writeBigUInt64LE(BigInt(this.outcomes.size), 8);
    place.set(leaf.entry, 16);
    if (asked !== null) place.set(idHead(asked.request), 16 + HASH_BYTES);
    this.places.append(place);
    this.hashes.append(concat(hashes));
    const settled = settledOf(evaluation);
    this.recent.push({ ...settled, leaf, basis: asked?.basis });
    const value = OUTCOME.encode({ ...settled, outcomeHash: leaf.outcome });
    this.outcomes.append(encodeRecord(encodeCanonical(value)));
  }

  /**
   * Writes a checkpoint. The state is written last, so it never refers to missing data. Returns the
   * same state with less in memory: most of it stays encoded.
   */
  async checkpoint(state: StrongState, { certificate, logEnd }: LedgerHead): Promise<StrongState> {
    assert(
      state.index === this.count,
      () => `the checkpoint is of entry ${state.index}, but ${this.count} entries are indexed`,
    );
    for (const file of [this.places, this.hashes, this.outcomes]) await file.write();
    const fields = CHECKPOINT.encode({ logEnd, outcomeBytes: this.outcomes.size, certificate });
    const head = encodeRecord(encodeCanonical(fields));
    const bytes = encodeState(state, head);
    await this.storage.replace(LEDGER_CHECKPOINT_PATH, bytes);
    this.recent = [];
    const { nodes, answered, group } = decodeState(bytes.subarray(head.byteLength), this.group);
    return { ...state, nodes, answered, group };
  }

  readonly readHash = (at: number): Uint8Array =>
    this.hashes.read(at * HASH_BYTES, (at + 1) * HASH_BYTES);

  path(index: number, size: number): readonly Uint8Array[] {
    return inclusionPath(index - 1, size, this.readHash);
  }

  private place(index: number): Buffer {
    assert(
      index > 0 && index <= this.count,
      () => `entry ${index} isn’t among the ${this.count} indexed entries`,
    );
    return bufferOf(this.places.read((index - 1) * PLACE_BYTES, index * PLACE_BYTES));
  }

  /** Returns the offset of an entry's record in the log. */
  logOffset(index: number): number {
    return Number(this.place(index).readBigUInt64LE(0));
  }

  /** Returns an entry's hash; for index 0, the value that starts the chain. */
  entryHash(index: number): Uint8Array {
    if (index === 0) return initialChainHash(this.group.id);
    return Uint8Array.from(this.place(index).subarray(16, 16 + HASH_BYTES));
  }

  /** Undefined for an entry before the last checkpoint. */
  recentAt(index: number): IndexedEntry | undefined {
    return this.recent[index - 1 - (this.count - this.recent.length)];
  }

  settled(index: number): IndexedEntry {
    const recent = this.recentAt(index);
    if (recent !== undefined) return recent;
    const from = Number(this.place(index).readBigUInt64LE(8));
    const to =
      index === this.count ? this.outcomes.size : Number(this.place(index + 1).readBigUInt64LE(8));
    if (to <= from || to > this.outcomes.size) throw this.damageError(PLACES);
    const record = readRecord(this.outcomes.read(from, to), 0);
    if (!record.ok) throw this.damageError(OUTCOMES);
    const { outcomeHash, ...settled } = OUTCOME.decode(decodeCanonical(record.payload));
    return { index, ...settled, leaf: { entry: this.entryHash(index), outcome: outcomeHash } };
  }

  /**
   * Checks the files for the entry after `tree`, whose record is at byte `at` of the log. Returns the
   * tree with that entry. Throws `damage`.
   */
  verifyNext(tree: MerkleFrontier, at: number): MerkleFrontier {
    const index = tree.size + 1;
    const { leaf, request } = this.settled(index);
    const head = this.place(index).subarray(16 + HASH_BYTES);
    if (this.logOffset(index) !== at || (request !== null && !equalBytes(head, idHead(request))))
      throw this.damageError(PLACES);
    const next = appendLeaf(tree, entryLeafHash(leaf));
    const first = storedHashCount(tree.size);
    if (!next.hashes.every((hash, level) => equalBytes(hash, this.readHash(first + level))))
      throw this.damageError(HASHES);
    return next.tree;
  }

  /**
   * Returns the index of the entry that answered a request, or null. Searches from the newest and
   * skips repeats.
   */
  find(request: RequestId): number | null {
    const head = idHead(request);
    for (let to = this.count; to > 0; to -= SEARCHED_PLACES) {
      const from = Math.max(to - SEARCHED_PLACES, 0);
      const places = this.places.read(from * PLACE_BYTES, to * PLACE_BYTES);
      for (let index = to; index > from; index--) {
        const end = (index - from) * PLACE_BYTES;
        if (!equalBytes(places.subarray(end - ID_HEAD_BYTES, end), head)) continue;
        const { request: id, outcome } = this.settled(index);
        if (id === request && outcome.outcome !== 'repeat') return index;
      }
    }
    return null;
  }
}

/** False if the log was cut, or replaced by an older one, since the checkpoint. */
async function isLogAsLongAs(storage: Storage, { certificate, logEnd }: LedgerHead) {
  return certificate === null || hasCertificateEndingAt(storage, certificate, logEnd);
}

function idHead(request: RequestId): Uint8Array {
  return fromHex(request.slice(0, 2 * ID_HEAD_BYTES));
}

interface Checkpoint {
  readonly state: StrongState;
  readonly head: LedgerHead;
  readonly outcomeBytes: number;
}

/** Returns null if the checkpoint is missing or unreadable, since it can be rebuilt. */
async function readCheckpoint(storage: Storage, group: GroupIdentity): Promise<Checkpoint | null> {
  const bytes = await storage.read(LEDGER_CHECKPOINT_PATH);
  const record = bytes === null ? null : readRecord(bytes, 0, FRAME_BYTES_MAX);
  if (bytes === null || record?.ok !== true) return null;
  return orNull(() => {
    const { outcomeBytes, ...head } = CHECKPOINT.decode(decodeCanonical(record.payload));
    return { state: decodeState(bytes.subarray(record.next), group), head, outcomeBytes };
  });
}
