/** Prints the address of a remote. */
import { Args, WnCommand, WnError, type TextOutput } from '../../cli/command.js';
import { openRepositoryToHeal } from '../../app/workspace/repository.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import type { Remote } from '../../repo/config/api.js';

type RemoteUrlResult = Pick<Remote, 'name' | 'url'>;

export default class RemoteGetUrl extends WnCommand<typeof RemoteGetUrl, RemoteUrlResult> {
  static override readonly summary = 'Print the address of a remote';
  static override readonly purpose = 'sync';
  static override readonly args = {
    name: Args.string({ required: true, description: 'Name of the remote.' }),
  };
  static override readonly examples = ['wn remote get-url origin'];
  static override readonly result = '{name, url}';

  protected async execute(): Promise<RemoteUrlResult> {
    const { replica } = await openRepositoryToHeal(this.context);
    const { name } = this.args;
    const remote = replica.config.remotes.find((each) => each.name === name);
    if (remote !== undefined) return { name, url: remote.url };
    throw new WnError('not_found', `no remote is called ${name}`, {
      hint: say`see: ${wn('remote list')}`,
    });
  }

  protected render({ url }: RemoteUrlResult, out: TextOutput): void {
    out.line`${url}`;
  }
}
