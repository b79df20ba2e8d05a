/** Undoes a commit, or an author's commits of a period. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { withSshKeyAsId } from '../app/workspace/deviceArgument.js';
import type { Repository } from '../app/workspace/repository.js';
import {
  commitCommandResult,
  undoCommandResult,
  type CommitCommandResult,
  type UndoCommandResult,
} from '../app/results/committed.js';
import { strongCommitFlags, tokenFlag } from '../cli/options/groupFlags.js';
import { committerOf, workCopyAfterClaimCheck } from '../app/strong/commitLevel.js';
import {
  newerOwnStrongCommit,
  refuseUndoIfNewestIsStrong,
  refuseUndoOfStrongCommit,
} from '../app/strong/undoHint.js';
import type { CommitRef } from '../repo/history/api.js';
import { newestUndoableChange, undo, undoRun } from '../tree/history/undo.js';
import { renderCommitted, renderNotUndone, renderUndoResult } from '../cli/render/committed.js';
import { undoAuthor, type UndoAuthorResult } from '../app/history/undoAuthor.js';
import { revisionArgument, revisionSince, revisionUpTo } from '../cli/options/revisionArgument.js';
import { fetchRevivedBlobs } from '../app/remotes/oldVersions.js';
import { undoConfirmation } from '../app/history/confirmUndo.js';
import { confirmDeletion } from '../app/workspace/confirmDeletion.js';
import { yesToUndoFlag } from '../cli/options/deletionFlags.js';
import {
  commitLabel,
  confirmUndoOfOthers,
  labelText,
  ownChangeAtHead,
  reportUndone,
  warningAfterUndo,
  type CommitLabel,
} from '../app/history/othersCommits.js';
import { refuseSoftReset } from '../app/history/refuseReset.js';
import { unlistedKindOf } from '../app/results/listedCommits.js';
import { commitOfRevision } from '../app/results/revision.js';
import { say, type UserText } from '../core/phrase.js';
import { undoStrongEdits } from '../app/strong/undoEdits.js';
import { wn } from '../core/hints/commandLine.js';
import { commandName } from '../core/hints/commandName.js';
import { resultOf, type Outcome } from '../app/workspace/outcome.js';
import { countWithNoun } from '../app/results/counted.js';
import { renderNotices } from '../cli/render/notices.js';

const STAYS_IN_HISTORY = say`the undone commit stays in the history, and still goes out with the next sync; to erase a secret, see: ${wn('purge', { help: true })}`;

const JOBS_STAY = say`your newer commits only record jobs, and those stay; to stop a job: ${wn('job cancel', ['NAME'])}`;

const NO_UNDO_OF_RIGHTS = `is a change of rights, which ${commandName('undo')} can’t take back`;
const CHANGE_RIGHTS_BACK = say`to see the rights: ${wn('member list')}; to change a role back: ${wn('member set', ['NAME'], { role: 'ROLE' })}; to let a removed member in again: ${wn('member add', ['NAME'])}`;

const FILES_SHOWN_MAX = 10;
const DEVICES_SHOWN_MAX = 5;

type UndoResult = UndoCommandResult | UndoAuthorResult | CommitCommandResult;

export default class Undo extends WnCommand<typeof Undo, UndoResult> {
  static override readonly summary = 'Take back a commit, or an author’s work of a period';
  static override readonly purpose = 'files';
  static override readonly description =
    'Takes back the newest commit of this device that isn’t undone yet. It passes over commits that only record jobs. You can also name a ' +
    'commit, even one of another device. wn makes a new commit for this, so the history stays. ' +
    'Your uncommitted edits stay, too.\n\n' +
    'If HEAD or HEAD~N is somebody else’s commit, wn asks at a terminal, and offers your own last ' +
    'commit. Elsewhere it changes nothing and exits with 3, unless you add --yes.\n\n' +
    'With --keep, your files stay as they are, and the undone changes count as uncommitted again. ' +
    'Other devices get the undo as usual. At a terminal, wn asks before it deletes most files.\n\n' +
    'In a text, wn keeps what others have typed since, and merges as a sync does. Fields, files and moves change back only ' +
    'if nobody has changed them since. wn lists the rest and exits with 3.\n\n' +
    'wn up commits each save. With --run, wn takes back the whole run of such autosaves that the ' +
    'commit belongs to, which is one line in wn log.\n\n' +
    'With --author and --since, wn takes back all that this author did in the period, in one commit: ' +
    'texts, fields, attachments, new and deleted files, moves and modes. The work of others stays. ' +
    'Run wn sync first, so that the author’s commits are here. Running it twice does no harm.\n\n' +
    'For a strong commit, wn prints the commands that take it back. With --strong, another strong commit ' +
    'takes back its edits of files. Later decisions and counters stay. If somebody has changed the same place since, ' +
    'wn exits with 14, as after a lost race.';
  static override readonly args = {
    commit: Args.string({
      description: 'A commit id, HEAD~N or @~N. Default: the newest change of this device.',
    }),
  };
  static override readonly flags = {
    run: Flags.boolean({ description: 'Take back the commit’s whole run of autosaves.' }),
    keep: Flags.boolean({
      exclusive: ['author'],
      description: 'Leave the files on disk as they are, with the changes uncommitted.',
    }),
    'if-head': Flags.boolean({
      exclusive: ['author', 'run'],
      description: 'Change nothing, and exit with 14, unless this device’s last change is HEAD.',
    }),
    'as-reset': Flags.boolean({ hidden: true, dependsOn: ['if-head'] }),
    author: Flags.string({
      helpValue: 'NAME',
      exclusive: ['run'],
      description: 'Take back the commits that wn log lists for this author. Needs --since.',
    }),
    since: Flags.revision({
      description: 'With --author: only commits after this revision: "2h ago", a commit, …',
    }),
    until: Flags.revision({ description: 'With --author: only commits up to this revision.' }),
    'dry-run': Flags.boolean({
      description: 'With --author: only list what would change, and what would stay.',
    }),
    strong: Flags.boolean({
      exclusive: ['author', 'run', 'keep', 'if-head'],
      description: 'Take back the edits of a strong commit. Default: the newest of this device.',
    }),
    timeout: strongCommitFlags.timeout,
    yes: yesToUndoFlag,
    token: tokenFlag,
  };
  static override readonly examples = [
    'wn undo',
    'wn undo 3f2a9c81qk',
    'wn undo --keep',
    'wn undo --run',
    'wn undo --author build-server --since "2h ago" --dry-run',
  ];
  static override readonly reports = true;
  static override readonly result =
    '{commit, hlc, ops, level, undone, undoneCommit: {device, deviceName, member?, msg}, notUndone: [{path, field?, why}], …} as in wn commit; with --author, in place of undone and undoneCommit: dryRun, commits, devices, changes: [{path, change, from?, parts}]';

  #label: CommitLabel | undefined;
  #warning: UserText | null = null;

  protected async execute(): Promise<Outcome<UndoResult>> {
    const { author, since, until, 'dry-run': dryRun } = this.flags;
    if ((author ?? since ?? until) !== undefined || dryRun) return this.undoPeriod();
    const repository = await this.repository();
    if (this.flags.strong) return this.undoStrongly(repository);
    const { commit } = this.args;
    const ifHead = this.flags['if-head'];
    if (ifHead && commit !== undefined)
      throw new WnError('usage', '--if-head takes no commit', { hint: 'leave one of the two out' });
    const named = commit === undefined ? null : await this.named(repository, commit);
    if (named === null && repository.replica.strong.index > 0) {
      await refuseUndoIfNewestIsStrong(repository);
    }
    const chosen = ifHead ? await this.ownChangeAtHead(repository) : named;
    if (this.flags['as-reset'] && chosen !== null)
      await refuseSoftReset(repository.replica, chosen);
    const work = await workCopyAfterClaimCheck(this.context, repository, this.flags);
    const { replica } = repository;
    const passesJobs =
      chosen === null &&
      newestUndoableChange(replica, true)?.seq !== newestUndoableChange(replica)?.seq;
    const undone = await (this.flags.run ? undoRun : undo)(work, chosen, {
      keepsFiles: this.flags.keep,
      ...undoConfirmation(this.context, repository.replica, this.flags, 'redo'),
    });
    this.#label = await reportUndone(this.context, repository.replica, undone, this.#warning);
    if (passesJobs) await this.notice(JOBS_STAY);
    const isSilent = undone.commit === null && undone.notUndone.length === 0;
    if (isSilent && unlistedKindOf(repository.replica, undone.ref) === 'rights')
      await this.notice(say`this commit ${NO_UNDO_OF_RIGHTS}; ${CHANGE_RIGHTS_BACK}`);
    await this.notices(await fetchRevivedBlobs(this.context, repository));
    if (this.flags.keep && undone.commit !== null) await this.notice(STAYS_IN_HISTORY);
    return undoCommandResult(repository.replica, undone, named !== null);
  }

  private async undoStrongly(repository: Repository): Promise<Outcome<CommitCommandResult>> {
    const { context, args, flags } = this;
    const { replica } = repository;
    const strong =
      args.commit === undefined
        ? newerOwnStrongCommit(replica, null)
        : (await revisionArgument(context, replica, args.commit)).strong;
    if (strong === null) {
      throw new WnError('usage', '--strong takes back a strong commit, and this is none', {
        safe: 'nothing was changed',
        hint: 'leave out --strong',
      });
    }
    const committer = committerOf(context, repository, flags);
    return commitCommandResult(await undoStrongEdits(repository, strong, committer));
  }

  private async undoPeriod(): Promise<Outcome<UndoAuthorResult>> {
    const { context, flags } = this;
    const { since, until, 'dry-run': dryRun = false } = flags;
    const author = flags.author && withSshKeyAsId(context, flags.author);
    if (author === undefined || since === undefined || this.args.commit !== undefined) {
      throw new WnError('usage', 'the undo of a period needs --author and --since, and no commit', {
        safe: 'nothing was changed',
        hint: say`for example: ${wn('undo', { author: 'NAME', since: '2h ago', 'dry-run': true })}`,
      });
    }
    const repository = await this.flushedRepository();
    const period = {
      since: await revisionSince(context, repository.replica, since),
      until:
        until === undefined ? undefined : await revisionUpTo(context, repository.replica, until),
    };
    const work = await workCopyAfterClaimCheck(context, repository, flags);
    if (context.interactive && !dryRun && !flags.yes) {
      const plan = await undoAuthor(context, repository, work, { author, ...period, dryRun: true });
      const { changes } = resultOf(plan);
      await confirmDeletion(context, repository.replica, {
        action: `Undoing the work of ${author}`,
        paths: changes.flatMap(({ path, change }) => (change === 'deleted' ? path : [])),
        wayBack: wn('redo'),
      });
    }
    return undoAuthor(context, repository, work, { author, ...period, dryRun });
  }

  private async ownChangeAtHead({ replica }: Repository): Promise<CommitRef | null> {
    const head = commitOfRevision(await revisionArgument(this.context, replica, 'HEAD'));
    return ownChangeAtHead(this.context, replica, head, this.flags.yes);
  }

  private async named(repository: Repository, word: string): Promise<CommitRef> {
    const { context, flags } = this;
    const { replica } = repository;
    const revision = await revisionArgument(context, replica, word);
    const { commit, strong, decision } = revision;
    if (decision !== undefined) {
      const label = labelText(commitLabel(replica, decision));
      throw new WnError('usage', `${label} ${NO_UNDO_OF_RIGHTS}`, {
        safe: 'nothing was changed',
        hint: CHANGE_RIGHTS_BACK,
      });
    }
    if (!flags.yes) {
      const own = await confirmUndoOfOthers(context, replica, word, revision, flags.keep);
      if (own !== null) return own;
    } else this.#warning = warningAfterUndo(replica, word, revision, flags.keep);
    if (commit !== null) return commit;
    if (strong !== null) return refuseUndoOfStrongCommit(repository, strong);
    throw new WnError('usage', `${word} names no commit`, {
      hint: say`write a commit id, see ${wn('log')}`,
    });
  }

  protected render(result: UndoResult, out: TextOutput): void {
    if ('changes' in result) return renderUndoneAuthor(result, out);
    if (!('undone' in result)) return renderCommitted(result, out);
    renderUndoResult(result, this.#label, out);
    if (this.flags.keep && result.commit !== null)
      out.line`Your files stay as they were. To commit them again:  ${wn('commit')}`;
  }
}

/** The text of `wn undo --author`. */
function renderUndoneAuthor(result: UndoAuthorResult, out: TextOutput): void {
  const { commit, dryRun, changes, commits, devices } = result;
  const { style } = out;
  // Any device may take any name, so the end of its key tells namesakes apart.
  const names = devices
    .slice(0, DEVICES_SHOWN_MAX)
    .map(({ device, deviceName }) => `${deviceName ?? 'device'} (${device.slice(-8)})`);
  const others = devices.length - names.length;
  const who = names.join(', ') + (others > 0 ? ` and ${countWithNoun(others, 'more device')}` : '');
  const work = `${countWithNoun(commits.length, 'commit')} of ${who}`;
  const paths = countWithNoun(changes.length, 'path');
  if (commits.length === 0) out.line('nothing to change');
  else if (changes.length === 0) out.line`nothing to change for ${work}`;
  else if (commit === null) out.line`would take back ${work}, in ${paths}`;
  else out.line`${style.yellow(commit.slice(0, 10))} takes back ${work}, in ${paths}`;
  const shown = dryRun ? changes : changes.slice(0, FILES_SHOWN_MAX);
  for (const { path, change, from, parts } of shown) {
    const what = parts.length === 0 ? '' : `  ${parts.join(', ')}`;
    out.line`  ${change.padEnd(8)}  ${from === undefined ? path : `${from} -> ${path}`}${style.dim(what)}`;
  }
  if (commit !== null && shown.length < changes.length)
    out.line`  … and ${changes.length - shown.length} more: ${wn('show', [commit.slice(0, 10)], { stat: true })}`;
  renderNotices(result, out);
  renderNotUndone(result.notUndone, out);
  if (commit !== null) out.line`to bring that work back: ${wn('undo', [commit.slice(0, 10)])}`;
}
