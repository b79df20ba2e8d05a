/** What a device has added to other members. The thief of an admin's device could come back with that. */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { isWithinScope } from '../../caps/attenuate.js';
import { managesRole } from '../../caps/enrolment.js';
import type { RosterChange } from '../../caps/roster/changes.js';
import type { RosterKey, RosterMember } from '../../caps/roster/records.js';
import type { Roster } from '../../caps/roster/roster.js';
import type { MemberTerms } from '../../caps/roster/terms.js';
import type { DeviceId } from '../../core/model/ids.js';

export interface Addition {
  readonly member: RosterMember;
  /** Its devices and secrets that were added, directly or through each other. */
  readonly keys: readonly DeviceId[];
}

/** Only keys that were added after `afterMs`. The newest member comes first. */
export function additionsBy(
  roster: Roster,
  device: DeviceId,
  afterMs: number,
): readonly Addition[] {
  const descends = (key: RosterKey): boolean => {
    const seen = new Set<DeviceId>();
    for (let at: RosterKey | null = key; at !== null; at = roster.key(at.addedBy)) {
      if (at.addedMs <= afterMs || seen.has(at.key)) break;
      if (at.addedBy === device) return true;
      seen.add(at.key);
    }
    return false;
  };
  const own = roster.key(device)?.member;
  return [...roster.members()]
    .filter(({ number, removedMs }) => number !== own && removedMs === null)
    .map((member) => {
      // An open invitation ends with its maker anyway.
      const added = roster
        .keysOf(member)
        .filter((one) => one.kind !== 'invitation' && descends(one));
      return { member, keys: added.map(({ key }) => key) };
    })
    .filter(({ keys }) => keys.length > 0)
    .reverse();
}

/** False if the removal needs a vote or more rights, or may cost the group a voter. The stolen device must not wait for that. */
export function mayRemoveAtOnce(by: MemberTerms, { member: { kind, terms } }: Addition): boolean {
  const votes = kind === 'anchor' && hasRights(terms.act, RIGHT_BITS.vote);
  return !votes && managesRole(by.role, terms.role) && isWithinScope(terms.scope, by.scope);
}

export function removalOfAddition({ member: { name }, keys }: Addition): RosterChange {
  return { change: 'removeKeys', name, keys, keep: [] };
}
