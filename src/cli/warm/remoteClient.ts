/** The warm process's side of a client: its streams, its pager and its signals. */
import type { InterruptReason } from '../../app/workspace/context.js';
import type { StandardStream } from '../../node/standardStreams.js';
import { FRAME, type FrameSocket, type WriteFailure } from '../../node/warm/protocol.js';
import { ProcessInterruption } from '../interrupt.js';

const GONE: WriteFailure = { code: 'EPIPE', message: 'the client has ended' };
/** A client keeps a frame in memory until it is whole. */
const FRAME_BYTES_MAX = 1024 * 1024;

type Chunk = string | Uint8Array;

export class RemoteClient {
  readonly interruption = new ProcessInterruption();
  /** True once the client has died, or the command has been handed back. Output is dropped then. */
  isGone = false;
  /** False once a second run of the command would repeat an effect or some output. */
  isRepeatable = true;
  /** One for each write that the client has yet to answer, in their order. */
  private readonly unanswered: ((failure: WriteFailure | null) => void)[] = [];

  constructor(private readonly frames: FrameSocket) {
    frames.send(FRAME.heard);
    void this.listen();
  }

  stream(kind: 'stdout' | 'stderr', columns: number | null): StandardStream {
    const write = async (bytes: Uint8Array): Promise<void> => {
      for (let at = 0; at < bytes.length; at += FRAME_BYTES_MAX) {
        const failure = await this.write(FRAME[kind], bytes.subarray(at, at + FRAME_BYTES_MAX));
        if (failure !== null) throw Object.assign(new Error(failure.message), failure);
      }
    };
    // The client has checked its output before it called.
    return { isTty: columns !== null, columns, write, check: () => undefined };
  }

  drawProgress(text: Chunk): Promise<void> {
    if (!this.isGone) this.frames.send(FRAME.progress, text);
    return Promise.resolve();
  }

  /** Returns when the pager has all text, or the user has left it. */
  async page(chunks: Iterable<Chunk> | AsyncIterable<Chunk>): Promise<void> {
    let isOpen = false;
    try {
      for await (const chunk of chunks) {
        if (chunk.length === 0) continue;
        isOpen = (await this.write(FRAME.page, chunk)) === null;
        if (!isOpen) return;
      }
    } finally {
      if (isOpen) await this.write(FRAME.page, '');
    }
  }

  /** The frame is with the kernel when this returns, so the client gets it even if this process dies. */
  forbidRepeating(): void {
    if (this.isRepeatable) this.frames.send(FRAME.unrepeatable);
    this.isRepeatable = false;
  }

  /** Stops the command, and drops its further output. */
  leave(): void {
    this.isGone = true;
    this.interruption.interrupt('SIGTERM');
  }

  private write(kind: number, chunk: Chunk): Promise<WriteFailure | null> {
    if (this.isGone) return Promise.resolve(GONE);
    if (kind !== FRAME.stderr) this.isRepeatable = false;
    this.frames.send(kind, chunk);
    return new Promise((resolve) => this.unanswered.push(resolve));
  }

  private async listen(): Promise<void> {
    const { frames, unanswered } = this;
    for (let frame; (frame = await frames.next()) !== null;) {
      const text = String(frame.bytes);
      if (frame.kind === FRAME.written)
        unanswered.shift()?.(text === '' ? null : (JSON.parse(text) as WriteFailure));
      else if (frame.kind === FRAME.signal) {
        frames.send(FRAME.heard);
        this.interruption.interrupt(text as InterruptReason);
      }
    }
    this.leave();
    for (const answer of unanswered.splice(0)) answer(GONE);
  }
}
