/** Shows conflicts with both sides, and resolves them. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import {
  answerConflicts,
  pageOfConflicts,
  type ConflictPage,
} from '../app/conflicts/conflictList.js';
import type { ConflictRequest, ResolvedResult } from '../app/conflicts/conflictSource.js';
import { afterDisputes } from '../app/conflicts/raceSource.js';
import { chooseForStaleSaves } from '../app/conflicts/saveSources.js';
import { resolveWithTool } from '../app/git/resolveWithTool.js';
import { commitResult, partlyIfSkipped, skippedPathsMessage } from '../app/results/committed.js';
import { countWithNoun } from '../app/results/counted.js';
import { committerOf } from '../app/strong/commitLevel.js';
import { NOTHING_COMMITTED } from '../app/strong/strongCommit.js';
import { STALE_SAVE_ANSWERS } from '../app/trouble/answerSaves.js';
import { refreshConflictsFile } from '../app/trouble/conflictsFile.js';
import { strongCommitFlags } from '../cli/options/groupFlags.js';
import { styleFor } from '../cli/output.js';
import { renderConflictList, renderResolved } from '../cli/render/conflictList.js';
import { pageFlags, pageOptions } from '../cli/render/pages.js';
import { countConflicts } from '../tree/conflicts/conflicts.js';
import { listDisputes } from '../tree/conflicts/disputes.js';
import { partlyIf, ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';
import { EXIT, WnError } from '../core/errors.js';
import { askingAboutSecrets } from '../app/workspace/secretQuestions.js';

type ConflictsResult = ConflictPage | ResolvedResult;

const NOT_WITH_TOOL = ['resolve', 'field', 'line', 'late'];

export default class Conflicts extends WnCommand<typeof Conflicts, ConflictsResult> {
  static override readonly summary = 'Show and resolve conflicts';
  static override readonly purpose = 'files';
  static override readonly description =
    'wn merges the changes of all devices. If two devices changed the same place, the file shows ' +
    'one version, and this command lists the other. Nothing is lost. Conflicts can concern text, ' +
    'fields, whole files, deletes, names and moves.\n\n' +
    'To resolve a conflict, edit that place and commit, or use --resolve. Use mine or ours to keep ' +
    'what this device wrote, theirs to keep the other version, and both to keep the two versions ' +
    'of a text, or of a whole file as two files, unless that file has had a strong commit or a claim. join makes one file of two new texts with one name. kept chooses the version in the file, ' +
    'and lost the other one. If this device wrote both versions, in two copies, mine is this copy’s. ' +
    'At a terminal, you can also name a version as the list does: by its text, by its author, or as first or other. ' +
    'Any other value replaces the versions, and keeps the space around them; for a name conflict, it is the new name. ' +
    'At a terminal, wn asks before it writes such a value. For a ' +
    'field, ours and both are values, too, and so are kept and lost if one of the versions or ' +
    'wn.yaml has that value. With --literal, every word is a value. The conflict is then gone on every device.\n\n' +
    'While a file of code or settings has a conflict, it is the one author’s whole version that ' +
    'lacks the fewest changed lines. The other changes are listed as waiting, and go into the file when you have resolved its last conflict with --resolve. ' +
    'If you edit the conflict instead, they stay listed: lost takes them, and kept drops them. ' +
    'mine and theirs are refused while a change by somebody else is among them.\n\n' +
    'A file that the group has ever decided also shows one author’s whole version. Your choices stay in this ' +
    'copy until its last place is resolved. One commit then writes them, and all changes that wait.\n\n' +
    'With --mergetool, each file with conflicts opens in the tool that Git’s merge.tool names, and ' +
    'wn commits what you save. LOCAL is mine, and REMOTE is theirs. If the tool fails, saves ' +
    'nothing or leaves conflict markers, the file stays as it is.\n\n' +
    'If you typed on at the place while wn commits by itself, you may not have seen the other ' +
    'version. This command then lists it as typed over, until you dismiss it in WN-CONFLICTS.md, or with --resolve kept.\n\n' +
    'If your editor may have saved an old version over received changes, this command lists the ' +
    'stale save until you answer with --stale-save. restore restores the lines, keep or undo keeps ' +
    'the save, and dismiss leaves the file as it is now. If a committed save has dropped lines, their author sees it, too, ' +
    'and either of you can answer. For one file, --resolve works as well.\n\n' +
    'If your strong commit has lost a race, the disputed places are listed, too, but only in this copy. ' +
    'Resolve each with --resolve, with --mergetool, or by editing it after wn has shown it. That commits nothing, ' +
    'so run the strong commit again. With --strong, the last choice does that, with all its files, its message and its conditions. Code and settings stay as you wrote them ' +
    'until the last place is resolved. Other conflicts at PATH stay for a second --resolve.\n\n' +
    'For deletes, names and moves, mine keeps the present state. The same is true if this device ' +
    'wrote neither version. If a strong commit decided the value, add --strong.\n\n' +
    'Late work is a commit under a claim that the next holder began without. The file shows it, ' +
    'and this command lists it with the commands that keep it or undo it. For the next holder, ' +
    'mine undoes it. For everybody else, theirs does.';
  static override readonly args = {
    path: Args.string({ description: 'Only this path and everything below it.' }),
  };
  static override readonly flags = {
    resolve: Flags.string({
      helpValue: 'mine|theirs|kept|lost|both|join|VALUE',
      description: 'Resolve the conflicts at PATH.',
    }),
    literal: Flags.boolean({
      dependsOn: ['resolve'],
      description: 'Take the word after --resolve as a value, and don’t ask.',
    }),
    force: Flags.boolean({
      description: 'Write the value of --resolve even if it looks like a secret.',
    }),
    mergetool: Flags.boolean({
      exclusive: NOT_WITH_TOOL,
      description: 'Resolve the conflicts in the merge tool that you have set up for Git.',
    }),
    tool: Flags.string({
      exclusive: NOT_WITH_TOOL,
      helpValue: 'NAME',
      description: 'Like --mergetool, with this tool: meld, vimdiff, or one of mergetool.NAME.cmd.',
    }),
    field: Flags.string({ helpValue: 'NAME', description: 'Only conflicts of this field.' }),
    line: Flags.integer({
      min: 1,
      helpValue: 'N',
      description: 'Only the conflicts at this line of a text.',
    }),
    late: Flags.boolean({ description: 'Only late work under a claim.' }),
    'stale-save': Flags.string({
      options: [...STALE_SAVE_ANSWERS, 'undo'],
      exclusive: [...NOT_WITH_TOOL, 'mergetool', 'tool', 'strong', 'token'],
      description: 'Answer for the stale saves at PATH.',
    }),
    ...strongCommitFlags,
    ...pageFlags(),
  };
  static override readonly unlocksKeyFirst = false;
  static override readonly examples = [
    'wn conflicts',
    'wn conflicts notes.md --resolve mine',
    'wn conflicts tasks/7.md --resolve theirs --field status',
    'wn conflicts notes.md --resolve notes-lap.md',
    'wn conflicts nginx.conf --tool meld',
  ];
  static override readonly result =
    '{items: [{id, path, field, kind, kept, mine, theirs, lost: [{value, by, byName, hlc, time, commit, copy?, alsoBy?}], place?: {line, before, after, keptBy, lead?, tail?, keptWaits?}, reason?, waiting?: [{line, shown, value, by, byName, hlc, time, commit, copy?, alsoBy?}], isWaiting?, canJoin?, isUncommitted?, isDecided?, needsStrong?, hint?, late?: {claim, token, next, commits}}], total, next, typedOver?: [like items], staleSaves?: [{path, kind, added, removed, hint?, savedBy?}], held?: {path, reason, why}}; with --resolve or --stale-save {commit, hlc, ops, level, resolved, remaining, wrote?, waitsForChoices?: [path], toCommit?: [path], commitWith?: [command], …} as in wn commit; with a merge tool also unresolved?: [{path, why}]';
  static override readonly paged = true;

  protected async execute(): Promise<Outcome<ConflictsResult>> {
    const repository = await this.repository();
    const { context, args, flags } = this;
    const path = args.path === undefined ? '' : repository.path(args.path);
    const request = { context, repository, path, flags };
    if (flags.resolve !== undefined) return this.resolve(request, flags.resolve);
    if (flags.mergetool || flags.tool !== undefined) return this.openTool(request);
    const word = flags['stale-save'] === 'undo' ? 'keep' : flags['stale-save'];
    const forSaves = STALE_SAVE_ANSWERS.find((each) => each === word);
    if (forSaves !== undefined) this.requirePath('--stale-save');
    const answered = forSaves && (await chooseForStaleSaves(request, forSaves));
    await refreshConflictsFile(repository);
    if (answered !== undefined) return partlyIfSkipped(answered);
    const paging = pageOptions(flags, context);
    return pageOfConflicts(request, paging, styleFor(context).isPlain && !context.json);
  }

  private requirePath(flag: string): void {
    if (this.args.path !== undefined) return;
    throw new WnError('usage', `${flag} needs a path`, {
      safe: 'nothing was changed',
      hint: 'for everything here, write .',
    });
  }

  private async resolve(request: ConflictRequest, word: string): Promise<Outcome<ResolvedResult>> {
    this.requirePath('--resolve');
    const { result, where } = await askingAboutSecrets(
      this.context,
      this.flags.force,
      (takesSecrets) => answerConflicts(request, word, takesSecrets),
    );
    await refreshConflictsFile(request.repository);
    if (where !== null && !this.context.json) await this.notice(`wrote "${word}" ${where}`);
    const isWhole = skippedPathsMessage(result.refused, result.unwritten ?? []) === null;
    return isWhole ? result : new ResultWithExitCode(result, EXIT.partly);
  }

  private async openTool(request: ConflictRequest): Promise<Outcome<ResolvedResult>> {
    const { context, repository, path, flags } = request;
    const committer = committerOf(context, repository, { ...flags, isAnswer: true });
    const options = { path, toolName: this.flags.tool };
    const outcome = await resolveWithTool(context, repository, committer, options);
    const { committed, resolved, unresolved, decided } = outcome;
    await refreshConflictsFile(repository);

    const result = {
      ...commitResult(committed ?? NOTHING_COMMITTED),
      resolved,
      remaining: countConflicts(repository.replica) + (await listDisputes(repository.own)).length,
      ...(decided.length > 0 && { ...(await afterDisputes(request, decided)), resolved }),
      ...(unresolved.length > 0 && { unresolved }),
    };
    if (unresolved.length === 0) return partlyIfSkipped(result);
    const message = `the conflicts of ${countWithNoun(unresolved.length, 'file')} stay`;
    return resolved === 0
      ? new ResultWithExitCode(result, EXIT.failed, message, 'failed')
      : partlyIf(result, message);
  }

  protected render(result: ConflictsResult, out: TextOutput): void {
    if ('resolved' in result) renderResolved(result, out);
    else renderConflictList(result, out);
  }
}
