/** The client's side of a running command: writes its output, and passes on signals. */
import { SIGNAL_REPEAT_MS } from '../core/terminal.js';
import type { StandardStream } from '../node/standardStreams.js';
import {
  FRAME,
  type Call,
  type ColdStart,
  type Frame,
  type PagedText,
  type WriteFailure,
} from '../node/warm/protocol.js';

/** Loads the program's code for the pager. Resolves when the user has left the pager. */
export type ShowInPager = (text: PagedText) => Promise<void>;

interface Terminal {
  readonly stdout: StandardStream;
  readonly stderr: StandardStream;
  readonly showInPager: ShowInPager;
  /** Called once, when the process has checked this one. */
  readonly onHeard: () => void;
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
/** A process that hasn't confirmed Ctrl-C after this time is computing, and needs the real signal. */
const CONFIRM_MS = 100;
/** Other signals end the warm process, so they wait longer. */
const LONG_WORK_MS = 1_500;
/** As for a cold command: its time to end, and the time for its clean-up. */
const LATE_MS = 4_000;
const LEFT_PAGER: WriteFailure = { code: 'EPIPE', message: 'the pager was closed' };

export class WarmCommand {
  private readonly written: Buffer[] = [];
  private isRepeatable = true;
  /** The process confirms the command, and then the signal. Before, it may be working for another client. */
  private confirmations = 0;
  private signalled: { readonly signal: NodeJS.Signals; readonly atMs: number } | null = null;

  constructor(
    private readonly call: Call,
    private readonly terminal: Terminal,
  ) {}

  /** Null if the command has ended in the warm process. */
  async follow(): Promise<ColdStart | null> {
    const { frames } = this.call;
    for (const signal of SIGNALS) process.on(signal, this.passOn);
    let frame = await frames.next();
    this.terminal.onHeard();
    while (frame !== null && frame.kind !== FRAME.exit && frame.kind !== FRAME.cold) {
      await this.take(frame);
      frame = await frames.next();
    }
    if (frame?.kind === FRAME.exit) {
      process.exitCode = Number(String(frame.bytes));
      return null;
    }
    frames.destroy();
    // A signal that has arrived meanwhile would be lost with its listener.
    await new Promise(setImmediate);
    if (this.signalled !== null) await this.die(this.signalled.signal);
    this.stopListening();
    const mayHaveRun = frame === null && !this.isRepeatable;
    return { written: Buffer.concat(this.written), mayHaveRun };
  }

  private async take({ kind, bytes }: Frame): Promise<void> {
    const { stdout, stderr } = this.terminal;
    if (kind === FRAME.progress) await stderr.write(bytes).catch(() => undefined);
    else if (kind === FRAME.heard) this.confirmations += 1;
    else if (kind === FRAME.stderr) {
      this.written.push(bytes);
      await this.write(stderr, bytes);
    } else {
      this.isRepeatable = false;
      if (kind === FRAME.stdout) await this.write(stdout, bytes);
      else if (kind === FRAME.page) await this.page(bytes);
    }
  }

  private write(stream: StandardStream, bytes: Uint8Array): Promise<void> {
    return stream.write(bytes).then(
      () => this.answer(null),
      ({ code, message }: NodeJS.ErrnoException) => this.answer({ code, message }),
    );
  }

  private answer(failure: WriteFailure | null): void {
    this.call.frames.send(FRAME.written, failure === null ? '' : JSON.stringify(failure));
  }

  /**
   * Asks for more text only when the pager has taken the last. A short text is thus complete at once,
   * and the process is free while the user reads.
   */
  private async page(first: Buffer): Promise<void> {
    const { frames } = this.call;
    const nextChunk = async (): Promise<Buffer | null> => {
      for (;;) {
        const frame = await frames.next();
        if (frame === null) return null;
        if (frame.kind !== FRAME.page) await this.take(frame);
        else if (frame.bytes.length > 0) return frame.bytes;
        else return (this.answer(null), null);
      }
    };
    let next: Promise<Buffer | null> = Promise.resolve(first);
    const answer = this.answer.bind(this);
    async function* chunks(): AsyncGenerator<Buffer> {
      for (let chunk = await next; chunk !== null; chunk = await next) {
        answer(null);
        next = nextChunk();
        yield chunk;
      }
    }
    // The program's own listeners leave Ctrl-C to the pager.
    this.stopListening();
    await this.terminal
      .showInPager({ chunks: chunks(), interrupt: this.passOn })
      .catch(() => undefined);
    if ((await next) !== null) this.answer(LEFT_PAGER);
  }

  /** As in a cold command, the first signal asks the command to end, and the second ends this process. */
  private readonly passOn = (signal: NodeJS.Signals): void => {
    const { frames, welcome } = this.call;
    const atMs = performance.now();
    if (this.signalled !== null) {
      const isRepeat = signal === 'SIGHUP' || atMs - this.signalled.atMs < SIGNAL_REPEAT_MS;
      if (!isRepeat) void this.die(signal);
      return;
    }
    this.signalled = { signal, atMs };
    frames.send(FRAME.signal, signal);
    setTimeout(() => void this.die(signal), LATE_MS).unref();
    const interrupt = (): void => {
      try {
        if (this.confirmations === 1 && !frames.isClosed) process.kill(welcome.pid, signal);
      } catch {
        // The process has died, and `follow` is about to notice.
      }
    };
    // After the frames that have arrived meanwhile, since the command may have ended.
    setTimeout(
      () => setImmediate(interrupt),
      signal === 'SIGINT' ? CONFIRM_MS : LONG_WORK_MS,
    ).unref();
  };

  private stopListening(): void {
    for (const signal of SIGNALS) process.off(signal, this.passOn);
  }

  private die(signal: NodeJS.Signals): Promise<never> {
    this.stopListening();
    process.kill(process.pid, signal);
    return new Promise(() => undefined);
  }
}
