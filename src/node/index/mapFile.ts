/** What `keyValue.ts` needs from each of the two formats of the index's file. */
import * as fs from 'node:fs';
import { WnError } from '../../core/errors.js';

export type MapPair = readonly [key: Uint8Array, value: Uint8Array];

/** Up to `limit` pairs with `low <= key < high`. */
export interface BatchRequest {
  readonly low: Uint8Array;
  readonly high: Uint8Array;
  /** Leaves out `low` itself. Only for ascending order. */
  readonly skipsLow: boolean;
  readonly reverse: boolean;
  readonly limit: number;
}

/** Opening, `write` and `close` need the file's lock. Reads see a snapshot, and need no lock. */
export interface MapFile {
  /** No new file can get the inode while this one is open. */
  readonly inode: bigint | undefined;
  get(key: Uint8Array): Uint8Array | undefined;
  batch(request: BatchRequest): MapPair[];
  /** Applies all changes or none. A null value removes its key. */
  write(keys: readonly Uint8Array[], values: readonly (Uint8Array | null)[]): void;
  /** Drops the snapshot. Without this call, that happens at the next turn of the event loop. */
  renew(): void;
  /** Whether the file that has this one's path now has taken over its pairs. */
  isContinued(): boolean;
  /** Replaces the file with a smaller one if that pays. Needs the lock. */
  compactIfDue?(): void;
  /** The most bytes that the reads so far can have mapped into memory. */
  readonly mappedBytes: number;
  close(): void;
}

/** Where a file is written that will replace `file`. */
export function replacementOf(file: string): string {
  return `${file}-new`;
}

/** Views the bytes as a plain Uint8Array, whose `slice` copies, unlike a Buffer's. */
export function plainBytes(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

export function damagedIndexError(cause?: Error): WnError {
  return new WnError('damage', 'the index is damaged; it is only a cache, the history is whole', {
    hint: 'wn reindex',
    cause,
  });
}

/** Throws `damage` if the file ends too early. */
export function readIndexBytes(fd: number, offset: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  if (fs.readSync(fd, bytes, 0, length, offset) < length) throw damagedIndexError();
  return bytes;
}
