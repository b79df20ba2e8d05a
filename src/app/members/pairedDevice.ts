/** Lets `wn pair` add a device to the person who runs it, and asks whether it is that person's. */
import type { CapRequest } from '../../caps/request.js';
import { newKey, type RosterChange } from '../../caps/roster/changes.js';
import { STRONG_TIMEOUT_MS } from '../../consensus/limits.js';
import { WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { showDevice, showId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { rightResult, widestCapOf } from '../results/capabilities.js';
import type { DeviceGrant } from '../rights/grant.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { decide } from './decide.js';
import { ownMember } from './names.js';
import { isKeyRevoked, removalOfRevokedDevices } from './revokedDevices.js';

/** Null unless this device belongs to a person in the list of members. */
export function ownPersonName(replica: Replica): string | null {
  const member = ownMember(replica);
  return member?.kind === 'person' ? member.name : null;
}

export const OTHER_PERSON_NOTE = say`that person becomes no member, and the right ends with yours; to add a colleague: ${wn('member add', ['NAME'])}`;

/**
 * Asks a member at a terminal, because an own device gets the member's role. Null if nobody is asked.
 * Throws `denied` if it is another person's, and this device can't let anybody in.
 */
export async function askWhoseDevice(
  context: Context,
  replica: Replica,
): Promise<'own' | 'other' | null> {
  const member = context.interactive ? ownMember(replica) : null;
  if (member?.kind !== 'person') return null;
  const text = `Is the new device your own (${member.name}, ${member.terms.role}), not another person’s`;
  if (await context.prompter.confirm(context, { text, flag: '--act' })) return 'own';
  if (replica.author.may(['delegate'], [])) return 'other';
  throw new WnError('denied', 'your role can’t let another person in', {
    safe: 'nothing was changed',
    hint: say`ask an admin to run: ${elsewhere(wn('member add', ['NAME']))}`,
  });
}

/** Throws `denied`, `exists` for another member's device, or `no_quorum`. */
export async function addPairedDevice(
  context: Context,
  repository: Repository,
  member: string,
  { device, name: label }: CapRequest,
): Promise<DeviceGrant & { readonly member: string }> {
  const { replica } = repository;
  const known = replica.authority.roster.key(device);
  const own = ownMember(replica);
  if (known?.endedMs !== null || known.member !== own?.number || isKeyRevoked(replica, known)) {
    const removal = own === null ? [] : removalOfRevokedDevices(replica, own);
    const keys = [newKey('device', device, { label })];
    const change: RosterChange = { change: 'addKeys', name: member, keys };
    const options = { timeoutMs: STRONG_TIMEOUT_MS };
    await decide(context, repository, [...removal, change], `add ${label} to ${member}`, options);
  }
  const given = widestCapOf(replica, device)!;
  const deviceName = replica.authority.deviceOf(device).name ?? label;
  const ids = { cap: showId(given.id), device: showDevice(device) };
  return { ...ids, deviceName, member, ...rightResult(replica, given) };
}
