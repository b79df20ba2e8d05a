/** Removes a member from the consensus group, and ends an anchor's right. */
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import { retireAnchor, type RetireAnchorResult } from '../../app/members/retireAnchor.js';
import { warnOfLastCopy } from '../../app/remotes/lastCopyWarning.js';
import { withSshKeyAsId } from '../../app/workspace/deviceArgument.js';
import { resultOf, type Outcome } from '../../app/workspace/outcome.js';
import { wn } from '../../core/hints/commandLine.js';
import type { UserText } from '../../core/phrase.js';
import { endingFlags } from '../../cli/options/revokeCommand.js';
import { withoutAnchorSecret } from '../../app/remotes/connect/address.js';
import { remoteNamesOf, type RemoteNames } from '../../app/remotes/remoteNames.js';
import { namesInProse } from '../../app/results/inWords.js';
import { renderAnchorRemoved } from '../../cli/render/anchorsScreen.js';
import { NOTHING_CHANGED } from '../../cli/render/memberWords.js';

const STALE_DEVICES_SEND =
  'a device may send it commits until that device has synced with another anchor, or until you ' +
  'run this command again while the anchor is up';

const DISK_MAY_GO = 'so this workspace no longer needs its disk';

export default class AnchorsRemove extends WnCommand<typeof AnchorsRemove, RetireAnchorResult> {
  static override readonly summary = 'End the vote of an anchor, and its access';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'The anchor stops voting, and loses the right that wn anchors add gave it. So it gets no ' +
    'further commits, but it keeps those that it has. To replace an anchor, first add the new ' +
    'one with wn anchors add. You can add a removed anchor again.\n\n' +
    'If only this anchor has some commits or old versions, wn first copies them to the other anchors, ' +
    'or to this copy if no anchor is left. It warns you if it can’t, or if the anchor doesn’t ' +
    'answer. The right ends anyway. To fetch the rest later, run the command with the anchor’s address.\n\n' +
    'An anchor that is down doesn’t learn of its removal. If it runs again, a device may send it ' +
    'commits until that device has synced with another anchor. To end that for all devices, ' +
    'run the command again with the anchor’s address.\n\n' +
    'A member’s device keeps its rights, and so does an anchor that has a ticket from wn anchor ' +
    'allow. If a storage decides, removing it lets this copy decide. The storage stays a remote. ' +
    'Removing a second address of it changes nothing else.\n\n' +
    'The command also ends the right of an anchor that no longer votes, as after wn anchors ' +
    'recover. If the command was interrupted, run it again.';
  static override readonly args = {
    device: Args.string({
      required: true,
      description: 'The anchor’s device (id or name), its address, or the name of its remote.',
    }),
  };
  static override readonly flags = {
    'keep-copy': Flags.boolean({
      description: 'End only the vote. The anchor stays a plain copy, and gets new commits.',
    }),
    timeout: timeoutFlag,
    'dry-run': endingFlags['dry-run'],
  };
  static override readonly examples = [
    'wn anchors remove anchor-2',
    'wn anchors remove anchor-2 --keep-copy',
  ];
  static override readonly reports = true;
  static override readonly result =
    '{device, voters, storage?, secondAddress?, warning?, rightEnded?, unconfirmed?, allCopied?, keepsRight?, address?, unsent?, dryRun?}';

  /** From before the removal, which drops the anchor's remote. */
  #names: RemoteNames = new Map();

  protected async execute(): Promise<Outcome<RetireAnchorResult>> {
    const { context } = this;
    const { timeout: timeoutMs, 'dry-run': dryRun, 'keep-copy': keepCopy } = this.flags;
    const group = await this.group();
    this.#names = remoteNamesOf(group.repository);
    const who = withSshKeyAsId(context, withoutAnchorSecret(this.args.device));
    const outcome = await retireAnchor(group, who, { timeoutMs, keepCopy, dryRun });
    const { warning } = resultOf(outcome);
    if (context.quiet && warning !== undefined) await warnOfLastCopy(context, warning);
    return outcome;
  }

  protected render(result: RetireAnchorResult, out: TextOutput): void {
    if (out.style.isPlain) return this.renderScreen(result, out);
    const { voters, storage, secondAddress, warning, unconfirmed, unsent, dryRun } = result;
    const [decides, votes, gets] = dryRun
      ? ['would no longer decide', 'would no longer vote', 'would get']
      : ['no longer decides', 'no longer votes', 'gets'];
    if (secondAddress === true) out.line`the storage ${decides} at that address`;
    else if (storage === true) out.line`it ${decides}; this copy ${dryRun ? 'would' : 'does'}`;
    else out.line`it ${votes}; voters: ${voters}`;
    if (unconfirmed) out.line`it hasn’t confirmed its removal, so ${STALE_DEVICES_SEND}`;
    else if (result.rightEnded) out.line`it ${gets} no further commits`;
    if (result.allCopied) out.line`its commits and files are copied, ${DISK_MAY_GO}`;
    if (result.keepsRight) out.line`its right to read stays; to end that: ${nextCommand(result)}`;
    if (unconfirmed && warning === undefined)
      out.line`to tell it, once it runs this version of wn: ${nextCommand(result)}`;
    if (unsent !== undefined) out.line`next, tell the others: ${wn('sync')}`;
    if (warning !== undefined) out.line(warning);
    if (dryRun) out.line('no vote has ended; to go on, leave out --dry-run');
  }

  private renderScreen(result: RetireAnchorResult, out: TextOutput): void {
    const { device, warning, unconfirmed, allCopied, keepsRight, unsent, dryRun } = result;
    const name = this.#names.get(device) ?? withoutAnchorSecret(this.args.device);
    renderAnchorRemoved(result, name, out);
    if (unconfirmed) out.prose`${name} hasn’t confirmed its removal, so ${STALE_DEVICES_SEND}.`;
    if (allCopied) out.prose`Its commits and files are copied, ${DISK_MAY_GO}.`;
    if (warning !== undefined) out.prose(warning);
    else if (unconfirmed)
      out.nextStep('To tell it, once it runs this version of wn', nextCommand(result));
    if (unsent !== undefined) out.nextStep(`To tell ${namesInProse(unsent)}`, wn('sync'));
    if (dryRun) out.prose(NOTHING_CHANGED);
    else if (keepsRight) out.nextStep(`${name} can still read. To end that`, nextCommand(result));
  }
}

/** Names the anchor by its address, because the name of its remote ends with its vote. */
function nextCommand({ device, address }: RetireAnchorResult): UserText {
  return address === undefined ? wn('device revoke', [device]) : wn('anchors remove', [address]);
}
