/** Continues the consensus group after a majority of its voters was lost for good. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { countWithNoun } from '../../app/results/counted.js';
import {
  followStorage,
  recoverLostGroup,
  type GroupRecoveryResult,
} from '../../app/anchors/recover.js';

export default class AnchorsRecover extends WnCommand<typeof AnchorsRecover, GroupRecoveryResult> {
  static override readonly summary = 'Replace a consensus group that has lost most anchors';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'Use this command only if most anchors, or the storage that decides, are lost for good, or if wn says that the decisions have forked. If anchors ' +
    'can come back, wait for them or start them again. For a new address, use wn anchors add.\n\n' +
    'This repository collects the decisions from all voters and remotes, and names each place whose ' +
    'decisions it can’t get. So first add the copies that were in use last as remotes, and try ' +
    '--dry-run. From then on this repository decides ' +
    'alone. Fields, claims and tokens stay. Next, add anchors again with wn anchors add, also ' +
    'those that are left.\n\n' +
    'Decisions that only lost anchors had are void. If a copy still has some, wn anchors status ' +
    'lists them there, and .wn/strong/lost keeps them. Members never trust the old group again.\n\n' +
    'After a fork, the branch with the most decisions counts. If a void decision has given a field a ' +
    'higher number, the field gets that number, so that n++ doesn’t repeat it.\n\n' +
    'Run the command on the device that made the workspace, or give the recovery key. If both ' +
    'happened, the recovery with the key counts. If this device may not add anchors, first run wn ' +
    'recover with the key.';
  static override readonly flags = {
    key: Flags.string({ helpValue: 'FILE', description: 'The recovery key that wn init wrote.' }),
    'dry-run': Flags.boolean({
      description: 'Only collect the decisions, and say what would be dropped.',
    }),
    'follow-storage': Flags.boolean({
      description: 'Instead, drop the decisions here that the deciding storage has lost.',
      exclusive: ['key', 'dry-run'],
    }),
    timeout: timeoutFlag,
  };
  static override readonly examples = [
    'wn anchors recover --dry-run',
    'wn anchors recover',
    'wn anchors recover --key ../runbooks.recovery',
  ];
  static override readonly reports = true;
  static override readonly result =
    '{group, predecessor, upTo, without, dropped: [{place, why}], voided?, raised?: [{path, field, value}], dryRun?}';

  protected async execute(): Promise<GroupRecoveryResult> {
    const group = await this.group();
    const { key, timeout: timeoutMs, 'dry-run': dryRun } = this.flags;
    if (this.flags['follow-storage']) return followStorage(group, timeoutMs);
    return recoverLostGroup(group, { key, timeoutMs, dryRun });
  }

  protected render(result: GroupRecoveryResult, out: TextOutput): void {
    const { upTo, dropped, voided, raised = [], dryRun } = result;
    for (const { place, why } of dropped)
      out.line`${dryRun ? 'would drop' : 'dropped'} any decision that only ${place} has: ${why}`;
    if (voided !== undefined)
      out.line`${dryRun ? 'would drop' : 'dropped'} ${countWithNoun(voided, 'decision')} that the remaining log lacks`;
    for (const { path, field, value } of raised)
      out.line`${path}: raised ${field} to ${value}, which was handed out already`;
    if (this.flags['follow-storage']) {
      out.line`this copy goes on from the storage’s entry ${upTo}`;
      return;
    }
    if (dryRun) {
      out.line`the group would go on from entry ${upTo}; to do that, leave out --dry-run`;
      return;
    }
    out.line`the group goes on from entry ${upTo}; this repository decides alone`;
    out.line('next: wn anchors add URL, for each anchor; wn sync tells the others');
  }
}
