/** Continues the consensus group after a majority of its voters was lost for good. */
import { Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { ConsensusClient } from '../../app/group/client.js';
import { recoverLostGroup, type GroupRecoveryResult } from '../../app/anchors/recover.js';

export default class AnchorsRecover extends WnCommand<typeof AnchorsRecover, GroupRecoveryResult> {
  static override readonly summary = 'Replace a consensus group that has lost most anchors';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'Use this command only if most anchors are lost for good. If they can come back, wait for ' +
    'them or start them again.\n\n' +
    'This repository collects all that it can reach of the strong log. From then on it decides ' +
    'alone. Fields, claims and tokens stay. Next, add anchors again with wn anchors add, also ' +
    'those that are left.\n\n' +
    'Decisions that only lost anchors had are void. If a copy still has some, wn anchors status ' +
    'lists them there, and .wn/strong/lost keeps them. Members never trust the old group again.\n\n' +
    'Run the command on the device that made the workspace, or give the recovery key. If both ' +
    'happened, the recovery with the key counts. If this device may not add anchors, first run wn ' +
    'recover with the key.';
  static override readonly flags = {
    key: Flags.string({ helpValue: 'FILE', description: 'The recovery key that wn init wrote.' }),
    timeout: timeoutFlag,
  };
  static override readonly examples = [
    'wn anchors recover',
    'wn anchors recover --key ../runbooks.recovery',
  ];
  static override readonly reports = true;
  static override readonly result = '{group, predecessor, upTo, without}';

  protected async execute(): Promise<GroupRecoveryResult> {
    const group = new ConsensusClient(this.context, await this.repository());
    const { key, timeout: timeoutMs } = this.flags;
    return recoverLostGroup(this.context, group, { key, timeoutMs });
  }

  protected render({ upTo }: GroupRecoveryResult, out: TextOutput): void {
    out.line`the group goes on from entry ${upTo}; this repository decides alone`;
    out.line('next: wn anchors add URL, for each anchor; wn sync tells the others');
  }
}
