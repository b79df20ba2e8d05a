/** Waits for a job as `wn job submit --wait` does, and shows what the job prints. */
import { notice, warnEvenIfQuiet } from '../../app/workspace/context.js';
import { forbidRepeating } from '../../app/workspace/repeatAction.js';
import type { Repository } from '../../app/workspace/repository.js';
import { EXIT } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { findJobOrThrow } from '../../jobs/client/findByName.js';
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
  name: string,
  isValueAsked: boolean,
): Promise<JobExitStatus> {
  const { replica } = repository;
  const { stdout, json, quiet, inBatch } = context;
  const isLive = !json && !quiet && !inBatch && !isValueAsked;
  const warn = (text: UserText): Promise<void> => notice(context, text);
  const lastAttempt = (): number => findJobOrThrow(replica, name).job.attempt;
  // The last attempt of a job that is queued again has ended, and isn't what the user waits for.
  const isQueued = findJobOrThrow(replica, name).job.state === 'queued';
  const follower = new OutputFollower(replica, lastAttempt() + (isQueued ? 1 : 0));
  let shownAttempt = 1;
  const onChange: JobWaitOptions['onChange'] = async (found) => {
    for (const { attempt, text } of isLive ? follower.newPieces(found) : []) {
      forbidRepeating(context);
      if (attempt > shownAttempt) await warn(`${name}: attempt ${attempt}`);
      shownAttempt = attempt;
      await (stdout.isTty ? stdout : context.stderr).write(escaped(text));
    }
  };
  const status = await waitForJob(context, repository, name, warn, { onChange });
  // A batch, and `--json` with `--quiet`, print nothing but JSON, even if stderr is joined to it.
  const isOnlyJson = inBatch || (json && quiet);
  if (!isLive && !isOnlyJson && status.exit !== EXIT.done)
    await showLastLines(context, name, readOutput(replica, name, lastAttempt()));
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
