/** Changes a member. */
import { changeMember, namesTerms, type MemberChangeResult } from '../../app/members/change.js';
import { endingOfVote } from '../../app/members/decide.js';
import { shortTime } from '../../app/results/authorship.js';
import { countWithNoun } from '../../app/results/counted.js';
import { actsText, rightText } from '../../app/results/capabilities.js';
import { holderText } from '../../app/rights/holders.js';
import { warnEvenIfQuiet } from '../../app/workspace/context.js';
import { partlyIf } from '../../app/workspace/outcome.js';
import { Flags, WnCommand, WnError, type Outcome, type TextOutput } from '../../cli/command.js';
import {
  VOTE_SHAPE,
  decisionFlags,
  decisionOptionsOf,
  memberArgument,
  termsFlags,
  termsOptionsOf,
} from '../../cli/options/memberFlags.js';
import { endingFlags } from '../../cli/options/revokeCommand.js';
import {
  renderDelivery,
  renderEnded,
  renderLeftovers,
  termsText,
} from '../../cli/render/members.js';
import { wn } from '../../core/hints/commandLine.js';
import { say, type UserText } from '../../core/phrase.js';
import { roleInProse } from '../../cli/render/memberWords.js';

export default class MemberSet extends WnCommand<typeof MemberSet, MemberChangeResult> {
  static override readonly summary = 'Change a member’s role, name or end';
  static override readonly purpose = 'people';
  static override readonly description =
    'The change holds for all devices of the member, who needn’t do anything. Work that the new ' +
    'role allows stays, even if it hasn’t been sent yet. A change of role, rights, folder or end ' +
    'also ends the member’s open invitations. Tickets and grants that give its devices more than ' +
    'the role end, too, even if the role stays.\n\n' +
    'An earlier end, a smaller folder or fewer rights at once end the tickets and grants that the ' +
    'member has given. Unless you demote the member, wn asks first. A script needs --yes, or wn exits with 3.\n\n' +
    'To make an owner, or to demote another one, more than half of the owners run the same command. ' +
    'Until then it exits with 4, and names those who can still agree. An owner can step down alone.';
  static override readonly args = { member: memberArgument };
  static override readonly flags = {
    ...termsFlags,
    name: Flags.string({
      helpValue: 'NEW',
      description: 'The new name, also for earlier commits.',
    }),
    'end-old-secrets': Flags.boolean({
      description: 'End all secrets of a CI system but the newest.',
    }),
    'dry-run': endingFlags['dry-run'],
    yes: Flags.boolean({ char: 'y', description: 'Don’t ask.' }),
    ...decisionFlags,
  };
  static override readonly examples = [
    'wn member set ben --role admin',
    'wn member set eve --expires 90d',
    'wn member set ben --role reader --dry-run',
    'wn member set ci --end-old-secrets',
  ];
  static override readonly reports = true;
  static override readonly result = `{member, before: as in wn member list, changed, vote?: ${VOTE_SHAPE}, endsRecoveryKey?, beyondRole?, votesUntil?, knownSecrets?, letIn?, revoked, …} as of wn device revoke`;

  protected async execute(): Promise<Outcome<MemberChangeResult>> {
    const { context, flags } = this;
    const { name, 'end-old-secrets': endOldSecrets, yes } = flags;
    const repository = await this.repository();
    const terms = termsOptionsOf(repository, flags);
    if (!endOldSecrets && name === undefined && !namesTerms(terms)) {
      throw new WnError('usage', 'nothing to change', {
        hint: 'give --role, --name, --expires, --path, --act or --end-old-secrets',
      });
    }
    const options = { ...terms, ...decisionOptionsOf(flags), name, endOldSecrets, yes };
    const result = await changeMember(context, repository, this.args.member, options);
    if (result.votesUntil !== undefined)
      await warnEvenIfQuiet(context, voteEndWarning(result.member.name, result.votesUntil));
    if (result.beyondRole === undefined) return endingOfVote(result);
    return partlyIf(result, 'the role has changed, but this device may not end a right beyond it');
  }

  protected render(result: MemberChangeResult, out: TextOutput): void {
    const { before, member, changed, vote, dryRun } = result;
    const { bold, time, isPlain } = out.style;
    const terms = termsText(member, time);
    if (!changed) {
      if (isPlain) out.prose`${bold(member.name)} is ${roleInProse(member, out.style)} already.`;
      else out.prose`${bold(member.name)}: ${terms}; nothing had to change`;
      return renderEnded(result, out);
    }
    const is = vote === undefined && dryRun !== true ? 'is now' : 'would be';
    if (member.name !== before.name)
      out.prose`${before.name} ${is} called ${bold(member.name)}${isPlain ? '.' : ''}`;
    const [role, earlier] = [roleInProse(member, out.style), roleInProse(before, out.style)];
    if (isPlain && role !== earlier)
      out.prose`${bold(member.name)} ${is} ${role} (before: ${earlier}).`;
    else if (isPlain && terms !== termsText(before, time))
      out.prose`${bold(member.name)} ${is} ${role} with the rights ${actsText(member.act)}.`;
    else if (terms !== termsText(before, time))
      out.prose`${bold(member.name)} ${is}: ${terms} (before: ${termsText(before, time)})`;
    renderEnded(result, out);
    renderLeftovers(member.name, result, out);
    for (const right of result.beyondRole ?? [])
      out.prose`not ended: ${holderText(right)}, ${rightText(right, time)}; to see who can end it: ${wn('cap revoke', [right.cap.slice(0, 10)])}`;
    if (member.kind === 'ci') renderSecrets(result, out);
    renderDelivery(result, out);
  }
}

function voteEndWarning(name: string, until: string): UserText {
  return say`warning: ${name} votes on strong commits, and with this change its vote ends ${shortTime(until)}; syncs with ${name} stop then, too; if the group then lacks a majority, a renewal needs ${wn('anchors recover')}; to keep the vote: ${wn('member set', [name], { expires: '0' })}; or let others decide before then: ${wn('anchors add', ['ADDRESS'])}, then ${wn('anchors remove', ['NAME'])}`;
}

/** A secret keeps the rights and the end with which it was made. */
function renderSecrets({ before, member }: MemberChangeResult, out: TextOutput): void {
  const { name, invitations } = member;
  const renew = wn('member invite', [name], { out: 'FILE' });
  if (out.style.isPlain) {
    if (invitations.length === 0)
      out.nextStep(`${name} has no ticket now, so its jobs fail. To make one`, renew);
    else if (termsText(member) !== termsText(before))
      out.nextStep('Jobs get this only with a new ticket', renew);
    else out.prose`${name} has ${countWithNoun(invitations.length, 'ticket')} left.`;
  } else if (invitations.length === 0)
    out.prose`with that, ${name} has no secret, so its jobs fail; make one: ${renew}`;
  else if (termsText(member) !== termsText(before))
    out.prose`jobs get this only with a new secret: ${renew}`;
  else out.prose`${name} has ${countWithNoun(invitations.length, 'secret')} left`;
}
