/** A cache that is bounded in bytes, for values that grow while they are used. */

interface CacheLimits {
  /** It keeps this many entries, whatever their size. */
  readonly least: number;
  readonly bytesMax: number;
}

interface SizedEntry<V> {
  readonly value: V;
  bytes: number;
}

/** Drops the entries that were used longest ago. An entry is weighed again when another is used. */
export class SizedCache<K, V> {
  /** The one that was used last comes last. */
  private readonly entries = new Map<K, SizedEntry<V>>();
  private newest: SizedEntry<V> | undefined;
  private bytes = 0;

  constructor(
    private readonly limits: CacheLimits,
    private readonly bytesOf: (value: V) => number,
  ) {}

  get(key: K): V | undefined {
    const entry = this.entries.get(key);
    if (entry !== undefined && entry !== this.newest) this.use(key, entry);
    return entry?.value;
  }

  set(key: K, value: V): void {
    this.use(key, { value, bytes: 0 });
  }

  private use(key: K, entry: SizedEntry<V>): void {
    if (this.newest !== undefined) this.weigh(this.newest);
    this.remove(key);
    this.entries.set(key, (this.newest = entry));
    this.bytes += entry.bytes;
    const { least, bytesMax } = this.limits;
    while (this.bytes > bytesMax && this.entries.size > least)
      this.remove(this.entries.keys().next().value!);
  }

  private weigh(entry: SizedEntry<V>): void {
    const bytes = this.bytesOf(entry.value);
    this.bytes += bytes - entry.bytes;
    entry.bytes = bytes;
  }

  private remove(key: K): void {
    this.bytes -= this.entries.get(key)?.bytes ?? 0;
    this.entries.delete(key);
  }
}
