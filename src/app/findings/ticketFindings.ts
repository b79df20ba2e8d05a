/**
 * Tickets that have expired while an anchor or CI still needs them. A job checks its ticket before
 * it calls anybody, so no anchor sees the job fail. Only the ticket's earlier uses show the need.
 */
import { formatRights } from '../../caps/acts.js';
import { capCovers } from '../../caps/attenuate.js';
import { isRunnerCap, type SignedCap } from '../../caps/cap.js';
import type { RosterMember } from '../../caps/roster/records.js';
import { requestOfEntry } from '../../consensus/purge/eraseLedger.js';
import { decodeCapsOrNull } from '../../consensus/strong/authority.js';
import { hlcMs, showWallTime } from '../../core/model/hlc.js';
import { showId, type DeviceId } from '../../core/model/ids.js';
import { elsewhere, shell, wn, workspacePath } from '../../core/hints/commandLine.js';
import { named, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { lastWrites, shortTime } from '../results/authorship.js';
import { rightResult, widestCapOf } from '../results/capabilities.js';
import { expiredMemberOf, hasExpired, renewalCommand } from '../results/expiredMember.js';
import { openLedger } from '../workspace/ledger.js';
import { finding, type CopyFinding } from './finding.js';

const HOUR_MS = 3_600_000;
/** If nobody has replaced a ticket for so long, its pipeline is no longer in use. */
const REPORTED_FOR_MS = 14 * 24 * HOUR_MS;
/** Jobs that began with the old ticket may still run when the first job uses the new one. */
const OVERLAP_MS = HOUR_MS;
/** Only so many of the newest decisions are searched, so that the cost doesn't grow with the log. */
const ENTRIES_SEARCHED_MAX = 2_000;

/** The first and the last known use of a ticket by a job. */
interface TicketUse {
  readonly ticket: SignedCap;
  /** The capability of one of its jobs, which has the rights that a new ticket must give. */
  readonly runner: SignedCap;
  firstMs: number;
  lastMs: number;
}

/** An anchor searches at each scrape, and so reads each entry only once. */
const searches = new WeakMap<Replica, { index: number; readonly uses: Map<string, TicketUse> }>();

/** The tickets that jobs have used, and that have expired without a successor. */
export async function runnerTicketFindings(replica: Replica): Promise<readonly CopyFinding[]> {
  const { ports } = replica;
  const uses = await ticketUses(replica);
  return uses.flatMap((use) => {
    const { ticket, runner } = use;
    const endMs = ticket.cap.exp ?? Infinity;
    const agoMs = ports.clock.wallMs() - endMs;
    if (agoMs < 0 || agoMs > REPORTED_FOR_MS || isRevoked(replica, ticket)) return [];
    const member = memberOf(replica, ticket);
    // Each CI member is a pipeline of its own, so no other ticket replaces its secret.
    const mayReplace = (other: TicketUse): boolean =>
      member === null || memberOf(replica, other.ticket)?.number === member.number;
    if (uses.some((other) => isSuccessor(other, use) && mayReplace(other))) return [];
    const subject = showId(ticket.id);
    const renewal =
      member && hasExpired(replica, member) ? say`${elsewhere(renewalCommand(member))}, then ` : '';
    const repair =
      member === null
        ? say`on a device that may invite, run: ${inviteCommand(replica, runner)}; give the runners the new ticket, then end the old one: ${wn('cap revoke', [subject])}`
        : say`an admin runs: ${renewal}${elsewhere(wn('member invite', [member.name], { out: 'FILE' }))}; give the runners the new secret; if no job needs it any more: ${wn('member remove', [member.name])}`;
    const message = `a ticket that runners use expired ${shortTime(showWallTime(endMs))}`;
    return [finding('ticket_expired', { subject, message, repair })];
  });
}

/** A finding if the last right of the anchor `device` has expired. */
export function anchorTicketFindings(
  replica: Replica,
  device: DeviceId,
  name: string,
): readonly CopyFinding[] {
  const last = widestCapOf(replica, device);
  const endMs = last?.cap.exp ?? Infinity;
  if (last === null || endMs > replica.ports.clock.wallMs() || isRevoked(replica, last)) return [];
  const member = expiredMemberOf(replica, device);
  const repair =
    member === null
      ? say`on a device that may invite, run: ${inviteCommand(replica, last)}; at ${name}: ${elsewhere(wn('anchor allow', ['TICKET'], { root: 'DIR' }))}`
      : say`an admin runs: ${shell`${elsewhere(renewalCommand(member))} && ${elsewhere(wn('sync'))}`}`;
  const message = say`the ticket of ${named(name)} expired ${shortTime(showWallTime(endMs))}`;
  return [finding('ticket_expired', { subject: name, message, repair })];
}

/** The command that makes a ticket with the rights of `signed`. */
export function inviteCommand(replica: Replica, signed: SignedCap): UserText {
  const { path } = rightResult(replica, signed);
  const act = formatRights(signed.cap.act);
  return elsewhere(wn('invite', { act, path: path ? workspacePath(path) : null, expires: '90d' }));
}

function memberOf({ authority: { roster } }: Replica, { cap }: SignedCap): RosterMember | null {
  const key = roster.key(cap.aud);
  return key && roster.member(key.member);
}

function isRevoked({ authority }: Replica, signed: SignedCap): boolean {
  const hasLeft = authority.roster.key(signed.cap.aud)?.endedMs != null;
  return hasLeft || authority.isRevoked(authority.chainOf(signed.id) ?? [signed], null);
}

/** A ticket that was in use beside the old one belongs to another pipeline. */
function isSuccessor(newer: TicketUse, old: TicketUse): boolean {
  return (
    (newer.ticket.cap.exp ?? Infinity) > (old.ticket.cap.exp ?? Infinity) &&
    newer.firstMs > Math.max(old.firstMs, old.lastMs - OVERLAP_MS) &&
    capCovers(newer.runner.cap, old.runner.cap)
  );
}

async function ticketUses(replica: Replica): Promise<readonly TicketUse[]> {
  const { authority, strong } = replica;
  const search = searches.get(replica) ?? { index: 0, uses: new Map<string, TicketUse>() };
  searches.set(replica, search);
  const note = (ticket: SignedCap | null, runner: SignedCap | null, atMs: number): void => {
    if (ticket === null || runner === null || !isRunnerCap(runner.cap)) return;
    const first = { ticket, runner, firstMs: atMs, lastMs: atMs };
    const use = search.uses.getOrInsertComputed(ticket.id, () => first);
    use.firstMs = Math.min(use.firstMs, atMs);
    use.lastMs = Math.max(use.lastMs, atMs);
  };
  for (const [device, hlc] of lastWrites(replica)) {
    for (const id of authority.deviceOf(device).caps) {
      const runner = authority.signedCap(id);
      note(authority.signedCap(runner?.cap.prf ?? id), runner, hlcMs(hlc));
    }
  }
  // A job that only draws numbers or takes claims commits nothing.
  if (strong.index > 0) {
    const ledger = await openLedger(replica);
    const last = ledger.head().index;
    for (let at = Math.max(search.index, last - ENTRIES_SEARCHED_MAX) + 1; at <= last; at++) {
      const request = requestOfEntry(ledger.entries(at, at + 1, Infinity)[0]!);
      if (request === null || ledger.settled(at).outcome.outcome !== 'accepted') continue;
      const chain = (decodeCapsOrNull(request.caps) ?? []).filter((signed) => signed.known);
      note(chain.at(-2) ?? null, chain.at(-1) ?? null, hlcMs(request.hlc));
    }
    search.index = last;
  }
  return [...search.uses.values()];
}
