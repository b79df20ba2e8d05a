/**
 * What the index keeps of a text with a long history, so that nobody has to replay that history:
 * checkpoints (`crdt/text/checkpoint.ts`), and the earlier texts that commits keep asking for.
 */
import { utf8 } from '../../core/bytes.js';
import { setBounded } from '../../core/collections.js';
import { assert } from '../../core/errors.js';
import { REPLACED_VERSIONS_MAX } from '../../core/limits.js';
import { hashHex } from '../../core/model/crypto.js';
import type { LogId, NodeId } from '../../core/model/ids.js';
import type { TextCheckpoint } from '../../crdt/text/checkpoint.js';
import { decodeCheckpoint, encodeCheckpoint } from '../../crdt/text/checkpointJson.js';
import type { TextDocument } from '../../crdt/text/document.js';
import { type TextOpId, textOpKey } from '../../crdt/text/op.js';
import { key, type Key, type Tables } from './tables.js';

/** The ops that a checkpoint includes: their number, and the last one of each log. */
export interface CheckpointExtent {
  readonly size: number;
  readonly last: readonly TextOpId[];
  readonly heads: readonly TextOpId[];
  /** True if one of the ops is void. */
  readonly whiteout: boolean;
}

interface ListedCheckpoint extends CheckpointExtent {
  /** True for a `linearCheckpoint`. A merge can skip the linear ops that follow it. */
  readonly isLinear: boolean;
}

/** The ops that a document has now. `origin` is part of the key of its text. */
interface DocumentExtent extends Omit<CheckpointExtent, 'last'> {
  readonly last: ReadonlyMap<LogId, TextOpId>;
  readonly origin: string;
}

/** Stores versions of a text, of which most is usually in the log (`fold/storedTexts.ts`). */
export interface TextRows {
  get(at: Key): Buffer;
  put(at: Key, text: string, like: Key): void;
}

interface Listing {
  /** Oldest first. */
  readonly checkpoints: readonly ListedCheckpoint[];
  /** The hashes of the versions whose texts are stored, the most recently used one last. */
  readonly texts: readonly string[];
}

const EMPTY: Listing = { checkpoints: [], texts: [] };
/**
 * Each commit of a file compares it with its base and with the versions that pulls have replaced,
 * which can be thousands of commits old (`tree/text/staleSave.ts`).
 */
const EARLIER_TEXTS_MAX = REPLACED_VERSIONS_MAX + 2;
const USED_DOCUMENTS_MAX = 16;
/** The gap between two checkpoints may be this many times the age of the newer one. */
const GAP_PER_AGE = 4;
/** Bounds the ops that a view of the past replays. A large text has wider gaps, to bound the space. */
const [GAP_OPS_MAX, BYTES_PER_OP_MAX] = [2_048, 64];
/**
 * A checkpoint of a much edited text takes as much space as the text. So a text without merges waits
 * one op for each part of this size. Replaying those ops costs a few times as much as reading the text.
 */
const LINEAR_UNITS_PER_OP = 16 * 1024;

export class TextCheckpointTable {
  private readonly listings = new Map<NodeId, Listing>();
  /** The earlier texts that were read since the last save, by worknode and hash. */
  private readonly used = new Map<NodeId, Map<string, string>>();

  constructor(
    private readonly tables: Tables,
    private readonly texts: TextRows,
  ) {}

  /** Oldest first. */
  of(node: NodeId): readonly CheckpointExtent[] {
    return this.listing(node).checkpoints;
  }

  read(node: NodeId, size: number): TextCheckpoint {
    const json = this.textOf(key.checkpoint(node, size));
    assert(json !== undefined, 'a listed checkpoint must be in the index');
    const { items, ...rest } = decodeCheckpoint(json);
    const text = this.texts.get(key.checkpointText(node, size)).toString('utf8');
    return { ...rest, items: { ...items, text } };
  }

  /** Makes a checkpoint of `document`, which has the ops of `known`, if that pays. */
  putIfDue(node: NodeId, known: DocumentExtent, document: TextDocument): void {
    const last = this.listing(node).checkpoints.at(-1);
    const newOps = known.size - (last?.size ?? 0);
    if (!document.isCheckpointDue(newOps)) return;
    const { isLinear } = document;
    const mayWait = isLinear && last?.isLinear !== false;
    if (mayWait && newOps * LINEAR_UNITS_PER_OP < document.text().length) return;
    this.put(node, known, document.checkpoint(), isLinear);
  }

  /**
   * Also thins out the older checkpoints. The gaps grow with their age up to a limit, so an op
   * that arrives late costs in proportion to how late it is.
   */
  private put(
    node: NodeId,
    { size, last, heads, whiteout, origin }: DocumentExtent,
    checkpoint: TextCheckpoint,
    isLinear: boolean,
  ): void {
    const listing = this.listing(node);
    const { items } = checkpoint;
    const bytes = utf8(encodeCheckpoint({ ...checkpoint, items: { ...items, text: '' } }));
    const gapMax = Math.max(GAP_OPS_MAX, (bytes.byteLength + items.text.length) / BYTES_PER_OP_MAX);
    const older = listing.checkpoints.filter((one) => one.size < size);
    const kept: ListedCheckpoint[] = [
      { size, last: [...last.values()], heads, whiteout, isLinear },
    ];
    for (let one = older.pop(); one !== undefined; one = older.pop()) {
      const newer = kept[0]!.size;
      const gap = newer - (older.at(-1)?.size ?? 0);
      if (gap > Math.min(gapMax, GAP_PER_AGE * (size - newer))) kept.unshift(one);
      else this.remove(node, one.size);
    }
    this.tables.put(key.checkpoint(node, size), bytes);
    this.texts.put(key.checkpointText(node, size), items.text, key.text(node, origin));
    this.list(node, { ...listing, checkpoints: kept });
  }

  /** The text at an earlier version. Only `save` stores it, because readers have no lock. */
  earlierText(node: NodeId, heads: readonly TextOpId[], compute: () => string): string {
    const names = heads.map(textOpKey);
    const hash = hashHex('wn/file/1', utf8(names.sort().join()));
    const used = this.used.get(node) ?? new Map<string, string>();
    const at = key.earlierText(node, hash);
    const text =
      used.get(hash) ?? (this.tables.has(at) ? this.texts.get(at).toString('utf8') : compute());
    setRecent(used, hash, text, EARLIER_TEXTS_MAX);
    setRecent(this.used, node, used, USED_DOCUMENTS_MAX);
    return text;
  }

  /** Stores the earlier texts that were read of a document that has changed. */
  save(node: NodeId, origin: string): void {
    const used = this.used.get(node);
    if (used === undefined) return;
    const listing = this.listing(node);
    for (const [hash, text] of used) {
      if (!listing.texts.includes(hash))
        this.texts.put(key.earlierText(node, hash), text, key.text(node, origin));
    }
    const texts = [...listing.texts.filter((hash) => !used.has(hash)), ...used.keys()];
    for (const hash of texts.splice(0, texts.length - EARLIER_TEXTS_MAX)) {
      this.tables.remove(key.earlierText(node, hash));
    }
    this.list(node, { ...listing, texts });
  }

  clear(node: NodeId): void {
    const listing = this.listing(node);
    for (const { size } of listing.checkpoints) this.remove(node, size);
    for (const hash of listing.texts) this.tables.remove(key.earlierText(node, hash));
    if (listing !== EMPTY) this.tables.remove(key.checkpoints(node));
    this.listings.delete(node);
    this.used.delete(node);
  }

  refresh(): void {
    this.listings.clear();
    this.used.clear();
  }

  private remove(node: NodeId, size: number): void {
    this.tables.remove(key.checkpoint(node, size));
    this.tables.remove(key.checkpointText(node, size));
  }

  private listing(node: NodeId): Listing {
    return this.listings.getOrInsertComputed(node, () => {
      const json = this.textOf(key.checkpoints(node));
      return json === undefined ? EMPTY : (JSON.parse(json) as Listing);
    });
  }

  private list(node: NodeId, listing: Listing): void {
    this.listings.set(node, listing);
    this.tables.put(key.checkpoints(node), utf8(JSON.stringify(listing)));
  }

  private textOf(at: Key): string | undefined {
    const bytes = this.tables.get(at);
    return bytes && Buffer.from(bytes).toString('utf8');
  }
}

/** Sets an entry as the newest, and drops the oldest one beyond `max`. */
function setRecent<Value>(map: Map<string, Value>, at: string, value: Value, max: number): void {
  map.delete(at);
  setBounded(map, at, value, max);
}
