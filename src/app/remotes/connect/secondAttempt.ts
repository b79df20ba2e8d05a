/**
 * `wn` starts on a host by its plain name, or through the launcher, which searches for it. A device
 * tries the plain name first, because restricted keys, wrappers and Windows know only that command.
 * If no `wn` answers, it tries the other way, and remembers the one that works.
 */
import { WnError, rethrowIfBug } from '../../../core/errors.js';
import type { SecureChannel } from '../../../core/ports.js';
import type { Connection } from '../../../node/net/connection.js';
import { isNoWnAnswer, type RemoteServeCommand } from '../../../node/ssh/remoteCommand.js';

/** What POSIX shells, csh, fish and `env` say about a missing program. */
const NOT_FOUND = /not found|unknown command|no such file/i;

export function isWorthSecondAttempt(error: WnError, { words }: RemoteServeCommand): boolean {
  if (!isNoWnAnswer(error)) return false;
  // For a program that the user has named, the launcher can only supply Node.js.
  return String(words) === 'wn' || /\bnode\b/i.test(String(error.details['stderr']));
}

/** Of the errors of both attempts, the one that says more. `tried` is the first attempt. */
export function clearerError(tried: RemoteServeCommand, first: WnError, second: WnError): WnError {
  if (!isNoWnAnswer(second)) return second;
  const [plain, launched] = tried.isLaunched === true ? [second, first] : [first, second];
  // A host without a POSIX shell only complains about the launcher's syntax.
  const hasRun = 'reason' in launched.details || NOT_FOUND.test(String(plain.details['stderr']));
  return hasRun ? launched : plain;
}

interface SecondAttempt {
  readonly tried: RemoteServeCommand;
  readonly dial: () => Promise<Connection>;
  readonly onAnswer: () => void;
}

/**
 * A connection that dials again if no `wn` answers, and repeats the frames sent so far. So the first
 * frames needn't wait for the host, which would cost each sync a round trip.
 */
export class ConnectionWithSecondAttempt implements Connection {
  readonly channel: SecureChannel = {
    peer: null,
    frames: () => this.frames(),
    send: (frame) => this.send(frame),
    close: () => this.close(),
    activity: () => this.current.channel.activity?.() ?? 0,
  };
  private current: Connection;
  /** Null once the host has answered. */
  private unanswered: Uint8Array[] | null = [];
  private redialled: Promise<boolean> | null = null;
  private firstFault: WnError | null = null;
  private isClosed = false;

  constructor(
    private readonly first: Connection,
    private readonly second: SecondAttempt,
  ) {
    this.current = first;
  }

  async fault(): Promise<WnError | null> {
    const { current, firstFault } = this;
    if (current === this.first) return firstFault ?? current.fault();
    const fault = await current.fault();
    return fault && firstFault && clearerError(this.second.tried, firstFault, fault);
  }

  gone(): Promise<void> {
    return this.current.gone();
  }

  private async *frames(): AsyncGenerator<Uint8Array> {
    const { current } = this;
    try {
      for await (const frame of current.channel.frames()) {
        if (this.unanswered !== null && current !== this.first) this.second.onAnswer();
        this.unanswered = null;
        yield frame;
      }
    } catch (error) {
      if (!(await this.isReplaced(current))) throw error;
      yield* this.frames();
    }
  }

  private async send(frame: Uint8Array): Promise<void> {
    if (this.redialled !== null) await this.redialled;
    const { current } = this;
    this.unanswered?.push(frame);
    try {
      await current.channel.send(frame);
    } catch (error) {
      if (!(await this.isReplaced(current))) throw error;
    }
  }

  private close(): Promise<void> {
    this.isClosed = true;
    return this.current.channel.close();
  }

  private async isReplaced(broken: Connection): Promise<boolean> {
    if (broken !== this.first) return false;
    return (this.redialled ??= this.redial());
  }

  private async redial(): Promise<boolean> {
    const { first, second, unanswered } = this;
    if (unanswered === null || this.isClosed) return false;
    await first.channel.close();
    const fault = (this.firstFault = await first.fault());
    if (fault === null || this.isClosed || !isWorthSecondAttempt(fault, second.tried)) return false;
    const connection = await second.dial().catch(rethrowIfBug);
    if (connection instanceof WnError) return false;
    this.current = connection;
    if (this.isClosed) await connection.channel.close();
    // If this connection breaks too, its reader reports that.
    for (const frame of unanswered) await connection.channel.send(frame).catch(rethrowIfBug);
    return true;
  }
}
