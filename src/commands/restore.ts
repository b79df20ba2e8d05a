/** Restores an earlier version of a path. */
import { mkdirSync, readdirSync, statSync } from 'node:fs';
import { Args, Flags, WnError, type Outcome, type TextOutput } from '../cli/command.js';
import { filesWithPendingRequest } from '../app/group/pendingRequests.js';
import { DeletedFiles, type RestoreTarget, matcherOf } from '../app/history/deletedFiles.js';
import { filesOnDisk, otherRestores, type RestoreAdvice } from '../app/history/restoreAdvice.js';
import { commitCommandResult, type CommitCommandResult } from '../app/results/committed.js';
import type { Revision } from '../app/results/revision.js';
import { firstFew } from '../core/text/firstFew.js';
import { committerOf, workCopyAfterClaimCheck } from '../app/strong/commitLevel.js';
import { rethrowIfBug } from '../core/errors.js';
import { fetchBlobsOrThrow } from '../app/remotes/oldVersions.js';
import {
  blobsToRestore,
  discardEdits,
  restoreAt,
  restoreSavedVersion,
  writeUncommitted,
  writePastTo,
} from '../tree/history/restore.js';
import {
  listSavedFiles,
  readSavedVersion,
  writeSavedFilesTo,
} from '../tree/history/savedVersions.js';
import { CommitCommand, commitFlags } from '../cli/options/commitCommand.js';
import {
  expandPatterns,
  filesMatching,
  isPattern,
  sortCheckoutWords,
} from '../cli/options/pathPatterns.js';
import { revisionUpTo } from '../cli/options/revisionArgument.js';
import { styleFor } from '../cli/output.js';
import { warnEvenIfQuiet } from '../app/workspace/context.js';
import type { Repository } from '../app/workspace/repository.js';
import type { WorkDir } from '../core/ports.js';
import { asTyped, wn, workspacePath } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { formerOwnershipIn } from '../tree/snapshot/owners.js';
import { openWorkDir } from '../node/workDir/workDir.js';
import { type FoldedState, stateAtMoment, type Moment } from '../repo/past/api.js';
import { openTag } from '../tree/text/taggedFiles.js';
import type { CommitOutcome } from '../tree/commit/workCopy.js';
import { reviveFiles, type Deletion } from '../tree/versions/deleted.js';
import { statOf } from '../tree/write/onDisk.js';
import { confirmDeletion } from '../app/workspace/confirmDeletion.js';
import { confirmRestoreOverOthers, confirmSavedOverLater } from '../app/history/othersCommits.js';
import { refuseHardReset } from '../app/history/refuseReset.js';
import { yesToUndoFlag } from '../cli/options/deletionFlags.js';
import { renderDiscarded, renderUnchanged, type DiscardedChanges } from '../cli/render/restored.js';
import { laterEntries } from '../tree/history/laterFiles.js';
import { withRenamesFollowed } from '../tree/paths/followRenames.js';
import { isBelowAnyFolder, matchesPathFilter } from '../tree/paths/names.js';
import type { UncommittedChange } from '../tree/scan/uncommitted.js';
import { mayHaveOtherSpelling } from '../core/text/nameKey.js';
import { pathInside, resolveTyped } from '../node/disk/nativePaths.js';
import { checkCanDiscard } from '../tree/history/restoreDrafts.js';
import { heldPath, type HeldPath } from '../tree/paths/holds.js';

/** Git's name for the whole workspace, from any of its folders. */
const TOP = ':/';

export default class Restore extends CommitCommand<typeof Restore> {
  static override readonly summary = 'Drop your edits, or bring back an earlier version';
  static override readonly purpose = 'files';
  static override readonly description =
    'Without flags, wn drops your uncommitted edits, as Git does. Nobody else gets them, and new files ' +
    'stay. For 7 days, --saved brings the edited file back as it was, and commits it. If that takes ' +
    'back later changes, wn warns, and asks at a terminal. The path :/ is the whole workspace.\n\n' +
    'With --at, wn writes the files as they were at that revision, also deleted ones, and commits ' +
    'them. If nothing was at a path then, wn follows its renames, and the path stays. ' +
    'Your uncommitted edits of those files are dropped in the same way. To take the ' +
    'restore back, run wn undo. With --source, or --at and --discard, wn commits nothing.\n\n' +
    'To choose a version in a conflict, use wn conflicts. A restore replaces the whole file, so wn names ' +
    'the other lines that it takes back there, and asks at a terminal.\n\n' +
    'Deleted files and folders need no revision. If the delete is committed, wn brings them back in a ' +
    'new commit, with their history. To find their names, run wn list --deleted. If you name a folder ' +
    'without edits, its last deleted files come back in two cases: the folder is empty, or your last ' +
    'change there is a delete that wn has committed by itself.\n\n' +
    'In a folder, files that were made later stay as they are, unless you add --exact. If an ignored file, or a new one that ' +
    'wn commit leaves out, is in the way, wn restores nothing.\n\n' +
    'If an old version of a large file isn’t in this copy, wn pulls from the remotes until it has it.\n\n' +
    '--saved also brings back what wn rm --force or --exact has deleted, even a new file in a ' +
    'deleted folder, and your version of a file from before a pull merged something into it. It takes ' +
    'the newest saved version. With --to DIR, it commits nothing, and writes all saved versions of ' +
    'files or folders: the newest into DIR/1, the one before it into DIR/2, and so on. DIR must be ' +
    'outside the workspace.\n\n' +
    'If only strong commits may change a file, wn writes the old version but doesn’t commit it. ' +
    'Add --strong, or run wn commit --strong afterwards. A file that a strong commit deleted ' +
    'comes back as a new file.';
  static override readonly args = {
    path: Args.string({
      required: true,
      multiple: true,
      description: 'Files or folders. Without --at, also patterns such as "*.txt".',
    }),
  };
  static override readonly flags = {
    at: Flags.revision({ description: 'The revision to go back to.' }),
    source: Flags.revision({
      char: 's',
      exclusive: ['at', 'saved', 'to', 'strong', 'message'],
      description: 'As in Git: short for --at REV --exact --discard.',
    }),
    'as-checkout': Flags.boolean({ hidden: true, dependsOn: ['discard'] }),
    'as-reset': Flags.boolean({ hidden: true, dependsOn: ['source'] }),
    worktree: Flags.boolean({ char: 'W', hidden: true }),
    exact: Flags.boolean({
      dependsOn: ['at'],
      description: 'Also delete the files that were made later. Ignored files stay.',
    }),
    deleted: Flags.boolean({
      exclusive: ['at', 'source', 'saved', 'to'],
      description: 'Only bring back the files of the last commit that deleted any in the folder.',
    }),
    saved: Flags.boolean({
      exclusive: ['at'],
      description: 'Bring back and commit an edit that was dropped, or that a pull merged into.',
    }),
    discard: Flags.boolean({
      exclusive: ['saved', 'to', 'strong', 'message'],
      description:
        'Drop uncommitted edits without committing them. New files stay. --saved brings an edit back.',
    }),
    to: Flags.string({
      helpValue: 'DIR',
      exclusive: ['strong', 'message'],
      description: 'Write the files into this new or empty folder, and commit nothing.',
    }),
    yes: yesToUndoFlag,
    ...commitFlags,
  };
  static override readonly examples = [
    'wn restore notes.md',
    'wn restore chapter-3.md --at "2h ago"',
    'wn restore drafts/ --at 2026-11-20 --to ../old',
    'wn restore . --at v1.2 --exact',
    'wn restore notes.md --saved',
    'wn restore notes.md --saved --to ../drafts',
  ];
  static override readonly result = '{commit, hlc, ops, level, refused, …} as in wn commit';

  #revision: string | undefined;
  /** Set if files were written without a commit. */
  #discarded: DiscardedChanges | undefined;
  /** Set if the restore has changed nothing. */
  #advice: readonly RestoreAdvice[] | undefined;
  /** The files that `--saved --to` has written, by their paths in that folder. */
  #written: readonly string[] = [];

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    const repository = await this.flushedRepository();
    const { at, source, saved, to } = this.flags;
    const deleted = new DeletedFiles(repository.replica);
    const { revision: rev = source ?? at, words } = this.flags['as-checkout']
      ? sortCheckoutWords(repository, this.args.path, deleted)
      : { revision: undefined, words: this.args.path };
    this.#revision = rev;
    const pathsIn = (state?: FoldedState): readonly string[] =>
      words.map((each) => (each === TOP ? '' : repository.path(each, state?.view)));
    let paths = pathsIn();
    if (saved && to !== undefined)
      return commitCommandResult(await this.writeSavedTo(repository, to, paths));
    if (saved) return commitCommandResult(await this.restoreSaved(repository, paths));
    let old = rev === undefined ? null : await this.revision(repository, rev);
    if (old !== null && this.flags['as-reset'])
      await refuseHardReset(repository.replica, rev!, old.frontier);
    if (old !== null && paths.some(mayHaveOtherSpelling))
      paths = pathsIn(await stateAtMoment(repository.replica, old));
    const targets = paths.map((path) => ({ path, isPattern: isPattern(repository, path) }));
    const named = targets.flatMap((each) => (each.isPattern ? [] : each.path));
    old &&= await withRenamesFollowed(repository.replica, old, outermost(named));
    if (to !== undefined)
      return commitCommandResult(await this.writeTo(repository, to, paths, old, deleted));
    const watched = targets.some((each) => each.isPattern) ? [''] : paths;
    const before = await filesOnDisk(repository, watched);
    const outcome =
      old === null
        ? await this.restoreCommitted(repository, targets, before.changes, deleted)
        : await this.restoreOld(repository, targets, before.changes, old);
    await this.warnOfSentEdits(repository);
    const isEmpty = !hasCommitted(outcome) && outcome.refused.length === 0;
    if (isEmpty && (await filesOnDisk(repository, watched)).signature === before.signature)
      this.#advice = await this.advice(repository, targets[0]!, before.changes, deleted, old);
    return commitCommandResult(outcome);
  }

  /** A request can't be called back, since an anchor may have it already. */
  private async warnOfSentEdits({ replica }: Repository): Promise<void> {
    if (this.#discarded === undefined) return;
    const { dropped, back } = this.#discarded;
    const sent = await filesWithPendingRequest(replica, [...dropped, ...back]).catch(rethrowIfBug);
    // The edits are dropped by now, so a damaged request must not fail the command.
    if (sent instanceof WnError || sent.length === 0) return;
    this.#discarded = { dropped, back, mayStillCount: true };
    await warnEvenIfQuiet(
      this.context,
      say`your strong commit of ${firstFew(sent)} has no answer yet, so others may still get that edit; ${wn('commit', { resume: true })} completes that commit`,
    );
  }

  private async advice(
    repository: Repository,
    target: RestoreTarget,
    { length }: readonly UncommittedChange[],
    deleted: DeletedFiles,
    moment: Moment | null,
  ): Promise<readonly RestoreAdvice[]> {
    const { context } = this;
    if (context.quiet || context.json || repository.work.followed.name !== null) return [];
    const { when } = styleFor(context);
    const name = this.flags.source === undefined && !this.flags.exact ? this.#revision : undefined;
    const tried = moment === null || name === undefined ? null : { moment, name };
    return otherRestores(repository, target, { deleted, tried, hasUncommitted: length > 0, when });
  }

  /** Without a revision: drops edits, and brings deleted files back. */
  private async restoreCommitted(
    repository: Repository,
    targets: readonly RestoreTarget[],
    changes: readonly UncommittedChange[],
    deleted: DeletedFiles,
  ): Promise<CommitOutcome> {
    const { own } = repository;
    const found = targets.map((target) => this.deletionsFor(repository, target, changes, deleted));
    const others = targets.filter((_, at) => found[at]!.length === 0);
    // All paths are checked first, so that a misspelled one changes nothing.
    for (const target of others) this.checkDiscard(repository, target);
    // Each path costs a transaction, and a pattern may match thousands of unchanged files.
    const given = others.map(({ path }) => path);
    const wanted = new Set([...given, ...changes.map(({ path }) => path)]);
    const paths = [...new Set(expandPatterns(repository, own.shown.view, given))].filter(
      (path) => wanted.has(path) || statOf(own.dir, path) === null,
    );
    const outcomes = await this.bringBack(repository, found.flat(), deleted);
    await this.reportBack(repository, targets, found);
    if (others.length > 0) {
      this.noteDiscarded(others, changes);
      for (const path of paths)
        outcomes.push(withoutCommit(await discardEdits(repository.own, path)));
    }
    return combined(outcomes);
  }

  /** Names the files that are back, unless the result does, and those of a folder that stay deleted. */
  private async reportBack(
    repository: Repository,
    targets: readonly RestoreTarget[],
    found: readonly (readonly Deletion[])[],
  ): Promise<void> {
    const { context } = this;
    const { replica } = repository;
    const deleted = new DeletedFiles(replica);
    const shown = (path: string): string => repository.pathFromCurrentFolder(path) || '.';
    const filesOf = (deletions: readonly Deletion[]): readonly string[] =>
      [...new Set(deletions)].flatMap((each) => (deleted.isFile(each) ? shown(each.path) : []));
    const back = filesOf(found.flat().filter(({ path }) => replica.view.entry(path) !== null));
    if (back.length === 0 || context.quiet || context.json) return;
    if (!context.stdout.isTty) await this.notice(`brought back ${firstFew(back)}`);
    for (const [at, target] of targets.entries()) {
      const isFile = replica.view.entry(target.path)?.type === 'file';
      const left = isFile || found[at]!.length === 0 ? [] : filesOf(deleted.lastIn(target));
      if (left.length === 0) continue;
      const command = wn('restore', [workspacePath(target.path)], { deleted: true });
      await this.notice(
        say`an earlier commit has deleted ${firstFew(left)}; to undo that, too: ${command}`,
      );
    }
  }

  /** Empty if the target's uncommitted changes are meant. */
  private deletionsFor(
    { own }: Repository,
    target: RestoreTarget,
    changes: readonly UncommittedChange[],
    deleted: DeletedFiles,
  ): readonly Deletion[] {
    const { path, isPattern } = target;
    const { view } = own.shown;
    if (this.flags.deleted) return deleted.lastIn(target);
    const type = path === '' || isPattern ? 'folder' : view.entry(path)?.type;
    if (type === undefined) return statOf(own.dir, path) === null ? deleted.at(path) : [];
    if (type !== 'folder' || this.flags.discard || own.followed.name !== null) return [];
    const matches = matcherOf(target);
    if (changes.some((each) => each.change !== 'added' && matches(each.from ?? each.path)))
      return [];
    for (const entry of view.walk(isPattern ? '' : path))
      if (entry.type !== 'folder' && matches(entry.path)) return deleted.savedLastIn(target);
    return deleted.lastIn(target);
  }

  private checkDiscard({ own }: Repository, { path, isPattern }: RestoreTarget): void {
    const { deleted, discard, strong, message } = this.flags;
    const isAlone = this.args.path.length === 1 && !discard;
    const isThere = isPattern || statOf(own.dir, path) !== null;
    if (deleted || (isAlone && !isThere && own.shown.view.entry(path) === null)) {
      throw nothingDeletedError(path);
    }
    if (isThere && (strong || message !== undefined)) {
      throw new WnError('usage', 'the revision to restore is missing', {
        hint: say`add --at REV ("2h ago", a commit of ${wn('log')}), --saved, or --discard to drop uncommitted edits`,
      });
    }
    if (!isPattern) checkCanDiscard(own, own.shown, path);
  }

  private noteDiscarded(
    targets: readonly RestoreTarget[],
    changes: readonly UncommittedChange[],
  ): void {
    const named = targets.flatMap((each) => (each.isPattern ? [] : each.path));
    const patterns = targets.filter((each) => each.isPattern).map(matcherOf);
    const isMeant = (path: string): boolean =>
      matchesPathFilter(path, named) || patterns.some((matches) => matches(path));
    const pathsOf = (...kinds: readonly string[]): readonly string[] =>
      changes
        .flatMap(({ path, from = path, change }) => (kinds.includes(change) ? from : []))
        .filter(isMeant);
    this.#discarded = { dropped: pathsOf('modified'), back: pathsOf('deleted', 'moved') };
  }

  /**
   * Makes a commit for each commit that has deleted some of the files. So does `--discard`, because a
   * file that is only written to disk would count as new, and lose its history.
   */
  private async bringBack(
    repository: Repository,
    deletions: readonly Deletion[],
    deleted: DeletedFiles,
  ): Promise<CommitOutcome[]> {
    const { message = null } = this.flags;
    const groups = await deleted.byCommit(deletions);
    if (groups.length > 0) repository.own.followed.refuseOtherVersions();
    for (const { paths, moment } of groups) await this.fetchOldVersions(repository, paths, moment);
    const outcomes: CommitOutcome[] = [];
    for (const [at, { paths, moment, moved }] of groups.entries()) {
      if (paths.length > 0) {
        const outcome = await this.commitOld(repository, paths, moment);
        outcomes.push(outcome);
        // A terminal shows the files of the last commit only.
        const isLast = at + 1 === groups.length && moved.length === 0;
        if (hasCommitted(outcome) && !isLast && this.context.stdout.isTty)
          await this.notice(`brought back ${firstFew(paths)} in a commit of its own`);
      }
      if (moved.length === 0) continue;
      if (this.flags.strong) {
        const why = say`its folder was renamed since; to bring it back by an ordinary commit: ${wn('restore', [asTyped('PATH')])}`;
        outcomes.push(withoutCommit(moved.map(({ path }) => heldPath('not_restored', path, why))));
        continue;
      }
      const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
      const nodes = moved.map(({ node }) => node);
      outcomes.push(await reviveFiles(work, nodes, message));
    }
    return outcomes;
  }

  private async restoreOld(
    repository: Repository,
    targets: readonly RestoreTarget[],
    changes: readonly UncommittedChange[],
    old: Omit<Revision, 'tag'>,
  ): Promise<CommitOutcome> {
    const { replica, own } = repository;
    const { source, discard, exact } = this.flags;
    const { view } = await stateAtMoment(replica, old);
    const given = targets.map(({ path }) => path);
    const paths = outermost(expandPatterns(repository, view, given));
    const isExact = exact || source !== undefined;
    // A file may have had a name like a pattern at the revision.
    const patterns = targets.filter((each) => each.isPattern && view.entry(each.path) === null);
    const commits = !discard && source === undefined;
    if (commits && patterns.length > 0) {
      throw new WnError('usage', 'this restore takes files and folders, but no pattern', {
        safe: 'nothing was changed',
        hint: say`to write the files without a commit: ${wn('restore', { source: 'REV' }, [asTyped('PATH…')])}`,
      });
    }
    const later = new Set(patterns.flatMap(({ path }) => filesMatching(replica.view, path)));
    const why = say`it was made later; to delete it: ${wn('rm', [asTyped('PATH')])}`;
    const left: HeldPath[] = [...later].flatMap((path) =>
      isExact && view.entry(path) === null ? heldPath('not_restored', path, why) : [],
    );
    // Also checks all paths, so that a misspelled one changes nothing.
    await this.fetchOldVersions(repository, paths, old);
    own.followed.refuseOtherVersions();
    await confirmRestoreOverOthers(this.context, repository, old, { paths, isExact }, this.flags);
    if (isExact) await this.confirmExact(repository, paths, old, commits ? undefined : 'here');
    if (commits) return this.commitOld(repository, paths, old);
    this.noteDiscarded(targets, changes);
    for (const path of paths) {
      if (path === '' || own.shown.view.entry(path) !== null)
        left.push(...(await discardEdits(repository.own, path)));
      left.push(...(await writeUncommitted(own, { path, exact: isExact }, old)));
    }
    return withoutCommit(left);
  }

  private async commitOld(
    repository: Repository,
    paths: readonly string[],
    moment: Moment,
  ): Promise<CommitOutcome> {
    const { strong, exact, message = null } = this.flags;
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    const request = { paths, message, strong, exact, onDiscarded: this.onDiscarded };
    return restoreAt(work, request, moment, committerOf(this.context, repository, this.flags));
  }

  private async restoreSaved(
    repository: Repository,
    [path = '', ...more]: readonly string[],
  ): Promise<CommitOutcome> {
    if (more.length > 0 || isPattern(repository, path)) {
      throw new WnError('usage', '--saved takes one file at a time', {
        safe: 'nothing was changed',
        hint: say`for each file: ${wn('restore', [asTyped('FILE')], { saved: true })}`,
      });
    }
    const files = await listSavedFiles(repository.own, [path]);
    const [newest, ...older] = files.filter((each) => each.path === path);
    const writeAll = say`into a folder outside the workspace, without a commit: ${wn('restore', [workspacePath(path)], { saved: true, to: 'DIR' })}`;
    if (newest === undefined) {
      const paths = [...new Set(files.map((each) => each.path))].sort();
      const shown = paths.map((each) => repository.pathFromCurrentFolder(each));
      throw new WnError(
        'not_found',
        `--saved takes one file at a time; there are saved versions of ${firstFew(shown)}`,
        {
          safe: 'nothing was changed',
          hint: say`to bring one back and commit it: ${wn('restore', [workspacePath(paths[0]!)], { saved: true })}; to write them all ${writeAll}`,
        },
      );
    }
    if (older.length > 0)
      await this.notice(
        say`wn takes the newest of ${older.length + 1} saved versions; to write them all ${writeAll}`,
      );
    const saved = await readSavedVersion(repository.own, newest);
    await confirmSavedOverLater(this.context, repository, saved, this.flags);
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    const request = { message: this.flags.message ?? null, onDiscarded: this.onDiscarded };
    const committer = committerOf(this.context, repository, this.flags);
    const outcome = await restoreSavedVersion(work, saved, request, committer);
    if (!hasCommitted(outcome) && outcome.refused.length > 0 && !this.context.json)
      await this.notice(`${path} has the saved version again, as an uncommitted edit`);
    return outcome;
  }

  private async writeSavedTo(
    repository: Repository,
    folder: string,
    paths: readonly string[],
  ): Promise<CommitOutcome> {
    const { own, location } = repository;
    const files = await listSavedFiles(own, paths);
    if (pathInside(location.root, resolveTyped(this.context.cwd, folder)) !== null) {
      throw new WnError(
        'usage',
        `${folder} is in the workspace, so the next commit would take the saved versions`,
        {
          safe: 'nothing was written',
          hint: 'give --to a new folder outside the workspace',
        },
      );
    }
    this.#written = await writeSavedFilesTo(own, this.targetMaker(repository, folder)(), files);
    return withoutCommit([]);
  }

  /** Throws `exists` unless the folder of `--to` is missing or empty. The returned function makes it. */
  private targetMaker({ replica }: Repository, folder: string): () => WorkDir {
    const root = resolveTyped(this.context.cwd, folder);
    const there = statSync(root, { throwIfNoEntry: false });
    if (there !== undefined && (!there.isDirectory() || readdirSync(root).length > 0))
      throw new WnError('exists', `${folder} isn’t an empty folder`, {
        safe: 'nothing was written',
        hint: 'give --to a new folder',
      });
    return (): WorkDir => {
      mkdirSync(root, { recursive: true });
      // Otherwise a file with the mode 640 would be open to every account there.
      return openWorkDir(root, { formerOwnership: formerOwnershipIn(replica.ports.storage) });
    };
  }

  /** Throws `not_found` if nothing was at one of the paths. */
  private async fetchOldVersions(
    repository: Repository,
    paths: readonly string[],
    moment: Moment,
  ): Promise<void> {
    const blobs = await blobsToRestore(repository.replica, paths, moment);
    if (repository.replica.config.oldVersionsUpToMs !== undefined)
      await fetchBlobsOrThrow(this.context, repository, blobs);
  }

  private async confirmExact(
    { replica }: Repository,
    tops: readonly string[],
    moment: Moment,
    where?: string,
  ): Promise<void> {
    if (!this.context.interactive || this.flags.yes) return;
    const past = await stateAtMoment(replica, moment);
    await confirmDeletion(this.context, replica, {
      action: 'This restore',
      paths: tops.flatMap((top) => laterEntries(replica, past, top).map(({ path }) => path)),
      ...(where !== undefined && { where }),
      wayBack: where === undefined ? wn('undo') : wn('restore', [asTyped('.')]),
    });
  }

  /** For a tag, also checks that this copy computes the files that were tagged. */
  private async revision({ replica }: Repository, text: string): Promise<Omit<Revision, 'tag'>> {
    const { tag, ...moment } = await revisionUpTo(this.context, replica, text);
    if (tag !== undefined) await replica.progress.interruptible(() => openTag(replica, tag));
    return moment;
  }

  private async writeTo(
    repository: Repository,
    folder: string,
    given: readonly string[],
    old: Moment | null,
    deleted: DeletedFiles,
  ): Promise<CommitOutcome> {
    const { replica } = repository;
    const gone =
      old === null ? given.filter((path) => path !== '' && replica.view.entry(path) === null) : [];
    const deletions = gone.flatMap((path) => deleted.at(path).slice(0, 1));
    const isDeleted = new Set(deletions.map(({ path }) => path));
    const unknown = gone.find((path) => !isDeleted.has(path) && !isPattern(repository, path));
    if (unknown !== undefined) throw nothingDeletedError(unknown);
    const moment = old ?? (await this.revision(repository, '@'));
    const { view } = await stateAtMoment(replica, moment);
    const notDeleted = given.filter((path) => !isDeleted.has(path));
    const present = expandPatterns(repository, view, notDeleted);
    const groups = [
      ...(present.length > 0 ? [{ paths: outermost(present), moment }] : []),
      ...(await deleted.byCommit(deletions)).map((each) => ({
        moment: each.moment,
        paths: [...each.paths, ...each.moved.map(({ path }) => path)],
      })),
    ];
    const makeTarget = this.targetMaker(repository, folder);
    for (const each of groups) await this.fetchOldVersions(repository, each.paths, each.moment);
    const left: HeldPath[] = [];
    for (const each of groups) {
      const past = await stateAtMoment(replica, each.moment);
      left.push(...writePastTo(makeTarget, { past, present: replica }, each.paths));
    }
    return withoutCommit(left);
  }

  protected override render(result: CommitCommandResult, out: TextOutput): void {
    const { to } = this.flags;
    if (this.#advice !== undefined) return renderUnchanged(this.#revision, this.#advice, out);
    const isUncommitted = result.commit === null && (this.#discarded ?? to) !== undefined;
    if (!isUncommitted) super.render(result, out);
    if (to !== undefined) out.line`restored ${firstFew(this.args.path)} into ${to}`;
    for (const path of this.#written) out.line`  ${path}`;
    const isWhole = result.refused.length === 0;
    if (this.#discarded !== undefined)
      renderDiscarded(this.#revision, this.#discarded, out, isWhole);
    if (isUncommitted)
      for (const { path, why } of result.refused) out.prose`left out ${path}: ${why}`;
  }
}

/** Without the paths that are below another one. */
function outermost(paths: readonly string[]): readonly string[] {
  const all = new Set(paths);
  return all.has('') ? [''] : [...all].filter((path) => !isBelowAnyFolder(path, all));
}

function nothingDeletedError(path: string): WnError {
  return new WnError('usage', `nothing was deleted at ${path || '.'}`, {
    safe: 'nothing was changed',
    hint: say`see ${wn('list', { deleted: true })}, or add --at REV`,
  });
}

function hasCommitted({ commit, strong }: CommitOutcome): boolean {
  return commit !== null || strong !== undefined;
}

/** The last commit stands for all. */
function combined(outcomes: readonly CommitOutcome[]): CommitOutcome {
  return {
    ...(outcomes.findLast(hasCommitted) ?? outcomes[0] ?? withoutCommit([])),
    ops: outcomes.reduce((sum, { ops }) => sum + ops, 0),
    refused: outcomes.flatMap(({ refused }) => refused),
  };
}

function withoutCommit(refused: CommitOutcome['refused']): CommitOutcome {
  return { commit: null, ops: 0, refused, materialised: null };
}
