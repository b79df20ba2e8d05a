/** Counts how often each key occurs, such as the lines of a text. */

export class Counts<Key = string> extends Map<Key, number> {
  of(key: Key): number {
    return this.get(key) ?? 0;
  }

  add(key: Key, by = 1): this {
    return this.set(key, this.of(key) + by);
  }

  addAll(keys: Iterable<Key>, by = 1): this {
    for (const key of keys) this.add(key, by);
    return this;
  }

  /** The sum of the smaller count of each key. */
  sharedWith(other: Counts<Key>): number {
    let shared = 0;
    for (const [key, count] of this) shared += Math.min(count, other.of(key));
    return shared;
  }
}
