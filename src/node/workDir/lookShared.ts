/**
 * The memory and code that the threads of `lookAhead.ts` share with their caller. The check reads
 * the packed records in place, since it runs for up to 100,000 files.
 */
import { mayChangeUnnoticed } from '../../core/fileStat.js';
import {
  hasPackedBase,
  matchesPackedStat,
  packedPathEnd,
  packedPathStart,
  packedType,
} from '../../core/model/packedFile.js';
import type { PackedFileStats } from '../../core/ports.js';
import { fastestLstat, type Lstat } from './fastLstat.js';

const [OPEN, UNTOUCHED, TOUCHED] = [0, 1, 2];
/** A file with a longer path is left to the caller. */
const PATH_BYTES_MAX = 256;

/** Everything here is on SharedArrayBuffers. */
export interface SharedScanBuffers {
  readonly root: string;
  readonly files: PackedFileStats;
  /** See `LookAheadOptions`. */
  readonly reportsUnwatched: boolean;
  /** OPEN, UNTOUCHED or TOUCHED for each file. Needs no `Atomics`: after a race, two threads check the same file. */
  readonly states: Uint8Array;
  /** One counter: the number of files at the start of the list that no thread has taken yet. */
  readonly rest: Int32Array;
}

export class UnchangedFileChecker {
  private readonly view: DataView;
  private readonly bytes: Buffer;
  private readonly offsets: Uint32Array;
  private readonly states: Uint8Array;
  private readonly lstat: Lstat;
  private readonly reportsUnwatched: boolean;
  /** The root, then the path of the file to check. A string for each file would cost a sixth more. */
  private readonly path: Uint8Array;
  private readonly rootBytes: number;
  /** The beginnings of `path`, by their length. */
  private readonly paths: readonly Uint8Array[];

  constructor({ root, files, states, reportsUnwatched }: SharedScanBuffers) {
    this.reportsUnwatched = reportsUnwatched;
    this.lstat = fastestLstat(Buffer.from(root));
    const prefix = Buffer.from(`${root}/`);
    this.rootBytes = prefix.length;
    const path = (this.path = new Uint8Array(new ArrayBuffer(prefix.length + PATH_BYTES_MAX)));
    path.set(prefix);
    this.paths = Array.from({ length: path.length }, (_, length) => path.subarray(0, length));
    // A Buffer arrives in a worker thread as a plain Uint8Array, so it is wrapped again.
    const { buffer, byteOffset, byteLength } = files.bytes;
    this.bytes = Buffer.from(buffer, byteOffset, byteLength);
    this.view = new DataView(buffer, byteOffset, byteLength);
    this.offsets = files.offsets;
    this.states = states;
  }

  /** See `ParallelStatCheck`. Folders, and files that can't be read, count as touched. */
  nextTouched(from: number, end: number): number {
    const { states } = this;
    const last = Math.min(end, states.length);
    let number = from;
    for (; number < last; number++) {
      if (states[number] === OPEN) states[number] = this.isUntouched(number) ? UNTOUCHED : TOUCHED;
      if (states[number] === TOUCHED) break;
    }
    return number;
  }

  private isUntouched(number: number): boolean {
    const { bytes, path } = this;
    const at = this.offsets[number]!;
    if (packedType(bytes, at) === 'folder') return false;
    let length = this.rootBytes;
    const end = packedPathEnd(bytes, at);
    for (let from = packedPathStart(at); from < end; from++) path[length++] = bytes[from]!;
    const whole = this.paths[length];
    const stat = whole && this.lstat(whole);
    if (stat === undefined || !matchesPackedStat(this.view, at, stat)) return false;
    return !this.reportsUnwatched || !mayChangeUnnoticed(stat, hasPackedBase(this.view, at));
  }
}
