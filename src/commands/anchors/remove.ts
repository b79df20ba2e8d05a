/** Removes a member from the consensus group. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { ConsensusClient } from '../../app/group/client.js';
import { removeAnchor, type RemoveAnchorResult } from '../../app/anchors/addAndRemove.js';

export default class AnchorsRemove extends WnCommand<typeof AnchorsRemove, RemoveAnchorResult> {
  static override readonly summary = 'End the vote of an anchor';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'The anchor stops voting but still hosts the workspace. To replace an anchor, first add the ' +
    'new one with wn anchors add.\n\n' +
    'If only this anchor has some commits or old versions, wn copies them to the other anchors, ' +
    'or to this copy if no anchor is left. It warns you if it can’t, or if the anchor doesn’t ' +
    'answer.\n\n' +
    'If a storage decides, removing it lets this repository decide. The storage stays a remote. ' +
    'Removing a second address of it changes nothing else.\n\n' +
    'If the anchor is gone for good, also run wn remote remove and wn device revoke.';
  static override readonly args = {
    device: Args.string({
      required: true,
      description: 'The anchor’s device (id or name), its address, or the name of its remote.',
    }),
  };
  static override readonly flags = { timeout: timeoutFlag };
  static override readonly examples = ['wn anchors remove anchor-2'];
  static override readonly reports = true;
  static override readonly result = '{device, voters, storage?, secondAddress?, warning?}';

  protected async execute(): Promise<RemoveAnchorResult> {
    const group = new ConsensusClient(this.context, await this.repository());
    return removeAnchor(this.context, group, this.args.device, this.flags.timeout, {
      savesLastCopies: true,
    });
  }

  protected render(
    { voters, storage, secondAddress, warning }: RemoveAnchorResult,
    out: TextOutput,
  ): void {
    if (secondAddress === true) out.line`the storage no longer decides at that address`;
    else if (storage === true) out.line`it no longer decides; this repository does`;
    else out.line`it no longer votes; voters: ${voters}`;
    if (warning !== undefined) out.line(warning);
  }
}
