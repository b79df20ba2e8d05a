/**
 * `wn anchors remove`. The steps have this order, since each needs what the next one ends:
 *
 * 1. The anchor leaves the group. The majority for that change may need its vote.
 * 2. This copy saves what only the anchor has.
 * 3. The right from `wn anchors add` ends, so members send the anchor nothing more.
 * 4. The anchor is told, so that it refuses the commits of members who haven't heard of that yet.
 *
 * A second run skips what is done. So it also ends the right of an anchor that has left the group
 * in another way, as by `wn anchors recover`.
 */
import type { SignedCap } from '../../caps/cap.js';
import { hasRights } from '../../caps/acts.js';
import { ANCHOR_RIGHTS } from '../../caps/roster/terms.js';
import { nonEmpty } from '../../core/collections.js';
import { hasCode, orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { parseDevice, showDevice, type DeviceId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { greetingFrame } from '../../sync/handover.js';
import { readJsonCache, writeJsonCache } from '../../sync/remoteFiles.js';
import { ReplicaStore } from '../../sync/replicaStore.js';
import type { MemberAddress } from '../group/callMember.js';
import type { ConsensusClient } from '../group/client.js';
import { endInRoster } from './endings.js';
import { appendWorkspaceId } from '../remotes/connect/address.js';
import { endpointOf } from '../remotes/endpoint.js';
import { askToFreeze } from '../remotes/hostRequest.js';
import { hasOnlyAnchorRights } from '../remotes/anchorRights.js';
import { deviceAt, isRemovedAnchor } from '../remotes/learnedRemotes.js';
import { dropRemote, readConfiguredRemotes } from '../remotes/remotes.js';
import { fetchBeforeEnding } from '../rights/endingExchange.js';
import { endRights } from '../rights/endRights.js';
import { findDeviceByNameOrId } from '../rights/revoke.js';
import { partlyIf, type Outcome } from '../workspace/outcome.js';
import {
  findMember,
  previewAnchorRemoval,
  removeAnchor,
  type RemoveAnchorResult,
} from '../anchors/addAndRemove.js';
import { saveLastCopies } from '../anchors/lastCopies.js';

/** The anchor's remote goes with its vote, so only this file lets a second run use the same name. */
const UNFINISHED_PATH = 'remotes/anchor-removal';

interface UnfinishedRemoval extends MemberAddress {
  /** What the user has called the anchor. */
  readonly who: string;
}

export interface RetireAnchorOptions {
  readonly timeoutMs: number;
  /** Ends only the vote. */
  readonly keepCopy: boolean;
  readonly dryRun: boolean;
}

export interface RetireAnchorResult extends RemoveAnchorResult {
  /** Present if the anchor has no right left. Devices that know this send it no more commits. */
  readonly rightEnded?: true;
  /** Present if the anchor hasn't confirmed that, and so may store what the other devices send. */
  readonly unconfirmed?: true;
  /** Present if a second run has found that nothing is left only at the anchor. */
  readonly allCopied?: true;
  /** Present if a run with this address would get that confirmation, or end the right of a plain copy. */
  readonly address?: string;
  /** Present if the anchor still has a right, and so gets all new commits. */
  readonly keepsRight?: true;
  /** The remotes that don't know yet that its right has ended. */
  readonly unsent?: readonly string[];
  readonly dryRun?: true;
}

/** `who` is as for `removeAnchor`. Throws `not_found`, `conflict` or `no_quorum`. */
export async function retireAnchor(
  group: ConsensusClient,
  who: string,
  options: RetireAnchorOptions,
): Promise<Outcome<RetireAnchorResult>> {
  const { context, repository } = group;
  const { replica } = repository;
  const { timeoutMs, keepCopy, dryRun } = options;
  if (dryRun) await fetchBeforeEnding(context, repository);
  const { removed, anchor } = await endVote(group, who, options);
  const device = parseDevice(removed.device);
  const ending = (): readonly SignedCap[] =>
    anchor === null || keepCopy ? [] : rightsFromAdding(replica, device);
  if (dryRun) return { ...removed, ...rightAfter(replica, device, ending()), dryRun };
  if (anchor === null) return { ...removed, ...rightAfter(replica, device, []) };

  const mayLoseRight = !rightAfter(replica, device, rightsFromAdding(replica, device)).keepsRight;
  const losesRight = rightAfter(replica, device, ending()).keepsRight !== true;
  const warning = await saveLastCopies(group, anchor, timeoutMs, {
    ...(losesRight && { retry: wn('anchors remove', [anchor.address]) }),
    // A voter whose right has ended may be stolen. Only a second run calls it.
    withoutRight: anchor.hadLeft,
  });
  const ended = keepCopy ? [] : await endAnchorRight(group, device, timeoutMs).catch(rethrowIfBug);
  const result = { ...removed, ...(warning && { warning }), ...rightAfter(replica, device, []) };
  if (hasCode(ended, 'interrupted')) throw ended;
  if (ended instanceof WnError) return partlyIf(result, rightStaysText(anchor, ended));
  const isRemoved = isRemovedAnchor(replica, device);
  const unconfirmed = isRemoved && !(await disconnect(group, anchor, timeoutMs));
  await replica.ports.storage.remove(UNFINISHED_PATH);
  return {
    ...result,
    ...(unconfirmed && { unconfirmed }),
    ...(isRemoved && anchor.hadLeft && warning === null && { allCopied: true }),
    ...((unconfirmed || (result.keepsRight && mayLoseRight)) && { address: anchor.address }),
    ...nonEmpty({ unsent: ended }),
  };
}

interface EndedVote {
  readonly removed: RemoveAnchorResult;
  /** Null for a storage, and for a copy that has no address of an anchor. */
  readonly anchor: (MemberAddress & { readonly hadLeft: boolean }) | null;
}

async function endVote(
  group: ConsensusClient,
  who: string,
  { timeoutMs, dryRun }: RetireAnchorOptions,
): Promise<EndedVote> {
  const { replica } = group.repository;
  const unfinished = await unfinishedRemoval(group, who);
  const meant = unfinished === null ? who : showDevice(unfinished.device);
  const { configuration } = (await group.ledger()).state;
  let member: MemberAddress | undefined = findMember(replica, configuration, meant);
  const onFound = async ({ device, address }: MemberAddress): Promise<void> => {
    member = { device, address };
    if (address !== '')
      await writeJsonCache(replica.ports.storage, UNFINISHED_PATH, { who, ...member });
  };
  try {
    const removed = await (dryRun
      ? previewAnchorRemoval(group, meant)
      : removeAnchor(group, meant, timeoutMs, onFound));
    const isServer = member !== undefined && member.address !== '' && removed.storage !== true;
    return { removed, anchor: isServer ? { ...member!, hadLeft: false } : null };
  } catch (error) {
    const former = hasCode(error, 'not_found') && (unfinished ?? findFormerAnchor(replica, who));
    if (!former) throw error;
    const { voters } = (await group.ledger()).state.configuration;
    if (voters.some(({ device }) => device === former.device)) throw error;
    if (!dryRun) await onFound(former);
    const removed = { device: showDevice(former.device), voters: voters.length };
    return { removed, anchor: { ...former, hadLeft: true } };
  }
}

/** Throws `conflict` if another anchor has taken over the name, as one does with `origin`. */
async function unfinishedRemoval(
  group: ConsensusClient,
  who: string,
): Promise<MemberAddress | null> {
  const { replica } = group.repository;
  const begun = await readJsonCache<UnfinishedRemoval>(replica.ports.storage, UNFINISHED_PATH);
  if (begun?.who !== who) return null;
  const namesake = findMember(replica, (await group.ledger()).state.configuration, who);
  if (namesake === undefined || namesake.device === begun.device) return begun;
  throw new WnError('conflict', `${who} names another anchor than at an unfinished removal`, {
    safe: 'nothing was changed',
    hint: say`to finish that removal: ${wn('anchors remove', [begun.address])}`,
  });
}

/** An anchor outside of the group, whose right may have ended already. */
function findFormerAnchor(replica: Replica, who: string): MemberAddress | null {
  const { remotes, knownAnchors = [], formerAnchors = [] } = replica.config;
  const url = remotes.find(({ name }) => name === who)?.url ?? appendWorkspaceId(who, replica.ws);
  const device = deviceAt(url) ?? orNull(() => findDeviceByNameOrId(replica, who));
  const urls = [url, ...remotes.map((remote) => remote.url), ...knownAnchors, ...formerAnchors];
  const address = urls.find((one) => deviceAt(one) === device);
  if (device === null || address === undefined) return null;
  return hasOnlyAnchorRights(replica, device) ? { device, address } : null;
}

/**
 * The rights in force that `wn anchors add` has given to an anchor. None for a member's device, and
 * not the right to read from a ticket of `wn anchor allow`.
 */
function rightsFromAdding(replica: Replica, device: DeviceId): readonly SignedCap[] {
  if (!hasOnlyAnchorRights(replica, device)) return [];
  return replica.authority
    .capsInForce(device, replica.ports.clock.wallMs())
    .filter(({ cap }) => hasRights(cap.act, ANCHOR_RIGHTS));
}

function rightAfter(
  { authority, ports, device: own }: Replica,
  device: DeviceId,
  ending: readonly SignedCap[],
): Pick<RetireAnchorResult, 'keepsRight' | 'rightEnded'> {
  if (device === own || authority.deviceOf(device).caps.length === 0) return {};
  const stays = ({ id }: SignedCap): boolean => ending.every((one) => one.id !== id);
  const keepsRight = authority.capsInForce(device, ports.clock.wallMs()).some(stays);
  return keepsRight ? { keepsRight } : { rightEnded: true };
}

/** Returns the remotes that haven't heard of the end yet. Throws `denied`. */
async function endAnchorRight(
  { context, repository }: ConsensusClient,
  device: DeviceId,
  timeoutMs: number,
): Promise<readonly string[]> {
  const { replica } = repository;
  const { roster } = replica.authority;
  const rights = (): readonly SignedCap[] => rightsFromAdding(replica, device);
  const key = roster.key(device);
  if (key?.endedMs === null && hasOnlyAnchorRights(replica, device)) {
    const { name } = roster.member(key.member)!;
    const changesFor = () => [{ change: 'remove', name }] as const;
    const select = () => ({ about: `remove ${name}`, keys: [], rights: rights(), changesFor });
    const { result } = await endInRoster(context, repository, select, { timeoutMs });
    if (result.stillListed === true)
      throw new WnError(
        'no_quorum',
        'the group didn’t answer, so the list of members still has it',
      );
    if (rights().length === 0) return result.unsent ?? [];
  }
  if (rights().length === 0) return [];
  const what = `the anchor ${replica.authority.deviceOf(device).name ?? showDevice(device)}`;
  const terms = { what, since: null, withInvited: false, withTickets: false, force: false };
  return (await endRights(context, repository, () => ({ caps: rights(), ...terms }))).unsent ?? [];
}

function rightStaysText({ address }: MemberAddress, { message, code }: WnError): UserText {
  const where = code === 'denied' ? 'on a device that may end its right' : 'again';
  return say`the anchor no longer votes, but its removal isn’t finished: ${message}; run this ${where}: ${wn('anchors remove', [address])}`;
}

/** Tells the anchor, and drops its remotes, with which each sync would fail. True if it has confirmed. */
async function disconnect(
  { context, repository: { replica } }: ConsensusClient,
  { device, address }: MemberAddress,
  connectMs: number,
): Promise<boolean> {
  const { config, ports } = replica;
  const tell = async (): Promise<boolean> => {
    const { channel } = await endpointOf(address, context.cwd).open(context, config, { connectMs });
    const hello = greetingFrame('host', new ReplicaStore(replica), ports.rng);
    return askToFreeze(channel, hello, ports.clock);
  };
  const answer = await tell().catch(rethrowIfBug);
  for (const { name, url } of await readConfiguredRemotes(replica))
    if (deviceAt(url) === device) await dropRemote(replica, name);
  return answer === true;
}
