/** Queues an ended job again. */
import { Flags } from '../../cli/command.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import { waitAndShowOutput } from '../../cli/render/jobWait.js';
import { noteOwnBuild } from '../../jobs/builds/ownBuilds.js';
import { retryJob } from '../../jobs/builds/retry.js';
import { findJobOrThrow, ownJobOrName } from '../../jobs/client/findByName.js';
import {
  JobControlCommand,
  steerFlags,
  type JobControlResult,
} from '../../cli/options/jobControlCommand.js';
import { jobStatusByName } from '../../jobs/client/control.js';

export default class JobRetry extends JobControlCommand {
  static override readonly summary = 'Run an ended job again';
  static override readonly description =
    'Queues the job as it was submitted, with all its retries, however it ended. Earlier attempts ' +
    'keep their numbers and their output. This needs the right execute and the consensus group.\n\n' +
    'If workers refuse the submission itself, as after its submitter was revoked, nothing changes, ' +
    'and wn exits with 12. If another job has built a later state at the job’s --output, that build stays in the workspace; wn job output gets the retry’s files.';
  static override readonly flags = {
    ...steerFlags,
    wait: Flags.boolean({ description: 'Wait until the job has ended, as wn job wait does.' }),
  };
  static override readonly examples = ['wn job retry nightly', 'wn job retry test-42 --wait'];

  protected readonly steer = retryJob;

  protected override async execute(): Promise<Outcome<JobControlResult>> {
    const repository = await this.repository();
    const { replica } = repository;
    const found = findJobOrThrow(replica, ownJobOrName(replica, this.args.job));
    const queued = await super.execute();
    await noteOwnBuild(replica, found);
    if (!('wait' in this.flags) || this.flags.wait !== true) return queued;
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
