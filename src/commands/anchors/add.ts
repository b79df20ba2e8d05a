/** Makes an anchor a voter on strong commits. */
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { addAnchor, type AddAnchorResult } from '../../app/anchors/addAndRemove.js';
import { ConsensusClient } from '../../app/group/client.js';

export default class AnchorsAdd extends WnCommand<typeof AnchorsAdd, AddAnchorResult> {
  static override readonly summary = 'Let an anchor vote on strong commits';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'The consensus group decides claims and strong commits. This command adds an anchor to the ' +
    'group. The anchor receives the workspace’s history, then starts to vote. With three anchors, ' +
    'the group still decides while one of them is away.\n\n' +
    'At first, the repository in which the workspace was made decides alone. It leaves the group ' +
    'when the first anchor votes, because others can’t reach it. Use --keep-founder to keep its ' +
    'vote.\n\n' +
    'An anchor accepts new workspaces only from its owners. Its anchor.json names them. Otherwise ' +
    'the owner is the first device that brings a workspace.\n\n' +
    'If a voting anchor has a new address, run this command with that address. If the command was ' +
    'interrupted, run it again.';
  static override readonly args = {
    url: Args.string({
      required: true,
      description: 'The address that wn anchor prints: wn://KEY@HOST:PORT.',
    }),
  };
  static override readonly flags = {
    'keep-founder': Flags.boolean({
      description: 'Keep the vote of the repository in which the workspace was made.',
    }),
    timeout: timeoutFlag,
  };
  static override readonly examples = ['wn anchors add wn://z6Mk…@anchor-1.example:5000'];
  static override readonly reports = true;
  static override readonly result = '{device, address, remote, voters, founderLeft}';

  protected async execute(): Promise<AddAnchorResult> {
    const group = new ConsensusClient(this.context, await this.repository());
    const { timeout, 'keep-founder': keepFounder } = this.flags;
    return addAnchor(this.context, group, { url: this.args.url, keepFounder, timeoutMs: timeout });
  }

  protected render({ remote, voters, founderLeft }: AddAnchorResult, out: TextOutput): void {
    out.line`${out.style.bold(remote)} votes; voters: ${voters}`;
    if (voters === 1)
      out.line`while it is away, nobody can claim or make strong commits: add two more anchors`;
    if (voters === 2)
      out.line`while one of them is away, nobody can claim or make strong commits: add one more anchor`;
    if (founderLeft && voters === 1) out.line`this repository no longer votes`;
  }
}
