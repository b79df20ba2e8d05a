/** Builds the field `run` of a new trigger. */
import type { Value } from '../../core/encoding/value.js';
import { WnError } from '../../core/errors.js';
import { TRIGGER_KEY } from '../../core/model/jobFiles.js';
import type { Replica } from '../../repo/replica.js';
import { describeMoment, type StoredMoment } from '../../repo/tags/api.js';
import { matchesPathFilter } from '../../tree/paths/names.js';
import { TIME_OF_DAY } from '../client/parseSpec.js';
import { encodeStoredState } from '../client/storedState.js';
import { givenSettings, type JobSpecValue, type JobSubmitFlags } from '../client/submit.js';
import { JOBS_FOLDER } from '../model/job.js';
import { localTimeZone } from './daily.js';
import { presentMoment } from './verdict.js';
import { findJob } from '../client/load.js';
import { isTrigger } from '../client/triggerFile.js';
import { approvedState } from './progress.js';

export interface TriggerOptions {
  readonly name: string | undefined;
  readonly paths: readonly string[];
  readonly output: readonly string[];
  readonly daily: string | undefined;
  readonly trustsWriters: boolean;
}

/** Call it before anything fetches commits, since it may approve the present state. Throws `usage`. */
export function triggerJobSpec(
  replica: Replica,
  command: readonly string[],
  { name, paths, output, daily, trustsWriters }: TriggerOptions,
  flags: JobSubmitFlags,
): JobSpecValue {
  const safe = 'nothing was submitted';
  if (daily !== undefined && !TIME_OF_DAY.test(daily))
    throw new WnError('usage', `not a time of day: ${daily}`, {
      safe,
      hint: 'write hours and minutes, as in --daily 03:00',
    });
  if ([...paths, ...output].some((path) => matchesPathFilter(path, [JOBS_FOLDER])))
    throw new WnError('usage', `a run’s folder doesn’t have ${JOBS_FOLDER}/`, {
      safe,
      hint: 'name other paths',
    });
  const optional: Record<string, Value | false> = {
    daily: daily ?? false,
    zone: daily !== undefined && localTimeZone(),
    trust: trustsWriters && 'writers',
    output: output.length > 0 && output,
  };
  return new Map<string, Value>([
    [TRIGGER_KEY, command],
    ['on', [...new Set(paths)]],
    ...Object.entries(optional).filter(([, value]) => value !== false),
    ...givenSettings(replica, flags),
    ['state', encodeStoredState(approvedAtStart(replica, name))],
  ]);
}

/** A new command for an old name must not approve the commits that have waited for the old one. */
function approvedAtStart(replica: Replica, name: string | undefined): StoredMoment {
  const former = name === undefined ? null : findJob(replica, name);
  const isGuarded = isTrigger(former) && !former.job.trigger.trustsWriters;
  return isGuarded
    ? approvedState(replica, former).stored
    : describeMoment(replica, presentMoment(replica));
}
