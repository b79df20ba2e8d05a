/** Functions on maps, sorted lists and results that the standard library lacks. */

/** Sets an entry. If the map has `max` entries already, its oldest one goes first. */
export function setBounded<K, V>(map: Map<K, V>, key: K, value: V, max: number): void {
  if (map.size >= max) map.delete(map.keys().next().value!);
  map.set(key, value);
}

/** Appends `item` to the list of `key`. */
export function pushTo<K, V>(lists: Map<K, V[]>, key: K, item: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [item]);
  else list.push(item);
}

/** Returns the number that `numbers` has for `key`. Adds a new key with the next unused number. */
export function internKey<K>(key: K, numbers: Map<K, number>): number {
  return numbers.getOrInsertComputed(key, () => numbers.size);
}

/** Orders by code units, so that the result doesn't depend on a machine's language. */
export function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** In a sorted list of `length` items, the index of the first one that isn't before a value. */
export function lowerBound(length: number, isBefore: (at: number) => boolean): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Merges sources that are in order into one sequence in that order. Reads each source only as far
 * as needed.
 */
export function* mergeSorted<T>(
  sources: Iterable<Iterator<T>>,
  isBefore: (a: T, b: T) => boolean,
): Generator<T> {
  /** The next item of each source, in reverse order, so that `pop` yields the earliest. */
  const lanes: { readonly item: T; readonly source: Iterator<T> }[] = [];
  const enter = (source: Iterator<T>): void => {
    const next = source.next();
    if (next.done === true) return;
    const at = lowerBound(lanes.length, (lane) => !isBefore(lanes[lane]!.item, next.value));
    lanes.splice(at, 0, { item: next.value, source });
  };
  for (const source of sources) enter(source);
  for (let first = lanes.pop(); first !== undefined; first = lanes.pop()) {
    yield first.item;
    enter(first.source);
  }
}

/** Caches the results of `make`. Clears the whole cache when it has `most` entries. */
export function memoize<K, V>(most: number, make: (key: K) => V): (key: K) => V {
  let known = new Map<K, V>();
  return (key) => {
    let value = known.get(key);
    if (value === undefined) {
      value = make(key);
      // See `Tables.discard` for why this doesn't call `clear`.
      if (known.size >= most) known = new Map();
      known.set(key, value);
    }
    return value;
  };
}

/**
 * A cache that keeps at least the `least` entries that were used last, and at most twice as many.
 * A full generation replaces the one before it, which is faster than evicting single entries.
 */
export class RecentCache<K, V> {
  private fresh = new Map<K, V>();
  private old = new Map<K, V>();
  private freshWeight = 0;

  /** With `weightOf`, `least` is the weight of the entries instead of their number. */
  constructor(
    private readonly least: number,
    private readonly weightOf: (value: V) => number = () => 1,
  ) {}

  get(key: K): V | undefined {
    const fresh = this.fresh.get(key);
    if (fresh !== undefined) return fresh;
    const old = this.old.get(key);
    if (old !== undefined) this.set(key, old);
    return old;
  }

  set(key: K, value: V): void {
    if (this.freshWeight >= this.least) this.dropUnused();
    if (!this.fresh.has(key)) this.freshWeight += this.weightOf(value);
    this.fresh.set(key, value);
  }

  getOrInsertComputed(key: K, make: () => V): V {
    let value = this.get(key);
    if (value === undefined) this.set(key, (value = make()));
    return value;
  }

  /** Begins a generation, which drops what wasn't used in the last one. True if entries remain. */
  dropUnused(): boolean {
    [this.old, this.fresh, this.freshWeight] = [this.fresh, new Map<K, V>(), 0];
    return this.old.size > 0;
  }

  delete(key: K): void {
    const fresh = this.fresh.get(key);
    if (this.fresh.delete(key)) this.freshWeight -= this.weightOf(fresh as V);
    this.old.delete(key);
  }

  clear(): void {
    this.fresh.clear();
    this.freshWeight = 0;
    this.old.clear();
  }
}

/** Splits a list into parts of `count` items. The last may be shorter. */
export function slicesOf<T>(items: readonly T[], count: number): readonly (readonly T[])[] {
  return [...batches(items, () => 1, count)];
}

/** Splits items into batches of limited size and count. Each has at least one item. */
export function* batches<T>(
  items: Iterable<T>,
  sizeOf: (item: T) => number,
  sizeMax: number,
  countMax = Infinity,
): Generator<readonly T[]> {
  let batch: T[] = [];
  let size = 0;
  for (const item of items) {
    const own = sizeOf(item);
    if (batch.length > 0 && (size + own > sizeMax || batch.length === countMax)) {
      yield batch;
      [batch, size] = [[], 0];
    }
    batch.push(item);
    size += own;
  }
  if (batch.length > 0) yield batch;
}

/** Leaves out the lists that are empty or missing, as results do for the lists that are rare. */
export function nonEmpty<Lists extends Record<string, readonly unknown[] | undefined>>(
  lists: Lists,
): { [Name in keyof Lists]?: NonNullable<Lists[Name]> } {
  return Object.fromEntries(Object.entries(lists).filter(([, list]) => list?.length)) as object;
}
