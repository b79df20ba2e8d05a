/** Remembers why the last scheduled run failed, since nobody may read its output. */
import { statSync } from 'node:fs';
import { orNull, tryOr } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { openDiskStorage } from '../../node/disk/storage.js';
import { repairOf } from '../findings/finding.js';
import { timeAgoText } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import type { RepositoryLocation } from '../workspace/location.js';
import { scheduleId, type ScheduleObstacle } from './plan.js';
import { betweenRuns } from './runLock.js';
import { RunRecord } from './runRecords.js';

export interface RunFailure {
  readonly message: string;
  readonly hint?: string | undefined;
  /** Present if the run has failed only at this remote. */
  readonly remote?: string;
}

interface LastRun {
  readonly failure?: RunFailure & { readonly atMs: number };
  /** Present from the start of a run until its end. */
  readonly startedMs?: number;
}

const CRASH: RunFailure = { message: 'it crashed or was killed' };
const NO_ROOM: RunFailure = {
  message: 'the disk had no room for the reason',
  hint: 'free some space; the next run tries again',
};

/** Call this with the schedule's lock, so that a run without an end is known to be dead. */
export async function noteRunStart(context: Context, location: RepositoryLocation): Promise<void> {
  const record = recordOf(context, location);
  const failure = failureAfterEnd(await readLastRun(record));
  await record.write({ ...(failure && { failure }), startedMs: context.clock.wallMs() });
}

/** Call this before the schedule's lock is released. */
export async function noteRunEnd(
  context: Context,
  location: RepositoryLocation,
  failure: RunFailure | null,
): Promise<void> {
  const record = recordOf(context, location);
  if (failure === null) return record.clear();
  const isWritten = await record.write({ failure: { ...failure, atMs: context.clock.wallMs() } });
  if (!isWritten) await record.writeEmptyFile();
}

/** Null if the last run has worked, or if `variablesFile` shows that the schedule is newer. */
export async function lastRunFailure(
  context: Context,
  location: RepositoryLocation,
  variablesFile: string | undefined,
): Promise<(ScheduleObstacle & Pick<RunFailure, 'remote'>) | null> {
  const record = recordOf(context, location);
  const last = await readLastRun(record);
  const storage = last.startedMs !== undefined && orNull(() => openDiskStorage(location.data));
  const ended = storage && (await betweenRuns(storage, () => readLastRun(record)));
  const failure = ended ? failureAfterEnd(ended) : last.failure;
  const installedMs = variablesFile ? tryOr(0, () => statSync(variablesFile).mtimeMs) : 0;
  if (failure === undefined || failure.atMs < installedMs) return null;
  const { atMs, message, remote } = failure;
  const when = timeAgoText(context.clock.wallMs() - atMs);
  return {
    message: `the last scheduled sync failed ${when}: ${remote ? `${remote}: ` : ''}${message}`,
    repair: repairOf(failure, wn('doctor')),
    ...(remote !== undefined && { remote }),
  };
}

export function forgetLastRun(context: Context, location: RepositoryLocation): Promise<void> {
  return recordOf(context, location).clear();
}

/** For a run whose process has ended. */
function failureAfterEnd({ failure, startedMs }: LastRun): LastRun['failure'] {
  return startedMs === undefined ? failure : { ...CRASH, atMs: startedMs };
}

/** The id keeps a copy of the whole folder from inheriting the record. */
function recordOf({ env }: Context, location: RepositoryLocation): RunRecord<LastRun> {
  return new RunRecord(env, location, `run-${scheduleId(location)}`);
}

async function readLastRun(record: RunRecord<LastRun>): Promise<LastRun> {
  const found = await record.read();
  if (found === null) return {};
  return found.value ?? { failure: { ...NO_ROOM, atMs: found.writtenMs } };
}
