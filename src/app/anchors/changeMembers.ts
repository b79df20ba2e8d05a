/** Changes the members of a Raft group, and waits until the change is complete. */
import { STRONG_TICK_MS } from '../../consensus/limits.js';
import { isJoint, isMajorityOf } from '../../consensus/strong/configuration.js';
import type { Configuration, Member, MembershipChange } from '../../consensus/strong/types.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { sleep } from '../../core/retry.js';
import { fetchStatusFromMember } from '../group/callMember.js';
import type { ConsensusClient } from '../group/client.js';
import { sendStrongRequest } from '../group/send.js';

/** Resolves once the change is complete, including the end of the joint configuration. */
export async function configure(
  group: ConsensusClient,
  changes: readonly MembershipChange[],
  timeoutMs: number,
): Promise<Configuration> {
  const actions = [{ action: 'configure', changes } as const];
  await sendStrongRequest(group, { actions, about: 'the group' }, timeoutMs);
  return finishedConfiguration(group, timeoutMs);
}

/** Waits for the end of a joint configuration, during which the group takes no other change. */
export async function finishedConfiguration(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<Configuration> {
  const { clock } = group.repository.replica.ports;
  const untilMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const { configuration } = (await group.ledger()).state;
    if (!isJoint(configuration)) return configuration;
    if (clock.monotonicMs() > untilMs) throw changeUnfinished();
    await sleep(clock, STRONG_TICK_MS);
    await group.follow(timeoutMs);
  }
}

/** Resolves once a majority of these anchors has the entry `index`. */
export async function untilMajorityHas(
  group: ConsensusClient,
  anchors: readonly Pick<Member, 'device' | 'address'>[],
  index: number,
  timeoutMs: number,
): Promise<void> {
  const { context, repository } = group;
  const { clock } = repository.replica.ports;
  const untilMs = clock.monotonicMs() + timeoutMs;
  for (;;) {
    const asked = anchors.map((anchor) =>
      fetchStatusFromMember(context, repository.replica, anchor, timeoutMs),
    );
    if (isMajorityOf(await Promise.all(asked), (status) => (status?.commit ?? -1) >= index)) return;
    if (clock.monotonicMs() > untilMs) throw changeUnfinished();
    await sleep(clock, STRONG_TICK_MS);
    // A founder on another machine runs its voter only while it answers a call. So this keeps
    // calling, to make the founder send its entries to the anchors.
    await group.follow(timeoutMs).catch(rethrowIfBug);
  }
}

function changeUnfinished(): WnError {
  return new WnError('no_quorum', 'the group has not finished this change yet', {
    hint: 'the group finishes it once its members reach each other; to check, run the command again; if it never finishes, the anchor’s log says why',
  });
}
