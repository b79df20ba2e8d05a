/** Erases files or a message from the history of all copies. */
import { purge, type PurgePreview, type PurgeResult } from '../app/purge/purge.js';
import { authorText } from '../app/results/authorship.js';
import { purgeStatus, type PurgeStatus } from '../app/purge/status.js';
import { tagsText } from '../app/purge/tags.js';
import { countWithNoun } from '../app/results/counted.js';
import { partlyIf, type Outcome } from '../app/workspace/outcome.js';
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { timeoutFlag } from '../cli/options/groupFlags.js';
import { confirm } from '../cli/prompt.js';
import { WnError } from '../core/errors.js';
import { escapeTerminal } from '../core/text/escapeTerminal.js';
import { outputRecordsWith } from '../jobs/builds/outputRecord.js';
import { filesBesideJobs, stopJobs } from '../jobs/client/purgeJobs.js';
import { asTyped, wn } from '../core/hints/commandLine.js';
import { invocationOf } from '../app/workspace/invocation.js';
import { printText, say, type UserText } from '../core/phrase.js';
import { firstFew } from '../core/text/firstFew.js';
import { commandName } from '../core/hints/commandName.js';

const LISTED_MAX = 10;

export default class Purge extends WnCommand<typeof Purge, PurgeResult | PurgeStatus> {
  static override readonly summary = 'Erase a file or a message from all history';
  static override readonly purpose = 'care';
  static override readonly description =
    'Erases a file or folder with all its versions and names, here and at your remotes. Other ' +
    'devices erase it at their next sync. This can’t be undone. If it holds a password or a key, ' +
    'change that first: somebody may have a copy.\n\n' +
    'To get rid of one line, remove it from the file, and add --keep. The present content then ' +
    'goes on as a new file without a history, also in the tags that had the file. Without --keep, ' +
    'those tags lose the file, and so do the servers that follow them.\n\n' +
    'A file that .wnignore names is erased, too. But where such a file has changes that aren’t ' +
    'committed, it stays, and --status says so.\n\n' +
    'To get space back and keep the originals, add --ignore. The files then stay on the disks ' +
    'that have them, but no longer sync.\n\n' +
    'A job’s file takes the job’s steps, output, module and inputs with it. A job that is running ' +
    'is cancelled first.\n\n' +
    'You need the right purge, and a majority of the consensus group. Backups, bundles and ' +
    'revoked devices keep what they have.';
  static override readonly args = {
    path: Args.string({ multiple: true, description: 'The files or folders, also deleted ones.' }),
  };
  static override readonly flags = {
    keep: Flags.boolean({ description: 'Keep the present content, as a new file of that name.' }),
    ignore: Flags.boolean({
      description: 'Leave the files on disk, and list them in .wnignore.',
      exclusive: ['keep'],
    }),
    message: Flags.string({
      helpValue: 'COMMIT',
      description: 'Erase the message of this commit.',
    }),
    status: Flags.boolean({ description: 'Show which devices and remotes have erased.' }),
    yes: Flags.boolean({ description: 'Don’t ask.' }),
    force: Flags.boolean({
      description: 'With --keep, go on although a file that you name has a secret.',
    }),
    'send-deleted': Flags.boolean({
      description: 'Go on although that sends other files that you deleted before a sync.',
    }),
    timeout: timeoutFlag,
  };
  static override readonly examples = [
    'wn purge passwords.txt',
    'wn purge notes.md --keep',
    'wn purge videos --ignore',
    'wn purge --message 7k2mq9x4ab',
    'wn purge --status',
  ];
  static override readonly reports = true;
  static override readonly result =
    '{purges: [{id, time, by, member?, worknodes, messages, uncheckedOn?}], devices: [{name, member?, erased, ignoredFiles?, revoked, note?}], remotes: [{name, erased, ignoredFiles?, note?}], here?: {ignoredFiles, note}, runners?, left, note?}; without --status also {paths, commits, tags, ignored, kept, copies: {files, messages}}';

  protected async execute(): Promise<Outcome<PurgeResult | PurgeStatus>> {
    const { path: paths = [] } = this.args;
    const { keep, ignore, message, status, yes, timeout: timeoutMs } = this.flags;
    const given = [paths.length > 0, message !== undefined, status].filter(Boolean).length;
    if (given !== 1 || ((keep || ignore) && paths.length === 0)) {
      throw new WnError('usage', 'give one of: a path, --message COMMIT, --status', {
        safe: 'nothing was changed',
        hint: say`--keep and --ignore go with a path; see ${wn('help', ['purge'])}`,
      });
    }
    const repository = await this.repository();
    if (status) return purgeStatus(repository);
    const request =
      message === undefined
        ? { paths: paths.map((path) => repository.path(path)), keep, ignore }
        : { message };
    const result = await purge(this.context, repository, request, {
      timeoutMs,
      force: this.flags.force,
      sendsDeleted: this.flags['send-deleted'],
      confirm: async (preview) => yes || this.ask(preview),
      relatedFiles: filesBesideJobs,
      otherVersions: outputRecordsWith,
      stopWriters: (group, nodes) => stopJobs(group, nodes, timeoutMs),
    });
    if (ignore && yes && !this.context.json) await this.notice(IGNORED_FILES_STAY);
    return partlyIf(result, whyUnfinished(result, ignore));
  }

  private async ask(preview: PurgePreview): Promise<boolean> {
    const what = describe(preview);
    const lines = [
      'If this is a password or a key, change it first: somebody may have a copy.',
      `This erases ${what}, on all devices and for good.`,
      ...firstOf(preview.paths).map((path) => `  ${path}`),
      ...(preview.paths.length === 0 && preview.commits > 1 ? [QUOTES_LINE] : []),
      ...(this.flags.keep ? ['The present content goes on as new files.'] : []),
      ...(this.flags.ignore ? [IGNORED_FILES_STAY] : []),
      ...(this.flags.ignore ? [] : ignoredLines(preview.ignored, this.flags.keep)),
      ...tagLines(preview.tags, this.flags.keep),
    ];
    const printed = lines.map((line) =>
      escapeTerminal(printText(line, invocationOf(this.context))),
    );
    await this.context.stderr.write(`${printed.join('\n')}\n`);
    return confirm(this.context, { text: `erase ${what}`, flag: '--yes' });
  }

  protected render(result: PurgeResult | PurgeStatus, out: TextOutput): void {
    if ('paths' in result) renderPurged(result, out);
    else if (result.purges.length + result.left.length === 0)
      return out.line('nothing was ever purged here');
    else {
      for (const { id, time, by, member, worknodes, messages, uncheckedOn } of result.purges) {
        const ofMessages = messages === 1 ? 'a message' : `${messages} messages`;
        const what = worknodes === 0 ? ofMessages : countWithNoun(worknodes, 'path');
        out.line`${id.slice(0, 10)} ${out.style.time(time)} ${deviceText(by, member)} purged ${what}`;
        if (uncheckedOn !== undefined)
          out.line`  may still be on ${uncheckedOn.join(', ')}: wn 0.9 and older keep files that .wnignore names`;
      }
    }
    renderStatus(result, out);
  }
}

const IGNORED_FILES_STAY =
  'The files stay on the disk of every device that has them, and no longer sync.';
const QUOTES_LINE = 'That includes undos and adoptions that quote the message.';

function whyUnfinished(result: PurgeResult, keepsIgnored: boolean): UserText | null {
  const { left, remotes, ignored } = result;
  if (left.length > 0)
    return say`the purge is decided, but this copy still has some purged content; see: ${wn('purge', { status: true })}`;
  if (remotes.some(({ erased, ignoredFiles }) => !erased && ignoredFiles === undefined))
    return say`erased here, but not at every remote; run ${wn('sync')} later`;
  const unknown = remotes.filter(({ ignoredFiles }) => ignoredFiles === 'unknown');
  if (keepsIgnored || ignored.length === 0 || unknown.length === 0) return null;
  return `erased here, but ${firstFew(ignored)} may still be at ${firstFew(unknown.map(({ name }) => name))}; look there, and delete by hand what is left`;
}

function describe({ paths, commits }: PurgePreview): string {
  if (paths.length === 0)
    return commits === 1 ? 'the message of 1 commit' : `the messages of ${commits} commits`;
  return `${countWithNoun(paths.length, 'path')} from ${countWithNoun(commits, 'commit')}`;
}

function ignoredLines(ignored: readonly string[], keeps: boolean): readonly string[] {
  if (ignored.length === 0) return [];
  const disks = keeps ? 'all other disks' : 'all disks';
  return [`The files that .wnignore names leave ${disks}, too. To keep them, use --ignore.`];
}

function tagLines(tags: readonly string[], keeps: boolean): readonly string[] {
  if (tags.length === 0) return [];
  const change = keeps
    ? 'the present content replaces the tagged one'
    : 'the purged paths are gone';
  return [`In ${tagsText(tags)}, ${change}, also on the servers that follow a tag.`];
}

function firstOf(items: readonly string[]): readonly string[] {
  const more = items.length - LISTED_MAX;
  return more > 0 ? [...items.slice(0, LISTED_MAX), `and ${more} more`] : items;
}

function renderPurged(result: PurgeResult, out: TextOutput): void {
  const { kept, copies } = result;
  out.line`erased ${describe(result)}; if that was a password or a key, change it`;
  if (kept.length > 0) out.line`kept as new: ${firstOf(kept).join(', ')}`;
  const mark = out.style.yellow('!');
  for (const line of tagLines(result.tags, kept.length > 0)) out.prose`${mark} ${line}`;
  if (copies.files.length > 0)
    out.line`${mark} some of the content is also in ${firstOf(copies.files).join(', ')}; remove it there, then: ${wn('purge', [asTyped('PATH')], { keep: true })}`;
  if (copies.messages.length > 0)
    out.line`${mark} some of the text is also in the message of ${firstOf(copies.messages).join(', ')}; to erase one: ${wn('purge', { message: 'COMMIT' })}`;
}

function deviceText(name: string, member: string | null | undefined): string {
  return authorText({ device: name, deviceName: name, member });
}

function renderStatus(status: PurgeStatus, out: TextOutput): void {
  const { devices, remotes, here, runners, left } = status;
  if (here !== undefined) out.line`this copy: ${here.note}`;
  else if (left.length === 0) out.line('this copy: erased');
  for (const text of left) out.line`this copy still has ${text}`;
  for (const { name, erased, ignoredFiles, note } of remotes) {
    const state = erased ? 'erased' : say`not yet; run: ${wn('sync')}`;
    const noted = note === undefined ? state : say`${state} (${note})`;
    out.line`remote ${name}: ${ignoredFiles === undefined ? noted : note!}`;
  }
  for (const { name, member, erased, revoked, note } of devices) {
    const open = revoked
      ? 'has no right any more, so it keeps what it has'
      : 'no report yet; it erases at its next sync';
    out.line`device ${deviceText(name, member)}: ${erased ? 'erased' : (note ?? open)}`;
  }
  if (runners)
    out.line`runners (${commandName('join')} --as) don’t report; each copy erases at its next sync`;
  out.line('backups, bundles, snapshots and Git history keep what they have');
}
