/**
 * Whole version vectors that the checkpoints of many callers share. Each such checkpoint names a
 * base, and lists only the logs that differ from it. Otherwise an anchor would store, read and write
 * the head of each member's log for each member.
 *
 * A base never changes, so several processes can use it. Only the newest bases stay.
 */
import { toHex, utf8 } from '../core/bytes.js';
import { setBounded } from '../core/collections.js';
import { parseJson } from '../core/encoding/json.js';
import { orNull, WnError } from '../core/errors.js';
import { SYNC_CHECKPOINT_FILE_BYTES_MAX } from '../core/limits.js';
import { semaphore } from '../core/pool.js';
import type { Path, Storage } from '../core/ports.js';
import {
  vectorDifference,
  vectorHash,
  type HeadsVector,
  vectorEntries,
  vectorOf,
} from './session/have.js';
import type { AdvertisedLogHead } from './session/store.js';

/** A checkpoint lists at most this many logs. With more, it needs a newer base. */
export const CHECKPOINT_LOGS_MAX = 64;
/** So a checkpoint lasts for at least 4,096 commits, unless callers differ widely. */
export const BASES_KEPT_MAX = 64;
const BASES_IN_MEMORY_MAX = 8;

const FOLDER = 'remotes/bases';
/** A serial number, and the start of the vector's hash. */
const NAME = /^\d{12}-[0-9a-f]{16}$/;

export type BaseStorage = Pick<Storage, 'readSync' | 'replace' | 'list' | 'remove'>;

export interface BasedVector {
  readonly base: string;
  readonly difference: HeadsVector;
}

const byStorage = new WeakMap<BaseStorage, CheckpointBases>();

export function checkpointBasesOf(storage: BaseStorage): CheckpointBases {
  return byStorage.getOrInsertComputed(storage, () => new CheckpointBases(storage));
}

class CheckpointBases {
  /** By name, the least recently used first. */
  private readonly loaded = new Map<string, HeadsVector>();
  /** Callers that come at once must not each write a base. */
  private readonly oneAtATime = semaphore(1);

  constructor(private readonly storage: BaseStorage) {}

  /** Null if the base was removed, or is damaged. */
  get(name: string): HeadsVector | null {
    const vector = this.loaded.get(name) ?? this.read(name);
    if (vector !== null) this.noteUse(name, vector);
    return vector;
  }

  /** Finds a base that is close to `vector`, or writes one. Throws errors of the disk. */
  async express(vector: HeadsVector): Promise<BasedVector> {
    return this.nearTo(vector) ?? this.oneAtATime(() => this.findOrWrite(vector));
  }

  private nearTo(vector: HeadsVector): BasedVector | null {
    // Prefers the newest base, which stays the longest.
    for (const base of [...this.loaded.keys()].sort().reverse()) {
      const difference = vectorDifference(vector, this.loaded.get(base)!);
      if (difference.size <= CHECKPOINT_LOGS_MAX) return { base, difference };
    }
    return null;
  }

  private async findOrWrite(vector: HeadsVector): Promise<BasedVector> {
    const { storage } = this;
    const paths = await storage.list(FOLDER);
    const names = paths
      .map((path) => path.slice(FOLDER.length + 1))
      .filter((name) => NAME.test(name));
    const newest = names.at(-1);
    if (newest !== undefined) this.get(newest);
    const near = this.nearTo(vector);
    if (near !== null) return near;
    const serial = String(parseInt(newest ?? '0', 10) + 1).padStart(12, '0');
    const base = `${serial}-${shortHash(vector)}`;
    const text = JSON.stringify({ have: encodeHeadsJson(vector) });
    await storage.replace(pathOf(base), utf8(`${text}\n`), false);
    this.noteUse(base, vector);
    for (const old of names.slice(0, 1 - BASES_KEPT_MAX)) {
      this.loaded.delete(old);
      await storage.remove(pathOf(old));
    }
    return { base, difference: vectorDifference(vector, vector) };
  }

  private read(name: string): HeadsVector | null {
    if (!NAME.test(name)) return null;
    const { have } = readCheckpointFile(this.storage, pathOf(name));
    const vector = orNull(() => decodeHeadsJson(have));
    return vector !== null && name.endsWith(shortHash(vector)) ? vector : null;
  }

  private noteUse(name: string, vector: HeadsVector): void {
    this.loaded.delete(name);
    setBounded(this.loaded, name, vector, BASES_IN_MEMORY_MAX);
  }
}

function shortHash(vector: HeadsVector): string {
  return toHex(vectorHash(vector).subarray(0, 8));
}

function pathOf(name: string): Path {
  return `${FOLDER}/${name}`;
}

/** The fields of a checkpoint or a base. A missing or damaged file has none. */
export function readCheckpointFile(
  storage: Pick<Storage, 'readSync'>,
  path: Path,
): Record<string, unknown> {
  const bytes = storage.readSync(path, 0, SYNC_CHECKPOINT_FILE_BYTES_MAX);
  return (parseJson(bytes) ?? {}) as Record<string, unknown>;
}

export function encodeHeadsJson(vector: HeadsVector): unknown {
  return vectorEntries(vector).map(({ dev, epoch, seq, head }) => [dev, epoch, seq, head]);
}

/** Throws `invalid`. */
export function decodeHeadsJson(value: unknown): HeadsVector {
  if (!Array.isArray(value)) throw new WnError('invalid', 'a checkpoint without heads');
  return vectorOf(value.map(entryOf));
}

function entryOf(value: unknown): AdvertisedLogHead {
  const [dev, epoch, seq, head] = Array.isArray(value) ? (value as unknown[]) : [];
  if (!isHex(dev, 64) || !isHex(epoch, 16) || !isHex(head) || !Number.isSafeInteger(seq)) {
    throw new WnError('invalid', 'an entry of a checkpoint');
  }
  return { dev, epoch, seq: seq as number, head };
}

export function isHex(value: unknown, chars?: number): value is string {
  if (typeof value !== 'string' || value.length % 2 !== 0 || /[^0-9a-f]/.test(value)) return false;
  return chars === undefined || value.length === chars;
}
