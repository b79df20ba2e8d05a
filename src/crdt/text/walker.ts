/**
 * Eg-walker: replays an event graph of text ops into one sequence of all code points ever inserted.
 * It knows which op inserted and deleted each code point, so it can leave out void ops.
 *
 * To apply an op, the walker first moves to the op's parents: it retreats from ops that aren't in
 * their past and advances over those that are. Concurrent insertions at the same position are
 * ordered as in Diamond Types (YjsMod, also known as FugueMax; ties by log, then by order in the
 * log).
 *
 * Sources: Gentle and Kleppmann, "Collaborative Text Editing with Eg-walker", EuroSys 2025; Weidner
 * and Kleppmann, "The Art of the Fugue", 2023; josephg/eg-walker-reference.
 */
import { assert } from '../../core/errors.js';
import { fromCodePoints, writeCodePoints } from '../diff/codepoints.js';
import type { CheckpointLayout } from './checkpoint.js';
import { replayOrder, sameVersion, type EventGraph, type Version } from './graph.js';
import type { MergeEngine } from './merged.js';
import type { TextOp } from './op.js';
import {
  DOCUMENT_END,
  NOT_YET_INSERTED,
  SpanList,
  DOCUMENT_START,
  VISIBLE,
  type ItemSpan,
  type PositionUnit,
} from './spans.js';
import { walkerState, type WalkerState } from './walkerState.js';

/** Decides by op number which ops count for a text. */
type OpFilter = (op: number) => boolean;

/** Neighbouring items with the same visibility. */
export interface VisibilitySpan {
  readonly length: number;
  /** Visible in the live text. */
  readonly live: boolean;
  /** Visible in the full text, which includes void ops. */
  readonly visible: boolean;
}

export class EgWalker implements MergeEngine {
  readonly #graph: EventGraph;
  readonly #dead: ReadonlySet<number>;
  readonly #list = new SpanList();
  /** The code point of each item, and the op that inserted it. */
  #points: Uint32Array = new Uint32Array(1_024);
  #owners: Uint32Array = new Uint32Array(1_024);
  #items = 0;
  readonly #effects = new Effects();
  /** The newest ops. They are replayed when a text is next requested. */
  #waiting: TextOp[] = [];
  #version: Version = [];

  /** `dead`: the numbers of the void ops. The caller adds to this set. */
  constructor(graph: EventGraph, dead: ReadonlySet<number>) {
    this.#graph = graph;
    this.#dead = dead;
  }

  /** Takes the items of a checkpoint. The graph has that checkpoint's ops, and no others. */
  restore({ text, spans, deleted }: WalkerState): void {
    this.#store(0, text);
    const inserted = deleted.map((): [id: number, length: number][] => []);
    let id = 0;
    for (const [length, op, originLeft, originRight] of spans) {
      const left = id === 0 ? undefined : this.#list.item(id - 1).span;
      this.#list.insertAfter(left, { id, length, originLeft, originRight });
      this.#own(op, id, id + length);
      inserted[op]!.push([id, length]);
      id += length;
    }
    for (const [op, ranges] of deleted.entries()) {
      this.#effects.begin(op);
      for (const [start, length] of inserted[op]!) this.#effects.add(op, true, start, length);
      for (const [start, length] of ranges) {
        this.#effects.add(op, false, start, length);
        this.#list.shift(start, length, 1);
      }
    }
    this.#version = this.#graph.heads;
  }

  /** The items for a checkpoint. */
  state(layout: CheckpointLayout, keepsTombstones: boolean): WalkerState {
    this.#replay();
    const items = {
      list: this.#list,
      points: this.#points.subarray(0, this.#items),
      owners: this.#owners.subarray(0, this.#items),
      isLive: (op: number) => this.#isLive(op),
      deletedBy: (op: number) => this.#effects.deletedBy(op),
    };
    return walkerState(items, layout, keepsTombstones);
  }

  /** Adds the op that the graph received last. Its runs fit the text at its parents. */
  append(change: TextOp): void {
    this.#waiting.push(change);
  }

  /** The visible text at a version. */
  text(version: Version): string {
    if (this.#dead.size === 0) return this.fullText(version);
    const inside = this.#graph.past(version);
    return this.#write((op) => inside[op] === 1 && this.#isLive(op));
  }

  /** The text that positions refer to, including void ops. */
  fullText(version: Version): string {
    this.#replay();
    this.#moveTo(version);
    return this.#list.visibleText(this.#points);
  }

  /** Length of the full text in code points. */
  fullLength(version: Version): number {
    this.#replay();
    this.#moveTo(version);
    return this.#list.visible;
  }

  /** The items inserted up to a version, in document order. */
  *stretches(version: Version): Generator<VisibilitySpan> {
    const inside = this.#graph.past(version);
    const visible = this.#shown((op) => inside[op] === 1);
    const live = this.#shown((op) => inside[op] === 1 && this.#isLive(op));
    for (const { id, length } of this.#list) {
      for (let from = id, to = id; from < id + length; from = to) {
        const isIn = inside[this.#owners[from]!] === 1;
        do to += 1;
        while (
          to < id + length &&
          live[to] === live[from] &&
          visible[to] === visible[from] &&
          (inside[this.#owners[to]!] === 1) === isIn
        );
        const stretch = { length: to - from, live: live[from] === 1, visible: visible[from] === 1 };
        if (isIn) yield stretch;
      }
    }
  }

  #isLive(op: number): boolean {
    return !this.#dead.has(op);
  }

  #write(counts: OpFilter): string {
    const shown = this.#shown(counts);
    const out = new Uint32Array(this.#items);
    let end = 0;
    for (const { id, length } of this.#list) {
      for (let item = id; item < id + length; item += 1) {
        if (shown[item] === 1) out[end++] = this.#points[item]!;
      }
    }
    return fromCodePoints(out, 0, end);
  }

  /** For each item, 1 if a counted op inserted it and no counted op deleted it. */
  #shown(counts: OpFilter): Uint8Array {
    this.#replay();
    const shown = new Uint8Array(this.#items);
    for (const isInsert of [true, false]) {
      for (let op = 0; op < this.#graph.size; op += 1) {
        if (!counts(op)) continue;
        this.#effects.forEach(op, (inserts, start, length) => {
          if (inserts === isInsert) shown.fill(isInsert ? 1 : 0, start, start + length);
        });
      }
    }
    return shown;
  }

  #replay(): void {
    if (this.#waiting.length === 0) return;
    const first = this.#graph.size - this.#waiting.length;
    for (const op of replayOrder(this.#graph, first)) {
      this.#moveTo(this.#graph.parents(op));
      this.#apply(op, this.#waiting[op - first]!);
      this.#version = [op];
    }
    this.#waiting = [];
  }

  #moveTo(version: Version): void {
    if (sameVersion(this.#version, version)) return;
    const { onlyA, onlyB } = this.#graph.diff(this.#version, version);
    for (const op of onlyA) this.#shift(op, -1);
    for (const op of onlyB) this.#shift(op, 1);
    this.#version = version;
  }

  /** Reverts an op or applies it again. States are sums, so the order doesn't matter. */
  #shift(op: number, delta: 1 | -1): void {
    this.#effects.forEach(op, (_, start, length) => this.#list.shift(start, length, delta));
  }

  #apply(op: number, { runs, tombstones }: TextOp): void {
    const unit = tombstones === true ? 'inserted' : 'visible';
    this.#effects.begin(op);
    for (const [pos, what] of runs) {
      if (typeof what === 'string') this.#insert(op, pos, what, unit);
      else this.#delete(op, pos, what, unit);
    }
  }

  #delete(op: number, pos: number, count: number, unit: PositionUnit): void {
    // A deleted item is no longer visible, so the next one moves to its position.
    for (let done = 0; done < count;) {
      const place = this.#list.at(unit === 'visible' ? pos : pos + done, unit);
      assert(
        place !== undefined,
        () => `op ${op} deletes at ${pos}, beyond the text that it was checked against`,
      );
      const start = place.span.id + place.offset;
      const { length } = this.#list.isolate(start, count - done);
      this.#list.shift(start, length, 1);
      this.#list.join(start);
      this.#effects.add(op, false, start, length);
      done += length;
    }
  }

  #insert(op: number, pos: number, text: string, unit: PositionUnit): void {
    const id = this.#store(op, text);
    const length = this.#items - id;
    let left: ItemSpan | undefined;
    let originLeft = DOCUMENT_START;
    if (pos > 0) {
      const place = this.#list.at(pos - 1, unit);
      assert(
        place !== undefined,
        () => `op ${op} inserts at ${pos}, beyond the text that it was checked against`,
      );
      originLeft = place.span.id + place.offset;
      const isInside = place.offset + 1 < place.span.length;
      left = isInside ? this.#list.split(place.span, place.offset + 1)[0] : place.span;
    }
    let right = this.#list.next(left);
    while (right?.state === NOT_YET_INSERTED) right = this.#list.next(right);
    const originRight = right?.id ?? DOCUMENT_END;

    left = this.#integrate(op, left, originLeft, originRight);
    // Continued typing extends the span. It is visible only if nothing concurrent came in between.
    const isNext = left?.state === VISIBLE && left.id + left.length === id;
    if (left !== undefined && isNext && left.originRight === originRight) {
      this.#list.extend(left, length);
    } else this.#list.insertAfter(left, { id, length, originLeft, originRight });
    this.#effects.add(op, true, id, length);
  }

  /**
   * The span after which to insert a new item. Skips concurrent items at the same position that
   * come first.
   */
  #integrate(op: number, left: ItemSpan | undefined, originLeft: number, originRight: number) {
    let target = left;
    let isScanning = false;
    let other = this.#list.next(left);
    for (; other?.state === NOT_YET_INSERTED; other = this.#list.next(other)) {
      if (this.#list.isBefore(other.originLeft, originLeft)) break;
      if (other.originLeft === originLeft) {
        if (other.originRight === originRight) {
          if (this.#graph.compare(op, this.#owners[other.id]!) < 0) break;
          isScanning = false;
        } else isScanning = this.#list.isBefore(other.originRight, originRight);
      }
      if (!isScanning) target = other;
    }
    return target;
  }

  /** Stores the new items of an op and returns the first one's id. */
  #store(op: number, text: string): number {
    const id = this.#items;
    // A string has at most as many code points as code units.
    if (id + text.length > this.#points.length) {
      // With room to spare, so that the first edit of a long text doesn't copy it.
      const capacity = Math.max(Math.ceil(1.125 * (id + text.length)), this.#points.length * 2);
      this.#points = grown(this.#points, capacity);
      this.#owners = grown(this.#owners, capacity);
    }
    this.#items = writeCodePoints(text, this.#points, id);
    this.#own(op, id, this.#items);
    return id;
  }

  /** New items have the owner 0 already, and zeros that nobody has written take no memory. */
  #own(op: number, from: number, to: number): void {
    if (op !== 0) this.#owners.fill(op, from, to);
  }
}

function grown(array: Uint32Array, capacity: number): Uint32Array {
  const next = new Uint32Array(capacity);
  next.set(array);
  return next;
}

/**
 * The items that each replayed op inserted or deleted. Uses flat arrays, because a document has an
 * op for every few keystrokes.
 */
class Effects {
  /** The range of each op's effects. */
  private readonly begins: number[] = [];
  private readonly ends: number[] = [];
  private readonly starts: number[] = [];
  /** Negative for a deletion. */
  private readonly lengths: number[] = [];

  /** Starts a new op. The effects added next belong to it. */
  begin(op: number): void {
    this.begins[op] = this.starts.length;
    this.ends[op] = this.starts.length;
  }

  add(op: number, isInsert: boolean, start: number, length: number): void {
    this.starts.push(start);
    this.lengths.push(isInsert ? length : -length);
    this.ends[op] = this.starts.length;
  }

  deletedBy(op: number): [start: number, length: number][] {
    const ranges: [number, number][] = [];
    this.forEach(op, (isInsert, start, length) => isInsert || ranges.push([start, length]));
    return ranges;
  }

  forEach(op: number, visit: (isInsert: boolean, start: number, length: number) => void): void {
    for (let at = this.begins[op]!; at < this.ends[op]!; at += 1) {
      const length = this.lengths[at]!;
      visit(length > 0, this.starts[at]!, Math.abs(length));
    }
  }
}
