/** The base of the commands that print an invitation. */
import { endingOfVote } from '../../app/members/decide.js';
import type { InvitationResult } from '../../app/members/invitations.js';
import { WnCommand, type DeclaredArgsAndFlags, type Outcome, type TextOutput } from '../command.js';
import { invitationLines, renderNotDone } from '../render/members.js';
import { INVITATION_SHAPE } from './memberFlags.js';
import { styleFor } from '../output.js';
import { renderInvitationScreen } from '../render/memberScreens.js';

export abstract class InvitationCommand<Class extends DeclaredArgsAndFlags> extends WnCommand<
  Class,
  InvitationResult
> {
  static override readonly purpose = 'people';
  static override readonly result = INVITATION_SHAPE;

  protected readonly addsMember: boolean = false;

  protected async finish(result: InvitationResult): Promise<Outcome<InvitationResult>> {
    // Standard output then has only the invitation, so that a pipe can take it.
    const isPrinted = result.invitation !== null && !this.context.json;
    const { isPlain } = styleFor(this.context);
    const remarks = isPrinted && !isPlain ? invitationLines(result) : [];
    for (const line of [...result.warnings, ...remarks]) await this.notice(line);
    return endingOfVote(result);
  }

  protected render(result: InvitationResult, out: TextOutput): void {
    const isSilent = this.context.quiet && result.vote === undefined;
    if (out.style.isPlain && !isSilent) renderInvitationScreen(result, this.addsMember, out);
    if (result.invitation !== null) return out.line(result.invitation);
    if (isSilent) return;
    if (!out.style.isPlain)
      for (const line of invitationLines(result, out.style)) out.prose`${line}`;
    renderNotDone(result, out);
  }
}
