/**
 * Memory and code that look-ahead threads share with their caller. The check is one loop over
 * packed files, without anything that 100,000 of them don't need.
 */
import { lstatSync } from 'node:fs';
import { isPackedUntouched, packedPath, packedType } from '../../core/model/packedFile.js';
import type { PackedFiles } from '../../core/ports.js';
import { toFileStat } from '../disk/entries.js';

/** The state of a file. `taken`: the caller checks it. */
export const STATE = { open: 0, taken: 1, untouched: 2, touched: 3 } as const;

/** Everything here is on SharedArrayBuffers. */
export interface SharedScanBuffers {
  readonly root: string;
  readonly files: PackedFiles;
  /** By number of the file. */
  readonly states: Uint8Array;
  /** A single number: threads have taken the files from here on. */
  readonly rest: Int32Array;
}

/** Checks whether a file is unchanged; false for folders, and for files that can't be read. */
export class UntouchedChecker {
  private readonly view: DataView;
  private readonly bytes: Buffer;

  constructor(
    private readonly root: string,
    private readonly files: PackedFiles,
  ) {
    // A Buffer arrives in another thread as the plain array that it is.
    const { buffer, byteOffset, byteLength } = files.bytes;
    this.bytes = Buffer.from(buffer, byteOffset, byteLength);
    this.view = new DataView(buffer, byteOffset, byteLength);
  }

  isUntouched(number: number): boolean {
    const at = this.files.offsets[number] as number;
    if (packedType(this.bytes, at) === 'folder') return false;
    try {
      const path = `${this.root}/${packedPath(this.bytes, at)}`;
      const stat = lstatSync(path, { throwIfNoEntry: false });
      return stat !== undefined && isPackedUntouched(this.view, at, toFileStat(stat));
    } catch {
      return false; // the caller finds out what is wrong, and reports it
    }
  }
}
