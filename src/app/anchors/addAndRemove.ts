/**
 * Adds anchors to the group and removes them. The founder is the repository in which the workspace
 * was made. `addAnchor` asks the anchor to host the workspace, pushes the history, and makes the
 * anchor a learner. Once the anchor has caught up, it becomes a voter. By default the first anchor
 * replaces the founder as a voter, because the founder is not a server. `moveDecisions.ts` does the
 * work if the anchor is a storage, and `sshCopy.ts` if it is a copy that SSH reaches.
 */
import type { CapChain } from '../../caps/attenuate.js';
import { encodeSignedCap } from '../../caps/cap.js';
import { nonEmpty } from '../../core/collections.js';
import { WnError } from '../../core/errors.js';
import { commandName, unfinished } from '../../core/hints/commandName.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { greetingFrame } from '../../sync/handover.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import { membersOf, STORAGE_DEVICE, isMajorityOf } from '../../consensus/strong/configuration.js';
import type {
  MembershipChange,
  Configuration,
  Member,
  Seat,
} from '../../consensus/strong/types.js';
import { forgetAnchorSecret, keptAnchorSecret } from '../remotes/anchorSecrets.js';
import { askToHost } from '../remotes/hostRequest.js';
import {
  anchorSecretIn,
  checkNotWildcardAddress,
  appendWorkspaceId,
  isWnUrl,
  normaliseAddress,
  parseAddressOfKind,
  showDhtAddress,
  showWnAddress,
  withoutAnchorSecret,
} from '../remotes/connect/address.js';
import { withConfiguredS3Endpoint } from '../remotes/connect/storageAddress.js';
import { decidingRemoteOf, storageAddressOf } from '../remotes/decidingStorage.js';
import { deviceIdAndName } from '../results/authorship.js';
import type { GrantEnd } from '../results/grantEnd.js';
import { FETCH_OLD_VERSIONS } from '../results/oldVersions.js';
import { putRemote } from '../remotes/remotes.js';
import { endpointOf, endpointOrNull } from '../remotes/endpoint.js';
import type { Remote } from '../../repo/config/api.js';
import type { Replica } from '../../repo/replica.js';
import type { Repository } from '../workspace/repository.js';
import { fetchStatusFromMember, type MemberAddress } from '../group/callMember.js';
import type { ConsensusClient } from '../group/client.js';
import { decidingSshRemoteOf } from '../group/sshVoter.js';
import { configure, finishedConfiguration, untilMajorityHas } from './changeMembers.js';
import { takeOver } from './takeOver.js';
import {
  letRepositoryDecide,
  letStorageDecide,
  placesInUse,
  takeDecisionsBack,
  tellFormerPlaces,
  exchangeWithDecider,
} from './moveDecisions.js';
import {
  checkSecondAddress,
  declareSecondAddress,
  withdrawSecondAddress,
} from './declareAddress.js';
import { currentRemotes, freeRemoteName } from '../remotes/learnedRemotes.js';
import { letSshCopyDecide } from './sshCopy.js';
import { endOfVote, grantRightToVote, rightToVote } from './votingRight.js';
import type { ExchangeNeed } from '../remotes/exchangeVerdict.js';

/** `expires` is the end of the voter's right, and absent for a storage or this repository. */
export interface AddAnchorResult extends Partial<GrantEnd> {
  readonly device: string;
  readonly address: string;
  /** The remote that syncs with the anchor from now on. */
  readonly remote: string;
  /** The number of voters after the change. */
  readonly voters: number;
  /** True if this change removed the founder from the group. */
  readonly founderLeft: boolean;
  /** Present if the anchor is a storage. `device` is then a key of zeros. */
  readonly storage?: true;
  /** Present if a copy that SSH reaches decides alone. */
  readonly ssh?: true;
  /** Present if this repository decides. `address` and `remote` are then empty. */
  readonly here?: true;
  /** What the user must know before the places that decided until now are switched off. */
  readonly notes?: readonly UserText[];
}

export interface AddAnchorOptions {
  /** An address, the name of a remote, or `.` for this repository. */
  readonly url: string;
  readonly keepFounder: boolean;
  /** Other addresses of the same storage. */
  readonly also?: readonly string[] | undefined;
  /** The timeout for each step of adding the anchor. */
  readonly timeoutMs: number;
}

/**
 * Throws `usage`, `denied`, `unreachable` or `no_quorum`. After a failure, a second call continues
 * where the first one stopped.
 */
export async function addAnchor(
  group: ConsensusClient,
  { url, keepFounder, also = [], timeoutMs }: AddAnchorOptions,
): Promise<AddAnchorResult> {
  const { repository } = group;
  const seconds = also.map((typed) =>
    checkSecondAddress(group, storageAddressOf(remoteFor(group, url).url), typed),
  );
  if (url === '.') {
    const notes = await letRepositoryDecide(group, timeoutMs);
    const place = decidingAlone(repository.replica.device, { name: '', url: '' });
    return { ...place, founderLeft: false, here: true, ...nonEmpty({ notes }) };
  }
  const given = remoteFor(group, url);
  const { storage = null, ssh = null } = endpointOrNull(given, repository.location.root) ?? {};
  // `HOST:5000` is more likely an anchor's address without its key than a folder.
  if (ssh !== null && !/^\d+,?$/.test(ssh.path)) {
    if (keepFounder) throw decidesAloneError('a copy that ssh reaches');
    const { device, remote, notes } = await letSshCopyDecide(group, given, timeoutMs);
    const end = endOfVote(repository, device);
    return { ...decidingAlone(device, remote), ssh: true, ...end, ...nonEmpty({ notes }) };
  }
  if (storage !== null) {
    if (keepFounder) throw decidesAloneError('a storage');
    const notes = await letStorageDecide(group, given, storage, timeoutMs);
    for (const second of seconds) notes.push(await declareSecondAddress(group, second, timeoutMs));
    return { ...decidingAlone(STORAGE_DEVICE, given), storage: true, ...nonEmpty({ notes }) };
  }
  return addServer(group, { url: given.url, keepFounder, timeoutMs });
}

function decidingAlone(device: DeviceId, { name, url }: Remote): AddAnchorResult {
  return { device: showDevice(device), address: url, remote: name, voters: 1, founderLeft: true };
}

/** Adds a server that runs `wn anchor`. */
async function addServer(
  group: ConsensusClient,
  { url, keepFounder, timeoutMs }: AddAnchorOptions,
): Promise<AddAnchorResult> {
  const { context, repository } = group;
  const { device, address } = anchorAddress(repository, url);
  const right = await rightToVote(repository, device);
  const kept = keptAnchorSecret(context, device);
  const seat = await requestHosting(group, address, right.chain, anchorSecretIn(url) ?? kept);
  if (kept !== null) forgetAnchorSecret(context, device);
  // Commits the grant only after the anchor has agreed to host, so that an anchor that refuses or
  // is unreachable gets no right.
  const anchor = { device, seat, address };
  const chain = await grantRightToVote(group, right, anchor, timeoutMs);
  const remote = await push(group, anchor.address, 'everything');
  const before = await placesInUse(group);
  if (decidingRemoteOf(repository) !== null) {
    await takeDecisionsBack(group, timeoutMs);
    // Raft carries no move, so the anchor gets it by a sync.
    await push(group, anchor.address, 'bestEffort');
  }
  const { configuration } = (await group.ledger()).state;
  const moved = await removeIfMoved(group, anchor, timeoutMs);
  if (moved) await push(group, anchor.address, 'bestEffort');
  // If the founder voted together with anchors, a user chose to keep it as a voter.
  const wasFounderKept = moved && configuration.voters.length > 1;
  const { voters } = await group.whileVoting(() =>
    join(group, anchor, chain, keepFounder || wasFounderKept, timeoutMs),
  );
  // Anchors hear of a new one from each other, unless none of them was in the group any more.
  const hadAnchors = configuration.voters.some(
    (one) => one.address !== '' && one.device !== anchor.device,
  );
  const former = before.filter((one) => endpointOrNull(one, context.cwd)?.device !== anchor.device);
  const notes = hadAnchors ? [] : await tellFormerPlaces(group, former);
  const remotes = await currentRemotes(repository.replica);
  const founderLeft = !voters.some((member) => member.address === '');
  return {
    device: showDevice(anchor.device),
    address: anchor.address,
    remote: remotes.find(({ url }) => url === anchor.address)?.name ?? remote,
    voters: voters.length,
    founderLeft,
    ...endOfVote(repository, anchor.device),
    ...nonEmpty({ notes }),
  };
}

/** The remote with this name or address. For a new address, a remote that isn't added yet. */
function remoteFor({ context, repository }: ConsensusClient, nameOrUrl: string): Remote {
  const { cwd, env } = context;
  const { remotes } = repository.replica.config;
  const named = [...remotes, decidingRemoteOf(repository)].find((one) => one?.name === nameOrUrl);
  if (named != null) return named;
  const isStorage = endpointOrNull(nameOrUrl, cwd)?.storage != null;
  const url = isStorage
    ? withConfiguredS3Endpoint(normaliseAddress(nameOrUrl, cwd), env)
    : nameOrUrl;
  return remoteAt(repository.replica, url);
}

function remoteAt({ config: { remotes } }: Replica, url: string): Remote {
  const name = freeRemoteName(remotes, 'anchor');
  const added: Remote = { name, url, ...(isWnUrl(url) && { learned: true, addedHere: true }) };
  return remotes.find((one) => one.url === url) ?? added;
}

function decidesAloneError(place: string): WnError {
  return new WnError('usage', `${place} decides alone, so the founder can’t keep its vote`, {
    safe: 'nothing was changed',
    hint: 'leave out --keep-founder',
  });
}

/** Completes an anchor's address with this workspace. Throws `usage`. */
function anchorAddress({ replica, location }: Repository, url: string): MemberAddress {
  const whole = appendWorkspaceId(url, replica.ws);
  checkNotWildcardAddress(whole);
  const address = parseAddressOfKind('wn', whole, location.root);
  if (address?.workspace === replica.ws)
    return { device: address.device, address: showWnAddress(address) };
  const inDht = parseAddressOfKind('dht', whole, location.root);
  if (inDht?.workspace === replica.ws) {
    return { device: inDht.device, address: showDhtAddress(inDht.device, replica.ws) };
  }
  throw new WnError(
    'usage',
    `not the address of an anchor for this workspace: ${withoutAnchorSecret(url)}`,
    {
      safe: 'nothing was changed',
      hint: `take the address that ${commandName('anchor')} prints: wn://KEY@HOST:PORT; or name a Git repository, a bucket or an SFTP folder`,
    },
  );
}

async function requestHosting(
  { context, repository: { replica } }: ConsensusClient,
  address: string,
  caps: CapChain,
  secret: string | null,
): Promise<Seat> {
  const { ports, config } = replica;
  const { channel } = await endpointOf(address, context.cwd).open(context, config);
  const hello = greetingFrame('host', new ReplicaStore(replica), ports.rng);
  const brought = { workspace: replica.ws, name: config.name, caps, secret };
  return askToHost(channel, hello, brought, ports.clock);
}

/** Sends the history to the anchor, and adds it as a remote. Throws if the history can't arrive. */
async function push(group: ConsensusClient, url: string, need: ExchangeNeed): Promise<string> {
  const { replica } = group.repository;
  const remote = remoteAt(replica, url);
  await putRemote(replica, remote);
  await exchangeWithDecider(group, remote, 'sync', need, { sendsDecisionsNext: true });
  return remote.name;
}

type Anchor = Pick<Member, 'device' | 'seat' | 'address'>;

/**
 * The group can't change a member's address, so an anchor that has moved leaves and joins again.
 * This repository decides meanwhile if no other anchor votes. False if the anchor hasn't moved.
 */
async function removeIfMoved(
  group: ConsensusClient,
  { device, seat, address }: Anchor,
  timeoutMs: number,
): Promise<boolean> {
  const { configuration } = (await group.ledger()).state;
  const known = membersOf(configuration).find((one) => one.device === device && one.seat === seat);
  if (known === undefined || known.address === address) return false;
  const isLearner = configuration.learners.some(({ id }) => id === known.id);
  if (
    isLearner ||
    configuration.voters.some((other) => other.id !== known.id && other.address !== '')
  )
    await removeAnchor(group, showDevice(device), timeoutMs);
  else await takeOver(group, timeoutMs);
  return true;
}

/** Adds an anchor as a learner, and promotes it once it has caught up. */
async function join(
  group: ConsensusClient,
  anchor: Anchor,
  chain: CapChain,
  keepFounder: boolean,
  timeoutMs: number,
): Promise<Configuration> {
  const { device, seat } = anchor;
  const isThisAnchor = (member: Member): boolean =>
    member.device === device && member.seat === seat;
  await group.refresh(timeoutMs);
  await finishedConfiguration(group, timeoutMs);
  let { state } = await group.ledger();
  const members = membersOf(state.configuration);
  if (!members.some(isThisAnchor)) {
    if (members.some((member) => member.device === device)) throw seatChanged(device);
    const member = { id: state.nextMember, ...anchor };
    const caps = chain.map(encodeSignedCap);
    await configure(group, [{ change: 'add', member, caps }], timeoutMs);
    ({ state } = await group.ledger());
  }
  await untilMajorityHas(group, [anchor], state.index, timeoutMs);
  const learner = state.configuration.learners.find(isThisAnchor);
  if (learner === undefined) return state.configuration;
  const founder = state.configuration.voters.find(({ address }) => address === '');
  const changes: MembershipChange[] = [{ change: 'promote', id: learner.id }];
  if (founder !== undefined && !keepFounder) changes.push({ change: 'remove', id: founder.id });
  const configuration = await configure(group, changes, timeoutMs);
  // Waits until the anchor has the new configuration. The founder may be leaving, and then nobody
  // could send it to the anchor later.
  await untilMajorityHas(group, [anchor], configuration.index, timeoutMs);
  return configuration;
}

function seatChanged(device: DeviceId): WnError {
  return new WnError(
    'conflict',
    'that anchor’s data was copied or made anew after it began to vote',
    {
      safe: 'nothing was changed',
      hint: say`the anchor may have forgotten its votes, so remove it and add it again: ${wn('anchors remove', [showDevice(device)])}, then ${unfinished('anchors add')}`,
    },
  );
}

export interface RemoveAnchorResult {
  readonly device: string;
  /** The number of remaining voters. */
  readonly voters: number;
  /** Present if the anchor was a storage. This repository decides then. */
  readonly storage?: true;
  /** Present if only a second address of the storage was removed. The storage still decides. */
  readonly secondAddress?: true;
  /** Present if the anchor may have the last copy of something. Says how to save it. */
  readonly warning?: UserText;
}

function removedStorage(): RemoveAnchorResult {
  return { device: showDevice(STORAGE_DEVICE), voters: 1 };
}

/**
 * Ends only the vote; `retireAnchor` also ends the right. `who` is a device's id or name, an address,
 * or a remote's name. `onFound` runs before the change. Throws `not_found` or `conflict`.
 */
export async function removeAnchor(
  group: ConsensusClient,
  who: string,
  timeoutMs: number,
  onFound?: (member: Member) => Promise<void>,
): Promise<RemoveAnchorResult> {
  const { replica } = group.repository;
  const before = (await group.ledger()).state.configuration;
  if (await withdrawSecondAddress(group, who, timeoutMs))
    return { ...removedStorage(), secondAddress: true };
  const storage = decidingRemoteOf(group.repository);
  if (storage !== null && (isNamed(storage, who) || findMember(replica, before, who))) {
    const [warning] = await letRepositoryDecide(group, timeoutMs);
    return { ...removedStorage(), storage: true, ...(warning && { warning }) };
  }
  // The ledger has no address for that copy.
  if (isNamed(decidingSshRemoteOf(group.repository, before), who)) throw onlyVoterError();
  // Starting a voter adds an entry to the log, so a lone voter checks the argument first.
  if (storage !== null || (await group.route.local.isCurrent())) removable(replica, before, who);
  const { removed, voters } = await group.whileVoting(async () => {
    await group.refresh(timeoutMs);
    // An earlier command may have been killed or timed out, and its change ends only now.
    let changed = await finishedConfiguration(group, timeoutMs);
    const gone = findMember(replica, changed, who) ? undefined : findMember(replica, before, who);
    const member = gone ?? removable(replica, changed, who);
    if (gone === undefined) await checkRemainingVoters(group, changed, member, timeoutMs);
    await onFound?.(member);
    if (gone === undefined)
      changed = await configure(group, [{ change: 'remove', id: member.id }], timeoutMs);
    // The user may switch the anchor off after this returns, so the others must know of the change
    // by then.
    const left = changed.voters.filter(({ address }) => address !== '');
    if (left.length > 0) await untilMajorityHas(group, left, changed.index, timeoutMs);
    return { removed: member, voters: changed.voters.length };
  });
  return { device: showDevice(removed.device), voters };
}

/** What `removeAnchor` would do, by the ledger of this copy. Throws `not_found` or `conflict`. */
export async function previewAnchorRemoval(
  group: ConsensusClient,
  who: string,
): Promise<RemoveAnchorResult> {
  const { repository } = group;
  const { replica } = repository;
  const { configuration } = (await group.ledger()).state;
  const storage = decidingRemoteOf(repository);
  if (storage !== null) {
    if (isNamed(storage, who) || findMember(replica, configuration, who))
      return { ...removedStorage(), storage: true };
    const isSecond = (remote: Remote): boolean =>
      remote.sameAs !== undefined && isNamed(remote, who);
    if (replica.config.remotes.some(isSecond)) return { ...removedStorage(), secondAddress: true };
  }
  if (isNamed(decidingSshRemoteOf(repository, configuration), who)) throw onlyVoterError();
  const { id, device } = removable(replica, configuration, who);
  const voters = configuration.voters.filter((voter) => voter.id !== id).length;
  return { device: showDevice(device), voters };
}

function isNamed(remote: Remote | null, nameOrUrl: string): boolean {
  return remote?.name === nameOrUrl || remote?.url === nameOrUrl;
}

export function findMember(
  replica: Replica,
  configuration: Configuration,
  who: string,
): Member | undefined {
  const members = membersOf(configuration);
  const url =
    replica.config.remotes.find(({ name }) => name === who)?.url ??
    appendWorkspaceId(who, replica.ws);
  const named = members.filter(({ device }) => deviceIdAndName(replica, device).deviceName === who);
  return (
    members.find(({ device, address }) => showDevice(device) === who || address === url) ??
    (named.length === 1 ? named[0] : undefined)
  );
}

/** Throws `not_found`, or `conflict` for the only voter. */
function removable(replica: Replica, configuration: Configuration, who: string): Member {
  const member = findMember(replica, configuration, who);
  if (member === undefined) {
    throw new WnError('not_found', `no member of the group: ${who}`, {
      safe: 'nothing was changed',
      hint: hintForNonMember(replica, configuration, who),
    });
  }
  if (configuration.voters.every(({ id }) => id === member.id)) throw onlyVoterError();
  return member;
}

/** An anchor that only hosts the workspace may have the last copy of old versions, too. */
function hintForNonMember(replica: Replica, configuration: Configuration, who: string): UserText {
  const url = appendWorkspaceId(who, replica.ws);
  const remote = replica.config.remotes.find((one) => one.name === who || one.url === url);
  const device = remote && isWnUrl(remote.url) ? endpointOrNull(remote, '')?.device : null;
  if (!remote || !device || membersOf(configuration).some((member) => member.device === device))
    return say`see: ${wn('anchors status')}`;
  return say`it has no vote to end; before its data is deleted, run: ${FETCH_OLD_VERSIONS} && ${wn('remote remove', [remote.name])}`;
}

function onlyVoterError(): WnError {
  return new WnError('conflict', 'without it, nobody could decide: it is the only voter', {
    safe: 'nothing was changed',
    hint: say`first add another voter: ${wn('anchors add', ['ADDRESS'])}; or let this copy decide: ${wn('anchors add', ['.'])}; both keep the counters. If it is lost for good, only it may know the last numbers that jobs drew: ${wn('anchors recover', { skip: '100' })}`,
  });
}

/**
 * Throws `no_quorum` if most of the remaining voters don't answer. The change would wait for them,
 * and block all other requests.
 */
async function checkRemainingVoters(
  { context, repository: { replica } }: ConsensusClient,
  { voters }: Configuration,
  leaving: Member,
  timeoutMs: number,
): Promise<void> {
  const left = voters.filter(({ id }) => id !== leaving.id);
  if (left.length === voters.length) return;
  const asked = left.map(async (voter) =>
    voter.address === ''
      ? voter.device === replica.device
      : (await fetchStatusFromMember(context, replica, voter, timeoutMs)) !== null,
  );
  if (isMajorityOf(await Promise.all(asked), Boolean)) return;
  throw new WnError('no_quorum', 'without it, too few voters can be reached to decide', {
    hint: say`it stays in the group; run this again once the others answer: ${wn('anchors status')}`,
  });
}
