/** Shows the output of a job. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import {
  isOutputIncomplete,
  OutputFollower,
  readOutput,
  type OutputPiece,
} from '../../jobs/client/logs.js';
import { findRunnableOrThrow } from '../../jobs/client/findByName.js';
import { waitForOutput, watchJob } from '../../jobs/client/wait.js';
import { isFinished } from '../../jobs/model/job.js';
import { jobArgs } from '../../cli/options/jobControlCommand.js';
import { renderJobOutput } from '../../cli/render/jobOutput.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import { EXIT } from '../../core/errors.js';

export default class JobLogs extends WnCommand<typeof JobLogs, OutputPiece> {
  static override readonly summary = 'Show the output of a job';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Shows standard output and standard error of the last attempt. The worker commits new output ' +
    'every two seconds, and wn sync fetches it. With -f, wn does this by itself until the job ' +
    'ends.\n\n' +
    'If the job has ended, wn waits up to 10 s for missing output. If some is still missing, wn ' +
    'exits with 15. Of very long output, the first and the last 128 Ki characters are kept. The ' +
    'output of attempt N is in the file jobs/NAME.N.txt.';
  static override readonly args = jobArgs;
  static override readonly flags = {
    attempt: Flags.integer({
      min: 1,
      helpValue: 'N',
      description: 'Show this attempt instead of the last one.',
    }),
    follow: Flags.boolean({ char: 'f', description: 'Continue with new output as it arrives.' }),
  };
  static override readonly endless = 'follow';
  static override readonly examples = ['wn job logs backup', 'wn job logs -f backup'];
  static override readonly result =
    '{job, attempt, text}; with -f a line each time, of what is new';

  protected async execute(): Promise<Outcome<OutputPiece> | void> {
    const repository = await this.repository();
    const { replica } = repository;
    const watched = findRunnableOrThrow(replica, this.args.job);
    const { job } = watched;
    const { attempt: asked, follow } = this.flags;
    const attempt = asked ?? job.attempt;

    if (!follow) {
      const isWhole = await waitForOutput(this.context, repository, watched, attempt, this.notice);
      const logged = { job: job.name, attempt, text: readOutput(replica, job, attempt) };
      if (isWhole) return logged;
      const missing = 'not all of its output is here; its worker has yet to send the rest';
      return new ResultWithExitCode(logged, EXIT.unreachable, missing);
    }
    const follower = new OutputFollower(replica, attempt, asked);
    await watchJob(this.context, repository, watched, this.notice, async (found) => {
      for (const piece of follower.newPieces(found)) await this.print(piece);
      const shown = follower.attempt;
      // The job's result can arrive before the end of its output.
      return (
        (isFinished(found.job) || shown < found.job.attempt) &&
        !isOutputIncomplete(replica, found, shown)
      );
    });
  }

  protected render({ text }: OutputPiece, out: TextOutput): void {
    renderJobOutput(text, out);
  }
}
