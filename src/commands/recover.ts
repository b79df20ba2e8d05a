/** Restores this device's rights with the recovery key. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { closeRepositorySession } from '../app/workspace/context.js';
import { regainRights, type RegainRightsResult } from '../app/copies/recovery.js';
import { wn } from '../core/hints/commandLine.js';

export default class Recover extends WnCommand<typeof Recover, RegainRightsResult> {
  static override readonly summary = 'Take a workspace back with its recovery key';
  static override readonly purpose = 'care';
  static override readonly description =
    'Gives this device all rights for ever, even if its own rights have ended. You can use any ' +
    'copy that is left, or one that you restored from a backup. The others hear of it with the ' +
    'next wn sync.\n\n' +
    'Lost and stolen devices keep their rights until you end them: wn device revoke NAME.\n\n' +
    'If you also lost most anchors, or the machine on which the workspace was made, nobody can ' +
    'decide claims and strong commits. Then run wn anchors recover with the same key.';
  static override readonly flags = {
    key: Flags.string({
      required: true,
      helpValue: 'FILE',
      description: 'The recovery key that wn init wrote.',
    }),
  };
  static override readonly examples = [
    'wn recover --key ../runbooks.recovery',
    'wn restore-backup notes.backup notes && wn -C notes recover --key notes.recovery',
  ];
  static override readonly reports = true;
  static override readonly result = '{workspace, device, name, regained, hasMembers?}';

  protected async execute(): Promise<RegainRightsResult> {
    // Closes the repository that `wn batch` may have open, since it could hold the lock.
    await closeRepositorySession(this.context);
    return regainRights(this.context, this.flags.key);
  }

  protected render(
    { name, device, regained, hasMembers }: RegainRightsResult,
    out: TextOutput,
  ): void {
    if (!regained) {
      out.line`${name} may do everything here already; nothing was changed`;
      return;
    }
    out.line`${name} may do everything here again; to end the rights of lost devices: wn device revoke NAME`;
    if (hasMembers === true)
      out.line`to make it an owner’s device, which can manage members: ${wn('member invite', ['NAME'], { key: device, 'recovery-key': 'FILE' })}`;
    out.line('next: wn sync; if claims no longer work, also run: wn anchors recover --key FILE');
  }
}
