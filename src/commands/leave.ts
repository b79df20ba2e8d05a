/** Leaves a workspace: revokes this device's rights, and tells the others. */
import { Flags, WnCommand, type ResultWithExitCode, type TextOutput } from '../cli/command.js';
import type { SyncResult } from '../app/sync/types.js';
import { leaveWorkspace } from '../app/rights/leaving.js';
import { takeDownAfterLeaving } from '../app/up/afterLeaving.js';
import { renderSync } from '../cli/render/sync.js';

export default class Leave extends WnCommand<typeof Leave, SyncResult> {
  static override readonly summary = 'Leave the workspace';
  static override readonly purpose = 'people';
  static override readonly description =
    'Gives up the claims and rights of this device, then tells all remotes. This is the same as ' +
    'wn device retire and wn push. If a remote can’t be reached, run the command again later. It ' +
    'also ends wn up for this workspace.\n\n' +
    'Your files stay, and their history stays in .wn. Delete .wn to have a plain folder. To come ' +
    'back, you need a new ticket.';
  static override readonly flags = {
    force: Flags.boolean({
      description:
        'Continue with uncommitted changes, or if nobody is left to administer or decide.',
    }),
  };
  static override readonly examples = ['wn leave'];
  static override readonly reports = true;
  static override readonly result = '{remotes: [{name, ok, sent, error?}], …} as of wn push';

  protected async execute(): Promise<SyncResult | ResultWithExitCode<SyncResult>> {
    return leaveWorkspace(this.context, this.flags.force, takeDownAfterLeaving);
  }

  protected render(result: SyncResult, out: TextOutput): void {
    renderSync(result, out);
    out.line('this device has left the workspace; its files are as they were');
  }
}
