/**
 * The fields that workers and approvers write into a trigger. Each counts only if its writer had the
 * right `execute`. Without one, the trigger goes back to what its owner has approved.
 */
import { hlcMs, stampTime } from '../../core/model/hlc.js';
import type { Expectation } from '../../consensus/strong/types.js';
import type { Moment } from '../../repo/past/api.js';
import type { Replica } from '../../repo/replica.js';
import { momentOfState, type StoredMoment } from '../../repo/tags/api.js';
import { parseDate } from '../../tree/fields/dates.js';
import { LAST_RUN_FIELD } from '../../tree/history/triggerRuns.js';
import { decidedField, trustedField } from '../client/load.js';
import { isCount } from '../client/parseSpec.js';
import { decodeStoredState } from '../client/storedState.js';
import { expectLastWrite, expectUnchanged } from '../client/transitions.js';
import { highestRunNumber, type LoadedTrigger } from '../client/triggerFile.js';
import { nextDailyMs } from './daily.js';

/** The state of the last run. */
export const SEEN_FIELD = 'seen';
/** The state up to which a member has approved the commits of writers. */
export const APPROVED_FIELD = 'approved';

export interface TriggerState {
  readonly stored: StoredMoment;
  readonly moment: Moment;
}

/** Null before the first run. Throws `not_found` while this copy lacks commits of it. */
export function seenState(replica: Replica, found: LoadedTrigger): TriggerState | null {
  const state = trustedField(replica, found.node, SEEN_FIELD);
  return typeof state === 'string' ? openState(replica, state, 'its last run') : null;
}

/** The newest state in which no commit waits. Only such a state gets a run. Throws like `seenState`. */
export function approvedState(replica: Replica, { node, job }: LoadedTrigger): TriggerState {
  const indexOf = (key: string): number => decidedField(replica, node, key)?.index ?? 0;
  const state = [SEEN_FIELD, APPROVED_FIELD]
    .sort((a, b) => indexOf(b) - indexOf(a))
    .map((key) => trustedField(replica, node, key))
    .find((value) => typeof value === 'string');
  return openState(replica, state ?? job.trigger.state, 'its approved state');
}

function openState(replica: Replica, state: string, what: string): TriggerState {
  const stored = decodeStoredState({ state });
  return { stored, moment: momentOfState(replica, stored, what) };
}

/** A number is never used twice, also not by a later trigger of the same name. */
export function lastUsedNumber(replica: Replica, { node, job }: LoadedTrigger): number {
  const number = trustedField(replica, node, LAST_RUN_FIELD);
  return isCount(number) ? number : highestRunNumber(replica, job.name);
}

/** The time of a daily trigger's next run. Days on which it was cancelled don't count. */
export function dailyDueMs(replica: Replica, { node, job }: LoadedTrigger): number {
  const due = trustedField(replica, node, 'due');
  const startedAt = decidedField(replica, node, 'state')?.at;
  const sinceMs = startedAt === undefined ? job.submittedMs : hlcMs(stampTime(startedAt));
  return (
    (typeof due === 'string' ? parseDate(due) : null) ?? nextDailyMs(job.trigger.daily!, sinceMs)
  );
}

/** The conditions that nobody has cancelled the trigger, approved a state or created a run. */
export function expectSameProgress(replica: Replica, found: LoadedTrigger): readonly Expectation[] {
  const { node } = found;
  const expectSame = (key: string): Expectation => {
    const field = decidedField(replica, node, key);
    return expectLastWrite(node, [key], field?.released === null ? field.index : null);
  };
  return [expectUnchanged(found), expectSame(SEEN_FIELD), expectSame(APPROVED_FIELD)];
}
