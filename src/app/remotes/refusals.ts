/** Explains exchanges that ended with `denied`: which side lacks a right, and what to do. */
import { WnError } from '../../core/errors.js';
import type { DeviceId } from '../../core/model/ids.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { uploadCommand } from '../../node/ssh/remoteCommand.js';
import type { Replica } from '../../repo/replica.js';
import type { Remote } from '../../repo/config/api.js';
import { howMemberGetsRight, memberOfDevice } from '../../repo/rights/api.js';
import { lastDeviceAtRemote } from '../../sync/checkpointStore.js';
import { isPeerTooOld, peerTooOldError } from '../../sync/session/refusal.js';
import type { Repository } from '../workspace/repository.js';
import { expiredMemberOf, mayVote, renewalCommand } from '../results/expiredMember.js';
import { widestCapOf } from '../results/capabilities.js';
import { mergeIntoOtherHint } from './twoWorkspaces.js';
import { parseAddressOfKind } from './connect/address.js';
import { newAnchorHintSuffix } from './advice.js';

/** True if the remote refused this device. Only that kind of `denied` comes with a hint. */
export function isRefusedByRemote(error: WnError | null): boolean {
  return error?.code === 'denied' && error.hint !== undefined;
}

export const REMOTE_LACKS_RIGHT_TEXT = 'its device has no valid right to this workspace';

export function lacksRightThere({ details }: WnError): boolean {
  return details['remoteLacksRight'] === true;
}

/** True if a host has answered, and doesn't admit this device. A storage only checks logins. */
export function isDeviceRefused(error: WnError): boolean {
  return error.details['refusal'] === 'denied' && !lacksRightThere(error);
}

/**
 * Adds a hint to a `denied` error. If this copy refused the remote, the session's error is vague on
 * purpose, because the remote receives it too. This function then gives the user the real reason.
 * Returns other errors as `explainOldPeer` does.
 */
export function explainDenial(
  repository: Repository,
  remote: Remote,
  error: WnError | null,
): WnError | null {
  if (error?.code !== 'denied') return error && explainOldPeer(remote, error);
  const { replica, location } = repository;
  if (isDeviceRefused(error) && holdsOtherWorkspace(repository, remote)) {
    return new WnError('denied', `${remote.url} holds another workspace`, {
      safe: 'nothing was exchanged',
      hint: mergeIntoOtherHint(location.root, { address: remote.url, grant: true }),
      details: error.details,
    });
  }
  if (isRefusedByRemote(error)) {
    const { message, details } = error;
    const own = isDeviceRefused(error) ? memberOfDevice(replica.authority, replica.device) : null;
    const member = own?.isEnrolled === true ? own.member : null;
    const hint =
      member?.kind === 'person'
        ? removedOrUnknownHint(remote, member.name)
        : (isDeviceRefused(error) && howMemberGetsRight(replica)) || (error.wording.hint ?? '');
    return new WnError('denied', message, {
      hint: say`${hint}${newAnchorHintSuffix(remote)}`,
      details,
    });
  }
  return remoteLacksRightError(
    replica,
    remote,
    lastDeviceAtRemote(replica.ports.storage, remote.name),
    error,
  );
}

/** If the remote's `wn` is too old, names the remote, and offers an SSH host the upload. Keeps other errors. */
export function explainOldPeer({ name, url, servePath }: Remote, error: WnError): WnError {
  if (!isPeerTooOld(error)) return error;
  const takesUpload = servePath === undefined && parseAddressOfKind('ssh', url, '/') !== null;
  const upload = say`to update wn there, upload this version: ${uploadCommand(url)}`;
  return peerTooOldError(`the machine at ${name}`, takesUpload ? upload : undefined);
}

/** A remote refuses a device that it hasn't heard of in the same way as a removed one. */
function removedOrUnknownHint({ name }: Remote, member: string): UserText {
  return say`if this device is new, ${name} may not know it yet: run ${elsewhere(wn('sync'))} on the device that invited it; otherwise this device or ${member} may have been removed; an admin sees that in ${elsewhere(wn('device list', [member]))}, and can make a new invitation`;
}

/**
 * A host doesn't say why it refuses. But each copy of a workspace without a list of members admits
 * the founder, so a host that has never done so has another workspace.
 */
function holdsOtherWorkspace({ replica, location }: Repository, { name, url }: Remote): boolean {
  const { authority, author, device, ports } = replica;
  return (
    authority.genesis()?.creator === device &&
    authority.roster.head === null &&
    author.held.length > 0 &&
    lastDeviceAtRemote(ports.storage, name) === null &&
    parseAddressOfKind('ssh', url, location.root) !== null
  );
}

/** The error for a remote whose right has ended. `device` is the remote's device, if known. */
export function remoteLacksRightError(
  replica: Replica,
  { name }: Remote,
  device: DeviceId | null,
  cause: WnError | null,
): WnError {
  return new WnError('denied', REMOTE_LACKS_RIGHT_TEXT, {
    hint: expiredMemberHint(replica, device) ?? endedRightHint(replica, name, device),
    details: { ...cause?.details, remoteLacksRight: true },
    cause,
  });
}

function expiredMemberHint(replica: Replica, device: DeviceId | null): UserText | null {
  const member = device === null ? null : expiredMemberOf(replica, device);
  if (member === null) return null;
  const ifVoter = mayVote(member)
    ? say`; if too few voters are left to decide that, ${wn('anchors status')} has the steps`
    : '';
  return say`the membership of ${member.name} has expired; to renew it, an admin runs: ${elsewhere(renewalCommand(member))}, then ${elsewhere(wn('sync'))}${ifVoter}`;
}

function endedRightHint(replica: Replica, name: string, device: DeviceId | null): UserText {
  const { roster } = replica.authority;
  const key = device === null ? null : roster.key(device);
  const member = key && roster.member(key.member);
  // A grant or a ticket would give a member's device a right beside its role.
  const letIn = member
    ? ''
    : say`; to let it in again, run there ${elsewhere(wn('request'))}, and here ${wn('cap grant', ['LINE'])}`;
  const renew = member
    ? wn('member set', [member.name], { expires: '90d' })
    : say`${wn('invite')}, and there ${elsewhere(wn('join', ['TICKET']))} or ${elsewhere(wn('anchor allow', ['TICKET']))}`;
  return device !== null && wasDeviceRevoked(replica, device)
    ? say`its right was revoked; to remove it: ${wn('remote remove', [name])}${letIn}`
    : say`to fetch its earlier commits, run there ${elsewhere(wn('bundle', ['FILE']))}, and here ${wn('unbundle', ['FILE'])}; to renew its right, run here ${renew}`;
}

/** An anchor that has left the group may no longer host the workspace, and then refuses everybody. */
export function hasLeftGroup({ replica, location }: Repository, { url }: Remote): boolean {
  const address = parseAddressOfKind('wn', url, location.root);
  return address !== null && wasDeviceRevoked(replica, address.device);
}

/**
 * True if the device's right was revoked. False if it is valid, has expired or never existed. Also
 * true once a shortened membership has expired, because the roster has ended the longer right.
 */
export function wasDeviceRevoked(replica: Replica, device: DeviceId): boolean {
  const { authority } = replica;
  const last = widestCapOf(replica, device);
  const chain = last && authority.chainOf(last.id);
  return chain !== null && authority.isRevoked(chain, null);
}
