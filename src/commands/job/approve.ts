/** Lets a trigger run on the commits of writers. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { revisionUpTo } from '../../cli/options/revisionArgument.js';
import { ownJobOrName } from '../../jobs/client/findByName.js';
import { approveStates } from '../../jobs/triggers/approve.js';
import { triggerLine, triggerStatus, type TriggerStatus } from '../../jobs/triggers/status.js';
import type { Moment } from '../../repo/past/api.js';
import { catchUpFully } from '../../app/remotes/catchUp.js';

export default class JobApprove extends WnCommand<typeof JobApprove, TriggerStatus> {
  static override readonly summary = 'Let a trigger run on a writer’s commits';
  static override readonly purpose = 'tasks';
  static override readonly description =
    'A commit on a trigger’s paths can change what the workers run. So if its author lacks the right execute, ' +
    'the next run waits. wn status prints the command that shows their changes, and the one that approves them.\n\n' +
    'You approve the named commits and all that their authors had, but no commit that has arrived since. ' +
    'To turn a commit down, undo it, and approve the undo.\n\n' +
    'This needs the right execute and the consensus group.';
  static override readonly args = {
    trigger: Args.string({ required: true, description: 'The trigger’s name.' }),
    revisions: Args.string({
      required: true,
      multiple: true,
      description: 'The commits that you have read.',
    }),
  };
  static override readonly flags = { timeout: timeoutFlag };
  static override readonly examples = ['wn job approve ci 4kq7m2xw9c'];
  static override readonly reports = true;
  static override readonly result = '{trigger, state, lastRun, unapproved?, next}, as in wn status';

  protected async execute(): Promise<TriggerStatus> {
    const group = await this.group();
    const { replica } = group.repository;
    await group.repository.flush();
    // HEAD must mean what this copy has now, before the request fetches newer commits.
    const moments: Moment[] = [];
    for (const text of [this.args.revisions].flat())
      moments.push(await revisionUpTo(this.context, replica, text));
    const ref = ownJobOrName(replica, this.args.trigger);
    const found = await approveStates(group, ref, moments, this.flags.timeout);
    // A later commit may need an approval, too.
    await catchUpFully(this.context, group.repository, this.flags.timeout);
    return triggerStatus(replica, found);
  }

  protected render(status: TriggerStatus, out: TextOutput): void {
    out.prose(triggerLine(status));
  }
}
