/**
 * The past of each folded commit, as the newest seq of each other log. A whole vector for each commit
 * would grow with the number of logs. So a vector is a tree by log number, and shares all subtrees
 * that it has in common with its parents' vectors. A commit without deps has no row: the row of an
 * earlier commit of its log applies.
 *
 *   row  = height of the root × 2 + `isTeamFormat`, the root's slots…     u32 each, in this machine's byte order
 *   node = slots…     at height 0 a seq + 1, above it the id of a node; 0 for none. Zeros at the end are left out
 */
import { RecentCache } from '../../core/collections.js';
import { assert } from '../../core/errors.js';
import type { CommitRefByLogNumber } from './ids.js';
import type { LogNumber } from './records.js';
import { key, seqOfKey, type Tables } from './tables.js';

interface VectorNode {
  /** 0 for a node without a row of its own, such as a root. */
  readonly id: number;
  readonly height: number;
  readonly slots: Uint32Array;
}

export interface CommitPast {
  readonly root: VectorNode;
  /** True if the commit or its past has the upgrade to format 4. */
  readonly isTeamFormat: boolean;
}

const SLOT_BITS = 5;
const SLOTS = 1 << SLOT_BITS;
const CACHED = 4_096;
const EMPTY_PAST: CommitPast = {
  root: { id: 0, height: 0, slots: new Uint32Array() },
  isTeamFormat: false,
};

export class PastIndex {
  private readonly pasts = new RecentCache<number, CommitPast>(CACHED);
  private readonly nodes = new RecentCache<number, VectorNode>(CACHED);
  private lastId: number | null = null;

  constructor(private readonly tables: Tables) {}

  refresh(): void {
    this.pasts.clear();
    this.nodes.clear();
    this.lastId = null;
  }

  /** See `RecentCache.dropUnused`. */
  dropUnused(): boolean {
    return [this.pasts.dropUnused(), this.nodes.dropUnused()].includes(true);
  }

  /** Only for folded commits. */
  of(at: CommitRefByLogNumber): CommitPast {
    let past = this.pasts.get(cacheKey(at));
    if (past === undefined) this.pasts.set(cacheKey(at), (past = this.read(at)));
    return past;
  }

  /** The newest seq of a log in a past; -1 if none. It says nothing about the commit's own log. */
  seqIn({ root }: CommitPast, log: LogNumber): number {
    if (heightFor(log) > root.height) return -1;
    for (let node = root; ;) {
      const slot = node.slots[slotOf(log, node.height)] ?? 0;
      if (node.height === 0 || slot === 0) return slot - 1;
      node = this.node(slot, node.height - 1);
    }
  }

  forEachIn({ root }: CommitPast, visit: (log: LogNumber, seq: number) => void): void {
    const descend = ({ height, slots }: VectorNode, first: number): void =>
      slots.forEach((slot, at) => {
        if (slot === 0) return;
        if (height === 0) visit(first + at, slot - 1);
        else descend(this.node(slot, height - 1), (first + at) * SLOTS);
      });
    descend(root, 0);
  }

  /** Records a commit's past. `parents` are its deps and the commit before it. */
  add(at: CommitRefByLogNumber, parents: readonly CommitRefByLogNumber[]): CommitPast {
    const newest = this.newestOf(parents);
    const roots = newest.map(({ past }) => past.root);
    const others = newest.map(({ ref }) => ref).filter(({ log }) => log !== at.log);
    const heights = [
      ...roots.map(({ height }) => height),
      ...others.map(({ log }) => heightFor(log)),
    ];
    const root = this.merge(Math.max(0, ...heights), roots, others);
    return this.write(at, { root, isTeamFormat: newest.some(({ past }) => past.isTeamFormat) });
  }

  /** For a commit whose only parent is the commit before it in its log. It needs no row. */
  addSuccessor(at: CommitRefByLogNumber): void {
    const past = this.pasts.get(cacheKey(at) - 1);
    if (past !== undefined) this.pasts.set(cacheKey(at), past);
  }

  /** Call it before a later commit is added. */
  markTeamFormat(at: CommitRefByLogNumber): void {
    this.write(at, { root: this.of(at).root, isTeamFormat: true });
  }

  /** Leaves out the commits that another of them has in its past, mostly without reading their rows. */
  private newestOf(refs: readonly CommitRefByLogNumber[]): readonly RefWithPast[] {
    const covers = ({ ref, past }: RefWithPast, { log, seq }: CommitRefByLogNumber): boolean =>
      (ref.log === log ? ref.seq : this.seqIn(past, log)) >= seq;
    let newest: RefWithPast[] = [];
    for (const ref of refs) {
      if (newest.some((other) => covers(other, ref))) continue;
      const added = { ref, past: this.of(ref) };
      newest = [...newest.filter((other) => !covers(added, other.ref)), added];
    }
    return newest;
  }

  /**
   * The node with the greatest seq of each log in `nodes` and `refs`. It is one of `nodes` if that has
   * them all. A node of less height stands for the logs below the first slot.
   */
  private merge(
    height: number,
    nodes: readonly VectorNode[],
    refs: readonly CommitRefByLogNumber[],
  ): VectorNode {
    const level = nodes.filter((node) => node.height === height);
    const slots = new Uint32Array(SLOTS);
    if (height === 0) {
      for (const node of level)
        node.slots.forEach((seq, at) => (slots[at] = Math.max(slots[at]!, seq)));
      for (const { log, seq } of refs) slots[log % SLOTS] = Math.max(slots[log % SLOTS]!, seq + 1);
    } else {
      const lower = nodes.filter((node) => node.height < height && node.slots.length > 0);
      // Only these slots need a look below. Usually there is one.
      const differing = new Set(refs.map(({ log }) => slotOf(log, height)));
      if (lower.length > 0) differing.add(0);
      for (const node of level) {
        node.slots.forEach((id, at) => {
          if (slots[at] === 0) slots[at] = id;
          else if (id !== 0 && id !== slots[at]) differing.add(at);
        });
      }
      for (const at of differing)
        slots[at] = this.mergeSlot(height, at, level, at === 0 ? lower : [], refs);
    }
    const used = slots.slice(0, slots.findLastIndex((slot) => slot !== 0) + 1);
    const isSame = (node: VectorNode): boolean =>
      node.slots.length === used.length && node.slots.every((slot, at) => slot === used[at]);
    return level.find(isSame) ?? { id: 0, height, slots: used };
  }

  /** Returns the id of the merged node below one slot. */
  private mergeSlot(
    height: number,
    at: number,
    level: readonly VectorNode[],
    lower: readonly VectorNode[],
    refs: readonly CommitRefByLogNumber[],
  ): number {
    const ids: number[] = [];
    for (const { slots } of level) if (slots[at] && !ids.includes(slots[at])) ids.push(slots[at]);
    const below = refs.filter(({ log }) => slotOf(log, height) === at);
    const children = ids.map((id) => this.node(id, height - 1));
    const merged = this.merge(height - 1, [...children, ...lower], below);
    return merged.id || this.store(merged);
  }

  private store({ height, slots }: VectorNode): number {
    if (this.lastId === null) {
      const [last] = this.tables.prefix(key.table('pastNode'), { reverse: true });
      this.lastId = last === undefined ? 0 : seqOfKey(last[0]);
    }
    const id = (this.lastId += 1);
    this.tables.put(key.pastNode(id), bytesOf(slots));
    this.nodes.set(id, { id, height, slots });
    return id;
  }

  private node(id: number, height: number): VectorNode {
    const known = this.nodes.get(id);
    if (known !== undefined) return known;
    const bytes = this.tables.get(key.pastNode(id));
    assert(bytes !== undefined, () => `node ${id} of a commit’s past isn’t in the index`);
    const node = { id, height, slots: wordsOf(bytes) };
    this.nodes.set(id, node);
    return node;
  }

  private read({ log, seq }: CommitRefByLogNumber): CommitPast {
    const at = key.past(log, seq);
    const bytes = this.tables.get(at) ?? this.tables.floor(key.pastsOf(log), at)?.[1];
    if (bytes === undefined) return EMPTY_PAST;
    const words = wordsOf(bytes);
    const root = { id: 0, height: words[0]! >> 1, slots: words.subarray(1) };
    return { root, isTeamFormat: words[0]! % 2 === 1 };
  }

  private write(at: CommitRefByLogNumber, past: CommitPast): CommitPast {
    const { height, slots } = past.root;
    const words = new Uint32Array(1 + slots.length);
    words[0] = 2 * height + Number(past.isTeamFormat);
    words.set(slots, 1);
    this.tables.put(key.past(at.log, at.seq), bytesOf(words));
    this.pasts.set(cacheKey(at), past);
    return past;
  }
}

interface RefWithPast {
  readonly ref: CommitRefByLogNumber;
  readonly past: CommitPast;
}

function cacheKey({ log, seq }: CommitRefByLogNumber): number {
  return log * 2 ** 32 + seq;
}

function slotOf(log: LogNumber, height: number): number {
  return (log >> (SLOT_BITS * height)) % SLOTS;
}

/** The least height of a root that has room for this log. */
function heightFor(log: LogNumber): number {
  return log < SLOTS ? 0 : 1 + heightFor(log >> SLOT_BITS);
}

export function bytesOf(words: Uint32Array): Uint8Array {
  return new Uint8Array(words.buffer, words.byteOffset, words.byteLength);
}

/** Copies the bytes, because the stored ones may not be aligned. */
export function wordsOf(bytes: Uint8Array | undefined): Uint32Array {
  return new Uint32Array(new Uint8Array(bytes ?? []).buffer);
}
