/** Runs a job's command, up to the job's time-out. */
import { WnError } from '../../core/errors.js';
import { STRONG_STOP_MS } from '../../consensus/limits.js';
import { ended, type Job, type Stop } from '../model/job.js';
import { GuardedCommand } from '../../app/claims/guardedCommand.js';
import type { Surroundings, Work } from './attempt.js';
import type { WorkerContext } from './workerContext.js';

export class CommandRun implements Work {
  private running: GuardedCommand | null = null;
  private isStopped = false;
  private isLate = false;
  /** Null if the command couldn't be started. */
  private exit: number | null = null;

  constructor(
    private readonly worker: WorkerContext,
    private readonly job: Job,
    private readonly surroundings: Surroundings,
  ) {}

  async run(): Promise<void> {
    const { job, surroundings } = this;
    const { context, repository, confine } = this.worker;
    const { env, print } = surroundings;
    const there = { ...context, cwd: repository.location.root };
    const running = new GuardedCommand(there, confine(job.command), env, print);
    this.running = running;
    const expire = (): void => {
      this.isLate = !this.isStopped;
      running.stop('SIGTERM', STRONG_STOP_MS);
    };
    const cancelTimeout =
      job.timeoutMs === null ? () => undefined : context.clock.after(job.timeoutMs, expire);
    try {
      if (this.isStopped) running.stop('SIGTERM', STRONG_STOP_MS);
      this.exit = await running.ended();
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
      print(Buffer.from(`${error.message}\n`));
    } finally {
      cancelTimeout();
    }
  }

  stop(withinMs: number): void {
    this.isStopped = true;
    this.running?.stop('SIGTERM', withinMs);
  }

  changes(stop: Stop | null, printed: number): ReturnType<Work['changes']> {
    const { exit, isLate, job } = this;
    const ending = { exit, stop: isLate ? ('timeout' as const) : stop, printed };
    const nowMs = this.worker.context.clock.wallMs();
    return Promise.resolve({ changes: ended(job, ending, nowMs), more: [] });
  }
}
