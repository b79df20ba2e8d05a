/**
 * Standard output and error as sinks. A write resolves once the system has accepted it, so that
 * even large outputs reach a pipe completely. A reader that closes the pipe (`| head`) causes no
 * error, and neither does a closed terminal. Escapes nothing.
 */
import { WnError } from '../core/errors.js';
import type { OutputSink } from '../app/workspace/context.js';
import { toWnError } from '../app/workspace/failure.js';
import type { StandardStream } from '../node/standardStreams.js';

const COLUMNS_DEFAULT = 80;

/** Calls `onClosed` once, when the reader has closed the pipe. */
export function streamSink(
  name: 'standard output' | 'standard error',
  stream: StandardStream,
  onClosed: () => void = () => undefined,
): OutputSink {
  let closed = false;

  function fail(error: unknown): void {
    const { code, message } = error as NodeJS.ErrnoException;
    const isHungUp = code === 'EIO' && stream.isTty;
    if (code !== 'EPIPE' && code !== 'ERR_STREAM_DESTROYED' && !isHungUp) {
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
    isTty: stream.isTty,
    get columns() {
      return stream.columns ?? COLUMNS_DEFAULT;
    },
    get isClosed() {
      return closed;
    },
    check() {
      try {
        stream.check();
      } catch (error) {
        fail(error);
      }
    },
    async write(chunk) {
      if (closed || chunk.length === 0) return;
      await stream.write(typeof chunk === 'string' ? Buffer.from(chunk) : chunk).catch(fail);
    },
  };
}

/** For lines of a batch, whose text nobody reads. */
export const NULL_SINK: OutputSink = {
  isTty: false,
  columns: COLUMNS_DEFAULT,
  write: () => Promise.resolve(),
};
