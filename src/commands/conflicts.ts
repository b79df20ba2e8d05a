/** Shows conflicts with both sides, and resolves them. */
import { isDeepStrictEqual } from 'node:util';
import {
  Args,
  EXIT,
  Flags,
  partlyIf,
  ResultWithExitCode,
  WnCommand,
  WnError,
  type Outcome,
  type TextOutput,
} from '../cli/command.js';
import { nonEmpty } from '../core/collections.js';
import { deviceNameOrShortKey } from '../app/results/authorship.js';
import {
  commitResult,
  notUndonePartResult,
  partlyIfSkipped,
  skippedPathsMessage,
  type CommitCommandResult,
  type NotUndonePartResult,
} from '../app/results/committed.js';
import {
  withMemberNames,
  conflictFieldName,
  conflictResult,
  type ConflictResult,
  type LosingValue,
  type TextConflictLocation,
  type WaitingChangeResult,
} from '../app/results/conflict.js';
import type { LateWorkResult } from '../app/results/lateWork.js';
import { staleSaveResult, type StaleSaveResult } from '../app/results/staleSave.js';
import { countWithNoun } from '../app/results/counted.js';
import { compareKeys, isSortKey, pageOf, type Page, type SortKey } from '../app/results/paging.js';
import type { Repository } from '../app/workspace/repository.js';
import { resolveWithTool } from '../app/git/resolveWithTool.js';
import { committerOf } from '../app/strong/commitLevel.js';
import { answerStaleSaves, STALE_SAVE_ANSWERS } from '../app/trouble/answerSaves.js';
import { readTypedOverConflicts, refreshConflictsFile } from '../app/trouble/conflictsFile.js';
import { choiceAtTerminal, placeOfValue } from '../app/trouble/typedAnswer.js';
import { countConflicts, listConflicts, type Conflict } from '../tree/conflicts/conflicts.js';
import {
  conflictsForChoice,
  parseChoice,
  resolveConflicts,
  type ConflictChoice,
  type ResolveRequest,
} from '../tree/conflicts/resolve.js';
import { matchesPathFilter, type SkippedPath } from '../tree/paths/names.js';
import { CONFLICTS_FILE } from '../tree/scan/ignore.js';
import { listStaleSaves } from '../tree/text/staleSaveNotes.js';
import { strongCommitFlags } from '../cli/options/groupFlags.js';
import { renderCommitted, renderNotUndone } from '../cli/render/committed.js';
import { renderConflictChoices, renderConflictVersions } from '../cli/render/conflictScreen.js';
import { pageFlags, renderNextPageHint } from '../cli/render/pages.js';
import { renderStaleSaveList } from '../cli/render/staleSaves.js';
import { wn, workspacePath, type CommandFlags } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { NOTHING_COMMITTED } from '../app/strong/strongCommit.js';
import { sameCommit } from '../app/strong/lostRaces.js';
import {
  choiceForDisputes,
  disputeResults,
  keepLostSaves,
  noteShownDisputes,
  resolveDisputes,
} from '../app/strong/resolveRaces.js';
import { FILE_MESSAGES } from '../tree/history/fileMessages.js';
import { listDisputes, type RaceDispute } from '../tree/conflicts/disputes.js';
import { styleFor } from '../cli/output.js';

interface ResolvedResult extends CommitCommandResult {
  readonly resolved: number;
  readonly remaining: number;
  /** After a lost race, where nothing is committed: the files that are ready for the strong commit. */
  readonly toCommit?: readonly string[];
  /** The typed value that has replaced the versions. */
  readonly wrote?: string;
  /** Parts of late work that were changed again since, and stay. */
  readonly notUndone?: readonly NotUndonePartResult[];
  /** The files that a merge tool didn't resolve, each with the reason. */
  readonly unresolved?: readonly SkippedPath[];
}

interface ConflictList extends Page<ConflictResult> {
  /** Conflicts that an automatic commit has closed. Only on the last page, and absent if empty. */
  readonly typedOver?: readonly ConflictResult[];
  /** Saves that lacked received changes. Only on the last page, and absent if empty. */
  readonly staleSaves?: readonly StaleSaveResult[];
}

type ConflictsResult = ConflictList | ResolvedResult;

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
    'of a text, or of a whole file as two files. kept chooses the version in the file, ' +
    'and lost the other one. ' +
    'At a terminal, you can also name a version as the list does: by its text, by its author, or as first or other. ' +
    'Any other value replaces the versions, and keeps the space around them; for a name conflict, it is the new name. ' +
    'At a terminal, wn asks before it writes such a value. For a ' +
    'field, ours and both are values, too, and so are kept and lost if one of the versions or ' +
    'wn.yaml has that value. With --literal, every word is a value. The conflict is then gone on every device.\n\n' +
    'While a file of code or settings has a conflict, it is the one author’s whole version that ' +
    'lacks the fewest changed lines. The other changes are listed as waiting, and go into the file when --resolve decides its last conflict. ' +
    'If you edit the conflict instead, they stay listed: lost takes them, and kept drops them. ' +
    'mine takes only those of this device, and theirs only the others.\n\n' +
    'With --mergetool, each file with conflicts opens in the tool that Git’s merge.tool names, and ' +
    'wn commits what you save. LOCAL is mine, and REMOTE is theirs. If the tool fails, saves ' +
    'nothing or leaves conflict markers, the file stays as it is.\n\n' +
    'If you typed on at the place while wn commits by itself, you may not have seen the other ' +
    'version. This command then lists it as typed over, until you dismiss it in WN-CONFLICTS.md.\n\n' +
    'If your editor may have saved an old version over received changes, this command lists the ' +
    'stale save until you answer with --stale-save. restore brings those changes back, undo keeps ' +
    'the file as you saved it, and dismiss leaves it as it is now.\n\n' +
    'If your strong commit has lost a race, the disputed places are listed, too, but only in this copy. ' +
    'Decide each with --resolve, with --mergetool, or by editing it after wn has shown it. That commits nothing, ' +
    'so run the strong commit again, or add --strong here. Code and settings stay as you wrote them ' +
    'until the last place is decided. Other conflicts at PATH stay for a second --resolve.\n\n' +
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
      helpValue: 'mine|theirs|kept|lost|both|VALUE',
      description: 'Resolve the conflicts at PATH.',
    }),
    literal: Flags.boolean({
      dependsOn: ['resolve'],
      description: 'Take the word after --resolve as a value, and don’t ask.',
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
      options: STALE_SAVE_ANSWERS,
      exclusive: [...NOT_WITH_TOOL, 'mergetool', 'tool', 'strong', 'token'],
      description: 'Answer for the stale saves at PATH.',
    }),
    ...strongCommitFlags,
    ...pageFlags,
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
    '{items: [{id, path, field, kind, kept, mine, theirs, lost: [{value, by, byName, hlc, time, commit}], reason?, waiting?: [{line, shown, value, by, byName, hlc, time, commit}], isWaiting?, isUncommitted?, hint?, late?: {claim, token, next, commits}}], total, next, typedOver?: [like items], staleSaves?: [{path, kind, added, removed, hint?}]}; with --resolve or --stale-save {commit, hlc, ops, level, resolved, remaining, wrote?, toCommit?: [path]}; with a merge tool also unresolved?: [{path, why}]';
  static override readonly paged = true;

  protected async execute(): Promise<Outcome<ConflictsResult>> {
    const repository = await this.repository();
    if (this.flags.resolve !== undefined) return this.resolve(repository, this.flags.resolve);
    if (this.flags.mergetool || this.flags.tool !== undefined) return this.openTool(repository);
    if (this.flags['stale-save'] !== undefined) return this.answerSaves(repository);
    const { replica } = repository;
    const under = this.args.path === undefined ? undefined : [repository.path(this.args.path)];
    await refreshConflictsFile(repository);
    const disputes = await disputeResults(repository, await this.meantDisputes(repository, under));
    const shared = listConflicts(replica, under)
      .filter((conflict) => this.isMeant(conflict))
      .map((conflict) => conflictResult(replica, conflict));
    const found = pageOf(
      [...shared, ...disputes.keys()],
      keyOf,
      compareKeys,
      isSortKey,
      this.flags,
    );
    await noteShownDisputes(
      repository,
      found.items.flatMap((item) => disputes.get(item) ?? []),
    );
    const isPlain = styleFor(this.context).isPlain && !this.context.json;
    const shown = (item: ConflictResult): ConflictResult =>
      isPlain ? withMemberNames(replica, item) : item;
    const page = { ...found, items: found.items.map(shown) };
    const { field, line, late } = this.flags;
    if (page.next !== null || late || field !== undefined || line !== undefined) return page;
    const typedOver = (await readTypedOverConflicts(replica.ports.storage)).filter(({ path }) =>
      matchesPathFilter(path, under),
    );
    const staleSaves = listStaleSaves(replica)
      .filter(({ path }) => matchesPathFilter(path, under))
      .map(staleSaveResult);
    return { ...page, ...nonEmpty({ typedOver: typedOver.map(shown), staleSaves }) };
  }

  private requiredPath(repository: Repository, flag: string): string {
    if (this.args.path !== undefined) return repository.path(this.args.path);
    throw new WnError('usage', `${flag} needs a path`, {
      safe: 'nothing was changed',
      hint: 'for everything here, write .',
    });
  }

  private async answerSaves(repository: Repository): Promise<Outcome<ResolvedResult>> {
    const path = this.requiredPath(repository, '--stale-save');
    const answer =
      STALE_SAVE_ANSWERS.find((each) => each === this.flags['stale-save']) ?? 'dismiss';
    const { answered, committed } = await answerStaleSaves(repository, path, answer);
    await refreshConflictsFile(repository);
    return partlyIfSkipped({
      ...commitResult(committed ?? NOTHING_COMMITTED),
      resolved: answered,
      remaining: listStaleSaves(repository.replica).length,
    });
  }

  private isMeant(conflict: Conflict): boolean {
    const { field, line, late } = this.flags;
    if (late && conflict.kind !== 'late') return false;
    if (field !== undefined && conflictFieldName(conflict) !== field) return false;
    return line === undefined || (conflict.kind === 'text' && conflict.place.line === line);
  }

  private async meantDisputes(
    { own }: Repository,
    under: readonly string[] | undefined,
  ): Promise<readonly RaceDispute[]> {
    const { field, line, late } = this.flags;
    return (late ? [] : await listDisputes(own, under))
      .filter(
        (each) => field === undefined || field === (each.kind === 'field' ? each.name : each.kind),
      )
      .filter((each) => line === undefined || (each.kind === 'text' && each.line === line));
  }

  /** Null if nothing at the path has lost a race. Otherwise its other conflicts stay. */
  private async resolveLostRace(
    repository: Repository,
    path: string,
    answer: string,
  ): Promise<Outcome<ResolvedResult> | null> {
    const { context, flags } = this;
    const message = FILE_MESSAGES.resolve(path, 'mine');
    const disputes = await this.meantDisputes(repository, [path]);
    if (disputes.length > 0) {
      const choice = await choiceForDisputes(context, disputes, answer, flags.literal);
      await resolveDisputes(context, repository, disputes, choice);
      return {
        ...(await this.afterDisputes(repository, disputes)),
        ...(choice.take === 'value' && { wrote: answer }),
      };
    }
    const isWhole = (flags.field ?? flags.line) === undefined && !flags.late && !flags.literal;
    if (!flags.strong || answer !== 'mine' || !isWhole) return null;
    const kept = await keepLostSaves(
      repository,
      path,
      committerOf(context, repository, flags),
      message,
    );
    await refreshConflictsFile(repository);
    return (
      kept &&
      partlyIfSkipped({
        ...commitResult(kept),
        resolved: 1,
        remaining: countConflicts(repository.replica),
      })
    );
  }

  /** With `--strong`, commits the files whose last place is decided. */
  private async afterDisputes(
    repository: Repository,
    decided: readonly RaceDispute[],
  ): Promise<ResolvedResult> {
    const [left, state] = [await listDisputes(repository.own), await repository.own.treeState()];
    const paths = new Set(decided.map(({ node, path }) => state.pathOf(node) ?? path));
    for (const { path } of left) paths.delete(path);
    const { changes = [] } = paths.size > 0 ? await repository.own.status([...paths]) : {};
    const under = changes.map(({ path }) => path);
    const committed =
      this.flags.strong && under.length > 0
        ? await committerOf(this.context, repository, this.flags).commit({ message: null, under })
        : null;
    return {
      ...commitResult(committed ?? NOTHING_COMMITTED),
      resolved: decided.length,
      remaining: left.length + countConflicts(repository.replica),
      ...(committed === null && { toCommit: under }),
    };
  }

  private async resolve(repository: Repository, answer: string): Promise<Outcome<ResolvedResult>> {
    const path = this.requiredPath(repository, '--resolve');
    const ofRace = await this.resolveLostRace(repository, path, answer);
    if (ofRace !== null) return ofRace;
    const matches = (conflict: Conflict): boolean => this.isMeant(conflict);
    const conflicts = listConflicts(repository.replica, [path]).filter(matches);
    const { context, flags } = this;
    const typed: ConflictChoice = flags.literal
      ? { take: 'value', text: answer }
      : parseChoice(answer, conflicts, repository.work.schema());
    const choice =
      typed.take === 'value' && context.interactive && !flags.literal
        ? await choiceAtTerminal(context, repository, { path, conflicts }, typed)
        : typed;
    const request: ResolveRequest = { path, matches, choice };
    const committer = committerOf(context, repository, flags);
    const { strong, token, timeout } = flags;
    const ordinary = strong ? committerOf(context, repository, { token, timeout }) : committer;
    const resolved = await resolveConflicts(repository.work, request, committer, ordinary);
    await refreshConflictsFile(repository);

    const [replaced] = choice.take === 'value' ? conflictsForChoice(choice, conflicts) : [];
    const where = replaced === undefined ? null : placeOfValue(repository, replaced);
    if (where !== null && !context.json) await this.notice(`wrote "${answer}" ${where}`);
    const notUndone = resolved.notUndone.map(notUndonePartResult);
    const result = {
      ...commitResult(resolved),
      resolved: resolved.resolved,
      remaining: resolved.remaining,
      ...(choice.take === 'value' && { wrote: answer }),
      ...(notUndone.length > 0 && { notUndone }),
    };
    const isWhole = skippedPathsMessage(result.refused, result.unwritten ?? []) === null;
    return isWhole ? result : new ResultWithExitCode(result, EXIT.partly);
  }

  private async openTool(repository: Repository): Promise<Outcome<ResolvedResult>> {
    const { context, args, flags } = this;
    const path = args.path === undefined ? '' : repository.path(args.path);
    const committer = committerOf(context, repository, flags);
    const { committed, resolved, unresolved, decided } = await resolveWithTool(
      context,
      repository,
      committer,
      { path, toolName: flags.tool },
    );
    await refreshConflictsFile(repository);

    const result = {
      ...commitResult(committed ?? NOTHING_COMMITTED),
      resolved,
      remaining: countConflicts(repository.replica) + (await listDisputes(repository.own)).length,
      ...(decided.length > 0 && { ...(await this.afterDisputes(repository, decided)), resolved }),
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
    else renderList(result, out);
  }
}

function keyOf({ path, kind, field, place, late }: ConflictResult): SortKey {
  const number =
    place?.line.toString().padStart(10, '0') ?? late?.token.toString().padStart(16, '0');
  return [path, kind, field ?? number ?? ''];
}

function renderResolved(result: ResolvedResult, out: TextOutput): void {
  const { toCommit } = result;
  if (toCommit === undefined && (result.resolved > 0 || result.unresolved === undefined))
    renderCommitted(result, out);
  for (const { path, why } of result.unresolved ?? [])
    out.line`${out.style.yellow('!')} ${path}: ${why}`;
  renderNotUndone(result.notUndone ?? [], out);
  out.line`${result.resolved} resolved, ${result.remaining} left`;
  if (toCommit?.length)
    out.nextStep('To commit your choice', sameCommit({ message: null, under: toCommit }));
  if (!out.style.isPlain) return;
  if (result.remaining > 0) out.nextStep('To see what is left', wn('conflicts'));
  else if (toCommit === undefined) out.nextStep('To send your choice', wn('sync'));
}

type InText = ConflictResult & { readonly place: TextConflictLocation };

function isInText(conflict: ConflictResult): conflict is InText {
  return conflict.place !== undefined;
}

function renderList(
  { items, total, next, typedOver = [], staleSaves = [] }: ConflictList,
  out: TextOutput,
): void {
  const { style } = out;
  if (style.isPlain && items.length > 0)
    out.line`${countWithNoun(total, 'conflict')}. wn keeps both sides until you choose.`;
  for (const [at, item] of items.entries()) {
    if (style.isPlain) out.line();
    if (style.isPlain && item.late === undefined) {
      renderConflictVersions(item, out);
      renderConflictChoices(item, items, out);
      if (item.waiting !== undefined) renderWaiting(item.path, item.waiting, out);
      continue;
    }
    if (isInText(item)) {
      renderPlace(item, out);
      if (item.waiting !== undefined) renderWaiting(item.path, item.waiting, out);
      const next = items[at + 1];
      if (item.isWaiting && !(next?.isWaiting && next.path === item.path)) {
        renderChoice('to take what waits', item.path, { resolve: 'lost' }, out);
        renderChoice('to drop it', item.path, { resolve: 'kept' }, out);
      }
      continue;
    }
    if (item.late !== undefined) {
      renderLateWork(item, item.late, out);
      continue;
    }
    if (item.kind === 'replace') {
      renderReplaced(item, out);
      continue;
    }
    const { path, kind, field, kept, mine, lost } = item;
    out.line`${style.bold(path)}  ${style.yellow(field ?? kind)}`;
    renderReason(item.reason, out);
    out.line`  kept ${valueText(kept)}`;
    for (const { value, by, byName, time, commit } of lost) {
      const isMine = isDeepStrictEqual(value, mine) ? '  mine' : '';
      const author = `${deviceNameOrShortKey(by, byName)} ${out.style.time(time)}${isMine}`;
      out.line`  lost ${valueText(value)}  ${style.dim(author)}`;
      if (kind === 'body' && commit !== null && typeof value !== 'string') {
        out.line`  ${style.dim(out.printed(say`read it: ${wn('show', [workspacePath(path)], { at: commit.slice(0, 10), raw: true })}`))}`;
      }
    }
    if (item.hint !== undefined) out.line`  ${item.hint}`;
    if (kind === 'edit') {
      renderChoice('to get the file back', path, { resolve: 'theirs' }, out);
    }
  }
  if (items.length > 0) renderNextPageHint({ items, total, next }, out);
  if (typedOver.length > 0) renderTypedOver(typedOver, out);
  else if (items.length === 0) out.line(style.isPlain ? 'No conflicts.' : 'no conflicts');
  renderStaleSaveList(staleSaves, out);
}

function renderTypedOver(conflicts: readonly ConflictResult[], out: TextOutput): void {
  const { style } = out;
  for (const { path, place, field, kind, lost } of conflicts) {
    const where = place === undefined ? (field ?? kind) : `line ${place.line}`;
    out.line`${style.bold(style.path(path))}  ${style.yellow(`${where}, typed over`)}`;
    const label = style.isPlain ? 'was:' : 'lost';
    for (const { value, ...by } of lost) renderVersion(label, valueText(value), by, false, out);
  }
  out.prose`copy what you still need of the typed-over text; then tick it in ${CONFLICTS_FILE}, or delete that file`;
}

function renderReplaced({ path, lost }: ConflictResult, out: TextOutput): void {
  const { style } = out;
  out.line`${style.bold(path)}  ${style.yellow('replace')}`;
  out.line`  it may be another document now, and has an edit that was made on the old one`;
  for (const { by, byName, time, commit } of lost) {
    const show = commit === null ? '' : say`: ${wn('show', [commit.slice(0, 10)])}`;
    out.line`  edited by ${deviceNameOrShortKey(by, byName)} ${style.time(time)}${show}`;
  }
  renderChoice('to keep the edit', path, { resolve: 'kept' }, out);
  renderChoice('to undo it', path, { resolve: 'lost' }, out);
}

function renderLateWork(
  { path, mine, lost }: ConflictResult,
  { claim, token, next }: LateWorkResult,

  out: TextOutput,
): void {
  const { style } = out;
  out.line`${style.bold(style.path(path))}  ${style.yellow('late work')}`;
  for (const { value, by, byName, time } of lost) {
    const [author, holder] = [
      deviceNameOrShortKey(by, byName),
      deviceNameOrShortKey(next.owner, next.ownerName),
    ];
    out.prose`  ${author} changed it under the claim on ${claim}  ${style.dim(`token ${token}, ${style.when(time)}`)}`;
    for (const line of String(value).split('\n')) out.line`    ${line}`;
    out.prose`  the file has this change, but the next holder, ${holder}, began without it`;
  }
  const [keep, undo] = mine === 'keep' ? ['mine', 'theirs'] : ['theirs', 'mine'];
  renderChoice('to keep it', path, { late: true, resolve: keep }, out);
  renderChoice('to undo it', path, { late: true, resolve: undo }, out);
}

function renderChoice(
  purpose: string,
  path: string,
  flags: CommandFlags<'conflicts'>,
  out: TextOutput,
): void {
  const command = out.printed(wn('conflicts', [workspacePath(path)], flags));
  out.line`  ${out.style.dim(`${purpose}: ${command}`)}`;
}

/** Shows both versions with the lines around them. */
function renderPlace(
  { path, kept, mine, lost, reason, isWaiting, place: { line, before, after, keptBy } }: InText,
  out: TextOutput,
): void {
  const { style } = out;
  const around = (text: string | null): void => {
    if (text !== null && text.trim() !== '') out.line`       ${style.dim(text)}`;
  };
  out.line`${style.bold(path)}  ${style.yellow(`line ${line}${isWaiting ? ', waiting' : ''}`)}`;
  renderReason(reason, out);
  around(before);
  renderVersion('kept', String(kept), keptBy, false, out);
  for (const { value, ...by } of lost)
    renderVersion('lost', String(value), by, value === mine && !isWaiting, out);
  around(after);
}

function renderWaiting(
  path: string,
  changes: readonly WaitingChangeResult[],
  out: TextOutput,
): void {
  const { style } = out;
  const linesOf = (text: string): readonly string[] =>
    text === '' ? [] : text.replace(/\n$/, '').split('\n');
  for (const { line, shown, value, by, byName, time } of changes) {
    const who = `${deviceNameOrShortKey(by, byName)} ${style.when(time)}`;
    out.line`${style.bold(style.path(path))}  ${style.yellow(`line ${line}, waiting`)}  ${style.dim(who)}`;
    for (const each of linesOf(shown)) out.line`     ${style.red(`- ${each}`)}`;
    for (const each of linesOf(value)) out.line`     ${style.green(`+ ${each}`)}`;
  }
  out.prose`  ${style.dim('what waits goes into the file when you resolve its conflicts; check that it fits')}`;
}

function renderReason(reason: string | undefined, out: TextOutput): void {
  if (reason !== undefined) out.line`  ${out.style.dim(`why: ${reason}`)}`;
}

function renderVersion(
  label: 'kept' | 'lost' | 'was:',
  text: string,
  { by, byName, time }: Omit<LosingValue, 'value'>,
  isMine: boolean,
  out: TextOutput,
): void {
  const who = `${deviceNameOrShortKey(by, byName)} ${out.style.when(time)}${isMine ? '  mine' : ''}`;
  const lines = text === '' ? ['nothing'] : text.trimEnd().split('\n');
  for (const [at, each] of lines.entries()) {
    const lead = at === 0 ? label : '    ';
    if (at === lines.length - 1) out.line`  ${lead} ${each}  ${out.style.dim(who)}`;
    else out.line`  ${lead} ${each}`;
  }
}

function valueText(value: unknown): string {
  if (typeof value === 'object' && value !== null && 'size' in value)
    return countWithNoun(Number(value.size), 'byte');
  return value === null ? 'nothing' : typeof value === 'string' ? value : JSON.stringify(value);
}
