/**
 * Keeps the chains of deltas in the index sound. The index lists a delta only while it lists all of
 * its bases, and no chunk ever comes to depend on itself. An orphan, which is a delta without its
 * base, stays in its pack and counts as missing.
 */
import { pushTo } from '../../core/collections.js';
import { unlessBadSector } from '../../core/errors.js';
import type { Path, Storage } from '../../core/ports.js';
import { key, type Tables } from '../index/tables.js';
import { FORM_HEAD_BYTES_MAX, parseFormHead } from './forms.js';
import {
  findPackedChunk,
  indexPackedChunk,
  isMarkedAsBase,
  markAsBase,
  readPackRange,
  type PackedChunk,
} from './packs.js';

/** A new chunk is stored so that its reader applies at most this many deltas. */
export const DELTAS_MAX = 40;
/** No reader applies more. The margin is for bases that a race or a kill has left in another form. */
export const DELTAS_READ_MAX = 255;

export class Chains {
  constructor(
    private readonly storage: Storage,
    private readonly tables: Tables,
  ) {}

  /** How many deltas the reader of a chunk applies at most. Null if the index lacks the chunk. */
  deltasOf(hash: string): number | null {
    const deltas = findPackedChunk(this.tables, hash)?.form?.deltas;
    return deltas ?? (this.tables.has(key.packed(hash)) ? 0 : null);
  }

  /** None for a whole chunk, and for a form that can't be read. */
  basesOf(packed: PackedChunk | null): readonly string[] {
    if (!packed?.form?.deltas) return [];
    const range = { ...packed, length: Math.min(packed.length, FORM_HEAD_BYTES_MAX) };
    const head = unlessBadSector(() => readPackRange(this.storage, range));
    return (head && parseFormHead(head)?.bases) ?? [];
  }

  /** The chunks that these depend on, and these themselves, down to those that `isEnd` accepts. */
  endsOf(hashes: readonly string[], isEnd = (_: string): boolean => false): readonly string[] {
    const ends: string[] = [];
    // Keeps the order of the content, and has a chunk once for each way that leads to it.
    const open = hashes.toReversed();
    for (let left = hashes.length * 5 * DELTAS_READ_MAX; open.length > 0 && left > 0; left--) {
      const hash = open.pop()!;
      const bases = isEnd(hash) ? [] : this.basesOf(findPackedChunk(this.tables, hash));
      if (bases.length === 0) ends.push(hash);
      else open.push(...bases.toReversed());
    }
    return ends;
  }

  /** Adds these to the index, except for orphans. A delta doesn't replace a row. */
  add(packed: readonly PackedChunk[]): void {
    const { tables } = this;
    for (const chunk of packed) if (!isDelta(chunk)) this.putWhole(chunk);
    const isNew = ({ hash }: PackedChunk): boolean => !tables.has(key.packed(hash));
    const due = packed
      .filter((chunk) => isDelta(chunk) && isNew(chunk))
      .map((chunk) => ({ chunk, bases: this.basesOf(chunk) }));
    const byLackedBase = new Map<string, typeof due>();
    // The loop also visits the deltas that it adds.
    for (const each of due) {
      const { chunk, bases } = each;
      const lacked = bases.find((base) => !tables.has(key.packed(base)));
      if (lacked !== undefined) pushTo(byLackedBase, lacked, each);
      if (lacked !== undefined || !isNew(chunk) || !this.putDelta(chunk, bases)) continue;
      for (const waiting of byLackedBase.get(chunk.hash) ?? []) due.push(waiting);
    }
  }

  /** Like `add`, for chunks that were copied out of the file `from` byte by byte. */
  move(packed: readonly PackedChunk[], from: Path): void {
    const others: PackedChunk[] = [];
    for (const chunk of packed) {
      const before = findPackedChunk(this.tables, chunk.hash);
      if (before?.file === from && isDelta(before))
        indexPackedChunk(this.tables, { ...chunk, form: before.form });
      else others.push(chunk);
    }
    this.add(others);
  }

  /** True for a raw chunk on which no delta depends. Only such a chunk may become any delta. */
  isRawLeaf(hash: string): boolean {
    const { tables } = this;
    const isRaw = tables.has(key.packed(hash)) && !findPackedChunk(tables, hash)?.form;
    return isRaw && !isMarkedAsBase(tables, hash);
  }

  /** Uses other forms of indexed chunks, where that closes no circle and makes no chain longer. */
  replace(packed: readonly PackedChunk[]): void {
    for (const chunk of packed) {
      const bases = this.basesOf(chunk);
      const isOnWholes = bases.every((base) => this.deltasOf(base) === 0);
      const isSafe = this.isRawLeaf(chunk.hash) || (isOnWholes && this.deltasOf(chunk.hash) !== 0);
      // A purge may have erased the chunk since it was read.
      if (this.deltasOf(chunk.hash) === null) continue;
      if (!isDelta(chunk)) this.putWhole(chunk);
      else if (isSafe && !bases.includes(chunk.hash)) this.putDelta(chunk, bases);
    }
  }

  allDeltas(): readonly PackedChunk[] {
    const { tables } = this;
    const all = tables.suffixes(key.table('packed')).map((hash) => findPackedChunk(tables, hash));
    return all.filter((packed) => packed !== null && isDelta(packed)) as PackedChunk[];
  }

  /** Call this after rows have left the index. Returns the deltas that have to go with them. */
  forgetOrphans(): readonly string[] {
    const deltas = this.allDeltas();
    for (const { hash } of deltas) this.tables.remove(key.packed(hash));
    this.add(deltas);
    return deltas.flatMap(({ hash }) => (this.tables.has(key.packed(hash)) ? [] : hash));
  }

  private putWhole(chunk: PackedChunk): void {
    const { tables } = this;
    const mayBeBase = tables.has(key.packed(chunk.hash)) && !this.isRawLeaf(chunk.hash);
    indexPackedChunk(tables, chunk);
    if (mayBeBase) markAsBase(tables, chunk.hash);
  }

  private putDelta(chunk: PackedChunk, bases: readonly string[]): boolean {
    const deltas = bases.reduce((sum, base) => sum + (this.deltasOf(base) ?? Infinity), 1);
    if (bases.length === 0 || deltas > DELTAS_READ_MAX) return false;
    indexPackedChunk(this.tables, { ...chunk, form: { size: chunk.form!.size, deltas } });
    for (const base of bases) markAsBase(this.tables, base);
    return true;
  }
}

export function isDelta({ form }: PackedChunk): boolean {
  return form !== undefined && form.deltas > 0;
}
