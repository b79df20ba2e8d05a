/**
 * Standard output and error as sinks. A write resolves once the system has accepted it, so that
 * even large outputs reach a pipe completely. A reader that closes the pipe (`| head`) causes no
 * error. Escapes nothing.
 */
import { writeSync } from 'node:fs';

import { WnError } from '../core/errors.js';
import type { OutputSink } from '../app/workspace/context.js';
import { toWnError } from '../app/workspace/failure.js';

const COLUMNS_DEFAULT = 80;

/**
 * Writes with plain system calls, as Node's streams do for files and pipes on Linux, but saves the
 * eight milliseconds to load them. Falls back to the stream if the descriptor is non-blocking and
 * full. Calls `onClosed` once, when the reader has closed the pipe.
 */
export function descriptorSink(
  fd: 1 | 2,
  isTty: boolean,
  onClosed: () => void = () => undefined,
): OutputSink {
  let closed = false;

  function fail(error: unknown): void {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== 'EPIPE' && code !== 'ERR_STREAM_DESTROYED') {
      const name = fd === 1 ? 'standard output' : 'standard error';
      throw new WnError(
        toWnError(error).code === 'disk_full' ? 'disk_full' : 'failed',
        `cannot write to ${name}: ${message}`,
        { cause: error },
      );
    }
    if (!closed) onClosed();
    closed = true;
  }

  return {
    isTty,
    get columns() {
      return isTty ? streamOf(fd).columns : COLUMNS_DEFAULT;
    },
    get isClosed() {
      return closed;
    },
    check() {
      try {
        writeSync(fd, '');
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') fail(error);
      }
    },
    async write(chunk) {
      let rest = typeof chunk === 'string' ? Buffer.from(chunk) : chunk;
      try {
        while (!closed && rest.length > 0) rest = rest.subarray(writeSync(fd, rest));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return fail(error);
        await writeStream(fd, rest).catch(fail);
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

/** For lines of a batch, whose text nobody reads. */
export const NULL_SINK: OutputSink = {
  isTty: false,
  columns: COLUMNS_DEFAULT,
  write: () => Promise.resolve(),
};
