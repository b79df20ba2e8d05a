/** Restores a workspace from a backup. */
import { partlyIf } from '../app/workspace/outcome.js';
import { checkIsFolder } from '../app/copies/folderArgument.js';
import { restoreBackup, type RestoreBackupResult } from '../app/copies/backups.js';
import { Args, WnCommand, type Outcome, type TextOutput } from '../cli/command.js';
import { renderNotices } from '../cli/render/notices.js';
import { countWithNoun } from '../app/results/counted.js';
import { partlyIfRefused, REFUSED_COMMITS_SHAPE } from '../app/results/refusedCommits.js';
import { pointHintsAt } from '../app/workspace/invocation.js';
import { warnEvenIfQuiet } from '../app/workspace/context.js';
import { wn } from '../core/hints/commandLine.js';
import { relativeWithSlashes } from '../node/disk/nativePaths.js';
import { skippedPathsMessage } from '../app/results/committed.js';

export default class RestoreBackup extends WnCommand<typeof RestoreBackup, RestoreBackupResult> {
  static override readonly summary = 'Restore a workspace from a backup';
  static override readonly purpose = 'care';
  static override readonly description =
    'Checks the whole backup before it writes anything, then writes the files to a new folder. ' +
    'It warns if the backup lacks contents, such as old versions of large files. ' +
    'The old copy may still exist: wn sync brings both up to date.\n\n' +
    'If this device made the backup, it can write as before. Another device can only read until a ' +
    'member invites it.\n\n' +
    'Rights that somebody ended after the backup are valid again in the new copy until it syncs. ' +
    'Before others can reach the copy, run wn sync or check wn device list.';
  static override readonly args = {
    file: Args.string({ required: true, description: 'The file that wn backup wrote.' }),
    dir: Args.string({ description: 'The new folder. Default: one with the workspace’s name.' }),
  };
  static override readonly examples = ['wn restore-backup /mnt/backup/notes.backup notes'];
  static override readonly reports = true;
  static override readonly result =
    '{workspace, name, path, commits, device, sameDevice, lacks?, unwritten?: [{path, reason, why, repair?}], ' +
    REFUSED_COMMITS_SHAPE +
    '}';

  protected async execute(): Promise<Outcome<RestoreBackupResult>> {
    checkIsFolder(this.args.dir);
    const result = await restoreBackup(this.context, this.args.file, this.args.dir ?? null);
    pointHintsAt(this.context, relativeWithSlashes(this.context.cwd, result.path));
    if (result.lacks !== undefined) {
      const warning = `the backup is incomplete: it lacks ${result.lacks}; keep the remotes and backups that may have them`;
      await warnEvenIfQuiet(this.context, warning);
    }
    const unwritten = skippedPathsMessage([], result.unwritten ?? []);
    return unwritten === null ? partlyIfRefused(result) : partlyIf(result, unwritten);
  }

  protected render(
    { path, commits, sameDevice, unwritten = [] }: RestoreBackupResult,
    out: TextOutput,
  ): void {
    if (out.style.isPlain) {
      out.prose`Restored the workspace to ${out.style.folder(path)}.`;
      renderNotices({ unwritten }, out);
      out.prose('Until this copy syncs, it trusts devices that were revoked after the backup.');
      out.nextStep('To see whom it trusts', wn('device list'));
      if (sameDevice) return out.nextStep('To bring it up to date', wn('sync'));
      out.prose(
        'Another device made the backup, so this device can only read until a member invites it.',
      );
      return out.nextStep('If you have the recovery key', wn('recover', { key: 'FILE' }));
    }
    out.line`${path}: ${countWithNoun(commits, 'commit')} restored`;
    renderNotices({ unwritten }, out);
    out.line`rights that were revoked since the backup are valid here until the next ${wn('sync')}: check ${wn('device list')}`;
    if (sameDevice) return;
    out.line`${out.style.yellow('!')} another device made this backup, so this one can only read until a member invites it`;
  }
}
