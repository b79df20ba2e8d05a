/**
 * Keeps a link's workspace open from one session to the next, but not while the link is idle. A warm
 * process keeps its link for minutes, and open files would keep the drive from being unmounted.
 */
import type { Clock } from '../../core/ports.js';

export class LinkHold<Workspace extends { readonly release: () => void }> {
  /** Null while the link is idle. Resolves to null if the workspace couldn't be opened. */
  private held: Promise<Workspace | null> | null;
  private sessions = 0;
  private cancelIdle = (): void => undefined;

  /** `acquire` must not reject. With an `idleMs` of null, `first` stays open as long as the link. */
  constructor(
    private readonly clock: Clock,
    private readonly idleMs: number | null,
    first: Workspace,
    private readonly acquire: () => Promise<Workspace | null>,
  ) {
    this.held = Promise.resolve(first);
    this.startIdle();
  }

  /** Runs a session. */
  async during<T>(work: (held: Promise<Workspace | null>) => Promise<T>): Promise<T> {
    this.cancelIdle();
    this.sessions += 1;
    try {
      return await work((this.held ??= this.acquire()));
    } finally {
      if (--this.sessions === 0) this.startIdle();
    }
  }

  /** Runs a check. An idle link releases the workspace right afterwards. */
  async briefly(work: (held: Promise<Workspace | null>) => Promise<void>): Promise<void> {
    const wasIdle = this.held === null;
    await this.during(work).finally(() => wasIdle && this.sessions === 0 && this.release());
  }

  async release(): Promise<void> {
    const { held } = this;
    this.cancelIdle();
    this.held = null;
    (await held)?.release();
  }

  private startIdle(): void {
    if (this.idleMs !== null && this.held !== null)
      this.cancelIdle = this.clock.after(this.idleMs, () => void this.release());
  }
}
