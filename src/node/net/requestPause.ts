/**
 * The time until which a service has asked for no requests (`Retry-After`). It is kept in a file, so
 * that it holds for all commands and processes of a copy.
 */
import { utf8 } from '../../core/bytes.js';
import type { CacheFile } from '../../core/ports.js';

/** One wrong header must not block a remote for good. GitHub's limits last an hour. */
const PAUSE_MS_MAX = 3_600_000;
const WAIT_MS_MAX = 30_000;

/** When requests may go on, and the time that the service named, which may be later. */
type PauseEnds = readonly [untilMs: number, askedUntilMs: number];

export class RequestPause {
  private ends: PauseEnds = [0, 0];

  constructor(
    private readonly file: CacheFile | null = null,
    /** A request waits this long in all. Then it fails. */
    readonly waitMsMax = WAIT_MS_MAX,
  ) {}

  /** What is left of the time that the service asked for, or 0 once requests may go on. */
  async leftMs(): Promise<number> {
    const stored = Buffer.from((await this.file?.load()) ?? []).toString();
    const nowMs = Date.now();
    const left = [stored.split(' ').map(Number), this.ends].map(([untilMs = 0, askedUntilMs]) =>
      // A longer pause comes from a clock that was set back.
      untilMs > nowMs && untilMs <= nowMs + PAUSE_MS_MAX ? (askedUntilMs || untilMs) - nowMs : 0,
    );
    return Math.max(0, ...left);
  }

  async begin(ms: number): Promise<void> {
    const nowMs = Date.now();
    const untilMs = nowMs + Math.min(ms, PAUSE_MS_MAX);
    if (untilMs >= this.ends[0]) this.ends = [untilMs, nowMs + ms];
    await this.file?.save(utf8(this.ends.join(' ')));
  }
}
