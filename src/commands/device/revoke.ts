/** Revokes the rights of a device. */
import { removeOrRevokeDevice, type RemovalResult } from '../../app/members/remove.js';
import { Args, type Outcome, type TextOutput } from '../../cli/command.js';
import { decisionFlags, decisionOptionsOf } from '../../cli/options/memberFlags.js';
import { renderRemoval } from '../../cli/render/members.js';
import { RevokeCommand, runRevokeCommand, revokeFlags } from '../../cli/options/revokeCommand.js';
import type { RevokeResult } from '../../app/rights/endRights.js';
import { pinDevice } from '../../app/rights/revoke.js';
import { withSshKeyAsId } from '../../app/workspace/deviceArgument.js';
import { anchorNamesOf } from '../../app/rights/anchorNames.js';
import type { RemoteNames } from '../../app/remotes/remoteNames.js';
import { renderRevoked } from '../../cli/render/revoked.js';
import { namesOfOwnersAndSelf } from '../../app/members/names.js';

export default class DeviceRevoke extends RevokeCommand<typeof DeviceRevoke> {
  static override readonly summary = 'End the rights of a lost or untrusted device';
  static override readonly description =
    'Fetches what the remotes have, ends the rights, and tells the remotes. Members that hear of it ' +
    'stop syncing with the device. If a remote can’t be reached, the rights end anyway; run wn sync ' +
    'later. For a device that you still have, run wn device retire there instead.\n\n' +
    'Commits of the device that this copy has after the fetch stay. All its other commits are void, ' +
    'whenever they were made. If those include honest work, see wn quarantine list.\n\n' +
    'The device’s tickets end, too, and so does the ticket that it joined with. Devices that it ' +
    'invited stay, and so do others that joined with the same ticket; the command names them. If ' +
    'the device was stolen, add --since with the time of the theft, and --with-invited: agents made ' +
    'with wn clone --as have their keys on the same disk. You can run the command again later with ' +
    'those flags.\n\n' +
    'The device can still read its copy, so change passwords and keys that were in the files. ' +
    'Its logins at SSH hosts and storages stay until you remove them.\n\n' +
    'You can revoke devices that you invited. As an administrator, you can also revoke devices ' +
    'that you outrank.\n\n' +
    'A member can revoke its own devices, and stays a member. Their agents, browsers and grants ' +
    'end, too; copies on servers stay. With --since, the devices and secrets ' +
    'that the device has added to other members since then end, too. Its other decisions about members ' +
    'stand, such as a promotion or a new recovery key; wn names them, and how to take them back. To remove a person with all devices, ' +
    'see wn help members.';
  static override readonly args = {
    device: Args.string({
      required: true,
      description: 'Its name or id, as in wn device list, or its SSH public key.',
    }),
  };
  static override readonly flags = { ...revokeFlags, ...decisionFlags };
  static override readonly examples = [
    'wn device revoke laptop --dry-run',
    'wn device revoke laptop',
    'wn device revoke laptop --since "tuesday 12:00" --with-invited',
  ];

  /** From before the removal, which drops an anchor's remote. */
  #anchorNames: RemoteNames = new Map();
  #keptMembers: readonly string[] = [];

  protected async execute(): Promise<Outcome<RevokeResult>> {
    const repository = await this.repository();
    const { replica } = repository;
    this.#anchorNames = anchorNamesOf(replica);
    this.#keptMembers = namesOfOwnersAndSelf(replica);
    const what = withSshKeyAsId(this.context, this.args.device);
    const device = pinDevice(replica, what);
    const { since, force, offline, 'with-invited': withInvited } = this.flags;
    const options = { ...decisionOptionsOf(this.flags), since, force, offline, withInvited };
    return removeOrRevokeDevice(this.context, repository, device, options, (rights) =>
      runRevokeCommand(this.flags, this.context, repository, rights, { what, withTickets: true }),
    );
  }

  protected override render(result: RevokeResult | RemovalResult, out: TextOutput): void {
    if ('member' in result) renderRemoval(result, out, this.#anchorNames, this.#keptMembers);
    else renderRevoked(result, out, false, this.#anchorNames);
  }
}
