/** Waits for a job as `wn job submit --wait` does, and shows what the job prints. */
import { notice, warnEvenIfQuiet } from '../../app/workspace/context.js';
import { forbidRepeating } from '../../app/workspace/repeatAction.js';
import type { Repository } from '../../app/workspace/repository.js';
import { EXIT } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { findJobOrThrow } from '../../jobs/client/findByName.js';
import type { LoadedJob } from '../../jobs/client/load.js';
import { OutputFollower, readOutput } from '../../jobs/client/logs.js';
import { waitForJob, type JobExitStatus, type JobWaitOptions } from '../../jobs/client/wait.js';
import type { CommandContext } from '../context.js';
import { TextOutput } from '../output.js';
import { lastLines, renderJobOutput } from './jobOutput.js';

/**
 * Shows the output as it comes: on stderr, unless stdout is a terminal. With `--quiet`, `--json` or
 * `--get`, only a failure shows output. `isValueAsked`: the line has `--get`.
 */
export async function waitAndShowOutput(
  context: CommandContext,
  repository: Repository,
  watched: LoadedJob,
  isValueAsked: boolean,
): Promise<JobExitStatus> {
  const { replica } = repository;
  const { stdout, json, quiet, inBatch } = context;
  const isLive = !json && !quiet && !inBatch && !isValueAsked;
  const warn = (text: UserText): Promise<void> => notice(context, text);
  let { job } = findJobOrThrow(replica, watched);
  // The last attempt of a job that is queued again has ended, and isn't what the user waits for.
  const follower = new OutputFollower(replica, job.attempt + (job.state === 'queued' ? 1 : 0));
  let shownAttempt = 1;
  const onChange: JobWaitOptions['onChange'] = async (found) => {
    job = found.job;
    for (const { attempt, text } of isLive ? follower.newPieces(found) : []) {
      forbidRepeating(context);
      if (attempt > shownAttempt) await warn(`${job.name}: attempt ${attempt}`);
      shownAttempt = attempt;
      await (stdout.isTty ? stdout : context.stderr).write(escaped(text));
    }
  };
  const { command } = context.shared;
  if (command !== undefined)
    command.hintIfInterrupted = say`${job.name} goes on; to stop it: ${wn('job cancel', [job.name])}`;
  const status = await waitForJob(context, repository, watched, warn, { onChange });
  // A batch, and `--json` with `--quiet`, print nothing but JSON, even if stderr is joined to it.
  const isOnlyJson = inBatch || (json && quiet);
  if (!isLive && !isOnlyJson && status.exit !== EXIT.done)
    await showLastLines(context, job.name, readOutput(replica, job, job.attempt));
  return status;
}

async function showLastLines(context: CommandContext, name: string, output: string): Promise<void> {
  if (output === '') return;
  const last = lastLines(output);
  await warnEvenIfQuiet(
    context,
    last === output
      ? `${name} printed:`
      : say`the last lines that ${name} printed; for all: ${wn('job logs', [name])}`,
  );
  await context.stderr.write(escaped(last));
}

function escaped(text: string): string | Uint8Array {
  const out = new TextOutput();
  renderJobOutput(text, out);
  return out.content();
}
