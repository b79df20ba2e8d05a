/** Shows a job's command and progress. */
import { WnCommand, type TextOutput } from '../../cli/command.js';
import { printTextsIn } from '../../core/phrase.js';
import { jobDetails, type JobDetails } from '../../jobs/details/jobDetails.js';
import { renderJobSteps } from '../../cli/render/steps.js';
import { jobArgs } from '../../cli/options/jobControlCommand.js';
import { ownJobOrName } from '../../jobs/client/findByName.js';

export default class JobShow extends WnCommand<typeof JobShow, JobDetails> {
  static override readonly summary = 'Show a job’s state and result';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Shows what this copy knows; run wn sync for the latest state. The worker is the one that ' +
    'started the last attempt. The fields exit, reason and finished describe the last attempt ' +
    'that ended. It also names each worker that was lost while it ran the job.\n\n' +
    'It names all that the job waits for. If the job can’t go on, for example because a job in its ' +
    '--after was deleted, it says why. For a trigger, it says what its next run waits for.\n\n' +
    'For a script, it also shows each step of the last attempt with its result, and how long it took.';
  static override readonly args = jobArgs;
  static override readonly examples = ['wn job show backup --json'];
  static override readonly result =
    '{job, path, state, waits?, waitsFor, warning?, attempt, command, queue, priority, at?, outputPaths?, on?, daily?, trustsWriters?, lastRun?, env, after, parent?, timeout?, retries, by, byName, ' +
    'worker?, lostWorkers?: [{worker, attempt}], started?, finished?, exit?, reason?, result?, question?, input?, claim?, ' +
    'steps?: [{step, call, args, started, ms?, result?, error?}], outputs: [{attempt, path}]}';

  protected async execute(): Promise<JobDetails> {
    const group = await this.group();
    const ref = ownJobOrName(group.repository.replica, this.args.job);
    return jobDetails(group, ref, this.context.clock.wallMs());
  }

  protected render(
    {
      job,
      state,
      outputs,
      steps = [],
      waits: _summary,
      waitsFor,
      lostWorkers = [],
      ...rest
    }: JobDetails,
    out: TextOutput,
  ): void {
    const { style } = out;
    out.line`${style.bold(job)}: ${state}`;
    const rows = [
      ...waitsFor.map((wait) => [rest.on ? 'next' : 'waits', out.printed(wait)] as const),
      ...Object.entries(printTextsIn(rest, out.invocation)).filter(([, value]) => !isEmpty(value)),
      ...lostWorkers.map(
        ({ worker, attempt }) => ['lost', `the worker ${worker}, in attempt ${attempt}`] as const,
      ),
    ];
    out.table(rows.map(([key, value]) => [style.dim(key), text(value)]));
    renderJobSteps(steps, out);
    for (const { path } of outputs) out.line`${style.dim('output')} ${path}`;
  }
}

function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && value !== null && Object.keys(value).length === 0;
}

function text(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value);
}
