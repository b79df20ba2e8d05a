/**
 * Remembers why the last scheduled run failed, since nobody may read its output. The record is in the
 * device's folder, because the failure may be that the copy can't be opened or written.
 */
import { statSync } from 'node:fs';
import { rethrowIfBug, tryOr, WnError } from '../../core/errors.js';
import { openDiskStorage } from '../../node/disk/storage.js';
import { deviceHomeFolder } from '../../node/home.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { repairOf } from '../findings/finding.js';
import { timeAgoText } from '../results/counted.js';
import type { Context } from '../workspace/context.js';
import type { ScheduleObstacle } from './plan.js';
import type { ScheduleWithCommand } from './schedule.js';

export interface RunFailure {
  readonly message: string;
  readonly hint?: string | undefined;
  /** Present if the run has failed only at this remote. */
  readonly remote?: string;
}

interface RunRecord {
  readonly failure?: RunFailure & { readonly atMs: number };
  /** Present from the start of a run until its end. */
  readonly startedMs?: number;
}

const CRASH: RunFailure = { message: 'it crashed or was killed' };

/** Call this with the schedule's lock, so that a run without an end is known to be dead. */
export async function noteRunStart(context: Context, id: string): Promise<void> {
  const { failure: last, startedMs } = await readRecord(context, id);
  const failure = startedMs === undefined ? last : { ...CRASH, atMs: startedMs };
  await writeRecord(context, id, {
    ...(failure && { failure }),
    startedMs: context.clock.wallMs(),
  });
}

export async function noteRunEnd(
  context: Context,
  id: string,
  failure: RunFailure | null,
): Promise<void> {
  await writeRecord(
    context,
    id,
    failure && { failure: { ...failure, atMs: context.clock.wallMs() } },
  );
}

/** Null if the last run has worked, or if the schedule was made again since. */
export async function lastRunFailure(
  context: Context,
  { id, variables }: ScheduleWithCommand,
): Promise<(ScheduleObstacle & Pick<RunFailure, 'remote'>) | null> {
  const { failure } = await readRecord(context, id);
  const installedMs = variables ? tryOr(0, () => statSync(variables.file).mtimeMs) : 0;
  if (failure === undefined || failure.atMs < installedMs) return null;
  const { atMs, message, remote } = failure;
  const when = timeAgoText(context.clock.wallMs() - atMs);
  return {
    message: `the last scheduled sync failed ${when}: ${remote ? `${remote}: ` : ''}${message}`,
    repair: repairOf(failure, 'wn doctor'),
    ...(remote !== undefined && { remote }),
  };
}

function pathOf(id: string): string {
  return `reported/run-${id}.json`;
}

async function readRecord({ env }: Context, id: string): Promise<RunRecord> {
  const storage = openDiskStorage(deviceHomeFolder(env));
  const record = await readJsonCache<RunRecord>(storage, pathOf(id)).catch(rethrowIfBug);
  return record instanceof WnError ? {} : (record ?? {});
}

/** A full disk in the device's folder must not keep the run from syncing. */
async function writeRecord({ env }: Context, id: string, record: RunRecord | null): Promise<void> {
  const [storage, path] = [openDiskStorage(deviceHomeFolder(env)), pathOf(id)];
  await (record ? writeJsonCache(storage, path, record) : storage.remove(path)).catch(rethrowIfBug);
}
