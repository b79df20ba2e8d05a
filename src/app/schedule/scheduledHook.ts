/** The hook `hooks.scheduled`, which gives a monitor the exit code of each scheduled run. */
import { join } from 'node:path';
import { EXIT, orNull, rethrowIfBug, WnError, type ExitCode } from '../../core/errors.js';
import { pathForShell } from '../../core/hints/commandLine.js';
import { readConfigIfValid } from '../../repo/config/api.js';
import { withoutUntrustedCommands } from '../../repo/trustedCommands.js';
import { warnEvenIfQuiet, withoutQuestions, type Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import { createDiskPorts } from '../workspace/repository.js';
import { hasHook, hookLogPath, runHook, type CopyWithHooks } from '../workspace/runHook.js';
import { scheduleId } from './plan.js';
import { RunRecord } from './runRecords.js';
import { scheduledLocation, type ScheduledRun } from './unattended.js';
import { scheduledContext } from './scheduledContext.js';

export interface EndedRun {
  /** Null if the command has ended before the run, or by a bug. */
  readonly run: ScheduledRun | null;
  readonly exit: ExitCode;
  readonly variablesFile: string | null;
  /** True if cron mails the output, so that a lasting failure is printed only once. */
  readonly isMailed: boolean;
}

/** Only warns if the hook fails. */
export async function runScheduledHook(given: Context, ended: EndedRun): Promise<void> {
  const { run, exit, variablesFile, isMailed } = ended;
  if (exit === EXIT.done && !hasSynced(run)) return;
  const context = orNull(() => scheduledContext(given, variablesFile)) ?? given;
  const location = scheduledLocation(context, variablesFile);
  const copy = location && orNull(() => readCopy(context, location));
  if (!copy || !hasHook(copy, 'scheduled')) return;
  const failure = await runHook(withoutQuestions(context), copy, 'scheduled', {
    folder: location.root,
    paths: [],
    isPublishing: false,
    variables: { WN_EXIT: String(exit) },
  }).catch(rethrowIfBug);
  // Ctrl-C or a shutdown has ended the run.
  if (failure instanceof WnError) return;
  const mailed = new RunRecord<{ isMailed?: true }>(
    context.env,
    location,
    `hook-${scheduleId(location)}`,
  );
  if (failure === null) return mailed.clear();
  if (isMailed && (await mailed.read())?.value?.isMailed) return;
  const log = pathForShell(join(location.data, hookLogPath('scheduled')));
  const output = failure.output === '' ? '' : `; its output is in ${log}`;
  await warnEvenIfQuiet(
    context,
    `wn: hooks.scheduled failed: ${failure.why}; this doesn’t affect the sync${output}`,
  );
  if (isMailed) await mailed.write({ isMailed: true });
}

/** A run that was skipped, or that `--tolerate` has excused, exits with 0, too. */
function hasSynced(run: ScheduledRun | null): boolean {
  const ending = run?.ending;
  if (!ending || ending instanceof WnError || ending instanceof ResultWithExitCode) return false;
  if ('skipped' in ending || ending.gaps?.length) return false;
  return ending.remotes.every(({ toleratedMs }) => toleratedMs === undefined);
}

/** Reads only the settings, because the run may have failed to open the repository. */
function readCopy(context: Context, location: RepositoryLocation): CopyWithHooks | null {
  const ports = createDiskPorts(context, location);
  const config = readConfigIfValid(ports.storage);
  return (
    config && { location, replica: { ports, config: withoutUntrustedCommands(config, ports) } }
  );
}
