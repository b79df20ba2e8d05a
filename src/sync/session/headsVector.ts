/**
 * How a version vector is held in memory. It is immutable, and split into parts by the first byte of
 * the device. A vector that is made from others shares their unchanged parts, and comparisons skip
 * shared parts. So a server's sessions cost what has changed, and not the number of logs.
 */
import type { DeviceId, Epoch } from '../../core/model/ids.js';

export interface BranchHead {
  readonly seq: number;
  /** Hex of the first 8 bytes of the commit's id. */
  readonly head: string;
}

/**
 * The newest commits of one log: usually one, several if the log is forked. In a difference, none
 * means that the log is missing.
 */
export interface LogHeads {
  readonly dev: DeviceId;
  readonly epoch: Epoch;
  readonly heads: readonly BranchHead[];
}

/** Logs by `logKey`, sorted. */
export type VectorPart = ReadonlyMap<string, LogHeads>;

const PARTS = 256;
const NO_LOGS: VectorPart = new Map();

export function logKey(log: Pick<LogHeads, 'dev' | 'epoch'>): string {
  return log.dev + log.epoch;
}

/** The heads of each log, sorted by `logKey`. */
export class HeadsVector {
  private constructor(readonly parts: readonly VectorPart[]) {}

  /** Each log may occur only once. */
  static of(logs: Iterable<LogHeads>): HeadsVector {
    const parts = new Array<VectorPart>(PARTS).fill(NO_LOGS);
    for (const [key, log] of [...logs].map((log) => [logKey(log), log] as const).sort(byKey)) {
      const at = partIndexOf(key);
      if (parts[at] === NO_LOGS) parts[at] = new Map();
      (parts[at] as Map<string, LogHeads>).set(key, log);
    }
    return new HeadsVector(parts);
  }

  get size(): number {
    return this.parts.reduce((sum, { size }) => sum + size, 0);
  }

  get(key: string): LogHeads | undefined {
    return this.parts[partIndexOf(key)]?.get(key);
  }

  *values(): Generator<LogHeads> {
    for (const part of this.parts) if (part !== NO_LOGS) yield* part.values();
  }

  /** The keys at which the two vectors don't share one object. The heads may still be equal. */
  unsharedKeys(other: HeadsVector): readonly string[] {
    const keys: string[] = [];
    for (let at = 0; at < PARTS && this !== other; at++) {
      const own = this.parts[at]!;
      const others = other.parts[at]!;
      if (own === others) continue;
      for (const [key, log] of own) if (others.get(key) !== log) keys.push(key);
      for (const key of others.keys()) if (!own.has(key)) keys.push(key);
    }
    return keys;
  }

  /** A vector in which each of `keys` has the log that `logAt` returns, or none. */
  with(keys: Iterable<string>, logAt: (key: string) => LogHeads | undefined): HeadsVector {
    const changed = new Map<number, Map<string, LogHeads>>();
    for (const key of keys) {
      const log = logAt(key);
      if (log === this.get(key)) continue;
      const at = partIndexOf(key);
      const part = changed.getOrInsertComputed(at, () => new Map(this.parts[at]));
      if (log === undefined) part.delete(key);
      else part.set(key, log);
    }
    if (changed.size === 0) return this;
    const parts = [...this.parts];
    for (const [at, part] of changed)
      parts[at] = part.size === 0 ? NO_LOGS : new Map([...part].sort(byKey));
    return new HeadsVector(parts);
  }
}

function partIndexOf(key: string): number {
  return 16 * digitAt(key, 0) + digitAt(key, 1);
}

/** Several times as fast as `parseInt` of a slice. */
function digitAt(hex: string, at: number): number {
  const code = hex.charCodeAt(at);
  return (code & 0xf) + 9 * (code >> 6);
}

function byKey([a]: readonly [string, LogHeads], [b]: readonly [string, LogHeads]): number {
  return a < b ? -1 : 1;
}
