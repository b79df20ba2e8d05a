/**
 * Answers who could write a path in a period. It goes by what the verdict goes by: a right covers a
 * worknode if it covers the folder where that worknode was created, wherever the worknode is later.
 */
import { RIGHT_BITS, hasRights, type RightName } from '../../caps/acts.js';
import { capCovers, nearestEnrolled } from '../../caps/attenuate.js';
import type { SignedCap } from '../../caps/cap.js';
import { lastValidSeq, revokesChain, type Revocation } from '../../caps/revocation.js';
import { capPermits } from '../../caps/verdict.js';
import { hlcFromMs, hlcMs, showWallTime } from '../../core/model/hlc.js';
import type { DeviceId } from '../../core/model/ids.js';
import { Counts } from '../../core/counts.js';
import { commitKey, type CommitRef } from '../../repo/history/api.js';
import { liveOpLocationsOnNode } from '../../repo/fold/api.js';
import type { Replica } from '../../repo/replica.js';
import { lastKnownPath } from '../../tree/paths/lastPath.js';
import { findAuditedPath, type AuditedPath, type Period } from './auditedPath.js';
import { firstCommitsOfCaps } from './audit.js';
import { allCaps, capResult, type CapResult } from './chains.js';
import { CapHolderLookup } from './holders.js';
import { sortedPage, type Page, type PageOptions, type SortKey } from '../results/paging.js';
import { memberBehind } from '../../repo/rights/api.js';

/** One right that covered the path. `right` describes it as it is today. */
export interface PathWriter {
  readonly right: CapResult;
  /** Null if the holder belongs to no member. */
  readonly memberName: string | null;
  /** What the right allowed at the path. */
  readonly may: readonly RightName[];
  /** The folder that the right is limited to, if it covered only some of what was at the path. */
  readonly onlyIn?: string;
  /** Present if the right began or ended within the period. */
  readonly from?: string;
  readonly until?: string;
  readonly ended?: 'expired' | 'revoked';
  /** A later revocation reached back: the holder's commits after this time don't count. */
  readonly voidAfter?: string;
  /** The holder's commits that changed the path in the period, and count. */
  readonly commits: number;
}

export interface PathWriters extends Page<PathWriter> {
  readonly path: string;
  readonly since: string;
  readonly until: string;
  readonly found: AuditedPath['found'];
  readonly otherPath?: string;
  /** The numbers of different holders in the whole list. */
  readonly devices: number;
  readonly tickets: number;
}

export interface PathWritersOptions extends PageOptions, Period {
  readonly path: string;
  readonly holders: ReadonlySet<DeviceId> | null;
}

/** A capability that was in force for at least a part of the period. */
interface HeldRight {
  readonly signed: SignedCap;
  readonly may: readonly RightName[];
  readonly fromMs: number;
  /** Exclusive. */
  readonly untilMs: number;
  readonly revocations: readonly Revocation[];
}

/** Those who did write come first. Then tickets, rights with a limit, and all others. */
export async function listPathWriters(
  replica: Replica,
  options: PathWritersOptions,
): Promise<PathWriters> {
  const audited = await findAuditedPath(replica, options.path, options);
  const holders = new CapHolderLookup(replica);
  const commits = countCommits(replica, audited, options);
  const rows = heldRights(replica, audited, options).map((held) => {
    const { id, cap } = held.signed;
    const limits = limitsOf(replica, audited, held, options);
    const count = commits.get(cap.aud) ?? 0;
    const isLimited = Object.keys(limits).length > 0 || cap.fields !== null;
    const kind = holders.kindOf(cap.aud);
    const rank = [count > 0, kind !== 'device', isLimited, true].indexOf(true);
    const key: SortKey = [
      String(rank),
      holders.nameOf(cap.aud) ?? `\u{10ffff}${cap.aud}`,
      id.slice(0, 12),
    ];
    return { held, limits, count, kind, key };
  });
  const page = sortedPage(rows, ({ key }) => key, options);
  const countHolders = (wanted: string): number =>
    new Set(rows.filter(({ kind }) => kind === wanted).map(({ held }) => held.signed.cap.aud)).size;
  return {
    path: options.path,
    since: showWallTime(options.fromMs),
    until: showWallTime(options.toMs),
    found: audited.found,
    ...(audited.otherPath !== undefined && { otherPath: audited.otherPath }),
    devices: countHolders('device'),
    tickets: countHolders('ticket'),
    ...page,
    items: page.items.map(({ held, limits, count }) => ({
      right: capResult(replica, holders, held.signed),
      memberName: memberBehind(replica, held.signed.cap.aud)?.name ?? null,
      may: held.may,
      ...limits,
      commits: count,
    })),
  };
}

function heldRights(
  replica: Replica,
  audited: AuditedPath,
  { fromMs, toMs, holders }: PathWritersOptions,
): readonly HeldRight[] {
  const { authority } = replica;
  const carriers = firstCommitsOfCaps(replica);
  const revocations = authority.revocations.all;
  const all = capsEverHeld(replica).flatMap((signed): readonly HeldRight[] => {
    const { id, cap } = signed;
    const chain = holders?.has(cap.aud) === false ? null : authority.chainOf(id);
    const carrier = carriers.get(id);
    if (chain === null) return [];
    const may = audited.acts.filter(
      (act) => hasRights(cap.act, RIGHT_BITS[act]) && (act === 'write' || cap.fields === null),
    );
    if (may.length === 0 || !audited.scopes.has(cap.scope.at(-1) ?? '')) return [];
    const own = revocations.filter((one) => revokesChain(one, chain));
    const carriedMs = carrier === undefined ? Infinity : timeMsOf(replica, carrier);
    const enrolledMs = authority.roster.enrolment(id)?.addedMs ?? Infinity;
    // A member's capability allows no commit before it is enrolled.
    const grantedMs = cap.isMember ? enrolledMs : Math.min(carriedMs, enrolledMs);
    const endingsMs = [
      ...own.flatMap(({ at, byRoster }) => (byRoster ? [] : [timeMsOf(replica, at)])),
      ...(nearestEnrolled(chain)?.enrolment?.endings.map(({ timeMs }) => timeMs) ?? []),
    ];
    const held = {
      fromMs: Math.max(cap.nbf ?? 0, grantedMs),
      untilMs: Math.min(cap.exp ?? Infinity, ...endingsMs),
    };
    const isInPeriod = Math.max(held.fromMs, fromMs) <= Math.min(held.untilMs - 1, toMs);
    return isInPeriod ? [{ signed, may, ...held, revocations: own }] : [];
  });
  const adds = (one: HeldRight, other: HeldRight): boolean =>
    !capCovers(other.signed.cap, one.signed.cap) ||
    other.fromMs > Math.max(one.fromMs, fromMs) ||
    other.untilMs < Math.min(one.untilMs, toMs + 1) ||
    other.revocations.some(reachesBack);
  // Leaves out a right that another one of the same holder includes. Of equal ones, the first stays.
  return [...Map.groupBy(all, ({ signed }) => signed.cap.aud).values()].flatMap((own) =>
    own.filter((one, at) =>
      own.every(
        (other, index) => index === at || adds(one, other) || (at < index && !adds(other, one)),
      ),
    ),
  );
}

/** Includes those of members who never committed, and of members who are gone. */
function capsEverHeld(replica: Replica): readonly SignedCap[] {
  const { authority } = replica;
  const ids = authority.allDevices().flatMap((device) => authority.deviceOf(device).caps);
  const recovery = authority.roster.head?.recovery?.cap;
  const held = [...ids, ...(recovery ? [recovery] : [])].flatMap(
    (id) => authority.signedCap(id) ?? [],
  );
  return [...new Map([...allCaps(replica), ...held].map((cap) => [cap.id, cap])).values()];
}

function reachesBack({ cut, byRoster }: Revocation): boolean {
  return cut !== null || (byRoster?.voidFrom.length ?? 0) > 0;
}

type Limits = Pick<PathWriter, 'onlyIn' | 'from' | 'until' | 'ended' | 'voidAfter'>;

function limitsOf(replica: Replica, audited: AuditedPath, held: HeldRight, period: Period): Limits {
  const { cap } = held.signed;
  const coversAll = audited.creationChains.every((chain) => capPermits(cap, held.may[0]!, chain));
  const voidAfterMs = voidAfterMsOf(replica, held);
  return {
    ...(!coversAll && { onlyIn: lastKnownPath(replica.view, cap.scope.at(-1)!) }),
    ...(held.fromMs > period.fromMs && { from: showWallTime(held.fromMs) }),
    ...(held.untilMs <= period.toMs && {
      until: showWallTime(held.untilMs),
      ended: held.untilMs === cap.exp ? 'expired' : 'revoked',
    }),
    ...(voidAfterMs < period.toMs && { voidAfter: showWallTime(voidAfterMs) }),
  };
}

/** The time of the holder's last commit that an administrator's cut leaves valid. */
function voidAfterMsOf(replica: Replica, { signed, fromMs, revocations }: HeldRight): number {
  const { history } = replica;
  const cuts = revocations.filter(reachesBack);
  const logs =
    cuts.length === 0 ? [] : history.allLogs().filter(({ dev }) => dev === signed.cap.aud);
  const times = cuts.map((one) => {
    const lasts = logs.map((record) => {
      const log = history.logIdOf(record);
      return timeMsOf(replica, {
        log,
        seq: lastValidSeq(one, log, (at) => history.knows(at, log)),
      });
    });
    return Math.max(fromMs, ...lasts);
  });
  return Math.min(...times);
}

function countCommits(
  replica: Replica,
  { nodes }: AuditedPath,
  { fromMs, toMs }: Period,
): ReadonlyMap<DeviceId, number> {
  const { history, strong, view } = replica;
  const authors = new Map<string, DeviceId>();
  for (const node of nodes) {
    for (const { ref } of liveOpLocationsOnNode(replica, node, 'newest first')) {
      const ms = timeMsOf(replica, ref);
      if (ms < fromMs) break;
      if (ms <= toMs) authors.set(commitKey(ref), history.log(ref.log)?.dev ?? '');
    }
    if (view.record(node).strong === null) continue;
    for (const { index, author } of strong.history.commits({ node, since: hlcFromMs(fromMs) - 1n }))
      if (hlcMs(strong.history.commit(index).hlc) <= toMs) authors.set(String(index), author);
  }
  return new Counts<DeviceId>().addAll(authors.values());
}

function timeMsOf({ history }: Replica, ref: CommitRef): number {
  return ref.seq < 0 ? 0 : hlcMs(history.record(ref)?.hlc ?? 0n);
}
