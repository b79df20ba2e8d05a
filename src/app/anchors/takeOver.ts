/**
 * Makes this repository the only voter in place of anchors. It joins their group as a learner, and
 * one more change promotes it and removes all others. Raft orders both changes, so no decision is lost.
 */
import { membersOf } from '../../consensus/strong/configuration.js';
import type { MembershipChange } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { readOrMakeSeat } from '../../repo/seat.js';
import type { ConsensusClient } from '../group/client.js';
import { ownGroupMember, ownMemberIfAlone } from '../group/membership.js';
import { capsToVote } from '../group/requests/rights.js';
import { noteDecided } from '../group/rollback.js';
import { configure, finishedConfiguration } from './changeMembers.js';

/**
 * Throws `conflict`, `denied` or `no_quorum`. After a failure, a second call continues where the
 * first one stopped.
 */
export async function takeOverFromAnchors(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<void> {
  const { replica } = group.repository;
  if ((await ownMemberIfAlone(replica, await group.ledger())) !== null) return;
  await checkNoOtherRepositoryVotes(group);
  const known = await group.whileVoting(async () => {
    await group.refresh(timeoutMs);
    return finishedConfiguration(group, timeoutMs);
  });
  const id = (await ownGroupMember(replica, known))?.id ?? (await joinAsLearner(group, timeoutMs));
  await group.whileVoting(async () => {
    // Shows that this voter reaches the leader, before the group comes to depend on its vote.
    await group.refresh(timeoutMs);
    const configuration = await finishedConfiguration(group, timeoutMs);
    const changes = membersOf(configuration)
      .filter((member) => member.id !== id)
      .map((member): MembershipChange => ({ change: 'remove', id: member.id }));
    if (configuration.learners.some((member) => member.id === id))
      changes.push({ change: 'promote', id });
    if (changes.length > 0) await configure(group, changes, timeoutMs);
  });
  noteDecided(replica, await group.ledger());
}

/** Returns this repository's id in the group. */
async function joinAsLearner(group: ConsensusClient, timeoutMs: number): Promise<number> {
  const { replica } = group.repository;
  const caps = capsToVote(replica);
  if (caps === null) {
    throw new WnError('denied', 'this device lacks the right to vote in place of the anchors', {
      hint: 'nothing was changed; ask another member: wn invite --act write,strong,admin,vote',
    });
  }
  const id = (await group.ledger()).state.nextMember;
  const member = {
    id,
    device: replica.device,
    seat: await readOrMakeSeat(replica.ports),
    address: '',
  };
  await configure(group, [{ change: 'add', member, caps }], timeoutMs);
  return id;
}

/** Two voters without an address can't call each other. Throws `conflict`. */
export async function checkNoOtherRepositoryVotes(group: ConsensusClient): Promise<void> {
  const { configuration } = (await group.ledger()).state;
  const own = await ownGroupMember(group.repository.replica, configuration);
  if (configuration.voters.every(({ id, address }) => address !== '' || id === own?.id)) return;
  throw new WnError('conflict', 'another repository decides, and only that one can hand it over', {
    hint: 'nothing was changed; run this there, usually in the folder where the workspace was made; to see its device: wn anchors status',
  });
}
