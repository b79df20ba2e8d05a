/**
 * Suppresses repeated reports of the same problem. Background work is retried every few seconds,
 * and would otherwise repeat the same message for as long as, say, a remote is down.
 */
export class ProblemDeduplicator {
  /** The messages since the last success, by source. */
  private readonly reported = new Map<string, Set<string>>();

  /**
   * True if `source` hasn't had this problem since its last success. The caller then reports it.
   */
  isNew(source: string, message: string): boolean {
    const messages = this.reported.get(source) ?? new Set();
    if (messages.has(message)) return false;
    this.reported.set(source, messages.add(message));
    return true;
  }

  /** Like `isNew`, for output whose last line must be true: a problem that returns is new again. */
  isChange(source: string, message: string): boolean {
    if (this.reported.get(source)?.has(message) !== true) this.clear(source);
    return this.isNew(source, message);
  }

  /** Call this when `source` has succeeded, so that its next problem is reported. */
  clear(source: string): void {
    this.reported.delete(source);
  }
}
