/** Commits changes in the working directory. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import type { CommitCommandResult } from '../app/results/committed.js';
import { mayHaveLostAccess } from '../app/findings/accessEnd.js';
import { accessDiagnosis } from '../app/findings/diagnosis.js';
import { remoteStatuses } from '../app/remotes/remotes.js';
import { noticesShape } from '../app/findings/noticeTable.js';
import type { ClaimResult } from '../app/claims/claims.js';
import { resumePendingRequests, type ResumeResult } from '../app/strong/resume.js';
import { commitFlags } from '../cli/options/commitCommand.js';
import { gitCommitFlags, prepareCommit, refuseUnquotedMessage } from '../cli/options/gitCommit.js';
import { withChangedFilesOfPatterns } from '../cli/options/pathPatterns.js';
import { expectFlag } from '../cli/options/groupFlags.js';
import { renderCommitted } from '../cli/render/committed.js';
import { commitFiles } from '../app/sync/commitFiles.js';
import { giveUpDisks } from '../tree/disks/mountedDisks.js';
import { countWithNoun, pendingCommitName } from '../app/results/counted.js';
import {
  dropPendingCommits,
  dropPendingRequests,
  type DroppedCommits,
  type DropResult,
} from '../app/strong/dropRequests.js';
import { say } from '../core/phrase.js';
import type { ResultWithExitCode } from '../app/workspace/outcome.js';

type CommitResult = CommitCommandResult | ClaimResult | ResumeResult | DropResult;

export default class Commit extends WnCommand<typeof Commit, CommitResult> {
  static override readonly summary = 'Record your changes';
  static override readonly purpose = 'files';
  static override readonly description =
    'Commits all changes, or only those at the given paths. There is no staging area. If nothing ' +
    'changed, wn exits with 0, and commit is null in --json.\n\n' +
    'At a terminal, wn asks before it commits the deletion of most files, a folder of installed packages, a change that looks like a secret, ' +
    'or a save that lacks received changes. Without a message, it opens the editor that WN_EDITOR, GIT_EDITOR, Git’s core.editor, VISUAL or EDITOR names, or vi.\n\n' +
    'wn leaves out new files that are too large, files that gain what looks like a key or a token, and saves that lack received changes. It lists them, and exits with 3. ' +
    'Name one with --force to commit it. The limit is 100 MB, unless wn config commit.newFileBytesMax shows another. ' +
    'wn also leaves out changes that this device has no right to make. A link that leads outside, a socket, ' +
    'or a folder with a .git of its own never syncs, and fails only the first commit.\n\n' +
    'wn ignores new files that .gitignore or .wnignore names. A committed file that .wnignore names ' +
    'stops syncing, and stays on each device, unless you name it or an ignored folder above it. If a rule goes away without your own edit, ' +
    'its files stay on this device until you name them with --force. ' +
    'In a Git checkout, the rules of parent ' +
    'folders, .git/info/exclude, core.excludesFile and core.ignoreCase count, too. wn also ignores ' +
    'temporary files of programs: swap files, locks, downloads, .DS_Store, and backups like a.md~. To commit one ' +
    'of those, name it (wn commit a.md~) or add the line !*~ to .wnignore.\n\n' +
    'With --strong, the consensus group accepts the whole commit or nothing. If several devices ' +
    'change the same thing at once, one wins. For the others, wn names the winner, exits with 14, ' +
    'and merges the files. wn conflicts lists the disputed places: resolve each, and commit again. Afterwards, only strong commits can change what this one ' +
    'wrote, until you run wn strong release. The group decides no moves, so wn records renames as an ordinary commit once the group has accepted the rest. ' +
    'It refuses them if they are the only change.\n\n' +
    'A strong commit also takes what wn up or a schedule has committed for you since your last ' +
    'wn commit: all of that at the given paths. Without a path, it takes your uncommitted changes, ' +
    'or else the file that was saved last. If that save is older than 5 minutes, or another file ' +
    'may be meant, it exits with 2 and asks for paths.\n\n' +
    'A commit with --strong or under a token that fails stays pending. Automatic commits leave all its files out, until you commit ' +
    'or restore them, or run wn commit --drop PATH. wn status shows the command that commits it.\n\n' +
    'If there is no quorum, wn commits nothing and exits with 13. If it says that the outcome is ' +
    'unknown, run wn commit --resume. That sends the request again, which counts only once, ' +
    'and answers as the first command would have. For several requests, settled lists the answers, oldest first, and the exit code ' +
    'is the worst one.';
  static override readonly args = {
    path: Args.string({
      multiple: true,
      description: `Only this path and everything below it, or a pattern such as '*.css'.`,
    }),
  };
  static override readonly flags = {
    ...commitFlags,
    ...gitCommitFlags,
    expect: expectFlag,
    resume: Flags.boolean({
      exclusive: ['strong', 'token', 'expect', 'message', 'force'],
      description: 'Finish the strong requests whose outcome is unknown.',
    }),
    drop: Flags.boolean({
      exclusive: ['strong', 'token', 'expect', 'message', 'force', 'resume', 'disk-gone'],
      description:
        'Forget those requests instead. One that has reached the group may still count. With paths, drop the pending commit of those files, and keep the edits.',
    }),
    force: Flags.boolean({
      description:
        'Also commit large new files, changes to most files, and files saved without received ' +
        'edits. Lets a secret in only if you name its file exactly. With --strong, names the decided lines that it takes back. Takes the private bit of each named path as it is here.',
    }),
    'allow-mass-change': Flags.boolean({
      description:
        'Commit changes to most files, or by a switch of Git branches, without a terminal. Secrets and large files stay out.',
    }),
    'disk-gone': Flags.boolean({
      exclusive: ['resume'],
      description:
        'The disk that was mounted at the given path is gone for good. Commit what is there now, which deletes the other files on all devices.',
    }),
    'trust-clock': Flags.boolean({
      description: 'Take this clock as right, even if commits of several devices are later.',
    }),
  };
  static override readonly examples = [
    'wn commit -m "rotate the keys"',
    'wn commit docs/ -m "fix the intro"',
    'wn commit --strong -m "book the room"',
  ];
  static override readonly reports = true;
  static override readonly result =
    `{commit, hlc, ops, level, ${noticesShape('commit', 'refused')}, remade?}; ` +
    'with --strong also {index, term, outcome, receipt?, bound?: [{path, fields}], undecided?}; with --drop {dropped, isConfirmed}, and with paths also {commits: [{message, files}], toSend}';

  protected async execute(): Promise<CommitResult | ResultWithExitCode<CommitCommandResult>> {
    if (this.flags.resume) return resumePendingRequests(await this.group(), this.flags.timeout);
    if (this.flags.drop) return this.drop();
    if (this.flags['no-verify'])
      this.context = { ...this.context, env: { ...this.context.env, WN_SKIP_CHECK: '1' } };
    const repository = await this.repository();
    refuseUnquotedMessage(repository, this.args.path ?? [], this.flags.message);
    const paths = await withChangedFilesOfPatterns(repository, this.args.path ?? []);
    if (this.flags['disk-gone'])
      await repository.own.transact(() => giveUpDisks(repository.own.dir, repository.under(paths)));
    const allowsMassChange = this.flags['allow-mass-change'] || this.flags['disk-gone'];
    const isConfirmed = this.flags.force || allowsMassChange;
    const line = { ...this.flags, paths, isConfirmed };
    const message = await prepareCommit(this.context, repository, line);
    const trustsClock = this.flags['trust-clock'];
    const forced = this.flags.force ? (this.args.path ?? []) : [];
    const request = { ...this.flags, paths, forced, message, allowsMassChange, trustsClock };
    const outcome = await commitFiles(this.context, repository, request).catch(
      async (error: unknown) => {
        // What the user typed into the editor is nowhere else.
        const isTyped = this.flags.edit ?? (this.flags.message ?? this.flags.file) === undefined;
        if (isTyped && message !== undefined)
          await this.notices(['your message was:', ...message.split('\n')]);
        throw error;
      },
    );
    if (!mayHaveLostAccess(repository.replica)) return outcome;
    const removed = accessDiagnosis(repository, await remoteStatuses(repository.replica));
    if (removed?.repair && !this.context.json) {
      const { purpose, command } = removed.repair;
      await this.notice(say`warning: ${removed.message} ${purpose}: ${command}`);
    }
    return outcome;
  }

  private async drop(): Promise<DropResult> {
    const group = await this.group();
    const paths = this.args.path ?? [];
    const { timeout } = this.flags;
    if (paths.length === 0) return dropPendingRequests(group, timeout);
    return dropPendingCommits(group, group.repository.under(paths), timeout);
  }

  protected render(result: CommitResult, out: TextOutput): void {
    if ('settled' in result) this.renderEach(result, out);
    else if ('dropped' in result) renderDropped(result, out);
    else if ('token' in result) out.line`${out.style.bold(result.path)} token ${result.token}`;
    else renderCommitted(result, out);
  }

  private renderEach({ settled }: ResumeResult, out: TextOutput): void {
    for (const { result, error } of settled) {
      if (result !== undefined) this.render(result, out);
      if (error === undefined) continue;
      out.line`${out.style.red(error.message ?? '')}`;
      if (error.hint !== undefined) out.line`  ${error.hint}`;
    }
  }
}

function renderDropped(result: DropResult | DroppedCommits, out: TextOutput): void {
  if ('commits' in result) renderDroppedCommits(result, out);
  else out.line`dropped ${countWithNoun(result.dropped, 'request')}; your files stay as they are`;
  if (!result.isConfirmed)
    out.prose`the group didn’t answer; a request that has reached it may still count`;
}

function renderDroppedCommits({ commits, toSend }: DroppedCommits, out: TextOutput): void {
  for (const { message } of commits)
    out.prose`dropped ${pendingCommitName(message)}; your files stay as they are`;
  const sent = new Set(toSend);
  const waiting = new Set(commits.flatMap(({ files }) => files).filter((path) => !sent.has(path)));
  if (sent.size > 0) out.prose`automatic commits will now send: ${toSend.join(', ')}`;
  if (waiting.size > 0) out.prose`automatic commits still leave out: ${[...waiting].join(', ')}`;
}
