/**
 * `wn cap grant`: answers a `wn request` with a capability for the device that asked. The
 * capability travels as an operation in this device's log. Every member that has it admits the new
 * device, so no ticket is needed.
 */
import { isDeepStrictEqual } from 'node:util';
import { delegateCap } from '../../caps/attenuate.js';
import { encodeSignedCap } from '../../caps/cap.js';
import { DENY_MESSAGES } from '../../caps/reasons.js';
import type { CapRequest } from '../../caps/request.js';
import { WnError } from '../../core/errors.js';
import { commandName } from '../../core/hints/commandName.js';
import { showDevice, showId, type DeviceId } from '../../core/model/ids.js';
import { CAP_DEPTH_MAX } from '../../core/limits.js';
import { wn, elsewhere, workspacePath, type CommandFlags } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { checkMoreRights } from '../group/roster/moreRights.js';
import { beyondRoleWarning } from './otherRights.js';
import { grantWarnings } from './tickets.js';
import { IMPORT_KEY_HINT, type DeviceKeyArgument } from '../workspace/deviceArgument.js';
import type { Repository } from '../workspace/repository.js';
import { actsText, rightResult, widestCapOf, type RightResult } from '../results/capabilities.js';
import { firstFew } from '../../core/text/firstFew.js';
import type { GrantEnd } from '../results/grantEnd.js';
import { planDelegation, type DelegationOptions } from './delegation.js';

export interface GrantOptions extends DelegationOptions {
  /** Addresses from which the workspace can be fetched. If empty, this folder. */
  readonly via: readonly string[];
}

export interface DeviceGrant extends RightResult, GrantEnd {
  readonly cap: string;
  readonly device: string;
  readonly deviceName: string;
}

export interface GrantResult extends DeviceGrant {
  readonly addresses: readonly string[];
  /** The command to run on that device. */
  readonly next: UserText;
  readonly warnings: readonly UserText[];
}

/** Commits the grant. Throws `denied`. */
export async function grantRequestedRights(
  repository: Repository,
  request: DeviceKeyArgument,
  options: GrantOptions,
): Promise<GrantResult> {
  const { replica, location } = repository;
  if (request.device === replica.device) {
    throw new WnError('usage', 'this device made that request itself', {
      safe: 'nothing was changed',
      hint: say`give the line to somebody who may invite others: ${elsewhere(wn('cap grant', ['LINE']))}`,
    });
  }
  const { terms } = planDelegation(replica, options);
  const former = expiredRightFlags(replica, request.device);
  const granted = await grantToDevice(repository, request, options);
  const isNew = replica.authority.deviceOf(request.device).name === null;
  const addresses = options.via.length > 0 ? options.via : [location.root];
  const warnings = [
    ...grantWarnings(terms, addresses, options.via.length === 0),
    ...(request.isSshKey ? [IMPORT_KEY_HINT] : []),
  ];
  return {
    ...granted,
    addresses,
    // A known device has a copy already, so it only needs to sync.
    next: isNew ? elsewhere(wn('clone', [addresses[0] ?? ''])) : elsewhere(wn('sync')),
    warnings: [
      ...(isNew ? warnings : otherTermsWarning(granted, former)),
      ...(await beyondRoleWarning(replica, request.device)),
    ],
  };
}

/** A renewal with the default terms could take a right away, or open more folders than before. */
function otherTermsWarning(granted: DeviceGrant, former: GrantFlags | null): UserText[] {
  if (former === null || isDeepStrictEqual(former, flagsOfRight(granted))) return [];
  const again = wn('cap grant', [granted.device], former);
  return [
    say`the expired right of ${granted.deviceName} had other terms; to renew those instead: ${wn('cap revoke', [granted.cap.slice(0, 10)])}, then: ${again}`,
  ];
}

/** The flags of `wn cap grant` for the device's last right, if that has expired. Else null. */
export function expiredRightFlags(replica: Replica, device: DeviceId): GrantFlags | null {
  const last = widestCapOf(replica, device);
  const right = last && rightResult(replica, last);
  return right?.why === DENY_MESSAGES.expired ? flagsOfRight(right) : null;
}

type GrantFlags = CommandFlags<'cap grant'>;

function flagsOfRight({ act, path }: RightResult): GrantFlags {
  const acts = actsText(act);
  return {
    act: acts === 'write' ? null : acts === 'everything' ? act.join(',') : acts,
    path: path ? workspacePath(path) : null,
  };
}

/** What is left to do after a grant with the default addresses. */
export function adviceAfterGrant(
  { replica, location }: Repository,
  { addresses, next }: GrantResult,
): readonly UserText[] {
  const names = replica.config.remotes.map(({ name }) => name);
  if (names.length === 0) return [];
  if (addresses[0] === location.root)
    return [
      say`if that device syncs through ${firstFew(names)}, first send the right there: ${wn('sync')}`,
    ];
  // This copy doesn't know a device that has joined since its last sync.
  return printText(next) === commandName('sync')
    ? []
    : [say`if that device has a copy already, it only runs: ${elsewhere(wn('sync'))}`];
}

/** Commits a capability for a device's own key. Throws `denied`. */
export async function grantToDevice(
  repository: Repository,
  { device, name }: CapRequest,
  options: DelegationOptions,
): Promise<DeviceGrant> {
  const { replica } = repository;
  const { end } = planDelegation(replica, options);
  const given = await signGrant(repository, device, options);
  const deviceName = replica.authority.deviceOf(device).name ?? name;
  await repository.own.change(`rights for ${deviceName}`, (draft) => {
    draft.add({ op: 'grant', ...encodeSignedCap(given) });
  });
  const ids = { cap: showId(given.id), device: showDevice(device) };
  return { ...ids, deviceName, ...end, ...rightResult(replica, given) };
}

/** Signs a capability without committing it. Throws `denied`. */
export async function signGrant(
  { replica, signer }: Repository,
  device: DeviceId,
  options: DelegationOptions,
): Promise<ReturnType<typeof delegateCap>> {
  const { chain, terms } = planDelegation(replica, options);
  const parent = chain.at(-1);
  if (parent === undefined || chain.length > CAP_DEPTH_MAX) {
    throw new WnError(
      'denied',
      'this device can’t pass rights on: its own came through too many devices',
      {
        safe: 'nothing was changed',
        hint: 'run it on the device that made the workspace',
      },
    );
  }
  const given = delegateCap(parent, { ...terms, aud: device }, await signer(), replica.ports.rng);
  checkMoreRights(replica, { way: 'grant', cap: given.cap });
  return given;
}
