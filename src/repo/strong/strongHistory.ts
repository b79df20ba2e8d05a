/**
 * The folded entries of the strong log, by index, worknode, time and id. With these tables, a page of
 * `wn log` and the past of a file read only their own entries, and never open the ledger.
 */
import { fromHex, toHex } from '../../core/bytes.js';
import { RecentCache } from '../../core/collections.js';
import { decodeCanonical, encodeCanonical, type Canonical } from '../../core/encoding/canonical.js';
import {
  bytes,
  hex,
  id,
  list,
  nullable,
  record,
  uint,
  type Codec,
} from '../../core/encoding/codec.js';
import { assert } from '../../core/errors.js';
import { HLC_CODEC } from '../../core/model/commit.js';
import {
  hlcToHex,
  stamp,
  stampLog,
  stampTime,
  type Hlc,
  type Stamp,
} from '../../core/model/hlc.js';
import { showId, type DeviceId, type NodeId } from '../../core/model/ids.js';
import { ATTRIBUTE } from '../../core/model/op.js';
import {
  isPlaceholderWrite,
  type StrongChange,
  type StrongEffect,
} from '../../core/model/strong.js';
import { applyStrongChanges, STRONG_NODE, type StrongNode } from '../fold/strong.js';
import type { CommitRef } from '../history/history.js';
import { keyPrefixOfId, requireUnambiguousMatch } from '../history/idPrefix.js';
import { decodeSeq, encodeSeq } from '../index/records.js';
import { key, seqOfKey, type Tables } from '../index/tables.js';

export type WriteEffect = Extract<
  StrongEffect,
  { readonly effect: 'set' | 'created' | 'deleted' | 'released' }
>;

/** An entry that changed data. Those that only concern claims, or record a job's step, don't count. */
export interface StrongCommit extends Omit<StrongChange, 'effects' | 'basis'> {
  /** Sorts this commit among all others. Of two with the same time, the later entry is newer. */
  readonly at: Stamp;
  readonly writes: readonly WriteEffect[];
}

/** What is known of a strong commit without reading it. */
export type StrongCommitRef = Pick<StrongCommit, 'at' | 'index' | 'author'>;

const EFFECT: Codec<StrongEffect> = {
  encode: (effect) =>
    Object.entries(effect).filter(([, value]) => value !== undefined) as Canonical,
  decode: (pairs) => Object.fromEntries(pairs as [string, unknown][]) as StrongEffect,
};
const CHANGE: Codec<Omit<StrongChange, 'basis'>> = record('change', {
  index: uint('index'),
  request: hex('request'),
  author: id('author'),
  hlc: HLC_CODEC,
  timeMs: uint('time'),
  effects: list('effects', EFFECT),
});
const COUNTS = record('counts', { commits: uint('commits'), messages: uint('messages') });
const COMMIT_REF = record('commit', { log: id('log', 16), seq: uint('seq') });
/** `due` counts down the worknode's entries until the next one with a state. */
const TOUCH = record('touch', { due: uint('entries'), state: nullable(bytes('state')) });
const ENTRIES_PER_STATE = 8;
/** A large state is stored less often, or the renewals of a claim would fill the index with its text. */
const STATE_BYTES_PER_ENTRY = 256;
const LOG_ID_CHARS = 32;
const CHANGES_CACHED_MIN = 16;

/** Whether an effect changes data that users see. */
export function isWriteEffect(
  effect: StrongEffect | { readonly effect: 'configured' | 'roster' },
): effect is WriteEffect {
  if (effect.effect === 'set' && effect.path[0] === ATTRIBUTE.record) return false;
  return (
    ['set', 'created', 'deleted', 'released'].includes(effect.effect) && !isPlaceholderWrite(effect)
  );
}

export class StrongHistory {
  /** One entry may have effects on thousands of worknodes. */
  private readonly cached = new RecentCache<number, StrongChange>(CHANGES_CACHED_MIN);

  constructor(private readonly tables: Tables) {}

  /** Adds the next entry. */
  add(change: StrongChange): void {
    const { tables } = this;
    const { index, hlc, author, effects } = change;
    tables.write(key.strongChange(index), CHANGE, change);
    for (const node of new Set(effects.map((effect) => effect.node))) this.addTouch(node, index);
    if (hlcToHex(hlc) > toHex(tables.get(key.meta('strongTime')) ?? new Uint8Array())) {
      tables.put(key.meta('strongTime'), fromHex(hlcToHex(hlc)));
      tables.put(key.strongTime(hlc), encodeSeq(index));
    }
    const writes = effects.filter(isWriteEffect);
    if (writes.length === 0) return;
    tables.setFlag(key.strongWriting(index));
    if ((change.basis?.size ?? 0) === 0) tables.setFlag(key.withoutBasis(index));
    const at = stampOf(change);
    tables.put(key.strongCommits(null) + at, fromHex(author));
    for (const { node } of writes) tables.put(key.strongCommits(node) + at, fromHex(author));
    tables.put(key.strongRequest(change.request), encodeSeq(index));
    this.count(author, 'commits');
  }

  /** Stores the worknode's state now and then, so that `nodeAt` needn't begin at its first entry. */
  private addTouch(node: NodeId, index: number): void {
    const { tables } = this;
    const at = key.strongTouch(node, index);
    const [last] = tables.before(key.strongTouchesOf(node), at);
    const due =
      (last ? TOUCH.decode(decodeCanonical(last[1], last[1].byteLength)).due : ENTRIES_PER_STATE) -
      1;
    tables.write(at, TOUCH, { due, state: null });
    if (due > 0) return;
    const state = encodeCanonical(STRONG_NODE.encode(this.nodeAt(node, index)));
    const gap = Math.max(ENTRIES_PER_STATE, Math.ceil(state.byteLength / STATE_BYTES_PER_ENTRY));
    tables.write(at, TOUCH, { due: gap, state });
  }

  /**
   * Call this for a commit with nothing but a `seen` op. The strong log stores no messages, so the
   * author of a strong commit writes its message in such a commit.
   */
  noteMessage(index: number, author: DeviceId, ref: CommitRef): void {
    if (!this.tables.has(key.strongChange(index))) return;
    const commit = this.commit(index);
    if (commit.author !== author || commit.writes.length === 0) return;
    if (this.messageCommit(index) === null) this.count(author, 'messages');
    this.tables.write(key.strongMessage(index), COMMIT_REF, ref);
  }

  messageCommit(index: number): CommitRef | null {
    return this.tables.read(key.strongMessage(index), COMMIT_REF);
  }

  private count(author: DeviceId, what: 'commits' | 'messages'): void {
    const counts = this.countsOf(author);
    this.tables.write(key.strongAuthor(author), COUNTS, { ...counts, [what]: counts[what] + 1 });
  }

  /** The number of a device's strong commits, and of the ordinary commits with their messages. */
  countsOf(author: DeviceId): { readonly commits: number; readonly messages: number } {
    return this.tables.read(key.strongAuthor(author), COUNTS) ?? { commits: 0, messages: 0 };
  }

  authors(): readonly DeviceId[] {
    return this.tables.suffixes(key.table('strongAuthor'));
  }

  private change(index: number): StrongChange {
    return this.cached.getOrInsertComputed(index, () => {
      const change = this.tables.read(key.strongChange(index), CHANGE);
      assert(change !== null, () => `entry ${index} is listed, but isn’t in the index`);
      return change;
    });
  }

  /** Null for an entry that changed no worknode. */
  requestAt(index: number): string | null {
    return this.tables.has(key.strongChange(index)) ? this.change(index).request : null;
  }

  /** All entries, oldest first. */
  *changes(): Iterable<StrongChange> {
    for (const [at] of this.tables.prefix(key.table('strongChange')))
      yield this.change(seqOfKey(at));
  }

  lastChange(): StrongChange | undefined {
    const [last] = this.tables.prefix(key.table('strongChange'), { reverse: true });
    return last && this.change(seqOfKey(last[0]));
  }

  commit(index: number): StrongCommit {
    const { effects, ...rest } = this.change(index);
    return { ...rest, at: stampOf(rest), writes: effects.filter(isWriteEffect) };
  }

  /** Newest first. Optionally only those on one worknode, after a time, or before a stamp. */
  *commits({
    node = null,
    since = -1n,
    before = null,
  }: {
    readonly node?: NodeId | null;
    readonly since?: Hlc | undefined;
    readonly before?: Stamp | null;
  } = {}): Generator<StrongCommitRef> {
    const prefix = key.strongCommits(node);
    for (const [row, author] of this.tables.before(prefix, prefix + (before ?? 'ff'.repeat(9)))) {
      const at = row.slice(prefix.length);
      if (stampTime(at) <= since) return;
      yield { at, index: parseInt(stampLog(at), 16), author: toHex(author) };
    }
  }

  /** Finds a strong commit by the beginning of its printed id. Throws `invalid` if several match. */
  commitByPrefix(word: string): StrongCommit | null {
    const found = [...this.tables.prefix(key.strongRequest(keyPrefixOfId(word)))]
      .map(([at, index]) => ({ id: showId(at.slice(2)), index: decodeSeq(index) }))
      .filter((one) => one.id.startsWith(word));
    const match = requireUnambiguousMatch(word, 'strong commits', found);
    return match === undefined ? null : this.commit(match.index);
  }

  /** The index before the first entry that was requested after `time`. Infinity if none was. */
  indexAtTime(time: Hlc): number {
    const [later] = this.tables.from(key.table('strongTime'), `${key.strongTime(time)}00`);
    return later === undefined ? Infinity : decodeSeq(later[1]) - 1;
  }

  /** The last strong commit up to an entry that has no basis; 0 if none. */
  lastCommitWithoutBasis(upTo: number): number {
    const found = this.tables.floor(key.table('withoutBasis'), key.withoutBasis(upTo));
    return found === undefined ? 0 : seqOfKey(found[0]);
  }

  /** Whether one of the entries after `after`, and up to `upTo`, has an effect on a worknode. */
  touches(node: NodeId, after: number, upTo = Infinity): boolean {
    const [next] = this.tables.from(key.strongTouchesOf(node), key.strongTouch(node, after + 1));
    return next !== undefined && seqOfKey(next[0]) <= upTo;
  }

  /** The indexes of the strong commits after an entry. */
  *commitIndexesAfter(after: number): Iterable<number> {
    for (const [at] of this.tables.from(key.table('strongWriting'), key.strongWriting(after + 1)))
      yield seqOfKey(at);
  }

  /** The last strong commit up to an entry; 0 if none. */
  lastCommitIndex(upTo: number): number {
    const found = this.tables.floor(key.table('strongWriting'), key.strongWriting(upTo));
    return found === undefined ? 0 : seqOfKey(found[0]);
  }

  /** The worknodes that the strong commits after `after`, and up to `upTo`, write. May repeat some. */
  *nodesWrittenBetween(after: number, upTo = Infinity): Generator<NodeId> {
    for (const index of this.commitIndexesAfter(after)) {
      if (index > upTo) return;
      for (const { node } of this.commit(index).writes) yield node;
    }
  }

  /** The worknodes of the entries after `after`, and up to `upTo`. May repeat some. */
  *nodesBetween(after: number, upTo: number): Iterable<NodeId> {
    for (const [at] of this.tables.from(key.table('strongChange'), key.strongChange(after + 1))) {
      if (seqOfKey(at) > upTo) return;
      for (const { node } of this.change(seqOfKey(at)).effects) yield node;
    }
  }

  /** A worknode's state after the entry `index`. */
  nodeAt(node: NodeId, index: number): StrongNode | null {
    let [start, from] = [null as StrongNode | null, 0];
    const end = key.strongTouch(node, index + 1);
    for (const [at, row] of this.tables.before(key.strongTouchesOf(node), end)) {
      const { state } = TOUCH.decode(decodeCanonical(row, row.byteLength));
      if (state === null) continue;
      [start, from] = [
        STRONG_NODE.decode(decodeCanonical(state, state.byteLength)),
        seqOfKey(at) + 1,
      ];
      break;
    }
    return applyStrongChanges(this.changesOf(node, index, from), () => start).get(node) ?? start;
  }

  /** The entries with an effect on a worknode, oldest first, without their other effects. */
  *changesOf(node: NodeId, upTo = Infinity, from = 0): Iterable<StrongChange> {
    for (const [at] of this.tables.from(key.strongTouchesOf(node), key.strongTouch(node, from))) {
      if (seqOfKey(at) > upTo) return;
      const change = this.change(seqOfKey(at));
      yield { ...change, effects: change.effects.filter((effect) => effect.node === node) };
    }
  }

  refresh(): void {
    this.cached.clear();
  }
}

function stampOf({ hlc, index }: Pick<StrongChange, 'hlc' | 'index'>): Stamp {
  return stamp(hlc, index.toString(16).padStart(LOG_ID_CHARS, '0'));
}
