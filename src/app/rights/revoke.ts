/**
 * Plans the revocation of all capabilities of a device, or of a single one, such as a ticket, and
 * checks that it is allowed and safe. The tickets that the holder made end, too, because the holder
 * could rejoin with one. Devices that it invited keep their rights by default.
 */
import { ALL_RIGHTS, hasRights, formatRights, WRITE_RIGHTS } from '../../caps/acts.js';
import type { SignedCap } from '../../caps/cap.js';
import { DENY_MESSAGES } from '../../caps/reasons.js';
import { orNull, WnError, safeAndNext } from '../../core/errors.js';
import type { Hlc } from '../../core/model/hlc.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { joinTexts, say, type UserText } from '../../core/phrase.js';
import type { Draft } from '../../repo/draft.js';
import { requireUnambiguousMatch, type Frontier } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import { notice, type Context } from '../workspace/context.js';
import { whyInvalidText, whyNotInForce, widestCapOf } from '../results/capabilities.js';
import { firstFew } from '../../core/text/firstFew.js';
import { memberNameOf } from '../results/memberNames.js';
import { allCaps, capsInForce, holdersOf, isAdministrator } from './chains.js';
import { adviceIfMajorityLost, type LostMajorityAdvice } from './effectsOnGroup.js';
import { RevocationPlan } from './revocationPlan.js';
import { CapHolderLookup, holderText } from './holders.js';
import { anchorsByRemote } from './anchorNames.js';

export const WITHOUT_SINCE_HINT = safeAndNext(
  'nothing was changed',
  'to end the rights at once, run this without --since, which can follow later',
);

/** The rights that a command ends, and how. */
export interface Ending {
  readonly caps: readonly SignedCap[];
  /** Names the capabilities in messages. */
  readonly what: string;
  /**
   * Commits under the revoked rights count up to this point; later ones are void. Null keeps all
   * commits that this copy has.
   */
  readonly since: RevocationCutoff | null;
  /** Also revoke the rights of devices that the holders invited. */
  readonly withInvited: boolean;
  /** Also revoke the tickets with which the holders joined, so that they can't join again. */
  readonly withTickets: boolean;
  /** Revoke even if nobody could invite others, or decide strong commits, afterwards. */
  readonly force: boolean;
  /** Adds other ops to the same change, such as the grant that replaces a right. */
  readonly fill?: (draft: Draft) => void;
  /** True if this device gives up all its rights, and with them its claims and its vote. */
  readonly retires?: boolean;
}

/**
 * One point in history, as log positions and as a time. Strong commits are compared by the time.
 */
export interface RevocationCutoff {
  readonly frontier: Frontier;
  readonly time: Hlc;
}

/**
 * Throws `denied`, or `invalid` if there is nothing to revoke. Without `force`, also throws `invalid`
 * if no administrator or too few voters would be left.
 */
export async function planRevocation(
  context: Context,
  replica: Replica,
  { caps, what, ...options }: Ending,
): Promise<RevocationPlan> {
  const ending = new RevocationPlan(replica, caps, options.since?.frontier ?? null);
  const left = unrevocableExpired(replica, ending, caps);
  const [first] = left;
  if (first !== undefined && left.length === caps.length) {
    throw notAllowed(replica, ending, first, what);
  }
  for (const signed of caps) if (!left.includes(signed)) ending.add(signed, options.withInvited);
  if (options.withTickets) for (const ticket of ending.ticketsOf(caps)) ending.endTicket(ticket);
  if (ending.isEmpty) {
    const flags = [
      ...(options.withInvited ? [] : ['--with-invited']),
      ...(options.since === null ? ['--since REV'] : []),
    ];
    const more = flags.length > 0 ? `add ${flags.join(' or ')}` : 'give --since an earlier time';
    throw new WnError('invalid', `there is nothing to revoke: ${what} has no right here`, {
      safe: 'nothing was changed',
      hint: say`to revoke more, ${more}; to see all rights: ${wn('cap list')}`,
    });
  }
  // This error takes precedence over the checks below.
  const barred = caps.find((signed) => ending.ends(signed) && !ending.mayEnd(signed));
  if (barred !== undefined) throw notAllowed(replica, ending, barred, what);
  if (options.force) return ending;
  const staying = devicesWithRight(replica, (signed) => !ending.ends(signed));
  const undecided = await adviceIfMajorityLost(replica, devicesWithRight(replica), staying);
  checkAdminRemains(replica, ending, undecided);
  if (undecided === null) return ending;
  // Scripts must be able to leave a workspace that has never had a claim or a strong commit, so
  // they get a warning instead of an error.
  if (replica.strong.index === 0 && !context.interactive) {
    await notice(context, say`no voter is left once this device has gone: ${undecided.forced}`);
    return ending;
  }
  throw new WnError('invalid', 'too few voters would be left to decide claims and strong commits', {
    safe: 'nothing was changed',
    hint: say`first ${undecided.steps}; with --force, ${undecided.forced}`,
  });
}

/**
 * Expired capabilities that this device may not revoke. The revocation of others goes ahead without
 * them.
 */
export function unrevocableExpired(
  replica: Replica,
  ending: Pick<RevocationPlan, 'mayEnd'>,
  caps: readonly SignedCap[],
): readonly SignedCap[] {
  return caps.filter(
    (signed) => whyNotInForce(replica, signed) === DENY_MESSAGES.expired && !ending.mayEnd(signed),
  );
}

/** The devices that hold a capability in force, out of those that `isMeant` selects. */
export function devicesWithRight(
  replica: Replica,
  isMeant: (signed: SignedCap) => boolean = () => true,
): ReadonlySet<DeviceId> {
  return holdersOf(capsInForce(replica).filter(isMeant));
}

function notAllowed(
  replica: Replica,
  ending: RevocationPlan,
  signed: SignedCap,
  what: string,
): WnError {
  const holders = new CapHolderLookup(replica);
  const able = capsInForce(replica).filter(
    (by) =>
      by.cap.aud !== signed.cap.aud &&
      holders.kindOf(by.cap.aud) === 'device' &&
      ending.mayRevoke(signed, by),
  );
  const names = new Set(able.map(({ cap }) => holderText(holders.show(cap.aud))));
  const ways: UserText[] = names.size === 0 ? [] : [firstFew([...names])];
  if (replica.authority.recoveryKey !== null) {
    ways.push(say`anybody with the recovery key (${wn('recover', { key: 'FILE' })})`);
  }
  const who =
    joinTexts(ways, ', ') || say`only that device itself, with ${elsewhere(wn('device retire'))}`;
  const first = new RevocationPlan(replica, [signed], null).mayEnd(signed)
    ? say`${WITHOUT_SINCE_HINT}; who may use --since`
    : safeAndNext('nothing was changed', 'who may');
  return new WnError('denied', `this device may not end the rights of ${what} in this way`, {
    hint: say`${first}: ${who}`,
  });
}

/**
 * Throws `invalid` if no administrator would be left. Then nobody could invite others, or revoke a
 * stolen device. The hint also has the steps of `undecided`, so that the user sees all at once.
 */
function checkAdminRemains(
  replica: Replica,
  ending: RevocationPlan,
  undecided: LostMajorityAdvice | null,
): void {
  const recovery = replica.authority.recoveryKey;
  const administrators = capsInForce(replica).filter(
    (signed) => isAdministrator(signed) && signed.cap.aud !== recovery,
  );
  if (administrators.length === 0 || !administrators.every((signed) => ending.ends(signed))) return;
  const who = recovery == null ? 'nobody' : 'only the recovery key';
  const own = administrators.find(({ cap }) => cap.aud === replica.device);
  const [invite, file] = replica.authority.roster.isStarted
    ? [wn('member invite'), 'FILE']
    : [wn('invite', { act: rightsOfSuccessor(own), expires: '0' }), 'TICKET'];
  const steps = [
    say`invite another one (${invite})`,
    say`let it join (${elsewhere(wn('join', [file]))}) and sync with this device`,
    ...(undecided === null ? [] : [undecided.steps]),
  ];
  const forced = say`${who} can invite others${undecided === null ? '' : say`, and ${undecided.forced}`}`;
  throw new WnError('invalid', 'no administrator of this workspace would be left', {
    safe: 'nothing was changed',
    hint: say`first ${joinTexts(steps, ', then ')}; or add --force: then ${forced}`,
  });
}

/**
 * All rights of the last administrator, as `--act` takes them. The successor needs them all,
 * because nobody could grant a missing right later.
 */
export function rightsOfSuccessor(last: SignedCap | undefined): string {
  const act = last?.cap.act ?? ALL_RIGHTS;
  return hasRights(act, WRITE_RIGHTS)
    ? `write,${formatRights(act & ~WRITE_RIGHTS)}`
    : formatRights(act);
}

/**
 * Every capability that a device was ever granted, even if it was revoked or has expired. Expired
 * capabilities must be revoked too, because the device could backdate commits to before the expiry.
 */
export function allCapsOfDevice(replica: Replica, device: DeviceId): readonly SignedCap[] {
  const { authority, author } = replica;
  const given = authority.deviceOf(device).caps.flatMap((id) => authority.signedCap(id) ?? []);
  // The capability from this device's ticket, which no commit carries yet.
  const fresh = device === replica.device ? (author.given?.caps.slice(-1) ?? []) : [];
  return [...given, ...fresh];
}

/**
 * Finds a device by its name or the beginning of its id. Throws `not_found`, or `invalid` for
 * several.
 */
export function findDeviceByNameOrId(replica: Replica, word: string): DeviceId {
  const known = holdersOf(allCaps(replica));
  const holders = new CapHolderLookup(replica);
  const devices = [...known].map((device) => ({ device, id: showDevice(device) }));
  const called = devices.filter(({ device }) => holders.nameOf(device) === word);
  // A new machine often has the name of the one that it replaces. So devices with a right come
  // first.
  const whyNot = (device: DeviceId): string | null => {
    const right = widestCapOf(replica, device);
    return right === null ? '' : whyNotInForce(replica, right);
  };
  const able = called.filter(({ device }) => whyNot(device) === null);
  const named = able.length > 0 ? able : called;
  if (named.length > 1) {
    const which = named.map(({ device, id }) => {
      const why = whyNot(device);
      const member = memberNameOf(replica, device);
      const notes = [member && `of ${member}`, why === null ? '' : whyInvalidText(why)].filter(
        Boolean,
      );
      return notes.length === 0 ? id : `${id} (${notes.join(', ')})`;
    });
    throw new WnError('invalid', `several devices are called ${word}`, {
      safe: 'nothing was changed',
      hint: `say which: ${which.join(', ')}`,
    });
  }
  const begun = devices.filter(({ id }) => id.startsWith(word) && word.length >= ID_CHARS_MIN);
  const one = named[0] ?? requireUnambiguousMatch(word, 'devices', begun);
  if (one !== undefined) return one.device;
  const member = replica.authority.roster.isStarted && replica.authority.roster.memberNamed(word);
  if (member && member.removedMs === null) {
    throw new WnError('not_found', `${member.name} is a member, not a device`, {
      safe: 'nothing was changed',
      hint: say`to see its devices: ${wn('member list', [member.name])}; to remove it with all of them: ${wn('member remove', [member.name])}`,
    });
  }
  const anchor = anchorsByRemote(replica).get(word);
  if (anchor !== undefined) return anchor;
  throw new WnError('not_found', `no device here is called ${word}`, {
    safe: 'nothing was changed',
    hint: say`give a name or an id as they stand in ${wn('device list')}; ${wn('pull')} fetches newer ones`,
  });
}

/**
 * Call this before a fetch, and the returned function after it. A thief can rename a device, or give
 * its name to another one. So a name keeps the meaning that it had in the user's list.
 */
export function pinDevice(replica: Replica, word: string): () => DeviceId {
  const known = orNull(() => findDeviceByNameOrId(replica, word));
  const nowMs = replica.ports.clock.wallMs();
  const isMember = known !== null && replica.authority.actingCap(known, nowMs) !== null;
  return () => (isMember ? known : findDeviceByNameOrId(replica, word));
}

const ID_CHARS_MIN = 'did:key:z6Mk'.length + 4;
