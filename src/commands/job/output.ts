/** Writes the outputs of one job into a folder. */
import { readdirSync, statSync } from 'node:fs';
import { Flags, WnCommand, WnError, type TextOutput } from '../../cli/command.js';
import { countWithNoun } from '../../app/results/counted.js';
import { warnEvenIfQuiet } from '../../app/workspace/context.js';
import { partlyIf, type Outcome } from '../../app/workspace/outcome.js';
import { jobArgs } from '../../cli/options/jobControlCommand.js';
import { orNull } from '../../core/errors.js';
import { corrected, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { firstFew } from '../../core/text/firstFew.js';
import { fetchBlobs } from '../../app/remotes/oldVersions.js';
import {
  listOutput,
  packsForOutput,
  writeOutput,
  type JobOutput,
} from '../../jobs/builds/fetchOutput.js';
import { leftFieldOf } from '../../jobs/builds/outputRecord.js';
import { fetchJobResults } from '../../jobs/client/fetchResults.js';
import { findJobOrThrow, findRunnableOrThrow } from '../../jobs/client/findByName.js';
import type { LoadedJob } from '../../jobs/client/load.js';
import { hasOutputs } from '../../jobs/client/predecessors.js';
import { waitForArrival } from '../../jobs/client/wait.js';
import { isFinished } from '../../jobs/model/job.js';
import { JOB_FAILED_OUTPUT_BYTES_MAX } from '../../jobs/model/limits.js';
import { realPathOrNull, resolveTyped } from '../../node/disk/nativePaths.js';
import type { Replica } from '../../repo/replica.js';
import type { Repository } from '../../app/workspace/repository.js';

interface WrittenOutput extends Pick<JobOutput, 'omitted'> {
  readonly job: string;
  readonly attempt: number;
  readonly paths: readonly string[];
  readonly purged?: number;
}

const NOTHING_WRITTEN = 'nothing was written';

export default class JobOutputCommand extends WnCommand<typeof JobOutputCommand, WrittenOutput> {
  static override readonly summary = 'Write the output files of a job into a folder';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'Writes exactly what the job’s command has left at its --output paths, whatever was built since. ' +
    'The paths keep their place below the folder, so the output dist becomes DIR/dist. Release from ' +
    'there, because the workspace’s own folder has the newest build of any pipeline, and no ignored output.\n\n' +
    'For a job that has failed, wn exits with 1, unless you add --failed. A failed job keeps up to ' +
    `${JOB_FAILED_OUTPUT_BYTES_MAX / 2 ** 20} MiB of changed files, and none that is ignored, looks like a secret, or exceeds ` +
    'its rights. If it has left such a file, or a purge has erased one of a job’s files, wn writes the others, and exits with 3.\n\n' +
    'wn first asks the consensus group for the job’s newest result. Offline, it warns, and takes the result that this copy knows.';
  static override readonly args = jobArgs;
  static override readonly flags = {
    to: Flags.string({ helpValue: 'DIR', description: 'A folder that is new or empty.' }),
    failed: Flags.boolean({ description: 'Also take the files of a job that has failed.' }),
  };
  static override readonly examples = [
    'wn job output build-42 --to ../release',
    'wn job output test-42 --failed --to ../report',
  ];
  static override readonly reports = true;
  static override readonly result = '{job, attempt, paths, omitted?: [{path, why}], purged?}';

  protected async execute(): Promise<Outcome<WrittenOutput>> {
    const folder = this.emptyFolder();
    const repository = await this.flushedRepository();
    const { replica } = repository;
    const failure = await fetchJobResults(this.context, repository);
    if (failure !== null) {
      const warning = `warning: the job may have a newer result than this copy knows: ${failure.message}`;
      await warnEvenIfQuiet(this.context, warning);
    }
    const meant = findRunnableOrThrow(replica, this.args.job);
    await this.waitForRecords(repository, meant);
    const found = this.checkedJob(replica, meant);
    const { name, attempt } = found.job;
    const output = listOutput(replica, found);
    const paths = await writeOutput(this.context, repository, output, folder);
    const { omitted = [], purged } = output;
    const result = { job: name, attempt, paths };
    if (purged > 0) {
      const message = `a purge has erased ${countWithNoun(purged, 'file')} of ${name}`;
      return partlyIf({ ...result, purged, ...(omitted.length > 0 && { omitted }) }, message);
    }
    if (omitted.length === 0) return result;
    const names = firstFew(omitted.map(({ path, why }) => `${path} (${why})`));
    return partlyIf({ ...result, omitted }, `${name} didn’t keep ${names}`);
  }

  /** A job's result can arrive before the commit of its files, and that commit before its blob. */
  private async waitForRecords(repository: Repository, meant: LoadedJob): Promise<void> {
    const { replica } = repository;
    const missingPacks = () => {
      const found = this.checkedJob(replica, meant);
      const packs = orNull(() => packsForOutput(replica, found), 'not_found');
      return packs && packs.filter((blob) => !replica.view.holdsBlob(blob));
    };
    const waitUntil = (isHere: () => boolean): Promise<boolean> =>
      waitForArrival(this.context, repository, meant, this.notice, isHere);
    for (;;) {
      let blobs = missingPacks();
      if (blobs === null) await waitUntil(() => (blobs = missingPacks()) !== null);
      if (blobs === null || blobs.length === 0) return;
      const wanted = blobs;
      await fetchBlobs(this.context, repository, wanted);
      if (!(await waitUntil(() => wanted.every((blob) => replica.view.holdsBlob(blob))))) return;
    }
  }

  private emptyFolder(): string {
    const { to } = this.flags;
    if (to === undefined || to === '') {
      throw new WnError('usage', 'the folder for the files is missing', {
        hint: say`such as: ${corrected('job output', { flags: { to: '../out' } })}`,
      });
    }
    const folder = resolveTyped(this.context.cwd, to);
    const isFree =
      realPathOrNull(folder) === null ||
      (statSync(folder).isDirectory() && readdirSync(folder).length === 0);
    if (isFree) return folder;
    throw new WnError('exists', `${to} isn’t an empty folder`, {
      safe: NOTHING_WRITTEN,
      hint: 'name a new folder, so that no older file gets among the job’s files',
    });
  }

  private checkedJob(replica: Replica, meant: LoadedJob): LoadedJob {
    const found = findJobOrThrow(replica, meant);
    const { name, state } = found.job;
    const refuse = (message: string, hint: UserText): never => {
      throw new WnError('failed', message, { safe: NOTHING_WRITTEN, hint });
    };
    const show = say`see ${wn('job show', [name])}`;
    if (!hasOutputs(found))
      refuse(`${name} has no --output`, say`to see what it has printed: ${wn('job logs', [name])}`);
    if (found.refusal !== null)
      refuse(`the result of ${name} doesn’t count: ${found.refusal}`, show);
    if (!isFinished(found.job))
      refuse(
        `${name} hasn’t ended, as far as this copy knows`,
        say`to wait for it: ${wn('job wait', [name])}`,
      );
    const isRecorded = leftFieldOf(replica, found) !== null;
    if (!isRecorded && state === 'succeeded')
      refuse(
        `the worker of ${name} is too old to record its outputs`,
        say`update wn there, then run: ${wn('job retry', [name], { wait: true })}`,
      );
    if (!isRecorded) refuse(`${name} has ended (${state}) without outputs`, show);
    if (state !== 'succeeded' && !this.flags.failed)
      refuse(
        `${name} hasn’t succeeded`,
        say`to get what it has left anyway: ${corrected('job output', { flags: { failed: true } })}`,
      );
    return found;
  }

  protected render({ job, paths }: WrittenOutput, out: TextOutput): void {
    out.line`wrote ${countWithNoun(paths.length, 'file')} of ${job} to ${this.flags.to ?? ''}`;
  }
}
