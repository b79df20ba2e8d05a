/** Restores an earlier version of a path. */
import { mkdirSync, readdirSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { Args, Flags, WnError, type Outcome, type TextOutput } from '../cli/command.js';
import { commitCommandResult, type CommitCommandResult } from '../app/results/committed.js';
import { committerOf, workCopyAfterClaimCheck } from '../app/strong/commitLevel.js';
import { losersBeyondDiscard } from '../app/strong/loserChoices.js';
import { orNull } from '../core/errors.js';
import { fetchBlobsOrThrow } from '../app/remotes/oldVersions.js';
import {
  blobsToRestore,
  discardEdits,
  restoreAt,
  restoreReplacedVersion,
  writeUncommitted,
  writePastTo,
} from '../tree/history/restore.js';
import { CommitCommand, commitFlags } from '../cli/options/commitCommand.js';
import { expandPatterns, filesMatching, isPattern } from '../cli/options/pathPatterns.js';
import { revisionArgument } from '../cli/options/revisionArgument.js';
import type { Repository } from '../app/workspace/repository.js';
import type { WorkDir } from '../core/ports.js';
import { openWorkDir } from '../node/workDir/workDir.js';
import { stateAtMoment, type Moment } from '../repo/past/api.js';
import { openTag } from '../tree/text/taggedFiles.js';
import type { PastAndReplica } from '../tree/history/missingContent.js';
import { nodeAt, type CommitOutcome } from '../tree/commit/workCopy.js';
import {
  listDeletions,
  momentBeforeDeletion,
  reviveFile,
  type Deletion,
} from '../tree/versions/deleted.js';
import { statOf } from '../tree/write/onDisk.js';
import { confirmDeletion } from '../app/workspace/confirmDeletion.js';
import { confirmRestoreOverOthers } from '../app/history/othersCommits.js';
import { yesToUndoFlag } from '../cli/options/deletionFlags.js';
import { pathAsShellArgument } from '../core/text/shellQuote.js';
import type { BlobRef } from '../repo/blobs/api.js';
import { laterEntries } from '../tree/history/laterFiles.js';
import type { SkippedPath } from '../tree/paths/names.js';

/** Git's name for the whole workspace, from any of its folders. */
const TOP = ':/';

export default class Restore extends CommitCommand<typeof Restore> {
  static override readonly summary = 'Drop your edits, or bring back an earlier version';
  static override readonly purpose = 'files';
  static override readonly description =
    'Without flags, wn drops your uncommitted edits, as Git does. Nobody else gets them, new files ' +
    'stay, and --saved brings an edit back for 7 days. The path :/ is the whole workspace.\n\n' +
    'With --at, wn writes the files as they were at that revision, also deleted ones, and commits ' +
    'them. wn first commits your uncommitted edits and says so, so nothing is lost. To take the ' +
    'restore back, run wn undo. With --source, or --at and --discard, wn commits nothing.\n\n' +
    'A deleted file or folder needs no revision. To find its name, run wn list --deleted.\n\n' +
    'In a folder, files that were made later stay, unless you add --exact. If a file that wn commit leaves out is in the ' +
    'way, wn restores nothing.\n\n' +
    'If an old version of a large file isn’t in this copy, wn pulls from the remotes until it has it.\n\n' +
    'When a pull merges something into your uncommitted edits, wn keeps your version for 7 days. ' +
    'So does a restore over edits that need a strong commit. Use --saved to bring it back.\n\n' +
    'If only strong commits may change a file, wn writes the old version but doesn’t commit it. ' +
    'Add --strong, or run wn commit --strong afterwards. A file that a strong commit deleted ' +
    'comes back as a new file.';
  static override readonly args = {
    path: Args.string({
      required: true,
      multiple: true,
      description:
        'The file or folder. If nothing is committed, also several, or patterns such as "*.txt".',
    }),
  };
  static override readonly flags = {
    at: Flags.string({ helpValue: 'REV', description: 'The revision to go back to.' }),
    source: Flags.string({
      char: 's',
      helpValue: 'REV',
      exclusive: ['at', 'saved', 'to', 'strong', 'message'],
      description: 'As in Git: short for --at REV --exact --discard.',
    }),
    worktree: Flags.boolean({ char: 'W', hidden: true }),
    exact: Flags.boolean({
      dependsOn: ['at'],
      description: 'Also delete the files that were made later. Ignored files stay.',
    }),
    saved: Flags.boolean({
      exclusive: ['at'],
      description: 'Bring back your version from before the last pull that merged into it.',
    }),
    discard: Flags.boolean({
      exclusive: ['saved', 'to', 'strong', 'message'],
      description:
        'Drop uncommitted edits, and commit nothing. New files stay. --saved brings an edit back.',
    }),
    to: Flags.string({
      helpValue: 'DIR',
      exclusive: ['saved', 'strong', 'message'],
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
  ];
  static override readonly result = '{commit, hlc, ops, level, refused}';

  #isDiscard = false;
  /** For a terminal: the files whose edits were dropped. */
  #dropped: readonly string[] = [];

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    const repository = await this.flushedRepository();
    const paths = this.args.path.map((each) => (each === TOP ? '' : repository.path(each)));
    this.#isDiscard = this.isDiscard(repository, paths);
    if (this.#isDiscard) return commitCommandResult(await this.discard(repository, paths));
    if (paths.length > 1 || (await this.isPatternAt(repository, paths[0]!))) {
      throw new WnError('usage', 'this restore takes one file or folder', {
        hint: 'nothing was changed; to write several without a commit: wn restore --source REV PATH…',
      });
    }
    return commitCommandResult(await this.restore(repository, paths[0]!));
  }

  /** A file may have had such a name at the revision, and another name since. */
  private async isPatternAt(repository: Repository, path: string): Promise<boolean> {
    if (!isPattern(repository, path)) return false;
    const moment = await this.revision(repository, this.flags.at ?? '@');
    return (await stateAtMoment(repository.replica, moment)).view.entry(path) === null;
  }

  /** Without flags, Git's meaning holds. But one missing file may be one that a commit has deleted. */
  private isDiscard(repository: Repository, paths: readonly string[]): boolean {
    const { at, source, saved, discard, to, strong, message } = this.flags;
    if (discard || source !== undefined) return true;
    if (saved || strong || (at ?? to ?? message) !== undefined) return false;
    const path = paths[0]!;
    return (
      paths.length > 1 || statOf(repository.work.dir, path) !== null || isPattern(repository, path)
    );
  }

  private async discard(repository: Repository, given: readonly string[]): Promise<CommitOutcome> {
    const { replica, own } = repository;
    const { at, source, exact } = this.flags;
    const rev = source ?? at;
    const old = rev === undefined ? null : await this.revision(repository, rev);
    const isExact = exact || source !== undefined;
    const { paths, later } = await this.matching(repository, given, old);
    // All paths are checked first, so that a misspelled one changes nothing.
    for (const path of paths) {
      if (old === null) nodeAt(own.shown, path);
      else await this.fetchOldVersions(repository, await blobsToRestore(replica, path, old));
    }
    if (old !== null) own.followed.refuseOtherVersions();
    if (old !== null) await confirmRestoreOverOthers(this.context, replica, old, paths, this.flags);
    if (old !== null && isExact) await this.confirmExact(repository, paths, old, 'here');
    const { changes } =
      this.context.stdout.isTty && paths.length > 0
        ? await own.status(paths.includes('') ? undefined : paths)
        : { changes: [] };
    this.#dropped = changes.filter(({ change }) => change === 'modified').map(({ path }) => path);
    const here = orNull(() => repository.path('.')) ?? '';
    const why = 'it was made later; to delete it: wn rm PATH';
    const left: SkippedPath[] = isExact ? later.map((path) => ({ path, why })) : [];
    for (const path of paths) {
      const losers = losersBeyondDiscard(replica, path, here);
      if (path === '' || own.shown.view.entry(path) !== null)
        left.push(...(await discardEdits(own, path)), ...losers);
      if (old !== null) left.push(...(await writeUncommitted(own, { path, exact: isExact }, old)));
    }
    return withoutCommit(left);
  }

  /** Expands patterns. `later` are the files that match one, but didn't exist at `old`. */
  private async matching(
    repository: Repository,
    given: readonly string[],
    old: Moment | null,
  ): Promise<{ readonly paths: readonly string[]; readonly later: readonly string[] }> {
    const { replica, own } = repository;
    const patterns = given.filter((path) => isPattern(repository, path));
    if (patterns.length === 0) return { paths: given, later: [] };
    const { view } = old === null ? own.shown : await stateAtMoment(replica, old);
    const paths = [...new Set(expandPatterns(repository, view, given))];
    if (old !== null) {
      const present = new Set(patterns.flatMap((each) => filesMatching(replica.view, each)));
      return { paths, later: [...present].filter((path) => view.entry(path) === null) };
    }
    // Each path costs a transaction, and a pattern may match thousands of unchanged files.
    const { changes } = await own.status();
    const wanted = new Set([...given, ...changes.map(({ path }) => path)]);
    return {
      paths: paths.filter((path) => wanted.has(path) || statOf(own.dir, path) === null),
      later: [],
    };
  }

  private async fetchOldVersions(repository: Repository, blobs: readonly BlobRef[]): Promise<void> {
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
      wayBack: where === undefined ? 'wn undo' : 'wn restore .',
    });
  }

  private async restore(repository: Repository, path: string): Promise<CommitOutcome> {
    const { at, saved, to, strong, exact, message = null } = this.flags;
    const { replica } = repository;
    const deletion = at === undefined && !saved ? this.deletionAt(repository, path) : undefined;
    const moment =
      deletion === undefined
        ? await this.revision(repository, at ?? '@')
        : momentBeforeDeletion(replica, deletion);
    // If the file's folder was renamed since, the file never had this path.
    const hasMoved =
      deletion !== undefined &&
      replica.view.typeOf(deletion.node) !== 'folder' &&
      (await stateAtMoment(replica, moment)).view.pathOf(deletion.node) !== path;
    if (!saved && !hasMoved && replica.config.oldVersionsUpToMs !== undefined)
      await fetchBlobsOrThrow(
        this.context,
        repository,
        await blobsToRestore(replica, path, moment),
      );
    if (to !== undefined)
      return this.writeTo(
        to,
        { past: await stateAtMoment(replica, moment), present: replica },
        path,
      );
    await confirmRestoreOverOthers(this.context, replica, moment, [path], this.flags);
    if (exact) await this.confirmExact(repository, [path], moment);
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    const by = committerOf(this.context, repository, this.flags);
    if (hasMoved && !strong) return reviveFile(work, deletion.node, message);
    const request = { path, message, strong, exact, onEditsCommitted: this.onEditsCommitted };
    return saved ? restoreReplacedVersion(work, request, by) : restoreAt(work, request, moment, by);
  }

  /** For a tag, also checks that this copy computes the files that were tagged. */
  private async revision({ replica }: Repository, text: string): Promise<Moment> {
    const { tag, ...moment } = await revisionArgument(this.context, replica, text);
    if (tag !== undefined) await replica.progress.interruptible(() => openTag(replica, tag));
    return moment;
  }

  /** Undefined if the committed version is meant. Throws if the user has to choose a version. */
  private deletionAt({ replica, work }: Repository, path: string): Deletion | undefined {
    if (this.flags.to === undefined && statOf(work.dir, path) !== null) {
      throw new WnError('usage', 'the revision to restore is missing', {
        hint: 'add --at REV ("2h ago", a commit of wn log), --saved, or --discard to drop uncommitted edits',
      });
    }
    if (path === '' || replica.view.entry(path) !== null) return undefined;
    const deletion = listDeletions(replica).find((each) => each.path === path);
    if (deletion !== undefined) return deletion;
    throw new WnError('usage', `nothing was deleted at ${path}`, {
      hint: 'see wn list --deleted, or add --at REV',
    });
  }

  private writeTo(folder: string, states: PastAndReplica, path: string): CommitOutcome {
    const root = resolve(this.context.cwd, folder);
    const there = statSync(root, { throwIfNoEntry: false });
    if (there !== undefined && (!there.isDirectory() || readdirSync(root).length > 0))
      throw new WnError('exists', `${folder} isn’t an empty folder`, {
        hint: 'nothing was written; give --to a new folder',
      });
    const makeTarget = (): WorkDir => {
      mkdirSync(root, { recursive: true });
      return openWorkDir(root);
    };
    return withoutCommit(writePastTo(makeTarget, states, path));
  }

  protected override render(result: CommitCommandResult, out: TextOutput): void {
    const { at, to, saved } = this.flags;
    const isBack = result.commit === null && result.refused.length === 0 && !saved;
    if (out.style.isPlain && isBack && !this.#isDiscard && (at ?? to) === undefined)
      return out.line`${this.args.path[0]!} is back.`;
    if (to === undefined && !this.#isDiscard) return super.render(result, out);
    if (to === undefined) this.renderDiscard(out);
    else out.line`restored ${this.args.path[0]!} into ${to}`;
    for (const { path, why } of result.refused) out.prose`left out ${path}: ${why}`;
  }

  private renderDiscard(out: TextOutput): void {
    const rev = this.flags.source ?? this.flags.at;
    if (rev !== undefined) out.line`The files are as at ${rev}. To keep that:  wn commit`;
    if (!this.context.stdout.isTty)
      return out.line(
        'discarded uncommitted edits; to get one back within 7 days: wn restore FILE --saved',
      );
    const [first, ...more] = this.#dropped.map((path) => out.style.path(path));
    if (first === undefined) {
      if (rev === undefined) out.line('The committed files are in place. No edit was dropped.');
      return;
    }
    const what = more.length === 0 ? first : `${more.length + 1} files`;
    const file = more.length === 0 ? pathAsShellArgument(first) : 'FILE';
    out.line`Dropped your edits of ${what}. Nobody else gets them.`;
    out.line`To get them back within 7 days:  wn restore ${file} --saved`;
  }
}

function withoutCommit(refused: CommitOutcome['refused']): CommitOutcome {
  return { commit: null, ops: 0, refused, materialised: null };
}
