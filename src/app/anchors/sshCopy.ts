/**
 * Lets a copy that SSH reaches decide. One move makes it the only voter, so claims and tokens stay.
 * It needs no daemon: each `wn serve --stdio` there decides under the ledger's lock.
 */
import type { Member } from '../../consensus/strong/types.js';
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import type { DeviceId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import type { ConsensusClient } from '../group/client.js';
import {
  decideAgainHint,
  isSshRemote,
  loneRepositoryOf,
  noteDecidingSshRemote,
} from '../group/sshVoter.js';
import { putRemote } from '../remotes/remotes.js';
import {
  announceFormat,
  sendMove,
  gatherDecisionsHere,
  moveFromHere,
  placesInUse,
  tellFormerPlaces,
  exchangeWithDecider,
} from './moveDecisions.js';
import { askForSeat } from './seatCall.js';
import { checkNoOtherRepositoryVotes } from './takeOver.js';
import { adminOf, grantRightToVote, rightToVote } from './votingRight.js';

interface SshCopyMove {
  readonly device: DeviceId;
  readonly remote: Remote;
  readonly notes: readonly UserText[];
}

/**
 * Throws `usage`, `denied`, `conflict` or `unreachable`. After a failure, a second call continues
 * where the first one stopped.
 */
export async function letSshCopyDecide(
  group: ConsensusClient,
  given: Remote,
  timeoutMs: number,
): Promise<SshCopyMove> {
  const { repository } = group;
  const admin = await adminOf(repository).catch(async (error: unknown) => {
    // The right alone wouldn't help on a device that doesn't decide.
    await checkNoOtherRepositoryVotes(group);
    throw error;
  });
  const isKnown = repository.replica.config.remotes.includes(given);
  const remote = isKnown ? given : await findOrAddRemote(group, given);
  // The copy may not know this device's right yet.
  await exchangeWithDecider(group, remote, 'sync', 'bestEffort');
  const { device, seat } = await askForSeat(group, remote);
  const voter = loneRepositoryOf((await group.ledger()).state.configuration);
  if (voter?.device === device && voter.seat === seat) {
    await noteDecidingSshRemote(repository, remote);
    await renewRightToVote(group, device, remote, timeoutMs);
    return { device, remote, notes: [] };
  }
  if (device === repository.replica.device) throw sameDeviceError(remote);
  if (voter?.device === device) {
    // Another copy of the same account may decide, and can hand over.
    const present = await findRemoteWithSeat(group, voter);
    if (present === undefined) throw lostSeatError(remote);
    await noteDecidingSshRemote(repository, present);
  }
  // With this right, anchors accept the copy's calls when they replace it later.
  const right = await rightToVote(repository, device);
  const former = await placesInUse(group);
  const notes = await gatherDecisionsHere(group, timeoutMs);
  await grantRightToVote(group, right, { device, address: remote.url }, timeoutMs);
  // The copy must have all commits that earlier decisions rest on.
  await exchangeWithDecider(group, remote, 'sync', 'bestEffort');
  await noteDecidingSshRemote(repository, remote);
  await moveFromHere(group, { device, seat, address: '' }, admin);
  await announceFormat(repository, 'A copy on a server');
  await sendMove(group, remote);
  return {
    device,
    remote,
    notes: [...notes, ...(await tellFormerPlaces(group, former))],
  };
}

/** For a copy that decides already. Its right may have ended, or end before that of this device. */
async function renewRightToVote(
  group: ConsensusClient,
  device: DeviceId,
  remote: Remote,
  timeoutMs: number,
): Promise<void> {
  const { repository } = group;
  const right = await rightToVote(repository, device);
  if (!right.isNew) return;
  await grantRightToVote(group, right, { device, address: remote.url }, timeoutMs);
  await exchangeWithDecider(group, remote, 'sync', 'commitsAccepted');
}

/** A hint from another device may name a remote of this one by another address. */
async function findOrAddRemote(group: ConsensusClient, given: Remote): Promise<Remote> {
  const copy = await askForSeat(group, given);
  const known = await findRemoteWithSeat(group, copy);
  if (known === undefined) await putRemote(group.repository.replica, given);
  return known ?? given;
}

/** The copies of one account have one device key, so only the seat tells them apart. */
async function findRemoteWithSeat(
  group: ConsensusClient,
  { device, seat }: Pick<Member, 'device' | 'seat'>,
): Promise<Remote | undefined> {
  const { config, ports } = group.repository.replica;
  for (const remote of config.remotes) {
    if (!isSshRemote(group.repository, remote)) continue;
    if (lastDeviceAtRemote(ports.storage, remote.name) !== device) continue;
    const answer = await askForSeat(group, remote).catch(rethrowIfBug);
    if (!(answer instanceof WnError) && answer.seat === seat) return remote;
  }
  return undefined;
}

function sameDeviceError({ name }: Remote): WnError {
  return new WnError('usage', `the copy at ${name} has the key of this device`, {
    safe: 'nothing was changed',
    hint: say`name a copy on another machine or account, made with: ${wn('clone', [workspacePath(''), 'HOST:DIR'])}`,
  });
}

function lostSeatError(remote: Remote): WnError {
  return new WnError(
    'conflict',
    `the copy at ${remote.name} was restored or made again after it began to decide`,
    {
      safe: 'nothing was changed',
      hint: say`it may have forgotten decisions, so ${decideAgainHint(remote)}`,
    },
  );
}
