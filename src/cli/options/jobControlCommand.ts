/** The base of `wn job cancel` and `wn job retry`. The consensus group decides both. */
import { Args, WnCommand, type TextOutput } from '../command.js';
import { timeoutFlag } from './groupFlags.js';
import { ConsensusClient } from '../../app/group/client.js';
import { workCopyAfterClaimCheck } from '../../app/strong/commitLevel.js';
import { jobStatusByName, type cancelJob, type JobStatus } from '../../jobs/client/control.js';

const steerArgs = {
  job: Args.string({ required: true, description: 'The job’s name, or the path of its file.' }),
};
const steerFlags = { timeout: timeoutFlag };

export abstract class JobControlCommand extends WnCommand<
  { args: typeof steerArgs; flags: typeof steerFlags },
  JobStatus
> {
  static override readonly args = steerArgs;
  static override readonly flags = steerFlags;
  static override readonly reports = true;
  static override readonly result = '{job, path, state, waits?, attempt, command, queue, priority}';

  protected abstract readonly steer: typeof cancelJob;

  protected async execute(): Promise<JobStatus> {
    const repository = await this.repository();
    // A running job may use these commands, but not after another worker has claimed it.
    await workCopyAfterClaimCheck(this.context, repository, { token: undefined });
    const group = new ConsensusClient(this.context, repository);
    const { job } = await this.steer(group, this.args.job, this.flags.timeout);
    return jobStatusByName(repository.replica, job.name, this.context.clock.wallMs());
  }

  protected render({ job, state }: JobStatus, out: TextOutput): void {
    out.line`${out.style.bold(job)}: ${state}`;
  }
}
