/**
 * Reproducible randomness from a seed: splitmix64 (Steele, Lea, Flood, 2014). Tests and simulations
 * use `Seeded`; the program gets its bytes from `SimRng`.
 */
import type { Rng } from '../../src/core/ports.js';

const MASK = 0xffff_ffff_ffff_ffffn;

export class Seeded {
  readonly seed: number;
  #state: bigint;

  constructor(seed: number) {
    this.seed = seed;
    this.#state = BigInt.asUintN(64, BigInt(Math.trunc(seed)));
  }

  #next(): bigint {
    this.#state = (this.#state + 0x9e37_79b9_7f4a_7c15n) & MASK;
    let z = this.#state;
    z = ((z ^ (z >> 30n)) * 0xbf58_476d_1ce4_e5b9n) & MASK;
    z = ((z ^ (z >> 27n)) * 0x94d0_49bb_1331_11ebn) & MASK;
    return z ^ (z >> 31n);
  }

  /** Returns a number in `[0, 1)` with 53 bits. */
  float(): number {
    return Number(this.#next() >> 11n) / 2 ** 53;
  }

  /** Returns an integer in `[min, max]`. */
  int(min: number, max: number): number {
    return min + Math.floor(this.float() * (max - min + 1));
  }

  bool(): boolean {
    return this.chance(0.5);
  }

  /** Returns true with probability `p`. */
  chance(p: number): boolean {
    return this.float() < p;
  }

  pick<T>(from: readonly T[]): T {
    if (from.length === 0) throw new Error('nothing to pick from');
    return from[this.int(0, from.length - 1)] as T;
  }

  /** Returns a shuffled copy (Fisher and Yates). */
  shuffle<T>(from: readonly T[]): T[] {
    const items = [...from];
    for (let last = items.length - 1; last > 0; last--) {
      const other = this.int(0, last);
      [items[last], items[other]] = [items[other] as T, items[last] as T];
    }
    return items;
  }

  bytes(n: number): Uint8Array {
    const bytes = new Uint8Array(n);
    for (let at = 0; at < n; at += 8) {
      let word = this.#next();
      for (let index = at; index < Math.min(at + 8, n); index++) {
        bytes[index] = Number(word & 0xffn);
        word >>= 8n;
      }
    }
    return bytes;
  }

  /** Returns an independent generator, so that one part's use doesn't affect another's. */
  fork(): Seeded {
    return new Seeded(Number(this.#next() >> 11n));
  }
}

export class SimRng implements Rng {
  #random: Seeded;

  constructor(seed: number | Seeded) {
    this.#random = typeof seed === 'number' ? new Seeded(seed) : seed;
  }

  /** Makes the next bytes independent of how many were drawn so far. */
  restart(seed: number): void {
    this.#random = new Seeded(seed);
  }

  bytes(n: number): Uint8Array {
    return this.#random.bytes(n);
  }
}
