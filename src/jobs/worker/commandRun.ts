/** Runs a job's command, up to the job's time-out. */
import { join } from 'node:path';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { CLAIM_COMMAND_STOP_GRACE_MS } from '../../consensus/limits.js';
import { withUmask } from '../../node/disk/umask.js';
import type { LoadedJob } from '../client/load.js';
import {
  changesForCommandEnd,
  type JobFieldUpdates,
  type JobStateSpec,
  type StopReason,
} from '../model/job.js';
import { JOB_UMASK } from '../model/limits.js';
import type { GuardedCommand } from '../../app/workspace/guardedCommand.js';
import type { JobEnvAndOutput, JobRunner } from './attempt.js';
import { AttemptFolder } from './attemptFolder.js';
import { TURN_FIELD, type KeptBuild } from './keepBuild.js';
import { recordFailedOutput } from './recordOutput.js';
import { toShownText } from './stepArguments.js';
import type { WorkerContext } from './workerContext.js';

export class CommandRun implements JobRunner {
  private command: GuardedCommand | null = null;
  private readonly stopping = new AbortController();
  /** Null if the command couldn't be started. */
  private exit: number | null = null;
  private fault: string | undefined;
  private stopReason: StopReason | null = null;
  private ofBuild: JobFieldUpdates = {};

  constructor(
    private readonly worker: WorkerContext,
    private readonly found: LoadedJob,
    private readonly environment: JobEnvAndOutput,
  ) {}

  async run(): Promise<void> {
    const { env, writeJobFile, limitTime } = this.environment;
    const { at, timeoutMs } = this.found.job;
    await writeJobFile();
    const cancelTimeout = limitTime(timeoutMs ?? Infinity);
    if (at === null) await this.runCommand(env).finally(cancelTimeout);
    else await this.runAtState(at, cancelTimeout);
  }

  private async runAtState(at: JobStateSpec, cancelTimeout: () => void): Promise<void> {
    const { worker, found } = this;
    const { env, print } = this.environment;
    const { signal } = this.stopping;
    const note = (line: string): void => print(Buffer.from(`wn: ${line}\n`));
    const folder = new AttemptFolder(worker, found, at, note);
    try {
      const path = await folder.fill(signal);
      const WN_TASK = join(worker.repository.location.root, found.path);
      // The worker's WN_DIR would lead each wn in the folder to the worker's own copy.
      const unset = worker.context.env['WN_DIR'] === undefined ? {} : { WN_DIR: '' };
      if (!signal.aborted) await this.runCommand({ ...unset, ...env, PWD: path, WN_TASK }, path);
      cancelTimeout();
      if (this.exit === 0 && !signal.aborted && at.output.length > 0)
        this.noteKept(await this.keepBuild(folder), note);
    } catch (error) {
      const { message } = rethrowIfBug(error);
      this.fault = toShownText(
        this.exit === null ? `its folder can’t be made: ${message}` : message,
      );
      if (!signal.aborted) note(this.fault);
    } finally {
      cancelTimeout();
      if (this.hasFailed && at.output.length > 0) await this.keepAfterFailure(folder, note);
      await folder.remove();
    }
  }

  /** False if the command never ran, and if another worker will run it. */
  private get hasFailed(): boolean {
    if (this.exit === null || (this.stopReason ?? 'timeout') !== 'timeout') return false;
    return this.exit !== 0 || this.fault !== undefined || this.stopReason === 'timeout';
  }

  private keepBuild(folder: AttemptFolder): Promise<KeptBuild | null> {
    if (this.found.job.runNumber !== null)
      return folder.keepInRecord('it is a trigger’s run', this.stopping.signal);
    const takeTurn = async (): Promise<number> => {
      const turn = await this.environment.writeFields({ [TURN_FIELD]: this.found.job.attempt });
      this.ofBuild = { [TURN_FIELD]: null };
      return turn;
    };
    return folder.keep(takeTurn, this.stopping.signal);
  }

  private async keepAfterFailure(
    folder: AttemptFolder,
    note: (line: string) => void,
  ): Promise<void> {
    const { worker, found } = this;
    try {
      // The copy may lack the job, and rights may have ended while it ran.
      await worker.catchUp();
      // No later purge would find the outputs of a purged job.
      if (worker.repository.replica.purges.scope.nodes.has(found.node)) return;
      this.noteKept(await recordFailedOutput(worker, found, await folder.leftOutput()), note);
    } catch (error) {
      note(`its output files weren’t kept: ${rethrowIfBug(error).message}`);
    }
  }

  private noteKept(kept: KeptBuild | null, note: (line: string) => void): void {
    this.ofBuild = { ...this.ofBuild, ...kept?.fields };
    for (const line of kept?.notes ?? []) note(line);
  }

  private async runCommand(env: JobEnvAndOutput['env'], folder?: string): Promise<void> {
    const { print } = this.environment;
    // Under a service's umask of 077, each output would be private. The folder above is closed instead.
    const command = withUmask(folder === undefined ? undefined : JOB_UMASK, () =>
      this.worker.startCommand(this.found.job.command, env, print, folder),
    );
    this.command = command;
    try {
      if (this.stopping.signal.aborted) command.stop('SIGTERM', CLAIM_COMMAND_STOP_GRACE_MS);
      this.exit = await command.ended();
    } catch (error) {
      if (!(error instanceof WnError)) throw error;
      print(Buffer.from(`${error.message}\n`));
    }
  }

  stop(withinMs: number, reason: StopReason): void {
    this.stopReason = reason;
    this.stopping.abort();
    this.command?.stop('SIGTERM', withinMs);
  }

  changes(stop: StopReason | null, printed: number): ReturnType<JobRunner['changes']> {
    const { exit, fault } = this;
    const nowMs = this.worker.context.clock.wallMs();
    const changes = changesForCommandEnd(this.found.job, { exit, stop, fault, printed }, nowMs);
    return Promise.resolve({ changes: { ...changes, ...this.ofBuild }, more: [] });
  }
}
