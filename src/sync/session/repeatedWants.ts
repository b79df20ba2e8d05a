/** Ends an exchange in which one side asks for the same chunks again and again, although it gets them. */
import { WnError } from '../../core/errors.js';
import type { ChunkWant } from './deltaRetries.js';

/** A chunk may rightly come again after a sweep or a repair beside the exchange. */
const TIMES_MAX = 4;
/** A loop has a few steps, such as a delta, a delta on other bases, and the whole chunk. */
const REMEMBERED_MAX = 4 * TIMES_MAX;

export class RepeatedWants {
  private recent: string[] = [];

  /** Throws `failed`. */
  note({ hashes, bases }: ChunkWant): void {
    const request = [hashes.length, hashes[0], hashes.at(-1), bases?.length].join();
    this.recent = [...this.recent.slice(1 - REMEMBERED_MAX), request];
    if (this.recent.filter((each) => each === request).length <= TIMES_MAX) return;
    throw new WnError('failed', 'the exchange asks for the same contents again and again', {
      safe: 'wn keeps what has arrived',
      hint: 'upgrade wn on both machines, then repeat the command',
    });
  }

  /** Call this if the sender lacked a chunk. It may have that chunk the next time. */
  forget(): void {
    this.recent = [];
  }
}
