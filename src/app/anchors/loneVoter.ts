/** A copy that decides alone has no address in the ledger, so others reach it only through a remote. */
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { showDevice } from '../../core/model/ids.js';
import type { ConsensusClient } from '../group/client.js';
import type { GroupStatusResult } from './groupStatus.js';

/** Asks such a voter the way that a strong commit does, before the status calls it unreachable. */
export async function withLoneVoterAsked<Status extends GroupStatusResult>(
  group: ConsensusClient,
  status: Status,
  timeoutMs: number,
): Promise<Status> {
  const [voter, ...others] = status.members;
  if (voter?.address !== '' || voter.state !== 'unreachable' || others.length > 0) return status;
  if (status.forked ?? status.needsRecovery) return status;
  const answer = await group.status(timeoutMs).catch(rethrowIfBug);
  if (answer instanceof WnError || answer.leader === null) return status;
  if (showDevice(answer.leader) !== voter.device) return status;
  return {
    ...status,
    leader: voter.device,
    commit: Math.max(status.commit, answer.commit),
    ...(answer.commit < status.commit && { leaderCommit: answer.commit }),
    members: [{ ...voter, state: 'leader' }],
  };
}
