/** Queues an ended job again. */
import { JobControlCommand } from '../../cli/options/jobControlCommand.js';
import { retryJob } from '../../jobs/client/control.js';

export default class JobRetry extends JobControlCommand {
  static override readonly summary = 'Run an ended job again';
  static override readonly description =
    'Queues the job as it was submitted, with all its retries, however it ended. Earlier attempts ' +
    'keep their numbers and their output. This needs the right execute and the consensus group.\n\n' +
    'If workers refuse the submission itself, as after its submitter was revoked, nothing changes, ' +
    'and wn exits with 12.';
  static override readonly examples = ['wn job retry nightly'];

  protected readonly steer = retryJob;
}
