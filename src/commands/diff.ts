/** Shows changes as a unified diff. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { fileDiffResult, type FileDiffResult } from '../app/results/fileDiff.js';
import type { Repository } from '../app/workspace/repository.js';
import { schemaOrEmpty } from '../app/results/worknode.js';
import {
  currentStateOf,
  possiblyDifferingNodes,
  stateAtMoment,
  type StateAtMoment,
} from '../repo/past/api.js';
import type { Replica } from '../repo/replica.js';
import { compareViews, compareViewWithDisk } from '../tree/history/changes.js';
import type { FileDiff } from '../tree/history/compare.js';
import { renderFileDiff } from '../cli/render/fileDiff.js';
import { revisionArgument } from '../cli/options/revisionArgument.js';

interface DiffResult {
  readonly files: readonly FileDiffResult[];
}

export default class Diff extends WnCommand<typeof Diff, DiffResult> {
  static override readonly summary = 'Show what changed';
  static override readonly purpose = 'files';
  static override readonly description =
    'Compares your files, including new ones, with the last commit. With --from, it compares them ' +
    'with that revision. With --from and --to, it compares two revisions. The output is a unified ' +
    'diff. For changed front matter, it also lists the fields.';
  static override readonly args = {
    path: Args.string({ multiple: true, description: 'Only this path and everything below it.' }),
  };
  static override readonly flags = {
    from: Flags.string({
      helpValue: 'REV',
      description: 'The older revision. Default: the last commit.',
    }),
    to: Flags.string({
      helpValue: 'REV',
      description: 'The newer revision. Default: your files as they are.',
    }),
  };
  static override readonly examples = [
    'wn diff',
    'wn diff docs/ --from "1d ago"',
    'wn diff --from @~1 --to @',
  ];
  static override readonly result =
    '{files: [{path, change, from?, fields: [{field, from, to}], attributes, hunks: [{oldStart, oldLines, newStart, newLines, lines}], binary?}]}';
  static override readonly paged = true;

  protected async execute(): Promise<DiffResult> {
    const repository = await this.flushedRepository();
    const paths = this.args.path ?? [];
    // A path of another revision may not exist now, so this doesn't check it.
    const isPast = this.flags.from !== undefined || this.flags.to !== undefined;
    const under = isPast ? repository.under(paths) : repository.existing(paths);
    const files = await this.compare(repository, under);
    return { files: files.map(fileDiffResult) };
  }

  private async compare(
    repository: Repository,
    under: readonly string[] | undefined,
  ): Promise<readonly FileDiff[]> {
    const { replica, work } = repository;
    const { from, to } = this.flags;
    const [before, after] = [await this.viewAt(replica, from), await this.viewAt(replica, to)];
    const { progress } = replica;
    const touched = await progress.interruptible(() =>
      possiblyDifferingNodes(replica, before, after, under),
    );
    if (to !== undefined)
      return progress.interruptible(() => compareViews(before, after, touched, under));
    return compareViewWithDisk(work, schemaOrEmpty(work), before, touched, under);
  }

  private async viewAt(replica: Replica, rev: string | undefined): Promise<StateAtMoment> {
    if (rev === undefined) return currentStateOf(replica);
    return stateAtMoment(replica, await revisionArgument(this.context, replica, rev));
  }

  protected render({ files }: DiffResult, out: TextOutput): void {
    for (const file of files) renderFileDiff(file, out);
  }
}
