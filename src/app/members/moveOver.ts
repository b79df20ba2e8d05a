/** `wn member init`: makes members of the devices, tickets and anchors that a workspace has. */
import { RIGHT_BITS, WRITE_RIGHTS, hasRights } from '../../caps/acts.js';
import { encodeSignedCap, isRunnerCap, type SignedCap } from '../../caps/cap.js';
import { MEMBER_ROLES, outranks } from '../../caps/enrolment.js';
import { newKey, type NewKey, type RosterChange } from '../../caps/roster/changes.js';
import { foldedName } from '../../caps/roster/records.js';
import { ANCHOR_RIGHTS, type MemberKind, type MemberTerms } from '../../caps/roster/terms.js';
import { nonEmpty, slicesOf } from '../../core/collections.js';
import { afterPartialChange, rethrowIfBug, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { showId, type DeviceId } from '../../core/model/ids.js';
import { say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { isGuestTicket } from '../../repo/rights/api.js';
import { unattendedKind } from '../group/roster/moreRights.js';
import { whyNotInForce } from '../results/capabilities.js';
import { freeMemberName } from '../results/memberNames.js';
import { allCaps, capResult, type CapResult } from '../rights/chains.js';
import { fetchBeforeEnding, sendEnding, type UnreachedRemote } from '../rights/endingExchange.js';
import { CapHolderLookup } from '../rights/holders.js';
import { findDeviceByNameOrId } from '../rights/revoke.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { decide, preview, refreshRoster, type DecisionOptions } from './decide.js';
import { commandToLetRemoteDecide } from './decidingPlace.js';
import { byHolder, memberResult, type MemberResult } from './list.js';
import { checkedMemberName } from './names.js';
import { devicesToOffer, type DeviceOffer } from './ownDevices.js';

export interface MoveOverOptions extends DecisionOptions {
  /** The name of the first owner, to whom this device belongs. */
  readonly name: string | undefined;
  /** The values of `--person`: `NAME=DEVICE,DEVICE`. */
  readonly persons: readonly string[];
  /** Asked for each device that may be the first owner's, unless `persons` says so. */
  readonly isOwnDevice?: ((offer: DeviceOffer) => Promise<boolean>) | undefined;
  /** Devices that stay as they are. */
  readonly leftOut: readonly string[];
  /** Gets the result before anything is changed. */
  readonly confirm: (result: MoveOverResult) => Promise<boolean>;
}

export interface MoveOverResult {
  /** The members that are new, or get devices. */
  readonly members: readonly MemberResult[];
  /** Rights that belong to no member. They end with the right of their maker. */
  readonly others: readonly CapResult[];
  /** Devices that `--person` gives to an admin or owner in vain, because no person holds their keys. */
  readonly unfit?: readonly string[];
  /** True if the workspace moves to format 4. */
  readonly upgrades: boolean;
  /** The command without which nobody can join through this copy's remote. */
  readonly next?: UserText;
  readonly unreached?: readonly UnreachedRemote[];
  readonly dryRun?: true;
}

/** A request has room for the capabilities of about so many members. */
const MEMBERS_PER_REQUEST = 40;

/** A device or a ticket, with its valid capabilities, the widest first. */
interface Holder {
  readonly key: DeviceId;
  readonly kind: MemberKind;
  readonly name: string;
  readonly caps: readonly SignedCap[];
  readonly terms: MemberTerms;
  /** True for an agent or a browser. */
  readonly isGuest: boolean;
}

/** Can be repeated: it then goes on with those that belong to no member. */
export async function moveOver(
  context: Context,
  repository: Repository,
  options: MoveOverOptions,
): Promise<MoveOverResult> {
  const { replica } = repository;
  const fetch = await fetchBeforeEnding(context, repository);
  if (replica.strong.index > 0) await refreshRoster(context, repository, options);
  const found = findHolders(replica, options.leftOut);
  const given = namesGiven(replica, found.holders, options);
  await addOwnDevices(repository, found.holders, given, options);
  const { names, unfit } = withoutUnfit(replica, found.holders, given);
  // An agent or a browser stays with its maker, unless the user gives it to a member.
  const staysGuest = ({ key, isGuest }: Holder): boolean => isGuest && !names.has(key);
  const holders = found.holders.filter((one) => !staysGuest(one));
  const others = [...found.others, ...found.holders.filter(staysGuest).flatMap(({ caps }) => caps)];
  const changes = changesFor(replica, holders, names);
  const lookup = new CapHolderLookup(replica);
  const planned = changes.length === 0 ? null : preview(context, repository, changes, options);
  if (planned?.proposal) {
    throw new WnError('denied', 'the other owners must agree to a new device of an owner', {
      safe: 'nothing was changed',
      hint: say`each of them runs: ${elsewhere(wn('member invite', ['NAME'], { key: 'KEY' }))}`,
    });
  }
  const next = await commandToLetRemoteDecide(repository);
  const result = {
    members: changes.flatMap((change) =>
      planned && 'name' in change
        ? memberResult(replica, planned.after.memberNamed(change.name)!, planned.after)
        : [],
    ),
    others: byHolder(others.map((signed) => capResult(replica, lookup, signed))),
    ...nonEmpty({ unfit }),
    upgrades: !replica.history.hasTeamFormat,
    ...(next !== null && { next }),
    ...(fetch.unreached.length > 0 && { unreached: fetch.unreached }),
  };
  if (options.dryRun === true) return { ...result, dryRun: true };
  if (changes.length === 0) return result;
  if (!(await options.confirm(result))) throw new WnError('interrupted', 'nothing was changed');
  for (const [at, some] of slicesOf(changes, MEMBERS_PER_REQUEST).entries()) {
    await decide(context, repository, some, 'add members', options).catch((error: unknown) => {
      const done = `${at * MEMBERS_PER_REQUEST} members were added, and the same command adds the others`;
      throw at === 0 ? error : afterPartialChange(rethrowIfBug(error), done);
    });
  }
  await sendEnding(context, repository, fetch);
  return result;
}

async function addOwnDevices(
  repository: Repository,
  holders: readonly Holder[],
  names: Map<DeviceId, string>,
  { isOwnDevice, persons }: MoveOverOptions,
): Promise<void> {
  const { device, authority } = repository.replica;
  const own = holders.find(({ key }) => key === device);
  if (!isOwnDevice || !own || persons.length > 0 || authority.roster.isStarted) return;
  const name = names.get(device) ?? freeMemberName(own.name, () => false);
  const others = holders.filter(({ kind }) => kind === 'person');
  for (const offer of devicesToOffer(repository, others))
    if (await isOwnDevice(offer)) names.set(device, name).set(offer.device, name);
}

function findHolders(
  replica: Replica,
  leftOut: readonly string[],
): { readonly holders: readonly Holder[]; readonly others: readonly SignedCap[] } {
  const { authority, ports } = replica;
  const lookup = new CapHolderLookup(replica);
  const skipped = new Set(leftOut.map((word) => findDeviceByNameOrId(replica, word)));
  const all = allCaps(replica);
  const joined = Map.groupBy(all, ({ cap }) => cap.prf);
  const isOfCi = ({ cap }: SignedCap): boolean =>
    isRunnerCap(cap) || authority.roster.enrolment(cap.prf ?? '')?.kind === 'ticket';
  const free = all.filter(
    (one) =>
      authority.roster.key(one.cap.aud)?.endedMs !== null &&
      lookup.kindOf(one.cap.aud) !== 'recovery' &&
      !isOfCi(one) &&
      !isGuestTicket(authority.chainOf(one.id) ?? []) &&
      whyNotInForce(replica, one) === null,
  );
  const holders: Holder[] = [];
  const others: SignedCap[] = [];
  for (const [key, caps] of Map.groupBy(free, ({ cap }) => cap.aud)) {
    const widest = authority.actingCap(key, ports.clock.wallMs()) ?? caps[0]!;
    const users = lookup.kindOf(key) === 'ticket' ? (joined.get(widest.id) ?? []) : null;
    const terms = termsOf(widest, users !== null);
    // A ticket with which people have joined, or an admin's, is no secret of a CI system.
    const isOthersTicket =
      users !== null && (!users.every(isOfCi) || hasRights(widest.cap.act, RIGHT_BITS.admin));
    const fits = widest.cap.fields === null && hasRights(terms.act, RIGHT_BITS.read);
    if (!fits || isOthersTicket || skipped.has(key)) others.push(widest);
    else if (users === null) {
      const kind = terms.act === ANCHOR_RIGHTS ? 'anchor' : 'person';
      // Nobody has chosen an anchor's end: it has that of the admin who added it.
      const exp = kind === 'anchor' ? null : terms.exp;
      const isGuest = ['browser', 'guest'].includes(unattendedKind(replica, key) ?? '');
      const name = lookup.nameOf(key) ?? kind;
      holders.push({ key, kind, caps, terms: { ...terms, exp }, name, isGuest });
    } else {
      const [runner] = users.flatMap(({ cap }) => lookup.nameOf(cap.aud) ?? []);
      const name = runner ?? `ticket-${showId(widest.id).slice(0, 10)}`;
      holders.push({ key, kind: 'ci', caps, terms, name, isGuest: false });
    }
  }
  const order = ({ kind, name }: Holder): string => `${kind === 'person' ? 0 : 1}${kind} ${name}`;
  return { holders: holders.sort((a, b) => order(a).localeCompare(order(b), 'en')), others };
}

/** The same rights, folder and end. */
function termsOf({ cap: { act, scope, exp } }: SignedCap, isTicket: boolean): MemberTerms {
  if (!isTicket && hasRights(act, RIGHT_BITS.admin | RIGHT_BITS.delegate))
    return { role: 'admin', act, scope, exp };
  const role = (act & WRITE_RIGHTS) === RIGHT_BITS.read ? 'reader' : 'writer';
  // Every ticket has `delegate`, only to pass its rights on to those who join.
  return { role, act: act & ~RIGHT_BITS.admin & ~(isTicket ? RIGHT_BITS.delegate : 0), scope, exp };
}

function changesFor(
  replica: Replica,
  holders: readonly Holder[],
  names: ReadonlyMap<DeviceId, string>,
): readonly RosterChange[] {
  const { roster } = replica.authority;
  const nameOf = new Map(names);
  const taken = new Set([...nameOf.values()].map(foldedName));
  const isTaken = (name: string): boolean => taken.has(name) || roster.memberNamed(name) !== null;
  for (const { key, name } of holders) {
    if (!nameOf.has(key)) nameOf.set(key, freeMemberName(name, isTaken));
    taken.add(foldedName(nameOf.get(key)!));
  }
  const groups = Map.groupBy(holders, ({ key }) => foldedName(nameOf.get(key)!));
  const changes = [...groups.values()].map((group): RosterChange => {
    const name = nameOf.get(group[0]!.key)!;
    const keys = group.map(keyOf);
    if (roster.memberNamed(name)?.removedMs === null) return { change: 'addKeys', name, keys };
    if (!roster.isStarted && group.some(({ key }) => key === replica.device))
      return { change: 'start', name, keys };
    const { kind, terms } = group.reduce((a, b) => (isWider(b.terms, a.terms) ? b : a));
    return { change: 'add', name, kind: group.length > 1 ? 'person' : kind, terms, keys };
  });
  if (roster.isStarted || changes.some(({ change }) => change === 'start'))
    return changes.sort((a, b) => +(b.change === 'start') - +(a.change === 'start'));
  throw new WnError('denied', 'this device has no valid right, so it can’t be the first owner’s', {
    safe: 'nothing was changed',
    hint: say`run it on the device that made the workspace, or first: ${wn('recover', { key: 'FILE' })}`,
  });
}

/** Takes back the names of keys to which `checkMoreRights` would refuse an admin's rights. */
function withoutUnfit(
  replica: Replica,
  holders: readonly Holder[],
  given: ReadonlyMap<DeviceId, string>,
): { readonly names: ReadonlyMap<DeviceId, string>; readonly unfit: readonly string[] } {
  const { roster } = replica.authority;
  const isSenior = (name: string): boolean => {
    const member = roster.memberNamed(name);
    if (member?.removedMs === null) return outranks(member.terms.role, 'writer');
    return holders.some(
      ({ key, terms }) =>
        foldedName(given.get(key) ?? '') === foldedName(name) &&
        (terms.role === 'admin' || (key === replica.device && !roster.isStarted)),
    );
  };
  const unfit = holders.filter(
    ({ key }) =>
      given.has(key) && unattendedKind(replica, key) !== null && isSenior(given.get(key)!),
  );
  return {
    names: new Map([...given].filter(([device]) => unfit.every(({ key }) => key !== device))),
    unfit: unfit.map(({ name }) => name),
  };
}

function isWider(a: MemberTerms, b: MemberTerms): boolean {
  const rank = ({ role, scope, act, exp }: MemberTerms): number[] => [
    ...[MEMBER_ROLES.indexOf(role), -scope.length, act, exp ?? Infinity],
  ];
  const [ours, theirs] = [rank(a), rank(b)];
  const at = ours.findIndex((value, index) => value !== theirs[index]);
  return at >= 0 && ours[at]! > theirs[at]!;
}

function keyOf({ key, kind, caps }: Holder): NewKey {
  // The rules enrol the founder's root by themselves.
  const adopted = caps.filter(({ sig }) => sig !== null).map(encodeSignedCap);
  return newKey(kind === 'ci' ? 'ticket' : 'device', key, { adopted });
}

/** The member of each device that `--name` or `--person` names. */
function namesGiven(
  replica: Replica,
  holders: readonly Holder[],
  { name: own, persons }: MoveOverOptions,
): Map<DeviceId, string> {
  const names = new Map<DeviceId, string>();
  const assign = (device: DeviceId, word: string, name: string): void => {
    const other = names.get(device) ?? name;
    const why = !holders.some(({ key, kind }) => key === device && kind !== 'ci')
      ? `${word} has no valid right, is left out, or belongs to a member already`
      : other === name
        ? null
        : `${word} can’t belong to both ${other} and ${name}`;
    if (why === null) return void names.set(device, name);
    throw new WnError('invalid', why, {
      safe: 'nothing was changed',
      hint: say`see the devices: ${wn('device list')}`,
    });
  };
  if (own !== undefined && !replica.authority.roster.isStarted)
    assign(replica.device, 'this device', checkedMemberName(own));
  for (const person of persons) {
    const [, name, devices] = /^([^=]+)=(.+)$/.exec(person) ?? [];
    if (name === undefined || devices === undefined) {
      throw new WnError('usage', `not a person with devices: ${person}`, {
        safe: 'nothing was changed',
        hint: 'write it as in --person ben=laptop,desk',
      });
    }
    for (const word of devices.split(','))
      assign(findDeviceByNameOrId(replica, word), word, checkedMemberName(name));
  }
  return names;
}
