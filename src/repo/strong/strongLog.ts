/** The folded part of the strong log. Its records are opaque to this layer. */
import { encodeRosterRecord, type RosterRecord } from '../../caps/roster/records.js';
import { equalBytes } from '../../core/bytes.js';
import { hashEncoded } from '../../core/model/crypto.js';
import {
  bytes,
  hex,
  id,
  list,
  record,
  text,
  uint,
  type Decoded,
} from '../../core/encoding/codec.js';
import type { WnError } from '../../core/errors.js';
import { rootNode, type NodeId } from '../../core/model/ids.js';
import { erasedEffects, purgePlaceholderId } from '../../core/model/purge.js';
import type { StrongChange } from '../../core/model/strong.js';
import {
  decodeSuccessions,
  encodeSuccessions,
  type Succession,
} from '../../core/model/successions.js';
import { blobWritesInStrongChange, type MissingChunkTracker } from '../blobs/wanted.js';
import { assignFencingTokens } from './fencingTokens.js';
import type { Fold } from '../fold/fold.js';
import { HandedInCommits } from './handedIn.js';
import type { History } from '../history/history.js';
import { encodeSeq } from '../index/records.js';
import { key, type Key, type Tables } from '../index/tables.js';
import { MemberDecisions, type DecidedEntry } from './memberDecisions.js';
import { StrongHistory } from './strongHistory.js';

/** The storage that decides in place of voters. */
const DECIDING_STORAGE = record('storage', {
  /** Names the folder of its slots. */
  seat: id('seat', 8),
  address: text('address'),
  /** The index of the move to it. */
  since: uint('index of a move'),
  /** The hash of the last entry here. */
  head: hex('hash of an entry'),
});
export type DecidingStorage = Decoded<typeof DECIDING_STORAGE>;

/** The records of the roster that one entry has written. */
export interface RosterEntry {
  readonly index: number;
  readonly records: readonly RosterRecord[];
}

/** Effects of the strong log's entries up to `index`. */
export interface StrongLogUpdate {
  readonly index: number;
  readonly changes: readonly StrongChange[];
  readonly roster?: readonly RosterEntry[];
  readonly decisions?: readonly DecidedEntry[];
  /** Recoveries of its consensus group up to that entry. */
  readonly successions: readonly Succession[];
  /** Absent if voters decide. */
  readonly storage?: DecidingStorage;
  /** The group's configuration at that entry, encoded. */
  readonly configuration?: Uint8Array;
}

/** Records after an entry, up to the one at `upTo`. */
export interface StrongRecordBatch {
  readonly records: readonly Uint8Array[];
  readonly upTo: number;
}

/** Records after an entry, of this copy's strong log or of one that contradicts it. */
export interface StrongBranch {
  readonly after: number;
  readonly records: readonly Uint8Array[];
}

/** What a sync needs to find a fork of the strong log, and to exchange its branches. */
export interface StrongForkStore {
  /** The first bytes of an entry's hash, in hex. Null if the entry isn't here. */
  hashAt(index: number): string | null;
  /** Not null if this copy has proof of a fork. */
  error(): WnError | null;
  /** This copy's records after entry `shared`, and the other branches that it has seen. */
  branches(shared: number | null): Promise<readonly StrongBranch[]>;
  /** Keeps proof of a fork, and switches to a branch that ends in a recovery. Ignores the rest. */
  take(branches: readonly StrongBranch[], isWithoutCommits: boolean): Promise<void>;
}

export const EMPTY_STRONG_LOG_UPDATE: StrongLogUpdate = { index: 0, changes: [], successions: [] };

const SUCCESSIONS = { encode: encodeSuccessions, decode: decodeSuccessions };
const TOKEN = uint('token');
/** An older version may have folded further entries, so the index is part of it. */
const CONFIGURATION = record('configuration', { index: uint('index'), encoded: bytes('encoded') });
const UNREAD_ORDERS = list(
  'orders',
  record('order', { index: uint('index'), request: hex('request') }),
);

export class StrongLog {
  /** Cached, because every commit needs it. Null if it has to be read. */
  private folded: number | null = null;
  private orderPlaceholder: NodeId | undefined;
  readonly handedIn: HandedInCommits;
  readonly history: StrongHistory;
  readonly decisions: MemberDecisions;
  /** Set when a peer offers entries that only the deciding storage can confirm. */
  hasUnconfirmed = false;
  /** Folds records of the roster. The replica sets it, since commits must be judged again. */
  takeRoster: (records: readonly RosterRecord[]) => void = () => undefined;

  constructor(
    private readonly tables: Tables,
    private readonly fold: Fold,
    private readonly wanted: MissingChunkTracker,
    private readonly commits: Pick<History, 'purges' | 'ws'>,
  ) {
    this.handedIn = new HandedInCommits(tables);
    this.history = new StrongHistory(tables);
    this.decisions = new MemberDecisions(tables);
  }

  /** The last folded entry; 0 if there is none. */
  get index(): number {
    return (this.folded ??= this.tables.number(key.meta('strong')) ?? 0);
  }

  /** Recoveries in the folded part. */
  get successions(): readonly Succession[] {
    return this.tables.read(key.meta('strongSuccessions'), SUCCESSIONS) ?? [];
  }

  /** Null if voters decide. */
  get storage(): DecidingStorage | null {
    return this.tables.read(key.meta('strongStorage'), DECIDING_STORAGE);
  }

  /** As the last update gave it. Null if only the ledger knows it. */
  get configuration(): Uint8Array | null {
    const stored = this.tables.read(key.meta('strongConfiguration'), CONFIGURATION);
    return stored?.index === this.index ? stored.encoded : null;
  }

  /** The latest fencing token; 0 if there was none. */
  get lastToken(): number {
    return this.tables.read(key.meta('fencingToken'), TOKEN) ?? 0;
  }

  /** Folds the entries after `index`. The decisions that a damaged ledger has lost stay folded. */
  take(update: StrongLogUpdate): void {
    const { index, changes: decided, roster = [], decisions = [], successions, storage } = update;
    this.tables.remove(key.meta('takingStrong'));
    if (index < this.index) return;
    const added = roster.filter((entry) => entry.index > this.index);
    for (const entry of added)
      this.tables.put(rosterEntryKey(entry.index), hashOfRecords(entry.records));
    this.decisions.add(decisions.filter((entry) => entry.index > this.index));
    this.noteOrders(decided);
    const changes = this.withoutPurged(decided);
    this.handedIn.take(changes, (node) => this.fold.node(node).strong?.claim?.owner);
    const tokens = assignFencingTokens(changes, successions, this.lastToken);
    this.fold.applyStrong(changes, tokens);
    for (const change of changes) this.history.add(change);
    const latest = [...tokens.values()].at(-1);
    if (latest !== undefined) this.tables.write(key.meta('fencingToken'), TOKEN, latest);
    for (const change of changes) this.wanted.note(blobWritesInStrongChange(change), change.timeMs);
    if (successions.length > 0)
      this.tables.write(key.meta('strongSuccessions'), SUCCESSIONS, successions);
    if (storage !== undefined)
      this.tables.write(key.meta('strongStorage'), DECIDING_STORAGE, storage);
    else if (this.storage !== null) this.tables.remove(key.meta('strongStorage'));
    const { configuration: encoded } = update;
    if (encoded !== undefined)
      this.tables.write(key.meta('strongConfiguration'), CONFIGURATION, { index, encoded });
    this.tables.put(key.meta('strong'), encodeSeq(index));
    this.folded = index;
    if (added.length > 0) this.takeRoster(added.flatMap(({ records }) => records));
  }

  /** True if the folded entry at this index has written exactly these records of the roster. */
  hasRosterEntry({ index, records }: RosterEntry): boolean {
    const known = this.tables.get(rosterEntryKey(index));
    return known === undefined ? records.length === 0 : equalBytes(known, hashOfRecords(records));
  }

  /** The purge orders among the folded entries that nobody has accepted or refused here yet. */
  get unreadOrders(): Decoded<typeof UNREAD_ORDERS> {
    return this.tables.read(key.meta('unreadOrders'), UNREAD_ORDERS) ?? [];
  }

  noteOrdersRead(): void {
    this.tables.remove(key.meta('unreadOrders'));
  }

  private noteOrders(changes: readonly StrongChange[]): void {
    const { purges, ws } = this.commits;
    const placeholder = (this.orderPlaceholder ??= purgePlaceholderId(rootNode(ws)));
    const orders = changes
      .filter(({ effects }) => effects.some(({ node }) => node === placeholder))
      .flatMap(({ index, request }) => (purges.has(request) ? [] : [{ index, request }]));
    if (orders.length > 0)
      this.tables.write(key.meta('unreadOrders'), UNREAD_ORDERS, [...this.unreadOrders, ...orders]);
  }

  /** The ledger keeps purged values while a voter uses it, and until an order lists their entry. */
  private withoutPurged(changes: readonly StrongChange[]): readonly StrongChange[] {
    const { isEmpty, scope } = this.commits.purges;
    if (isEmpty) return changes;
    return changes.map((change) => ({
      ...change,
      effects: erasedEffects(change.effects, change.index, scope),
    }));
  }

  refresh(): void {
    this.folded = null;
    this.history.refresh();
  }
}

function rosterEntryKey(index: number): Key {
  return key.meta(`rosterEntry ${index}`);
}

function hashOfRecords(records: readonly RosterRecord[]): Uint8Array {
  return hashEncoded('wn/blob/1', records.map(encodeRosterRecord));
}
