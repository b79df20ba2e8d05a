/** Shows the output of a job. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { isOutputIncomplete, afterCommonPrefix, readOutput } from '../../jobs/client/logs.js';
import { findJobOrThrow } from '../../jobs/client/findByName.js';
import { waitForOutput, watchJob } from '../../jobs/client/wait.js';
import { isFinished } from '../../jobs/model/job.js';
import { jobArgs } from '../../cli/options/jobControlCommand.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import { EXIT } from '../../core/errors.js';

interface LogsResult {
  readonly job: string;
  readonly attempt: number;
  readonly text: string;
}

export default class JobLogs extends WnCommand<typeof JobLogs, LogsResult> {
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
  static override readonly examples = ['wn job logs nightly', 'wn job logs -f nightly'];
  static override readonly result =
    '{job, attempt, text}; with -f a line each time, of what is new';

  protected async execute(): Promise<Outcome<LogsResult> | void> {
    const repository = await this.repository();
    const { replica } = repository;
    const { job } = findJobOrThrow(replica, this.args.job);
    const { attempt: asked, follow } = this.flags;
    const { name } = job;
    const attempt = asked ?? job.attempt;

    if (!follow) {
      const isWhole = await waitForOutput(this.context, repository, name, attempt, this.notice);
      const logged = { job: name, attempt, text: readOutput(replica, name, attempt) };
      if (isWhole) return logged;
      const missing = 'not all of its output is here; its worker has yet to send the rest';
      return new ResultWithExitCode(logged, EXIT.unreachable, missing);
    }
    let [shown, told] = [attempt, ''];
    await watchJob(this.context, repository, name, this.notice, async (found) => {
      for (; ; [shown, told] = [shown + 1, '']) {
        const text = readOutput(replica, name, shown);
        if (text !== told) {
          await this.print({ job: name, attempt: shown, text: afterCommonPrefix(told, text) });
        }
        told = text;
        if (shown >= (asked ?? found.job.attempt)) break;
      }
      // The job's result can arrive before the end of its output.
      return (
        (isFinished(found.job) || shown < found.job.attempt) &&
        !isOutputIncomplete(replica, found, shown)
      );
    });
  }

  protected render({ text }: LogsResult, out: TextOutput): void {
    // Programs on Windows end their lines with CR LF, and `block` would show each CR as an escape.
    if (text !== '') out.block(text.replaceAll('\r\n', '\n'));
  }
}
