/**
 * Changes of the roster that end rights. They take the steps of `endRights`: fetch, preview, decide,
 * send. Rights that the roster doesn't know, such as an old ticket, end by an ordinary revocation.
 */
import { nonEmpty } from '../../core/collections.js';
import { nearestEnrolled } from '../../caps/attenuate.js';
import type { SignedCap } from '../../caps/cap.js';
import type { RosterChange } from '../../caps/roster/changes.js';
import { hasCode, WnError } from '../../core/errors.js';
import { wn } from '../../core/hints/commandLine.js';
import { showTime } from '../../core/model/hlc.js';
import { showDevice, type DeviceId } from '../../core/model/ids.js';
import { say } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import type { RosterPreview } from '../group/roster/plan.js';
import { deviceLabel } from '../results/authorship.js';
import { previewRepairs, quarantineCountIfGrown, watchRepairs } from '../results/quarantined.js';
import { prepareCutoff } from '../rights/cutoff.js';
import { adviceIfMajorityLost, removeVoters, votersLosingRight } from '../rights/effectsOnGroup.js';
import { fetchBeforeEnding, sendEnding } from '../rights/endingExchange.js';
import {
  newCommitsOf,
  previewEnding,
  type EndingPreview,
  type PlannedEnding,
} from '../rights/endingPreview.js';
import type { RevokeResult } from '../rights/endRights.js';
import { watchVoidedEarlier } from '../rights/quarantine.js';
import { RevocationPlan } from '../rights/revocationPlan.js';
import { allCapsOfDevice, devicesWithRight, type Ending } from '../rights/revoke.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { capsInForce, holdersOf } from '../rights/chains.js';
import {
  decide,
  preview,
  refreshRoster,
  voteOf,
  type DecisionOptions,
  type WithVote,
} from './decide.js';
import { lastingDecisions, type LastingDecisions } from './lastingDecisions.js';
import { byHolder } from './list.js';
import { addServerCopy, serversToKeep } from './serverCopies.js';
import { silenceOf } from '../group/roster/changeRoster.js';

export interface RosterEndingOptions extends DecisionOptions {
  /** The value of `--since`. */
  readonly since?: string | undefined;
  /** Go on even if too few voters would be left. */
  readonly force?: boolean | undefined;
  /** Also end the copies on servers whose rights rest on the ended ones. */
  readonly withInvited?: boolean | undefined;
  /** Runs before anything changes, also in a dry run. Throws to prevent the change. */
  readonly confirm?: (ending: EndingPreview, plan: RosterPreview) => Promise<void>;
}

export interface MemberEnding {
  /** Such as `remove ben`, for a commit's message. */
  readonly about: string;
  /** The keys that lose all their rights. */
  readonly keys: readonly DeviceId[];
  /** Single rights that end, although their holders stay. */
  readonly rights?: readonly SignedCap[];
  readonly changesFor: (since: Ending['since']) => readonly RosterChange[];
}

export interface RosterEndingResult extends RevokeResult, WithVote, LastingDecisions {
  /** Present if the group didn't answer. The rights are revoked, but the roster still lists them. */
  readonly stillListed?: true;
  /** Present if the recovery key ends, too, because its maker is no longer an owner. */
  readonly endsRecoveryKey?: true;
  /** Copies on servers that would have ended, too, and so become members of their own. */
  readonly keptServers?: readonly string[];
}

/** `select` runs after the fetch. Throws what `decide` throws. */
export async function endInRoster(
  context: Context,
  repository: Repository,
  select: () => MemberEnding,
  options: RosterEndingOptions,
): Promise<{ readonly result: RosterEndingResult; readonly plan: RosterPreview }> {
  const { replica, own } = repository;
  const { since: rev, dryRun = false, force = false, offline = false } = options;
  const cutoffOf = rev === undefined ? null : await prepareCutoff(context, replica, rev);
  const fetch = await fetchBeforeEnding(context, repository, { offline });
  // A stolen device must lose its rights even while the group can't decide.
  const silence = offline ? null : await silenceOf(refreshRoster(context, repository, options));
  const { about, keys, rights = [], changesFor } = unlessBehind(silence, select);
  const caps = keys.flatMap((key) => allCapsOfDevice(replica, key));
  const since = (await cutoffOf?.(caps)) ?? null;
  const changes = changesFor(since);
  const plan = unlessBehind(silence, () => preview(context, repository, changes, options));
  const ending = { caps, what: about, since, withInvited: false, withTickets: true, force };
  const leaves = keys.includes(replica.device);
  const planOlder = (): RevocationPlan =>
    planOlderRights(replica, { ...ending, caps: [...caps, ...rights] }, leaves);
  const endsAll = combine(replica, plan, planOlder(), ending, []).ends;
  const servers =
    silence === null && mayKeepServers(options) ? serversToKeep(repository, endsAll) : [];
  const combined = combine(replica, plan, planOlder(), ending, servers);
  const before = devicesWithRight(replica);
  const staying = devicesWithRight(replica, (signed) => !combined.ends(signed));
  if (!force) await checkGroupStays(replica, before, staying);
  const losing = await votersLosingRight(replica, before, staying);
  const previewed = await previewEnding(repository, combined, ending, fetch.before);
  await options.confirm?.(previewed, plan);
  const shown = {
    ...recoveryKeyEnding(replica, plan),
    ...lastingDecisions(replica, plan.after, keys, since),
    ...withKeptServers(replica, previewed, servers),
    ...(dryRun && (await previewRepairs(replica, combined.voided))),
    revoked: byHolder(previewed.revoked),
    ...nonEmpty({ unreached: mayVoidWork(plan, [...caps, ...rights]) ? fetch.unreached : [] }),
    hasRemotes: replica.config.remotes.length > 0,
  };
  const { voided } = replica.history;
  const voidedEarlier = watchVoidedEarlier(replica, since);
  const repairs = watchRepairs(repository.voided);
  const endOlderRights = async (): Promise<void> => {
    const older = planOlder();
    if (older.isEmpty) return;
    await own.change(`${about}: end older rights`, (draft) => older.fill(draft));
  };
  if (!dryRun && plan.proposal === null) {
    // A request of its own, because the votes of several owners must have equal changes.
    for (const device of servers)
      await addServerCopy(context, repository, device, options.timeoutMs);
    // After the decision, a device that leaves has no right left for a revocation.
    if (leaves) await endOlderRights();
  }
  const outcome = dryRun
    ? plan
    : await decide(context, repository, changes, about, { ...options, cutoff: since?.frontier });
  if (!('state' in outcome) || outcome.state === 'voted') {
    const voted = withCutoff(voteOf(replica, outcome), since);
    return { plan, result: { ...shown, ...nonEmpty({ voters: losing }), ...voted } };
  }
  if (!leaves) await endOlderRights();
  const stillListed = outcome.state === 'revoked';
  const gone = new Set([...before].filter((device) => !staying.has(device)));
  const voters = stillListed ? [] : await removeVoters(context, repository, gone);
  const { unsent, ...delivery } = await sendEnding(context, repository, fetch);
  const quarantined = quarantineCountIfGrown(replica, voided);
  const result = {
    ...shown,
    ...(stillListed && { stillListed }),
    ...(voters.length > 0 && { voters }),
    ...(quarantined > 0 && { quarantined }),
    ...voidedEarlier(),
    ...repairs(),
    ...nonEmpty({ ...delivery, unsent: gone.has(replica.device) ? [] : unsent }),
  };
  return { plan, result };
}

/** False for a change that ends no right, such as a renewal or a new name. */
function mayVoidWork({ after }: RosterPreview, ending: readonly SignedCap[]): boolean {
  return after.needsCut || ending.length > 0;
}

function recoveryKeyEnding(
  { authority }: Replica,
  { after }: RosterPreview,
): Pick<RosterEndingResult, 'endsRecoveryKey'> {
  const ends = authority.roster.head?.recovery != null && after.head.recovery === null;
  return ends ? { endsRecoveryKey: true } : {};
}

function mayKeepServers({ offline, withInvited }: RosterEndingOptions): boolean {
  return offline !== true && withInvited !== true;
}

function withKeptServers(
  replica: Replica,
  { unknown = [], ...previewed }: EndingPreview,
  servers: readonly DeviceId[],
): EndingPreview & Pick<RosterEndingResult, 'keptServers'> {
  const kept = servers.map(showDevice);
  return {
    ...previewed,
    ...nonEmpty({
      unknown: unknown.filter(({ device }) => !kept.includes(device)),
      keptServers: servers.map((device) => deviceLabel(replica, device)),
    }),
  };
}

/** The request of the last owner gives the cut, so the others must repeat `--since`. */
function withCutoff(voted: WithVote, since: Ending['since']): WithVote {
  const { vote } = voted;
  if (vote === undefined || since === null) return voted;
  const command = say`${vote.command} --since ${showTime(since.time)}`;
  return { ...voted, vote: { ...vote, command } };
}

/** Without the group's answer, this copy may just not know of the member, or of its own new role. */
function unlessBehind<T>(silence: WnError | null, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (silence === null || !hasCode(error, 'not_found', 'denied')) throw error;
    const message = `${silence.message}; as far as this copy knows, ${error.message}`;
    throw new WnError(silence.code, message, {
      safe: 'nothing was changed',
      hint: say`run the command again when the group answers; to see who does: ${wn('anchors status')}`,
      details: silence.details,
    });
  }
}

/** Other rights of the leaving devices, and the tickets with which they could join again. */
function planOlderRights(
  replica: Replica,
  { caps, since }: Ending,
  leaves: boolean,
): RevocationPlan {
  const { roster } = replica.authority;
  const isOlder = ({ id }: SignedCap): boolean => roster.enrolment(id) === null;
  const own = caps.filter(isOlder);
  const plan = new RevocationPlan(replica, own, since?.frontier ?? null);
  // A device that leaves needs one right to ask the group.
  const needsOwn = leaves && !replica.author.held.some(({ cap }) => cap.isMember);
  for (const signed of own) if (!needsOwn && plan.mayEnd(signed)) plan.add(signed, true);
  for (const ticket of plan.ticketsOf(caps).filter(isOlder)) plan.endTicket(ticket);
  return plan;
}

/** All that ends. A device that gets a new right in place of its old one isn't listed. */
function combine(
  replica: Replica,
  { after }: RosterPreview,
  older: RevocationPlan,
  { caps, since }: Ending,
  servers: readonly DeviceId[],
): PlannedEnding {
  const { authority } = replica;
  const renewed = new Set(after.issued.map(({ cap }) => cap.aud));
  const ends = (signed: SignedCap): boolean => {
    if (servers.includes(signed.cap.aud)) return false;
    const enrolled = nearestEnrolled(authority.chainOf(signed.id) ?? []);
    return (
      (after.ended.has(enrolled?.id ?? '') && !renewed.has(signed.cap.aud)) || older.ends(signed)
    );
  };
  const inForce = capsInForce(replica).filter(ends);
  const holders = holdersOf([...caps, ...inForce]);
  // A device may have several rights, such as an old one and its member's. One line is enough.
  const isWidest = ({ id, cap }: SignedCap): boolean =>
    authority.roster.key(cap.aud)?.kind !== 'recovery' &&
    authority.actingCap(cap.aud, replica.ports.clock.wallMs())?.id === id;
  return {
    ends,
    ended: inForce.filter(isWidest),
    kept: new Set(),
    voided: since === null ? [] : newCommitsOf(replica, holders, since.frontier),
    mayEnd: (signed) => ends(signed) || older.mayEnd(signed),
  };
}

async function checkGroupStays(
  replica: Replica,
  before: ReadonlySet<DeviceId>,
  staying: ReadonlySet<DeviceId>,
): Promise<void> {
  const advice = await adviceIfMajorityLost(replica, before, staying);
  if (advice === null) return;
  throw new WnError('invalid', 'too few voters would be left to decide on claims and members', {
    safe: 'nothing was changed',
    hint: say`first ${advice.steps}; with --force, ${advice.forced}`,
  });
}
