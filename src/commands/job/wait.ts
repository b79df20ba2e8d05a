/** Waits until jobs have ended. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import type { Repository } from '../../app/workspace/repository.js';
import { waitAndShowOutput } from '../../cli/render/jobWait.js';
import { EXIT, hasCode } from '../../core/errors.js';
import { joinTexts } from '../../core/phrase.js';
import { findClearedKey, type ClearedKey } from '../../jobs/client/clearedKeys.js';
import { fetchJobResults } from '../../jobs/client/fetchResults.js';
import { findJobOrThrow, shownJob, findRunnableOrThrow } from '../../jobs/client/findByName.js';
import { jobPath, type LoadedJob } from '../../jobs/client/load.js';
import { jobExitStatus, type JobExitStatus } from '../../jobs/client/wait.js';
import { isFinished, type Job, type JobState } from '../../jobs/model/job.js';

interface EndedJob {
  readonly job: string;
  readonly path: string;
  readonly state: JobState;
  readonly attempt: number;
}

interface EndedJobs {
  readonly items: readonly EndedJob[];
}

export default class JobWait extends WnCommand<typeof JobWait, EndedJobs> {
  static override readonly summary = 'Wait until jobs have ended';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Sends the jobs, and waits for each in turn, as wn job submit --wait does. It shows their output, ' +
    'and exits with the exit code of the first named job that hasn’t succeeded. If you interrupt wn, the jobs go on.\n\n' +
    'wn first asks the consensus group, because somebody may have retried a job. If this copy knows only an earlier ' +
    'result, and nobody answers, wn exits with 13.';
  static override readonly args = {
    jobs: Args.string({
      required: true,
      multiple: true,
      description: 'The jobs’ names, or the paths of their files.',
    }),
  };
  static override readonly examples = ['wn job wait test-linux test-mac'];
  static override readonly result = '{items: [{job, path, state, attempt}]}';

  protected async execute(): Promise<Outcome<EndedJobs>> {
    const repository = await this.repository();
    const { replica } = repository;
    const failure = await fetchJobResults(this.context, repository);
    // A mistyped name must not show only after the other jobs have run.
    const jobs = new Map<string, LoadedJob | ClearedKey>();
    for (const typed of [this.args.jobs].flat()) {
      const found = findClearedKey(replica, typed) ?? findRunnableOrThrow(replica, typed);
      if (failure !== null && isFinished('job' in found ? found.job : found)) throw failure;
      jobs.set('job' in found ? found.job.name : typed, found);
    }
    const [items, failures]: [EndedJob[], JobExitStatus[]] = [[], []];
    for (const [name, found] of jobs) {
      if (jobs.size > 1) await this.notice(jobPath(name));
      const { job, status } = await this.waitFor(repository, name, found);
      items.push({
        job: job.name,
        path: jobPath(job.name),
        state: job.state,
        attempt: job.attempt,
      });
      if (status.exit !== EXIT.done) failures.push(status);
    }
    const message = joinTexts(
      failures.map((each) => each.message),
      '; ',
    );
    return new ResultWithExitCode({ items }, failures[0]?.exit ?? EXIT.done, message, 'failed');
  }

  private async waitFor(
    repository: Repository,
    name: string,
    found: LoadedJob | ClearedKey,
  ): Promise<{ job: Pick<Job, 'name' | 'state' | 'attempt'>; status: JobExitStatus }> {
    const { replica } = repository;
    if (!('job' in found)) {
      const job = { ...found, name };
      return { job, status: jobExitStatus(job, found.exit, null) };
    }
    // The workers may have cleared it away during the wait for the others.
    const cleared = shownJob(replica, found.node) === null && findClearedKey(replica, name);
    if (cleared) return this.waitFor(repository, name, cleared);
    const isValueAsked = this.flags.get !== undefined;
    const status = await waitAndShowOutput(this.context, repository, found, isValueAsked).catch(
      statusOfStuckJob,
    );
    return { job: findJobOrThrow(replica, found).job, status };
  }

  protected render({ items }: EndedJobs, out: TextOutput): void {
    for (const { path, state } of items) out.line`${out.style.bold(path)}: ${state}`;
  }
}

/** A job that can't go on is one more failure, and must not hide the results of the others. */
function statusOfStuckJob(error: unknown): JobExitStatus {
  if (!hasCode(error, 'failed')) throw error;
  return { exit: EXIT.failed, message: error.message };
}
