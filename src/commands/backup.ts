/** Writes everything in this copy to one file. */
import { backUp, type BackupResult } from '../app/copies/backups.js';
import { Args, WnCommand, type Outcome, type TextOutput } from '../cli/command.js';
import { countWithNoun } from '../app/results/counted.js';
import { sizeText } from '../core/text/sizes.js';
import { renderOldVersionsLeftOut } from '../cli/render/oldVersions.js';
import { wn } from '../core/hints/commandLine.js';

export default class Backup extends WnCommand<typeof Backup, BackupResult> {
  static override readonly summary = 'Back up the workspace to one file';
  static override readonly purpose = 'care';
  static override readonly description =
    'The backup holds all commits, file contents and settings at this moment. Others can work ' +
    'meanwhile. If the file is an older backup of this workspace, wn replaces it once the new ' +
    'backup is complete. If that lacks contents, it goes to FILE.incomplete. wn replaces no other file. To get the ' +
    'workspace back, run wn restore-backup.\n\n' +
    'If this copy lacks contents, such as old versions of large files, wn fetches them from its ' +
    'remotes. Old versions go only into the backup, and need no space in this copy. wn takes no new commits, and changes no file. If some stay missing, wn writes the backup without them and exits with 3.\n\n' +
    'The backup doesn’t hold uncommitted changes or this device’s key. Keep a copy of the key in ' +
    'a safe place. The key is in the folder WN_HOME, by default ~/.config/wn.';
  static override readonly args = {
    file: Args.string({
      required: true,
      description: 'The file to write, outside of the workspace.',
    }),
  };
  static override readonly examples = ['wn backup /mnt/backup/notes.backup'];
  static override readonly reports = true;
  static override readonly result = '{file, bytes, commits, missing, oldVersionsLeftOut?}';

  protected async execute(): Promise<Outcome<BackupResult>> {
    return backUp(this.context, this.args.file);
  }

  protected render(result: BackupResult, out: TextOutput): void {
    const { file, bytes, commits, missing } = result;
    const count = countWithNoun(commits, 'commit');
    if (out.style.isPlain)
      out.prose`Saved ${count} (${sizeText(bytes)}) to ${out.style.folder(file)}.`;
    else out.line`${file}: ${count}, ${countWithNoun(bytes, 'byte')}`;
    renderOldVersionsLeftOut(result, out);
    if (missing > 0)
      out.prose`${out.style.yellow('!')} ${countWithNoun(missing, 'chunk')} of files are missing here and in the backup`;
    if (out.style.isPlain)
      out.nextStep('To bring it back', wn('restore-backup', ['FILE', 'DIR'], { C: null }));
  }
}
