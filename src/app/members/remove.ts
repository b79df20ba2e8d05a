/** Removes a member, or one of a member's devices. */
import type { SignedCap } from '../../caps/cap.js';
import type { RosterChange } from '../../caps/roster/changes.js';
import type { RosterKey, RosterMember } from '../../caps/roster/records.js';
import type { MemberTerms } from '../../caps/roster/terms.js';
import { orNull, WnError } from '../../core/errors.js';
import { hlcMs } from '../../core/model/hlc.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { RevokeResult } from '../rights/endRights.js';
import { CapHolderLookup, holderText, type CapHolder } from '../rights/holders.js';
import { allCapsOfDevice } from '../rights/revoke.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { partlyIf, type Outcome } from '../workspace/outcome.js';
import { additionsBy, mayRemoveAtOnce, removalOfAddition, type Addition } from './additions.js';
import { endingOfVote } from './decide.js';
import {
  endInRoster,
  type MemberEnding,
  type RosterEndingOptions,
  type RosterEndingResult,
} from './endings.js';
import { leftoversOf, type Leftovers } from './leftovers.js';
import { memberResult } from './list.js';
import { ownMember, pinMember } from './names.js';
import { usualTerms } from './terms.js';

export interface RemovalResult extends RosterEndingResult, Leftovers {
  readonly member: string;
  /** After the removal of one device: the member's others. Absent if the member is gone. */
  readonly otherDevices?: readonly CapHolder[];
  /** Other members to which the removed device has added a device or secret that stays, newest first. */
  readonly addedTo?: readonly string[];
}

type Removed = Outcome<RemovalResult>;

export async function removeMember(
  context: Context,
  repository: Repository,
  typedName: string,
  options: RosterEndingOptions,
): Promise<Removed> {
  // A second removal can only reach further back.
  const orRemoved = options.since !== undefined;
  const find = pinMember(repository.replica, typedName, { orRemoved });
  const removed = await remove(context, repository, options, () => {
    const member = find();
    const { name, keys } = member;
    return {
      member,
      about: `remove ${name}`,
      keys,
      changesFor: () => [{ change: 'remove', name }],
    };
  });
  return endingOf(removed);
}

type DeviceRemovalOptions = RosterEndingOptions & { readonly withInvited: boolean };

/** Ends an ordinary revocation before its commit. */
class DeviceOfMember extends Error {}

/**
 * Removes a member's device from the roster. Any other device goes to `revoke`, which must fetch
 * before it calls `rights`. That fetch may show that the device belongs to a member after all.
 */
export async function removeOrRevokeDevice(
  context: Context,
  repository: Repository,
  findDevice: () => DeviceId,
  options: DeviceRemovalOptions,
  revoke: (rights: () => readonly SignedCap[]) => Promise<RevokeResult>,
): Promise<Removed | RevokeResult> {
  const { replica } = repository;
  const isOfMember = (device: DeviceId | null): boolean =>
    device !== null && replica.authority.roster.key(device)?.kind === 'device';
  const rights = (): readonly SignedCap[] => {
    if (isOfMember(findDevice())) throw new DeviceOfMember();
    return allCapsOfDevice(replica, findDevice());
  };
  try {
    if (!isOfMember(orNull(findDevice))) return await revoke(rights);
  } catch (error) {
    if (!(error instanceof DeviceOfMember)) throw error;
  }
  return removeDevice(context, repository, findDevice(), options);
}

/**
 * The devices that it has added stay, unless they came after `since`. `withInvited` ends all that
 * belong to the same member.
 */
async function removeDevice(
  context: Context,
  repository: Repository,
  device: DeviceId,
  options: DeviceRemovalOptions,
): Promise<Removed> {
  const { replica } = repository;
  const holders = new CapHolderLookup(replica);
  let kept: readonly RosterKey[] = [];
  let staying: readonly Addition[] = [];
  const removed = await remove(context, repository, options, () => {
    const { roster } = replica.authority;
    const member = roster.member(roster.key(device)!.member)!;
    const added = roster
      .keysOf(member)
      .filter(
        ({ key, kind, addedBy }) => kind === 'device' && addedBy === device && key !== device,
      );
    const changesFor: MemberEnding['changesFor'] = (since) => {
      const untilMs = since === null ? Infinity : hlcMs(since.time);
      kept = options.withInvited ? [] : added.filter(({ addedMs }) => addedMs <= untilMs);
      const keep = kept.map(({ key }) => key);
      const others = additionsBy(roster, device, since === null ? 0 : untilMs);
      const by = since === null ? null : termsOfRemover(replica, member, options);
      const going = others.filter((one) => by !== null && mayRemoveAtOnce(by, one));
      staying = others.filter((one) => !going.includes(one));
      const own: RosterChange = { change: 'removeKeys', name: member.name, keys: [device], keep };
      return [own, ...going.map(removalOfAddition)];
    };
    return {
      member,
      about: `revoke ${holderText(holders.show(device))}`,
      keys: [device],
      changesFor,
    };
  });
  const { roster } = replica.authority;
  const member = roster.member(roster.key(device)!.member)!;
  const ended = new Set(removed.revoked.map((right) => right.device));
  const others = kept.filter(({ key }) => key !== replica.device && !ended.has(showDevice(key)));
  const addedTo = staying
    .filter(({ keys }) => !keys.includes(replica.device))
    .map((one) => one.member.name);
  const otherDevices = memberResult(replica, member)
    .devices.filter((one) => !ended.has(one.device))
    .map(({ device: id, name }) => ({ device: id, deviceName: name, kind: 'device' }) as const);
  return endingOf({
    ...removed,
    kept: others.map(({ key }) => holders.show(key)),
    ...(member.removedMs === null && { otherDevices }),
    ...(addedTo.length > 0 && { addedTo }),
  });
}

/** Null if other owners must agree to the removal, since their requests must have equal changes. */
function termsOfRemover(
  replica: Replica,
  holder: RosterMember,
  { recoveryKey }: RosterEndingOptions,
): MemberTerms | null {
  if (recoveryKey !== undefined) return usualTerms(replica, 'owner');
  const own = ownMember(replica);
  const isVote = holder.terms.role === 'owner' && holder.number !== own?.number;
  return isVote ? null : (own?.terms ?? null);
}

async function remove(
  context: Context,
  repository: Repository,
  options: RosterEndingOptions,
  select: () => MemberEnding & { readonly member: RosterMember },
): Promise<RemovalResult> {
  let member = '';
  let leftovers: ReturnType<typeof leftoversOf> | undefined;
  const selectAndNote = (): MemberEnding => {
    const ending = select();
    member = ending.member.name;
    leftovers = leftoversOf(repository, ending.member, ending.keys);
    return ending;
  };
  const { result, plan } = await endInRoster(context, repository, selectAndNote, options);
  return { ...result, member, ...leftovers?.(plan) };
}

function endingOf(result: RemovalResult): Removed {
  if (result.stillListed !== true) return endingOfVote(result);
  const message =
    'the rights have ended, but the list of members is unchanged; run the command again when the group can decide';
  return partlyIf(result, message);
}

/** An owner without a device would still count in every majority, and could never vote. */
export function checkOwnerKeepsDevice(replica: Replica): void {
  const member = ownMember(replica);
  if (member?.terms.role !== 'owner' || replica.author.held.length === 0) return;
  const { authority, device, ports } = replica;
  const isOther = ({ key, kind }: RosterKey): boolean =>
    kind === 'device' && key !== device && authority.actingCap(key, ports.clock.wallMs()) !== null;
  if (authority.roster.keysOf(member).some(isOther)) return;
  throw new WnError('invalid', `this is the last device of ${member.name}, who is an owner`, {
    safe: 'nothing was changed',
    hint: say`to leave for good: ${wn('member remove', [member.name])}; or first add a device: ${wn('member invite')}`,
  });
}
