/** Queues an ended job again. */
import { Flags } from '../../cli/command.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import { waitAndShowOutput } from '../../cli/render/jobWait.js';
import { noteOwnBuild } from '../../jobs/builds/ownBuilds.js';
import { findJobOrThrow, ownJobOrName, findRunnableOrThrow } from '../../jobs/client/findByName.js';
import {
  JobControlCommand,
  steerFlags,
  type JobControlResult,
} from '../../cli/options/jobControlCommand.js';
import { jobStatusByName, queueAgain } from '../../jobs/client/control.js';
import { catchUpFully } from '../../app/remotes/catchUp.js';

export default class JobRetry extends JobControlCommand {
  static override readonly summary = 'Run an ended job again';
  static override readonly description =
    'Queues the job as it was submitted, with all its retries, however it ended. Earlier attempts ' +
    'keep their numbers and their output. It also queues the jobs that were cancelled because they wait for this one. This needs the right execute and the consensus group.\n\n' +
    'If workers refuse the submission itself, as after its submitter was revoked, nothing changes, ' +
    'and wn exits with 12. If another job has built a later state at the job’s --output, that build stays in the workspace; wn job output gets the retry’s files.';
  static override readonly flags = {
    ...steerFlags,
    wait: Flags.boolean({ description: 'Wait until the job has ended, as wn job wait does.' }),
  };
  static override readonly result =
    '{job, path, state, waits?, attempt, command, queue, priority, followers?}';
  static override readonly examples = ['wn job retry backup', 'wn job retry test-42 --wait'];

  protected readonly steer = queueAgain;

  protected override async execute(): Promise<Outcome<JobControlResult>> {
    const repository = await this.repository();
    const { replica } = repository;
    const waits = 'wait' in this.flags && this.flags.wait === true;
    const { job: typed } = this.args;
    const found = waits
      ? findRunnableOrThrow(replica, typed)
      : findJobOrThrow(replica, ownJobOrName(replica, typed));
    // Only a pull brings the jobs that others have submitted after this one.
    if (found.job.state !== 'succeeded')
      await catchUpFully(this.context, repository, this.flags.timeout);
    const queued = await super.execute();
    await noteOwnBuild(replica, found);
    if (!waits) return queued;
    const isValueAsked = this.flags.get !== undefined;
    const { exit, message } = await waitAndShowOutput(
      this.context,
      repository,
      found,
      isValueAsked,
    );
    const status = jobStatusByName(replica, found, this.context.clock.wallMs());
    return new ResultWithExitCode(status, exit, message, 'failed');
  }
}
