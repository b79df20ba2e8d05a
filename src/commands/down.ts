/** `wn down`: takes a workspace out of the background process. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import { takeDown, type DownResult } from '../app/up/start.js';
import { asTyped, wn } from '../core/hints/commandLine.js';
import { commandName } from '../core/hints/commandName.js';

export default class Down extends WnCommand<typeof Down, DownResult> {
  static override readonly summary = 'Stop syncing this folder in the background';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Undoes wn up. Your files and their history stay, and this device stays a member. After the ' +
    'last workspace, the process ends and wn removes its service.\n\n' +
    'It also makes the process let go of a workspace that it only keeps warm, until your next ' +
    'command there. To turn that off for good: wn config core.keepWarm 0';
  static override readonly args = {
    dir: Args.string({
      description:
        'The workspace, even if it no longer exists. Default: that of the current folder.',
    }),
  };
  static override readonly flags = {
    all: Flags.boolean({ description: 'Stop all workspaces of this device.' }),
  };
  static override readonly examples = ['wn down', 'wn down ~/old-notes', 'wn down --all'];
  static override readonly reports = true;
  static override readonly result = '{paths, left, wereWarm?}';

  protected execute(): Promise<DownResult> {
    const [{ dir: folder }, { all }] = [this.args, this.flags];
    if (all && folder !== undefined)
      throw new WnError('usage', 'give a folder or --all, not both', {
        safe: 'nothing was changed',
      });
    return takeDown(this.context, { folder, all });
  }

  protected render({ paths, left, wereWarm = [] }: DownResult, out: TextOutput): void {
    if (paths.length + wereWarm.length === 0)
      out.line`nothing to stop: ${commandName('up')} doesn’t run here`;
    for (const path of wereWarm) out.prose`${out.style.folder(path)} is no longer kept warm`;
    for (const path of paths)
      out.prose`${out.style.folder(path)} no longer syncs in the background`;
    if (left.length > 0) out.prose`still up: ${left.map(out.style.folder).join(', ')}`;
    const isHere = this.args.dir === undefined && !this.flags.all;
    for (const path of out.style.isPlain ? paths : [])
      out.nextStep('To start again', wn('up', { C: isHere ? undefined : asTyped(path) }));
  }
}
