/** Approves the commits of writers for a trigger. */
import type { ConsensusClient } from '../../app/group/client.js';
import { sendStrongRequest } from '../../app/group/send.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { withoutHalfChanges } from '../../repo/history/api.js';
import { momentWithAll, type Moment } from '../../repo/past/api.js';
import { describeMoment } from '../../repo/tags/api.js';
import { findJobOrThrow, type JobRef } from '../client/findByName.js';
import { entryAuthorHadExecuteRight } from '../client/load.js';
import { encodeStoredState } from '../client/storedState.js';
import { checkExecuteRight } from '../client/submit.js';
import { toStrongWrites } from '../client/transitions.js';
import { APPROVED_FIELD, approvedState, expectSameProgress } from './progress.js';
import { isTrigger, type LoadedTrigger } from '../client/triggerFile.js';

const TRIES_MAX = 5;

/** Approves all that these moments have, and no commit that has arrived since. Throws `usage` or `denied`. */
export async function approveStates(
  group: ConsensusClient,
  ref: JobRef,
  moments: readonly Moment[],
  timeoutMs: number,
): Promise<LoadedTrigger> {
  const { replica } = group.repository;
  const safe = 'nothing was changed';
  checkExecuteRight(replica);
  for (let tries = 1; ; tries++) {
    await group.refresh(timeoutMs);
    const found = findJobOrThrow(replica, ref);
    const { node, path, job } = found;
    if (!isTrigger(found)) {
      const hint = say`to see the triggers: ${wn('status')}`;
      throw new WnError('usage', `${job.name} is no trigger, so it needs no approval`, {
        safe,
        hint,
      });
    }
    if (
      !entryAuthorHadExecuteRight(replica, node, { author: replica.device, timeMs: found.readMs })
    ) {
      const hint = 'ask a member whose right covers that folder';
      throw new WnError('denied', `this device lacks the right execute for ${path}`, {
        safe,
        hint,
      });
    }
    const all = momentWithAll(replica, [approvedState(replica, found).moment, ...moments]);
    const frontier = withoutHalfChanges(replica.history, all.frontier);
    const state = encodeStoredState(describeMoment(replica, { ...all, frontier }));
    const actions = toStrongWrites(node, { [APPROVED_FIELD]: state });
    try {
      await sendStrongRequest(
        group,
        { actions, expects: expectSameProgress(replica, found), about: path },
        timeoutMs,
      );
      await group.updateFiles();
      return found;
    } catch (error) {
      if (rethrowIfBug(error).code !== 'conflict' || tries === TRIES_MAX) throw error;
    }
  }
}
