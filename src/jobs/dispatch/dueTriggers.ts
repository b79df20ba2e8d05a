/** Marks the due triggers among the open jobs as woken, so that they reach a worker as due jobs do. */
import type { SharedReplica } from '../../sync/shared.js';
import type { LoadedJob } from '../client/load.js';
import { nextRun } from '../triggers/verdict.js';
import { isTrigger } from '../client/triggerFile.js';

/** In a busy workspace, judging the triggers takes at most this share of the time. */
const TIME_SHARE = 0.25;

interface TriggerCache {
  readonly triggers: ReadonlyMap<string, LoadedJob>;
  has(found: LoadedJob): boolean;
  put(found: LoadedJob): void;
}

export class DueTriggers {
  /** For each trigger that was judged since the last change, the wall time at which it becomes due. */
  private dueMs = new WeakMap<LoadedJob, number>();
  private pausesUntilMs = 0;

  constructor(
    private readonly shared: SharedReplica,
    private readonly cache: TriggerCache,
  ) {}

  /** Call this after any change of the replica. */
  forgetVerdicts(): void {
    if (this.cache.triggers.size > 0) this.dueMs = new WeakMap();
  }

  /** The time until `wake` has something to do. */
  get quietMs(): number {
    const { clock } = this.shared.replica.ports;
    const dueMs = this.sleeping().reduce(
      (first, found) => Math.min(first, this.dueMs.get(found) ?? 0),
      Infinity,
    );
    return Math.max(0, dueMs - clock.wallMs(), this.pausesUntilMs - clock.monotonicMs());
  }

  async wake(): Promise<void> {
    if (this.quietMs > 0) return;
    const { shared, cache, dueMs } = this;
    const { clock } = shared.replica.ports;
    let busyMs = 0;
    for (const found of this.sleeping().filter(isTrigger)) {
      if ((dueMs.get(found) ?? 0) > clock.wallMs()) continue;
      const atMs = await shared.read(async () => {
        const startMs = clock.monotonicMs();
        const run = await nextRun(shared.replica, found);
        busyMs += clock.monotonicMs() - startMs;
        return run?.atMs ?? Infinity;
      });
      dueMs.set(found, atMs);
      if (atMs <= clock.wallMs() && cache.has(found))
        cache.put({ ...found, job: { ...found.job, woken: true } });
    }
    this.pausesUntilMs = clock.monotonicMs() + busyMs / TIME_SHARE - busyMs;
  }

  private sleeping(): readonly LoadedJob[] {
    return [...this.cache.triggers.values()].filter(({ job }) => !job.woken);
  }
}
