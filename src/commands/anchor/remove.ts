/** Deletes a workspace from an anchor. */
import { removeWorkspace, type ListedWorkspace } from '../../app/servers/operate.js';
import { FETCH_OLD_VERSIONS } from '../../app/results/oldVersions.js';
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { anchorRootFlag } from '../../cli/options/anchorFlags.js';
import { confirm } from '../../cli/prompt.js';
import { escapeTerminal } from '../../core/text/escapeTerminal.js';
import { sizeText } from '../../core/text/sizes.js';
import { asTyped, elsewhere, wn } from '../../core/hints/commandLine.js';
import { printText, say } from '../../core/phrase.js';
import { commandName } from '../../core/hints/commandName.js';

export default class AnchorRemove extends WnCommand<typeof AnchorRemove, ListedWorkspace> {
  static override readonly summary = 'Delete a workspace from an anchor';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Run this on the anchor’s machine. It deletes the anchor’s copy for good; members keep theirs. ' +
    'A running anchor goes on with its other workspaces.\n\n' +
    'The anchor may have the only copy of old versions of large files. So first let a member run ' +
    'wn anchors remove, which must print no warning. For an anchor from wn anchor allow, run ' +
    'wn pull --old-versions instead, which must exit with 0. Or save everything on this machine: wn -C FOLDER backup FILE.';
  static override readonly args = {
    workspace: Args.string({ required: true, description: 'Its id or name, from wn anchor list.' }),
  };
  static override readonly flags = {
    root: anchorRootFlag,
    yes: Flags.boolean({ description: 'Don’t ask.' }),
  };
  static override readonly examples = ['wn anchor remove notes --root /var/lib/wn'];
  static override readonly result = '{workspace, name, path, bytes, quotaBytes, mayVote}';

  protected execute(): Promise<ListedWorkspace> {
    const { root, yes } = this.flags;
    const isWanted = async (listed: ListedWorkspace): Promise<boolean> => yes || this.ask(listed);
    return removeWorkspace(this.context, root, this.args.workspace, isWanted);
  }

  private async ask(listed: ListedWorkspace): Promise<boolean> {
    const lines = [
      `This deletes the anchor’s copy of ${describe(listed)} for good.`,
      'It may be the only copy of old versions, and of commits that no device has fetched.',
      say`To keep those: ${elsewhere(wn('backup', { C: asTyped(listed.path) }, ['FILE']))}`,
      say`Or let a member fetch them first: ${FETCH_OLD_VERSIONS}`,
      ...(listed.mayVote
        ? [
            `If the anchor still votes there, let a member run this first: ${commandName('anchors remove')}`,
            'If it is the only voter, nobody else may know the last numbers that jobs drew, and they would go out twice.',
          ]
        : []),
    ];
    await this.context.stderr.write(
      lines.map((line) => `${escapeTerminal(printText(line))}\n`).join(''),
    );
    return confirm(this.context, { text: `delete ${describe(listed)}`, flag: '--yes' });
  }

  protected render(removed: ListedWorkspace, out: TextOutput): void {
    out.line`removed ${describe(removed)}; members keep their copies, but old versions that only the anchor had are gone`;
    if (!removed.mayVote) return;
    out.line`if the anchor still voted there, members see what to do with: ${elsewhere(wn('anchors status'))}`;
    out.line`if it was the only voter, numbers that jobs drew last can go out twice; to leave a gap: ${elsewhere(wn('anchors recover', { skip: 100 }))}`;
  }
}

function describe({ name, workspace, bytes }: ListedWorkspace): string {
  return `${name ?? workspace} (${sizeText(bytes)})`;
}
