/**
 * Lists changes of rights: grants, revocations, decisions about members, and commits without effect.
 * Reads all commits each time, because this is rarely needed.
 */
import { capId, type SignedCap } from '../../caps/cap.js';
import { stampedOps } from '../../core/model/commit.js';
import { hlcMs, showTime, stampTime, hlcToHex, type Hlc } from '../../core/model/hlc.js';
import { parseDevice, showId, type CapId, type DeviceId } from '../../core/model/ids.js';
import { commitsNewestFirst, frontierNow, type CommitRef } from '../../repo/history/api.js';
import type { Replica } from '../../repo/replica.js';
import type { MemberDecision } from '../../repo/strong/api.js';
import { keysChangedBy, memberChangesOf, type DecisionStep } from '../results/decisionSteps.js';
import { strongCommitDetails } from '../results/strongCommit.js';
import { authorOfLog, type DeviceAndMember } from '../results/authorship.js';
import { memberNameOf } from '../results/memberNames.js';
import { messageOf } from '../results/commit.js';
import {
  descending,
  sortedPage,
  type Page,
  type PageOptions,
  type SortKey,
} from '../results/paging.js';
import { allCaps, capResult, type CapResult } from './chains.js';
import { CapHolderLookup } from './holders.js';

export interface AuditEventBase {
  /** The commit itself. For a grant, the first commit that carries the capability. */
  readonly commit: string;
  readonly time: string;
  readonly by: string;
  readonly byName: string | null;
  /** As `member` in `wn log`. */
  readonly byMember?: string | null;
  readonly msg: string | null;
}

export interface RightEvent extends AuditEventBase {
  /** After a revocation, the commits that the device made earlier under the right still count. */
  readonly what: 'given' | 'ended';
  readonly right: CapResult;
}

export interface VoidOrHeldCommitEvent extends AuditEventBase {
  /**
   * `dead`: without effect for good. `held`: a newer version of wn, or commits that haven't arrived
   * yet, may give it effect.
   */
  readonly what: 'dead' | 'held';
  readonly why: string;
  readonly ops: number;
}

/** `commit` is the id of its request, and `msg` has all steps in words. */
export interface DecisionEvent extends AuditEventBase {
  readonly what: 'decided';
  readonly decision: readonly DecisionStep[];
}

export type AuditItem = RightEvent | VoidOrHeldCommitEvent | DecisionEvent;

export interface AuditOptions extends PageOptions {
  readonly period?: { readonly fromMs: number; readonly toMs: number } | undefined;
}

interface Found {
  readonly key: SortKey;
  readonly ref: CommitRef;
  /** Null for a commit without effect. */
  readonly cap: SignedCap | null;
  readonly isEnded?: true;
}

/** Newest first. */
export function listAuditEvents(
  replica: Replica,
  options: AuditOptions,
  /** Only events that these devices caused, or that concern their rights. */
  devices: ReadonlySet<DeviceId> | null = null,
): Page<AuditItem> {
  const concerns = ({ ref, cap }: Found): boolean =>
    devices === null ||
    [replica.history.log(ref.log)?.dev, cap?.cap.aud].some((device) => devices.has(device ?? ''));
  const decided = replica.strong.decisions
    .all()
    .filter((one) => devices === null || devicesIn(one).some((device) => devices.has(device)))
    .map((decision) => ({ key: [hlcToHex(decision.hlc), decision.at], decision }));
  const { fromMs = 0, toMs = Infinity } = options.period ?? {};
  const isInPeriod = ({ key: [time] }: { readonly key: SortKey }): boolean => {
    const timeMs = hlcMs(BigInt(`0x${time}`));
    return timeMs >= fromMs && timeMs <= toMs;
  };
  const found = [...[...findAll(replica)].filter(concerns), ...decided].filter(isInPeriod);
  const page = sortedPage(found, ({ key }) => key, options, descending);
  const holders = new CapHolderLookup(replica);
  const items = page.items.map((one): AuditItem => {
    if ('decision' in one) return decisionEvent(replica, one.decision);
    const { ref, cap, isEnded } = one;
    if (cap === null) return voidCommitEvent(replica, ref);
    const [event, right] = [auditEventBaseOf(replica, ref), capResult(replica, holders, cap)];
    return isEnded ? { what: 'ended', ...event, right } : grantEvent(replica, event, right);
  });
  return { ...page, items };
}

function devicesIn(decision: MemberDecision): readonly DeviceId[] {
  const ofMembers = memberChangesOf(decision).flatMap(({ after }) => after.keys);
  const ended = keysChangedBy(decision, true).map(({ key }) => key);
  return [decision.author, ...ofMembers, ...ended];
}

function decisionEvent(replica: Replica, decided: MemberDecision): DecisionEvent {
  const { commit, time, msg, decision = [], ...author } = strongCommitDetails(replica, decided);
  return { what: 'decided', commit, time, ...eventAuthor(author), msg, decision };
}

/** For each capability, the first commit that carries it. */
export function firstCommitsOfCaps(replica: Replica): ReadonlyMap<CapId, CommitRef> {
  const firsts = new Map<CapId, CommitRef>();
  for (const { ref, cap, isEnded } of findAll(replica))
    if (cap !== null && isEnded !== true) firsts.set(cap.id, ref);
  return firsts;
}

function findAll(replica: Replica): Iterable<Found> {
  const { history, fold, ws, authority } = replica;
  const caps = new Map(allCaps(replica).map((cap) => [cap.id, cap]));
  const carried = new Map<CapId, Found>();
  const found: Found[] = [];
  const carry = (ref: CommitRef, time: Hlc, id: CapId): void => {
    const cap = caps.get(id);
    // Several commits can carry one capability, since each new member commits its whole chain. The
    // loop below goes back in time, so the oldest commit is the one that is kept.
    if (cap !== undefined) carried.set(id, { key: [hlcToHex(time), id], ref, cap });
  };
  for (const { log, seq, record } of commitsNewestFirst(history, frontierNow(history))) {
    const ref = { log, seq };
    // The message of a commit that goes before a vote or decision would read as if that were void.
    const isOfDecision =
      authority.roster.isStarted && (record.ops === 0 || replica.strong.decisions.isCut(ref));
    if (record.state === 'held' || (record.state !== 'live' && !isOfDecision)) {
      // The `~` lists the commit before its grants, whatever their hashes are.
      found.push({ key: [hlcToHex(record.hlc), `~${record.id}`], ref, cap: null });
    }
    const commit = history.commit(ref);
    if (commit.id === ws) for (const { id } of authority.roots) carry(ref, record.hlc, id);
    if (!commit.header.groups.some(({ form }) => form === 'control')) continue;
    for (const { op, at } of stampedOps(commit, fold.groups.of(commit))) {
      if (op.op === 'grant') carry(ref, stampTime(at), capId(op.cap));
      const cap = op.op === 'revoke' && record.state === 'live' ? caps.get(op.cap) : undefined;
      if (cap !== undefined) {
        found.push({ key: [hlcToHex(stampTime(at)), cap.id], ref, cap, isEnded: true });
      }
    }
  }
  return [...found, ...carried.values()];
}

function grantEvent(replica: Replica, event: AuditEventBase, right: CapResult): RightEvent {
  // The workspace's first capability has no granting device, so this shows the commit's author.
  const { by, byName } = right.by === null ? event : { ...right, by: right.by };
  const byMember = memberNameOf(replica, parseDevice(by));
  const giver = { by, byName, ...(byMember !== undefined && { byMember }) };
  return { what: 'given', ...event, ...giver, right };
}

const RETIRED = 'its clock was ahead, and its device made it again with the right time';

function voidCommitEvent(replica: Replica, ref: CommitRef): VoidOrHeldCommitEvent {
  const { history, fold, authority } = replica;
  const commit = history.commit(ref);
  const judgement = authority.judge(commit, fold.groups.of(commit));
  const why =
    'why' in judgement ? judgement.why : fold.documents.retired.isRetired(ref) ? RETIRED : '';
  return {
    what: history.record(ref)?.state === 'held' ? 'held' : 'dead',
    ...auditEventBaseOf(replica, ref),
    // Peers get the same text, with ids in hex. This prints those in their usual form.
    why: why.replace(/\b[0-9a-f]{64}\b/g, showId),
    ops: history.record(ref)?.ops ?? 0,
  };
}

export function auditEventBaseOf(replica: Replica, ref: CommitRef): AuditEventBase {
  const record = replica.history.record(ref);
  return {
    commit: showId(record?.id ?? ''),
    time: showTime(record?.hlc ?? 0n),
    ...eventAuthor(authorOfLog(replica, ref.log)),
    msg: messageOf(replica, ref),
  };
}

function eventAuthor({ device, deviceName, member }: DeviceAndMember) {
  return { by: device, byName: deviceName, ...(member !== undefined && { byMember: member }) };
}
