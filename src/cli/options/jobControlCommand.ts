/** The base of `wn job cancel` and `wn job retry`. The consensus group decides both. */
import { Args, WnCommand, type TextOutput } from '../command.js';
import { timeoutFlag } from './groupFlags.js';
import { ConsensusClient } from '../../app/group/client.js';
import { workCopyAfterClaimCheck } from '../../app/strong/commitLevel.js';
import { jobStatusByName, stateText, type JobStatus } from '../../jobs/client/control.js';
import { ownJobOrName, type JobRef } from '../../jobs/client/findByName.js';
import type { LoadedJob } from '../../jobs/client/load.js';
import type { Outcome } from '../../app/workspace/outcome.js';
import { nonEmpty } from '../../core/collections.js';

export const jobArgs = {
  job: Args.string({ required: true, description: 'The job’s name, or the path of its file.' }),
};
export const steerFlags = { timeout: timeoutFlag };

export interface JobControlResult extends JobStatus {
  /** The jobs that were cancelled with this one. */
  readonly descendants?: readonly string[];
  /** The jobs that its failure had cancelled, and that were queued with it. */
  readonly followers?: readonly string[];
}

export abstract class JobControlCommand extends WnCommand<
  { args: typeof jobArgs; flags: typeof steerFlags },
  JobControlResult
> {
  static override readonly purpose = 'tasks';
  static override readonly args = jobArgs;
  static override readonly flags = steerFlags;
  static override readonly reports = true;
  static override readonly result: string =
    '{job, path, state, waits?, attempt, command, queue, priority}';

  protected abstract readonly steer: (
    group: ConsensusClient,
    ref: JobRef,
    timeoutMs: number,
  ) => Promise<LoadedJob & Pick<JobControlResult, 'descendants' | 'followers'>>;

  protected async execute(): Promise<Outcome<JobControlResult>> {
    const repository = await this.repository();
    // A running job may use these commands, but not after another worker has claimed it.
    await workCopyAfterClaimCheck(this.context, repository, { token: undefined });
    const group = new ConsensusClient(this.context, repository);
    const ref = ownJobOrName(repository.replica, this.args.job);
    const {
      descendants = [],
      followers = [],
      ...found
    } = await this.steer(group, ref, this.flags.timeout);
    const status = jobStatusByName(repository.replica, found, this.context.clock.wallMs());
    return { ...status, ...nonEmpty({ descendants, followers }) };
  }

  protected render(
    { job, descendants = [], followers = [], ...status }: JobControlResult,
    out: TextOutput,
  ): void {
    out.line`${out.style.bold(job)}: ${stateText(status)}`;
    for (const name of descendants) out.line`${out.style.bold(name)}: cancelled with it`;
    for (const name of followers) out.line`${out.style.bold(name)}: queued with it`;
  }
}
