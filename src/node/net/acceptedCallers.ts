/**
 * Authenticates and serves the callers of a listener. Callers that come at once log in one after the
 * other, as fast as the process gets its other work done. `ConnectionTable` limits their number.
 */
import type { Duplex } from 'node:stream';
import { overrideChannel } from '../../core/channels.js';
import { errorText } from '../../core/errors.js';
import type { Clock, SecureChannel } from '../../core/ports.js';
import { every, waitAtMost } from '../../core/retry.js';
import { nodeClock } from '../clock.js';
import { refusalNotice, WAIT_NOTICE } from './busyNotices.js';
import { ConnectionTable, type ConnectionLimits, type TableEntry } from './connectionTable.js';

/** Well below the time after which a caller gives up its login. */
const NOTICE_EVERY_MS = 2_000;
/**
 * Node.js accepts one connection in each turn of its event loop, and logins make the turns long. So
 * up to this many accepts go first. Callers in the system's backlog would get no notice.
 */
const ACCEPTS_PER_LOGIN_MAX = 64;
/** A refused caller has this long to read the reason, which closing at once could destroy. */
const REFUSAL_LINGER_MS = 1_000;
const REFUSALS_LINGERING_MAX = 64;

export interface CallerHandlers {
  /** Resolves when the caller has disconnected. It is a stranger until `channel.noteAdmitted`. */
  readonly serve: (channel: SecureChannel, from: string) => Promise<void>;
  /** Called if `serve` throws. */
  readonly failed: (error: unknown) => void;
  /** Called for each caller that failed to prove its device, or was closed because of a limit. */
  readonly refused?: (from: string, why: string) => void;
  /** Returns the connection limits. Called for each new connection, since they may change. */
  readonly bounds?: () => ConnectionLimits;
  /** True if callers begin with SSH, which lets the listener say that it is busy. */
  readonly sendsNotices?: boolean;
}

export class AcceptedCallers<Stream extends Duplex> {
  private readonly table: ConnectionTable;
  private readonly open = new Map<Stream, TableEntry>();
  /** The callers whose login hasn't begun, the oldest first. */
  private readonly waiting = new Set<Stream>();
  private readonly refused = new WeakSet<Stream>();
  private readonly lingering = new Set<Stream>();
  private readonly working = new Set<Promise<void>>();
  /** Set from the start of a login until a turn of the event loop finds nobody waiting. */
  private stopNotices: (() => void) | null = null;
  private hasJustAccepted = false;

  constructor(
    private readonly handlers: CallerHandlers,
    /** Authenticates the caller's device and returns the channel. Rejects if that fails. */
    private readonly secure: (stream: Stream) => Promise<SecureChannel>,
    private readonly clock: Clock = nodeClock,
  ) {
    this.table = new ConnectionTable(handlers.bounds);
  }

  accept(stream: Stream, from: string): void {
    stream.on('error', () => undefined);
    const entry: TableEntry = { from, refuse: (why) => this.refuse(stream, from, why) };
    this.open.set(stream, entry);
    this.waiting.add(stream);
    stream.once('close', () => {
      this.forget(stream);
      this.table.remove(entry);
    });
    if (!this.table.add(entry)) return;
    this.hasJustAccepted = true;
    if (this.stopNotices !== null) return;
    this.stopNotices = every(this.clock, NOTICE_EVERY_MS, () => this.sendWaitNotices());
    this.logInNext();
    this.awaitTurn(0);
  }

  /** Gives the callers that are served `drainMs` to finish, and then disconnects them. */
  async close(drainMs: number): Promise<void> {
    for (const stream of this.waiting) stream.destroy();
    this.waiting.clear();
    await waitAtMost(this.clock, drainMs, Promise.all(this.working));
    for (const stream of [...this.open.keys(), ...this.lingering]) stream.destroy();
  }

  private awaitTurn(skippedTurns: number): void {
    setImmediate(() => {
      const skips = this.hasJustAccepted && skippedTurns < ACCEPTS_PER_LOGIN_MAX;
      this.hasJustAccepted = false;
      if (skips) return this.awaitTurn(skippedTurns + 1);
      if (this.logInNext()) return this.awaitTurn(0);
      this.stopNotices?.();
      this.stopNotices = null;
    });
  }

  /** Returns false if nobody waits. */
  private logInNext(): boolean {
    const [stream] = this.waiting;
    if (stream === undefined) return false;
    this.waiting.delete(stream);
    const work = this.attend(stream, this.open.get(stream)!).catch(this.handlers.failed);
    this.working.add(work);
    void work.then(() => this.working.delete(work));
    return true;
  }

  private sendWaitNotices(): void {
    if (this.handlers.sendsNotices !== true) return;
    for (const stream of this.waiting) stream.write(WAIT_NOTICE);
  }

  private async attend(stream: Stream, entry: TableEntry): Promise<void> {
    const { handlers, table } = this;
    const channel = await this.secure(stream).catch((error: unknown) => {
      // The caller failed to prove a device, hung up, or was closed by `refuse`, which has reported that.
      if (!this.refused.has(stream)) handlers.refused?.(entry.from, errorText(error));
      return null;
    });
    if (channel === null) return;
    const noteAdmitted = (): void => table.admit(entry, channel.peer);
    await handlers
      .serve(overrideChannel(channel, { noteAdmitted }), entry.from)
      .finally(() => channel.close());
  }

  private refuse(stream: Stream, from: string, why: string): void {
    const { handlers, lingering } = this;
    const getsNotice = handlers.sendsNotices === true && this.waiting.has(stream);
    this.forget(stream);
    this.refused.add(stream);
    handlers.refused?.(from, why);
    if (getsNotice) stream.resume().end(refusalNotice(why));
    if (!getsNotice || lingering.size >= REFUSALS_LINGERING_MAX) return void stream.destroy();
    lingering.add(stream);
    const cancel = this.clock.after(REFUSAL_LINGER_MS, () => stream.destroy());
    stream.once('close', () => {
      lingering.delete(stream);
      cancel();
    });
  }

  private forget(stream: Stream): void {
    this.open.delete(stream);
    this.waiting.delete(stream);
  }
}
