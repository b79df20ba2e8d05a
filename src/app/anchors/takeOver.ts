/**
 * Makes this repository the only voter in place of anchors. It joins their group as a learner, and
 * one more change promotes it and removes all others. Raft orders both changes, so no decision is lost.
 * A copy that SSH reaches hands over by a move instead.
 */
import { signMove } from '../../consensus/ledger/appender.js';
import { membersOf } from '../../consensus/strong/configuration.js';
import type { MembershipChange } from '../../consensus/strong/types.js';
import { WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import type { ConsensusClient } from '../group/client.js';
import { ownGroupMember, ownMemberIfAlone } from '../group/membership.js';
import { capsToVote } from '../group/requests/rights.js';
import { noteDecided } from '../group/rollback.js';
import { decidingSshRemoteOf } from '../group/sshVoter.js';
import { configure, finishedConfiguration } from './changeMembers.js';
import { askForSeat } from './seatCall.js';
import { adminOf, missingRightError, ownSeat } from './votingRight.js';

/** A move names the last entry, so it fails if another request is decided while it travels. */
const MOVE_ATTEMPTS_MAX = 5;

/**
 * Throws `conflict`, `denied` or `no_quorum`. After a failure, a second call continues where the
 * first one stopped.
 */
export async function takeOver(group: ConsensusClient, timeoutMs: number): Promise<void> {
  const { replica } = group.repository;
  if ((await ownMemberIfAlone(replica, await group.ledger())) !== null) return;
  const copy = decidingSshRemoteOf(group.repository, (await group.ledger()).state.configuration);
  if (copy !== null) return takeOverFromSshCopy(group, copy, timeoutMs);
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

async function takeOverFromSshCopy(
  group: ConsensusClient,
  remote: Remote,
  timeoutMs: number,
): Promise<void> {
  const { replica } = group.repository;
  const admin = await adminOf(group.repository);
  const to = await ownSeat(replica);
  for (let attempts = 0; ; attempts++) {
    // Also brings the move, which the copy may have taken although its answer was lost.
    const { shortfall } = await group.exchange(remote, 'sync', timeoutMs);
    if (shortfall !== null) throw shortfall;
    const ledger = await group.ledger();
    if ((await ownMemberIfAlone(replica, ledger)) !== null) return noteDecided(replica, ledger);
    if (attempts === MOVE_ATTEMPTS_MAX) throw notHandedOverError(remote);
    const timeMs = Math.max(replica.ports.clock.wallMs(), ledger.state.timeMs);
    await askForSeat(group, remote, signMove(ledger.state, to, admin, timeMs));
  }
}

function notHandedOverError({ name }: Remote): WnError {
  return new WnError('conflict', `${name} hasn’t handed the decisions over`, {
    safe: 'nothing was changed',
    hint: say`if workers or pipelines keep it busy, stop them and try again; to see whether it still decides: ${wn('anchors status')}`,
  });
}

/** Returns this repository's id in the group. */
async function joinAsLearner(group: ConsensusClient, timeoutMs: number): Promise<number> {
  const { replica } = group.repository;
  const caps = capsToVote(replica);
  if (caps === null) {
    throw missingRightError(replica, 'vote in place of the anchors', 'write,strong,admin,vote');
  }
  const id = (await group.ledger()).state.nextMember;
  const member = { id, ...(await ownSeat(replica)) };
  await configure(group, [{ change: 'add', member, caps }], timeoutMs);
  return id;
}

/** Two voters without an address can't call each other. Throws `conflict`. */
export async function checkNoOtherRepositoryVotes(group: ConsensusClient): Promise<void> {
  const { configuration } = (await group.ledger()).state;
  const own = await ownGroupMember(group.repository.replica, configuration);
  if (decidingSshRemoteOf(group.repository, configuration) !== null) return;
  if (configuration.voters.every(({ id, address }) => address !== '' || id === own?.id)) return;
  throw new WnError('conflict', 'another copy decides, and only that one can hand it over', {
    safe: 'nothing was changed',
    hint: say`run this there, usually in the folder where the workspace was made; to see its device: ${elsewhere(wn('anchors status'))}`,
  });
}
