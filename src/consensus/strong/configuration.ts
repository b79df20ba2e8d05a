/**
 * The group's voters and learners. Changes use joint consensus (Ongaro's thesis, §4.3), always with
 * one transition that the driver leaves by itself. The result must equal Raft's for `toRaftChanges`
 * with an explicit transition. `authority.ts` checks the right to change it.
 */
import { encodeCanonical } from '../../core/encoding/canonical.js';
import {
  id,
  list,
  record,
  text,
  uint,
  validated,
  type Decoded,
} from '../../core/encoding/codec.js';
import { equalBytes, utf8 } from '../../core/bytes.js';
import { hash } from '../../core/model/crypto.js';
import { assert } from '../../core/errors.js';
import { STRONG_ADDRESS_BYTES_MAX, STRONG_MEMBERS_MAX } from '../limits.js';
import type { ConfChangeSingle, ConfState } from '../raft/types.js';
import type { MembershipChange, MemberId } from './types.js';

export const MEMBER_CODEC = validated(
  record('member', {
    id: uint('id of a member'),
    device: id('device'),
    seat: id('seat', 8),
    /**
     * Where other members dial this one, written like a remote's address. At first, the founder's
     * is empty.
     */
    address: text('address'),
  }),
  (member) => member.id > 0 && utf8(member.address).byteLength <= STRONG_ADDRESS_BYTES_MAX,
  'a member out of bounds',
);
export type Member = Decoded<typeof MEMBER_CODEC>;

const MEMBERS = validated(
  list('members', MEMBER_CODEC, STRONG_MEMBERS_MAX),
  (members) => members.every((member, at) => at === 0 || (members[at - 1]?.id ?? 0) < member.id),
  'members out of order',
);

/** If `outgoing` isn't empty, the configuration is joint and both majorities must agree. */
export const CONFIGURATION_CODEC = validated(
  record('configuration', {
    /** The index of the entry that created this configuration; 0 for the first one. */
    index: uint('index of a configuration'),
    voters: MEMBERS,
    outgoing: MEMBERS,
    learners: MEMBERS,
  }),
  ({ voters }) => voters.length > 0,
  'a configuration without voters',
);
export type Configuration = Decoded<typeof CONFIGURATION_CODEC>;

/** The `device` of a voter that is a storage. Nobody has a key for it. */
export const STORAGE_DEVICE = '0'.repeat(64);

/** The storage that decides in place of voters; null if voters decide. */
export function storageOf({ voters, outgoing }: Configuration): Member | null {
  const [first] = voters;
  return first?.device === STORAGE_DEVICE && voters.length + outgoing.length === 1 ? first : null;
}

export function loneVoterConfiguration(index: number, voter: Member): Configuration {
  return { index, voters: [voter], outgoing: [], learners: [] };
}

const hashes = new WeakMap<Configuration, Uint8Array>();

export function configurationHash(configuration: Configuration): Uint8Array {
  return hashes.getOrInsertComputed(configuration, () =>
    hash('wn/strong-config/1', encodeCanonical(CONFIGURATION_CODEC.encode(configuration))),
  );
}

export function sameConfiguration(a: Configuration, b: Configuration): boolean {
  return a === b || equalBytes(configurationHash(a), configurationHash(b));
}

/** Returns voters, outgoing members and learners, without duplicates. */
export function membersOf({ voters, outgoing, learners }: Configuration): readonly Member[] {
  return [...new Map([...voters, ...outgoing, ...learners].map((one) => [one.id, one])).values()];
}

export function isJoint({ outgoing }: Configuration): boolean {
  return outgoing.length > 0;
}

/** Returns a voter of either half; null for learners and unknown ids. */
export function findVoter({ voters, outgoing }: Configuration, id: MemberId): Member | null {
  return [...voters, ...outgoing].find((member) => member.id === id) ?? null;
}

type HasMember = (id: MemberId) => boolean;

/** True if `counts` holds for more than half of `all`. */
export function isMajorityOf<T>(all: readonly T[], counts: (one: T) => boolean): boolean {
  return all.filter((one) => counts(one)).length * 2 > all.length;
}

/**
 * Returns true for a majority of the voters and, in a joint configuration, of the outgoing ones,
 * too.
 */
export function isMajority({ voters, outgoing }: Configuration, has: HasMember): boolean {
  const counts = ({ id }: Member): boolean => has(id);
  return isMajorityOf(voters, counts) && (outgoing.length === 0 || isMajorityOf(outgoing, counts));
}

/**
 * Returns the joint configuration that the changes produce at entry `index`. New members get the
 * next ids. Returns null if a change is impossible: unknown or existing members, a repeated device
 * or id, too many members, or no voter left.
 */
export function enterJointConfiguration(
  configuration: Configuration,
  changes: readonly MembershipChange[],
  index: number,
  nextMember: MemberId,
): { readonly configuration: Configuration; readonly nextMember: MemberId } | null {
  assert(
    !isJoint(configuration),
    () => `configuration ${configuration.index} is joint, so no other change can start`,
  );
  const voters = new Map(configuration.voters.map((member) => [member.id, member]));
  const learners = new Map(configuration.learners.map((member) => [member.id, member]));
  const named = changes.map((change) => (change.change === 'add' ? change.member.id : change.id));
  if (new Set(named).size < named.length) return null;
  let next = nextMember;
  for (const change of changes) {
    if (change.change === 'add') {
      if (change.member.id !== next++) return null;
      learners.set(change.member.id, change.member);
    } else if (change.change === 'promote') {
      const learner = learners.get(change.id);
      if (learner === undefined) return null;
      learners.delete(change.id);
      voters.set(change.id, learner);
    } else if (!voters.delete(change.id) && !learners.delete(change.id)) {
      return null;
    }
  }
  const members = [...voters.values(), ...learners.values()];
  const devices = new Set(members.map(({ device }) => device));
  const tooMany = Math.max(voters.size, learners.size) > STRONG_MEMBERS_MAX;
  if (voters.size === 0 || tooMany || devices.size < members.length) return null;
  const joint = {
    index,
    voters: ascending(voters.values()),
    outgoing: configuration.voters,
    learners: ascending(learners.values()),
  };
  return { configuration: joint, nextMember: next };
}

function ascending(members: Iterable<Member>): readonly Member[] {
  return [...members].sort((a, b) => a.id - b.id);
}

/** Returns the configuration after entry `index` has ended the joint one. */
export function leaveJointConfiguration(
  configuration: Configuration,
  index: number,
): Configuration {
  assert(
    isJoint(configuration),
    () => `configuration ${configuration.index} isn’t joint, so there is no change to finish`,
  );
  return { ...configuration, index, outgoing: [] };
}

/** Converts the changes to Raft's format, for an explicit transition. */
export function toRaftChanges(changes: readonly MembershipChange[]): readonly ConfChangeSingle[] {
  return changes.map((change) => {
    if (change.change === 'add') return { type: 'learner', id: change.member.id };
    return { type: change.change === 'promote' ? 'voter' : 'remove', id: change.id };
  });
}

/** Converts a configuration to Raft's format, as used in snapshots. */
export function raftConfState(configuration: Configuration): ConfState {
  const ids = (members: readonly Member[]): readonly MemberId[] => members.map(({ id }) => id);
  return {
    voters: ids(configuration.voters),
    votersOutgoing: ids(configuration.outgoing),
    learners: ids(configuration.learners),
    learnersNext: [],
    // The driver leaves the joint configuration once it is certified.
    autoLeave: false,
  };
}
