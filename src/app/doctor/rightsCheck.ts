/** The check of `wn doctor` for rights that end soon. */
import { capCovers } from '../../caps/attenuate.js';
import { isRunnerCap, type SignedCap } from '../../caps/cap.js';
import { showDevice, showId } from '../../core/model/ids.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { named, say, type UserText } from '../../core/phrase.js';
import type { Replica } from '../../repo/replica.js';
import { THIS_DEVICE } from '../findings/historyFindings.js';
import { inviteCommand, runnerTicketFindings } from '../findings/ticketFindings.js';
import type { RemoteNames } from '../remotes/remoteNames.js';
import { shortTime } from '../results/authorship.js';
import { rightResult, whyNotInForce } from '../results/capabilities.js';
import { allCaps } from '../rights/chains.js';
import { CapHolderLookup, holderText } from '../rights/holders.js';
import type { Repository } from '../workspace/repository.js';
import { fromList, orOk, problem, warning, type Finding } from './finding.js';

const DAY_MS = 86_400_000;
const WARNING_DAYS = 14;
/** Long enough that a daily check reports the right before a weekend. */
const PROBLEM_DAYS = 3;

export async function checkRights(
  { replica }: Repository,
  remoteNames: RemoteNames,
  showEndAs = shortTime,
): Promise<readonly Finding[]> {
  if (replica.author.held.length === 0) return [];
  const nowMs = replica.ports.clock.wallMs();
  const endsWithin = (days: number, { cap }: SignedCap): boolean =>
    (cap.exp ?? Infinity) < nowMs + days * DAY_MS;
  const holders = new CapHolderLookup(replica);
  const all = allCaps(replica);
  const runnerTickets = new Map(
    all.filter(({ cap }) => isRunnerCap(cap)).map((runner) => [runner.cap.prf, runner]),
  );
  // A ticket stands for its runners. Other tickets have done their work once a device has joined.
  const inUse = all.filter(({ id, cap }) =>
    isRunnerCap(cap)
      ? cap.aud === replica.device
      : runnerTickets.has(id) || holders.kindOf(cap.aud) === 'device',
  );
  const valid = inUse.filter((signed) => whyNotInForce(replica, signed) === null);
  const ending = [...Map.groupBy(valid, ({ cap }) => cap.aud).values()].flatMap((held) =>
    held.filter((signed) => endsWithin(WARNING_DAYS, signed) && !isRenewed(replica, signed, held)),
  );
  ending.sort((a, b) => (a.cap.exp ?? 0) - (b.cap.exp ?? 0));
  const findings = ending.map((signed) => {
    const { id, cap } = signed;
    const ends = `ends ${showEndAs(rightResult(replica, signed).expires ?? '')}`;
    // A ticket itself may also delegate, which its runners must not get.
    const invite = say`on a device that may invite, run: ${inviteCommand(replica, runnerTickets.get(id) ?? signed)}`;
    const urgent = endsWithin(PROBLEM_DAYS, signed) ? problem : warning;
    const asMember = memberRepair(replica, signed, nowMs + WARNING_DAYS * DAY_MS);
    if (cap.aud === replica.device)
      return urgent(
        `the right of this device ${ends}`,
        asMember ?? say`${invite}; here: ${wn('join', ['TICKET'])}, then ${wn('sync')}`,
        THIS_DEVICE,
      );
    if (runnerTickets.has(id)) {
      return urgent(
        `a ticket that runners use ${ends}`,
        asMember ??
          say`${invite}; give the runners the new ticket, then end the old one: ${wn('cap revoke', [showId(id)])}`,
      );
    }
    const name = remoteNames.get(showDevice(cap.aud)) ?? holderText(holders.show(cap.aud));
    return warning(
      say`the right of ${named(name)} ${ends}`,
      asMember ??
        say`${invite}; at ${name}: ${elsewhere(wn('join', ['TICKET']))}, then ${elsewhere(wn('sync'))}; for an anchor instead: ${elsewhere(wn('anchor allow', ['TICKET'], { root: 'DIR' }))}`,
      name,
    );
  });
  const expired = (await runnerTicketFindings(replica)).map(fromList);
  return orOk([...expired, ...findings], `no right ends within ${WARNING_DAYS} days`);
}

/** Null unless the holder belongs to a member. A ticket would leave the membership to expire. */
function memberRepair({ authority }: Replica, { cap }: SignedCap, soonMs: number): UserText | null {
  const key = authority.roster.key(cap.aud);
  const member = key?.endedMs === null ? authority.roster.member(key.member) : null;
  if (member === null) return null;
  const { name, kind, terms } = member;
  const renew = elsewhere(wn('member set', [name], { expires: '90d' }));
  const isEnding = (terms.exp ?? Infinity) < soonMs;
  if (kind === 'ci')
    return say`an admin runs: ${isEnding ? say`${renew}, then ` : ''}${elsewhere(wn('member invite', [name], { out: 'FILE' }))}; give the runners the new secret`;
  if (isEnding)
    return say`an admin runs: ${renew}; then on each device of ${name}: ${elsewhere(wn('sync'))}`;
  return say`the role of ${name} stays; if that isn’t enough, an admin runs: ${elsewhere(wn('member set', [name], { role: 'ROLE' }))}`;
}

/** True if another right allows as much for longer. A ticket doesn't renew a membership. */
function isRenewed(replica: Replica, { id, cap }: SignedCap, held: readonly SignedCap[]): boolean {
  const { roster } = replica.authority;
  const renewals =
    roster.enrolment(id) === null ? held : held.filter((one) => roster.enrolment(one.id) !== null);
  return renewals.some(
    ({ cap: other }) => (other.exp ?? Infinity) > (cap.exp ?? Infinity) && capCovers(other, cap),
  );
}
