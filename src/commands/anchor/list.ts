/** Shows the workspaces of an anchor, with their sizes. */
import { listWorkspaces, type AnchorListing } from '../../app/servers/operate.js';
import { WnCommand, type TextOutput } from '../../cli/command.js';
import { anchorRootFlag } from '../../cli/options/anchorFlags.js';
import { sizeText } from '../../core/text/sizes.js';

export default class AnchorList extends WnCommand<typeof AnchorList, AnchorListing> {
  static override readonly summary = 'Show an anchor’s workspaces and their sizes';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Run this on the anchor’s machine. The largest workspace comes first. To limit them, set ' +
    'quota in DIR/anchor.json; see wn help anchor.';
  static override readonly flags = { root: anchorRootFlag };
  static override readonly examples = ['wn anchor list --root /var/lib/wn'];
  static override readonly result =
    '{workspaces: [{workspace, name, path, bytes, quotaBytes, mayVote}], freeBytes, reserveBytes}';

  protected execute(): Promise<AnchorListing> {
    return listWorkspaces(this.context, this.flags.root);
  }

  protected render({ workspaces, freeBytes, reserveBytes }: AnchorListing, out: TextOutput): void {
    if (workspaces.length === 0) out.line('this anchor hosts no workspace');
    out.table(
      workspaces.map(({ workspace, name, bytes, quotaBytes }) => [
        workspace,
        sizeText(bytes) + (quotaBytes === null ? '' : ` of ${sizeText(quotaBytes)}`),
        name ?? '(damaged)',
      ]),
    );
    if (freeBytes !== null)
      out.line`free on the disk: ${sizeText(freeBytes)}; large files stop at ${sizeText(reserveBytes)}`;
  }
}
