/** Values that other layers keep in the index. They describe only this copy, and a rebuild drops them. */
import { encodeSeq } from './records.js';
import { key, type Key, type Tables } from './tables.js';

/** Has texts that commits gave, so a new verdict on any commit drops it. */
export const OLD_MERGES_NOTE = 'old-merges';

export class IndexNote {
  private readonly at: Key;

  /** A note `untilReboot` is about running processes, so a restored copy of the index drops it. */
  constructor(
    private readonly tables: Tables,
    name: string,
    untilReboot: boolean,
  ) {
    this.at = untilReboot ? key.untilReboot(name) : key.meta(name);
  }

  get(): Uint8Array | null {
    return this.tables.get(this.at) ?? null;
  }

  number(): number | null {
    return this.tables.number(this.at);
  }

  /** Takes effect with the next `flush`. Null removes the note. */
  set(value: Uint8Array | null): void {
    if (value === null) this.tables.remove(this.at);
    else this.tables.put(this.at, value);
  }

  /** Like `set`, but writes at once. */
  write(value: Uint8Array | number): void {
    this.tables.mark(this.at, typeof value === 'number' ? encodeSeq(value) : value);
  }
}
