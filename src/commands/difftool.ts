/** Shows changes in the user's diff tool. */
import { GitTool } from '../app/git/gitTool.js';
import { showInDiffTool } from '../app/git/showInDiffTool.js';
import { withFilesOfMovedFolders } from '../app/history/diffFiles.js';
import { fetchBlobsOrThrow } from '../app/remotes/oldVersions.js';
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { compareSides, NO_STAGING_NOTICE, sideArgs, sideFlags } from '../cli/options/diffSides.js';
import { isChangeSelected } from '../cli/options/historyWords.js';
import { styleFor } from '../cli/output.js';
import type { ComparedFile } from '../tree/history/compare.js';

interface DiffToolResult {
  readonly shown: readonly string[];
}

export default class DiffTool extends WnCommand<typeof DiffTool, DiffToolResult> {
  static override readonly summary = 'Show what changed in the diff tool of Git';
  static override readonly purpose = 'files';
  static override readonly description =
    'Compares the same as wn diff, and opens each changed file in the tool that Git’s diff.tool or ' +
    'merge.tool names. If one side is your file as it is, you can edit it there. wn commits nothing.';
  static override readonly args = sideArgs;
  static override readonly flags = {
    tool: Flags.string({
      char: 't',
      helpValue: 'NAME',
      description: 'Use this tool: meld, vimdiff, or one of difftool.NAME.cmd.',
    }),
    gui: Flags.boolean({ char: 'g', allowNo: true, description: 'Prefer Git’s diff.guitool.' }),
    extcmd: Flags.string({
      char: 'x',
      helpValue: 'COMMAND',
      exclusive: ['tool', 'gui'],
      description: 'Run this command with the two files.',
    }),
    'dir-diff': Flags.boolean({
      char: 'd',
      description: 'Open all changes at once, as two folders.',
    }),
    'no-prompt': Flags.boolean({
      char: 'y',
      description: 'Don’t ask before each file. Git’s difftool.prompt can say the same.',
    }),
    prompt: Flags.boolean({ hidden: true, exclusive: ['no-prompt'] }),
    'trust-exit-code': Flags.boolean({
      description: 'Stop and fail if the tool doesn’t exit with 0.',
    }),
    ...sideFlags,
  };
  static override readonly examples = ['wn difftool', 'wn difftool -d --tool meld HEAD~1 -- docs/'];
  static override readonly result = '{shown: [path]}';

  #isEqual = false;

  protected async execute(): Promise<DiffToolResult> {
    const { context, argv, flags } = this;
    const repository = await this.flushedRepository();
    const choice = { name: flags.tool, command: flags.extcmd, prefersGui: flags.gui };
    const tool = GitTool.find(context, repository.location.root, { mode: 'diff', ...choice });
    const line = { ...flags, argv, words: this.args.path ?? [] };
    const { before, after, found, selection } = await compareSides(context, repository, line);
    const changes = withFilesOfMovedFolders(before, found).filter(
      ({ diff, before, after }) =>
        isChangeSelected(selection, diff) &&
        [before, after].every((side) => side?.type !== 'folder'),
    );
    if (flags.cached) await this.notice(NO_STAGING_NOTICE);
    this.#isEqual = changes.length === 0;
    if (this.#isEqual) return { shown: [] };
    const missingIn = (state: typeof after, side: ComparedFile | null) => {
      const node = side?.file?.missing === true ? state?.view.entry(side.path)?.node : undefined;
      return (node && state?.view.blobOf(node)) || [];
    };
    const blobs = changes.flatMap((one) =>
      [missingIn(before, one.before), missingIn(after, one.after)].flat(),
    );
    if (blobs.length > 0) await fetchBlobsOrThrow(context, repository, blobs);
    const asks =
      context.interactive &&
      !flags['no-prompt'] &&
      (flags.prompt || tool.isOn('difftool.prompt', tool.isOn('mergetool.prompt', true)));
    const isWanted = async (path: string, number: number): Promise<boolean> => {
      const text = `Open ${styleFor(context).path(path)} (${number} of ${changes.length}) in ${flags.extcmd ?? tool.name}`;
      return !asks || context.prompter.confirm(context, { text, flag: '-y', isYesUsual: true });
    };
    const shown = await showInDiffTool(context, repository, tool, {
      states: [before, after],
      changes,
      asFolders: flags['dir-diff'],
      trustsExit: flags['trust-exit-code'] || tool.isOn('difftool.trustexitcode', false),
      isWanted,
    });
    return { shown };
  }

  protected render(_result: DiffToolResult, out: TextOutput): void {
    if (this.#isEqual && out.style.isPlain) out.line('No file differs.');
  }
}
