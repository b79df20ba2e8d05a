/** Counters by key. Keys with a count of zero take no memory. */
import { assert } from '../../core/errors.js';

export class KeyedCounter {
  private readonly counts = new Map<string, number>();

  of(what: string): number {
    return this.counts.get(what) ?? 0;
  }

  add(what: string, by = 1): void {
    this.counts.set(what, this.of(what) + by);
  }

  remove(what: string): void {
    const left = this.of(what) - 1;
    assert(left >= 0, () => `the count of ${what} fell below zero`);
    if (left === 0) this.counts.delete(what);
    else this.counts.set(what, left);
  }
}
