/** Works out what changes of the roster would do, from this copy alone. Changes nothing. */
import type { SignedCap } from '../../../caps/cap.js';
import type { RosterChange } from '../../../caps/roster/changes.js';
import type { RosterRequest } from '../../../caps/roster/draft.js';
import { capOfEnrolment, type Roster } from '../../../caps/roster/roster.js';
import { planRosterChanges, type RosterPlan } from '../../../caps/roster/rules.js';
import { toHex } from '../../../core/bytes.js';
import { WnError } from '../../../core/errors.js';
import { elsewhere, wn } from '../../../core/hints/commandLine.js';
import type { DeviceId } from '../../../core/model/ids.js';
import { say, type UserText } from '../../../core/phrase.js';
import type { Replica } from '../../../repo/replica.js';
import { isWithinValidityPeriod } from '../../../repo/rights/api.js';
import { checkMoreRights } from './moreRights.js';

export interface RosterPreview extends RosterPlan {
  /** The enrolled capabilities that end. The tickets and grants below them end, too. */
  readonly ended: readonly SignedCap[];
}

/** `author` is the key that asks: this device, an invitation or the recovery key. Throws as the rules do. */
export function previewRosterChanges(
  replica: Replica,
  changes: readonly RosterChange[],
  author: DeviceId = replica.device,
): RosterPreview {
  const { authority, strong, ports } = replica;
  const request: RosterRequest = {
    index: strong.index + 1,
    timeMs: ports.clock.wallMs(),
    by: capForRosterRequest(replica, authority.roster, author),
    roots: authority.roots,
    nonce: toHex(ports.rng.bytes(16)),
    cut: null,
    signatureOf: () => new Uint8Array(64),
  };
  const plan = planRosterChanges(authority.roster, changes, request);
  // A device that joins has no say in its role, and the board refuses an admin's invitation itself.
  if (changes.every(({ change }) => change !== 'join'))
    for (const { cap } of plan.after.issued) checkMoreRights(replica, { way: 'roster', cap });
  const ended = [...plan.after.ended].flatMap((id) => authority.roster.enrolment(id) ?? []);
  return { ...plan, ended: ended.map(capOfEnrolment) };
}

/** The newest capability that the roster has enrolled for a key; before the start, a root. Throws `denied`. */
export function capForRosterRequest(
  { authority, ports }: Replica,
  roster: Roster,
  author: DeviceId,
): SignedCap {
  const key = roster.key(author);
  const enrolled = key === null ? [] : roster.capsOf(key);
  const caps = roster.isStarted
    ? enrolled
    : authority.roots.filter(({ cap }) => cap.aud === author);
  const valid = caps.filter(
    (signed) =>
      isWithinValidityPeriod(signed, ports.clock.wallMs()) && !authority.isRevoked([signed], null),
  );
  const cap = valid.findLast((one) => one.cap.isMember) ?? valid.find(({ sig }) => sig === null);
  if (cap !== undefined) return cap;
  const [message, next] = whyNoCap(roster, author);
  throw new WnError('denied', message, { safe: 'nothing was changed', hint: next });
}

function whyNoCap(roster: Roster, author: DeviceId): readonly [message: string, next: UserText] {
  if (!roster.isStarted) {
    return [
      'this workspace has no members yet, and only the device that made it or the recovery key can add the first',
      say`run ${elsewhere(wn('member init'))} on that device`,
    ];
  }
  const ask = say`ask an admin or owner for an invitation: ${elsewhere(wn('member invite', ['NAME']))}`;
  switch (roster.key(author)?.kind) {
    case undefined:
      return ['this device belongs to no member', ask];
    case 'invitation':
      return ['this invitation was used, was withdrawn or has expired', ask];
    case 'recovery':
      return [
        'that recovery key is no longer valid',
        say`owners make a new one: ${elsewhere(wn('member recovery-key'))}`,
      ];
    default:
      return ['the membership of this device has ended', ask];
  }
}
