/** Shows the group as its members see it. Asks each member separately. */
import { WnError, rethrowIfBug, messageAndHint, type AdviceWithRepair } from '../../core/errors.js';
import { unfinished } from '../../core/hints/commandName.js';
import { showDevice, showId, type DeviceId } from '../../core/model/ids.js';
import type { GroupStatus, MemberStatus } from '../../consensus/driver/decider.js';
import {
  membersOf,
  sameConfiguration,
  STORAGE_DEVICE,
} from '../../consensus/strong/configuration.js';
import { listLostEntries, type LostEntriesFile } from '../../consensus/ledger/succession.js';
import type { Configuration, Member } from '../../consensus/strong/types.js';
import type { Remote } from '../../repo/config/api.js';
import { endpointOrNull } from '../remotes/endpoint.js';
import { isDeviceRefused } from '../remotes/refusals.js';
import { remoteStatuses } from '../remotes/remotes.js';
import { probeRemote } from '../remotes/probe.js';
import { shell, wn } from '../../core/hints/commandLine.js';
import { named, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { deviceIdAndName } from '../results/authorship.js';
import type { Context } from '../workspace/context.js';
import { deviceKey, type Repository } from '../workspace/repository.js';
import { probeMember } from '../group/callMember.js';
import { ConsensusClient } from '../group/client.js';
import { voterRemotes } from '../group/contacts.js';
import { RENEWAL_BY_RECOVERY_TEXT, renewalByRecovery } from '../group/voterRenewal.js';
import { expiredMemberOf, renewalCommand } from '../results/expiredMember.js';
import { decidingSshRemoteOf } from '../group/sshVoter.js';
import { decidingRemoteOf } from '../remotes/decidingStorage.js';
import { openLedger } from '../workspace/ledger.js';
import { isForked } from '../workspace/ledgerForks.js';
import {
  ownGroupMember,
  lacksMajorityWithout,
  membersWithoutVoteRight,
  roleOf,
} from '../group/membership.js';
import { countCommitsOnlyAt, fetchHoldings, type AnchorLag, type Holdings } from './holdings.js';

export interface MemberStatusResult {
  /** `did:key:…` */
  readonly device: string;
  readonly name: string | null;
  /** Empty for a repository that isn't a server. */
  readonly address: string;
  readonly role: 'voter' | 'learner';
  readonly state: 'leader' | 'follower' | 'voteless' | 'unreachable';
  /** The commands that restore the member's vote. Present if the state is `voteless`. */
  readonly hint?: UserText;
  /** Present if a full disk is why the member is `voteless`. */
  readonly diskFull?: true;
  /**
   * Present if the member's right to vote was revoked or has expired. The member still counts as a
   * voter until somebody removes it.
   */
  readonly rightless?: true;
  /** The commands that renew a `rightless` member whose membership has expired. */
  readonly renewal?: UserText;
  /** Present if the anchor lacks commits that another anchor has, or chunks of its own commits. */
  readonly lacks?: AnchorLag;
  /** Present for a storage. `name` is then that of its remote. */
  readonly storage?: true;
  /** Present for a copy that decides alone, and that SSH reaches. `address` is then its remote's. */
  readonly ssh?: true;
  /** Why a storage or such a copy can't decide for this copy now, or what an anchor says about its bad disk. */
  readonly problem?: UserText;
}

export interface GroupStatusResult {
  readonly group: string;
  readonly term: number;
  /** The leader's device. Null if none is known. */
  readonly leader: string | null;
  /** The index of the last committed entry of the strong log. */
  readonly commit: number;
  /** The leader's last entry, if that is an earlier one, as after a rollback. */
  readonly leaderCommit?: number;
  readonly members: readonly MemberStatusResult[];
  /** Entries that this copy had as committed, and that the recovered group lacks. */
  readonly lost: readonly LostEntriesFile[];
  /** Present if the voters that still have a valid right to vote are too few for a majority. */
  readonly needsRecovery?: true;
  /** Present if the decisions have forked, so that the group needs a recovery. */
  readonly forked?: true;
  /** Present if the members only seem unreachable: the key is locked, or they refuse this device. */
  readonly cannotAsk?: AdviceWithRepair;
}

export async function fetchGroupStatus(
  context: Context,
  repository: Repository,
  timeoutMs: number,
): Promise<GroupStatusResult> {
  const { replica } = repository;
  const client = new ConsensusClient(context, repository);
  const ofLoneDecider =
    (await fetchStorageStatus(client, timeoutMs)) ?? (await fetchSshCopyStatus(client, timeoutMs));
  if (ofLoneDecider !== null) return ofLoneDecider;
  const { state } = await openLedger(replica);
  const { configuration, group, term, index } = state;
  const here = await ownGroupMember(replica, configuration);
  const known = membersOf(configuration);
  const isRemote = known.some(({ address }) => address !== '');
  let cannotAsk = isRemote ? await whyKeyIsLocked(context, repository) : null;
  const poll = new MemberPoll();
  const { answers, voteless, holdings, badDisks, refusing } = poll;
  const ask = (member: Member): Promise<void> => poll.ask(context, replica, member, timeoutMs);
  if (cannotAsk === null) await Promise.all(known.map(ask));
  if (here === null && refusing.size > 0 && answers.size + voteless.size === 0)
    cannotAsk = await whyRefused(repository, refusing);
  const voters = known.filter(({ device }) => voteless.has(device));
  const withoutVote = voterRemotes(repository, { ...configuration, voters, outgoing: [] });
  // An anchor is also voteless after a move that this copy has missed, and while its disk is full.
  if (await hasNewerConfiguration(client, withoutVote, timeoutMs))
    return fetchGroupStatus(context, repository, timeoutMs);
  // That exchange may have brought an anchor the entries that it had lost.
  await Promise.all(voters.map(ask));
  const probes = await Promise.all(
    withoutVote.map((one) => probeRemote(context, repository, one, timeoutMs)),
  );
  const forked = isForked(replica);
  const isFull = (device: DeviceId): boolean =>
    probes.some((probe) => probe.device === device && probe.isDiskFull === true);
  const gone = voters.filter(({ device }) => voteless.has(device) && !isFull(device));
  const silent = known.filter(({ device, address }) => address !== '' && !answers.has(device));
  const majority: MajorityState =
    forked || lacksMajorityWithout(configuration, gone)
      ? 'gone'
      : lacksMajorityWithout(configuration, silent)
        ? 'silent'
        : 'answers';
  const repairFor = (device: DeviceId): Pick<MemberStatusResult, 'hint' | 'diskFull'> =>
    isFull(device)
      ? { diskFull: true, hint: 'free some space there' }
      : { hint: rejoinGroupHint(majority, device) };
  // A member that missed the last election may still report the previous leader.
  const [newest] = [...answers.values()].sort((a, b) => b.term - a.term || b.commit - a.commit);
  const decidesAlone = here !== null && configuration.voters.length === 1;
  const leader = forked ? null : decidesAlone ? here.device : (newest?.leader ?? null);
  const rightless = new Set(
    membersWithoutVoteRight(replica, configuration).map(({ device }) => device),
  );
  const members = newest?.members ?? known.map((member) => statusFromLedger(configuration, member));
  const commit = Math.max(index, ...[...answers.values()].map((answer) => answer.commit));
  // A follower may have been asked later than the leader, so only this copy's entries count.
  const leaderCommit = (leader === null ? null : answers.get(leader)?.commit) ?? index;
  return {
    group: showId(group.id),
    term: newest?.term ?? term,
    leader: leader === null ? null : showDevice(leader),
    commit,
    ...(leaderCommit < index && { leaderCommit }),
    lost: await listLostEntries(replica.ports.storage),
    ...((await lacksAuthorisedMajority(replica)) && { needsRecovery: true as const }),
    ...(forked && { forked }),
    ...(cannotAsk && { cannotAsk }),
    members: members.map(({ device, address, role, state: seen }) => ({
      ...deviceAndName(replica, device),
      address,
      role: role === 'learner' ? 'learner' : 'voter',
      ...(voteless.has(device)
        ? { state: 'voteless' as const, ...repairFor(device) }
        : { state: device === leader ? 'leader' : stateOf(answers.has(device), seen) }),
      ...(badDisks.has(device) && {
        state: 'unreachable' as const,
        problem: badDisks.get(device)!,
      }),
      ...(rightless.has(device) && {
        rightless: true as const,
        ...renewalOf(repository, configuration, device),
      }),
      ...lagOf(replica, holdings, device),
    })),
  };
}

class MemberPoll {
  readonly answers = new Map<DeviceId, GroupStatus>();
  readonly voteless = new Set<DeviceId>();
  readonly holdings = new Map<DeviceId, Holdings>();
  readonly badDisks = new Map<DeviceId, string>();
  /** The members that don't admit this device. */
  readonly refusing = new Set<DeviceId>();

  /** Adds the member's answer to the fields. */
  async ask(context: Context, replica: Replica, member: Member, timeoutMs: number): Promise<void> {
    const onBadDisk = (text: string): void => void this.badDisks.set(member.device, text);
    const onError = (error: WnError): void => {
      if (isDeviceRefused(error)) this.refusing.add(member.device);
    };
    const answer = await probeMember(context, replica, member, timeoutMs, { onBadDisk, onError });
    this.voteless.delete(member.device);
    if (answer === 'voteless') this.voteless.add(member.device);
    else if (answer !== null) this.answers.set(member.device, answer);
    const held = answer && (await fetchHoldings(context, replica, member, timeoutMs));
    if (held !== null) this.holdings.set(member.device, held);
  }
}

async function whyKeyIsLocked(
  context: Context,
  { location }: Repository,
): Promise<AdviceWithRepair | null> {
  const key = await deviceKey(context, location).catch(rethrowIfBug);
  if (!(key instanceof WnError)) return null;
  if (key.code !== 'denied') throw key;
  return { message: key.message, repair: key.wording.hint ?? say`see ${wn('help', ['id'])}` };
}

/** Null unless each remote that has admitted this device before refuses it now. A storage admits anybody. */
async function whyRefused(
  repository: Repository,
  refusing: ReadonlySet<DeviceId>,
): Promise<AdviceWithRepair | null> {
  const { replica, location } = repository;
  const hosts = (await remoteStatuses(replica))
    .filter(({ lastOkAt }) => lastOkAt !== null)
    .flatMap((remote) => endpointOrNull(remote, location.root) ?? [])
    .filter(({ storage }) => storage === null);
  if (hosts.length === 0 || !hosts.every(({ device }) => device && refusing.has(device)))
    return null;
  return {
    message: 'each anchor refuses this device, so it was probably removed',
    repair: say`for the way back: ${wn('doctor')}; if the anchors have lost their data instead: ${wn('help', ['anchors'])}`,
  };
}

/** Pulls from these remotes. True if that has changed the group. */
async function hasNewerConfiguration(
  group: ConsensusClient,
  remotes: readonly Remote[],
  timeoutMs: number,
): Promise<boolean> {
  if (remotes.length === 0) return false;
  const before = (await group.ledger()).state.configuration;
  await Promise.all(remotes.map((remote) => group.exchange(remote, 'pull', timeoutMs)));
  await group.updateFiles().catch(rethrowIfBug);
  return !sameConfiguration(before, (await group.ledger()).state.configuration);
}

/** Says what has happened to a `rightless` member, and what to type. `argument` names it in a command. */
export function rightlessAdvice(
  { ssh, address, device, renewal }: MemberStatusResult,
  needsRecovery: boolean,
  argument = ssh === true ? address : device,
): { readonly what: string; readonly goal: string; readonly command: UserText } {
  if (renewal !== undefined) {
    const goal = needsRecovery ? RENEWAL_BY_RECOVERY_TEXT : 'to renew it';
    return { what: 'is still a voter, though its membership has expired', goal, command: renewal };
  }
  if (ssh === true) {
    const what = 'still decides, though its right to vote has ended';
    return { what, goal: 'to give it back', command: wn('anchors add', [argument]) };
  }
  const command = needsRecovery ? wn('anchors recover') : wn('anchors remove', [argument]);
  return { what: 'is still a voter, though its right has ended', goal: 'to remove it', command };
}

function renewalOf(
  repository: Repository,
  configuration: Configuration,
  device: DeviceId,
): Pick<MemberStatusResult, 'renewal'> {
  const member = expiredMemberOf(repository.replica, device);
  if (member === null) return {};
  return {
    renewal:
      renewalByRecovery(repository, configuration) ??
      shell`${renewalCommand(member)} && ${wn('sync')}`,
  };
}

export function whyVoteless({ diskFull }: MemberStatusResult): string {
  return diskFull ? 'its disk is full' : 'its data was restored, copied or damaged';
}

function lagOf(
  replica: Replica,
  holdings: ReadonlyMap<DeviceId, Holdings>,
  device: DeviceId,
): Pick<MemberStatusResult, 'lacks'> {
  const own = holdings.get(device);
  if (own === undefined) return {};
  const commits = countCommitsOnlyAt(replica, [...holdings.values()], [own]);
  const chunks = own.missingChunks.size;
  return commits + chunks === 0 ? {} : { lacks: { commits, chunks } };
}

/** Null unless a copy that SSH reaches decides. */
async function fetchSshCopyStatus(
  client: ConsensusClient,
  timeoutMs: number,
): Promise<GroupStatusResult | null> {
  const { context, repository } = client;
  const { replica } = repository;
  const { configuration, group, term, index } = (await openLedger(replica)).state;
  const remote = decidingSshRemoteOf(repository, configuration);
  if (remote === null || isForked(replica)) return null;
  const { device } = configuration.voters[0]!;
  const rightless = await lacksAuthorisedMajority(replica);
  // A copy that has lost only its right to vote is still admitted, and can get that right back.
  if (rightless && replica.authority.actingCap(device, replica.ports.clock.wallMs()) === null)
    return null;
  const status = await client.status(timeoutMs).catch(rethrowIfBug);
  const shown = deviceAndName(replica, device);
  const member = {
    ...shown,
    address: remote.url,
    role: 'voter',
    ssh: true,
    ...(rightless && { rightless }),
  } as const;
  const known = {
    group: showId(group.id),
    term,
    lost: await listLostEntries(replica.ports.storage),
  };
  if (status instanceof WnError) {
    const members = [{ ...member, state: 'unreachable', problem: status.message } as const];
    return { ...known, leader: null, commit: index, members };
  }
  // The copy passes calls on if the decisions have moved.
  if (status.leader !== device && (await hasNewerConfiguration(client, [remote], timeoutMs)))
    return fetchGroupStatus(context, repository, timeoutMs);
  return {
    ...known,
    leader: shown.device,
    commit: Math.max(index, status.commit),
    ...(status.commit < index && { leaderCommit: status.commit }),
    members: [{ ...member, state: 'leader' }],
  };
}

/** Null unless a storage decides. */
async function fetchStorageStatus(
  group: ConsensusClient,
  timeoutMs: number,
): Promise<GroupStatusResult | null> {
  const { repository } = group;
  if (decidingRemoteOf(repository) === null) return null;
  const fault = await group.refresh(timeoutMs).catch(rethrowIfBug);
  const remote = decidingRemoteOf(repository);
  if (remote === null) return null;
  const { state } = await group.ledger();
  const device = showDevice(STORAGE_DEVICE);
  const member = {
    device,
    name: remote.name,
    address: remote.url,
    role: 'voter',
    storage: true,
  } as const;
  const problem = fault instanceof WnError ? messageAndHint(fault) : null;
  return {
    group: showId(state.group.id),
    term: state.term,
    leader: problem === null ? device : null,
    commit: state.index,
    lost: await listLostEntries(repository.replica.ports.storage),
    members: [
      problem === null
        ? { ...member, state: 'leader' }
        : { ...member, state: 'unreachable', problem },
    ],
  };
}

/**
 * True if the voters that still have a valid right are too few for a majority. They then can't even
 * remove the other voters, so the group needs a recovery.
 */
export async function lacksAuthorisedMajority(replica: Replica): Promise<boolean> {
  const { configuration } = (await openLedger(replica)).state;
  return lacksMajorityWithout(configuration, membersWithoutVoteRight(replica, configuration));
}

type MajorityState = 'answers' | 'silent' | 'gone';

/** The commands that let an anchor vote again after its data was restored or copied. */
function rejoinGroupHint(majority: MajorityState, device: DeviceId): UserText {
  const first = {
    answers: wn('anchors remove', [named(showDevice(device))]),
    silent: say`start the anchors that don’t answer, and look again; only if they are lost for good: ${wn('anchors recover', { skip: '100' })}`,
    gone: wn('anchors recover', { skip: '100' }),
  }[majority];
  const gap =
    majority === 'answers'
      ? ''
      : '; skip more numbers than jobs can have drawn since the last sync';
  return say`${first}, then ${unfinished('anchors add')} with its address${gap}`;
}

function statusFromLedger(
  configuration: Configuration,
  { id, device, address }: Member,
): MemberStatus {
  return { device, address, role: roleOf(configuration, id), state: 'unknown' };
}

function deviceAndName(
  replica: Replica,
  device: DeviceId,
): Pick<MemberStatusResult, 'device' | 'name'> {
  const shown = deviceIdAndName(replica, device);
  return { device: shown.device, name: shown.deviceName };
}

/** The leader may reach a member that this repository can't. */
function stateOf(answered: boolean, seen: MemberStatus['state']): MemberStatusResult['state'] {
  return answered || seen === 'follows' || seen === 'behind' ? 'follower' : 'unreachable';
}
