/** Runs a job's command, up to the job's time-out. */
import { WnError } from '../../core/errors.js';
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import { changesForCommandEnd, type Job, type StopReason } from '../model/job.js';
import { GuardedCommand } from '../../app/workspace/guardedCommand.js';
import type { JobEnvAndOutput, JobRunner } from './attempt.js';
import type { WorkerContext } from './workerContext.js';

export class CommandRun implements JobRunner {
  private command: GuardedCommand | null = null;
  private isStopped = false;
  private hasTimedOut = false;
  /** Null if the command couldn't be started. */
  private exit: number | null = null;

  constructor(
    private readonly worker: WorkerContext,
    private readonly job: Job,
    private readonly environment: JobEnvAndOutput,
  ) {}

  async run(): Promise<void> {
    const { job, environment } = this;
    const { context, repository, confine } = this.worker;
    const { env, print, writeJobFile } = environment;
    await writeJobFile();
    const inWorkspace = { ...context, cwd: repository.location.root };
    const command = new GuardedCommand(inWorkspace, confine(job.command), env, print);
    this.command = command;
    const expire = (): void => {
      this.hasTimedOut = !this.isStopped;
      command.stop('SIGTERM', CLAIM_COMMAND_STOP_GRACE_MS);
    };
    const cancelTimeout =
      job.timeoutMs === null ? () => undefined : context.clock.after(job.timeoutMs, expire);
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
    const { exit, hasTimedOut, job } = this;
    const ending = {
      exit,
      stop: hasTimedOut && stop !== 'cancelled' ? ('timeout' as const) : stop,
      printed,
    };
    const nowMs = this.worker.context.clock.wallMs();
    return Promise.resolve({ changes: changesForCommandEnd(job, ending, nowMs), more: [] });
  }
}
