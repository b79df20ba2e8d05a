/**
 * Keeps the connection to a member open between questions. A worker asks many times a second, and a
 * new connection takes ten times as long as an answer.
 */
import { RpcClient } from '../../consensus/driver/rpcClient.js';
import type { DeciderConnection } from '../../consensus/driver/decider.js';
import { STRONG_POOLED_MS } from '../../consensus/limits.js';
import type { Clock } from '../../core/ports.js';

export class PooledConnection {
  private line: RpcClient | null = null;
  /** Servers limit their connections, so a line stays only as long as there are requests. */
  private untilMs = -Infinity;

  constructor(private readonly clock: Clock) {}

  /** Call this with each request. The first answer long after the last one closes the line. */
  noteRequest(): void {
    this.untilMs = this.clock.monotonicMs() + STRONG_POOLED_MS;
  }

  /** Hands out the open line, if there is one. The caller closes it or gives it back. */
  take(): DeciderConnection | null {
    const { line } = this;
    this.line = null;
    return line?.isOpen === true ? line : null;
  }

  /** Keeps a line that has just answered, or else closes it. */
  async giveBack(end: DeciderConnection): Promise<void> {
    const isWanted = this.line === null && this.clock.monotonicMs() < this.untilMs;
    if (!isWanted || !(end instanceof RpcClient)) return end.close();
    end.watchWhileIdle();
    this.line = end;
  }

  async close(): Promise<void> {
    this.untilMs = -Infinity;
    await this.take()?.close();
  }
}
