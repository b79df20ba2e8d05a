/**
 * Handles a revocation's effects on the consensus group. A revoked voter can't take part any more.
 * Strong commits stay valid, and claims last until somebody releases them.
 */
import { WnError, rethrowIfBug } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { unfinished } from '../../core/hints/commandName.js';
import { hlcMs, showTime, type Hlc } from '../../core/model/hlc.js';
import { showDevice, showId, type DeviceId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { giveUpSeat, seatOf, takeFounderSeat } from '../../repo/strong/api.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import type { Context } from '../workspace/context.js';
import { activeClaims } from '../group/requests/claimsHere.js';
import type { Repository } from '../workspace/repository.js';
import { openLedger } from '../workspace/ledger.js';
import { membersWithoutVoteRight } from '../group/membership.js';
import { releaseClaim } from '../claims/claims.js';
import { removeAnchor } from '../anchors/addAndRemove.js';
import { ConsensusClient } from '../group/client.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { isMajority, membersOf } from '../../consensus/strong/configuration.js';

export interface StrongCommitOfRevokedDevice {
  readonly commit: string;
  readonly time: string;
  readonly paths: readonly string[];
}

export interface ClaimOfRevokedDevice {
  readonly path: string;
  readonly token: number;
}

/** Advice for the user if a revocation would leave the group without a majority. */
export interface LostMajorityAdvice {
  /** The steps that keep a majority. */
  readonly steps: UserText;
  /** The consequence of `--force`. */
  readonly forced: UserText;
}

/**
 * Returns advice if a revocation would cost the group its majority, else null. `before` and `after`
 * are the devices with a valid right before and after the revocation.
 */
export async function adviceIfMajorityLost(
  replica: Replica,
  before: ReadonlySet<DeviceId>,
  after: ReadonlySet<DeviceId>,
): Promise<LostMajorityAdvice | null> {
  const founder = replica.genesis?.header.dev;
  const isLeaving = founder === replica.device && !after.has(founder);
  // Most workspaces have no strong log. Their founder is the only voter, and no code is loaded
  // unless it leaves.
  if (replica.strong.index === 0 && !isLeaving) return null;
  const { configuration } = (await openLedger(replica)).state;
  const decide = (devices: ReadonlySet<DeviceId>): boolean => {
    const able = membersOf(configuration).filter(({ device }) => devices.has(device));
    return isMajority(configuration, (member) => able.some(({ id }) => id === member));
  };
  if (!decide(before) || decide(after)) return null;
  // Adding the first anchor removes the founder automatically, so the user needn't remove it.
  const isReplaced = configuration.voters.every(
    ({ device, address }) => device === founder && address === '',
  );
  const adding = say`add another voter (${wn('anchors add', ['ADDRESS'])})`;
  return {
    steps: isReplaced
      ? adding
      : say`${adding} and remove this one (${unfinished('anchors remove')})`,
    forced: consequenceOfForce(replica, founder !== undefined && after.has(founder)),
  };
}

/** Only the founder, or somebody with the recovery key, can recover a group. */
function consequenceOfForce({ authority }: Replica, founderStays: boolean): UserText {
  const recovering = say`you need ${wn('anchors recover')} afterwards`;
  const numbers = ', and numbers that jobs drew last can go out twice unless you give it --skip';
  if (founderStays) return say`${recovering}${numbers}`;
  return authority.recoveryKey === null
    ? 'nobody can claim or make strong commits, because this workspace has no recovery key'
    : say`${recovering}, with the recovery key (--key FILE)${numbers}`;
}

/** Strong commits by these devices after a time. No revocation undoes them. */
export async function strongCommitsByDevicesSince(
  replica: Replica,
  devices: ReadonlySet<DeviceId>,
  time: Hlc,
): Promise<readonly StrongCommitOfRevokedDevice[]> {
  const { history } = replica.strong;
  return [...history.commits()]
    .filter(({ author }) => devices.has(author))
    .map(({ index }) => history.commit(index))
    .filter(({ timeMs }) => timeMs > hlcMs(time))
    .map(({ request, hlc, writes }) => ({
      commit: showId(request),
      time: showTime(hlc),
      paths: [...new Set(writes.map(({ node }) => lastKnownPath(replica.view, node)))],
    }));
}

/** The claims of these devices, as far as this copy knows. */
export function claimsOfDevices(
  replica: Replica,
  devices: ReadonlySet<DeviceId>,
): readonly ClaimOfRevokedDevice[] {
  return [...activeClaims(replica)]
    .filter(({ claim }) => devices.has(claim.owner))
    .map(({ node, claim }) => ({ path: lastKnownPath(replica.view, node), token: claim.token }));
}

export interface VoterRemovalResult {
  /** `did:key:…` */
  readonly device: string;
  readonly votes: boolean;
}

/** For a dry run: the members that `removeVoters` would remove. See `adviceIfMajorityLost`. */
export async function votersLosingRight(
  replica: Replica,
  before: ReadonlySet<DeviceId>,
  after: ReadonlySet<DeviceId>,
): Promise<readonly VoterRemovalResult[]> {
  if (replica.strong.index === 0) return [];
  return membersOf((await openLedger(replica)).state.configuration)
    .filter(({ device }) => before.has(device) && !after.has(device))
    .map(({ device }) => ({ device: showDevice(device), votes: false }));
}

/**
 * Removes devices without a right from the group. If the group can't decide now, they stay in it.
 */
export async function removeVoters(
  context: Context,
  repository: Repository,
  devices: ReadonlySet<DeviceId>,
): Promise<readonly VoterRemovalResult[]> {
  const { replica } = repository;
  if (replica.strong.index === 0) return [];
  const { configuration } = (await openLedger(replica)).state;
  const members = membersWithoutVoteRight(replica, configuration).filter((one) =>
    devices.has(one.device),
  );
  if (members.length === 0) return [];
  const group = new ConsensusClient(context, repository);
  const left: VoterRemovalResult[] = [];
  for (const member of members) {
    const device = showDevice(member.device);
    const removed = await removeAnchor(group, device, STRONG_TIMEOUT_MS).catch(rethrowIfBug);
    left.push({ device, votes: removed instanceof WnError });
  }
  return left;
}

/**
 * Releases this device's claims, because it can't do so after its right has ended. Claims that it
 * can't release now last until their lease ends.
 */
export async function releaseOwnClaims(context: Context, repository: Repository): Promise<void> {
  const claims = claimsOfDevices(repository.replica, new Set([repository.replica.device]));
  if (claims.length === 0) return;
  const group = new ConsensusClient(context, repository);
  for (const { token } of claims) {
    const end = await releaseClaim(group, token, STRONG_TIMEOUT_MS).catch(rethrowIfBug);
    // A claim that has ended needs no release. If the group can't be reached, the other claims
    // would fail, too.
    if (end instanceof WnError && end.code !== 'fenced') return;
  }
}

/**
 * Removes this device from a group that has other voters. Does nothing if the group can't decide
 * now.
 */
export async function leaveGroup(context: Context, repository: Repository): Promise<void> {
  const { ports, genesis, strong, device } = repository.replica;
  if (genesis === null || strong.index === 0) return;
  if ((await seatOf(ports, genesis.header.epoch)) === null) return;
  const group = new ConsensusClient(context, repository);
  const { voters } = (await group.ledger()).state.configuration;
  if (voters.length > 1 && voters.some((voter) => voter.device === device)) {
    await removeAnchor(group, showDevice(device), STRONG_TIMEOUT_MS).catch(rethrowIfBug);
  }
}

/** Ends this device's vote for good, so that a retired device decides nothing more. */
export async function stopVoting({ ports, genesis }: Replica): Promise<void> {
  const epoch = genesis?.header.epoch;
  if (epoch === undefined || (await seatOf(ports, epoch)) === null) return;
  await takeFounderSeat(ports, epoch);
  await giveUpSeat(ports);
}
