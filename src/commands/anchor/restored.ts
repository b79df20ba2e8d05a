/** Tells an anchor that its folder comes from a snapshot. */
import { countWithNoun } from '../../app/results/counted.js';
import { markAnchorRestored, type RestoredAnchor } from '../../app/servers/operate.js';
import { WnCommand, type TextOutput } from '../../cli/command.js';
import { anchorRootFlag } from '../../cli/options/anchorFlags.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';

export default class AnchorRestored extends WnCommand<typeof AnchorRestored, RestoredAnchor> {
  static override readonly summary = 'Prepare an anchor that was put back from a snapshot';
  static override readonly purpose = 'decisions';
  static override readonly description =
    'An anchor from a snapshot or a backup has forgotten its later votes, and could help to hand ' +
    'out a number or a claim again. Run this command on its machine, after the restore and before ' +
    'the anchor starts. The anchor then syncs as usual, but votes only once all other anchors of ' +
    'the group have told it what they have.\n\n' +
    'If the restore has made new files, as cp -a or tar does, the anchor has lost its vote instead, and this ' +
    'command says so. Start it, then run wn anchors remove and wn anchors add with its address on a device.\n\n' +
    'A restored anchor doesn’t answer that question until it votes itself. So if two anchors of ' +
    'a group were restored, or the only one, they go on waiting. On a device, wn anchors status then says what to type.';
  static override readonly flags = { root: anchorRootFlag };
  static override readonly examples = ['wn anchor restored --root /var/lib/wn'];
  static override readonly result =
    '{workspaces, mustRejoin}: the ids of those in which it may have voted, and of those in which it has lost its vote';

  protected execute(): Promise<RestoredAnchor> {
    return markAnchorRestored(this.context, this.flags.root);
  }

  protected render({ workspaces, mustRejoin }: RestoredAnchor, out: TextOutput): void {
    const waiting = workspaces.length - mustRejoin.length;
    if (workspaces.length === 0) out.line('this anchor has no vote in any workspace');
    if (waiting > 0)
      out.line`in ${countWithNoun(waiting, 'workspace')}, this anchor votes only after the other anchors have answered it`;
    if (mustRejoin.length === 0)
      return out.line`start it now; then check on a device: ${elsewhere(wn('anchors status', { check: true }))}`;
    out.line`in ${countWithNoun(mustRejoin.length, 'workspace')}, this anchor has lost its vote, because the restore has made new files`;
    out.line`start it now, and add it to the group again; on a device, this shows how: ${elsewhere(wn('anchors status'))}`;
  }
}
