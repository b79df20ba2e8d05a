/** `wn commit --drop`: forgets the stored requests that the group hasn't decided, instead of sending them. */
import { requestId } from '../../consensus/strong/request.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { ConsensusClient } from '../group/client.js';
import { pendingRequestPath, pendingRequests } from '../group/pendingRequests.js';
import { countWithNoun } from '../results/counted.js';

export interface DropResult {
  readonly dropped: number;
  /** False if the group couldn't say whether it has one of them. */
  readonly isConfirmed: boolean;
}

/** Throws `conflict`, and drops nothing, if the group has accepted one of them. */
export async function dropPendingRequests(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<DropResult> {
  const { storage } = group.repository.replica.ports;
  const all = await pendingRequests(storage);
  let [accepted, isConfirmed] = [0, true];
  for (const { signed } of all) {
    const answer = await group.answered(signed, timeoutMs).catch(rethrowIfBug);
    isConfirmed = !(answer instanceof WnError);
    if (answer instanceof WnError) break;
    if (answer?.outcome.outcome === 'accepted') accepted += 1;
  }
  if (accepted > 0) {
    throw new WnError('conflict', `the group has accepted ${countWithNoun(accepted, 'request')}`, {
      safe: 'nothing was dropped',
      hint: say`to finish: ${wn('commit', { resume: true })}`,
    });
  }
  for (const { signed } of all) await storage.remove(pendingRequestPath(requestId(signed.bytes)));
  return { dropped: all.length, isConfirmed };
}
