/** Reads one version of a file for a job, piece by piece. */
import type { FoldedState } from '../../repo/past/api.js';
import type { RunnerAnswer, RunnerQuestion } from './calls.js';
import { fileForRunner } from './reading.js';

const PIECE_BYTES = 1024 * 1024;

export type PathRead = RunnerQuestion<'show'> & { readonly at: string | null };

export class FileCursor {
  offset = 0;
  private readonly file: ReturnType<typeof fileForRunner>;
  private readonly pieces: Iterator<Uint8Array>;

  constructor(
    state: FoldedState,
    readonly read: PathRead,
  ) {
    this.file = fileForRunner(state, read);
    this.pieces = this.file.pieces()[Symbol.iterator]();
  }

  next(from: number): RunnerAnswer<'read'> {
    const parts: Uint8Array[] = [];
    while (this.offset < from + PIECE_BYTES) {
      const piece = this.pieces.next();
      if (piece.done === true) break;
      // A piece is only valid until the next.
      if (this.offset + piece.value.byteLength > from)
        parts.push(Buffer.from(piece.value.subarray(Math.max(0, from - this.offset))));
      this.offset += piece.value.byteLength;
    }
    return { hash: this.file.hash, size: this.file.size, bytes: Buffer.concat(parts) };
  }
}
