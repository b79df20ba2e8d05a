/**
 * The walker's list of all items (code points) ever inserted, in document order. Neighbouring items
 * are combined in spans, and spans are grouped in blocks with their totals. So finding a position
 * takes about the square root of the length, and memory is plain arrays. `walker.ts` decides where
 * items go.
 */
import { fromCodePoints } from '../diff/codepoints.js';

/** Stand for the positions before the document's first item and after its last. */
export const DOCUMENT_START = -1;
export const DOCUMENT_END = -2;

/**
 * States of an item in the walker's current version. A state of `VISIBLE + n` means that n ops have
 * deleted the item.
 */
export const NOT_YET_INSERTED = 0;
export const VISIBLE = 1;

/** Positions count either visible items or all inserted ones, including deleted items. */
export type PositionUnit = 'visible' | 'inserted';

/**
 * Items with consecutive ids. Each except the first was inserted directly after the previous one.
 */
export interface ItemSpan {
  id: number;
  length: number;
  /** The item after which the first one was inserted, or START. */
  originLeft: number;
  /** The item before which all were inserted, or END. */
  readonly originRight: number;
  state: number;
  block: Block;
}

interface Block {
  /** Index among the blocks. */
  order: number;
  readonly spans: ItemSpan[];
  visible: number;
  inserted: number;
}

export interface SpanPosition {
  readonly span: ItemSpan;
  readonly offset: number;
}

const PAGE_ITEMS = 1_024;
const BUFFER_ITEMS = 65_536;
const BLOCK_SPANS_MAX = 256;
/** From this length on, a native copy beats a loop, by far in a process that has just started. */
const BULK_ITEMS_MIN = 64;

export class SpanList {
  private readonly blocks: Block[] = [{ order: 0, spans: [], visible: 0, inserted: 0 }];
  /** The span of each item, in pages. A page within one span is only that span, which saves memory. */
  private readonly pages: (ItemSpan | ItemSpan[])[] = [];

  *[Symbol.iterator](): Generator<ItemSpan> {
    for (const block of this.blocks) yield* block.spans;
  }

  /** The number of visible items. */
  get visible(): number {
    return this.blocks.reduce((sum, block) => sum + block.visible, 0);
  }

  /** The visible text, given the code point of each item. */
  visibleText(points: Uint32Array): string {
    const out = new Uint32Array(Math.min(this.visible, BUFFER_ITEMS));
    let [text, end] = ['', 0];
    for (const { visible, spans } of this.blocks) {
      if (visible === 0) continue;
      for (const { id, length, state } of spans) {
        if (state !== VISIBLE) continue;
        if (end + length > out.length) {
          text += fromCodePoints(out, 0, end) + fromCodePoints(points, id, id + length);
          end = 0;
          continue;
        }
        if (length < BULK_ITEMS_MIN) {
          for (let at = 0; at < length; at += 1) out[end + at] = points[id + at]!;
        } else out.set(points.subarray(id, id + length), end);
        end += length;
      }
    }
    return text + fromCodePoints(out, 0, end);
  }

  /** The item at a position. Undefined past the end. */
  at(pos: number, unit: PositionUnit): SpanPosition | undefined {
    let left = pos;
    for (const block of this.blocks) {
      if (left >= block[unit]) {
        left -= block[unit];
        continue;
      }
      for (const span of block.spans) {
        const width = widthOf(span, unit);
        if (left < width) return { span, offset: left };
        left -= width;
      }
    }
    return undefined;
  }

  item(id: number): SpanPosition {
    const page = this.pages[Math.floor(id / PAGE_ITEMS)]!;
    const span = Array.isArray(page) ? page[id % PAGE_ITEMS]! : page;
    return { span, offset: id - span.id };
  }

  /** The span after this one. Without an argument, the first. */
  next(span: ItemSpan | undefined): ItemSpan | undefined {
    if (span === undefined) return this.blocks[0]?.spans[0];
    const { block } = span;
    const within = block.spans[block.spans.indexOf(span) + 1];
    return within ?? this.blocks[block.order + 1]?.spans[0];
  }

  /** Checks whether one item, START or END comes before another. */
  isBefore(a: number, b: number): boolean {
    if (a === b || a === DOCUMENT_END || b === DOCUMENT_START) return false;
    if (a === DOCUMENT_START || b === DOCUMENT_END) return true;
    const one = this.item(a).span;
    const other = this.item(b).span;
    if (one === other) return a < b;
    if (one.block !== other.block) return one.block.order < other.block.order;
    return one.block.spans.indexOf(one) < one.block.spans.indexOf(other);
  }

  /** Inserts new visible items after a span, or at the beginning. */
  insertAfter(left: ItemSpan | undefined, items: Omit<ItemSpan, 'state' | 'block'>): void {
    const block = left?.block ?? this.blocks[0]!;
    const span: ItemSpan = { ...items, state: VISIBLE, block };
    block.spans.splice(left === undefined ? 0 : block.spans.indexOf(left) + 1, 0, span);
    this.claim(span);
    this.count(span, 1);
    this.splitFull(block);
  }

  /** Extends a visible span by items whose ids follow its own. */
  extend(span: ItemSpan, length: number): void {
    this.count(span, -1);
    span.length += length;
    this.count(span, 1);
    this.claim(span, span.id + span.length - length, length);
  }

  /** Adds `delta` to the state of `length` items, beginning with `id`. */
  shift(id: number, length: number, delta: number): void {
    for (const end = id + length; id < end;) {
      const span = this.isolate(id, end - id);
      this.count(span, -1);
      span.state += delta;
      this.count(span, 1);
      id += span.length;
    }
  }

  /** Joins an item's span with its neighbours if they have equal properties. */
  join(id: number): void {
    const { span } = this.item(id);
    const { spans } = span.block;
    const at = spans.indexOf(span);
    for (const right of [at + 1, at]) {
      const [head, tail] = [spans[right - 1], spans[right]];
      if (head === undefined || tail === undefined || !isContinued(head, tail)) continue;
      const [kept, gone] = head.length < tail.length ? [tail, head] : [head, tail];
      spans.splice(spans.indexOf(gone), 1);
      kept.originLeft = head.originLeft;
      kept.id = head.id;
      kept.length += gone.length;
      this.claim(kept, gone.id, gone.length);
    }
  }

  /** Splits spans so that one begins at item `id` and has at most `length` items. Returns it. */
  isolate(id: number, length: number): ItemSpan {
    const { span, offset } = this.item(id);
    const tail = offset === 0 ? span : this.split(span, offset)[1];
    return tail.length <= length ? tail : this.split(tail, length)[0];
  }

  /** Splits a span before its item `offset`, which must not be the first. */
  split(span: ItemSpan, offset: number): [head: ItemSpan, tail: ItemSpan] {
    const { spans } = span.block;
    const at = spans.indexOf(span);
    const id = span.id + offset;
    // The smaller part gets the new object, so that fewer items change their span.
    const isHeadNew = offset < span.length - offset;
    const head = isHeadNew ? { ...span, length: offset } : span;
    const tail = isHeadNew ? span : { ...span };
    tail.id = id;
    tail.length = span.length - offset;
    tail.originLeft = id - 1;
    head.length = offset;
    spans.splice(at, 1, head, tail);
    this.claim(isHeadNew ? head : tail);
    this.splitFull(span.block);
    return [head, tail];
  }

  private claim(span: ItemSpan, id = span.id, length = span.length): void {
    for (let at = Math.floor(id / PAGE_ITEMS); at * PAGE_ITEMS < id + length; at += 1) {
      const [from, to] = [id - at * PAGE_ITEMS, id + length - at * PAGE_ITEMS];
      const page = this.pages[at] ?? span;
      if (page === span || (from <= 0 && to >= PAGE_ITEMS)) this.pages[at] = span;
      else {
        const spans = Array.isArray(page) ? page : new Array<ItemSpan>(PAGE_ITEMS).fill(page);
        this.pages[at] = spans.fill(span, Math.max(0, from), to);
      }
    }
  }

  private count(span: ItemSpan, sign: 1 | -1): void {
    span.block.visible += sign * widthOf(span, 'visible');
    span.block.inserted += sign * widthOf(span, 'inserted');
  }

  private splitFull(block: Block): void {
    if (block.spans.length <= BLOCK_SPANS_MAX) return;
    const spans = block.spans.splice(BLOCK_SPANS_MAX / 2);
    const next: Block = { order: block.order + 1, spans, visible: 0, inserted: 0 };
    for (const span of spans) {
      this.count(span, -1);
      span.block = next;
      this.count(span, 1);
    }
    this.blocks.splice(next.order, 0, next);
    for (let order = next.order + 1; order < this.blocks.length; order += 1) {
      this.blocks[order]!.order = order;
    }
  }
}

function isContinued(head: ItemSpan, tail: ItemSpan): boolean {
  return (
    head.id + head.length === tail.id &&
    tail.originLeft === tail.id - 1 &&
    head.originRight === tail.originRight &&
    head.state === tail.state
  );
}

function widthOf(span: ItemSpan, unit: PositionUnit): number {
  const counts = unit === 'visible' ? span.state === VISIBLE : span.state !== NOT_YET_INSERTED;
  return counts ? span.length : 0;
}
