/** Revokes this device's own rights. */
import { endingFlags, forceLeavingFlag, RevokeCommand } from '../../cli/options/revokeCommand.js';
import { checkOwnerKeepsDevice } from '../../app/members/remove.js';
import { retireOwnDevice, type RevokeResult } from '../../app/rights/endRights.js';

export default class DeviceRetire extends RevokeCommand<typeof DeviceRetire> {
  static override readonly summary = 'Give up this device’s rights';
  static override readonly description =
    'Use this before you give a machine away, or when a copy has done its work. This device gives ' +
    'up its claims and its vote, and can’t commit any more. Its commits stay, and so do the ' +
    'devices that it invited. The command first fetches from the remotes, to learn of those.\n\n' +
    'Run wn push afterwards, so that the others hear of it and refuse this device. The files and ' +
    'their history stay on the disk. Delete the folder if nobody should read them.';
  static override readonly flags = { force: forceLeavingFlag, ...endingFlags };
  static override readonly examples = ['wn device retire && wn push'];

  protected override readonly isOwn = true;

  protected async execute(): Promise<RevokeResult> {
    const { force, 'dry-run': dryRun, offline } = this.flags;
    const repository = await this.repository();
    if (!force) checkOwnerKeepsDevice(repository.replica);
    return retireOwnDevice(this.context, repository, { force, dryRun, offline });
  }
}
