/** Lists and revokes the devices and open invitations of a workspace, for the board. */
import { ALL_RIGHTS, countRights } from '../../caps/acts.js';
import { WnError } from '../../core/errors.js';
import { parseDevice } from '../../core/model/ids.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { printText, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import {
  type RightResult,
  whyInvalidText,
  showTimeOrNull,
  whyNotInForce,
} from '../../app/results/capabilities.js';
import { backgroundStatus } from '../../app/findings/backgroundStatus.js';
import { remoteStatusText } from '../../app/remotes/lag.js';
import { remoteStatuses } from '../../app/remotes/remotes.js';
import { allCaps, capByPrefix, capResult } from '../../app/rights/chains.js';
import { listDevices } from '../../app/rights/devices.js';
import { RevocationPlan } from '../../app/rights/revocationPlan.js';
import { CapHolderLookup } from '../../app/rights/holders.js';
import { endingLines } from '../../app/rights/endingText.js';
import { endRights } from '../../app/rights/endRights.js';
import { allCapsOfDevice, type Ending } from '../../app/rights/revoke.js';
import type { Repository } from '../../app/workspace/repository.js';
import type { BoardSession } from './session.js';
import { authorOnBoard } from './cardClaims.js';
import type { Invitation, DevicesAndInvitations } from './types.js';
import { namesInProse } from '../../app/results/inWords.js';

/** The rights beyond reading and changing files. */
const RIGHTS_IN_WORDS: Readonly<Record<string, string>> = {
  strong: 'claim tasks',
  execute: 'run jobs',
  delegate: 'invite others',
  admin: 'revoke devices',
  vote: 'vote on claims',
  purge: 'erase history',
};

export async function loadDevicesAndInvitations(
  repository: Repository,
): Promise<Omit<DevicesAndInvitations, 'pairing'>> {
  const { replica } = repository;
  const nowMs = replica.ports.clock.wallMs();
  const background = await backgroundStatus(repository);
  const remotes = (await remoteStatuses(replica)).map((remote) =>
    printText(remoteStatusText(remote, nowMs)),
  );

  // A plan reads all capabilities, so one plan serves all devices.
  const plan = new RevocationPlan(replica, [], null);
  const connections = new Map(background.devices.map((status) => [status.device, status]));
  const { items } = listDevices(replica, { limit: 0, after: undefined });
  const devices = items.map(({ device, name, member, self, right, by, byName, lastWriteAt }) => ({
    ...authorOnBoard({ device, deviceName: name, member }),
    you: self,
    right: right === null ? null : rightInWords(right),
    until: right?.valid === true ? right.expires : null,
    connection: connections.get(device) ?? null,
    valid: right?.valid === true,
    invitedBy: by === null ? null : { device: by, name: byName },
    lastWrite: lastWriteAt,
    revocable:
      !self &&
      right?.valid === true &&
      !isInRoster(replica, device) &&
      allCapsOfDevice(replica, parseDevice(device)).some((signed) => plan.mayEnd(signed)),
  }));
  return { devices, pending: pendingIn(replica, plan), up: background.up, remotes };
}

/** Such as `Can read everything, change files in tasks/ and claim tasks`. */
function rightInWords({ act, path, fields, valid, why }: RightResult): string {
  if (!valid) return `Has no rights any more (${whyInvalidText(why)})`;
  const where = path === null ? ' in a deleted folder' : path === '' ? '' : ` in ${path}/`;
  if (act.length === countRights(ALL_RIGHTS) && fields === undefined)
    return `Can do everything${where}`;
  const has = (right: string): boolean => act.includes(right);
  const verbs = Object.entries({ create: 'add', write: 'change', delete: 'delete' })
    .filter(([right]) => has(right))
    .map(([, verb]) => verb);
  const what =
    fields === undefined
      ? 'files'
      : `only the ${fields.length === 1 ? 'field' : 'fields'} ${namesInProse(fields, Infinity)}`;
  const parts = [
    ...(has('read') ? ['read everything'] : []),
    ...(verbs.length === 0
      ? []
      : [`${verbs.length === 3 ? 'change' : namesInProse(verbs, Infinity)} ${what}${where}`]),
    ...Object.entries(RIGHTS_IN_WORDS).flatMap(([right, words]) => (has(right) ? [words] : [])),
  ];
  return `Can ${namesInProse(parts, Infinity)}`;
}

/** Tickets that are valid, and that nobody has joined with yet. */
function pendingIn(replica: Replica, plan: RevocationPlan): readonly Invitation[] {
  const holders = new CapHolderLookup(replica);
  const all = allCaps(replica);
  const used = new Set(all.map(({ cap }) => cap.prf));
  return all
    .filter(({ id, cap }) => !used.has(id) && holders.kindOf(cap.aud) === 'ticket')
    .filter((signed) => whyNotInForce(replica, signed) === null)
    .map((signed) => {
      const { cap: id, by, byName, ...granted } = capResult(replica, holders, signed);
      // Every ticket has `delegate`, to pass its rights on to the device that joins.
      const act =
        granted.act.length === countRights(ALL_RIGHTS)
          ? granted.act
          : granted.act.filter((right) => right !== 'delegate');
      return {
        id,
        right: rightInWords({ ...granted, act }),
        invitedBy: by === null ? null : { device: by, name: byName },
        until: showTimeOrNull(signed.cap.exp),
        revocable: plan.mayEnd(signed),
      };
    });
}

/**
 * Ends the rights of a device (`did:key:…`), or an invitation. Returns what ends and what stays.
 * Throws `denied` or `invalid`.
 */
export async function revokeDeviceOrInvitation(
  { context, repository, live, host }: BoardSession,
  id: string,
  dryRun: boolean,
): Promise<readonly UserText[]> {
  const { replica } = repository;
  const isDevice = id.startsWith('did:key:');
  if (isDevice && isInRoster(replica, id)) {
    throw new WnError('denied', 'the board can’t revoke the device of a member', {
      safe: 'nothing was changed',
      hint: say`run: ${elsewhere(wn('device revoke', [id]))}`,
    });
  }
  const select = (): Ending => ({
    caps: isDevice ? allCapsOfDevice(replica, parseDevice(id)) : [capByPrefix(replica, id)],
    what: isDevice ? id : 'this invitation',
    ...{ since: null, withInvited: false, withTickets: isDevice, force: false },
  });
  const result = await endRights(context, repository, select, { dryRun, live, host });
  return endingLines(result, {
    again: `run ${printText(wn(isDevice ? 'device revoke' : 'cap revoke', [id]))}`,
  });
}

/** A plain revocation would leave such a device's open invitations valid. */
function isInRoster({ authority }: Replica, device: string): boolean {
  return authority.roster.key(parseDevice(device)) !== null;
}
