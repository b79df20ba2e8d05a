/** Removes a member from the consensus group. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { timeoutFlag } from '../../cli/options/groupFlags.js';
import {
  previewAnchorRemoval,
  removeAnchor,
  type RemoveAnchorResult,
} from '../../app/anchors/addAndRemove.js';
import { warnOfLastCopy } from '../../app/remotes/lastCopyWarning.js';
import { fetchBeforeEnding } from '../../app/rights/endingExchange.js';
import { withSshKeyAsId } from '../../app/workspace/deviceArgument.js';
import { parseDevice } from '../../core/model/ids.js';
import { wn } from '../../core/hints/commandLine.js';
import { endingFlags } from '../../cli/options/revokeCommand.js';
import { remoteNamesOf, type RemoteNames } from '../../app/remotes/remoteNames.js';
import { renderAnchorRemoved } from '../../cli/render/anchorsScreen.js';
import { NOTHING_CHANGED } from '../../cli/render/memberWords.js';

interface Removal extends RemoveAnchorResult {
  /** Present if the anchor still has a right, and so gets all new commits. */
  readonly keepsRight?: true;
  readonly dryRun?: true;
}

export default class AnchorsRemove extends WnCommand<typeof AnchorsRemove, Removal> {
  static override readonly summary = 'End the vote of an anchor';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'The anchor stops voting but still hosts the workspace. To replace an anchor, first add the ' +
    'new one with wn anchors add.\n\n' +
    'If only this anchor has some commits or old versions, wn copies them to the other anchors, ' +
    'or to this copy if no anchor is left. It warns you if it can’t, or if the anchor doesn’t ' +
    'answer.\n\n' +
    'If a storage decides, removing it lets this copy decide. The storage stays a remote. ' +
    'Removing a second address of it changes nothing else.\n\n' +
    'If the anchor is gone for good, also run wn remote remove and wn device revoke.';
  static override readonly args = {
    device: Args.string({
      required: true,
      description: 'The anchor’s device (id or name), its address, or the name of its remote.',
    }),
  };
  static override readonly flags = { timeout: timeoutFlag, 'dry-run': endingFlags['dry-run'] };
  static override readonly examples = ['wn anchors remove anchor-2'];
  static override readonly reports = true;
  static override readonly result =
    '{device, voters, storage?, secondAddress?, warning?, keepsRight?, dryRun?}';

  /** From before the removal, which drops the anchor's remote. */
  #names: RemoteNames = new Map();

  protected async execute(): Promise<Removal> {
    const { context } = this;
    const { timeout, 'dry-run': dryRun } = this.flags;
    const group = await this.group();
    const { repository } = group;
    this.#names = remoteNamesOf(repository);
    const who = withSshKeyAsId(context, this.args.device);
    // The removal itself fetches from the anchor. It voids no work, because no right ends.
    if (dryRun) await fetchBeforeEnding(context, repository);
    const removed = dryRun
      ? { ...(await previewAnchorRemoval(group, who)), dryRun }
      : await removeAnchor(group, who, timeout, { savesLastCopies: true });
    if (context.quiet && removed.warning !== undefined)
      await warnOfLastCopy(context, removed.warning);
    const { authority, device } = repository.replica;
    const anchor = parseDevice(removed.device);
    const hasRight = authority.actingCap(anchor, context.clock.wallMs()) !== null;
    return hasRight && anchor !== device ? { ...removed, keepsRight: true } : removed;
  }

  protected render(result: Removal, out: TextOutput): void {
    if (out.style.isPlain) return this.renderScreen(result, out);
    const { device, voters, storage, secondAddress, warning, keepsRight, dryRun } = result;
    const [decides, votes] = dryRun
      ? ['would no longer decide', 'would no longer vote']
      : ['no longer decides', 'no longer votes'];
    if (secondAddress === true) out.line`the storage ${decides} at that address`;
    else if (storage === true) out.line`it ${decides}; this copy ${dryRun ? 'would' : 'does'}`;
    else out.line`it ${votes}; voters: ${voters}`;
    if (keepsRight)
      out.line`its right to read stays; to end that: ${wn('device revoke', [device])}`;
    if (warning !== undefined) out.line(warning);
    if (dryRun) out.line('no vote has ended; to go on, leave out --dry-run');
  }

  private renderScreen(result: Removal, out: TextOutput): void {
    const { device, warning, keepsRight, dryRun } = result;
    const name = this.#names.get(device) ?? this.args.device;
    renderAnchorRemoved(result, name, out);
    if (warning !== undefined) out.prose(warning);
    if (dryRun) out.prose(NOTHING_CHANGED);
    else if (keepsRight)
      out.nextStep(`${name} can still read. To end that`, wn('device revoke', [device]));
  }
}
