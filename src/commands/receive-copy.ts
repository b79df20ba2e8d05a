/** What `wn clone . HOST:DIR` runs on the host. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { receiveCopy, type ReceivedCopy } from '../app/copies/ssh/receiveCopy.js';
import { parseId } from '../core/model/ids.js';

export default class ReceiveCopy extends WnCommand<typeof ReceiveCopy, ReceivedCopy> {
  static override readonly hidden = true;
  static override readonly summary = 'Make an empty copy that another machine fills';
  static override readonly description =
    'wn clone . HOST:DIR runs this on the host, before and after it sends the history.';
  static override readonly args = {
    dir: Args.string({ required: true, description: 'The folder, new or with files.' }),
  };
  static override readonly flags = {
    workspace: Flags.string({
      required: true,
      helpValue: 'ID',
      description: 'The workspace’s id.',
    }),
    name: Flags.string({ required: true, helpValue: 'NAME', description: 'The workspace’s name.' }),
    finish: Flags.boolean({ description: 'Commit this device’s name, and report on the files.' }),
  };
  static override readonly result = '{path, request, folder?, unwritten?}';

  protected execute(): Promise<ReceivedCopy> {
    const { workspace, name, finish } = this.flags;
    return receiveCopy(this.context, this.args.dir, {
      workspace: parseId(workspace),
      name,
      finish,
    });
  }

  protected render({ request }: ReceivedCopy, out: TextOutput): void {
    out.line(request);
  }
}
