/**
 * Writes to standard output and error with plain system calls, as Node's streams do for files and
 * pipes on Linux. That saves the eight milliseconds to load the streams.
 */
import { writeSync } from 'node:fs';

/** All methods throw the system's errors. */
export interface StandardStream {
  /** The terminal's width. Null if the stream is no terminal. */
  readonly columns: number | null;
  readonly isTty: boolean;
  /** Resolves once the system has accepted all bytes. */
  write(bytes: Uint8Array): Promise<void>;
  /** Throws if it is already known that writes will fail. */
  check(): void;
}

export function standardStream(fd: 1 | 2, isTty: boolean): StandardStream {
  const isFull = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'EAGAIN';
  return {
    isTty,
    get columns() {
      return isTty ? streamOf(fd).columns : null;
    },
    check() {
      try {
        writeSync(fd, '');
      } catch (error) {
        if (!isFull(error)) throw error;
      }
    },
    async write(bytes) {
      let rest = bytes;
      try {
        while (rest.length > 0) rest = rest.subarray(writeSync(fd, rest));
      } catch (error) {
        if (!isFull(error)) throw error;
        // The descriptor is non-blocking, and only the stream can wait for it.
        await writeStream(fd, rest);
      }
    },
  };
}

function streamOf(fd: 1 | 2): NodeJS.WriteStream {
  return fd === 1 ? process.stdout : process.stderr;
}

async function writeStream(fd: 1 | 2, bytes: Uint8Array): Promise<void> {
  const stream = streamOf(fd);
  // Without a listener, an error would end the process. The write's callback reports it.
  if (stream.listenerCount('error') === 0) stream.on('error', () => undefined);
  return new Promise((resolve, reject) => {
    stream.write(bytes, (error) => (error ? reject(error) : resolve()));
  });
}
