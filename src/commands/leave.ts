/** Leaves a workspace: revokes this device's rights, and tells the others. */
import { WnCommand, type Outcome, type TextOutput } from '../cli/command.js';
import { endingFlags, forceLeavingFlag } from '../cli/options/revokeCommand.js';
import { endingLines } from '../app/rights/endingText.js';
import { leaveWorkspace, type LeaveResult } from '../app/rights/leaving.js';
import { checkOwnerKeepsDevice } from '../app/members/remove.js';
import { takeDownAfterLeaving } from '../app/up/afterLeaving.js';
import { DRY_RUN_TEXT } from '../cli/render/revoked.js';
import { renderSync } from '../cli/render/sync.js';

export default class Leave extends WnCommand<typeof Leave, LeaveResult> {
  static override readonly summary = 'Leave the workspace';
  static override readonly purpose = 'people';
  static override readonly description =
    'Fetches, gives up the claims and rights of this device, then tells all remotes. This is the same as ' +
    'wn device retire and wn push. If a remote can’t be reached, run the command again later. It ' +
    'also ends wn up for this workspace.\n\n' +
    'Your files stay, and their history stays in .wn. Delete .wn to have a plain folder. To come ' +
    'back, you need a new ticket.';
  static override readonly flags = { force: forceLeavingFlag, 'dry-run': endingFlags['dry-run'] };
  static override readonly examples = ['wn leave'];
  static override readonly reports = true;
  static override readonly result =
    '{remotes: [{name, ok, sent, error?}], …} as of wn push, with ending?: {as of wn device retire}, dryRun?';

  protected async execute(): Promise<Outcome<LeaveResult>> {
    const { force, 'dry-run': dryRun } = this.flags;
    if (!force) checkOwnerKeepsDevice((await this.repository()).replica);
    return leaveWorkspace(this.context, { force, dryRun }, takeDownAfterLeaving);
  }

  protected render(result: LeaveResult, out: TextOutput): void {
    const { ending, dryRun } = result;
    const words = { isOwn: true, time: out.style.time };
    for (const line of ending === undefined ? [] : endingLines(ending, words)) out.line`${line}`;
    if (dryRun) return void out.line(DRY_RUN_TEXT);
    renderSync(result, out);
    out.line('this device has left the workspace; its files stay');
  }
}
