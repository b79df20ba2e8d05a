/** `wn anchors status --check`: the findings of `wn doctor` that an operator of anchors must act on. */
import { rethrowIfBug } from '../../core/errors.js';
import { showDevice } from '../../core/model/ids.js';
import type { GroupStatusResult } from '../anchors/groupStatus.js';
import type { CopyFinding } from '../findings/finding.js';
import { anchorTicketFindings, runnerTicketFindings } from '../findings/ticketFindings.js';
import { readVoidStatus, voidFindings } from '../findings/voidFindings.js';
import { ConsensusClient } from '../group/client.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { probeRemote } from '../remotes/probe.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { fromList, type Finding } from './finding.js';
import { statusAfterElection, voterFindings } from './quorumCheck.js';

type Fault = Exclude<Finding, { readonly level: 'ok' }>;

export interface GroupCheckResult extends GroupStatusResult {
  /** Only with `--check`. Each one makes the command fail. */
  readonly findings?: readonly Fault[];
}

export async function checkGroup(
  context: Context,
  here: Repository,
  timeoutMs: number,
): Promise<Required<Pick<GroupCheckResult, 'findings'>> & GroupStatusResult> {
  const { replica } = here;
  const status = await statusAfterElection(context, here, timeoutMs);
  // The newest decisions show which tickets the jobs use.
  if (status.leader !== null && status.commit > replica.strong.index) {
    const client = new ConsensusClient(context, here);
    await client.refresh(timeoutMs).catch(rethrowIfBug);
    await client.updateFiles().catch(rethrowIfBug);
  }
  // Other copies tell of void decisions in commits.
  if (status.leader !== null && replica.strong.successions.length > 0) {
    const client = new ConsensusClient(context, here);
    await client.fetchCommits(() => false, timeoutMs).catch(rethrowIfBug);
    await client.updateFiles().catch(rethrowIfBug);
  }
  const listed = [
    ...voidFindings(await readVoidStatus(replica)),
    ...(await expiredRemotes(context, here, status, timeoutMs)),
    ...(await runnerTicketFindings(replica)),
  ];
  const all = [
    ...(await voterFindings(context, here, status, [], timeoutMs)),
    ...listed.map(fromList),
  ];
  // An anchor that only lags has a warning without a kind.
  const findings = all.filter(
    (each): each is Fault =>
      each.level === 'problem' || (each.level === 'warning' && each.kind !== undefined),
  );
  return { ...status, findings };
}

/** Leaves out the members, whose findings have the repair for a right that has ended. */
async function expiredRemotes(
  context: Context,
  here: Repository,
  { members }: GroupStatusResult,
  timeoutMs: number,
): Promise<readonly CopyFinding[]> {
  const { replica, location } = here;
  const found = replica.config.remotes.map(async (remote) => {
    const device = endpointOrNull(remote, location.root)?.device;
    if (device == null || members.some((each) => each.device === showDevice(device))) return [];
    const expired = anchorTicketFindings(replica, device, remote.name);
    if (expired.length === 0) return [];
    // No commit has an anchor's renewed ticket. The anchor shows it when it is called.
    return (await probeRemote(context, here, remote, timeoutMs)).error === null ? [] : expired;
  });
  return (await Promise.all(found)).flat();
}
