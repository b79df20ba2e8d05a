/** Shows or changes who may bring workspaces to an anchor. */
import { showOrSetOwner, type AnchorOwners } from '../../app/servers/operate.js';
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { anchorRootFlag } from '../../cli/options/anchorFlags.js';

export default class AnchorOwner extends WnCommand<typeof AnchorOwner, AnchorOwners> {
  static override readonly summary = 'Show an anchor’s owner, or hand it to a new one';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Only an anchor’s owner can bring new workspaces with wn anchors add. Run this on the ' +
    'anchor’s machine. The change counts at once, and the hosted workspaces stay. For several ' +
    'owners, set owners in DIR/anchor.json.\n\n' +
    'An anchor without an owner prints a secret in its address. Naming an owner spends that secret.';
  static override readonly args = {
    device: Args.string({ description: 'The new owner’s key, as wn id prints it.' }),
  };
  static override readonly flags = { root: anchorRootFlag };
  static override readonly examples = [
    'wn anchor owner --root /var/lib/wn',
    'wn anchor owner did:key:z6Mk… --root /var/lib/wn',
  ];
  static override readonly result = '{owners}';

  protected execute(): Promise<AnchorOwners> {
    return showOrSetOwner(this.context, this.flags.root, this.args.device);
  }

  protected render({ owners }: AnchorOwners, out: TextOutput): void {
    if (owners.length === 0) out.line('this anchor has no owner');
    for (const owner of owners) out.line`owner: ${owner}`;
  }
}
