/** Removes a remote. */
import { Args, WnCommand, type TextOutput } from '../../cli/command.js';
import { dropRemote } from '../../app/remotes/remotes.js';
import {
  withLastCopyWarning,
  type WithLastCopyWarning,
} from '../../app/remotes/lastCopyWarning.js';
import { openRepositoryToHeal } from '../../app/workspace/repository.js';

interface RemoteRemoveResult extends WithLastCopyWarning {
  readonly name: string;
}

export default class RemoteRemove extends WnCommand<typeof RemoteRemove, RemoteRemoveResult> {
  static override readonly summary = 'Remove a remote';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Commits that you exchanged with it stay. wn warns you if it may have the last copy of something.';
  static override readonly args = {
    name: Args.string({ required: true, description: 'Name of the remote.' }),
  };
  static override readonly examples = ['wn remote remove usb'];
  static override readonly reports = true;
  static override readonly result = '{name, warning?}';

  protected async execute(): Promise<RemoteRemoveResult> {
    const { replica } = await openRepositoryToHeal(this.context);
    const { name } = this.args;
    return withLastCopyWarning(this.context, replica, name, async () => {
      await dropRemote(replica, name);
      return { name };
    });
  }

  protected render({ name }: RemoteRemoveResult, out: TextOutput): void {
    out.line`forgot ${name}`;
  }
}
