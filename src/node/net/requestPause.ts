/**
 * The time until which a service has asked for no requests (`Retry-After`). It is kept in a file, so
 * that it holds for all commands and processes of a copy.
 */
import { utf8 } from '../../core/bytes.js';
import type { CacheFile } from '../../core/ports.js';

/** One wrong header must not block a remote for good. GitHub's limits last an hour. */
const PAUSE_MS_MAX = 3_600_000;
const WAIT_MS_MAX = 30_000;

export class RequestPause {
  private untilMs = 0;

  constructor(
    private readonly file: CacheFile | null = null,
    /** A request waits this long in all. Then it fails. */
    readonly waitMsMax = WAIT_MS_MAX,
  ) {}

  async leftMs(): Promise<number> {
    const stored = Number(Buffer.from((await this.file?.load()) ?? []).toString());
    const left = [stored, this.untilMs].map((untilMs) => untilMs - Date.now());
    // A longer pause comes from a clock that was set back.
    return Math.max(0, ...left.filter((ms) => ms <= PAUSE_MS_MAX));
  }

  async begin(ms: number): Promise<void> {
    this.untilMs = Math.max(this.untilMs, Date.now() + Math.min(ms, PAUSE_MS_MAX));
    await this.file?.save(utf8(String(this.untilMs)));
  }
}
