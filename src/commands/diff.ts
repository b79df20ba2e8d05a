/** Shows changes as a unified diff. */
import { countChangedLines, type ChangedLineCounts } from '../app/history/changes.js';
import { withFilesOfMovedFolders } from '../app/history/diffFiles.js';
import { conflictMarks } from '../app/conflicts/conflictMarks.js';
import { openConflictsText } from '../app/results/openConflicts.js';
import { countWithNoun } from '../app/results/counted.js';
import { fileDiffResult, type FileDiffResult } from '../app/results/fileDiff.js';
import type { Repository } from '../app/workspace/repository.js';
import { Flags, type TextOutput } from '../cli/command.js';
import { compareSides, NO_STAGING_NOTICE, sideArgs, sideFlags } from '../cli/options/diffSides.js';
import { changeFlags, HistoryCommand } from '../cli/options/historyCommand.js';
import { isChangeSelected, isSelected } from '../cli/options/historyWords.js';
import { renderChanges, totalsText } from '../cli/render/changes.js';
import { applyView, type ChangeView } from '../cli/render/changeView.js';
import { PatchGaps } from '../cli/render/gitPatch.js';
import { compareFiles, type FileComparison } from '../tree/history/compare.js';
import { ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';
import { EXIT } from '../core/errors.js';

interface DiffResult {
  readonly files: readonly FileDiffResult[];
  readonly stat?: readonly ChangedLineCounts[];
}

interface Comparison {
  readonly changes: readonly FileComparison[];
  readonly printed: readonly FileComparison[];
  readonly unmerged: readonly string[];
}

export default class Diff extends HistoryCommand<typeof Diff, DiffResult | undefined> {
  static override readonly summary = 'Show what changed';
  static override readonly description =
    'Compares your files, including new ones, with the last commit. With one revision, it compares ' +
    'them with that revision. With two, or with A..B, it compares the revisions. A...B shows what B ' +
    'has added to all that both have. The output is a unified diff. For changed front matter, it ' +
    'also lists the fields.\n\n' +
    'In a file or a pipe, the output is a patch for git apply. wn warns if it lacks something.';
  static override readonly args = sideArgs;
  static override readonly flags = {
    ...sideFlags,
    ...changeFlags,
    reverse: Flags.boolean({ char: 'R', description: 'Swap the two sides.' }),
    'exit-code': Flags.boolean({
      description: 'Exit with 1 if something differs. --quiet does that too, and prints nothing.',
    }),
  };
  static override readonly examples = [
    'wn diff',
    'wn diff HEAD~2 --stat',
    'wn diff origin HEAD -- docs/',
    'wn diff docs/ --from "1d ago"',
    'wn diff --quiet || wn commit -m nightly',
  ];
  static override readonly result =
    '{files: [{path, change, from?, fields: [{field, from, to}], attributes, hunks: [{oldStart, oldLines, newStart, newLines, lines}], binary?}], stat?: as in wn log}';

  /** The text needs both versions of each file, which the result lacks. */
  #shown!: { readonly view: ChangeView } & Comparison;

  protected async execute(): Promise<Outcome<DiffResult | undefined>> {
    const { flags } = this;
    const view = await this.changeView(true);
    const { changes, printed, unmerged } = await this.compare(await this.flushedRepository(), view);
    this.#shown = { changes, printed, unmerged, view };
    const isSilent = flags.quiet && !this.context.json;
    const result = isSilent
      ? undefined
      : {
          files: changes.map(({ diff }) => fileDiffResult(diff)),
          ...(view.list !== null && { stat: countChangedLines(changes) }),
        };
    if (!this.context.json) await this.printWarnings(printed, view);
    const count = changes.length || unmerged.length;
    if (!(flags['exit-code'] || flags.quiet) || count === 0) return result;
    const message = countWithNoun(count, 'file differs', 'files differ');
    return new ResultWithExitCode(result, EXIT.failed, message);
  }

  private async compare(repository: Repository, view: ChangeView): Promise<Comparison> {
    const line = { ...this.flags, argv: this.argv, words: this.args.path ?? [] };
    const { before, after, found, selection } = await compareSides(this.context, repository, line);
    const pick = (changes: readonly FileComparison[]): readonly FileComparison[] => {
      const wanted = changes.filter(({ diff }) => isChangeSelected(selection, diff));
      return [...applyView(this.flags.reverse ? wanted.map(swapped) : wanted, view)];
    };
    // A person, and a script that reads the JSON, get one entry for a moved folder.
    const isForGit = !this.context.json && (view.list !== null || !view.isTty);
    const changes = pick(
      typeof selection === 'function' ? withFilesOfMovedFolders(before, found) : found,
    );
    const printed = isForGit ? pick(withFilesOfMovedFolders(before, found)) : changes;
    const wantsUnmerged = after === null && this.flags['diff-filter']?.includes('U') === true;
    const conflicted = wantsUnmerged
      ? [...(await conflictMarks(repository, undefined)).keys()]
      : [];
    const unmerged = conflicted.filter((path) => isSelected(selection, path));
    if (view.list !== 'name-only' && unmerged.length > 0)
      await this.notice(openConflictsText(repository, unmerged));
    return { changes, printed, unmerged };
  }

  private async printWarnings(changes: readonly FileComparison[], view: ChangeView): Promise<void> {
    if (this.flags.cached) await this.notice(NO_STAGING_NOTICE);
    const gaps = new PatchGaps(view);
    for (const change of changes) gaps.note(change);
    await this.notices(gaps.warnings());
  }

  protected render(_result: DiffResult, out: TextOutput): void {
    const { printed: changes, unmerged, view } = this.#shown;
    const listed = new Set(changes.map(({ diff }) => diff.path));
    const named = view.list === 'name-only' ? unmerged : [];
    for (const path of named.filter((each) => !listed.has(each))) {
      if (view.endsWithNull) out.raw(`${path}\0`);
      else out.line(path);
    }
    const stat = view.list === null ? [] : countChangedLines(changes);
    renderChanges({ stat, changes: [] }, view, out);
    if (view.list === 'stat' && stat.length > 0) out.line(totalsText(stat));
    renderChanges({ stat: [], changes }, view, out);
  }
}

function swapped({ before, after }: FileComparison): FileComparison {
  return { diff: compareFiles(after, before)!, before: after, after: before };
}
