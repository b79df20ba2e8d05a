/** Runs a job's command, up to the job's time-out. */
import { WnError } from '../../core/errors.js';
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import { changesForCommandEnd, type Job, type StopReason } from '../model/job.js';
import type { GuardedCommand } from '../../app/workspace/guardedCommand.js';
import type { JobEnvAndOutput, JobRunner } from './attempt.js';
import type { WorkerContext } from './workerContext.js';

export class CommandRun implements JobRunner {
  private command: GuardedCommand | null = null;
  private isStopped = false;
  /** Null if the command couldn't be started. */
  private exit: number | null = null;

  constructor(
    private readonly worker: WorkerContext,
    private readonly job: Job,
    private readonly environment: JobEnvAndOutput,
  ) {}

  async run(): Promise<void> {
    const { env, print, writeJobFile, limitTime } = this.environment;
    await writeJobFile();
    const command = (this.command = this.worker.startCommand(this.job.command, env, print));
    const cancelTimeout = limitTime(this.job.timeoutMs ?? Infinity);
    try {
      if (this.isStopped) command.stop('SIGTERM', CLAIM_COMMAND_STOP_GRACE_MS);
      this.exit = await command.ended();
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
      print(Buffer.from(`${error.message}\n`));
    } finally {
      cancelTimeout();
    }
  }

  stop(withinMs: number): void {
    this.isStopped = true;
    this.command?.stop('SIGTERM', withinMs);
  }

  changes(stop: StopReason | null, printed: number): ReturnType<JobRunner['changes']> {
    const { exit, job } = this;
    const nowMs = this.worker.context.clock.wallMs();
    return Promise.resolve({
      changes: changesForCommandEnd(job, { exit, stop, printed }, nowMs),
      more: [],
    });
  }
}
