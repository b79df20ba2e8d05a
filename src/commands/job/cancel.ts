/** Cancels a waiting or running job. */
import { JobControlCommand } from '../../cli/options/jobControlCommand.js';
import { cancelJob } from '../../jobs/client/cancel.js';

export default class JobCancel extends JobControlCommand {
  static override readonly summary = 'Cancel a waiting or running job';
  static override readonly description =
    'A waiting job never starts. If the job runs, its worker hears of it within about two ' +
    'seconds. The command gets SIGTERM, and SIGKILL 10 s later. Until it ends, the job’s state is ' +
    'cancelling. A job that was cancelled before stays so. If the job has ended in another ' +
    'way, nothing changes, and wn exits with 14. The message ' +
    'then names the jobs that this job has submitted and that haven’t ended.\n\n' +
    'wn also cancels the jobs that this job has submitted, and those that they have submitted, ' +
    'and names them.\n\n' +
    'A cancelled trigger creates no more runs, and its present run is cancelled with it. ' +
    'The workers cancel the jobs that have this one in --after.\n\n' +
    'This needs the consensus group.';
  static override readonly examples = ['wn job cancel nightly'];
  static override readonly result =
    '{job, path, state, waits?, attempt, command, queue, priority, descendants?}';

  protected readonly steer = cancelJob;
}
