/** Leaves a workspace: revokes this device's rights, and tells the others. */
import { takeDownAfterLeaving } from '../app/up/start.js';
import { WnCommand, type Outcome, type TextOutput } from '../cli/command.js';
import { endingFlags, forceLeavingFlag } from '../cli/options/revokeCommand.js';
import { endingLines } from '../app/rights/endingText.js';
import { leaveWorkspace, type LeaveResult } from '../app/rights/leaving.js';
import { checkOwnerKeepsDevice } from '../app/members/remove.js';
import { firstFew } from '../core/text/firstFew.js';
import { removalCommand, removeScheduleOf } from '../app/schedule/schedule.js';
import type { RepositoryLocation } from '../app/workspace/location.js';
import { rethrowIfBug } from '../core/errors.js';
import { say } from '../core/phrase.js';
import { DRY_RUN_TEXT } from '../cli/render/revoked.js';
import { renderNotices } from '../cli/render/notices.js';
import { renderSync } from '../cli/render/sync.js';
import { wn } from '../core/hints/commandLine.js';

export default class Leave extends WnCommand<typeof Leave, LeaveResult> {
  static override readonly summary = 'Leave the workspace';
  static override readonly purpose = 'people';
  static override readonly description =
    'Fetches, gives up the claims and rights of this device, then tells all remotes. This is the same as ' +
    'wn device retire and wn push. If a remote can’t be reached, run the command again later. It ' +
    'also ends wn up and the schedule of this workspace.\n\n' +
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
    return leaveWorkspace(this.context, { force, dryRun }, async (context, repository) => {
      await this.endSchedule(repository.location);
      return takeDownAfterLeaving(context, repository);
    });
  }

  /** Its runs would be refused for ever. The right has ended already, so a failure only warns. */
  private async endSchedule(location: RepositoryLocation): Promise<void> {
    try {
      await this.notices(removeScheduleOf(this.context, location));
    } catch (error) {
      await this.notice(
        say`warning: the schedule still runs: ${rethrowIfBug(error).message}; to stop it: ${removalCommand(location.root)}`,
      );
    }
  }

  protected render(result: LeaveResult, out: TextOutput): void {
    const { ending, dryRun } = result;
    if (out.style.isPlain && !dryRun) return renderScreen(result, out);
    const words = { isOwn: true, time: out.style.time };
    for (const line of ending === undefined ? [] : endingLines(ending, words)) out.line`${line}`;
    if (dryRun) return void out.line(DRY_RUN_TEXT);
    renderSync(result, out);
    out.line('this device has left the workspace; its files stay');
  }
}

function renderScreen(result: LeaveResult, out: TextOutput): void {
  const { ending, remotes, note } = result;
  out.line('This device has left the workspace. Your files stay, but no longer sync.');
  const words = { isOwn: true, time: out.style.when };
  // The first line stands for the rights that have ended.
  for (const line of ending === undefined ? [] : endingLines({ ...ending, revoked: [] }, words))
    out.prose`${line}`;
  const told = remotes.filter(({ ok }) => ok).map(({ name }) => name);
  if (told.length > 0) out.prose`Told ${firstFew(told)}.`;
  if (note !== undefined) out.prose`Note: ${note}.`;
  renderNotices(result, out);
  const untold = remotes.filter(({ ok, coveredBy }) => !ok && coveredBy === undefined);
  for (const { name, error } of untold)
    out.prose`${name} doesn’t know yet: ${error?.message ?? 'failed'}`;
  if (untold.length > 0) out.nextStep('To try again', wn('leave'));
  else out.nextStep('To come back', wn('join', ['TICKET']));
}
