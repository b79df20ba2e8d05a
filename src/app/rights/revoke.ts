/**
 * Revokes all capabilities of a device, or a single one, such as a ticket. The tickets that the
 * holder made end, too, because the holder could rejoin with one. Devices that it invited keep
 * their rights by default.
 */
import { RIGHT_BITS, ALL_RIGHTS, hasRights, formatRights, WRITE_RIGHTS } from '../../caps/acts.js';
import type { SignedCap } from '../../caps/cap.js';
import { DENY_MESSAGES } from '../../caps/reasons.js';
import { WnError } from '../../core/errors.js';
import { showHlc, type Hlc } from '../../core/model/hlc.js';
import { showDevice, showId, type DeviceId } from '../../core/model/ids.js';
import type { Frontier } from '../../repo/history/frontier.js';
import { requireUnambiguousMatch } from '../../repo/idPrefix.js';
import type { Replica } from '../../repo/replica.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { countWithNoun } from '../results/counted.js';
import { quarantineCountIfGrown } from '../results/quarantined.js';
import { whyInvalidText, whyNotInForce, widestCapOf } from '../results/capabilities.js';
import { allCaps, capResult, type CapResult } from './chains.js';
import {
  claimsOfDevices,
  leaveGroup,
  releaseOwnClaims,
  removeVoters,
  stopVoting,
  strongCommitsByDevicesSince,
  adviceIfMajorityLost,
  type ClaimOfRevokedDevice,
  type StrongCommitOfRevokedDevice,
  type LostMajorityAdvice,
  type VoterRemovalResult,
} from './effectsOnGroup.js';
import { RevocationPlan } from './revocationPlan.js';
import { CapHolderLookup, holderText, type CapHolder } from './holders.js';

export interface RevokeOptions {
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
}

/**
 * One point in history, as log positions and as a time. Strong commits are compared by the time.
 */
export interface RevocationCutoff {
  readonly frontier: Frontier;
  readonly time: Hlc;
}

export interface RevokeResult {
  /**
   * The last commit of the revocation. There are several if it needs several of this device's
   * capabilities.
   */
  readonly commit: string;
  readonly hlc: string;
  /** The revoked capabilities, including those that depended on them. */
  readonly revoked: readonly CapResult[];
  /** Devices that the holders invited, directly or indirectly, and that keep a right. */
  readonly kept: readonly CapHolder[];
  /**
   * Expired capabilities that this device may not revoke. Their holder can still make commits that
   * are backdated to before the expiry.
   */
  readonly left?: readonly CapResult[];
  /** Number of all changes in quarantine. Absent if this revocation added none. */
  readonly quarantined?: number;
  /** Strong commits by the devices after `since`. They stay valid. */
  readonly strong?: readonly StrongCommitOfRevokedDevice[];
  /** Claims that the devices still hold. */
  readonly claims?: readonly ClaimOfRevokedDevice[];
  /** The revoked devices that were voters, and whether they still are. */
  readonly voters?: readonly VoterRemovalResult[];
  /** False if there is no remote to tell. */
  readonly hasRemotes: boolean;
}

/**
 * Revokes `caps`, then removes their devices from the consensus group if they have no right left.
 * Messages name the capabilities by `what`. Throws `denied`, or `invalid` if there is nothing to
 * revoke. Without `force`, also throws `invalid` if no administrator or too few voters would be
 * left.
 */
export async function revoke(
  context: Context,
  repository: Repository,
  caps: readonly SignedCap[],
  what: string,
  options: RevokeOptions,
): Promise<RevokeResult> {
  const ending = await plan(context, repository.replica, caps, what, options);
  const revoked = await applyRevocation(repository, ending, caps, what, options);
  const devices = new Set([...caps, ...ending.ended].map(({ cap }) => cap.aud));
  const voters = await removeVoters(context, repository, devices);
  return voters.length === 0 ? revoked : { ...revoked, voters };
}

async function plan(
  context: Context,
  replica: Replica,
  caps: readonly SignedCap[],
  what: string,
  options: RevokeOptions,
): Promise<RevocationPlan> {
  const ending = new RevocationPlan(
    replica,
    new CapHolderLookup(replica),
    caps,
    options.since?.frontier ?? null,
  );
  const left = unrevocableExpired(replica, ending, caps);
  const [first] = left;
  if (first !== undefined && left.length === caps.length) {
    throw notAllowed(replica, ending, first, what);
  }
  for (const signed of caps) if (!left.includes(signed)) ending.add(signed, options.withInvited);
  if (options.withTickets) for (const ticket of ending.ticketsOf(caps)) ending.endTicket(ticket);
  if (ending.isEmpty) {
    throw new WnError('invalid', `there is nothing to revoke: ${what} has no right here`, {
      hint: 'nothing was changed; to revoke more, add --with-invited or --since REV; to see all rights: wn cap list',
    });
  }
  // This error takes precedence over the checks below.
  const barred = caps.find((signed) => ending.ends(signed) && !ending.mayEnd(signed));
  if (barred !== undefined) throw notAllowed(replica, ending, barred, what);
  if (options.force) return ending;
  const staying = withRight(replica, (signed) => !ending.ends(signed));
  const undecided = await adviceIfMajorityLost(replica, withRight(replica), staying);
  checkAdminRemains(replica, ending, undecided);
  if (undecided === null) return ending;
  // Scripts must be able to leave a workspace that has never had a claim or a strong commit, so
  // they get a warning instead of an error.
  if (replica.strong.index === 0 && !context.interactive) {
    const warning = `no voter is left once this device has gone: ${undecided.forced}\n`;
    if (!context.quiet && !context.inBatch) await context.stderr.write(warning);
    return ending;
  }
  throw new WnError('invalid', 'too few voters would be left to decide claims and strong commits', {
    hint: `nothing was changed; first ${undecided.steps}; with --force, ${undecided.forced}`,
  });
}

/**
 * Expired capabilities that this device may not revoke. The revocation of others goes ahead without
 * them.
 */
function unrevocableExpired(
  replica: Replica,
  ending: RevocationPlan,
  caps: readonly SignedCap[],
): readonly SignedCap[] {
  return caps.filter(
    (signed) => whyNotInForce(replica, signed) === DENY_MESSAGES.expired && !ending.mayEnd(signed),
  );
}

/** The devices that hold a capability in force, out of those that `isMeant` selects. */
function withRight(
  replica: Replica,
  isMeant: (signed: SignedCap) => boolean = () => true,
): ReadonlySet<DeviceId> {
  const inForce = allCaps(replica).filter((signed) => whyNotInForce(replica, signed) === null);
  return new Set(inForce.filter(isMeant).map(({ cap }) => cap.aud));
}

async function applyRevocation(
  { replica, own }: Repository,
  ending: RevocationPlan,
  caps: readonly SignedCap[],
  what: string,
  { since }: RevokeOptions,
): Promise<RevokeResult> {
  const holders = new CapHolderLookup(replica);
  const { ended } = ending;
  const revoked = ended.map((signed) => capResult(replica, holders, signed));
  const { voided } = replica.history;
  const { commit } = await own.change(`revoke ${what}`, (draft) => {
    ending.fill(draft);
  });
  const quarantined = quarantineCountIfGrown(replica, voided);
  const { kept } = ending;
  const left = unrevocableExpired(replica, ending, caps);
  const devices = [...caps, ...ended].map(({ cap }) => cap.aud).filter((one) => !kept.has(one));
  const strong =
    since === null ? [] : await strongCommitsByDevicesSince(replica, new Set(devices), since.time);
  const able = withRight(replica);
  const claims = claimsOfDevices(replica, new Set(devices.filter((device) => !able.has(device))));
  return {
    commit: showId(commit?.id ?? ''),
    hlc: showHlc(commit?.header.hlc ?? 0n),
    revoked,
    kept: [...kept].map((device) => holders.show(device)),
    ...(left.length > 0 && { left: left.map((signed) => capResult(replica, holders, signed)) }),
    ...(quarantined > 0 && { quarantined }),
    ...(strong.length > 0 && { strong }),
    ...(claims.length > 0 && { claims }),
    hasRemotes: replica.config.remotes.length > 0,
  };
}

/**
 * Releases this device's claims, revokes its own rights and ends its vote. Without `force`, throws
 * `invalid` if there are uncommitted changes, because this device could never commit them
 * afterwards.
 */
export async function retireOwnDevice(
  context: Context,
  repository: Repository,
  force: boolean,
): Promise<RevokeResult> {
  const { replica, own } = repository;
  const { changes, denied } = force ? { changes: [], denied: [] } : await own.status();
  // Changes that this device may not commit anyway don't count.
  const left = changes.length - denied.length;
  if (left > 0) {
    throw new WnError(
      'invalid',
      `${countWithNoun(left, 'change')} would stay uncommitted for ever`,
      {
        hint: 'nothing was changed; commit first (wn commit), or add --force to leave them as files',
      },
    );
  }
  const options = { since: null, withInvited: false, withTickets: false, force };
  // A device can't revoke its own expired capabilities.
  const caps = allCapsOfDevice(replica, replica.device).filter(
    (signed) => whyNotInForce(replica, signed) === null,
  );
  const ending = await plan(context, replica, caps, 'this device', options);
  await releaseOwnClaims(context, repository);
  await leaveGroup(context, repository);
  const revoked = await applyRevocation(repository, ending, caps, 'this device', options);
  // The vote ends last. If retiring fails before, the group still needs this voter.
  await stopVoting(replica);
  return revoked;
}

function notAllowed(
  replica: Replica,
  ending: RevocationPlan,
  signed: SignedCap,
  what: string,
): WnError {
  const holders = new CapHolderLookup(replica);
  const able = allCaps(replica).filter(
    (by) =>
      by.cap.aud !== signed.cap.aud &&
      holders.kindOf(by.cap.aud) === 'device' &&
      whyNotInForce(replica, by) === null &&
      ending.mayRevoke(signed, by),
  );
  const names = new Set(able.map(({ cap }) => holderText(holders.show(cap.aud))));
  if (replica.authority.genesis()?.recovery) {
    names.add('anybody with the recovery key (wn recover --key FILE)');
  }
  const who =
    names.size === 0 ? 'only that device itself, with wn device retire' : [...names].join(', ');
  return new WnError('denied', `this device may not end the rights of ${what} in this way`, {
    hint: `nothing was changed; who may: ${who}`,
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
  const recovery = replica.authority.genesis()?.recovery;
  const administrators = allCaps(replica).filter(
    (signed) =>
      hasRights(signed.cap.act, RIGHT_BITS.admin) &&
      signed.cap.scope.length === 1 &&
      signed.cap.aud !== recovery &&
      whyNotInForce(replica, signed) === null,
  );
  if (administrators.length === 0 || !administrators.every((signed) => ending.ends(signed))) return;
  const who = recovery == null ? 'nobody' : 'only the recovery key';
  const own = administrators.find(({ cap }) => cap.aud === replica.device);
  const steps = [
    `invite another one (wn invite --act ${rightsOfSuccessor(own)} --expires 0)`,
    'let it join (wn join TICKET) and sync with this device',
    ...(undecided === null ? [] : [undecided.steps]),
  ];
  const forced = `${who} can invite others${undecided === null ? '' : `, and ${undecided.forced}`}`;
  throw new WnError('invalid', 'no administrator of this workspace would be left', {
    hint: `nothing was changed; first ${steps.join(', then ')}; or add --force: then ${forced}`,
  });
}

/**
 * All rights of the last administrator, as `--act` takes them. The successor needs them all,
 * because nobody could grant a missing right later.
 */
function rightsOfSuccessor(last: SignedCap | undefined): string {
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
  const known = new Set(allCaps(replica).map(({ cap }) => cap.aud));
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
      return why === null ? id : `${id} (${whyInvalidText(why)})`;
    });
    throw new WnError('invalid', `several devices are called ${word}`, {
      hint: `nothing was changed; say which: ${which.join(', ')}`,
    });
  }
  const begun = devices.filter(({ id }) => id.startsWith(word) && word.length >= ID_CHARS_MIN);
  const one = named[0] ?? requireUnambiguousMatch(word, 'devices', begun);
  if (one !== undefined) return one.device;
  throw new WnError('not_found', `no device here is called ${word}`, {
    hint: 'nothing was changed; give a name or an id as they stand in wn device list; wn pull fetches newer ones',
  });
}

const ID_CHARS_MIN = 'did:key:z6Mk'.length + 4;
