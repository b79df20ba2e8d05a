/** Answers a job's question. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { answerJob, type AnswerJobResult } from '../../jobs/client/control.js';
import { workCopyAfterClaimCheck } from '../../app/strong/commitLevel.js';
import { wn } from '../../core/hints/commandLine.js';
import { askingAboutSecrets } from '../../app/workspace/secretQuestions.js';
import { secretFlags } from '../../cli/options/commitCommand.js';
import { ownJobOrName } from '../../jobs/client/findByName.js';

export default class JobAnswer extends WnCommand<typeof JobAnswer, AnswerJobResult> {
  static override readonly summary = 'Answer a job’s question';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'A script can ask with job.ask, and waits for the answer. The question is in the job’s ' +
    'file. You can also write the answer there, into the field answer.\n\n' +
    'yes and no mean true and false to the script. It gets any other answer as text. If the worker ' +
    'is on another machine, the answer leaves with the next wn sync.';
  static override readonly args = {
    job: Args.string({ required: true, description: "The job's name, or the path of its file." }),
    answer: Args.string({ required: true, description: 'yes, no, or a text.' }),
  };
  static override readonly flags = secretFlags;
  static override readonly examples = ['wn job answer release yes'];
  static override readonly result = '{job, path, question, answer, waits?}';

  protected async execute(): Promise<AnswerJobResult> {
    const repository = await this.repository();
    const work = await workCopyAfterClaimCheck(this.context, repository, { token: undefined });
    return askingAboutSecrets(this.context, this.flags.force, (takesSecrets) =>
      answerJob(work, ownJobOrName(work.replica, this.args.job), this.args.answer, takesSecrets),
    );
  }

  protected render({ job, question, answer, waits }: AnswerJobResult, out: TextOutput): void {
    out.line`${out.style.bold(job)}: ${question} ${answer}`;
    if (waits !== undefined)
      out.line`workers refuse it for now: ${waits}; see: ${wn('job show', [job])}`;
  }
}
