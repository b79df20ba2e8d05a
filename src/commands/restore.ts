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
  writePastTo,
} from '../tree/history/restore.js';
import { CommitCommand, commitFlags } from '../cli/options/commitCommand.js';
import { revisionArgument } from '../cli/options/revisionArgument.js';
import type { Repository } from '../app/workspace/repository.js';
import type { WorkDir } from '../core/ports.js';
import { openWorkDir } from '../node/workDir/workDir.js';
import { stateAtMoment, type Moment } from '../repo/past/api.js';
import { openTag } from '../tree/text/taggedFiles.js';
import type { PastAndPresent } from '../tree/history/restorePrivacy.js';
import type { CommitOutcome } from '../tree/commit/workCopy.js';
import {
  listDeletions,
  momentBeforeDeletion,
  reviveFile,
  type Deletion,
} from '../tree/versions/deleted.js';
import { statOf } from '../tree/write/onDisk.js';

export default class Restore extends CommitCommand<typeof Restore> {
  static override readonly summary = 'Bring back an earlier version';
  static override readonly purpose = 'files';
  static override readonly description =
    'Writes the files as they were at that revision, also deleted ones, and commits them. wn ' +
    'first commits your uncommitted edits, so nothing is lost. To take the restore back, run wn ' +
    'undo.\n\n' +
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
    path: Args.string({ required: true, description: 'The file or folder.' }),
  };
  static override readonly flags = {
    at: Flags.string({ helpValue: 'REV', description: 'The revision to go back to.' }),
    exact: Flags.boolean({
      dependsOn: ['at'],
      description: 'Also delete the files that were made later. Ignored files stay.',
    }),
    saved: Flags.boolean({
      exclusive: ['at'],
      description: 'Bring back your version from before the last pull that merged into it.',
    }),
    discard: Flags.boolean({
      exclusive: ['at', 'saved', 'to', 'strong', 'message'],
      description:
        'Drop uncommitted edits, and commit nothing. New files stay. --saved brings an edit back.',
    }),
    to: Flags.string({
      helpValue: 'DIR',
      exclusive: ['saved', 'strong', 'message'],
      description: 'Write the files into this new or empty folder, and commit nothing.',
    }),
    ...commitFlags,
  };
  static override readonly examples = [
    'wn restore chapter-3.md --at "2h ago"',
    'wn restore drafts/ --at 2026-11-20 --to ../old',
    'wn restore . --at v1.2 --exact',
    'wn restore notes.md --saved',
  ];
  static override readonly result = '{commit, hlc, ops, level, refused}';

  protected async execute(): Promise<Outcome<CommitCommandResult>> {
    return commitCommandResult(await this.restore(await this.repository()));
  }

  private async restore(repository: Repository): Promise<CommitOutcome> {
    const { at, saved, discard, to, strong, exact, message = null } = this.flags;
    const { replica } = repository;
    const path = repository.path(this.args.path);
    await repository.flush();
    if (discard) {
      const left = losersBeyondDiscard(replica, path, orNull(() => repository.path('.')) ?? '');
      return withoutCommit([...(await discardEdits(repository.own, path)), ...left]);
    }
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
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    const by = committerOf(this.context, repository, this.flags);
    if (hasMoved && !strong) return reviveFile(work, deletion.node, message);
    const request = { path, message, strong, exact };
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

  private writeTo(folder: string, states: PastAndPresent, path: string): CommitOutcome {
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
    const { to, discard } = this.flags;
    if (to === undefined && !discard) return super.render(result, out);
    if (discard)
      out.line(
        'discarded uncommitted edits; to get one back within 7 days: wn restore FILE --saved',
      );
    else out.line`restored ${this.args.path} into ${to}`;
    for (const { path, why } of result.refused) out.line`left out ${path}: ${why}`;
  }
}

function withoutCommit(refused: CommitOutcome['refused']): CommitOutcome {
  return { commit: null, ops: 0, refused, materialised: null };
}
