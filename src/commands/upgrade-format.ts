/** Moves the workspace to the newest format. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import {
  checkAnchorsCanFollow,
  outdatedText,
  type WithOutdated,
} from '../app/remotes/formatReaders.js';
import { forceFormatFlag } from '../cli/options/groupFlags.js';
import { upgradeFormat, type FormatUpgrade } from '../app/workspace/upgradeFormat.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';

type UpgradeResult = FormatUpgrade & WithOutdated;

export default class UpgradeFormat extends WnCommand<typeof UpgradeFormat, UpgradeResult> {
  static override readonly summary = 'Move the workspace to the format for large teams';
  static override readonly purpose = 'care';
  static override readonly description =
    'Turns on format 4. In it, the size of a commit doesn’t depend on the number of devices that ' +
    'write, and the workspace can have members and owners. wn doctor says when that pays. The ' +
    'history stays as it is.\n\n' +
    'Update wn on all devices and anchors first: earlier versions can’t open or sync the workspace ' +
    'afterwards, and the upgrade can’t be undone. The other devices follow with their next sync. ' +
    'wn refuses while it knows of an anchor that can’t follow. Needs the right admin.';
  static override readonly flags = {
    'dry-run': Flags.boolean({ description: 'Say what would happen, and change nothing.' }),
    force: forceFormatFlag,
  };
  static override readonly examples = ['wn upgrade-format --dry-run', 'wn upgrade-format'];
  static override readonly reports = true;
  static override readonly result = '{from, to, upgraded, outdated?}';

  protected async execute(): Promise<UpgradeResult> {
    const repository = await this.repository();
    const { force, 'dry-run': dryRun } = this.flags;
    const { to } = await upgradeFormat(repository, { dryRun: true });
    const outdated = await checkAnchorsCanFollow(this.context, repository, to, force);
    return { ...(await upgradeFormat(repository, { dryRun })), ...outdated };
  }

  protected render({ from, to, upgraded, outdated }: UpgradeResult, out: TextOutput): void {
    if (from === to) return out.line`this workspace has format ${to} already`;
    out.line`${upgraded ? 'upgraded' : 'would upgrade'} this workspace from format ${from} to ${to}`;
    out.line('in that format, commits stay small however many devices write');
    out.line('devices and anchors with an earlier wn must update before they can sync again');
    if (outdated !== undefined) out.prose`${outdatedText(outdated)}`;
    out.line(
      upgraded
        ? say`to pass the upgrade on: ${wn('sync')}`
        : say`nothing was changed; to upgrade for good: ${wn('upgrade-format')}`,
    );
  }
}
