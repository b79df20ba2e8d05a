/** Shows members, invitations and votes. `memberScreens.ts` has the parts that only a plain screen shows. */
import type { WithVote } from '../../app/members/decide.js';
import type { RosterEndingResult } from '../../app/members/endings.js';
import type { InvitationResult } from '../../app/members/invitations.js';
import { endText, type MemberResult, type OpenVote } from '../../app/members/list.js';
import type { Leftovers } from '../../app/members/leftovers.js';
import type { RemovalResult } from '../../app/members/remove.js';
import { shortTime } from '../../app/results/authorship.js';
import { countWithNoun } from '../../app/results/counted.js';
import { firstFew } from '../../core/text/firstFew.js';
import { hasUsualRights, roleText } from '../../app/results/memberTerms.js';
import { holderText } from '../../app/rights/holders.js';
import type { OtherRight } from '../../app/rights/otherRights.js';
import { visibleWidth } from '../../core/text/width.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say, joinTexts, type UserText } from '../../core/phrase.js';
import { PLAIN_STYLE, tableLines, type Style, type TextOutput } from '../output.js';
import type { RemoteNames } from '../../app/remotes/remoteNames.js';
import { namesInProse } from '../../app/results/inWords.js';
import { keysText, renderMemberRows, type EndedOptions } from './memberScreens.js';
import { isMachine, NOTHING_CHANGED, rightInProse, whenInProse } from './memberWords.js';
import { renderEnding } from './revoked.js';
import { rightText } from '../../app/results/capabilities.js';

const DEVICES_NAMED_MAX = 3;
const LET_IN_NAMED_MAX = 20;

/** If the columns don't fit the window, the facts about a member follow the name as running text. */
export function renderMemberTable(
  members: readonly MemberResult[],
  out: TextOutput,
  marksSelf = false,
  otherRights: readonly OtherRight[] = [],
  anchorNames?: RemoteNames,
): void {
  const exceeding = new Set(otherRights.map((one) => one.heldBy === 'member' && one.member));
  const hasMore = ({ state, name }: MemberResult): boolean =>
    state !== 'removed' && exceeding.has(name);
  if (out.style.isPlain) return renderMemberRows(members, out, { marksSelf, hasMore, anchorNames });
  const parts = members.map((member) => ({
    head: [...(marksSelf ? [member.self ? '*' : ' '] : []), out.style.bold(member.name)],
    facts: memberFacts(member, out.style, hasMore(member)),
  }));
  const rows = parts.map(({ head, facts }) => [...head, ...facts]);
  if (tableLines(rows).every((line) => visibleWidth(line) <= out.style.columns))
    return out.table(rows);
  out.fittedTable(parts.map(({ head, facts }) => [...head, facts.join('; ')]));
}

function memberFacts(member: MemberResult, style: Style, hasMore: boolean): readonly string[] {
  const role = `${roleText(member)}${hasMore ? ', and more (see below)' : ''}`;
  return [role, endText(member, style.time), keysText(member, 'secret')];
}

/** A plain screen shows only roles, so it names the members whose rights aren't those of theirs. */
export function renderUnusualRights(members: readonly MemberResult[], out: TextOutput): void {
  const unusual = members.filter(
    (one) => one.state === 'active' && !isMachine(one) && !hasUsualRights(one),
  );
  if (unusual.length === 0) return;
  const names = namesInProse(unusual.map(({ name }) => name));
  out.nextStep(
    `To see how the rights of ${names} differ from the role`,
    wn('member list', { verbose: true }),
  );
}

/** `writer, until 2026-12-24 10:00Z` */
export function termsText(member: MemberResult, time = shortTime): string {
  return `${roleText(member)}, ${endText(member, time)}`;
}

export function renderOpenVote(vote: OpenVote, out: TextOutput): void {
  const { command, votes, needed, voted, waitingFor, expires } = vote;
  if (out.style.isPlain) {
    const end = expires === null ? '' : `, and ends ${whenInProse(expires, out.style)}`;
    out.prose`The vote ${vote.vote} has ${votes} of the ${needed} owners that it needs (${firstFew(voted)})${end}.`;
    return out.nextStep(`Waiting for ${namesInProse(waitingFor)}. To agree`, command);
  }
  const until = expires === null ? '' : `, until ${out.style.time(expires)}`;
  out.prose`open vote ${vote.vote}: ${votes} of ${needed} (${firstFew(voted)}); ${firstFew(waitingFor)} can agree${until}: ${command}`;
}

/** Ends the text of a change that hasn't happened. Returns false if it has. */
export function renderNotDone({ vote, dryRun }: WithVote, out: TextOutput): boolean {
  if (dryRun !== true && vote !== undefined) renderOpenVote(vote, out);
  if (dryRun === true && vote !== undefined)
    out.prose`${countWithNoun(vote.needed - vote.votes, 'more owner')} would have to agree, of ${firstFew(vote.waitingFor)}`;
  if (dryRun === true) renderDryRun(out);
  return dryRun === true || vote !== undefined;
}

export function renderDryRun(out: TextOutput): void {
  out.prose(
    out.style.isPlain ? NOTHING_CHANGED : 'nothing was changed; to go on, leave out --dry-run',
  );
}

/** What ends with a change, or would end. */
export function renderEnded(
  result: RosterEndingResult,
  out: TextOutput,
  options: EndedOptions = { isRemoval: false },
): void {
  const shown = result.vote === undefined ? result : { ...result, dryRun: true as const };
  renderEnding(shown, out, options);
  if (result.keptServers !== undefined)
    out.prose`these copies on servers ${shown.dryRun ? 'would stay' : 'stay'}, as members of their own: ${firstFew(result.keptServers)}; to end one: ${wn('member remove', ['NAME'])}`;
  if (result.endsRecoveryKey === true)
    out.prose`the recovery key ${shown.dryRun ? 'would end' : 'has ended'}, because its maker may have kept a copy; an owner makes a new one: ${wn('member recovery-key', { out: 'FILE' })}`;
  renderLasting(result, out);
}

function renderLasting(
  { lasting = [], exposedRecoveryKey }: RosterEndingResult,
  out: TextOutput,
): void {
  if (lasting.length > 0)
    out.prose('--since takes back no decision about members, so these stand:');
  for (const { time, text, undo } of lasting)
    out.prose`  ${out.style.time(time)} ${text}${undo.length === 0 ? '' : say`; to take that back: ${joinTexts(undo, ' && ')}`}`;
  if (exposedRecoveryKey === undefined) return;
  const why = exposedRecoveryKey === 'made' ? 'was made on that device' : 'was used since then';
  out.prose`the recovery key ${why}, and still gives full control; if a thief may have it, an owner must replace it now: ${wn('member recovery-key', { out: 'FILE' })}`;
}

export function renderDelivery(result: RosterEndingResult, out: TextOutput): void {
  if (renderNotDone(result, out) || result.unsent === undefined) return;
  if (out.style.isPlain) out.nextStep(`To tell ${namesInProse(result.unsent)}`, wn('sync'));
  else out.prose`not yet sent to ${firstFew(result.unsent)}; next: ${wn('sync')}`;
}

/** Doesn't suggest removing one of `keptMembers`. */
export function renderRemoval(
  result: RemovalResult,
  out: TextOutput,
  anchorNames: RemoteNames,
  keptMembers: readonly string[] = [],
): void {
  const { member, otherDevices, addedTo } = result;
  renderEnded(result, out, { isRemoval: true, anchorNames });
  const removal = keptMembers.includes(member) ? null : wn('member remove', [member]);
  if (out.style.isPlain) renderStayingMember(result, removal, out);
  else if (otherDevices?.length === 0)
    out.prose`${member} stays a member, without a device; to add one: ${wn('member invite', [member])}`;
  else if (otherDevices !== undefined)
    out.prose`${member} stays a member, with ${firstFew(otherDevices.map(holderText))}${removal === null ? '' : say`; to end that: ${removal}`}`;
  if (addedTo !== undefined)
    out.prose`what it has added to ${firstFew(addedTo)} stays; if a thief may have done that, check: ${wn('device list')}`;
  renderLeftovers(member, result, out);
  renderDelivery(result, out);
}

function renderStayingMember(
  { member, otherDevices }: RemovalResult,
  removal: UserText | null,
  out: TextOutput,
): void {
  if (otherDevices === undefined) return;
  if (otherDevices.length > 0) {
    out.prose`${member} stays a member, with ${namesInProse(otherDevices.map(holderText))}.`;
    if (removal !== null) out.nextStep('To remove the member, too', removal);
    return;
  }
  out.prose`${member} stays a member, without a device.`;
  out.nextStep('To add one', wn('member invite', [member]));
}

export function renderLeftovers(
  member: string,
  { knownSecrets = [], letIn }: Leftovers,
  out: TextOutput,
): void {
  if (letIn !== undefined)
    out.prose`these members stay, and wn can’t know whether they are machines of ${member}: ${firstFew(letIn, LET_IN_NAMED_MAX)}; to end one: ${wn('member remove', ['NAME'])}`;
  for (const name of knownSecrets.slice(0, DEVICES_NAMED_MAX))
    out.prose`${member} has made the secret of ${name}, and may still have it; to replace it: ${wn('member invite', [name], { out: 'FILE' })}`;
  if (knownSecrets.length > DEVICES_NAMED_MAX)
    out.prose`the same holds for ${firstFew(knownSecrets.slice(DEVICES_NAMED_MAX))}`;
}

/** The lines beside an invitation. They go to standard error if the invitation is printed. */
export function invitationLines(
  result: InvitationResult,
  { time, folder }: Style = PLAIN_STYLE,
): readonly UserText[] {
  const { member, file, expires, next, vote } = result;
  const { name, kind, invitations } = member;
  const terms = `${name}: ${termsText(member, time)}`;
  if (vote !== undefined) return [`once the owners agree, ${terms}`];
  if (next !== undefined) return [terms, say`on that device, run: ${next}`];
  const until = expires === null ? '' : `, until ${time(expires)}`;
  const where = file === null ? '' : ` in ${folder(file)}`;
  if (kind !== 'ci')
    return [
      terms,
      say`the invitation${where} works once${until}; on the new device: ${elsewhere(wn('join', ['FILE']))}`,
    ];
  const old = say`older secrets still work; once the jobs have this one: ${wn('member set', [name], { 'end-old-secrets': true })}`;
  return [
    terms,
    `the secret${where} works for any number of jobs${until}; give it to them with --ticket`,
    ...(invitations.length > 1 ? [old] : []),
  ];
}

/** Shows the rights that the members' roles don't. */
export function renderOtherRights(
  rights: readonly OtherRight[],
  out: TextOutput,
  linesMax: number,
  isOwner: boolean,
): void {
  if (rights.length === 0) return;
  const { isPlain, time } = out.style;
  out.prose(
    isPlain
      ? 'Other rights, which end with those of the member on the left:'
      : 'other rights; each ends with those of the member on its left:',
  );
  // What exceeds a role may be one single right.
  const textOf = (right: OtherRight): string =>
    isPlain && right.heldBy !== 'member' ? rightInProse(right, out.style) : rightText(right, time);
  out.fittedTable(
    rights
      .slice(0, linesMax)
      .map((right) => [
        ' ',
        out.style.bold(right.member ?? 'no member'),
        `${holderText(right)}: ${textOf(right)}; ${whoHasText(right)}`,
      ]),
  );
  if (rights.length > linesMax)
    out.prose`and ${rights.length - linesMax} more; for all, add --limit 0`;
  const unknown = rights.find(({ heldBy, kind }) => heldBy === 'unknown' && kind === 'device');
  if (unknown === undefined) return;
  const invite = wn('member invite', ['NAME'], { key: unknown.device });
  // Only an owner may add a device to every member.
  if (isOwner) out.prose`if you know whose device ${holderText(unknown)} is: ${invite}`;
  else
    out.prose`if you know whose device ${holderText(unknown)} is, run on an owner’s device: ${elsewhere(invite)}`;
}

function whoHasText({ heldBy, kind }: OtherRight): string {
  if (heldBy === 'member') return 'more than the role allows';
  if (heldBy === 'program') return 'an agent, browser or job of that member';
  return kind === 'ticket' ? 'anybody who has it can join' : 'wn can’t know whose device it is';
}
