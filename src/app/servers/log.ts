/**
 * A server's log: one line of JSON per event, on standard error. Text from outside is shortened and
 * escaped. Frequent refusals are only counted, so that callers can't fill the disk.
 */
import { ANCHOR_REFUSAL_LINES_PER_SECOND, LOG_TEXT_CHARS_MAX } from '../../core/limits.js';
import type { Clock } from '../../core/ports.js';
import { TokenBucket } from '../../sync/tokenBucket.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import type { Sink } from '../workspace/sink.js';

export type Facts = Readonly<Record<string, string | number | boolean | null | undefined>>;

export class Log {
  private readonly lines: TokenBucket;
  private unwritten = 0;

  constructor(
    private readonly sink: Sink,
    private readonly clock: Clock,
  ) {
    const lines = ANCHOR_REFUSAL_LINES_PER_SECOND;
    this.lines = new TokenBucket(clock, { perSecond: lines, burst: 2 * lines });
  }

  info(event: string, facts: Facts = {}): void {
    this.write('info', event, facts);
  }

  error(event: string, facts: Facts = {}): void {
    this.write('error', event, facts);
  }

  /** Logs that a caller was refused. */
  refused(facts: Facts & { readonly reason: string }): void {
    if (!this.lines.tryTake(1)) {
      this.unwritten += 1;
      return;
    }
    const { unwritten } = this;
    this.unwritten = 0;
    this.write('warn', 'refused', unwritten === 0 ? facts : { ...facts, unwritten });
  }

  private write(level: string, event: string, facts: Facts): void {
    const time = new Date(this.clock.wallMs()).toISOString();
    const safe = Object.entries(facts).map(([name, value]) => [name, bounded(value)]);
    const line = { time, level, event, ...(Object.fromEntries(safe) as Facts) };
    // The server continues even if its log can't be written.
    this.sink.write(`${JSON.stringify(line)}\n`).catch(() => undefined);
  }
}

function bounded(value: Facts[string]): Facts[string] {
  return typeof value === 'string' ? escapeTerminal(value.slice(0, LOG_TEXT_CHARS_MAX)) : value;
}
