/** An engine that counts its scripts and times their turns. */
import type { Clock } from '../../core/ports.js';
import type { Engine, Execution, Start, Turn } from '../engine/types.js';

export class MeasuredEngine implements Engine {
  /** Workers that are connected. */
  workers = 0;
  /** Scripts that haven't been closed. */
  scripts = 0;
  turnEnded: (ms: number) => void = () => undefined;

  constructor(
    private readonly engine: Engine,
    private readonly clock: Clock,
  ) {}

  async start(start: Start, signal?: AbortSignal): Promise<Execution> {
    const execution = await this.timed(() => this.engine.start(start, signal));
    this.scripts += 1;
    const snapshot = execution.snapshot?.bind(execution);
    return {
      first: execution.first,
      ...(snapshot !== undefined && { snapshot }),
      next: (records): Promise<Turn> => this.timed(() => execution.next(records)),
      close: () => {
        this.scripts -= 1;
        return execution.close();
      },
    };
  }

  close(): Promise<void> {
    return this.engine.close();
  }

  private async timed<T>(work: () => Promise<T>): Promise<T> {
    const startedMs = this.clock.monotonicMs();
    const done = await work();
    this.turnEnded(this.clock.monotonicMs() - startedMs);
    return done;
  }
}
