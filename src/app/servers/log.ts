/**
 * What servers write to standard error. Callers control both the number of events and some of their
 * text. So lines are rate-limited, or a flood could fill the disk, and text is shortened and
 * escaped.
 */
import { WnError } from '../../core/errors.js';
import type { Clock } from '../../core/ports.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import { TokenBucket, type Rate } from '../../sync/tokenBucket.js';
import type { Context } from '../workspace/context.js';

/** The rate limit for log lines. Each kind of line has its own budget. */
const LINE_RATE: Rate = { perSecond: 20, burst: 40 };
const TEXT_CHARS_MAX = 500;
const FORGET_EVERY_MS = 1_000;

export type LogFields = Readonly<Record<string, string | number | boolean | null | undefined>>;

type LogContext = Pick<Context, 'stderr' | 'clock'>;

/** The log of an anchor or a relay: one line of JSON for each event. */
export class ServerLog {
  constructor(private readonly context: LogContext) {}

  info(event: string, fields: LogFields = {}): void {
    this.write('info', event, fields);
  }

  warn(event: string, fields: LogFields = {}): void {
    this.write('warn', event, fields);
  }

  error(event: string, fields: LogFields = {}): void {
    this.write('error', event, fields);
  }

  private write(level: string, event: string, fields: LogFields): void {
    const time = new Date(this.context.clock.wallMs()).toISOString();
    const line: Record<string, unknown> = { time, level, event };
    for (const [name, value] of Object.entries(fields)) {
      line[name] = typeof value === 'string' ? safeText(value) : value;
    }
    writeLine(this.context, JSON.stringify(line));
  }
}

/** Limits the lines that callers cause. A flood of one kind doesn't hide lines of other kinds. */
export class LogRateLimiter {
  private readonly buckets = new Map<string, TokenBucket>();
  private dropped = new Map<string, number>();
  private forgottenAtMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  /**
   * Returns null if the line must be dropped. Otherwise returns how many lines of each kind were
   * dropped since the last one that passed, so that the log can show the gap.
   */
  admit(kind = ''): ReadonlyMap<string, number> | null {
    this.forgetQuietKinds();
    const bucket = this.buckets.get(kind) ?? new TokenBucket(this.clock, LINE_RATE);
    this.buckets.set(kind, bucket);
    const { dropped } = this;
    if (bucket.tryTake(1)) {
      this.dropped = new Map();
      return dropped;
    }
    dropped.set(kind, (dropped.get(kind) ?? 0) + 1);
    return null;
  }

  /**
   * Drops the buckets of kinds that haven't been logged lately. A kind can contain a number that a
   * remote caller chose, so the map would otherwise grow without limit.
   */
  private forgetQuietKinds(): void {
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.forgottenAtMs < FORGET_EVERY_MS) return;
    this.forgottenAtMs = nowMs;
    for (const [kind, bucket] of this.buckets) if (bucket.isFull) this.buckets.delete(kind);
  }
}

/** A callback that reports an error or a message to the server's operator. */
export type ErrorReporter = (error: unknown) => void;

/** Reports errors as plain lines, for a server that a person runs in a terminal. */
export function errorReporter(context: LogContext): ErrorReporter {
  const limiter = new LogRateLimiter(context.clock);
  return (error) => {
    if (limiter.admit() === null) return;
    writeLine(context, safeText(error instanceof WnError ? error.message : String(error)));
  };
}

/**
 * The text of an error for the log's field `why`. Includes the stack of an unexpected error, since
 * that is a bug.
 */
export function describeError(error: unknown): string {
  if (error instanceof WnError) return error.message;
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}

function safeText(text: string): string {
  return escapeTerminal(text.slice(0, TEXT_CHARS_MAX));
}

/** The server continues even if its log can't be written. */
function writeLine({ stderr }: LogContext, line: string): void {
  stderr.write(`${line}\n`).catch(() => undefined);
}
