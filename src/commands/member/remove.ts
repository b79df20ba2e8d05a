/** Removes a member with all devices. */
import { removeMember, type RemovalResult } from '../../app/members/remove.js';
import { WnCommand, type Outcome, type TextOutput } from '../../cli/command.js';
import {
  VOTE_SHAPE,
  decisionFlags,
  decisionOptionsOf,
  memberArgument,
} from '../../cli/options/memberFlags.js';
import { revokeFlags } from '../../cli/options/revokeCommand.js';
import { renderRemoval } from '../../cli/render/members.js';
import { anchorNamesOf } from '../../app/rights/anchorNames.js';
import type { RemoteNames } from '../../app/remotes/remoteNames.js';

const { 'with-invited': _withInvited, ...removalFlags } = revokeFlags;

export default class MemberRemove extends WnCommand<typeof MemberRemove, RemovalResult> {
  static override readonly summary = 'Remove a member with all devices';
  static override readonly purpose = 'people';
  static override readonly description =
    'wn first fetches from all remotes, so that the member’s work stays. Then it ends the rights of ' +
    'all the member’s devices, with their invitations and their tickets from wn invite. Members ' +
    'that this one has added stay. The member needn’t do anything, and keeps the files that are on ' +
    'its devices.\n\n' +
    'To remove an owner, more than half of the owners run the same command. Until then it exits ' +
    'with 4, and names those who can still agree. You can remove yourself alone, unless you are the ' +
    'last owner.\n\n' +
    'If the group can’t decide now, the rights of a member whom you outrank end anyway, and wn ' +
    'exits with 3. Run the command again later.';
  static override readonly args = { member: memberArgument };
  static override readonly flags = { ...removalFlags, ...decisionFlags };
  static override readonly examples = ['wn member remove ben --dry-run', 'wn member remove ben'];
  static override readonly reports = true;
  static override readonly result = `{member, vote?: ${VOTE_SHAPE}, knownSecrets?, endsRecoveryKey?, exposedRecoveryKey?, lasting?: [{time, text, undo}], stillListed?, revoked, …} as of wn device revoke`;

  /** From before the removal, which drops an anchor's remote. */
  #anchorNames: RemoteNames = new Map();

  protected async execute(): Promise<Outcome<RemovalResult>> {
    const { since, force, offline } = this.flags;
    const options = { since, force, offline, ...decisionOptionsOf(this.flags) };
    const repository = await this.repository();
    this.#anchorNames = anchorNamesOf(repository.replica);
    return removeMember(this.context, repository, this.args.member, options);
  }

  protected render(result: RemovalResult, out: TextOutput): void {
    const { member, vote, dryRun, stillListed } = result;
    const { isPlain, bold } = out.style;
    const isAnchor = [...this.#anchorNames.values()].includes(this.args.member);
    if (!(vote ?? dryRun ?? stillListed)) {
      if (isPlain)
        out.line`Removed ${bold(isAnchor ? this.args.member : member)} from the members.`;
      else out.line`${bold(member)} is no longer a member`;
    }
    renderRemoval(result, out, this.#anchorNames);
  }
}
