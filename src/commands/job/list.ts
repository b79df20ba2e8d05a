/** Lists jobs. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import {
  jobTimes,
  listJobs,
  stateText,
  type JobStatus,
  type JobTimes,
} from '../../jobs/client/control.js';
import { pageOf, type Page } from '../../app/results/paging.js';
import { JOB_STATES } from '../../jobs/model/job.js';
import { renderJobList } from '../../cli/render/jobList.js';
import { pageFlags, pageOptions, renderNextPageHint } from '../../cli/render/pages.js';
import { triggerStatuses, type TriggerStatus } from '../../jobs/triggers/status.js';

const BLOCKED: Partial<Record<TriggerStatus['state'], string>> = {
  unapproved: 'for an approval',
  conflict: 'for a conflict to be resolved',
};

export default class JobList extends WnCommand<typeof JobList, Page<JobStatus>> {
  static override readonly summary = 'List jobs, newest first';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Shows the jobs that this copy knows. Run wn sync to fetch those that others submitted. For a ' +
    'waiting job, the list says what it waits for, or why no worker will run it. Jobs are files, ' +
    'so wn list, wn log and wn watch work on them, too.\n\n' +
    'A terminal also shows when each job was submitted, how long its last attempt took or has ' +
    'taken so far, its queue and its worker.';
  static override readonly flags = {
    state: Flags.option({
      options: JOB_STATES,
      helpValue: 'STATE',
      description: `Only jobs in this state: ${JOB_STATES.join(', ')}.`,
    })(),
    ...pageFlags(),
  };
  static override readonly examples = ['wn job list --state failed'];
  static override readonly result =
    '{items: [{job, path, state, waits?, attempt, command, queue, priority}], total, next}';

  /** The rows for a terminal. */
  #detailed: readonly (JobStatus & JobTimes)[] | undefined;

  protected async execute(): Promise<Page<JobStatus>> {
    const { replica } = await this.repository();
    const { state } = this.flags;
    const { clock, stdout, json } = this.context;
    const nowMs = clock.wallMs();
    const triggers = new Map(
      (await triggerStatuses(replica)).map((one) => [one.trigger, one.state]),
    );
    const all = listJobs(replica, nowMs).map((job) => {
      const waits = BLOCKED[triggers.get(job.job) ?? 'idle'];
      return waits === undefined ? job : { ...job, waits };
    });
    const jobs = all.filter((job) => state === undefined || job.state === state);
    const places = new Map(all.map(({ job }, place) => [job, place]));
    const placeOf = (name: string): number => places.get(name) ?? -1;
    const compare = (a: string, b: string): number => placeOf(a) - placeOf(b);
    const isName = (value: unknown): value is string => typeof value === 'string';
    const paging = pageOptions(this.flags, this.context);
    const page = pageOf(jobs, ({ job }) => job, compare, isName, paging);
    if (stdout.isTty && !json)
      this.#detailed = page.items.map((item) => ({
        ...item,
        ...jobTimes(replica, item.job, nowMs),
      }));
    return page;
  }

  protected render(page: Page<JobStatus>, out: TextOutput): void {
    const { style } = out;
    if (page.items.length === 0) return out.line('no jobs');
    if (this.#detailed !== undefined) renderJobList(this.#detailed, out);
    else
      out.table(
        page.items.map(({ job, attempt, command, ...status }) => [
          style.bold(job),
          stateText(status),
          attempt === 0 ? '' : `attempt ${attempt}`,
          style.dim(command.join(' ')),
        ]),
      );
    renderNextPageHint(page, out);
  }
}
