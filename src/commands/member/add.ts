/** Adds a person or a CI system to the members. */
import { addMember, type InvitationResult } from '../../app/members/invitations.js';
import { checkedMemberName } from '../../app/members/names.js';
import { Args, Flags, type Outcome } from '../../cli/command.js';
import { offerToBeginMembers } from '../../cli/options/beginMembers.js';
import { InvitationCommand } from '../../cli/options/invitationCommand.js';
import {
  invitationFlags,
  invitationOptionsOf,
  termsFlags,
  termsOptionsOf,
} from '../../cli/options/memberFlags.js';

export default class MemberAdd extends InvitationCommand<typeof MemberAdd> {
  static override readonly summary = 'Add a person or a CI system';
  static override readonly description =
    'Prints an invitation, which the person uses with wn join. It is a secret, and works for one ' +
    'device. The membership has no end unless you give --expires, and goes on after you have left. ' +
    'The default role is writer. At a terminal, wn offers to begin the list of members if there is none.\n\n' +
    'A CI system gets a secret instead, which any number of jobs can use with --ticket or with wn ' +
    'join --as.\n\n' +
    'Admins add readers, writers and CI systems. Owners also add admins. If there are several ' +
    'owners, add a new one as an admin first, and then run wn member set NAME --role owner. To add ' +
    'an anchor, use wn anchors add. For all steps, see wn help members.';
  static override readonly args = {
    name: Args.string({ required: true, description: 'The name that wn log will show.' }),
  };
  static override readonly flags = {
    ...termsFlags,
    ci: Flags.boolean({
      description: 'Add a CI system, or servers or workers that share one secret.',
    }),
    ...invitationFlags,
  };
  static override readonly examples = [
    'wn member add ben --out ../ben.invitation',
    'wn member add eve --role reader --expires 90d',
    'wn member add ci --ci --out ../ci.ticket',
  ];

  protected override readonly addsMember = true;

  protected async execute(): Promise<Outcome<InvitationResult>> {
    const { context, flags } = this;
    const repository = await this.repository();
    const options = {
      ...termsOptionsOf(repository, flags),
      ...invitationOptionsOf(context, flags),
      ci: flags.ci,
    };
    const name = checkedMemberName(this.args.name);
    await offerToBeginMembers(context, repository, { ...options, yes: flags.yes });
    return this.finish(await addMember(context, repository, name, options));
  }
}
