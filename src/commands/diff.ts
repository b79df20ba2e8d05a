/** Shows changes as a unified diff. */
import { countChangedLines, type ChangedLineCounts } from '../app/history/changes.js';
import { diffFiles, withFilesOfMovedFolders } from '../app/history/diffFiles.js';
import { countWithNoun } from '../app/results/counted.js';
import { fileDiffResult, type FileDiffResult } from '../app/results/fileDiff.js';
import type { Repository } from '../app/workspace/repository.js';
import {
  Args,
  EXIT,
  Flags,
  ResultWithExitCode,
  WnError,
  type Outcome,
  type TextOutput,
} from '../cli/command.js';
import { changeFlags, HistoryCommand } from '../cli/options/historyCommand.js';
import {
  isPresent,
  isSelected,
  selectPaths,
  sortHistoryWords,
  type HistoryWords,
} from '../cli/options/historyWords.js';
import { revisionArgument } from '../cli/options/revisionArgument.js';
import { renderChanges, totalsText } from '../cli/render/changes.js';
import { applyView, type ChangeView } from '../cli/render/changeView.js';
import { PatchGaps } from '../cli/render/gitPatch.js';
import { hasFlag } from '../core/text/shellWords.js';
import { currentStateOf, stateAtMoment, type Moment } from '../repo/past/api.js';
import { compareFiles, type FileComparison } from '../tree/history/compare.js';

interface DiffResult {
  readonly files: readonly FileDiffResult[];
  readonly stat?: readonly ChangedLineCounts[];
}

/** Without `from`, the last commit. Without `to`, the files on disk. */
interface Sides {
  readonly from: Moment | undefined;
  readonly to: Moment | undefined;
}

export default class Diff extends HistoryCommand<typeof Diff, DiffResult | undefined> {
  static override readonly summary = 'Show what changed';
  static override readonly description =
    'Compares your files, including new ones, with the last commit. With one revision, it compares ' +
    'them with that revision. With two, or with A..B, it compares the revisions. A...B shows what B ' +
    'has added to all that both have. The output is a unified diff. For changed front matter, it ' +
    'also lists the fields.\n\n' +
    'In a file or a pipe, the output is a patch for git apply. wn warns if it lacks something.';
  static override readonly args = {
    path: Args.string({
      multiple: true,
      description: 'Up to two revisions, then paths or patterns. Words after -- are paths.',
    }),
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
    ...changeFlags,
    reverse: Flags.boolean({ char: 'R', description: 'Swap the two sides.' }),
    'exit-code': Flags.boolean({
      description: 'Exit with 1 if something differs. With --quiet, print nothing.',
    }),
    cached: Flags.boolean({ hidden: true, aliases: ['staged'] }),
  };
  static override readonly examples = [
    'wn diff',
    'wn diff HEAD~2 --stat',
    'wn diff origin HEAD -- docs/',
    'wn diff docs/ --from "1d ago"',
    'wn diff --exit-code --quiet || wn commit -m nightly',
  ];
  static override readonly result =
    '{files: [{path, change, from?, fields: [{field, from, to}], attributes, hunks: [{oldStart, oldLines, newStart, newLines, lines}], binary?}], stat?: as in wn log}';

  /** The text needs both versions of each file, which the result lacks. */
  #shown!: { readonly changes: readonly FileComparison[]; readonly view: ChangeView };

  protected async execute(): Promise<Outcome<DiffResult | undefined>> {
    const { flags } = this;
    const view = await this.changeView(true);
    const { changes, printed } = await this.compare(await this.flushedRepository(), view);
    this.#shown = { changes: printed, view };
    const isSilent = flags['exit-code'] && this.context.quiet && !this.context.json;
    const result = isSilent
      ? undefined
      : {
          files: changes.map(({ diff }) => fileDiffResult(diff)),
          ...(view.list !== null && { stat: countChangedLines(changes) }),
        };
    if (!this.context.json) await this.printWarnings(printed, view);
    if (!flags['exit-code'] || changes.length === 0) return result;
    const message = countWithNoun(changes.length, 'file differs', 'files differ');
    return new ResultWithExitCode(result, EXIT.failed, message);
  }

  private async compare(
    repository: Repository,
    view: ChangeView,
  ): Promise<Record<'changes' | 'printed', readonly FileComparison[]>> {
    const { replica } = repository;
    const { from, to, paths, guessedPaths } = await this.sidesAndPaths(repository);
    const before = from ? await stateAtMoment(replica, from) : currentStateOf(replica);
    const after = to ? await stateAtMoment(replica, to) : null;
    const isOnASide = (path: string): boolean =>
      [before, after].some((side) => side?.view.entry(path) != null);
    const selection = selectPaths(repository, paths, isOnASide);
    const under = typeof selection === 'function' ? undefined : selection;
    if (under !== undefined) checkPaths(repository, guessedPaths, isOnASide);
    const found = await diffFiles(repository, before, after, under);
    const pick = (changes: readonly FileComparison[]): readonly FileComparison[] => {
      const wanted = changes.filter(({ diff: { path, from: former = path } }) =>
        [path, former].some((each) => isSelected(selection, each)),
      );
      return [...applyView(this.flags.reverse ? wanted.map(swapped) : wanted, view)];
    };
    // A person, and a script that reads the JSON, get one entry for a moved folder.
    const isForGit = !this.context.json && (view.list !== null || !view.isTty);
    const changes = pick(selection === under ? found : withFilesOfMovedFolders(before, found));
    return { changes, printed: isForGit ? pick(withFilesOfMovedFolders(before, found)) : changes };
  }

  private async sidesAndPaths(
    repository: Repository,
  ): Promise<Sides & Omit<HistoryWords, 'revisions'>> {
    const { context, argv, flags } = this;
    const words = this.args.path ?? [];
    if (flags.from !== undefined || flags.to !== undefined) {
      const resolve = async (text: string | undefined): Promise<Moment | undefined> =>
        text === undefined ? undefined : revisionArgument(context, repository.replica, text);
      // A path of another revision may not exist now, so nothing checks it.
      const [from, to] = [await resolve(flags.from), await resolve(flags.to)];
      return { from, to, paths: words, guessedPaths: [] };
    }
    const { revisions, paths, guessedPaths } = await sortHistoryWords(context, repository, {
      argv,
      words,
    });
    const [from, to, third] = revisions.flatMap((word) => [word.from ?? [], word.to ?? []].flat());
    if (third !== undefined) {
      throw new WnError('usage', 'wn diff compares at most two revisions', {
        hint: 'if one of the words is a path, put it after --',
      });
    }
    return { from, to, paths, guessedPaths: from === undefined ? paths : guessedPaths };
  }

  private async printWarnings(changes: readonly FileComparison[], view: ChangeView): Promise<void> {
    if (this.flags.cached)
      await this.notice('wn has no staging area: a commit takes all changes, so these are all');
    const gaps = new PatchGaps(view);
    for (const change of changes) gaps.note(change);
    await this.notices(gaps.warnings());
    // Scripts rely on the exit code 0, and `notice` would be silent here.
    if (hasFlag(this.argv, '--quiet') && !this.flags['exit-code'] && changes.length > 0) {
      await this.context.stderr.write(
        'unlike in Git, this exits with 0; for Git’s answer: wn diff --quiet --exit-code\n',
      );
    }
  }

  protected render(_result: DiffResult, out: TextOutput): void {
    const { changes, view } = this.#shown;
    const stat = view.list === null ? [] : countChangedLines(changes);
    renderChanges({ stat, changes: [] }, view, out);
    if (view.list === 'stat' && stat.length > 0) out.line(totalsText(stat));
    renderChanges({ stat: [], changes }, view, out);
  }
}

/** Without this check, a mistyped revision would count as a path in which nothing has changed. */
function checkPaths(
  repository: Repository,
  words: readonly string[],
  isOnASide: (path: string) => boolean,
): void {
  const unknown = words.find((word) => {
    const [path = ''] = selectPaths(repository, [word]) as readonly string[];
    return !isPresent(repository, path) && !isOnASide(path);
  });
  if (unknown === undefined) return;
  throw new WnError('not_found', `nothing is at ${unknown}, and it is no revision`, {
    hint: 'wn status and wn list show the files, wn log the commits, and wn tag the tags',
  });
}

function swapped({ before, after }: FileComparison): FileComparison {
  return { diff: compareFiles(after, before)!, before: after, after: before };
}
