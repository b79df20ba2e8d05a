/**
 * The check of `wn doctor` for the control of a workspace: after the loss of one machine, could
 * somebody still remove a member or replace an anchor? And does this device belong to a member? It
 * reports nothing if all is well.
 */
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { ownMember } from '../members/names.js';
import { recoveryKeyLeftHere } from '../copies/recoveryKeyPlace.js';
import { CapHolderLookup } from '../rights/holders.js';
import { rightsOfSuccessor } from '../rights/revoke.js';
import type { Repository } from '../workspace/repository.js';
import { capsInForce, holdersOf, isAdministrator } from '../rights/chains.js';
import { warning, type Finding } from './finding.js';
import { isUnattended, memberOfDevice } from '../../repo/rights/api.js';
import { hasRights, RIGHT_BITS } from '../../caps/acts.js';

/** With so few devices and no anchor, the one that is left can simply begin a new workspace. */
const PERSONAL_DEVICES_MAX = 2;

export function checkControl(repository: Repository): readonly Finding[] {
  const { replica } = repository;
  const holders = new CapHolderLookup(replica);
  const rights = capsInForce(replica).filter(({ cap }) => holders.kindOf(cap.aud) === 'device');
  const devices = holdersOf(rights);
  // A device that is alone loses the files with the machine, too.
  if (devices.size < 2) return [];
  const keyFile = recoveryKeyLeftHere(repository);
  if (keyFile !== null) {
    return [
      warning(
        `the recovery key is still on this machine, in ${keyFile}, so it would be lost or stolen with it`,
        'move that file to a safe place elsewhere, such as a password manager',
      ),
    ];
  }
  if (replica.authority.roster.isStarted)
    return [...checkOwners(replica, devices), ...checkOwnMembership(replica)];
  if (replica.authority.genesis()?.recovery != null) return [];
  const admins = holdersOf(rights.filter(isAdministrator));
  // Only the administrator can repair it.
  if (admins.size !== 1 || !admins.has(replica.device)) return [];
  const hasAnchor = (replica.config.knownAnchors ?? []).length > 0;
  if (devices.size <= PERSONAL_DEVICES_MAX && !hasAnchor) return [];
  const act = rightsOfSuccessor(rights.find(isAdministrator));
  return [
    warning(
      'this device is the only administrator, and there is no recovery key; without it, nobody could remove a member or replace an anchor',
      say`make a device on another machine an administrator: ${wn('invite', { act, expires: '0' })}; there: ${elsewhere(wn('join', ['TICKET']))}, then ${elsewhere(wn('sync'))}`,
    ),
  ];
}

/** An owner who has lost the only device still counts, so the others must be a majority alone. */
function checkOwners(replica: Replica, devices: ReadonlySet<DeviceId>): readonly Finding[] {
  const { roster } = replica.authority;
  // Only an owner can repair it.
  if (roster.head?.recovery != null || ownMember(replica)?.terms.role !== 'owner') return [];
  const owners = (roster.head?.owners ?? [])
    .flatMap((number) => roster.member(number) ?? [])
    .map(({ name, keys }) => ({ name, count: keys.filter((key) => devices.has(key)).length }))
    .filter(({ count }) => count > 0);
  const needed = owners.filter(({ count }) => count === 1).map(({ name }) => name);
  if (owners.length - Math.min(needed.length, 1) >= roster.majority) return [];
  const why =
    owners.length < roster.majority
      ? 'too few owners have a device to make a majority'
      : `the owners would have no majority without the only device of ${needed.join(' or ')}`;
  return [
    warning(
      `there is no recovery key, and ${why}`,
      say`make a key, and keep it elsewhere: ${wn('member recovery-key', { out: 'FILE' })}; or give each owner a second device (${wn('member invite')}), or have three owners`,
    ),
  ];
}

/** A device that got its right by `wn clone` or a ticket works, but nobody sees whose it is. */
function checkOwnMembership({ authority, author, device }: Replica): readonly Finding[] {
  if (authority.roster.key(device) !== null || isUnattended(authority, device)) return [];
  if (memberOfDevice(authority, device)?.member.kind === 'ci') return [];
  if (!author.held.some(({ cap }) => hasRights(cap.act, RIGHT_BITS.write))) return [];
  const invite = elsewhere(wn('member invite', ['NAME'], { key: showDevice(device) }));
  return [
    warning(
      'this device belongs to no member, so its commits show no member’s name',
      say`to make it a device of the member NAME, run on an owner’s device: ${invite}; then here: ${wn('sync')}`,
    ),
  ];
}
