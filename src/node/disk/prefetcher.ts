/**
 * Brings parts of files into the page cache, while the main thread hashes the parts before them. The
 * kernel reads ahead only within one open file, and Node.js has no `posix_fadvise`. So the thread pool
 * reads the bytes, and nobody looks at the result.
 */
import * as fs from 'node:fs';

const { O_NOFOLLOW, O_NONBLOCK, O_RDONLY } = fs.constants;
/** The pool has four threads, and writes need one of them. */
const RUNNING_MAX = 3;

export class Prefetcher {
  private running = 0;
  /** All reads share it. */
  private scratch: Buffer | null = null;

  /** Does nothing while the disk is behind. Throws if the file can't be opened. */
  start(file: string, from: number, to: number): void {
    if (this.running === RUNNING_MAX) return;
    const length = to - from;
    if (this.scratch === null || this.scratch.length < length)
      this.scratch = Buffer.allocUnsafeSlow(length);
    const fd = fs.openSync(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK);
    this.running += 1;
    fs.read(fd, this.scratch, 0, length, from, () => {
      this.running -= 1;
      fs.close(fd, () => undefined);
    });
  }
}
