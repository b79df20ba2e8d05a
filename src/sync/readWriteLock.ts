/**
 * Coordinates several sessions on one replica. Only one writes at a time, and nobody reads
 * meanwhile, because a replica shows changes before they are on disk. Waiting readers go before the
 * next writer, which starts in a new task.
 */
import { Waiters } from '../core/listeners.js';
import type { Clock } from '../core/ports.js';
import { semaphore } from '../core/pool.js';
import { sleep } from '../core/retry.js';

export class ReadWriteLock {
  private readonly oneAtATime = semaphore(1);
  private writing = false;
  private readonly readers = new Waiters();

  constructor(private readonly clock: Pick<Clock, 'after'>) {}

  /** Runs `work` after all earlier writers. */
  write<T>(work: () => Promise<T>): Promise<T> {
    return this.oneAtATime(async () => {
      await sleep(this.clock, 0);
      this.writing = true;
      try {
        return await work();
      } finally {
        this.writing = false;
        this.readers.wakeAll();
      }
    });
  }

  /**
   * Resolves between two writes. Code that continues without waiting reads only data that is on
   * disk.
   */
  async reading(): Promise<void> {
    while (this.writing) await this.readers.wait();
  }
}
