/** Tells an anchor that its folder comes from a snapshot. */
import { countWithNoun } from '../../app/results/counted.js';
import { markAnchorRestored, type RestoredAnchor } from '../../app/servers/operate.js';
import { WnCommand, type TextOutput } from '../../cli/command.js';
import { anchorRootFlag } from '../../cli/options/anchorFlags.js';

export default class AnchorRestored extends WnCommand<typeof AnchorRestored, RestoredAnchor> {
  static override readonly summary = 'Prepare an anchor that was put back from a snapshot';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'An anchor from a snapshot or a backup has forgotten its later votes, and could help to hand ' +
    'out a number or a claim again. Run this command on its machine, after the restore and before ' +
    'the anchor starts. The anchor then syncs as usual, but votes only once all other anchors of ' +
    'the group have told it what they have.\n\n' +
    'A restored anchor doesn’t answer that question until it votes itself. So if two anchors of ' +
    'a group were restored, or the only one, they go on waiting. On a device, wn anchors status then says what to type.';
  static override readonly flags = { root: anchorRootFlag };
  static override readonly examples = ['wn anchor restored --root /var/lib/wn'];
  static override readonly result = '{workspaces}: the ids of those in which it may have voted';

  protected execute(): Promise<RestoredAnchor> {
    return markAnchorRestored(this.context, this.flags.root);
  }

  protected render({ workspaces }: RestoredAnchor, out: TextOutput): void {
    if (workspaces.length === 0) out.line('this anchor has no vote in any workspace');
    else
      out.line`in ${countWithNoun(workspaces.length, 'workspace')}, this anchor votes only after the other anchors have answered it`;
    out.line('start it now; then check on a device: wn anchors status --check');
  }
}
