/** Finds the members through which a person may go on working after a removal or a demotion. */
import { RIGHT_BITS, hasRights } from '../../caps/acts.js';
import { nonEmpty } from '../../core/collections.js';
import type { RosterKey, RosterMember } from '../../caps/roster/records.js';
import type { DeviceId } from '../../core/model/ids.js';
import { freeMemberName } from '../results/memberNames.js';
import { CapHolderLookup } from '../rights/holders.js';
import type { Repository } from '../workspace/repository.js';
import { serverDevices } from './serverCopies.js';

export interface Leftovers {
  /** CI systems with a valid secret that one of the devices has made. */
  readonly knownSecrets?: readonly string[];
  /**
   * Members that may be machines of the same person: servers that one of the devices has added, and
   * devices that `wn member init` has taken over after one of them, or a server, had let them in.
   */
  readonly letIn?: readonly string[];
}

/** Call this before `keys`, which belong to `leaving`, lose their rights. */
export function leftoversOf(
  repository: Repository,
  leaving: RosterMember,
  keys: readonly DeviceId[],
): Leftovers {
  const { replica } = repository;
  const { roster } = replica.authority;
  const holders = new CapHolderLookup(replica);
  const servers = serverDevices(repository);
  const earlierGivers = (key: RosterKey): readonly DeviceId[] =>
    roster.capsOf(key).flatMap((one) => (one.cap.isMember ? [] : (holders.giverOf(one) ?? [])));
  const isMadeByThem = (key: RosterKey): boolean => {
    const earlier = earlierGivers(key);
    return (earlier.length > 0 ? earlier : [key.addedBy]).some((by) => keys.includes(by));
  };
  const mayBeTheirs = ({ kind, name, terms }: RosterMember, key: RosterKey): boolean => {
    if (key.kind !== 'device' || key.key === replica.device) return false;
    if (kind === 'anchor') return !hasRights(terms.act, RIGHT_BITS.vote) && isMadeByThem(key);
    // A member with a name of its own shows that somebody has said whose device it is.
    const isUnnamed = name === freeMemberName(holders.nameOf(key.key) ?? kind, () => false);
    return earlierGivers(key).some((by) => keys.includes(by) || (isUnnamed && servers.has(by)));
  };
  const others = [...roster.members()].filter(
    ({ number, removedMs }) => removedMs === null && number !== leaving.number,
  );
  const namesWith = (isMeant: (member: RosterMember, key: RosterKey) => boolean): string[] =>
    others
      .filter((member) => roster.keysOf(member).some((key) => isMeant(member, key)))
      .map(({ name }) => name);
  return nonEmpty({
    knownSecrets: namesWith((_member, key) => key.kind === 'ticket' && isMadeByThem(key)),
    letIn: namesWith(mayBeTheirs),
  });
}
