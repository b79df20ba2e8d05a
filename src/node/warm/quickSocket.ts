/**
 * Connects to a local socket by the handle on which `node:net` is built. With that module and its
 * streams, a warm `wn status` takes a seventh more CPU time.
 */
import { internalBinding } from '../system/internalBinding.js';

export interface ByteConnection {
  /** `closed` is called once, also if the connection couldn't be made. */
  listen(received: (bytes: Buffer) => void, closed: () => void): void;
  write(bytes: Buffer): void;
  destroy(): void;
}

interface Request {
  oncomplete?: (status: number) => void;
  /** Keeps the bytes from being collected while the system still needs them. */
  bytes?: Buffer;
}

interface Pipe {
  /** Gets nothing at the end of the stream, and after an error. */
  onread: (bytes: ArrayBuffer | undefined) => void;
  connect(request: Request, path: string): number;
  readStart(): number;
  writeBuffer(request: Request, bytes: Buffer): number;
  close(): void;
}

interface PipeBinding {
  readonly Pipe: new (kind: number) => Pipe;
  readonly PipeConnectWrap: new () => Request;
  readonly constants: { readonly SOCKET: number };
}

interface StreamBinding {
  readonly WriteWrap: new () => Request;
  readonly streamBaseState: Int32Array;
  readonly kReadBytesOrError: number;
  readonly kArrayBufferOffset: number;
}

/** Null if it fails at once, or if this Node.js doesn't offer the handle. Commands then run cold. */
export async function connectQuickly(path: string): Promise<ByteConnection | null> {
  const pipes = internalBinding<PipeBinding>('pipe_wrap');
  const streams = internalBinding<StreamBinding>('stream_wrap');
  if (pipes === null || streams === null) return null;
  const pipe = new pipes.Pipe(pipes.constants.SOCKET);
  const status = await new Promise<number>((resolve) => {
    const request = Object.assign(new pipes.PipeConnectWrap(), { oncomplete: resolve });
    const failure = pipe.connect(request, path);
    if (failure !== 0) resolve(failure);
  });
  let onClosed: (() => void) | null = () => undefined;
  const destroy = (): void => {
    if (onClosed === null) return;
    pipe.close();
    onClosed();
    onClosed = null;
  };
  if (status !== 0) return (destroy(), null);
  return {
    destroy,
    listen(received, closed) {
      const { streamBaseState: state, kReadBytesOrError, kArrayBufferOffset } = streams;
      onClosed = closed;
      pipe.onread = (bytes) => {
        const length = state[kReadBytesOrError]!;
        if (length < 0) destroy();
        else if (bytes !== undefined)
          received(Buffer.from(bytes, state[kArrayBufferOffset], length));
      };
      pipe.readStart();
    },
    // A failure shows as the end of the stream, after the frames that have arrived.
    write: (bytes) =>
      void pipe.writeBuffer(
        Object.assign(new streams.WriteWrap(), { bytes, oncomplete: () => undefined }),
        bytes,
      ),
  };
}
